#include "proxy/daemon/health.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proxy/base/address.h"

enum { PATIENCE_S = 5 };

static bool answers(int fd, const struct address *address)
{
    static const char request[] = "GET /version HTTP/1.0\r\nHost: localhost\r\n\r\n";
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    char answer[7];
    return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) == 0 &&
           setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0 &&
           connect(fd, (const struct sockaddr *)&address->storage, address->length) == 0 &&
           send(fd, request, sizeof(request) - 1, MSG_NOSIGNAL) > 0 &&
           recv(fd, answer, sizeof(answer), MSG_WAITALL) == sizeof(answer) &&
           memcmp(answer, "HTTP/1.", sizeof(answer)) == 0;
}

int health_check(const char *listen, struct error *error)
{
    struct address address;
    int result = address_parse(listen, &address, error);
    if (result)
        return result;
    int fd = socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || !answers(fd, &address))
        result =
            error_set_at(error, -ECONNREFUSED, listen, "severd does not respond at this address");
    if (fd >= 0)
        close(fd);
    return result;
}

#include "proxy/daemon/health.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proxy/base/address.h"

enum { TIMEOUT_S = 5 };

static bool responds(int fd, const struct address *address)
{
    static const char request[] = "GET /version HTTP/1.0\r\nHost: localhost\r\n\r\n";
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    char response[7];
    return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
           setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0 &&
           connect(fd, (const struct sockaddr *)&address->storage, address->length) == 0 &&
           send(fd, request, sizeof(request) - 1, MSG_NOSIGNAL) > 0 &&
           recv(fd, response, sizeof(response), MSG_WAITALL) == sizeof(response) &&
           memcmp(response, "HTTP/1.", sizeof(response)) == 0;
}

int health_check(const char *listen, struct error *error)
{
    struct address address;
    int result = address_parse(listen, &address, error);
    if (result)
        return result;
    int fd = socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || !responds(fd, &address))
        result =
            error_set_at(error, -ECONNREFUSED, listen, "severd does not respond at this address");
    if (fd >= 0)
        close(fd);
    return result;
}

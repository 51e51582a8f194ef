#include "proxy/daemon/health.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proxy/base/address.h"
#include "proxy/base/text_file.h"

enum { TIMEOUT_S = 5, WORDS_MAX = 64, COMMAND_BYTES_MAX = 65536 };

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

[[nodiscard]]
static int check_address(const char *listen, struct error *error)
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

/* A container's first process has severd's arguments, perhaps after those of an init program. */
static bool first_process_responds(void)
{
    struct text command = {0};
    struct options options;
    struct error ignored = {0};
    char *words[WORDS_MAX + 1] = {0};
    int count = 0;
    (void)text_file_read("/proc/1/cmdline", COMMAND_BYTES_MAX, &command, &ignored);
    for (size_t at = 0; at < command.length && count < WORDS_MAX;
         at += strlen(command.data + at) + 1)
        if (count > 0 || options_name_this_program(command.data + at))
            words[count++] = command.data + at;
    bool is_healthy = count > 0 && options_parse(count, words, 1, &options, &ignored) == 0 &&
                      check_address(options.listens[0], &ignored) == 0;
    text_free(&command);
    return is_healthy;
}

int health_check(const struct options *options, struct error *error)
{
    bool has_address = options->listen_given || *options->host_port;
    if (!has_address && first_process_responds())
        return 0;
    return check_address(options->listens[0], error);
}

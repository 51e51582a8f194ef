#include "chaos/clients/sockets.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "proxy/base/kernel.h"

#define LOOPBACK "127.0.0.1"
enum { RESPONSE_MAX = 65536, EXCHANGE_TIMEOUT_S = 2 };

const char *client_host(void)
{
    return client_variable("HOST", LOOPBACK);
}

/* Returns a descriptor or a negative errno. */
[[nodiscard]]
static int open_socket(const char *host)
{
    const struct timeval timeout = {.tv_sec = EXCHANGE_TIMEOUT_S};
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    if (getaddrinfo(host, client_variable("PORT", ""), &wanted, &found) != 0)
        return -EHOSTUNREACH;
    int code = 0, fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0 ||
        connect(fd, found->ai_addr, found->ai_addrlen) < 0) {
        code = -errno;
        kernel_close(&fd);
    }
    freeaddrinfo(found);
    return code ?: fd;
}

static bool listens(const char *host)
{
    int fd = open_socket(host);
    bool is_open = fd >= 0;
    kernel_close(&fd);
    return is_open;
}

const char *client_prefer_loopback(void)
{
    const char *host = client_host();
    return strncmp(host, "127.", 4) != 0 && listens(host) && listens(LOOPBACK) ? LOOPBACK : host;
}

void client_append_origin(const char *scheme, const char *host, struct text *url)
{
    bool is_ipv6 = strchr(host, ':') != NULL;
    text_append(url, "%s://%s%s%s:%d", scheme, is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "",
                client_port());
}

int client_exchange(const char *request, const char *end, struct text *response,
                    struct error *error)
{
    int fd = open_socket(client_host());
    if (fd < 0)
        return error_set(error, -EAGAIN, "the connection failed: %s", strerror(-fd));
    char buffer[4096];
    ssize_t count = send(fd, request, strlen(request), 0);
    while (count >= 0 && !strstr(text_get(response), end) && response->length < RESPONSE_MAX &&
           (count = recv(fd, buffer, sizeof(buffer), 0)) > 0)
        text_append_bytes(response, buffer, (size_t)count);
    kernel_close(&fd);
    return response->length ? 0 : error_set(error, -EAGAIN, "the server did not respond");
}

bool client_is_broken(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) != 0;
}

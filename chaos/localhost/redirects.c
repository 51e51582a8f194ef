#include "chaos/localhost/redirects.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>

#include "chaos/process/reach.h"
#include "chaos/process/resolver.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"

enum { RESPONSE_LIMIT_MS = 100 };

/* This asks for the name servers of the root zone (RFC 1035, section 4.1). */
static const unsigned char query[] = {0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 1};

/* The kernel refuses a closed loopback port at once, so a name server need not respond in time. */
static bool has_server(const struct address *address, int type)
{
    int code = 0, fd = socket(address->storage.ss_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_sent =
        fd >= 0 && (connect(fd, (const struct sockaddr *)&address->storage, address->length) == 0 ||
                    errno == EINPROGRESS);
    if (is_sent && type == SOCK_DGRAM)
        is_sent = send(fd, query, sizeof(query), 0) >= 0;
    if (is_sent) {
        struct pollfd polled = {.fd = fd, .events = type == SOCK_DGRAM ? POLLIN : POLLOUT};
        poll(&polled, 1, RESPONSE_LIMIT_MS);
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &(socklen_t){sizeof(code)});
    }
    kernel_close(&fd);
    return is_sent && code == 0;
}

static void add_if_redirected(struct redirects *redirects, int sock_diag,
                              const struct address *address, int type)
{
    struct address client = *address;
    struct sock_diag_socket found;
    address_set_port(&client, 0); /* Only a server matches this port. */
    if (address_is_loopback(address) && !redirects_contain(redirects, address) &&
        !sock_diag_find_in(sock_diag, type == SOCK_DGRAM ? IPPROTO_UDP : IPPROTO_TCP, address,
                           &client, &found) &&
        has_server(address, type))
        ARRAY_APPEND(redirects->addresses, redirects->count, *address);
}

struct redirects redirects_find(int sock_diag)
{
    struct redirects redirects = {0};
    struct address *servers;
    const struct address *allowed;
    size_t count = resolver_list_servers(&servers);
    for (size_t i = 0; i < count; i++)
        add_if_redirected(&redirects, sock_diag, &servers[i], SOCK_DGRAM);
    free(servers);
    for (size_t i = 0; (allowed = reach_allowed_at(i)); i++)
        add_if_redirected(&redirects, sock_diag, allowed, SOCK_STREAM);
    return redirects;
}

bool redirects_contain(const struct redirects *redirects, const struct address *address)
{
    for (size_t i = 0; i < redirects->count; i++)
        if (address_equals(address, &redirects->addresses[i]))
            return true;
    return false;
}

void redirects_free(struct redirects *redirects)
{
    free(redirects->addresses);
    *redirects = (struct redirects){0};
}

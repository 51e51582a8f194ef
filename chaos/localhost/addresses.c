/* Finds the loopback addresses that stand for separate servers within one process.
 *
 * An ordinary server may listen on several addresses too, and may choose the source address of its
 * connections. But it does not connect to itself. An address is therefore a server's *own* once the
 * process has bound a socket to one of the addresses on which it listens, and has connected that
 * socket to another one. Both ends then count, because a follower may never open a connection.
 *
 * The census does not see the call that connects a socket. It remembers the latest binds, and looks
 * for their connections in the kernel's table, where one end lingers after they are closed.
 *
 * The fixtures take their addresses from a reserved range, which needs no such evidence. */
#include <netinet/in.h>
#include <string.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"

#define CONNECT_NS (2 * NS_PER_S) /* A socket is connected within this time after its bind. */
#define SEARCH_INTERVAL_NS (200 * NS_PER_MS)
enum { RESERVED_PREFIX = 127 << 8 | 94 };

uint32_t addresses_get_loopback(const struct address *address)
{
    uint32_t host = 0;
    address_get_ipv4(address, (uint8_t *)&host);
    return ntohl(host) >> 24 == IN_LOOPBACKNET ? ntohl(host) : 0;
}

/* The option has no effect after a bind, and accepted sockets inherit it. It tells a socket that
 * was bound to 127.0.0.1 from one to which the kernel has given that address. */
void addresses_note_bind(struct program *program, int fd, const struct endpoint *bound)
{
    uint32_t host = addresses_get_loopback(&bound->port.address);
    struct program_addresses *own = &program->addresses;
    if (!host)
        return;
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    own->binds[own->bind_count++ % RECENT_BINDS_MAX] =
        (struct recent_bind){host, address_port(&bound->port.address), bound->inode};
    own->bound_ns = monotonic_now_ns();
}

uint32_t addresses_read_bound(int fd)
{
    struct address local = {.length = sizeof(local.storage)};
    int is_bound = 0;
    getsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &is_bound, &(socklen_t){sizeof(int)});
    if (!is_bound || getsockname(fd, (struct sockaddr *)&local.storage, &local.length) < 0)
        return 0;
    return addresses_get_loopback(&local);
}

uint32_t addresses_get_own(const struct endpoint *endpoint)
{
    const struct program_addresses *own = &endpoint->program->addresses;
    uint32_t host = addresses_get_loopback(&endpoint->port.address);
    for (size_t i = 0; i < own->server_count; i++)
        if (own->servers[i] == host)
            return host;
    return host >> 16 == RESERVED_PREFIX ? host : 0;
}

/* Returns whether the endpoint's process listens on another address too. */
static bool has_neighbour(const struct census *census, const struct endpoint *endpoint)
{
    uint32_t host = addresses_get_loopback(&endpoint->port.address);
    for (size_t i = 0; host && i < census->endpoint_count; i++) {
        uint32_t other = addresses_get_loopback(&census->endpoints[i].port.address);
        if (census->endpoints[i].program == endpoint->program && other && other != host)
            return true;
    }
    return false;
}

static bool is_undecided(const struct census *census, const struct endpoint *endpoint)
{
    return !addresses_get_own(endpoint) && has_neighbour(census, endpoint);
}

/* ---- the search for connections -------------------------------------------------------------- */

static bool has_bound(const struct program *program, const struct address *source, uint32_t inode)
{
    uint32_t host = addresses_get_loopback(source);
    for (size_t i = 0; i < RECENT_BINDS_MAX; i++) {
        const struct recent_bind *bind = &program->addresses.binds[i];
        if (bind->host == host && (bind->port == address_port(source) || bind->inode == inode))
            return true;
    }
    return false;
}

static void accept_address(struct census *census, const struct endpoint *endpoint)
{
    struct program_addresses *own = &endpoint->program->addresses;
    if (addresses_get_own(endpoint) || own->server_count == EXPERIMENT_NODES_MAX)
        return;
    own->servers[own->server_count++] = addresses_get_loopback(&endpoint->port.address);
    census->needs_regrouping = true;
    census->changed_ns = monotonic_now_ns();
}

static void examine(struct census *census, const struct address *client,
                    const struct address *server, uint32_t client_inode)
{
    const struct endpoint *end = census->endpoints + census->endpoint_count;
    if (!addresses_get_loopback(client) || !addresses_get_loopback(server) ||
        address_same_host(client, server))
        return;
    for (const struct endpoint *to = census->endpoints; to < end; to++) {
        if (!address_equals(&to->port.address, server) ||
            !has_bound(to->program, client, client_inode))
            continue;
        for (const struct endpoint *from = census->endpoints; from < end; from++) {
            if (from->program != to->program || !address_same_host(&from->port.address, client))
                continue;
            accept_address(census, from);
            accept_address(census, to);
        }
    }
}

static bool examine_socket(void *census, const struct sock_diag_socket *found)
{
    examine(census, &found->local, &found->remote, found->inode);
    examine(census, &found->remote, &found->local, 0);
    return true;
}

void addresses_update(struct census *census, bool is_urgent)
{
    uint64_t now_ns = monotonic_now_ns();
    bool is_needed = false;
    if (!is_urgent && now_ns < census->searched_ns + SEARCH_INTERVAL_NS)
        return;
    for (size_t i = 0; !is_needed && i < census->endpoint_count; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        is_needed = census->searched_ns < endpoint->program->addresses.bound_ns + CONNECT_NS &&
                    is_undecided(census, endpoint);
    }
    census->searched_ns = now_ns;
    if (is_needed)
        (void)sock_diag_list_in(census->sock_diag, ~(1U << TCP_LISTEN), examine_socket, census);
}

bool census_may_find_addresses(struct census *census)
{
    bool may_find = false;
    pthread_mutex_lock(&census->lock);
    for (size_t i = 0; !may_find && i < census->endpoint_count; i++)
        may_find = is_undecided(census, &census->endpoints[i]);
    pthread_mutex_unlock(&census->lock);
    return may_find;
}

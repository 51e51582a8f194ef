/* Warns if a process with several nodes connects to one of them without a node's source address.
 *
 * Theory of operation
 *
 * Such a connection belongs to the launcher (hosted.c), so no partition cuts it. That is right for
 * a test's client, and wrong for a library that has one kind of connection which it never binds.
 * Sever can only guess which of them it is. It warns once if both of these hold:
 *
 * - The process has a TCP socket that it has created as a server, and has never bound.
 * - The launcher has connected to a port that the servers use among themselves. That is a port to
 *   which one of them has connected, or one that is open for UDP too, as in gossip protocols.
 *
 * A brief connection is found as well, because one of its ends lingers in the kernel's table. */
#include <netinet/in.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/packet/loopback.h"

#define BIND_NS (500 * NS_PER_MS) /* A socket that gets bound at all is bound within this time. */
#define CONNECT_NS (2 * NS_PER_S) /* A socket is connected within this time. */
#define SEARCH_INTERVAL_NS (500 * NS_PER_MS)

void unbound_note_socket(struct program *program)
{
    struct unbound_sockets *unbound = &program->unbound;
    if (!program->serves)
        return;
    unbound->latest_ns = monotonic_now_ns();
    if (unbound->count++ == 0)
        unbound->since_ns = unbound->latest_ns;
}

void unbound_note_bind(struct program *program)
{
    if (program->unbound.count > 0)
        program->unbound.count--;
}

static bool has_separate_servers(const struct census *census, const struct program *program)
{
    int node = program_node(program);
    return node != NODE_NONE && census->nodes[node].hosting.is_told_apart;
}

static bool has_unbound_socket(const struct program *program, uint64_t now_ns)
{
    return program->unbound.count > 0 && now_ns >= program->unbound.since_ns + BIND_NS;
}

static bool is_server_address(const struct census *census, const struct program *program,
                              uint32_t address)
{
    for (size_t i = 0; address && i < census->endpoint_count; i++)
        if (census->endpoints[i].program == program &&
            addresses_get_own(&census->endpoints[i]) == address)
            return true;
    return false;
}

/* The kernel gives an unbound socket the address 127.0.0.1. `mark` is 0 if it is unknown. */
static bool is_from_launcher(const struct census *census, const struct program *program,
                             const struct address *client, uint32_t mark)
{
    struct loopback_ports ports = loopback_ports_of(LOOPBACK_SHARED);
    if (addresses_get_loopback(client) != INADDR_LOOPBACK || address_port(client) < ports.first ||
        address_port(client) > ports.last)
        return false;
    if (mark)
        return mark == loopback_mark(LOOPBACK_SHARED);
    return !is_server_address(census, program, INADDR_LOOPBACK);
}

static void examine(struct census *census, const struct address *client,
                    const struct address *server, uint32_t client_mark)
{
    uint32_t source = addresses_get_loopback(client);
    for (size_t i = 0; i < census->endpoint_count; i++) {
        struct endpoint *endpoint = &census->endpoints[i];
        if (endpoint->port.is_udp || !address_equals(&endpoint->port.address, server))
            continue;
        if (is_from_launcher(census, endpoint->program, client, client_mark))
            endpoint->serves_launcher = true;
        else if (source != INADDR_LOOPBACK || client_mark)
            endpoint->serves_peers |= is_server_address(census, endpoint->program, source);
    }
}

static bool examine_socket(void *census, const struct sock_diag_socket *found)
{
    examine(census, &found->local, &found->remote, found->mark);
    examine(census, &found->remote, &found->local, 0);
    return true;
}

static bool is_for_peers(const struct census *census, const struct endpoint *endpoint)
{
    for (size_t i = 0; i < census->endpoint_count; i++)
        if (census->endpoints[i].port.is_udp &&
            address_equals(&census->endpoints[i].port.address, &endpoint->port.address))
            return true;
    return endpoint->serves_peers;
}

static bool has_recent_socket(const struct census *census, uint64_t now_ns)
{
    for (size_t i = 0; i < census->endpoint_count; i++) {
        const struct program *program = census->endpoints[i].program;
        if (has_separate_servers(census, program) && has_unbound_socket(program, now_ns) &&
            now_ns < program->unbound.latest_ns + CONNECT_NS)
            return true;
    }
    return false;
}

void unbound_update(struct census *census, uint64_t now_ns)
{
    if (census->has_warned_of_unbound || now_ns < census->unbound_search_ns ||
        !has_recent_socket(census, now_ns))
        return;
    census->unbound_search_ns = now_ns + SEARCH_INTERVAL_NS;
    sock_diag_list_in(census->sock_diag, ~(1U << TCP_LISTEN), examine_socket, census);
    for (size_t i = 0; !census->has_warned_of_unbound && i < census->endpoint_count; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        int owner = hosted_find_owner(census, endpoint);
        char host[ADDRESS_HOST_MAX];
        if (!endpoint->serves_launcher || !is_for_peers(census, endpoint) || owner == NODE_NONE ||
            !has_separate_servers(census, endpoint->program) ||
            !has_unbound_socket(endpoint->program, now_ns))
            continue;
        census->has_warned_of_unbound = true;
        text_append(&census->notices,
                    "the servers' process has connected to %s at %s:%u from an unbound socket, "
                    "which no partition affects. If a server has done that, bind the socket to "
                    "its address. If it was a test's client, bind it to a loopback address "
                    "that no server has\n",
                    census->nodes[owner].name, host_format(&endpoint->port.address, host),
                    address_port(&endpoint->port.address));
    }
}

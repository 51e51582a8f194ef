/* Finds the traffic that a process with several nodes sends to one of them without binding.
 *
 * Theory of operation
 *
 * Such a connection belongs to the launcher (hosted.c), so no fault affects it. That is right for a
 * client, and wrong for a library that has one kind of connection which it never binds.
 *
 * A connection may last for less than a millisecond. The census creates each socket of the process,
 * and therefore keeps a copy until it is bound or connected. An older connection counts whenever it
 * has carried data, which the census learns by borrowing the process's sockets.
 *
 * A datagram (datagrams.c) leads to its sender by its source port. The census keeps the copy of a
 * UDP socket a little longer, so that the port still leads there after the process has closed it.
 *
 * The port decides whether the caller is a server. It is a port for peers if a server has reached
 * it from its own address, or if it is open for both TCP and UDP, as in gossip protocols. Traffic
 * to such a port gets a warning. It bypasses the faults, and so does traffic to any port that no
 * client from outside uses. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/packet/loopback.h"

#define CONNECT_NS (2 * NS_PER_S) /* A socket is connected within this time. */
#define SEND_NS (200 * NS_PER_MS) /* A brief UDP socket has sent its datagram by then. */
#define SEARCH_INTERVAL_NS (500 * NS_PER_MS)
enum { HELD_MAX = 128 }; /* Further sockets are found only if their connections last. */

/* A command that the process starts belongs to its node too, but has no servers. */
static bool has_separate_servers(const struct census *census, const struct program *program)
{
    int node = program_node(program);
    return program->serves && node != NODE_NONE && census->nodes[node].hosting.is_told_apart;
}

static struct endpoint *find_endpoint(const struct census *census, const struct address *address,
                                      bool is_udp)
{
    for (size_t i = 0; i < census->endpoint_count; i++) {
        struct endpoint *endpoint = &census->endpoints[i];
        if (endpoint->port.is_udp == is_udp && has_separate_servers(census, endpoint->program) &&
            addresses_get_loopback(&endpoint->port.address) == addresses_get_loopback(address) &&
            address_port(&endpoint->port.address) == address_port(address))
            return endpoint;
    }
    return NULL;
}

/* Unlike getpeername, the option also works after a reset. It needs the exact length. */
static bool read_peer(int fd, struct address *peer)
{
    *peer = (struct address){.length = sizeof(peer->storage)};
    return getsockname(fd, (struct sockaddr *)&peer->storage, &peer->length) == 0 &&
           getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &peer->storage, &peer->length) == 0;
}

static void note_use(struct census *census, int node, const struct address *peer, uint64_t at_ns)
{
    struct endpoint *endpoint = find_endpoint(census, peer, false);
    if (endpoint && program_node(endpoint->program) == node)
        endpoint->unbound_ns = max_uint64(endpoint->unbound_ns, at_ns);
}

/* ---- new sockets ----------------------------------------------------------------------------- */

/* The process still has the socket, so closing the copy would not end its registration. */
static void release(struct unbound_sockets *unbound, size_t index)
{
    epoll_ctl(unbound->changes, EPOLL_CTL_DEL, unbound->held[index].fd, NULL);
    close(unbound->held[index].fd);
    unbound->held[index] = unbound->held[--unbound->held_count];
}

void unbound_take_socket(struct census *census, const struct program *program, int fd, bool is_udp)
{
    struct unbound_sockets *unbound = &census->unbound;
    struct epoll_event event = {.events = EPOLLOUT | EPOLLET};
    struct stat status;
    bool has_room = is_udp ? unbound->datagrams >= 0 && unbound->held_count < HELD_MAX / 2
                           : unbound->held_count < HELD_MAX;
    if (!has_separate_servers(census, program) || !has_room || fstat(fd, &status) < 0 ||
        (!is_udp && epoll_ctl(unbound->changes, EPOLL_CTL_ADD, fd, &event) < 0)) {
        close(fd);
        return;
    }
    ARRAY_APPEND(unbound->held, unbound->held_count,
                 (struct held_socket){.fd = fd,
                                      .inode = (uint32_t)status.st_ino,
                                      .node = program_node(program),
                                      .is_udp = is_udp,
                                      .created_ns = monotonic_now_ns()});
}

/* A UDP socket that leaves its address and its port to the kernel is as good as unbound. */
void unbound_note_bind(struct census *census, const struct endpoint *bound, bool serves)
{
    if (bound->port.is_udp && !serves && address_is_any(&bound->port.address))
        return;
    for (size_t i = census->unbound.held_count; i-- > 0;)
        if (census->unbound.held[i].inode == bound->inode)
            release(&census->unbound, i);
}

void unbound_release_udp_ports(struct census *census)
{
    unbound_read_datagrams(census);
    for (size_t i = census->unbound.held_count; i-- > 0;)
        if (census->unbound.held[i].is_udp)
            release(&census->unbound, i);
}

void unbound_examine_new_sockets(struct census *census)
{
    struct unbound_sockets *unbound = &census->unbound;
    struct epoll_event ignored[HELD_MAX];
    uint64_t now_ns = monotonic_now_ns();
    epoll_wait(unbound->changes, ignored, HELD_MAX, 0);
    for (size_t i = unbound->held_count; i-- > 0;) {
        struct address peer;
        bool is_udp = unbound->held[i].is_udp;
        bool is_connected = !is_udp && read_peer(unbound->held[i].fd, &peer);
        if (is_connected)
            note_use(census, unbound->held[i].node, &peer, now_ns);
        if (is_connected || now_ns >= unbound->held[i].created_ns + (is_udp ? SEND_NS : CONNECT_NS))
            release(unbound, i);
    }
}

void unbound_free(struct unbound_sockets *unbound)
{
    while (unbound->held_count > 0)
        release(unbound, 0);
    free(unbound->held);
    kernel_close(&unbound->changes);
    kernel_close(&unbound->datagrams);
}

/* ---- lasting connections --------------------------------------------------------------------- */

struct borrower {
    struct census *census;
    const struct program *program;
};

static void examine_descriptor(void *context, const struct proc_descriptor *descriptor)
{
    const struct borrower *self = context;
    struct tcp_info info;
    struct address peer;
    if (strncmp(descriptor->target, "socket:", strlen("socket:")) != 0)
        return;
    int fd = program_borrow_descriptor(self->program->pid, descriptor->number);
    if (fd >= 0 && read_peer(fd, &peer) && find_endpoint(self->census, &peer, false) &&
        !addresses_read_bound(fd) &&
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}) == 0) {
        uint64_t idle_ms = min_uint64(info.tcpi_last_data_sent, info.tcpi_last_data_recv);
        note_use(self->census, program_node(self->program), &peer,
                 monotonic_now_ns() - idle_ms * NS_PER_MS);
    }
    kernel_close(&fd);
}

static bool is_first_of_program(const struct census *census, const struct endpoint *endpoint)
{
    const struct endpoint *first = census->endpoints;
    while (first->program != endpoint->program)
        first++;
    return first == endpoint;
}

static void examine_lasting_connections(struct census *census)
{
    for (size_t i = 0; i < census->endpoint_count; i++) {
        struct borrower borrower = {census, census->endpoints[i].program};
        if (has_separate_servers(census, borrower.program) &&
            is_first_of_program(census, &census->endpoints[i]))
            proc_each_descriptor(borrower.program->pid, examine_descriptor, &borrower);
    }
}

/* ---- who uses a port ------------------------------------------------------------------------- */

static bool is_server_address(const struct census *census, const struct program *program,
                              uint32_t address)
{
    for (size_t i = 0; address && i < census->endpoint_count; i++)
        if (census->endpoints[i].program == program &&
            addresses_get_own(&census->endpoints[i]) == address)
            return true;
    return false;
}

/* Each namespace has its own range of source ports. */
static bool is_outside_port(uint16_t port)
{
    struct loopback_ports ports = loopback_ports_of(LOOPBACK_SHARED);
    return port < ports.first || port > ports.last;
}

/* The kernel gives an unbound socket the address 127.0.0.1, so only the mark shows whether a server
 * has that. `mark` is 0 if it is unknown. */
static void note_caller(struct census *census, const struct address *client,
                        const struct address *server, uint32_t mark)
{
    struct endpoint *endpoint = find_endpoint(census, server, false);
    uint32_t source = addresses_get_loopback(client);
    if (!endpoint)
        return;
    if (source != INADDR_LOOPBACK || (mark && mark != loopback_mark(LOOPBACK_SHARED)))
        endpoint->serves_peers |= is_server_address(census, endpoint->program, source);
    endpoint->serves_clients |= is_outside_port(address_port(client));
}

/* One end of a brief connection lingers in the kernel's table. */
static bool examine_connection(void *census, const struct sock_diag_socket *found)
{
    note_caller(census, &found->local, &found->remote, found->mark);
    note_caller(census, &found->remote, &found->local, 0);
    return true;
}

static bool is_for_peers(const struct census *census, const struct endpoint *endpoint)
{
    for (size_t i = 0; i < census->endpoint_count; i++)
        if (census->endpoints[i].port.is_udp != endpoint->port.is_udp &&
            address_equals(&census->endpoints[i].port.address, &endpoint->port.address))
            return true;
    return endpoint->serves_peers;
}

/* ---- datagrams ------------------------------------------------------------------------------- */

static void examine_sender(void *context, const struct proc_descriptor *descriptor)
{
    struct known_sender *sender = context;
    unsigned inode;
    if (sscanf(descriptor->target, "socket:[%u]", &inode) != 1 || inode != sender->inode)
        return;
    int fd = program_borrow_descriptor(sender->program->pid, descriptor->number);
    sender->is_unbound = fd >= 0 && !addresses_read_bound(fd);
    kernel_close(&fd);
}

static bool is_unbound_sender(struct unbound_sockets *unbound, const struct program *program,
                              uint32_t inode)
{
    struct known_sender *sender = &unbound->senders[inode % KNOWN_SENDERS_MAX];
    for (size_t i = 0; i < unbound->held_count; i++)
        if (unbound->held[i].inode == inode)
            return unbound->held[i].node == program_node(program);
    if (sender->inode != inode || sender->program != program) {
        *sender = (struct known_sender){.inode = inode, .program = program};
        proc_each_descriptor(program->pid, examine_sender, sender);
    }
    return sender->is_unbound;
}

static void examine_datagram(struct census *census, const struct address *from,
                             const struct address *to)
{
    struct endpoint *endpoint = find_endpoint(census, to, true);
    struct sock_diag_socket found;
    if (!endpoint)
        return;
    uint32_t source = addresses_get_loopback(from);
    if (source == INADDR_LOOPBACK ? find_endpoint(census, from, true) != NULL
                                  : is_server_address(census, endpoint->program, source))
        endpoint->serves_peers = true;
    else if (is_outside_port(address_port(from)))
        endpoint->serves_clients = true;
    else if (source == INADDR_LOOPBACK &&
             sock_diag_find_in(census->sock_diag, IPPROTO_UDP, from, to, &found) &&
             is_unbound_sender(&census->unbound, endpoint->program, found.inode))
        endpoint->unbound_ns = monotonic_now_ns();
}

void unbound_read_datagrams(struct census *census)
{
    int *fd = &census->unbound.datagrams;
    for (size_t i = 0; *fd < 0 && i < census->endpoint_count; i++)
        if (census->endpoints[i].port.is_udp &&
            has_separate_servers(census, census->endpoints[i].program))
            *fd = datagrams_open();
    if (*fd >= 0)
        datagrams_read(*fd, examine_datagram, census);
}

/* ---- results --------------------------------------------------------------------------------- */

static void search(struct census *census)
{
    bool is_used = false;
    unbound_read_datagrams(census);
    unbound_examine_new_sockets(census);
    examine_lasting_connections(census);
    for (size_t i = 0; i < census->endpoint_count; i++)
        is_used |= census->endpoints[i].unbound_ns != 0;
    if (is_used)
        (void)sock_diag_list_in(census->sock_diag, ~(1U << TCP_LISTEN), examine_connection, census);
}

void unbound_update(struct census *census, uint64_t now_ns)
{
    struct unbound_sockets *unbound = &census->unbound;
    unbound_read_datagrams(census);
    if (unbound->held_count)
        unbound_examine_new_sockets(census);
    if (unbound->has_warned || now_ns < unbound->search_ns)
        return;
    unbound->search_ns = now_ns + SEARCH_INTERVAL_NS;
    search(census);
    for (size_t i = 0; !unbound->has_warned && i < census->endpoint_count; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        int owner = endpoint->unbound_ns ? hosted_find_owner(census, endpoint) : NODE_NONE;
        char host[ADDRESS_HOST_MAX];
        if (owner == NODE_NONE || !is_for_peers(census, endpoint))
            continue;
        unbound->has_warned = true;
        text_append(&census->notices,
                    "the servers' process has connected to %s at %s:%u from an unbound socket, "
                    "which no partition affects. If a server has done that, bind the socket to "
                    "its address. If it was a test's client, bind it to a loopback address "
                    "that no server has\n",
                    census->nodes[owner].name, host_format(&endpoint->port.address, host),
                    address_port(&endpoint->port.address));
    }
}

size_t census_list_unbound(struct census *census, struct census_unbound **targets)
{
    size_t count = 0;
    *targets = NULL;
    pthread_mutex_lock(&census->lock);
    search(census);
    for (size_t i = 0; i < census->endpoint_count; i++) {
        const struct endpoint *endpoint = &census->endpoints[i];
        int owner = endpoint->unbound_ns ? hosted_find_owner(census, endpoint) : NODE_NONE;
        if (owner != NODE_NONE && (is_for_peers(census, endpoint) || !endpoint->serves_clients))
            ARRAY_APPEND(*targets, count,
                         (struct census_unbound){(size_t)owner, endpoint->port.address,
                                                 endpoint->unbound_ns});
    }
    pthread_mutex_unlock(&census->lock);
    return count;
}

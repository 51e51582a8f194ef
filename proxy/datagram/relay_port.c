/* Theory of operation. A server may reply from a different port than the one that the client
 * addressed, and continue from there, as TFTP does for each file (RFC 1350, section 4). The
 * session's socket therefore accepts all ports of the upstream's host, but no other host. For each
 * server port that replies, severd opens an additional *relay port*. The client receives that
 * server port's datagrams from the relay port, and what it sends there goes to that server port.
 *
 * A session has only a few relay ports, and a new one replaces the least recently used. They end
 * with the session. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/datagram/internal.h"
#include "proxy/io/socket.h"

enum { RELAY_PORTS_PER_SESSION = 4 };

struct datagram_relay_port {
    struct loop_watch watch; /* a socket on the route's address, connected to the client */
    struct datagram_session *session;
    struct datagram_relay_port *next; /* the session's list, most recent first, or the free list */
    uint16_t port;                    /* the port on the upstream's host */
    uint32_t overflowed;
};

bool datagram_relay_ports_create(struct datagram_plane *plane, uint32_t count)
{
    plane->relay_ports = calloc(count, sizeof(*plane->relay_ports));
    for (uint32_t i = count; plane->relay_ports && i-- > 0;) {
        plane->relay_ports[i].next = plane->free_relay_ports;
        plane->free_relay_ports = &plane->relay_ports[i];
    }
    return plane->relay_ports != NULL;
}

/* Reads and forwards one batch from the client, and returns its size. */
static unsigned relay_read(void *context)
{
    struct datagram_relay_port *relay = context;
    struct datagram_session *session = relay->session;
    struct datagram_plane *plane = session->plane;
    struct datagram_flow *flow = &session->flows[DATAGRAM_UP];
    uint32_t lost;
    unsigned count = datagram_receive(plane, relay->watch.fd, &relay->overflowed, &lost);
    relaxed_add(&flow->counters->dropped[FAULT_CAUSE_QUEUE], lost);
    datagram_count_received(plane, session->route_slot, DATAGRAM_UP, plane->views, count);
    if (count > 0)
        datagram_flow_take(flow, relay->port, plane->views, count);
    return count;
}

static void relay_on_event(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    if (relay_read(loop_container(watch, struct datagram_relay_port, watch)) == 0)
        /* The client has gone. Clear the error, or the loop would spin. */
        (void)socket_take_error(watch->fd);
}

void datagram_relay_ports_drain(struct datagram_session *session)
{
    for (struct datagram_relay_port *relay = session->relay_ports; relay; relay = relay->next)
        datagram_plane_drain(relay->watch.fd, relay_read, relay);
}

/* Opens a socket on the local address that the client uses, and connects it to the client. Returns
 * the descriptor or -errno. */
[[nodiscard]]
static int open_socket(const struct datagram_session *session)
{
    struct address local = session->local.length ? session->local : session->listener->bound;
    address_set_port(&local, 0);
    int fd = socket_bind_datagram(&local, false, NULL, NULL);
    if (fd < 0)
        return fd;
    datagram_socket_prepare(fd, NULL);
    if (connect(fd, (const struct sockaddr *)&session->peer.storage, session->peer.length) == 0)
        return fd;
    int result = -errno;
    close(fd);
    return result;
}

static void relay_end(struct datagram_session *session, struct datagram_relay_port **link)
{
    struct datagram_plane *plane = session->plane;
    struct datagram_relay_port *relay = *link;
    int fd = relay->watch.fd;
    loop_watch_remove(&relay->watch);
    close(fd);
    descriptors_give(plane->descriptors, 1);
    *link = relay->next;
    relay->next = plane->free_relay_ports;
    plane->free_relay_ports = relay;
}

void datagram_relay_ports_end(struct datagram_session *session)
{
    while (session->relay_ports)
        relay_end(session, &session->relay_ports);
}

static struct datagram_relay_port *relay_begin(struct datagram_session *session, uint16_t port)
{
    struct datagram_plane *plane = session->plane;
    struct datagram_relay_port *relay = plane->free_relay_ports;
    int fd = relay && descriptors_take(plane->descriptors, 1) ? open_socket(session) : -ENOSPC;
    if (fd == -ENOSPC)
        return NULL;
    if (fd < 0 || loop_watch_add(plane->loop, &relay->watch, fd, EPOLLIN, relay_on_event)) {
        if (fd >= 0)
            close(fd);
        descriptors_give(plane->descriptors, 1);
        return NULL;
    }
    plane->free_relay_ports = relay->next;
    relay->session = session;
    relay->port = port;
    relay->overflowed = 0;
    return relay;
}

int datagram_relay_port_find(const struct datagram_session *session, uint16_t port)
{
    const struct datagram_relay_port *relay = session->relay_ports;
    while (relay && relay->port != port)
        relay = relay->next;
    return relay ? relay->watch.fd : -1;
}

int datagram_relay_port_acquire(struct datagram_session *session, uint16_t port)
{
    struct datagram_relay_port **link = &session->relay_ports, *relay;
    unsigned before = 0;
    for (; *link && (*link)->port != port; link = &(*link)->next, before++)
        if (before == RELAY_PORTS_PER_SESSION - 1)
            break;
    relay = *link;
    if (relay && relay->port != port) {
        relay_end(session, link);
        relay = NULL;
    } else if (relay) {
        *link = relay->next;
    }
    if (!relay)
        relay = relay_begin(session, port);
    if (!relay)
        return -1;
    relay->next = session->relay_ports;
    session->relay_ports = relay;
    return relay->watch.fd;
}

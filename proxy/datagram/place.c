/* Theory of operation. A server may reply from a different port than the one that the client
 * addressed, and continue from there, as TFTP does for each file (RFC 1350, section 4). The
 * session's socket therefore accepts all ports of the upstream's host, but no other host. Each port
 * that replies gets a *place*, which is an additional port of severd. The client receives that
 * server port's datagrams from the place, and what it sends to the place goes to that server port.
 *
 * A session has only a few places, and a new one replaces the least recently used. They end with
 * the session. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/datagram/internal.h"
#include "proxy/io/socket.h"

enum { PLACES_OF_SESSION = 4 };

struct datagram_place {
    struct loop_watch watch; /* bound beside the route's port, connected to the client */
    struct datagram_session *session;
    struct datagram_place *next; /* the session's, the last used first; or the free ones */
    uint16_t port;               /* of the upstream's host */
    uint32_t overflowed;
};

bool datagram_places_create(struct datagram_plane *plane, uint32_t count)
{
    plane->places = calloc(count, sizeof(*plane->places));
    for (uint32_t i = count; plane->places && i-- > 0;) {
        plane->places[i].next = plane->free_places;
        plane->free_places = &plane->places[i];
    }
    return plane->places != NULL;
}

/* One batch from the client; how many. */
static unsigned place_read(void *context)
{
    struct datagram_place *place = context;
    struct datagram_session *session = place->session;
    struct datagram_plane *plane = session->plane;
    struct datagram_flow *flow = &session->flows[DATAGRAM_UP];
    uint32_t lost;
    unsigned count = datagram_receive(plane, place->watch.fd, &place->overflowed, &lost);
    relaxed_add(&flow->counters->dropped[FAULT_CAUSE_QUEUE], lost);
    datagram_count_received(plane, session->route_slot, DATAGRAM_UP, plane->views, count);
    if (count > 0)
        datagram_flow_take(flow, place->port, plane->views, count);
    return count;
}

static void place_on_event(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    if (place_read(loop_container(watch, struct datagram_place, watch)) == 0)
        socket_take_error(watch->fd); /* the client has gone: not to spin on it */
}

void datagram_places_drain(struct datagram_session *session)
{
    for (struct datagram_place *place = session->places; place; place = place->next)
        datagram_plane_drain(place->watch.fd, place_read, place);
}

/* Its socket, where the client sends to the route. -errno. */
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

static void place_end(struct datagram_session *session, struct datagram_place **link)
{
    struct datagram_plane *plane = session->plane;
    struct datagram_place *place = *link;
    int fd = place->watch.fd;
    loop_watch_remove(&place->watch);
    close(fd);
    descriptors_give(plane->descriptors, 1);
    *link = place->next;
    place->next = plane->free_places;
    plane->free_places = place;
}

void datagram_places_end(struct datagram_session *session)
{
    while (session->places)
        place_end(session, &session->places);
}

static struct datagram_place *place_begin(struct datagram_session *session, uint16_t port)
{
    struct datagram_plane *plane = session->plane;
    struct datagram_place *place = plane->free_places;
    int fd = place && descriptors_take(plane->descriptors, 1) ? open_socket(session) : -ENOSPC;
    if (fd == -ENOSPC)
        return NULL;
    if (fd < 0 || loop_watch_add(plane->loop, &place->watch, fd, EPOLLIN, place_on_event)) {
        if (fd >= 0)
            close(fd);
        descriptors_give(plane->descriptors, 1);
        return NULL;
    }
    plane->free_places = place->next;
    place->session = session;
    place->port = port;
    place->overflowed = 0;
    return place;
}

int datagram_place_look(const struct datagram_session *session, uint16_t port)
{
    const struct datagram_place *place = session->places;
    while (place && place->port != port)
        place = place->next;
    return place ? place->watch.fd : -1;
}

int datagram_place_find(struct datagram_session *session, uint16_t port)
{
    struct datagram_place **link = &session->places, *place;
    unsigned before = 0;
    for (; *link && (*link)->port != port; link = &(*link)->next, before++)
        if (before == PLACES_OF_SESSION - 1)
            break;
    place = *link;
    if (place && place->port != port) {
        place_end(session, link);
        place = NULL;
    } else if (place) {
        *link = place->next;
    }
    if (!place)
        place = place_begin(session, port);
    if (!place)
        return -1;
    place->next = session->places;
    session->places = place;
    return place->watch.fd;
}

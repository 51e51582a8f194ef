/* The stream plane serves the TCP and Unix stream routes of one worker.
 *
 * A plane belongs to one thread and its loop. Only that thread may call its functions, unless one
 * says otherwise. The plane accepts on the listeners that it is given, dials each upstream without
 * blocking, and relays both directions through the fault pipelines of the active plan.
 *
 * A cut is a *stall*. While the link from->to is cut, the plane neither reads nor writes
 * client->server bytes, and likewise for to->from and server->client. It keeps what it holds,
 * including FIN and RST, and continues when the link heals. A new connection is not dialled while
 * its link is cut in either direction. If the kernel allows it, socket filters also make the cut
 * silent, so that no segment or SYN gets a reply, and make loss faults drop real segments.
 *
 * A fault can end a connection in two ways. A *reset* sends RST to both peers at once. A *close*
 * sends both peers the data that had already passed, and then FIN. Their input is discarded for up
 * to two seconds, so that no RST overtakes the FIN. Neither crosses a cut link before it heals.
 *
 * A reject fault resets new connections. If it applies to all connections of a TCP route, the
 * kernel refuses them (ECONNREFUSED) and they are not counted. On a Unix socket they are accepted
 * and closed. Such a fault also resets the connections that are open when it becomes active.
 *
 * At its limits the plane applies backpressure. It stops accepting when connections or descriptors
 * run out, and stops reading when buffers do. It drops no byte of a live stream unless a fault
 * requires it. Every received byte is counted as sent, dropped or held (fault_route_counters). */
#ifndef SEVER_STREAM_STREAM_H
#define SEVER_STREAM_STREAM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/fault/counters.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/states.h"
#include "proxy/io/descriptors.h"
#include "proxy/io/loop.h"
#include "proxy/io/pool.h"
#include "proxy/io/resolver.h"
#include "proxy/io/route.h"

struct stream_plane;

struct stream_options {       /* A limit of 0 selects its default. All pointers are borrowed. */
    uint32_t connections_max; /* The default is 8192. */
    /* This limits the bytes in flight in one direction of a connection, and is half of the pool by
     * default. Each flow gets less when there are many (read.c). */
    uint64_t flow_bytes_max;
    struct loop *loop;
    struct pool *pool;               /* Other planes of the thread may share it. */
    struct fault_counters *counters; /* this worker's counters */
    /* Each connection takes two descriptors from this budget, which all workers share. NULL means
     * no limit. */
    struct descriptors *descriptors;
    /* All workers share these. If this is NULL, no fault counts connections or shares a rate. */
    struct fault_states *states;
    struct resolver *resolver; /* If this is NULL, no host name resolves. */
    bool filters; /* The process may filter TCP sockets, so cuts and loss drop real segments. */
    /* The plane binds these source ports itself when the kernel has none left. */
    uint16_t first_spare_port, spare_port_count;
};

/* Creates a plane without routes. Returns 0 or -ENOMEM. */
[[nodiscard]]
int stream_plane_create(const struct stream_options *options, struct stream_plane **plane,
                        struct error *error);
/* Ends every connection with RST (FIN with close_unreached), and frees the plane. Accepts NULL. */
void stream_plane_destroy(struct stream_plane *plane);

/* Applies a plan and this plane's routes, and borrows both until the next call returns or the plane
 * is destroyed. On return, no further byte crosses a link that the plan cuts, although the kernel
 * still delivers what was already written. Connections are ended if their route was removed or has
 * a new serial, and are kept otherwise, even if the route has given up its listener by setting `fd`
 * to -1. If the previous plan has a timeout fault, waiting clients are accepted first, so that it
 * applies to them. */
void stream_plane_apply(struct stream_plane *plane, const struct fault_plan *plan,
                        const struct route_table *table);

/* Updates the socket filters, once every plane of the process has applied the plan. If
 * options.filters is set, no segment or SYN on a cut link gets a reply after this returns. (A
 * client in the accept queue gets its own filter only when it is accepted.) It costs a few system
 * calls for each socket whose cut or loss has changed. */
void stream_plane_settle(struct stream_plane *plane);

/* These return the number of open connections and of all connections so far. Any thread may call
 * them. */
uint64_t stream_plane_open(const struct stream_plane *plane);
uint64_t stream_plane_total(const struct stream_plane *plane);
/* Returns how many connections were open when the plane last had no room for another, or 0. Any
 * thread may call it. */
uint64_t stream_plane_limit_reached(const struct stream_plane *plane);
/* Returns whether a connection has failed because all spare ports were in use. */
bool stream_plane_lacked_port(const struct stream_plane *plane);
/* Returns how many unread bytes in sockets have a saved copy. These arrive intact even if the
 * sender overwrites its pages. */
uint64_t stream_plane_kept_bytes(const struct stream_plane *plane);

#endif

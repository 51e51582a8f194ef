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

struct stream_options {              /* 0 in a field: its default */
    uint32_t connections_max;        /* 8192 */
    uint64_t flow_bytes_max;         /* in flight in one direction of one connection; half of the
                                        pool. Many flows get less each (read.c) */
    struct loop *loop;               /* borrowed */
    struct pool *pool;               /* borrowed; may be shared with other planes of the thread */
    struct fault_counters *counters; /* borrowed; this worker's */
    struct descriptors *descriptors; /* borrowed, all workers'; two a connection; NULL: no bound */
    struct fault_states *states;     /* borrowed, all workers'; NULL: no fault counts connections or
                                        shares a rate */
    struct resolver *resolver;       /* borrowed; NULL: no host name has an address */
    bool filters;                    /* the kernel lets this process filter TCP sockets: cuts and
                                        losses are real */
};

/* A plane without routes. -ENOMEM. */
int stream_plane_create(const struct stream_options *options, struct stream_plane **plane,
                        struct error *error);
/* Ends every connection with RST. NULL is fine. */
void stream_plane_destroy(struct stream_plane *plane);

/* Takes over a plan and the routes that this plane serves. Both are borrowed until the next call
 * returns (a plane must be given others, or destroyed, before they are freed). When it returns, no
 * byte that arrives later crosses a link that the plan cuts; what was written before is the
 * kernel's, and still on its way. Connections of a route that is gone, or has another serial, end
 * with RST; routes that stay keep theirs. When the plan before has a timeout fault, clients that
 * wait are accepted first: it has met them. */
void stream_plane_apply(struct stream_plane *plane, const struct fault_plan *plan,
                        const struct route_table *table);

/* The rest of taking over a plan, once every plane of the process has: socket filters. When it
 * returns, no segment of a cut link is answered, and no SYN, where options.filters is set. (A
 * client that has connected, but waits to be accepted, has no filter of its own until then.) At
 * most some system calls for each socket whose cut or loss has changed. */
void stream_plane_settle(struct stream_plane *plane);

/* Connections in the table now, and ever. Any thread. */
uint64_t stream_plane_open(const struct stream_plane *plane);
uint64_t stream_plane_total(const struct stream_plane *plane);
/* Bytes that wait unread in sockets and have a copy: they arrive as they were sent, whatever
 * becomes of the sender's memory. */
uint64_t stream_plane_kept_bytes(const struct stream_plane *plane);

#endif

/* A worker is a thread that owns an event loop and its data planes.
 *
 * Theory of operation. A publication is immutable, and holds everything that a worker reads: the
 * plan, its match programs and routes, the lab's ports and the captures. workers_publish offers it
 * to every worker, wakes them and waits. A worker applies it between two callbacks, and then waits
 * until all others have done so. No worker runs on the new plan while another is on the old one.
 * All traffic before one instant therefore sees the old plan, all later traffic sees the new one,
 * and no change is ever half visible. Before it continues, each worker then *settles*: it makes the
 * system calls that may lag by a moment, such as attaching socket filters.
 *
 * To apply a publication, a worker visits each listener and flow. It reads only the datagrams that
 * wait in the sockets of healed links, and leaves stream writes to the loop. Two effects are
 * immediate, although other workers may still be on the old plan: datagrams that a fault releases
 * are sent, and the kernel learns which listeners refuse connections. If the old plan has a timeout
 * fault, waiting clients are first accepted and set up, because the fault applies to them too.
 *
 * A change therefore stops a worker's loop for the longest callback and visit of any worker, plus
 * its own settling. Apart from the cases above, visits touch only memory. Settling takes a few
 * system calls for each socket whose cut or loss changed. Attaching a filter is the slowest, at
 * about 1 us if filters can be loaded and 12 to 40 us otherwise (io/filter.h). With a few
 * connections, that is well below a millisecond, and it grows in proportion to their number. */
#ifndef SEVER_DAEMON_WORKER_H
#define SEVER_DAEMON_WORKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/capture/capture.h"
#include "proxy/fault/counters.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/states.h"
#include "proxy/io/loop.h"
#include "proxy/io/route.h"
#include "proxy/match/match.h"
#include "proxy/packet/packet.h"

enum { WORKERS_MAX = 64 };
#define WORKERS_POOL_BYTES (UINT64_C(1) << 30) /* the default of each worker */

/* What one worker serves. */
struct publication_share {
    struct route_table stream, datagram;
    struct packet_table packet; /* all ports of the lab, those that it reads marked */
};

struct publication {
    const struct fault_plan *plan;
    const struct match_set *matches;              /* of the plan's faults; NULL: none has one */
    struct capture_set *captures;                 /* NULL: none */
    struct publication_share shares[WORKERS_MAX]; /* as many as there are workers */
};

struct workers;

struct workers_options {
    unsigned count;              /* 1..WORKERS_MAX */
    uint64_t pool_bytes;         /* for bytes in flight, each; address space until it is used. 0:
                                    WORKERS_POOL_BYTES */
    bool filters;                /* as in stream_options */
    struct fault_states *states; /* borrowed, shared by all */
};

/* Starts the threads. -ENOMEM, -EAGAIN. */
int workers_create(const struct workers_options *options, const struct publication *first,
                   struct workers **workers, struct error *error);
/* Ends the threads, with RST on every connection. NULL is fine. */
void workers_destroy(struct workers *workers);

/* Returns when every worker is on it, and has settled (stream_plane_settle). The control thread's
 * alone. The publication before it may be freed afterwards; this one must stay until the next call
 * has returned, or workers_destroy. */
void workers_publish(struct workers *workers, const struct publication *publication);

/* Whether each has taken a turn since the last call; wakes them for the next. */
bool workers_call_roll(struct workers *workers);

unsigned workers_count(const struct workers *workers);
const struct fault_counters *workers_counters(const struct workers *workers, unsigned index);

struct workers_totals {
    uint64_t connections_open, connections_total, sessions_open, sessions_total;
    uint64_t buffer_bytes; /* taken from the pools */
    struct loop_lateness lateness;
};
void workers_get_totals(const struct workers *workers, struct workers_totals *totals);

#endif

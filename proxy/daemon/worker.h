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
 * connections, that is well below a millisecond, and it grows in proportion to their number.
 *
 * All data planes take the same steps:
 *
 * 1. The plane finds the link, from the route or from the addresses.
 * 2. If the link is cut, a stream waits, and a packet is dropped and counted.
 * 3. If the link has no fault, the data is sent from the buffer that received it.
 * 4. Otherwise the data passes through the pipeline in a pool buffer, and a timer sends it when
 *    it is due.
 *
 * A route runs on one worker unless it has `spread`, so that a seed is reproducible. */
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
#define WORKERS_POOL_BYTES (UINT64_C(1) << 30) /* the default limit per worker */

/* Holds one worker's routes and ports. */
struct publication_share {
    struct route_table stream, datagram;
    struct packet_table packet; /* all lab ports, with a mark on those that this worker reads */
};

struct publication {
    const struct fault_plan *plan;
    const struct match_set *matches;              /* the faults' match programs, or NULL */
    struct capture_set *captures;                 /* the active captures, or NULL */
    struct publication_share shares[WORKERS_MAX]; /* one for each worker */
};

struct workers;

struct workers_options {
    unsigned count; /* 1..WORKERS_MAX */
    /* This limits each worker's data in flight, and 0 selects WORKERS_POOL_BYTES. Only address
     * space is reserved until the memory is used. */
    uint64_t pool_bytes;
    bool filters;                /* as in stream_options */
    struct fault_states *states; /* the fault states that all workers share (borrowed) */
};

/* Starts the threads. Returns 0 or -errno, such as -ENOMEM or -EAGAIN. */
[[nodiscard]]
int workers_create(const struct workers_options *options, const struct publication *first,
                   struct workers **workers, struct error *error);
/* Stops the threads and resets every connection. Accepts NULL. */
void workers_destroy(struct workers *workers);

/* Returns when every worker has applied the publication and settled (stream_plane_settle). Only the
 * control thread may call this. The previous publication can then be freed. This one must stay
 * valid until the next call or workers_destroy has returned. */
void workers_publish(struct workers *workers, const struct publication *publication);

/* Returns whether every worker's loop has run since the last call, and wakes the workers for the
 * next check. */
bool workers_check_liveness(struct workers *workers);

unsigned workers_count(const struct workers *workers);
const struct fault_counters *workers_counters(const struct workers *workers, unsigned index);

struct workers_totals {
    uint64_t connections_open, connections_total, sessions_open, sessions_total;
    uint64_t limit_reached; /* the sum of stream_plane_limit_reached */
    uint64_t buffer_bytes;  /* the memory in use in all pools */
    struct loop_lateness lateness;
};
void workers_get_totals(const struct workers *workers, struct workers_totals *totals);

#endif

/* Watchdog clients keep a node under observation while all its clients hang.
 *
 * A node that was cut off often lets writes hang and goes on answering reads from stale data. Each
 * client has one operation in flight, so all of them soon wait in a write, and nobody would see the
 * stale reads. Therefore each node has one extra client, its watchdog. The watchdog is idle until
 * every client of the node has been stuck for 500 ms, and then sends up to 20 reads a second. Now
 * and then it tries a write, because a read can be stale only after a write on the other side.
 *
 * Its operations time out early, so that one that hangs does not end the observation. It would thus
 * miss a node that waits some seconds for the majority and then answers from stale data. If the
 * workload's timeout is longer than a second, each node therefore has a second, patient watchdog.
 * That one sends at most one read a second, and waits as long as the workload's clients do.
 *
 * The stuck clients would notice a failover only after their timeout. If a rehearsal has found the
 * node to be quick, the watchdog therefore tries several writes a second, until one succeeds or 5 s
 * have passed.
 *
 * A watchdog is also active while all clients have failed over from its node to others.
 *
 * Watchdogs are numbered after the workload's clients. Like those, number k belongs to node k
 * modulo the number of nodes. This module is pure, so that real and simulated runs behave alike. */
#ifndef SEVER_CHAOS_WORKLOAD_WATCHDOG_H
#define SEVER_CHAOS_WORKLOAD_WATCHDOG_H

#include "chaos/workload/workload.h"
#include "proxy/base/monotonic.h"

#define WATCHDOG_INTERVAL_NS (50 * NS_PER_MS)

/* Returns the number of watchdogs: one or two for each node. Returns 0 if the workload has no
 * reads, has fewer clients than nodes, or leaves no room for them below EXPERIMENT_CLIENTS_MAX. */
unsigned watchdog_count(const struct experiment_workload *workload, size_t node_count);

/* A watchdog watches its node's clients below the returned number. That leaves out the readers,
 * unless the node has no other client: readers that are served must not hide that all writers
 * hang. */
unsigned watchdog_watched(const struct experiment_workload *workload, size_t node);

/* What the clients of one node are doing. It starts as all zeros. */
struct watchdog_view {
    bool any_idle;
    uint64_t stuck_since_ns; /* when the last of them became busy */
    uint64_t latency_ns;     /* the longest latency among their latest responses */
    uint64_t usual_ns;       /* the latency that a rehearsal has measured, or 0 */
};
/* Adds one client. busy_since_ns is 0 if it is idle. */
void watchdog_view_add(struct watchdog_view *view, uint64_t busy_since_ns, uint64_t latency_ns);

struct watchdog {                      /* the state of one watchdog */
    uint64_t read_failed_ns, wrote_ns; /* when its last failed read and its last write ended */
    uint64_t began_ns;                 /* when its last operation began */
    uint64_t eager_until_ns;           /* Its writes are frequent until this time. */
    bool write_answered, patient;
};
/* Returns the initial state of the watchdog with this client number. */
struct watchdog watchdog_begin(const struct experiment_workload *workload, size_t node_count,
                               unsigned client);

/* Decides whether an operation is due, and if so prepares `client` to choose it. Returns its
 * timeout, or 0 if none is due. The timeout is at most that of the workload. */
uint64_t watchdog_plan(struct watchdog *watchdog, const struct watchdog_view *view,
                       const struct experiment_workload *workload, uint64_t start_ns,
                       uint64_t now_ns, struct workload_client *client);
/* Records the outcome of the operation that `client` chose. */
void watchdog_note(struct watchdog *watchdog, const struct workload_client *client, bool answered,
                   uint64_t now_ns);

#endif

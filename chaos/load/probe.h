/* Probes keep a node under observation while all its clients hang.
 *
 * A node that was cut off often lets writes hang and goes on answering reads from stale data. Each
 * client has one operation in flight, so all of them soon wait in a write, and nobody would see the
 * stale reads. Therefore each node has one extra client, its prober. The prober is idle until every
 * client of the node has been stuck for 500 ms, and then sends up to 20 reads a second. Now and
 * then it tries a write, because a read can be stale only after a write on the other side.
 *
 * Probers are numbered after the workload's clients. Like those, number k belongs to node k modulo
 * the number of nodes. This module is pure, so that real and simulated runs probe alike. */
#ifndef SEVER_CHAOS_LOAD_PROBE_H
#define SEVER_CHAOS_LOAD_PROBE_H

#include "chaos/load/load.h"
#include "proxy/base/monotonic.h"

#define PROBE_INTERVAL_NS (50 * NS_PER_MS)

/* Returns the number of nodes. Returns 0 if the workload has no reads, has fewer clients than
 * nodes, or leaves no room for probers below EXPERIMENT_CLIENTS_MAX. */
unsigned probe_count(const struct experiment_workload *workload, size_t node_count);

/* What the clients of one node are doing. It starts as all zeros. */
struct probe_view {
    bool any_idle;
    uint64_t stuck_since_ns; /* when the last of them became busy */
    uint64_t latency_ns;     /* the longest of their latest answers */
};
/* Adds one client. busy_since_ns is 0 if it is idle. */
void probe_view_add(struct probe_view *view, uint64_t busy_since_ns, uint64_t latency_ns);

struct probe {                         /* the state of one prober; it starts as all zeros */
    uint64_t read_failed_ns, wrote_ns; /* when its last failed read and its last write ended */
    bool write_answered;
};

/* Decides whether a probe is due, and if so prepares `client` to choose it. Returns the probe's
 * timeout, or 0 if none is due. The timeout is at most that of the workload and usually one second,
 * so that a probe that hangs does not end the observation. */
uint64_t probe_plan(const struct probe *probe, const struct probe_view *view,
                    const struct experiment_workload *workload, uint64_t start_ns, uint64_t now_ns,
                    struct workload_client *client);
/* Records the outcome of the probe that `client` chose. */
void probe_note(struct probe *probe, const struct workload_client *client, bool answered,
                uint64_t now_ns);

#endif

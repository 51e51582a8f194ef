/* Finds the pace for the clients, or for one probe, from their requests to the healthy cluster.
 * This file is pure. It examines one window of requests after another:
 *
 * 1. A window begins with a success, and lasts until each node has had a few requests. Once a
 *    serving node has failed one, the windows are long enough to show how often that happens.
 * 2. A node gets at most one request in the time of the fastest success. The commands may use a
 *    quarter of a processor, or up to a whole one to send each node two requests a second.
 * 3. If the requests queue up, the next window offers about half of what the cluster has served.
 * 4. So it does if serving nodes fail many requests. Unless that helps, the old rate returns.
 * 5. A node whose behaviour has changed causes another window. Rules 3 to 5 apply only a few times.
 * 6. A node that serves nothing is awaited while the cluster is starting, or if it served in an
 *    earlier run. A replica that returns no data, or may be among the nodes that get no requests,
 *    gets 6 s for its first copy.
 * 7. So long as the writes may be getting slower (slowdown.h), further windows follow. If that is
 *    confirmed, the measurement gives up.
 * 8. The last window sets the timeout, and begins the baseline of the verdicts. */
#ifndef SEVER_CHAOS_RUN_MEASUREMENT_H
#define SEVER_CHAOS_RUN_MEASUREMENT_H

#include "chaos/check/liveness/effect.h"
#include "chaos/run/slowdown.h"
#include "chaos/workload/pace.h"

struct measurement_result { /* It is zeroed until a measurement has succeeded. */
    struct pace_limits limits;
    uint64_t read_latency_ns;
    uint64_t length_ns;  /* how long the measurement took */
    size_t active_count; /* This many nodes have served reads or writes. */
    size_t reader_count;
    bool has_failures; /* Serving nodes fail some requests, so the baseline must be longer. */
};

enum measurement_state {
    MEASUREMENT_AWAITS_SUCCESS,
    MEASUREMENT_AWAITS_REQUESTS,
    MEASUREMENT_AWAITS_NODES,
    MEASUREMENT_DONE,
    MEASUREMENT_SLOWS, /* The writes keep getting slower, so no pace would last. */
};

struct measurement {
    const struct experiment_workload *workload;
    struct measurement_result earlier, result; /* The load must always obey `result.limits`. */
    enum measurement_state state;
    uint64_t window_ns; /* when the present window began */
    uint64_t floor_ns;  /* Rules 3 and 4 have found this interval. */
    unsigned repetitions;
    bool has_seen_failures;
    struct slowdown slowdown;
    struct measurement_trial { /* This describes the window that has caused rule 4. */
        uint64_t window_ns, floor_ns;
        size_t failed_percent; /* It is 0 unless the lower rate is on trial. */
    } trial;
};

struct measurement_view {
    /* It reaches from the start of the load to the oldest request that is still in flight. */
    struct effect_scope scope;
    uint64_t now_ns;
    uint64_t cost_ns;           /* the processor time of one request */
    bool is_starting;           /* The cluster still shows signs of its start. */
    node_set possible_replicas; /* These nodes have a port, and have called another node. */
};

/* `earlier` comes from another run of the same cluster, or is zeroed. */
struct measurement measurement_begin(const struct experiment_workload *workload,
                                     const struct measurement_result *earlier);
/* Call this regularly until the state is MEASUREMENT_DONE or MEASUREMENT_SLOWS. */
void measurement_advance(struct measurement *measurement, const struct measurement_view *view);

#endif

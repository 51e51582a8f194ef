/* Describes how a group of nodes has answered its requests during an interval. The result is shown
 * to users and paces a timeline, but decides no verdict. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_EFFECT_H
#define SEVER_CHAOS_CHECK_LIVENESS_EFFECT_H

#include "chaos/experiment/cluster.h"
#include "chaos/history/history.h"

/* The states are ordered. A group has the highest state of any of its nodes. */
enum effect_state {
    EFFECT_NO_REQUESTS,
    EFFECT_REFUSES,
    EFFECT_BLOCKS,         /* Its requests time out. */
    EFFECT_SERVES_IN_PART, /* Some requests succeed in the second half of the interval. */
    EFFECT_SERVES,         /* The interval ends with a series of successes. */
    EFFECT_STATES,
};
const char *effect_state_name(enum effect_state state);

struct effect_scope {
    const struct history *history; /* It is sorted, and may lack the requests in flight. */
    const struct experiment_cluster *cluster;
    bool selects_reads; /* Otherwise only writes count. Probes are reads. */
    uint64_t begin_ns, end_ns;
};

struct effect {
    enum effect_state state;
    /* With EFFECT_SERVES, the final series began this long into the interval. It is 0 if the
     * service was never interrupted. */
    uint64_t after_ns;
};

struct effect effect_of_group(const struct effect_scope *scope, node_set nodes);
/* Returns the number of nodes whose last request has succeeded. */
size_t effect_count_serving(const struct effect_scope *scope);
/* Returns whether `count` nodes serve, and sets *after_ns to the time that they needed. */
bool effect_find_return(const struct effect_scope *scope, size_t count, uint64_t *after_ns);

#endif

/* Describes how a group of nodes has answered its requests during an interval. The result is shown
 * to users and paces a timeline, but decides no verdict. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_EFFECT_H
#define SEVER_CHAOS_CHECK_LIVENESS_EFFECT_H

#include "chaos/check/liveness/phases.h"
#include "chaos/experiment/cluster.h"
#include "chaos/history/history.h"

const char *effect_state_name(enum effect_state state);

struct effect_scope {
    const struct history *history; /* It is sorted, and may lack the requests in flight. */
    const struct experiment_cluster *cluster;
    bool selects_reads; /* Otherwise only writes count. Probes are reads. */
    uint64_t begin_ns, end_ns;
    uint64_t timeout_ns; /* that of the requests */
    node_set erratic;    /* These nodes fail many requests even without a fault. */
};

enum { EFFECT_PHASES_MAX = 4 };

struct effect {              /* Its times count from the beginning of the interval. */
    enum effect_state state; /* that of the last phase */
    /* With EFFECT_SERVES, the service resumed at this time. It is 0 if it was never interrupted. */
    uint64_t after_ns;
    uint64_t changed_ns;  /* when the last phase began, or the service resumed */
    uint64_t seen_ns;     /* when the latest request ended that fits the last phase */
    uint64_t accepted_ns; /* when the last phase with successes ended, or 0 */
    uint64_t latency_ns;  /* the median of the successes */
    /* If there are more phases, those before the last one are left out. */
    struct effect_phase {
        enum effect_state state;
        uint64_t length_ns;
    } phases[EFFECT_PHASES_MAX];
    size_t phase_count;
};

/* Returns EFFECT_NO_REQUESTS unless the scope has the operation as a request to this node. */
enum effect_state effect_of_request(const struct effect_scope *scope, size_t node,
                                    const struct history_operation *operation);
/* Returns the effect of the node that serves best, or else of the one that has served longest. */
struct effect effect_of_group(const struct effect_scope *scope, node_set nodes);
/* Returns the number of nodes whose last request has succeeded, or any if they are erratic. */
size_t effect_count_serving(const struct effect_scope *scope);
/* Returns the nodes that have failed at least a tenth of their requests after a first success. */
node_set effect_find_erratic(const struct effect_scope *scope);
/* Returns whether `count` nodes serve, and sets *after_ns to the time that they needed. */
bool effect_find_return(const struct effect_scope *scope, size_t count, uint64_t *after_ns);

#endif

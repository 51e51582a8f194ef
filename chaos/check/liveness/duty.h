/* Finds out from the baseline which nodes owe a service, and at which rate. A service is one kind
 * of request: reads, writes or a probe.
 *
 * A node owes only what it served before the first fault. If some nodes did not serve, as when only
 * the leader accepts writes, the duty may move: the same number of nodes must serve, but any will
 * do. A node that was not asked in time is like the others that had its role. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_DUTY_H
#define SEVER_CHAOS_CHECK_LIVENESS_DUTY_H

#include "chaos/check/liveness/account.h"
#include "chaos/check/rate.h"
#include "chaos/experiment/limits.h"

struct duty {
    enum account_kind kind;
    node_set asked;             /* These nodes got such requests at some time in the run. */
    node_set serving, refusing; /* The baseline says nothing about the others. */
    /* These count the requests that were sent, from each node's first success on. */
    struct rate rates[EXPERIMENT_NODES_MAX], total;
    uint64_t refusals[EXPERIMENT_NODES_MAX]; /* These failed before the first success. */
    uint64_t blocked[EXPERIMENT_NODES_MAX];  /* These requests could not be sent in that time. */
};

/* `answered` has the nodes that are known to have served such a request before the load. */
void duty_find(const struct account *account, enum account_kind kind, node_set answered,
               struct duty *duty);
/* Returns the node's own rate, or that of all nodes if it has served nothing. */
struct rate duty_rate(const struct duty *duty, size_t node);

#endif

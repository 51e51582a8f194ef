/* What is done to a node: the one place where processes of ours and adopted ones differ. In which
 * state a step is allowed, and the proof by silence, are the same for both (faults.c). */
#ifndef SEVER_CHAOS_CLUSTER_NODES_H
#define SEVER_CHAOS_CLUSTER_NODES_H

#include "chaos/cluster/cluster.h"

typedef int nodes_fault_fn(struct real_cluster *lab, size_t node, char *evidence, size_t size,
                           struct error *error);

struct nodes {
    /* All of them, once the network is built; starts nothing. */
    int (*prepare)(struct real_cluster *lab, struct error *error);
    /* Why a kill, pause, resume or restart can't be done to it, or NULL. NULL: all can. */
    const char *(*unable)(const struct real_cluster *lab, size_t node,
                          enum experiment_action action);
    nodes_fault_fn
        *kill; /* in any state; it is CLUSTER_DOWN then. -ECHILD: it had ended by itself */
    nodes_fault_fn *pause, *resume;
    int (*start)(struct real_cluster *lab, size_t node,
                 struct error *error); /* it is CLUSTER_RUNNING then */
    /* Of one that is not CLUSTER_DOWN; sets its status. what: as cluster_poll_exit. */
    bool (*has_ended)(struct real_cluster *lab, size_t node, char *what, size_t size);
};

extern const struct nodes nodes_started, nodes_adopted;

#endif

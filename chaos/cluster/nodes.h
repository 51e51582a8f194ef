/* This interface hides the difference between nodes that Sever starts and nodes that it adopts.
 * faults.c has what is the same for both. */
#ifndef SEVER_CHAOS_CLUSTER_NODES_H
#define SEVER_CHAOS_CLUSTER_NODES_H

#include "chaos/cluster/cluster.h"

typedef int nodes_step_fn(struct real_cluster *cluster, size_t node, enum experiment_action action,
                          struct error *error);

struct nodes {
    /* All of them, once the network is built; starts nothing. */
    int (*prepare)(struct real_cluster *cluster, struct error *error);
    /* Why a kill, pause, resume or restart can't be done to it, or NULL. NULL: all can. */
    const char *(*unable)(const struct real_cluster *cluster, size_t node,
                          enum experiment_action action);
    /* Begins to kill, pause, resume or restart a node, and does not wait. The caller then sets the
     * node's state, which is CLUSTER_DOWN for a restart. */
    nodes_step_fn *begin;
    /* Returns -EAGAIN until that is done, and then writes the node's evidence. A restarted node is
     * CLUSTER_RUNNING then. Both functions return -ECHILD if the node had ended by itself. */
    nodes_step_fn *complete;
    /* Of one that is not CLUSTER_DOWN; sets its status. what: as cluster_poll_exit. */
    bool (*has_ended)(struct real_cluster *cluster, size_t node, char *what, size_t size);
};

extern const struct nodes nodes_started, nodes_adopted, nodes_kubernetes;

#endif

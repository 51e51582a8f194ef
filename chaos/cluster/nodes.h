/* This interface hides the difference between nodes that Sever starts and nodes that it adopts.
 * faults.c has what is the same for both. */
#ifndef SEVER_CHAOS_CLUSTER_NODES_H
#define SEVER_CHAOS_CLUSTER_NODES_H

#include "chaos/cluster/cluster.h"

typedef int nodes_step_fn(struct real_cluster *cluster, size_t node, enum experiment_action action,
                          struct error *error);

struct nodes {
    /* Waits until the adopted targets are fit to become the nodes. This function is optional. */
    int (*settle)(struct real_cluster *cluster, struct error *error);
    /* Prepares all nodes after the network is built, but does not start them. */
    int (*prepare)(struct real_cluster *cluster, struct error *error);
    /* Returns why the node cannot be killed, paused, resumed or restarted, or NULL. This function
     * is optional. */
    const char *(*unable)(const struct real_cluster *cluster, size_t node,
                          enum experiment_action action);
    /* Begins to kill, pause, resume or restart a node, and does not wait. The caller then sets the
     * node's state, which is CLUSTER_DOWN for a restart. */
    nodes_step_fn *begin;
    /* Returns -EAGAIN until that is done, and then writes the node's evidence. A restarted node is
     * CLUSTER_RUNNING then. Both functions return -ECHILD if the node had ended by itself. */
    nodes_step_fn *complete;
    /* Returns whether a node that is not CLUSTER_DOWN has exited. If so, it sets the node's status,
     * and fills `what` as cluster_poll_exit does. */
    bool (*has_ended)(struct real_cluster *cluster, size_t node, char *what, size_t size);
    /* Waits until has_ended knows of every exit so far. This function is optional. */
    void (*await_exits)(struct real_cluster *cluster);
    /* chaos/nemesis/cluster.h describes this optional function. */
    int (*poll_stoppable)(struct real_cluster *cluster, size_t node, struct error *error);
};

extern const struct nodes nodes_local, nodes_adopted, nodes_kubernetes;

#endif

/* This interface hides the difference between nodes that Sever starts and nodes that it adopts.
 * faults.c has what is the same for both. */
#ifndef SEVER_CHAOS_CLUSTER_NODES_H
#define SEVER_CHAOS_CLUSTER_NODES_H

#include "chaos/cluster/cluster.h"

typedef int nodes_fault_fn(struct real_cluster *cluster, size_t node, char *evidence, size_t size,
                           struct error *error);

struct nodes {
    /* All of them, once the network is built; starts nothing. */
    int (*prepare)(struct real_cluster *cluster, struct error *error);
    /* Why a kill, pause, resume or restart can't be done to it, or NULL. NULL: all can. */
    const char *(*unable)(const struct real_cluster *cluster, size_t node,
                          enum experiment_action action);
    /* Sends SIGKILL, SIGSTOP or SIGCONT ahead of kill, pause or resume, without waiting. It is NULL
     * if the nodes can't be signalled that way. */
    void (*signal)(struct real_cluster *cluster, size_t node, int signal);
    nodes_fault_fn
        *kill; /* in any state; it is CLUSTER_DOWN then. -ECHILD: it had ended by itself */
    nodes_fault_fn *pause, *resume;
    int (*start)(struct real_cluster *cluster, size_t node,
                 struct error *error); /* it is CLUSTER_RUNNING then */
    /* Of one that is not CLUSTER_DOWN; sets its status. what: as cluster_poll_exit. */
    bool (*has_ended)(struct real_cluster *cluster, size_t node, char *what, size_t size);
};

extern const struct nodes nodes_started, nodes_adopted;

#endif

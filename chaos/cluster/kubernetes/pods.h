/* Declares what the files that implement a cluster on Kubernetes share.
 *
 * The run takes place in a pod (chaos/run/kubernetes.h). Its nodes are adopted ones, but a gateway
 * to the run's Ruleset resource serves the API in place of a severd. The run's own pod is not a
 * node, so a fault affects the clients only if it names the outside. */
#ifndef SEVER_CHAOS_CLUSTER_KUBERNETES_PODS_H
#define SEVER_CHAOS_CLUSTER_KUBERNETES_PODS_H

#include "chaos/cluster/adopted/adopted.h"
#include "proxy/kubernetes/gateway/gateway.h"
#include "proxy/kubernetes/resource.h"

struct pod {
    char uid[64];
    int64_t restarts;         /* This many restarts of its containers are accounted for. */
    struct cluster_wait wait; /* the wait for the pod to start */
};

struct pod_list {
    node_set wanted, sent;
};

struct pods {
    struct adopted adopted; /* This must come first, so that adopted_of finds it. */
    struct gateway *gateway;
    struct pod_list killed, paused;
    bool is_sound; /* The hosts' reports have been checked, and the last check passed. */
    struct pod nodes[EXPERIMENT_NODES_MAX];
};

static inline struct pods *pods_of(const struct real_cluster *cluster)
{
    return cluster->state;
}

/* Returns whether the last report shows that the pod is being deleted, or that another one has
 * taken its name. */
bool pods_is_replaced(const struct real_cluster *cluster, size_t node);

#endif

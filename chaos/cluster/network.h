/* This interface hides the differences between the kinds of network that a run can use.
 *
 * With `routes`, each node has its own loopback address, severd listens in front of it, and clients
 * are identified by address. With `lab`, nodes and clients are in the network namespaces of
 * severd's lab. With `adopt`, nodes keep their network, and their clients run inside them. On
 * Kubernetes, they are adopted too, but a gateway takes the place of severd (pods.h).
 *
 * With `routes` and `lab`, clients are nodes too, on the side of the node that they talk to. Routes
 * give them no path to another node, and a lab's partitions list them with their node. */
#ifndef SEVER_CHAOS_CLUSTER_NETWORK_H
#define SEVER_CHAOS_CLUSTER_NETWORK_H

#include <jansson.h>

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/nodes.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct network {
    const struct nodes *nodes;
    /* Before severd is started. */
    int (*take)(struct real_cluster *cluster, struct error *error);
    /* Sets cluster->client without starting a severd. It may be NULL. */
    int (*connect)(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error);
    /* Configures the nodes, the clients and their network, after severd has started and before the
     * nodes do. It fills in all their places, homes and addresses. */
    int (*build)(struct real_cluster *cluster, struct error *error);
    /* After everything has ended, or after take or build failed. */
    void (*give_back)(struct real_cluster *cluster);
    /* "127.20.7.0/24" */
    void (*describe)(const struct real_cluster *cluster, struct text *out);
    /* These implement cluster_go_to_node and cluster_go_to_client. */
    int (*go_to_node)(const struct real_cluster *cluster, size_t node, struct error *error);
    int (*go_to_client)(const struct real_cluster *cluster, unsigned client, struct error *error);
    /* Adds the names of the clients of this node to a group of a partition. NULL: they have
     * none. */
    void (*append_clients)(const struct real_cluster *cluster, size_t node, json_t *group);
    /* These implement the cluster_ functions of the same names, and may be NULL. */
    int (*check_hold)(struct real_cluster *cluster, bool faulty, struct error *error);
    int (*leave)(struct real_cluster *cluster, struct error *error);
    int (*check_bypass)(struct real_cluster *cluster, struct error *error);
    /* Brings the counters up to date. It is NULL if they always are. */
    int (*refresh)(struct real_cluster *cluster, struct error *error);
    /* These implement cluster_fault_useless and cluster_fault_unavailable. The second may be
     * NULL. */
    const char *(*useless)(const struct ruleset_fault *fault);
    const char *(*unavailable)(const struct real_cluster *cluster,
                               const struct ruleset_fault *fault);
};

extern const struct network network_routes, network_lab, network_adopt, network_kubernetes;

const struct network *network_of(enum experiment_network kind);

#endif

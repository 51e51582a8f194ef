/* What is between the nodes: the one place where networks differ for a run.
 *
 * routes: each node has a loopback address of its own and severd listens in front of it; a client
 * is known by its address. lab: each node and each client is in network namespaces of severd's lab.
 * adopt: nodes keep the network that they have, and their clients are inside of them.
 *
 * Elsewhere clients are nodes too, and stand on the side of the one node that they talk to: routes
 * give them no way to another, in a lab a partition names them beside their node. */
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
    int (*take)(struct real_cluster *lab, struct error *error);
    /* severd is there, nodes are not: puts nodes, clients and what connects them in force. Fills
     * the places, homes and addresses of all. */
    int (*build)(struct real_cluster *lab, struct error *error);
    /* After everything has ended, or after take or build failed. */
    void (*give_back)(struct real_cluster *lab);
    /* "127.20.7.0/24" */
    void (*describe)(const struct real_cluster *lab, struct text *out);
    /* As cluster_go_to_node and cluster_go_to_client. */
    int (*go_to_node)(const struct real_cluster *lab, size_t node, struct error *error);
    int (*go_to_client)(const struct real_cluster *lab, unsigned client, struct error *error);
    /* Adds the names of the clients of this node to a group of a partition. NULL: they have
     * none. */
    void (*append_clients)(const struct real_cluster *lab, size_t node, json_t *group);
    /* As cluster_check_bypass; may be NULL. */
    int (*check_bypass)(struct real_cluster *lab, struct error *error);
    /* As cluster_fault_useless and cluster_fault_unavailable; the second may be NULL. */
    const char *(*useless)(const struct ruleset_fault *fault);
    const char *(*unavailable)(const struct real_cluster *lab, const struct ruleset_fault *fault);
};

extern const struct network network_routes, network_lab, network_adopt;

const struct network *network_of(enum experiment_network kind);

#endif

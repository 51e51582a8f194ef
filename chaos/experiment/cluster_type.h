/* Describes the capabilities of each kind of cluster. General code reads these properties, and
 * never compares with a kind. The operations of each kind are in chaos/cluster/backend.h. */
#ifndef SEVER_CHAOS_EXPERIMENT_CLUSTER_TYPE_H
#define SEVER_CHAOS_EXPERIMENT_CLUSTER_TYPE_H

#include <stdbool.h>

#define CLUSTER_TYPE_LIST(X)                                                                       \
    X(ROUTES, routes) X(LAB, lab) X(ADOPT, adopt) X(KUBERNETES, kubernetes) X(LOCALHOST, localhost)

enum experiment_network {
#define CONSTANT(NAME, name) EXPERIMENT_##NAME,
    CLUSTER_TYPE_LIST(CONSTANT)
#undef CONSTANT
        EXPERIMENT_NETWORKS
};

struct cluster_type {
    const char *network;     /* the value of `network` and --network, which kinds may share */
    const char *key;         /* the key that selects this kind, as the location of an error */
    const char *targets_key; /* the key that lists the nodes to adopt, or NULL */

    /* The nodes run before and after the experiment. Sever cannot follow their logs, or change
     * their clocks or disks. A restart may change their addresses, and only one run can use them
     * at a time. */
    bool adopts_nodes;
    /* severd relays the TCP connections to the listed ports. Otherwise it forwards packets. */
    bool relays_streams;
    /* Sever creates namespaces for each node, so it can mount a disk or private directories. */
    bool creates_namespaces;
    /* The servers start in the user's project as they do without Sever, and keep their own
     * ports. */
    bool runs_in_project;
    /* The run takes place in a pod, whose image has the clients' programs. */
    bool runs_in_pod;
    /* A controller replaces deleted pods, as the steps `delete` and `rollout` require. */
    bool replaces_pods;
    /* Repeated restarts take minutes, so a random nemesis kills nodes only on request. */
    bool restarts_slowly;

    /* Each is the error message of `sever sim`, `sever wrap` or --hold, or NULL if that works. */
    const char *sim_refusal, *wrap_refusal, *hold_refusal;
    /* These say why a node cannot be slowed or get a new address, or are NULL if it can. */
    const char *cpu_refusal, *address_refusal;
};

const struct cluster_type *cluster_type_of(enum experiment_network kind);

#endif

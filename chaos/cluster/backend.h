/* A backend implements one kind of real cluster. chaos/experiment/cluster_type.h has the kind's
 * capabilities.
 *
 * With `routes`, each node has its own loopback address, severd listens in front of it, and clients
 * are identified by address. With `lab`, nodes and clients are in the network namespaces of
 * severd's lab. With `adopt`, nodes keep their network, and their clients run inside them. On
 * Kubernetes, they are adopted too, but a gateway takes the place of severd.
 *
 * With `routes` and `lab`, clients are nodes too, on the side of the node that they talk to. Routes
 * give them no path to another node, and a lab's partitions list them with their node. */
#ifndef SEVER_CHAOS_CLUSTER_BACKEND_H
#define SEVER_CHAOS_CLUSTER_BACKEND_H

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/nodes.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/process/process.h"

struct cluster_backend {
    const struct nodes *nodes;
    size_t state_size; /* cluster->state gets this many zeroed bytes. */
    /* Initializes the state and reserves resources, before any other process is started. */
    int (*acquire)(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error);
    /* Sets cluster->client. Most kinds use cluster_start_severd. */
    int (*connect)(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error);
    /* Configures the network before the nodes start, and fills in the addresses and namespaces of
 * the nodes and the clients. */
    int (*build)(struct real_cluster *cluster, struct error *error);
    /* This is called after all processes have ended, even if one of the above has failed. */
    void (*release)(struct real_cluster *cluster);
    /* These implement cluster_describe_network and cluster_fault_useless. */
    void (*describe)(const struct real_cluster *cluster, struct text *out);
    const char *(*useless)(const struct ruleset_fault *fault);
    /* This implements cluster_describe_access. It is required unless the kind refuses --hold. */
    void (*describe_access)(const struct real_cluster *cluster, struct text *out);

    /* The rest is optional. These implement the cluster_ functions of the same names. */
    int (*go_to_node)(const struct real_cluster *cluster, size_t node, struct error *error);
    int (*go_to_client)(const struct real_cluster *cluster, unsigned client, struct error *error);
    int (*check_interception)(struct real_cluster *cluster, bool faulty, struct error *error);
    int (*check_bypass)(struct real_cluster *cluster, struct error *error);
    int (*leave)(struct real_cluster *cluster, struct error *error);
    /* This implements cluster_fault_unavailable. */
    const char *(*unavailable)(const struct real_cluster *cluster,
                               const struct ruleset_fault *fault);
    /* Adds the names of the node's clients to a group of a partition. */
    void (*append_clients)(const struct real_cluster *cluster, size_t node, json_t *group);
    /* Changes the addresses at which the workload's command reaches the nodes. */
    void (*redirect_command)(const struct real_cluster *cluster, struct template_place *places);
    /* Brings the counters of the links up to date. */
    int (*refresh)(struct real_cluster *cluster, struct error *error);
    /* Replaces one end of a new rule's link with the name that severd has for it. */
    int (*translate_end)(const struct real_cluster *cluster, char end[RULESET_NAME_MAX],
                         struct error *error);
    /* A kind that discovers its nodes needs these. `start` replaces the start order, `launch`
     * replaces process_start for a node's commands, and `end_processes` ends those that belong to
     * no node. */
    int (*start)(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
    int (*launch)(const struct real_cluster *cluster, size_t node, struct process_setup *setup,
                  struct process *process, struct error *error);
    void (*end_processes)(struct real_cluster *cluster);
    /* Returns true if the node is known to listen on this TCP port, which saves a query of the
     * kernel. Any thread may call it. */
    bool (*listens)(const struct real_cluster *cluster, size_t node, uint16_t port);
    /* Returns whether the node's latest exit was clean, and another process had asked for it. */
    bool (*was_stopped)(const struct real_cluster *cluster, size_t node);
    /* Returns whether a process of the node has outlived its exit. If this is NULL, none can. */
    bool (*has_processes)(const struct real_cluster *cluster, size_t node);
    /* Returns true once after a daemon of the node has failed, with its name and wait status. */
    bool (*take_failed_daemon)(const struct real_cluster *cluster, size_t node,
                               char name[RULESET_NAME_MAX], int *status);
    /* Fails once Sever has been unable to restart a node, which ends the run. */
    int (*check_restarts)(struct real_cluster *cluster, bool is_final, struct error *error);
    /* Returns why the step cannot be applied to the node, or NULL. */
    const char *(*refuse_step)(const struct real_cluster *cluster,
                               const struct experiment_step *step, size_t node);
    /* This replaces the search of cluster_warn_of_shared_files. */
    void (*warn_of_bypasses)(struct real_cluster *cluster, struct text *warnings);
    /* Appends why the nodes may never have exchanged a packet, if that is known. */
    void (*explain_silence)(struct real_cluster *cluster, struct text *line);

    /* A kind that replaces pods needs these. chaos/nemesis/cluster.h describes them. */
    int (*replace)(struct real_cluster *cluster, const struct experiment_step *step,
                   node_set *nodes, struct error *error);
    int (*poll_replacement)(struct real_cluster *cluster, size_t node, struct error *error);
    void (*describe_replacement)(const struct real_cluster *cluster, size_t node, struct text *out);
};

#define DECLARE(NAME, name) extern const struct cluster_backend backend_##name;
CLUSTER_TYPE_LIST(DECLARE)
#undef DECLARE

const struct cluster_backend *backend_of(enum experiment_network kind);

#endif

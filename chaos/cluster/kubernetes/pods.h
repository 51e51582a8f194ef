/* Declares what the files that implement a cluster on Kubernetes share.
 *
 * The run takes place in a pod (run/pod/kubernetes.h). Its nodes are adopted ones, but a gateway
 * to the run's Ruleset resource serves the API in place of a severd. The run's own pod is not a
 * node, so a fault affects the clients only if it names the outside. */
#ifndef SEVER_CHAOS_CLUSTER_KUBERNETES_PODS_H
#define SEVER_CHAOS_CLUSTER_KUBERNETES_PODS_H

#include "chaos/cluster/adopted/adopted.h"
#include "proxy/kubernetes/client.h"
#include "proxy/kubernetes/gateway/gateway.h"
#include "proxy/kubernetes/resource.h"

#define PODS_BUSY_MESSAGE "the pod of %s is still being replaced: move this step to a later time"

struct pod {
    char uid[64];
    char workload[320]; /* its controller, such as "deployment/api", or "" */
    char old_name[RULESET_NAME_MAX], old_uid[64]; /* the pod that a step has last replaced */
    int64_t exits;            /* This many exits of its containers are accounted for. */
    json_t *ended;            /* Its keys are the IDs of containers whose exit is not a crash. */
    bool is_restarting;       /* The kubelet has yet to report new containers after a kill. */
    bool was_complete;        /* Its host has seen all its containers run since its last start. */
    uint64_t incomplete_ns;   /* when its host last reported that a container had yet to start */
    struct cluster_wait wait; /* the wait for the pod to start */
};

struct pod_list {
    node_set wanted, sent;
};

struct pods {
    struct adopted adopted; /* This must come first, so that adopted_of finds it. */
    struct gateway *gateway;
    const char *namespace;
    struct kube_client *api; /* This is created for the first request that replaces pods. */
    struct pod_list killed, paused;
    node_set replacing;       /* These nodes await a new pod, or the end of their old one. */
    struct cluster_wait wait; /* the wait for those */
    uint64_t refreshed_ns;    /* when their reports were last read */
    bool is_sound;            /* The hosts' reports have been checked, and the last check passed. */
    json_t *complete; /* Its keys are the UIDs of added pods whose containers have all run. */
    struct pod nodes[EXPERIMENT_NODES_MAX];
};

static inline struct pods *pods_of(const struct real_cluster *cluster)
{
    return cluster->state;
}

/* Fails if a node has joined or left a group that a partition names. */
[[nodiscard]]
int pods_check_groups(struct real_cluster *cluster, struct error *error);
/* Returns whether the timeline treats a reported pod that is not a node like the other pods of its
 * groups. pods_check_groups must come first. */
bool pods_is_covered(const struct real_cluster *cluster, json_t *pod);

/* Returns whether the last report shows that the pod is being deleted, or that another one has
 * taken its name. */
bool pods_is_replaced(const struct real_cluster *cluster, size_t node);
/* Returns whether the host reports this state for the pod's processes, such as "running". */
bool pods_has_process(const struct real_cluster *cluster, size_t node, const char *state);
/* Accepts the reported pod as the node's, points the clients to it, and marks it as running. */
[[nodiscard]]
int pods_attach(struct real_cluster *cluster, size_t node, struct error *error);

/* ---- exits.c --------------------------------------------------------------------------------- */

/* Excuses the exits that the reported pod has had so far, because they precede the run. */
void pods_ignore_earlier_exits(struct pod *pod, json_t *reported);
/* Excuses the exits of the reported containers, which a step is about to kill. */
void pods_expect_kill(struct pod *pod, json_t *reported);
/* Returns whether the kubelet reports a crash in a pod that is not deleted. Otherwise, this clears
 * `is_restarting` if the restart is complete. */
bool pods_poll_crash(struct real_cluster *cluster, size_t node);
/* Returns whether the host reports a container as missing, after it has seen them all run. */
bool pods_lacks_container(const struct pod *pod, json_t *reported);
/* This implements `has_ended` of struct nodes. */
bool pods_has_ended(struct real_cluster *cluster, size_t node, char *what, size_t size);
/* Asks the hosts for new reports, so that a step which ends a pod cannot hide an earlier crash. */
[[nodiscard]]
int pods_refresh_exits(struct real_cluster *cluster, struct error *error);
/* Fails if a container of the node has exited, and the timeline has not noticed that yet. */
[[nodiscard]]
int pods_check_exit(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns the container that crashed while a step replaced the node's last pod, or NULL. */
json_t *pods_find_shutdown_crash(const struct real_cluster *cluster, size_t node);
/* Fails if a step keeps the node down, and the kubelet has since reported an earlier crash. */
[[nodiscard]]
int pods_check_killed(struct real_cluster *cluster, size_t node, struct error *error);

/* ---- names.c --------------------------------------------------------------------------------- */

/* Records each pod's workload, and gives the nodes stable names if the experiment needs them. */
void pods_name_nodes(struct real_cluster *cluster, struct experiment_adoption *adoption);
/* Returns the node whose pod has this name, or the number of nodes. */
size_t pods_find_node(const struct real_cluster *cluster, const char *pod);
/* Returns whether the pod's successor is certain to have the same name. */
bool pods_keeps_name(const struct pod *pod);
/* Fails if an active partition or fault would miss the next pod of one of these nodes. */
[[nodiscard]]
int pods_check_active_rules(const struct real_cluster *cluster, node_set nodes,
                            struct error *error);
/* This implements `translate_end` of struct cluster_backend. */
[[nodiscard]]
int pods_translate_end(const struct real_cluster *cluster, char end[RULESET_NAME_MAX],
                       struct error *error);

/* ---- replace.c ------------------------------------------------------------------------------- */

/* Fails if one of the timeline's rollouts could not be completed. */
[[nodiscard]]
int pods_check_rollouts(struct real_cluster *cluster, struct error *error);
/* Returns whether a step is replacing the node's pod, and the node has no new one yet. */
bool pods_awaits_successor(const struct real_cluster *cluster, size_t node);
/* Returns whether a reported pod belongs to a node, or to a replacement that is in progress. */
bool pods_is_expected(const struct real_cluster *cluster, json_t *pod);
/* These implement the operations of struct cluster_backend. */
[[nodiscard]]
int pods_replace(struct real_cluster *cluster, const struct experiment_step *step, node_set *nodes,
                 struct error *error);
[[nodiscard]]
int pods_poll_replacement(struct real_cluster *cluster, size_t node, struct error *error);
void pods_describe_replacement(const struct real_cluster *cluster, size_t node, struct text *out);

#endif

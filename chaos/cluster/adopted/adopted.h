/* Declares what the files that implement `network: adopt` share. */
#ifndef SEVER_CHAOS_CLUSTER_ADOPTED_ADOPTED_H
#define SEVER_CHAOS_CLUSTER_ADOPTED_ADOPTED_H

#include "chaos/cluster/adopted/cleanup_process.h"
#include "chaos/cluster/adopted/location.h"
#include "chaos/cluster/adopted/runtime.h"
#include "chaos/cluster/internal.h"

struct adopted_node {
    char name[RULESET_NAME_MAX]; /* its name in severd, if that is not the experiment's */
    struct runtime_container container;
    bool ephemeral;         /* The runtime removes the container when it exits. */
    size_t devices;         /* the largest number of network devices since its start */
    bool is_changing;       /* A step has begun on it, and is not complete. */
    enum runtime_verb verb; /* the last request of that step */
    pid_t started_pid;      /* This is set while severd has yet to adopt the restarted container. */
    uint64_t deadline_ns;   /* the time limit for that adoption */
};

struct adopted {
    cluster_adoption_fn on_adoption;
    /* This optional function may change the names that the experiment gets for its nodes. */
    void (*rename)(struct real_cluster *cluster, struct experiment_adoption *adoption);
    int cleanup_process; /* the socket to the cleanup process, or a negative number */
    struct cleanup_result results[EXPERIMENT_NODES_MAX];
    json_t *status;    /* This is the last response to GET /v1/adopted. */
    json_int_t lapses; /* Counts the fail-open intervals that were already checked. */
    struct adopted_node nodes[EXPERIMENT_NODES_MAX];
    struct ruleset rules; /* This stays empty unless the experiment names groups. */
};

static inline struct adopted *adopted_of(const struct real_cluster *cluster)
{
    return cluster->state;
}

/* Returns the name that severd has for a node. */
const char *adopted_name(const struct real_cluster *cluster, size_t node);
/* Fetches severd's current report about the adopted nodes. */
[[nodiscard]]
int adopted_refresh(struct real_cluster *cluster, struct error *error);
/* These return severd's report about a node (borrowed), a string in it ("" if absent) and its
 * PID. */
json_t *adopted_reported(const struct real_cluster *cluster, size_t node);
const char *adopted_text(const struct real_cluster *cluster, size_t node, const char *key);
pid_t adopted_pid(const struct real_cluster *cluster, size_t node);
/* Reports that a node is running although no step has restarted it. Returns -ECHILD. */
[[nodiscard]]
int adopted_report_restart(const struct real_cluster *cluster, size_t node, struct error *error);

/* Fetches `rules`, which has the current members of the experiment's groups. */
[[nodiscard]]
int adopted_refresh_groups(struct real_cluster *cluster, struct error *error);
/* Adopts the experiment's targets, and makes them its nodes. */
[[nodiscard]]
int adopted_take_nodes(struct real_cluster *cluster, struct error *error);
/* Fails with -EREMOTE unless severd has reported the node as adopted. */
[[nodiscard]]
int adopted_require(const struct real_cluster *cluster, size_t node, struct error *error);
/* These implement `describe`, `useless` and the common part of `release` of struct
 * cluster_backend. */
void adopted_describe(const struct real_cluster *cluster, struct text *out);
const char *adopted_fault_useless(const struct ruleset_fault *fault);
void adopted_release(struct real_cluster *cluster);

#endif

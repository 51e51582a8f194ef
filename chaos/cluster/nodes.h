/* This interface hides the difference between nodes that Sever starts and nodes that it adopts.
 * faults.c has what is the same for both. */
#ifndef SEVER_CHAOS_CLUSTER_NODES_H
#define SEVER_CHAOS_CLUSTER_NODES_H

#include "chaos/cluster/bypasses.h"
#include "chaos/cluster/cluster.h"

struct cluster_node;
struct process;

typedef int nodes_step_fn(struct real_cluster *cluster, size_t node, enum experiment_action action,
                          struct error *error);

/* These operations exist only for nodes that Sever starts. The reader of experiments refuses the
 * steps that would need them on adopted nodes. local/owned.c names the function behind each one,
 * whose header describes it. */
struct owned_nodes {
    void (*create)(struct real_cluster *cluster);
    /* Kills the processes of all nodes, lets their disks write back, and frees their state. */
    void (*destroy)(struct real_cluster *cluster);
    /* These implement cluster_start_nodes and cluster_end_nodes. */
    int (*start)(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
    void (*end)(struct real_cluster *cluster);

    int (*launch)(const struct real_cluster *cluster, struct cluster_node *node,
                  char *const *arguments, const char *log_path, bool shares_node,
                  struct process *process, struct error *error);
    /* Any thread may call this. */
    int (*start_health_check)(const struct real_cluster *cluster, struct cluster_node *node,
                              struct process *process, struct error *error);
    /* Sets the command for later starts of the node, and takes ownership of `arguments`. */
    void (*replace_command)(struct cluster_node *node, char **arguments);
    bool (*has_exited)(struct cluster_node *node);
    void (*halt)(struct real_cluster *cluster, node_set nodes);
    int (*begin_stop)(struct real_cluster *cluster, size_t node, struct error *error);
    int (*confirm_stop)(struct real_cluster *cluster, size_t node, uint64_t within_ns,
                        struct cluster_outcome *outcome);
    int (*signal_process)(struct real_cluster *cluster, size_t node, enum experiment_action action,
                          const char *name, struct text *evidence, struct error *error);
    bool (*reads_clock)(const struct real_cluster *cluster, size_t index,
                        const struct experiment_programs *except, struct text *evidence);
    void (*update_names)(struct real_cluster *cluster, node_set starting);
    int (*change_address)(struct real_cluster *cluster, size_t node, struct error *error);

    int (*set_cpu)(struct real_cluster *cluster, size_t node, uint32_t share_ppb,
                   struct error *error);
    bool (*measure_cpu)(struct real_cluster *cluster, size_t node, struct text *evidence);
    void (*release_cpu)(struct real_cluster *cluster, node_set nodes);
    /* Extends the active faults to new processes and newly cached pages. Call it regularly. */
    void (*renew_faults)(struct real_cluster *cluster);

    int (*check_disks)(struct real_cluster *cluster, struct error *error);
    void (*note_serving)(struct real_cluster *cluster, size_t node, bool serves);
    void (*note_workload)(struct real_cluster *cluster);
    int (*set_disk)(struct real_cluster *cluster, size_t node, const struct disk_fault *fault,
                    struct text *evidence, struct error *error);
    uint64_t (*count_disk)(struct real_cluster *cluster, size_t node);
    bool (*has_read_damage)(struct real_cluster *cluster, size_t node, size_t damage);
    void (*aim_disk)(struct real_cluster *cluster, size_t node, const struct disk_aim *aim);
    struct disk_progress (*poll_aim)(struct real_cluster *cluster, size_t node);
    uint64_t (*disk_idle_ns)(struct real_cluster *cluster, size_t node, enum disk_fault_kind kind);
    bool (*awaits_data)(struct real_cluster *cluster, node_set nodes);
    void (*begin_aimed_kill)(struct real_cluster *cluster, node_set nodes);
    void (*begin_power_off)(struct real_cluster *cluster, node_set nodes);
    int (*complete_power_off)(struct real_cluster *cluster, size_t node,
                              const struct disk_fault *fault, struct cluster_outcome *outcome,
                              struct error *error);
    int (*wipe)(struct real_cluster *cluster, size_t node, struct error *error);

    /* Runs the membership's commands, if it has any, and starts the nodes that they have added. */
    int (*advance_membership)(struct real_cluster *cluster, struct error *error);
    bool (*absorbs_exit)(struct real_cluster *cluster, size_t node);
    /* These three need a membership that has commands. */
    struct cluster_membership (*get_membership)(const struct real_cluster *cluster);
    int (*send_request)(struct real_cluster *cluster, size_t slot, enum experiment_action action,
                        size_t node, size_t subject, struct error *error);
    int (*poll_request)(struct real_cluster *cluster, size_t slot, struct text *reply);

    /* Adds the ways between the nodes that avoid severd. Only a thorough search, which takes some
     * milliseconds, finds Unix sockets and files. */
    void (*list_channels)(struct real_cluster *cluster, bool is_thorough,
                          struct bypass_channels *channels);
    /* While this is on, that search also finds those that were open only briefly, if it can. */
    void (*watch_channels)(struct real_cluster *cluster, bool is_watched);
};

struct nodes {
    const struct owned_nodes *owned; /* This is NULL for adopted nodes. */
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

extern const struct nodes nodes_adopted, nodes_kubernetes;

#endif

/* The interface between the nemesis and the cluster that it injects faults into.
 *
 * The nemesis decides what happens and when. An implementation of this interface carries it out and
 * supplies the evidence: chaos/cluster does so for real nodes, chaos/sim for simulated ones, and
 * chaos/maelstrom for its own. The nemesis does not know which implementation it has.
 *
 * Nodes are numbered as in the experiment.
 * Functions that can fail return 0, or a negative errno with a message in *error.
 *
 * An implementation states what it supports by the functions that it provides. Only `now` and
 * `state` are required. The nemesis refuses a step that needs a function that is NULL. */
#ifndef SEVER_CHAOS_NEMESIS_CLUSTER_H
#define SEVER_CHAOS_NEMESIS_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/result.h"
#include "chaos/experiment/node_set.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/proof.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset.h"

enum { CLUSTER_EXIT_TEXT_MAX = 512, CLUSTER_REQUESTS_MAX = 64 };

/* This stands for the host where a command can run on a node or on the host. A cluster that
 * runs commands therefore has no more nodes than an experiment. */
enum { CLUSTER_HOST = EXPERIMENT_NODES_MAX };

/* This result of `measure` means that a fault has had no effect so far because the programs avoid
 * it. It counts as proof only when the fault or the timeline ends. */
enum { CLUSTER_AVOIDED = 2 };

/* These results of `signal_process` concern a process that the node itself has to start. */
enum { CLUSTER_CHILD_KILLED = 1, CLUSTER_CHILD_MISSING };

enum cluster_node_state { CLUSTER_DOWN, CLUSTER_RUNNING, CLUSTER_PAUSED };

/* The stages in the replacement of a node's pod. Any but the last may be skipped. */
enum cluster_replacement {
    CLUSTER_POD_OLD,     /* The node still has its old pod. */
    CLUSTER_POD_NONE,    /* That pod is being deleted, and the node is down. */
    CLUSTER_POD_NEW,     /* The node has a new pod, but the old one is still shutting down. */
    CLUSTER_POD_SETTLED, /* The old pod is gone. */
};

/* What one step adds to the network: either a partition or some faults. The nemesis owns it. */
struct cluster_rule {
    char name[RULESET_NAME_MAX];
    struct ruleset_partition partition; /* It has no links if the rule consists of faults. */
    bool cuts_clients;                  /* A node's clients lose the same links as the node. */
    node_set unreachable;               /* All clients lose their links to these nodes. */
    struct ruleset_fault *faults;       /* There is one for each link that the step selected. */
    size_t fault_count;
    bool is_ending; /* This is the last measurement, so counters that lag must be updated. */
    /* The implementation keeps its counters here, from the moment at which it adds the rule. The
     * nemesis frees `links`. The implementation may add its clients' links to the partition. */
    struct proof_link *links;
    size_t link_count;
    uint64_t affected_before;
    uint64_t measured; /* A measurement raises this if it finds more significant traffic. */
    uint64_t added_ns;
    struct proof_traffic traffic_before; /* the baseline for the links of its faults */
    bool is_strict;   /* Only significant traffic is proof (see chaos/cluster/rules.h). */
    bool is_external; /* Its step has come from outside. */
};

/* One atomic change of the network. The removals come first, so that a name can be used again. */
struct cluster_change {
    struct cluster_rule **removed, **added;
    size_t removed_count, added_count;
    bool is_applied; /* Somebody else has made it, so the new rules only need their counters. */
};

/* The result of a step on one node. */
struct cluster_outcome {
    struct text evidence; /* For example, "process 7 is paused". A restart needs none. */
    uint64_t effect_ns;   /* When it took effect, if that was before the evidence was complete. */
    uint64_t earliest_ns; /* The platform delayed a restart until at least this time. */
    /* The node is down, but it did not stop gracefully, or its power loss could not have
     * reached its data. */
    bool failed;
    bool is_stateless; /* The power loss has failed only because no node has written any file. */
};

/* A node, or one of its processes, has ended although no step asked for that. */
struct cluster_exit {
    size_t node;
    uint64_t at_ns;
    int status;          /* The exit status, or -1 if a signal ended it. */
    bool was_killed;     /* It got SIGKILL, as from the kernel's OOM killer. */
    bool has_segfaulted; /* It got SIGSEGV, which is no way to react to an error. */
    bool has_aborted;    /* It got SIGABRT. */
    bool is_intended;    /* A test suite or another process has stopped it on purpose. */
    bool node_survives;  /* Only one of its processes has crashed. */
    bool ended_entirely; /* No process that could serve is left. This is false if unknown. */
    int signal;          /* The signal that ended it, or 0 if none did or it is unknown. */
    char what[CLUSTER_EXIT_TEXT_MAX]; /* For example, "ended by itself, exit status 3". */
    char message[CHECK_MESSAGE_MAX];  /* What the process itself gave as the reason, or "". */
};

/* What one node knows about the membership. */
struct cluster_membership {
    node_set voters, learners; /* from the latest membership in its log; a spare has no voters */
    uint64_t index;            /* that entry's log index, or 0 for the initial members */
    uint64_t commit_index, snapshot_index;
    node_set uncertain; /* These may have been added or removed since. */
    node_set joining;   /* These voters are being started, and have not responded yet. */
};

struct cluster_operations {
    /* Returns the monotonic or virtual time, which is never 0. */
    uint64_t (*now)(void *context);
    /* Lets time pass. Returns -ECANCELED if the run is interrupted. Only nemesis_play calls it. */
    int (*wait)(void *context, uint64_t until_ns, struct error *error);

    enum cluster_node_state (*state)(void *context, size_t node);
    /* Returns whether a running node claims to be the leader, and sets *term if it has one. */
    bool (*leads)(void *context, size_t node, uint64_t *term);
    /* Returns whether a restarted node serves again. If it is NULL, every running node does. */
    bool (*responds)(void *context, size_t node);
    /* Returns the nodes that have finished their work. They count as running, but have no process
     * that a fault could affect. This function is optional. */
    node_set (*find_finished)(void *context);
    /* Reports each exit once. Returns false if there is no further one. */
    bool (*poll_exit)(void *context, struct cluster_exit *exit);
    /* Starts a node that has just exited again at this time. Until then it counts as running, like
 * a machine whose service manager waits: a pause delays the start, and a kill cancels it. It is
 * required if the experiment has a restart policy. */
    void (*plan_restart)(void *context, size_t node, uint64_t at_ns);
    /* Fails if the run can't be trusted any more, for example because traffic bypasses the faults.
     * The nemesis calls it about 50 times a second. */
    int (*check)(void *context, struct error *error);
    /* Returns how long an overloaded machine has kept the node from running since the last call.
     * The nemesis asks every second. */
    uint64_t (*starved)(void *context, size_t node);

    /* Appends the complete lines that the node's processes have logged since the last call, or
     * since the timeline began. The nemesis asks every millisecond if there are triggers. */
    void (*read_log)(void *context, size_t node, struct text *lines);

    /* Applies the change completely or not at all. */
    int (*change_network)(void *context, const struct cluster_change *change, struct error *error);
    /* Describes what an active rule has done to traffic. Returns 1 if it has had an effect, 0 if it
     * has had none, CLUSTER_AVOIDED, or a negative errno. It is required with change_network. */
    int (*measure)(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error);

    /* Returns whether any node has tried to reach another one. If it is NULL, they have. */
    bool (*nodes_have_talked)(void *context);

    /* A rule of all zeros restores the true time. */
    int (*set_clock)(void *context, size_t node, const struct clock_rule *rule,
                     struct error *error);
    /* Returns whether the node uses the clock that `step` has set, and says how or why not. The
     * nemesis asks right after the step (`first`), and then every second while the node runs. It is
     * required together with set_clock. */
    bool (*uses_clock)(void *context, size_t node, const struct experiment_step *step, bool first,
                       struct text *evidence);

    /* Replaces the node's lasting disk fault, which outlives restarts and power losses, and
     * returns 0. A corruption or a truncation comes only while the node is down. It describes the
     * damage and returns 1, or returns 0 if no file matches. A cluster that has this function
     * also accepts a power-off in `signal`. */
    int (*set_disk)(void *context, size_t node, const struct disk_fault *fault,
                    struct text *evidence, struct error *error);
    /* Returns how many operations the node's lasting disk fault has delayed or failed since it was
     * set. It is required together with set_disk. */
    uint64_t (*count_disk)(void *context, size_t node);
    /* Returns whether the node has read the file of one of its corruptions and truncations, which
     * are numbered from 0. If it is NULL, the damage alone counts as an effect. */
    bool (*has_read_damage)(void *context, size_t node, size_t damage);
    /* Lets the node's disk stop at an operation, until `signal` or `set_disk` gets a fault that has
     * an aim. A cluster has this function and the next two, or none of them. */
    void (*aim_disk)(void *context, size_t node, const struct disk_aim *aim);
    struct disk_progress (*poll_aim)(void *context, size_t node);
    /* Returns the time since the last operation that such a fault would have affected, or
     * UINT64_MAX if there was none since the node began to serve. */
    uint64_t (*disk_idle_ns)(void *context, size_t node, enum disk_fault_kind kind);
    /* Returns true while a power loss should wait, because these nodes have nothing to lose yet.
     * The wait has a limit. This function is optional. */
    bool (*awaits_data)(void *context, node_set nodes);

    /* Lets the node run for only this share of the time, or at full speed with 0. The fault
     * outlives restarts. */
    int (*set_cpu)(void *context, size_t node, uint32_t share_ppb, struct error *error);
    /* Returns whether that fault has had an effect, and describes it. It is required together with
     * set_cpu. */
    bool (*measure_cpu)(void *context, size_t node, struct text *evidence);

    /* Begins to kill, power off, stop, pause, resume or restart nodes, as step->action says, and
     * does not wait for them. The nemesis has checked that their states allow it. A restart first
     * kills a node that is not down, and uses step->command from then on if there is one. A node
     * that is already down can lose power, too. Its seed is step->disk.seed plus its number. With
     * step->wipes, a restart empties the directory, and uses the joining command from then on. */
    int (*signal)(void *context, const struct experiment_step *step, node_set nodes,
                  struct error *error);
    /* Returns 0 and fills *outcome once the step is complete on this node, and -EAGAIN until then.
     * The nemesis first sends all signals that are due, and sends no other to a node until this one
     * is complete. -ECHILD means that the node has exited by itself. Once poll_exit has reported
     * that, another call can complete a kill, a power loss or a restart. It is required together
     * with signal. */
    int (*confirm)(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error);
    /* Kills, pauses or resumes the named process of a running node, and waits for the effect. A
     * restart starts it if it was killed. The node stays CLUSTER_RUNNING. For a child process, a
     * kill returns CLUSTER_CHILD_KILLED, and a restart returns CLUSTER_CHILD_MISSING unless it runs
     * again. */
    int (*signal_process)(void *context, size_t node, enum experiment_action action,
                          const char *name, struct text *evidence, struct error *error);

    /* Makes Kubernetes replace the pods of *nodes, and does not wait. If the step has a workload,
     * this sets *nodes to its nodes. The next two functions are required together with it. */
    int (*replace)(void *context, const struct experiment_step *step, node_set *nodes,
                   struct error *error);
    /* Updates the node's state, and returns an enum cluster_replacement or a negative errno. */
    int (*poll_replacement)(void *context, size_t node, struct error *error);
    /* Appends what has become of the node's pod. */
    void (*describe_replacement)(void *context, size_t node, struct text *evidence);
    /* Returns 0 if a step may stop or restart the node now, -EAGAIN if it has to wait, or another
     * negative errno. This function is optional. */
    int (*poll_stoppable)(void *context, size_t node, struct error *error);

    /* Starts the command of a step on a node or on CLUSTER_HOST, and does not wait for it.
     * `leader` is the name of the leader if the command mentions it. */
    int (*start_command)(void *context, const struct experiment_step *step, size_t node,
                         const char *leader, struct error *error);
    /* Returns -EAGAIN while that command runs. Then it describes the result, and returns 0 for a
     * success, 1 for one that needed extra time (chaos/verdict/stalls.h), -ECHILD for a failure, or
     * another error if the result says nothing. It repeats a failed command for step->retry_ns. It
     * is required together with start_command. */
    int (*poll_command)(void *context, const struct experiment_step *step, size_t node,
                        struct text *evidence);
    /* Returns the name of that command's log. A `check` step requires this function. */
    const char *(*command_log)(void *context, const struct experiment_step *step, size_t node);
    /* Returns its exit status, or -1 if it was killed. A `check` step requires this one too. */
    int (*command_status)(void *context, const struct experiment_step *step, size_t node,
                          bool *is_silent);
    /* Returns the nodes that are known to have responded to it. This function is optional. */
    node_set (*find_responders)(void *context, const struct experiment_step *step, size_t node);

    /* Reads what a running node knows, or has reported a moment ago. Returns false if that is
     * unknown. The nemesis asks every node 50 times a second if the experiment has `membership`. */
    bool (*membership)(void *context, size_t node, struct cluster_membership *membership);
    /* Sends the request of an action about `subject` directly to `node`, and does not wait for the
     * reply. It abandons the earlier request in this slot, which is below CLUSTER_REQUESTS_MAX. It
     * is required together with `membership`, as is the next function. */
    int (*send_request)(void *context, size_t slot, enum experiment_action action, size_t node,
                        size_t subject, struct error *error);
    /* Returns -EAGAIN until there is a reply. Then it appends the reply's text, and returns 0, or
     * -EIO for an error reply or a lost connection. */
    int (*poll_request)(void *context, size_t slot, struct text *reply);
};

struct nemesis_cluster {
    const struct cluster_operations *operations;
    void *context;
    /* A signal takes effect at an unknown moment before it is confirmed, as it does when a
     * container engine delivers it. */
    bool signals_are_slow;
    /* The nodes are arbitrary programs, so a failover may take any time. */
    bool has_unknown_timeouts;
};

void cluster_rule_free(struct cluster_rule *rule);
/* Applies a change to the partitions and faults of a ruleset, without checking the result. */
void cluster_change_apply(const struct cluster_change *change, struct ruleset *ruleset);
/* Returns the number of the node with this name, or the number of nodes if there is none. */
size_t nemesis_find_node(const struct experiment_cluster *cluster, const char *name);
/* Returns whether a node's INFO text has the experiment's leader line, and reads its term. */
bool nemesis_info_leads(const struct experiment_cluster *cluster, const struct text *info,
                        uint64_t *term);
/* Reads the membership from a node's INFO text. What the text lacks is 0. */
void nemesis_info_membership(const struct experiment_cluster *cluster, const struct text *info,
                             struct cluster_membership *membership);
/* Returns the nodes whose name or address is a whole word of the text. */
node_set nemesis_find_mentioned(const struct experiment_cluster *cluster,
                                const struct template_place *places, const char *text);
/* Appends the request of an action about `subject` in the Redis protocol. */
[[nodiscard]]
int nemesis_format_request(const struct experiment_cluster *cluster,
                           const struct template_place *places, enum experiment_action action,
                           size_t subject, struct text *out, struct error *error);
/* Appends the names of a set of nodes, with commas between them. */
void nemesis_append_names(const struct experiment_cluster *cluster, node_set nodes,
                          struct text *out);

#endif

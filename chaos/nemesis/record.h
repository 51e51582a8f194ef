/* The records of a run: the steps that were played, the exits of nodes, and their roles. */
#ifndef SEVER_CHAOS_NEMESIS_RECORD_H
#define SEVER_CHAOS_NEMESIS_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/result.h"
#include "chaos/experiment/cluster.h"
#include "chaos/experiment/nemesis.h"
#include "chaos/experiment/step/step.h"

enum { NEMESIS_EXIT_TEXT_MAX = 512 };

enum nemesis_proof {
    NEMESIS_NOT_NEEDED, /* heal and clear */
    NEMESIS_PENDING,
    NEMESIS_PROVED,
    NEMESIS_UNPROVED, /* The step ended without evidence of an effect. */
    NEMESIS_VIOLATED, /* The command of a check has run and failed. */
};
const char *nemesis_proof_name(enum nemesis_proof proof);

/* A log line that matched a trigger. */
struct nemesis_match {
    uint64_t seen_ns;   /* when the line was read, or 0 if there is none */
    uint64_t absent_ns; /* when the log was last read without it */
    uint64_t armed_ns;  /* From this time on, it was the first line that matched. */
    size_t writer;
};

/* The progress of a step with `until: N writes` (writes.h). */
struct nemesis_write_wait {
    enum { WRITES_NOT_AWAITED, WRITES_AWAITED, WRITES_ARRIVED, WRITES_MISSED } state;
    unsigned count;
    uint64_t first_ns; /* when the first of them was acknowledged, or 0 */
    node_set affected; /* The fault has hit these nodes, so their writes do not count. */
    node_set writers;  /* These nodes have acknowledged the writes. */
    node_set leader;   /* the node that led at the end, if that is known */
    bool is_abandoned; /* An adjoining step before it has missed its writes. */
};

/* One step as it was played. Times are monotonic, and 0 means that the moment was not reached. */
struct nemesis_record {
    const struct experiment_step *step;
    struct experiment_step *owned_step; /* the same step, unless it belongs to the experiment */
    struct experiment_step *named; /* Once it is played, this copy names its nodes. It is owned. */
    bool is_automatic;             /* The nemesis has added this step to end a fault. */
    size_t fault;                  /* the record of that fault */
    bool is_external;              /* It has come from outside, or ends such a step (external.h). */
    bool is_refused;               /* That step could not be played, as the evidence says. */
    bool is_not_replayed;          /* It was refused, or the workload's command will repeat it. */
    size_t number;                 /* It selects the step's random choices, and counts from 0. */
    node_set nodes;                /* the selected nodes, if the step has one group */
    node_set leader;               /* the node that led, if the step had to know */
    node_set commands;    /* the set of nodes on which the command of a run has not ended */
    node_set responders;  /* the nodes that are known to have responded to a check */
    node_set held;        /* the nodes on which its `process` is still killed or paused */
    node_set subjects;    /* the nodes for which a request of the step is pending */
    node_set successors;  /* The timeline halts until one of these nodes leads. */
    uint64_t takeover_ns; /* when one of them did, or the time for that was over */
    struct nemesis_write_wait writes;
    uint64_t halted_ns; /* for how long, in total, the timeline had halted before the step */
    uint64_t began_ns, done_ns; /* when it was first tried, and when it had taken effect */
    uint64_t played_ns;         /* when it had finished waiting for its nodes or its trigger */
    uint64_t aimed_ns;          /* when it had finished waiting for a disk operation, if it did */
    uint64_t effect_ns;         /* when its last signal so far took effect */
    uint64_t postponed_ns;      /* by how much it has postponed the rest of the timeline */
    uint64_t origin_ns;         /* time 0 of the timeline after the postponement */
    uint64_t aim_end_ns;        /* While it waits for a disk operation, its fault is due then. */
    node_set stopped_disk;      /* the node that has reached that operation */
    node_set already_down;      /* the nodes that were down when the fault came */
    char passed_syncs[DISK_PASSED_MAX]; /* as in struct disk_progress */
    bool met_rare_sync;
    bool needed_extra_time;     /* See chaos/verdict/stalls.h. */
    char *description;          /* "split n1,n4 / n2,n3,n5 (brain)"; owned */
    struct nemesis_match match; /* the line that fired the step's trigger */
    bool is_in_startup;         /* The step was played before the cluster was first ready. */
    bool is_skipped;            /* The line that the step depends on never came. */
    bool is_interrupted;     /* The command of a run has not succeeded, but a later fault met it. */
    bool is_lasting_failure; /* The command had worked, and keeps failing after all faults. */
    bool awaits_load; /* The power loss has reached no data, so only the load can prove it. */
    enum nemesis_proof proof;
    uint64_t proved_ns;
    uint64_t idle_ns; /* as in struct check_fault */
    char *evidence;   /* owned; NULL while there is none */
    char *output;     /* the log of a violated check, relative to the run's directory; owned */
    int status;       /* the exit status of a violated check, or -1 if it was killed */
    bool is_silent;   /* That command has printed nothing. */
    size_t failed_on; /* It ran on this node, or on CLUSTER_HOST. */
};

/* Returns when the step began to act, after all its waits, or 0 if it never did. */
uint64_t nemesis_acted_ns(const struct nemesis_record *record);

/* Returns the phrase that reports use for a step's proof, such as "took effect" or "FAILED". */
const char *nemesis_proof_word(const struct nemesis_record *record);

/* Counts the random faults. The nemesis retries a missing kind, because the run requires it. */
struct nemesis_tally {
    size_t injected[NEMESIS_KINDS];
    unsigned missing; /* Bit k is set if the kind k is required, but has had no effect. */
};
struct nemesis_tally nemesis_count_kinds(const struct experiment_nemesis *options,
                                         const struct nemesis_record *records, size_t count);

/* Returns whether this trigger of the random nemesis has led to a fault that had an effect. */
bool nemesis_trigger_had_effect(const char *pattern, const struct nemesis_record *records,
                                size_t count);

/* Describes the `run` steps that have one name. */
struct nemesis_attempts {
    size_t count;
    bool is_running;
    /* After a success on some node, the command has succeeded or failed there. These ignore an
     * attempt that followed a possible loss of data, which may have undone that success. */
    bool has_worked_again, has_stopped_working;
    const struct nemesis_record *first_success;
    const struct nemesis_record *success, *failure; /* the fastest and the latest, or NULL */
};
struct nemesis_attempts nemesis_find_attempts(const char *name,
                                              const struct nemesis_record *records, size_t count);

/* Returns the last attempt at a command that has stopped working, or NULL. With `is_repeatable`,
 * the command had worked again before, so the system is to blame. Without it, only a control run
 * can tell whether the command can be repeated at all. */
const struct nemesis_record *nemesis_find_lasting_failure(const struct nemesis_record *records,
                                                          size_t count, bool is_repeatable);

/* Returns whether a fault had an effect before the cluster was first ready. */
bool nemesis_disturbed_startup(const struct nemesis_record *records, size_t count);

/* An unrequested exit of a node or of one of its processes. */
struct nemesis_exit {
    uint64_t at_ns;
    size_t node;
    char what[NEMESIS_EXIT_TEXT_MAX];
    bool excused;                     /* see nemesis_excuses_status */
    bool reports_no_quorum;           /* The file lists its status under `minority_exit`. */
    bool restarts;                    /* The restart policy starts the node again. */
    bool has_segfaulted, has_aborted; /* These are as in struct cluster_exit. */
    int status;                       /* The exit status, or -1 if a signal ended it. */
    /* This is the run's first crash, it came after a fault had begun, and the host did not kill the
     * node. It fails the run, whatever the file expects. */
    bool is_failure;
    char message[CHECK_MESSAGE_MAX]; /* What the process itself gave as the reason, or "". */
    /* This crash followed the loss of the node's quorum. It would have been allowed if the file had
     * listed shell_status under `minority_exit`. */
    bool without_quorum;
    bool ended_entirely; /* No process that could serve is left. This is false if unknown. */
    int shell_status;    /* The exit status, 128 plus the number of a signal, or -1 if unknown. */
    uint64_t since_loss_ns; /* The time since the loss of the quorum, if that explains the exit. */
    uint64_t since_heal_ns; /* The time since the end of that fault, or 0 if it had not ended. */
};

/* Returns whether a node without a majority may end by itself with this exit status. It may with 0,
 * with a status that the experiment allows, and with raftkv's 3, but never by a signal (-1). The
 * services of a stack without a leader need no majority, so only allowed statuses count there. */
bool nemesis_excuses_status(const struct experiment_cluster *cluster, size_t node, int exit_status);

/* A sample of the length of a node's log. Logs are sampled about 50 times a second, except during a
 * step. Marks are in time order, and are added only when the length changes. */
struct nemesis_log_mark {
    uint64_t at_ns, length;
};
struct nemesis_log {
    struct nemesis_log_mark *marks;
    size_t count;
};

/* The role and term that a node reported from this time on. */
struct report_role_change {
    uint64_t at_ns;
    size_t node;
    char role[24];
    char term[24];
    char leader[RULESET_NAME_MAX];
};

#endif

/* The load of a real run consists of Sever's clients or the workload's command, and the probes. */
#ifndef SEVER_CHAOS_RUN_LOAD_H
#define SEVER_CHAOS_RUN_LOAD_H

#include "chaos/audit/audit.h"
#include "chaos/check/liveness/silence.h"
#include "chaos/cluster/cluster.h"
#include "chaos/cluster/observer.h"
#include "chaos/cluster/rules.h"
#include "chaos/driver/threads.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/report/event_log.h"
#include "chaos/report/report.h"
#include "chaos/run/load_operations.h"
#include "chaos/run/watch.h"

struct experiment;

struct load_tally { /* the outcomes of one probe so far, for each node */
    uint64_t successes[EXPERIMENT_NODES_MAX], failures[EXPERIMENT_NODES_MAX];
    node_set failing; /* The latest outcome on these nodes is a failure. */
};

struct load {
    const struct load_operations *operations;
    struct check_baseline baseline; /* The audit completes it. */
    struct check_audit audit;
    struct audit_notes notes;
    struct silence_network network; /* It has no links unless the audit will judge them. */
    const struct check_silent_links *silent;
    const struct experiment *experiment;
    struct real_cluster *cluster;
    uint64_t output_checked_ns;
    unsigned blocked_seconds; /* A node has been unable to write its output for this long. */
    node_set erratic;         /* as in struct effect_scope */
    bool has_read_writes, only_warns; /* as in struct audit_setup */
    uint64_t inspected_ns; /* when an inspection (inspection.h) last copied the history */
    bool has_violation;    /* An inspection has found that the history fails. */
    bool is_wrapped;       /* The steps arrive from outside, and the user ends the load. */
    /* This implements the audit's operation of the same name. */
    void (*find_failures)(void *owner, bool *has_failed);
    void *owner;
    struct run_watch *watch;                                            /* This may be NULL. */
    struct threads *clients, *probes[EXPERIMENT_PROBES_MAX];            /* NULL unless they run */
    struct pace_limits client_pace, probe_paces[EXPERIMENT_PROBES_MAX]; /* They start with these. */
    struct load_tally tallies[EXPERIMENT_PROBES_MAX];
    uint64_t start_ns; /* when the clients and the probes began */
    struct history history, probe_history;
    struct check_command command;
    bool command_ended;           /* The command has exited by itself, which stops the nemesis. */
    uint64_t started_ns, seen_ns; /* when the command started, and was last seen running */
    const struct nemesis *nemesis;
    /* These describe the moment at which the command's traffic was last read. */
    uint64_t sampled_ns, traffic, significant;
    uint64_t traffic_by_node[EXPERIMENT_NODES_MAX];
    node_set closed_nodes; /* Any traffic for these nodes counts, even a refused attempt. */
    size_t changes;        /* This counts the periods and the completed steps. */
    bool needs_significant, faulty, is_draining;
    bool met_step;               /* A step began before the command ended. */
    struct error broken_command; /* It says why the command's failure is not a finding. */
    uint64_t probe_traffic;      /* the traffic of the probes' clients before the probes started */
    struct rules_totals totals_before[EXPERIMENT_NODES_MAX]; /* when the command started */
};

/* Starts the probes and Sever's clients, and sets time 0 of the run. */
[[nodiscard]]
int load_start(struct load *load, const struct driver_setup *setup, uint64_t *start_ns,
               struct error *error);
/* Plays the timeline, and runs the command meanwhile if there is one. */
[[nodiscard]]
int load_play(struct load *load, struct nemesis *nemesis, struct error *error);
/* Call this at each tick of the nemesis. It fills in the outcomes so far, one entry per node. */
void load_tick(struct load *load, struct workload_counts *counts);
/* Corrects the nodes that have served and failed since the last call, if the published ports are
 * probed. */
void load_note_probes(struct load *load, node_set *served, node_set *failed);
/* Replaces *copy with the sorted requests of the clients so far, or else those of the probes. */
void load_copy_requests(const struct load *load, struct history *copy);
/* Lets the nemesis watch the nodes for a moment, and then does the same. */
[[nodiscard]]
int load_watch_requests(const struct load *load, struct nemesis *nemesis, struct history *copy,
                        struct error *error);
/* Returns whether each of the running probes has succeeded on some node. */
bool load_have_probes_succeeded(const struct load *load);
bool load_has_unique_keys(const struct load *load);
/* Stops the clients and the probes, or lets them go on. */
void load_set_paused(const struct load *load, bool is_paused);
/* Lets these nodes get fewer requests of a rehearsed load (chaos/workload/pace.h). */
void load_set_steady(const struct load *load, node_set nodes);
/* Returns whether a paused load has come to rest. */
bool load_is_idle(const struct load *load);
/* Ends the rest of expensive probes. */
void load_wake_probes(const struct load *load);
/* Waits for the operations in flight, which can take as long as their timeout. */
[[nodiscard]]
int load_drain(struct load *load, struct nemesis *nemesis, struct error *error);
/* Stops the clients and the probes, and gives their histories to the report, which borrows them. */
void load_stop(struct load *load, bool abandon, struct report *report);
void load_free(struct load *load);

/* Measures the part of the baseline that comes before the load. */
void load_measure_baseline(struct load *load, const struct driver_setup *setup);
/* Samples the traffic between the nodes, if a sample is due. */
void load_watch_links(struct load *load);
/* Calls audit_spot_check while the load runs. `history` is from load_copy_requests, and
 * `awaits_settling` is as in struct audit_setup. */
[[nodiscard]]
int load_check_writes(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
                      struct history *history, uint64_t from_ns, bool awaits_settling,
                      struct audit_spot_check *result, struct error *error);
/* Calls audit_read_back while a fault is active, unless the workload is not `unique-keys`. The
 * nodes reach a majority, and have just acknowledged writes. Returns 0 or -ECANCELED. */
[[nodiscard]]
int load_read_back(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
                   node_set nodes, struct error *error);
/* These call audit_misses_first_writes and audit_find_page_size, and return 0 or -ECANCELED. */
[[nodiscard]]
int load_check_first_writes(struct load *load, const struct driver_setup *setup,
                            struct nemesis *nemesis, bool *are_missing, struct error *error);
[[nodiscard]]
int load_find_page_size(const struct load *load, const struct driver_setup *setup,
                        struct nemesis *nemesis, enum audit_moment moment, size_t *size,
                        struct error *error);
/* These call the audit's functions of the same names. */
[[nodiscard]]
int load_read_opening_total(const struct load *load, const struct driver_setup *setup,
                            int64_t *total, struct error *error);
[[nodiscard]]
int load_rehearse_stages(struct load *load, const struct driver_setup *setup,
                         struct nemesis *nemesis, struct error *error);
[[nodiscard]]
int load_await_settling(struct load *load, const struct driver_setup *setup,
                        struct nemesis *nemesis, struct history *history, struct error *error);
/* Runs the audit after the nemesis has finished. Returns 0 or -ECANCELED. */
[[nodiscard]]
int load_audit(struct load *load, const struct driver_setup *setup, struct nemesis *nemesis,
               struct observer *observer, const struct report *report, struct error *error);

/* If the load is a command, this prints its traffic with each node and the effects of the faults.
 * Call it after nemesis_finish. */
void load_print_table(const struct load *load, struct event_log *event_log);

/* A launcher may give its nodes pipes that it never reads, which a try must not blame on a fault.
 * Call this during long waits. It fails once a node has hung like that for 10 s. */
[[nodiscard]]
int load_check_output(struct load *load, struct error *error);

#endif

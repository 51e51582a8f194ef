/* The coverage conditions from which the rows in coverage.c are built. */
#ifndef SEVER_CHAOS_CHECK_COVERAGE_CONDITIONS_H
#define SEVER_CHAOS_CHECK_COVERAGE_CONDITIONS_H

#include "chaos/check/checker.h"
#include "chaos/experiment/workload.h"

struct coverage {
    struct checker checker; /* Its `result` is NULL. */
    const struct experiment_workload *workload;
    struct text evidence; /* clauses that each begin with "; " */
    struct text missing;  /* what the run lacks, followed by advice */
    struct check_conditions conditions;
    enum check_cause cause; /* This is CAUSE_NONE while nothing is missing. */
};

/* A condition either adds its evidence and returns true, or says what is missing and returns false.
 */
typedef bool coverage_condition(struct coverage *coverage);

/* coverage_met appends a clause and returns true. coverage_missing records what is missing, unless
 * an equally serious cause is known, and returns false. */
bool coverage_met(struct coverage *coverage, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
bool coverage_missing(struct coverage *coverage, enum check_cause cause, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Returns whether a condition that held on some of its occasions has held often enough. */
bool coverage_is_enough(struct coverage *coverage, enum check_condition condition, size_t held,
                        size_t occasions);

/* ---- conditions.c ---- */

/* If the run had faults, at least one of them met a working cluster under load, and a later answer
 * could have shown its effect. */
coverage_condition coverage_fault_was_exercised;
/* Each node that was cut off answered a read after the faults and the expectation's deadline. */
coverage_condition coverage_convergence_was_read;
/* Enough operations were sent on the expectation's side and in its phase for a percentage to be
 * meaningful. */
coverage_condition coverage_share_has_a_sample;
/* Before the last heal, a write was acknowledged (any answer counts if there are no writes). */
coverage_condition coverage_service_had_begun;
/* The cluster worked before the last fault ended, and it was asked again afterwards. */
coverage_condition coverage_service_was_resumed;
/* A partition outlasted the deadline, and a write was pending between the deadline and the heal. */
coverage_condition coverage_write_was_held;
/* A node reported that it led, and it was then cut off, paused or killed. */
coverage_condition coverage_leader_was_lost;
/* Every node that was running reported its term. */
coverage_condition coverage_terms_were_reported;
/* Nodes reported that they led in at least two terms. */
coverage_condition coverage_election_was_held;
/* A node was restarted. */
coverage_condition coverage_node_was_restarted;
/* The nodes logged something. */
coverage_condition coverage_logs_have_lines;

/* A write was acknowledged before the last fault ended, so the faults could have lost it. */
coverage_condition coverage_write_was_at_risk;
/* After a restart, a key was read before it was overwritten. This is in conditions_loss.c. */
coverage_condition coverage_loss_could_be_seen;
/* The run had a fault, and the cluster served before the last one ended. */
coverage_condition coverage_service_met_faults;
/* At least one write was acknowledged. This condition is in invariants.c. */
coverage_condition coverage_write_was_acknowledged;

/* A fault had an effect while the workload's command used the cluster. This is in command.c. */
coverage_condition coverage_command_met_faults;

/* Two nodes reported their roles, and one led in the phase. This is in liveness/overlap.c. */
coverage_condition coverage_roles_were_observed;
/* A leader resigned during a fault, or the fault outlasted the tolerance. This is in
 * conditions_overlap.c. */
coverage_condition coverage_overlap_could_grow;
/* If the run had faults, a `check` step ran during or after one, and the workload had a success if
 * it sent anything. This is in command.c. */
coverage_condition coverage_check_followed_fault;

/* ---- conditions_lock.c ---- */

/* A lock got a new owner after the last fault had begun. */
coverage_condition coverage_lock_changed_owner;
/* A client tried to acquire a held lock after the last fault began, and after a full restart. */
coverage_condition coverage_lock_was_contended;

/* ---- conditions_minority.c ----
 * These apply to every node that was on a side without a majority. */

/* The node had answered before the partition, and it was sent reads and writes after the
 * deadline. */
coverage_condition coverage_minority_was_asked_late;
/* The node was sent reads, and writes too unless the partition was short. */
coverage_condition coverage_minority_was_read;
/* If it answered reads until the heal, a write was acknowledged before the last of them. */
coverage_condition coverage_reads_could_be_stale;
/* The node was sent writes. */
coverage_condition coverage_minority_was_written;
/* The node was sent operations, if the expectation's side and phase include it. */
coverage_condition coverage_minority_is_in_the_share;
/* The node had answered before the partition. */
coverage_condition coverage_minority_had_served;

/* This holds if faults disturbed the startup, and none came during the workload. */
coverage_condition coverage_has_only_startup_faults;
/* The data between the nodes was counted. */
coverage_condition coverage_links_were_watched;

#endif

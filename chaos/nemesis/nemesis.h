/* The nemesis plays an experiment's timeline against a cluster (cluster.h), and proves that each
 * step had an effect. It is pure, and all of its functions are for one thread. */
#ifndef SEVER_CHAOS_NEMESIS_NEMESIS_H
#define SEVER_CHAOS_NEMESIS_NEMESIS_H

#include "chaos/nemesis/branch.h"
#include "chaos/nemesis/cluster.h"
#include "chaos/nemesis/periods.h"
#include "chaos/nemesis/record.h"

struct experiment;

#define NEMESIS_TICK_NS UINT64_C(20000000) /* how often the nemesis looks at the cluster */

struct nemesis_events { /* Each may be NULL. A record is valid only during the call. */
    void *context;
    /* A step has been played. on_step follows when the nemesis has seen it take effect. */
    void (*on_play)(void *context, const struct nemesis_record *record);
    void (*on_step)(void *context, const struct nemesis_record *record);
    /* A step has taken effect on one of its nodes, whose part of the evidence this is. */
    void (*on_effect)(void *context, size_t node, const char *evidence);
    void (*on_proof)(void *context, const struct nemesis_record *record);
    /* A step with `until` has waited for a leader. `leaders` is empty if nobody has taken over. */
    void (*on_takeover)(void *context, const struct nemesis_record *record, node_set leaders,
                        uint64_t waited_ns);
    /* A step has ended its wait for writes, and its fault is still active. With `until: read back`,
     * this function does the reading. An error ends the run. */
    int (*on_writes)(void *context, const struct nemesis_record *record, struct error *error);
    void (*on_exit)(void *context, const struct nemesis_exit *exit);
    /* The machine has not let Sever or a node run for stalled_ns, until now. */
    void (*on_stall)(void *context, uint64_t now_ns, uint64_t stalled_ns);
    /* `side` has one entry per node, as in check_sides, and is all zero without a partition. */
    void (*on_tick)(void *context, uint64_t now_ns, const uint8_t *side);
};

struct nemesis_setup {
    const struct experiment *experiment; /* must outlive the nemesis */
    struct nemesis_cluster cluster;
    uint64_t seed;
    uint64_t start_ns; /* time 0 of the timeline */
    struct nemesis_events events;
    struct nemesis_branch branch;
    const bool *stop; /* If this is set and becomes true, nemesis_play plays no further step. */
    bool keeps_restarting;  /* No verdict is due, so a restart policy has no time limit. */
    bool spares_clients;    /* Link faults do not affect the clients, as in a simulation. */
    bool has_single_leader; /* Exactly one node led before the faults. */
};

struct nemesis;

struct nemesis *nemesis_create(const struct nemesis_setup *setup);
/* Accepts NULL. It does not use the cluster, which may be gone already. */
void nemesis_destroy(struct nemesis *nemesis);

/* Adds a step to the timeline, after the other steps with the same `at`. The nemesis takes over the
 * step, which must come from the heap, and frees it with experiment_free_step. A generator of steps
 * can call this from on_tick, and a step that is due is then played in the same turn. */
void nemesis_add(struct nemesis *nemesis, struct experiment_step *step);
/* Halts the timeline, or lets it go on. The nemesis keeps watching the nodes meanwhile. */
void nemesis_halt(struct nemesis *nemesis, bool halts);
/* No step begins from this time on, until the caller passes 0. A caller that means to halt the
 * timeline at that time can then still do so after a stall. */
void nemesis_hold_steps(struct nemesis *nemesis, uint64_t from_ns);
/* Returns the present moment as an `at`. It goes back when the timeline is postponed. */
uint64_t nemesis_timeline_ns(const struct nemesis *nemesis);

/* Reports the nodes that have served a request since the last call. They have regained their
 * quorum, so they have no reason to shut down any more. */
void nemesis_note_service(struct nemesis *nemesis, node_set served);
/* Does the same, and also tells the random nemesis of them and of the nodes with a failed one. */
void nemesis_note_requests(struct nemesis *nemesis, node_set served, node_set failed);
/* Tells the random nemesis whether a link has been used, but too briefly to show its pace. */
void nemesis_note_traffic(struct nemesis *nemesis, bool lacks_pace);

/* Returns whether steps have been played, and at most checks remain. */
bool nemesis_has_played_faults(const struct nemesis *nemesis);
/* Returns whether a command of the timeline runs, or may begin within this time. */
bool nemesis_expects_command(const struct nemesis *nemesis, uint64_t within_ns);

/* Looks at the cluster and plays the steps that are due, without waiting for anything. Sets
 * *next_ns to the time of the next call, or to 0 when the timeline is over. After a failure the run
 * can't go on; if a step failed, it is the place of the error. */
[[nodiscard]]
int nemesis_advance(struct nemesis *nemesis, uint64_t *next_ns, struct error *error);
/* Waits until the given time, or until a log line or the cluster ends the wait. */
[[nodiscard]]
int nemesis_await_turn(struct nemesis *nemesis, uint64_t next_ns, struct error *error);
/* Calls nemesis_advance until the timeline is over. Returns -ECANCELED when interrupted. */
[[nodiscard]]
int nemesis_play(struct nemesis *nemesis, struct error *error);
/* Without an expectation about data, a power loss is proved if these operations met its outage,
 * or if the traffic of the command did. The command may be NULL. */
void nemesis_prove_outages(struct nemesis *nemesis, const struct history *history,
                           const struct check_command *command);
/* Settles the proofs that are still pending, and removes all partitions and faults. */
[[nodiscard]]
int nemesis_finish(struct nemesis *nemesis, struct error *error);
/* Plays the checks with `at: end` one after another. Call it after nemesis_finish. */
[[nodiscard]]
int nemesis_play_final_checks(struct nemesis *nemesis, struct error *error);
/* Runs each command of the random nemesis, or of its replay, once more. Call it after the audit.
 * nemesis_find_lasting_failure then returns one that has stopped working. */
[[nodiscard]]
int nemesis_repeat_commands(struct nemesis *nemesis, struct error *error);
/* Returns -ECHILD if a node has crashed and "no node crashes" is not expected. The owner of the
 * experiment adds that expectation when on_exit reports an exit with `is_failure`. */
[[nodiscard]]
int nemesis_check_exits(struct nemesis *nemesis, struct error *error);

/* The records are in the order in which their steps were played. Unplayed steps come last. */
const struct nemesis_record *nemesis_records(const struct nemesis *nemesis, size_t *count);
const struct nemesis_exit *nemesis_exits(const struct nemesis *nemesis, size_t *count);
/* Appends the text to the description of one of those exits, and sets the node's own message. */
void nemesis_amend_exit(struct nemesis *nemesis, size_t index, const char *text,
                        const char *message);
/* The periods are complete after nemesis_finish. */
const struct periods *nemesis_periods(const struct nemesis *nemesis);
/* Returns an active partition or fault and the index of its record, or NULL after the last one. */
const struct cluster_rule *nemesis_rule(const struct nemesis *nemesis, size_t index,
                                        size_t *record);

/* Waits briefly, and applies the restart policy. Every wait after the timeline must use this,
 * because a node that exits would otherwise stay down, and then seem to have run all that time. */
[[nodiscard]]
int nemesis_supervise(struct nemesis *nemesis, uint64_t wait_ns, struct error *error);
/* Records the exits since nemesis_finish, and returns the nodes that are down after an exit.
 * Sets *crashed to those of them that had no reason to exit. */
node_set nemesis_find_late_exits(struct nemesis *nemesis, node_set *crashed);
/* Waits after nemesis_finish for nodes that were still starting, and proves their restarts once all
 * of them respond. The periods do not change. Returns 0, or -ECANCELED when interrupted. */
[[nodiscard]]
int nemesis_await_late_restarts(struct nemesis *nemesis, uint64_t until_ns, struct error *error);
/* Waits until each node that its policy has restarted has stayed up or has been given up.
 * nemesis_finish does this, but a node that is slow to fail again may exit only later. */
[[nodiscard]]
int nemesis_await_stable_nodes(struct nemesis *nemesis, struct error *error);

/* Returns the running nodes that a partition keeps from a majority of all nodes. It ignores the
 * observed membership and readiness, so a replay gets the same result after each step. */
node_set nemesis_find_minority(const struct nemesis *nemesis);
/* Adds the survivors of kills and pauses, if the run has to show that they refuse writes. */
node_set nemesis_find_writing_minority(const struct nemesis *nemesis);

#endif

/* The state of the nemesis. schedule.c and ends.c decide when a step is played, step/ says what
 * it does, network.c keeps the partitions and faults, and nemesis.c observes the results. */
#ifndef SEVER_CHAOS_NEMESIS_INTERNAL_H
#define SEVER_CHAOS_NEMESIS_INTERNAL_H

#include "chaos/nemesis/nemesis.h"
#include "chaos/nemesis/quorum_loss.h"
#include "chaos/nemesis/select.h"

#define NEMESIS_LATE_NS UINT64_C(100000000) /* A delay of this length is never tolerated. */

/* A partition or fault is staged, becomes active with the next commit, and ends the same way. */
struct nemesis_rule {
    struct cluster_rule rule;
    size_t record;
    enum { RULE_STAGED, RULE_ACTIVE, RULE_ENDING } stage;
};

struct nemesis_node {
    struct restart_count restarts; /* A step that starts the node resets this. */
    size_t process_record;         /* the last step that killed, paused, resumed or restarted it */
    bool unconfirmed;              /* That step is not complete yet. */
    size_t previous_record;        /* the process_record before the latest signal */
    bool was_starting;             /* It had not responded yet when a step last stopped it. */
    bool is_paused;                /* A step has paused it. */
    uint64_t signalled_ns;
    uint64_t child_killed_ns;  /* when a step last killed one of its child processes, or 0 */
    size_t replacement_record; /* the last step that replaced its pod */
    enum cluster_replacement replacement;
    size_t clock_record;
    struct clock_shift clock;
    enum disk_fault_kind disk; /* the lasting fault that the step of disk_record has set */
    size_t disk_record;
    size_t cpu_record;
    bool is_slow;        /* The step of cpu_record has slowed it. */
    bool had_disk_error; /* An earlier fault has failed an operation since the node's last start. */
    bool had_disk_error_at_signal;
    bool is_damaged;      /* One of its files was corrupted or truncated. */
    uint64_t minority_ns; /* when it was last known to be without a majority */
    uint64_t cut_off_ns;  /* the same, but only during a partition */
    uint64_t restart_ns;  /* when the restart policy last started it, or will start it */
    uint64_t loop_ns;     /* the first of its consecutive restarts without a fault, or 0 */
    uint64_t stable_ns;   /* If it runs until then, it is not in a restart loop. */
    struct quorum_loss quorum;
};

/* A step that sends requests has one for each of its nodes. */
struct nemesis_request {
    size_t record, subject;
    uint64_t deadline_ns; /* This is 0 once the request is closed. */
    uint64_t retry_ns;
    uint64_t snapshot_index; /* the subject's snapshot index before the request */
    int asked;               /* the node whose reply is awaited, or SELECT_NO_LEADER */
    bool was_accepted;
    char outcome[200]; /* the result of the last attempt */
};

struct nemesis_membership {
    struct cluster_membership committed;
    struct cluster_membership reports[EXPERIMENT_NODES_MAX]; /* each node's latest report */
    struct nemesis_request requests[CLUSTER_REQUESTS_MAX];
    size_t slot_count; /* the number of request slots that have ever been used */
    uint64_t calm_ns;  /* when the roles that the last change caused have surely been reported */
    bool is_changing;  /* A pending add, remove or transfer is treated as a fault. */
    uint64_t next_look_ns;
};

struct nemesis_takeover {
    size_t awaited; /* the number of records that have successors */
    uint64_t
        followed_ns; /* The origin includes the present halt up to this time, unless it is 0. */
    uint64_t poll_ns;
    bool awaits_writes;       /* See writes.h. */
    bool is_halted_by_caller; /* See nemesis_halt. */
    uint64_t held_from_ns;    /* See nemesis_hold_steps. */
};

struct nemesis_writes {
    node_set latest;    /* This node has acknowledged the write that was sent last. */
    uint64_t latest_ns; /* when that write was sent */
    unsigned changes;   /* how often `latest` has changed before the first step */
    uint64_t poll_ns;
    size_t open_count; /* the number of records in the state WRITES_AWAITED */
};

struct nemesis {
    struct nemesis_setup setup;
    const struct cluster_operations *cluster;
    void *context; /* the cluster's context */

    struct nemesis_record *records; /* The first `played` of them keep their indexes. */
    size_t record_count, played;
    size_t completed;            /* All records before this one are done. */
    size_t step_count;           /* the number of steps, excluding automatic ones */
    uint64_t origin_ns;          /* Time 0 of the timeline, which moves when a step is late. */
    struct select_memory memory; /* what the experiment's own steps selected */
    struct select_memory external_memory;
    size_t external_count;
    uint64_t adopted_ns; /* Unless this is 0, others made the change that is being played then. */
    char (*recorded_names)[RULESET_NAME_MAX]; /* whom each node stands in for (roles.h) */
    struct generator *generator;              /* the random nemesis, or NULL */
    struct triggers *triggers;                /* NULL unless the experiment has any */
    struct nemesis_membership *membership;    /* NULL unless the experiment describes it */
    size_t command_count;                     /* the number of commands that are still running */
    size_t replacement_count;                 /* the number of steps that wait for new pods */
    node_set replacing;                       /* the nodes whose pods are being replaced */
    struct nemesis_takeover takeover;
    struct nemesis_writes writes;

    struct nemesis_rule *rules;
    size_t rule_count;
    struct nemesis_node nodes[RULESET_NODES_MAX];
    node_set aimed; /* A step waits for a disk operation of these nodes. */
    struct periods_state state;
    size_t process_faults; /* the number of nodes in `held`, summed over all records */
    uint8_t side[RULESET_NODES_MAX];
    node_set minority; /* These nodes have no majority among the nodes that fully run. */

    struct nemesis_exit *exits;
    size_t exit_count;
    struct periods periods;
    uint64_t next_proof_ns, next_nodes_ns;
    bool is_starting; /* The cluster has not been ready yet (startup.h). */
    bool finished;    /* The periods are complete. */
};

static inline uint64_t nemesis_now(const struct nemesis *nemesis)
{
    return nemesis->cluster->now(nemesis->context);
}

/* ---- schedule.c and ends.c ------------------------------------------------------------------- */

/* Puts a record in its place among the unplayed ones, and returns its index. An automatic end comes
 * before the other steps of its instant. This invalidates all pointers to records. */
size_t nemesis_enqueue(struct nemesis *nemesis, struct nemesis_record record);
/* Returns whether the timeline has reached this time, and no earlier step can still postpone it. */
bool nemesis_is_due(const struct nemesis *nemesis, uint64_t at_ns);
/* Takes a record out of the queue without playing its step, and returns its new index. */
size_t nemesis_take(struct nemesis *nemesis, size_t index);
/* Plays an external step ahead of the queue, and returns the index of its record. */
size_t nemesis_begin_now(struct nemesis *nemesis, struct nemesis_record record, int leader);
/* Plays a step after nemesis_finish, and waits until its commands have ended. */
[[nodiscard]]
int nemesis_play_final_step(struct nemesis *nemesis, struct nemesis_record record,
                            struct error *error);
/* Returns an automatic end for the fault of a record. The second function enqueues one, and returns
 * its index. */
struct nemesis_record nemesis_make_end(const struct nemesis *nemesis, size_t fault, uint64_t at_ns);
size_t nemesis_plan_end(struct nemesis *nemesis, size_t fault, uint64_t at_ns);
/* Limits an automatic end to what is left of its fault. Returns false if nothing is left. */
bool nemesis_update_end(const struct nemesis *nemesis, struct nemesis_record *end);
/* Finds an unplayed step that has to overtake the queue now. If one will have to before *next_ns,
 * it lowers that time. */
bool nemesis_find_overdue_end(struct nemesis *nemesis, size_t *index, uint64_t *next_ns);

/* ---- external.c ------------------------------------------------------------------------------ */

/* Returns the record of an external step that is due now. */
struct nemesis_record external_make_record(struct nemesis *nemesis, struct experiment_step *step);
/* Records that an external step has failed, and withdraws what it has begun. */
void external_refuse(struct nemesis *nemesis, size_t index, const struct error *error);
/* Returns the node's fault of the other side that the record's step would end or replace, or NULL.
 * The step has to wait until that fault is over. */
const struct nemesis_record *external_find_conflict(const struct nemesis *nemesis,
                                                    const struct nemesis_record *record,
                                                    size_t node);
/* A step ends only the faults of its own side: that of the experiment, or the external one. */
static inline bool nemesis_may_end(const struct nemesis *nemesis, size_t fault, bool is_external)
{
    return nemesis->records[fault].is_external == is_external;
}

/* ---- step/play.c, step/process.c and step/clock.c -------------------------------------------- */

/* Returns whether the step is a power loss that has to wait for something to lose. */
bool nemesis_awaits_data(const struct nemesis *nemesis, const struct nemesis_record *record,
                         node_set nodes);
/* Returns the node that claims to lead in the highest term, or SELECT_NO_LEADER. */
int nemesis_find_leader(const struct nemesis *nemesis);
int nemesis_find_leader_among(const struct nemesis *nemesis, node_set among);
/* Works like nemesis_find_leader, but this node wins a tie if the cluster had a single leader
 * before the faults. */
int nemesis_find_leader_preferring(const struct nemesis *nemesis, size_t node);
/* Works like nemesis_preview, but says why the nodes of any step cannot be selected. */
[[nodiscard]]
int nemesis_select(const struct nemesis *nemesis, const struct nemesis_record *record, int leader,
                   node_set *nodes, struct error *error);
/* Returns the nodes whose processes or clocks a step would act on now. The result is 0 if it acts
 * on none, or if its nodes can't be selected. */
node_set nemesis_preview(const struct nemesis *nemesis, const struct nemesis_record *record,
                         int leader);
/* Returns false if the step sends a signal that the node can't get in its present state. */
bool nemesis_accepts(const struct nemesis *nemesis, const struct experiment_step *step,
                     size_t node);
/* Plays the step of a record. A change of the network is only staged, and signals are only sent. */
[[nodiscard]]
int nemesis_act(struct nemesis *nemesis, size_t record, int leader, struct error *error);
/* Returns 0 once the signals of a record have taken effect, and -EAGAIN until then. */
[[nodiscard]]
int nemesis_confirm(struct nemesis *nemesis, size_t record, struct error *error);
/* Records a node's new clock rule. An earlier clock step that it interrupts becomes unproved. */
void nemesis_note_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule);

/* ---- step/command.c -------------------------------------------------------------------------- */

/* Records the commands that have ended. If `last` is set, unfinished ones count as failed. */
void nemesis_poll_commands(struct nemesis *nemesis, bool last);
/* Returns whether a check is still running. The timeline does not end before it has a result. */
bool nemesis_is_checking(const struct nemesis *nemesis);

/* ---- step/cpu.c ------------------------------------------------------------------------------ */

/* Settles the proof of a slow node and restores its speed. It does nothing for any other node. */
[[nodiscard]]
int nemesis_restore_cpu(struct nemesis *nemesis, size_t node, struct error *error);

/* ---- step/disk.c ----------------------------------------------------------------------------- */

/* Replaces the lasting disk fault of a node for the step of a record. */
[[nodiscard]]
int nemesis_set_disk(struct nemesis *nemesis, size_t record, size_t node,
                     const struct disk_fault *fault, struct error *error);
/* Proves the steps whose damaged files have been read. If `last` is set, the others fail. */
void nemesis_poll_damage(struct nemesis *nemesis, bool last);
/* Settles the proof of the node's lasting disk fault, if it has one, and forgets the fault. */
void nemesis_settle_disk(struct nemesis *nemesis, size_t node);
/* Returns whether an injected error or damaged file gives the node a good reason to exit. */
bool nemesis_disk_has_failed(const struct nemesis *nemesis, size_t node);

/* ---- step/membership.c ----------------------------------------------------------------------- */

void nemesis_begin_membership(struct nemesis *nemesis);
/* Polls the membership and retries open requests when due. If `last` is set, it closes them all. */
[[nodiscard]]
int nemesis_follow_membership(struct nemesis *nemesis, bool last, struct error *error);

/* ---- step/pod.c ------------------------------------------------------------------------------ */

/* Records the nodes that have lost their pod or got a new one. */
[[nodiscard]]
int nemesis_follow_replacements(struct nemesis *nemesis, struct error *error);

/* ---- takeover.c ------------------------------------------------------------------------------ */

/* Notes which nodes could take over. Call it just before a step with `until` acts. */
void takeover_expect(struct nemesis *nemesis, struct nemesis_record *record, int leader);
/* Returns whether the timeline stands still, so that no step may begin. */
bool takeover_halts(const struct nemesis *nemesis);
/* Sets one of the flags in nemesis->takeover that halt the timeline. */
void takeover_set_halt(struct nemesis *nemesis, bool *cause, bool halts);
/* Begins, continues or ends a halt, and lowers *next_ns to the time of the next poll. */
void takeover_follow(struct nemesis *nemesis, uint64_t *next_ns);

/* ---- startup.c ------------------------------------------------------------------------------- */

/* Returns whether the step has to wait until the cluster is ready. */
bool nemesis_awaits_readiness(const struct nemesis *nemesis, const struct nemesis_record *record);
/* Returns whether the step needs the processes of a node that has never been started. */
bool nemesis_awaits_launch(const struct nemesis *nemesis, const struct experiment_step *step,
                           node_set nodes);

/* ---- network.c ------------------------------------------------------------------------------- */

/* Stages an empty rule with the name of the record's step. The caller fills it in. */
struct cluster_rule *nemesis_stage_rule(struct nemesis *nemesis, size_t record);
/* Settles the proofs of the partitions or faults with this name ("" for all), and stages their
 * removal. `end` is the record of the step that ends them, or NULL at the end of the run. */
[[nodiscard]]
int nemesis_stage_end(struct nemesis *nemesis, const struct nemesis_record *end, bool partitions,
                      const char *name, struct error *error);
/* Withdraws the rule that a record has staged. */
void nemesis_unstage(struct nemesis *nemesis, size_t record);
/* Looks for the effect of a rule. With `last`, a rule without one becomes unproved. */
[[nodiscard]]
int nemesis_measure(struct nemesis *nemesis, struct nemesis_rule *rule, bool last,
                    struct error *error);
/* Applies everything that is staged as one change of the network. */
[[nodiscard]]
int nemesis_commit(struct nemesis *nemesis, struct error *error);
/* Looks for the effect of each active rule that has shown none so far. */
[[nodiscard]]
int nemesis_look_for_proof(struct nemesis *nemesis, struct error *error);
/* Derives the cut links and the number of faults in nemesis->state from the active rules. */
void nemesis_derive_cuts(struct nemesis *nemesis);

/* ---- step/one_process.c ---------------------------------------------------------------------- */

/* Forgets the faults of single processes that a step ends on this node, or all of them if `step` is
 * NULL. Returns their number. */
size_t nemesis_release_processes(struct nemesis *nemesis, size_t node,
                                 const struct experiment_step *step);
/* Returns the nodes that have a killed or paused process. */
node_set nemesis_find_incomplete_nodes(const struct nemesis *nemesis);

/* ---- restarts.c ------------------------------------------------------------------------------ */

enum nemesis_restart { RESTART_NONE, RESTART_PLANNED, RESTART_GIVEN_UP };

/* Plans the restart of a node that has exited, if the restart policy asks for one. */
enum nemesis_restart nemesis_apply_policy(struct nemesis *nemesis, const struct cluster_exit *exit);
/* Updates the state of a node that the policy is starting again. */
void nemesis_follow_policy(struct nemesis *nemesis, size_t node);

/* ---- nemesis.c ------------------------------------------------------------------------------- */

void nemesis_free_record(struct nemesis_record *record);
/* Notices exits, restarted nodes and the effects of faults. */
[[nodiscard]]
int nemesis_observe(struct nemesis *nemesis, struct error *error);
/* Records a stall if it is much later than expected. Call it only after something that does not
 * depend on the nodes, so that a slow cluster can't pass for an overloaded machine. */
void nemesis_note_stall(struct nemesis *nemesis, uint64_t expected_ns);
/* Records that a restarted node responds again. */
void nemesis_note_response(struct nemesis *nemesis, size_t node);
void nemesis_note_exits(struct nemesis *nemesis);
/* Returns the first exit that was not allowed, or NULL. */
const struct nemesis_exit *nemesis_find_crash(const struct nemesis *nemesis);
bool nemesis_responds(const struct nemesis *nemesis, size_t node);
/* Begins a new period with nemesis->state. */
void nemesis_state_changed(struct nemesis *nemesis, uint64_t at_ns);
void nemesis_set_proof(struct nemesis *nemesis, size_t record, enum nemesis_proof proof,
                       const char *evidence);
void nemesis_note_effect(const struct nemesis *nemesis, size_t node, const char *evidence);
/* Sets the proof, and adds the evidence of one node to that of the step's other nodes. */
void nemesis_add_evidence(struct nemesis *nemesis, size_t record, enum nemesis_proof proof,
                          const char *evidence);

#endif

/* The state of the nemesis. schedule.c decides when a step is played, actions.c says what it does,
 * network.c keeps the partitions and faults, and nemesis.c observes the results. */
#ifndef SEVER_CHAOS_NEMESIS_INTERNAL_H
#define SEVER_CHAOS_NEMESIS_INTERNAL_H

#include "chaos/nemesis/nemesis.h"
#include "chaos/nemesis/select.h"

/* A partition or fault is staged, becomes active with the next commit, and ends the same way. */
struct nemesis_rule {
    struct cluster_rule rule;
    size_t record;
    enum { RULE_STAGED, RULE_ACTIVE, RULE_ENDING } stage;
};

struct nemesis_node {
    size_t process_record; /* the last step that killed, paused, resumed or restarted it */
    bool unconfirmed;      /* That step is not complete yet. */
    uint64_t signalled_ns;
    size_t clock_record;
    struct clock_shift clock;
    uint64_t minority_ns; /* when it was last known to be without a majority */
};

struct nemesis {
    struct nemesis_setup setup;
    const struct cluster_operations *cluster;
    void *context; /* of the cluster */

    struct nemesis_record *records; /* The first `played` of them keep their indexes. */
    size_t record_count, played;
    uint64_t origin_ns; /* Time 0 of the timeline, which moves when a step is late. */
    struct select_memory memory;
    size_t command_count; /* of the commands that are still running */

    struct nemesis_rule *rules;
    size_t rule_count;
    struct nemesis_node nodes[EXPERIMENT_NODES_MAX];
    struct periods_state state;
    uint8_t side[EXPERIMENT_NODES_MAX];

    struct nemesis_exit *exits;
    size_t exit_count;
    struct periods periods;
    uint64_t next_proof_ns, next_clocks_ns;
    bool finished; /* The periods are complete. */
};

static inline uint64_t nemesis_now(const struct nemesis *nemesis)
{
    return nemesis->cluster->now(nemesis->context);
}

/* ---- actions.c ------------------------------------------------------------------------------- */

/* Returns the node that claims to lead in the highest term, or SELECT_NO_LEADER. */
int nemesis_find_leader(const struct nemesis *nemesis);
/* Plays the step of a record. A change of the network is only staged, and signals are only sent. */
int nemesis_act(struct nemesis *nemesis, size_t record, int leader, struct error *error);
/* Returns 0 once the signals of a record have taken effect, and -EAGAIN until then. */
int nemesis_confirm(struct nemesis *nemesis, size_t record, struct error *error);
/* Notes a node's new clock rule. A clock step that this cuts short loses its proof. */
void nemesis_note_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule);

/* ---- commands.c ------------------------------------------------------------------------------ */

/* Starts the command of a `run` step on the record's nodes, or on the host. */
int nemesis_start_commands(struct nemesis *nemesis, size_t record, int leader, struct error *error);
/* Notes the commands that have ended. At the `last` look, those that have not count as failed. */
void nemesis_poll_commands(struct nemesis *nemesis, bool last);

/* ---- network.c ------------------------------------------------------------------------------- */

/* Stages an empty rule with the name of the record's step. The caller fills it in. */
struct cluster_rule *nemesis_stage_rule(struct nemesis *nemesis, size_t record);
/* Settles the proofs of the partitions or faults with this name ("" for all), and stages their
 * removal. */
int nemesis_stage_end(struct nemesis *nemesis, bool partitions, const char *name,
                      struct error *error);
/* Applies everything that is staged as one change of the network. */
int nemesis_commit(struct nemesis *nemesis, struct error *error);
/* Looks for the effect of each active rule that has shown none so far. */
int nemesis_look_for_proof(struct nemesis *nemesis, struct error *error);
/* Derives the cut links and the number of faults in nemesis->state from the active rules. */
void nemesis_derive_cuts(struct nemesis *nemesis);

/* ---- nemesis.c ------------------------------------------------------------------------------- */

/* Notices exits, restarted nodes and the effects of faults. */
int nemesis_observe(struct nemesis *nemesis, struct error *error);
void nemesis_note_exits(struct nemesis *nemesis);
/* Begins a new period with nemesis->state. */
void nemesis_state_changed(struct nemesis *nemesis, uint64_t at_ns);
void nemesis_set_proof(struct nemesis *nemesis, size_t record, enum nemesis_proof proof,
                       const char *evidence);
/* Sets the proof, and adds the evidence of one node to that of the step's other nodes. */
void nemesis_add_evidence(struct nemesis *nemesis, size_t record, enum nemesis_proof proof,
                          const char *evidence);

#endif

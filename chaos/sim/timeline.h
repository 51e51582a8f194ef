/* What the files of the timeline share. */
#ifndef SEVER_CHAOS_SIM_TIMELINE_H
#define SEVER_CHAOS_SIM_TIMELINE_H

#include "chaos/nemesis/proof.h"
#include "chaos/nemesis/select.h"
#include "chaos/sim/world.h"

struct sim_active { /* a partition or fault in force */
    bool cuts;
    char name[RULESET_FAULT_NAME_MAX];
    size_t record;            /* of the step that set it */
    struct proof_link *links; /* of a partition */
    size_t *at;               /* the number of each in the network */
    size_t link_count;
    struct ruleset_link link; /* of a fault */
    size_t fault_count;       /* more than 1 if the link has the end `rest` */
    uint64_t touched;         /* by faults that were in its place before */
};

struct sim_timeline {
    struct periods_state state;
    struct sim_active *actives;
    size_t active_count;
    size_t restart_record[EXPERIMENT_NODES_MAX];
    size_t clock_record[EXPERIMENT_NODES_MAX];
    struct select_last last;
    uint8_t side[EXPERIMENT_NODES_MAX];
    uint64_t minority_ns[EXPERIMENT_NODES_MAX]; /* when it was last known to be on such a side */
    uint64_t next_proof_ns;
    bool finished; /* the periods are complete */
};

/* Plays step number `index` now, filling its record. */
int sim_step_play(struct sim_world *world, size_t index, struct error *error);
/* Before the node's clock gets the rule `next`: one that is cut short by it loses its proof. */
void sim_end_clock(struct sim_world *world, size_t node, const struct clock_rule *next);
/* What is in force has changed: a new period begins. */
void sim_state_changed(struct sim_world *world);
void sim_set_proof(struct sim_world *world, size_t record, enum nemesis_proof proof,
                   const char *evidence);
/* As nemesis_look_for_proof: of all that has no sign yet; or, as the last look, of what ends. */
void sim_look_for_proof(struct sim_world *world);
void sim_look_last(struct sim_world *world, bool cuts, const char *name);
/* Returns how many packets the faults of one step have affected so far. */
uint64_t sim_count_touched(struct sim_world *world, const struct sim_active *active);
/* Ends what matches (name "": all of this kind). -ENOENT when there is no such thing. */
int sim_end_active(struct sim_world *world, bool cuts, const char *name, struct error *error);
/* Takes note of the nodes that have ended by themselves. */
void sim_note_exits(struct sim_world *world);

#endif

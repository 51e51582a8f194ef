/* What the files of this folder share. */
#ifndef SEVER_CHAOS_PLAYER_NEMESIS_INTERNAL_H
#define SEVER_CHAOS_PLAYER_NEMESIS_INTERNAL_H

#include "chaos/nemesis/select.h"
#include "chaos/player/nemesis.h"
#include "chaos/player/proof_read.h"

enum active_kind { ACTIVE_PARTITION, ACTIVE_FAULT };

/* A partition or fault in force. */
struct active {
    enum active_kind kind;
    char name[RULESET_NAME_MAX];
    size_t record;            /* index of the step that set it */
    struct proof_link *links; /* of a partition */
    size_t link_count;
    size_t fault_count; /* more than 1 if a fault's link has the end `rest` */
};

struct nemesis {
    struct nemesis_setup setup;
    struct nemesis_record *records;
    size_t record_count;
    struct nemesis_exit *exits;
    size_t exit_count;
    struct active *actives;
    size_t active_count;
    struct periods periods;
    struct periods_state state;
    size_t restart_record[EXPERIMENT_NODES_MAX];
    size_t clock_record[EXPERIMENT_NODES_MAX];
    struct clock_shift clocks[EXPERIMENT_NODES_MAX]; /* since a monotonic time */
    struct select_last last;
    uint64_t next_proof_ns;
    uint64_t next_bypass_ns;
    uint64_t next_clocks_ns;
    uint8_t side[EXPERIMENT_NODES_MAX];
    uint64_t minority_ns[EXPERIMENT_NODES_MAX]; /* when it was last known to be on such a side */
    bool was_faulty;                            /* the network, at the last cluster_check_hold */
    bool finished;                              /* the periods are complete */
    struct nemesis_log logs[EXPERIMENT_NODES_MAX];
};

/* Plays step number `index` now, filling its record. */
int nemesis_run_step(struct nemesis *nemesis, size_t index, struct error *error);
/* The node's clock has this rule from now on; one that is cut short by it loses its proof. */
void nemesis_note_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule);
/* Begins a new period at at_ns with nemesis->state. */
void nemesis_state_changed(struct nemesis *nemesis, uint64_t at_ns);
/* Looks for a sign of effect of everything in force that has none yet; final: of everything that
 * matches (NULL: all), as the last look before it ends, and what has none is then unproved. */
int nemesis_look_for_proof(struct nemesis *nemesis, bool final, enum active_kind kind,
                           const char *name, struct error *error);
/* Takes note of the nodes that have ended by themselves since the last time. */
void nemesis_note_exits(struct nemesis *nemesis);
/* Takes note of the logs that have another length than the last time. */
void nemesis_note_logs(struct nemesis *nemesis);
void nemesis_free_logs(struct nemesis *nemesis);
/* Forgets what matches (name "": all of this kind), after severd did. */
void nemesis_forget(struct nemesis *nemesis, enum active_kind kind, const char *name,
                    uint64_t at_ns);
void nemesis_set_proof(struct nemesis *nemesis, size_t record, enum nemesis_proof proof,
                       const char *evidence);

#endif

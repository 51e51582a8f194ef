/* How the nemesis plays each action. The players are defined in the files of their families. */
#ifndef SEVER_CHAOS_NEMESIS_STEP_PLAY_H
#define SEVER_CHAOS_NEMESIS_STEP_PLAY_H

#include "chaos/nemesis/internal.h"

/* One step while it is played. */
struct play {
    struct nemesis *nemesis;
    size_t index;
    struct nemesis_record *record;
    const struct experiment_step *step;
    struct select_view view;
    struct selection selection;
    struct text description;
};

struct step_player {
    /* Returns whether the cluster has the functions that the step needs. NULL means always. */
    bool (*is_supported)(const struct nemesis *nemesis);
    /* Appends what precedes the nodes in the step's description. NULL means the step's key. */
    void (*introduce)(const struct experiment_step *step, struct text *out);
    /* Acts on the selected nodes, and may append details to the description. */
    int (*play)(struct play *play, struct error *error);
    /* Returns -EAGAIN until the step is complete. Only a step that waits for something other than
 * signals needs this function. */
    int (*confirm)(struct nemesis *nemesis, size_t record);
    /* Returns whether the node has a fault that this action ends, and sets *record to the record
     * that began it. Every action that ends faults of nodes needs this function. */
    bool (*find_fault)(const struct nemesis *nemesis, size_t node, size_t *record);
};

#define STEP_PLAYER_NAME(NAME, name) step_player_##name
extern const struct step_player STEP_TYPE_LIST(STEP_PLAYER_NAME);

const struct step_player *nemesis_player_of(enum experiment_action action);

/* These functions serve more than one family. */
bool nemesis_has_network(const struct nemesis *nemesis);
/* Lets the seed aim the step if it is a power loss that leaves its exact moment open. */
void nemesis_draw_aim(const struct play *play, struct random_stream *stream, struct disk_aim *aim);
/* Lets a step with `during` begin to wait. */
void nemesis_begin_aim(struct play *play);
/* Returns true when the wait is over. The caller must then inject the fault. */
bool nemesis_follow_aim(struct nemesis *nemesis, struct nemesis_record *record);
/* Adds to a node's evidence. Returns false if the step required an operation that never came. */
bool nemesis_describe_aim(const struct nemesis_record *record, size_t node, struct text *evidence);
/* Injects the fault of a `disk` step on all its nodes. */
[[nodiscard]]
int nemesis_change_disks(struct nemesis *nemesis, size_t record, struct error *error);
[[nodiscard]]
int nemesis_send_signal(struct play *play, struct error *error);
/* Plays a step that has a `process`. Sets *whole to the nodes that need a restart instead. */
[[nodiscard]]
int nemesis_signal_process(struct play *play, node_set *whole, struct error *error);
[[nodiscard]]
int nemesis_set_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule,
                      struct error *error);

#endif

/* A halfway fault interrupts work that has begun. On a fast network, a request is done within a
 * millisecond, so a plain crash rarely meets one. These schedules first disturb the links, so that
 * work piles up in its middle, and only then stop a node. `sever try` aims them by the map of the
 * cluster, and the random nemesis varies them.
 *
 * A schedule has *victims*, which it stops, and *partners*, which are at the other ends of the
 * disturbed links. Its stages become ordinary steps with a common `series`. */
#ifndef SEVER_CHAOS_NEMESIS_HALFWAY_H
#define SEVER_CHAOS_NEMESIS_HALFWAY_H

#include "chaos/experiment/node_set.h"
#include "chaos/experiment/step/step.h"

enum halfway_fault {
    HALFWAY_END,
    HALFWAY_SLOW_LINKS,   /* Both directions get the delay of the round. */
    HALFWAY_LOSE_PACKETS, /* Every link loses a quarter of its packets. */
    HALFWAY_LOSE_REPLIES, /* A reset takes the place of whatever the victims send. */
    HALFWAY_HOLD_REPLIES, /* What the partners send gets the delay of the round. */
    HALFWAY_KILL,
    HALFWAY_POWER_OFF,
    HALFWAY_ISOLATE,
    HALFWAY_PAUSE, /* Its length is that of the setting. */
};

enum {
    HALFWAY_STAGES_MAX = 9,
    HALFWAY_ROUNDS_MAX = 3,
    HALFWAY_STEPS_MAX = HALFWAY_STAGES_MAX * HALFWAY_ROUNDS_MAX
};

struct halfway_stage {
    enum halfway_fault fault;
    unsigned at_ms, for_ms;
};

struct halfway_schedule {
    bool hits_all;   /* All nodes are victims. */
    unsigned rounds; /* The stages are played this often. */
    unsigned delays_ms[HALFWAY_ROUNDS_MAX];
    struct halfway_stage stages[HALFWAY_STAGES_MAX + 1];
};

enum halfway_kind {
    HALFWAY_CRASH,
    HALFWAY_CRASH_ALL,
    HALFWAY_LOST_REPLIES,
    HALFWAY_FREEZE,
    HALFWAY_UNPLUG,
    HALFWAY_POWER_LOSS,
    HALFWAY_HEAVY_LOSS,
    HALFWAY_SCHEDULES,
};
extern const struct halfway_schedule halfway_schedules[HALFWAY_SCHEDULES];

bool halfway_has_stage(const struct halfway_schedule *schedule, enum halfway_fault fault);
/* Returns the time from the beginning of the first stage to the end of the last. */
uint64_t halfway_find_length_ns(const struct halfway_schedule *schedule, uint64_t pause_ns);

struct halfway_setting {
    const char *names[EXPERIMENT_NODES_MAX]; /* The sets below have indexes into these. */
    node_set victims, partners;              /* Without partners, the clients take their place. */
    bool follows_leader; /* The only victim stands for the node that leads at the beginning. */
    bool omits_kill;     /* The victims have to keep running. */
    uint64_t at_ns, pause_ns;
    unsigned series; /* This must differ from that of the previous schedule in the timeline. */
};

/* Makes the steps, which the caller frees with experiment_free_step, and returns their number. */
size_t halfway_make_steps(const struct halfway_schedule *schedule,
                          const struct halfway_setting *setting,
                          struct experiment_step steps[HALFWAY_STEPS_MAX]);

#endif

/* A compound fault is a series of adjoining faults, so the cluster cannot repair what one has done
 * before the next begins. `sever try` plays each schedule once, and the random nemesis varies them.
 *
 * Theory of operation
 *
 * A schedule has three actors, of which A leads at first. Each stage hits one of them, and lasts
 * until the other two have acknowledged some writes (writes.h). If two stages in a row hit
 * different actors, only the third has all writes, so only that one can win the election. Every
 * schedule ends in that way, and reads the data back from the actor that it has harmed. If nothing
 * shows who leads, two such stages first make A the leader.
 *
 * A larger cluster has two groups of partners, which fill each stage up to the largest minority in
 * turn. The stages become ordinary steps, whose key `leader` gives the actors' parts to the right
 * nodes (roles.h). */
#ifndef SEVER_CHAOS_NEMESIS_COMPOUND_H
#define SEVER_CHAOS_NEMESIS_COMPOUND_H

#include "chaos/experiment/node_set.h"
#include "chaos/experiment/step/step.h"

enum compound_actor { ACTOR_NONE, ACTOR_A, ACTOR_B, ACTOR_C };

enum compound_fault {
    STAGE_ISOLATE,
    STAGE_MUTE, /* Packets to the actor are delayed, and then its own are dropped. */
    STAGE_PAUSE,
    STAGE_KILL,
    STAGE_TEAR, /* The actor loses power while it syncs a file. */
};

enum compound_extra { /* This brief fault comes at the beginning of a stage. */
                      EXTRA_NONE,
                      EXTRA_RESTART_A,
                      EXTRA_RESTART_REST,
                      EXTRA_POWER_LOSS, /* It hits the majority that the previous stage has spared. */
};

enum {
    COMPOUND_READ_BACK = 0,
    COMPOUND_STAGES_MAX = 10,
    COMPOUND_STEPS_MAX = 2 * COMPOUND_STAGES_MAX + 2
};

struct compound_stage {
    enum compound_fault fault;
    enum compound_actor actor; /* ACTOR_NONE ends the schedule. */
    unsigned writes;           /* a number, or COMPOUND_READ_BACK */
    enum compound_actor
        leader; /* Whichever node has won the election plays this part from now on. */
    enum compound_extra extra;
};

struct compound_schedule {
    unsigned elections, restarts; /* These only serve to estimate its duration. */
    struct compound_stage stages[COMPOUND_STAGES_MAX + 1];
};
enum compound_kind {
    COMPOUND_STALE_FOLLOWER,
    COMPOUND_CHASE,
    COMPOUND_DIVERGENCE,
    COMPOUND_LONG_LAG,
    COMPOUND_STAGGERED_RESTART,
    COMPOUND_SLOW_REPLIES,
    COMPOUND_MAJORITY_POWER_LOSS, /* Those with a power loss are last. */
    COMPOUND_TORN_WRITES,
    COMPOUND_SCHEDULES,
};
extern const struct compound_schedule compound_schedules[COMPOUND_SCHEDULES];

/* Returns a bit for each enum nemesis_kind that the schedule needs besides partitions. */
unsigned compound_find_kinds(const struct compound_schedule *schedule);
unsigned compound_count_writes(const struct compound_schedule *schedule);

struct compound_setting {
    const char *voters[EXPERIMENT_NODES_MAX]; /* There are at least three. */
    size_t voter_count;
    size_t first; /* This voter plays A, and the next two play B and C. */
    uint64_t at_ns;
    uint64_t limit_ns; /* Each stage waits this long, and longer for many writes. */
    bool knows_leader, can_read_back;
    bool can_aim;     /* A power loss can wait for a sync, which it cannot in the simulator. */
    bool shares_disk; /* A power loss has to hit all nodes. */
};

/* Makes the steps, which the caller frees with experiment_free_step, and returns their number. It
 * advances `at_ns` to their end, and `first` to the voter that then leads. */
size_t compound_make_steps(const struct compound_schedule *schedule,
                           struct compound_setting *setting,
                           struct experiment_step steps[COMPOUND_STEPS_MAX]);

#endif

/* Describes the types of rows that the table of a try can have.
 *
 * To add a row, give it a constant below and an entry in row_types.c, and put its sentence into
 * chaos/doc/TRY.md. The planner, the scheduler, --only, --save and the search read that entry. */
#ifndef SEVER_CHAOS_TRY_PLAN_FAULT_H
#define SEVER_CHAOS_TRY_PLAN_FAULT_H

#include "chaos/nemesis/compound.h"
#include "chaos/nemesis/halfway.h"
#include "proxy/base/text.h"

/* A table has its rows in this order. */
enum try_fault : unsigned {
    TRY_ISOLATE,
    TRY_SLOW_NODE,
    TRY_SPLIT,
    TRY_ONE_WAY,
    TRY_SLOW_NETWORK,
    TRY_CLOCK,
    TRY_PAUSE,
    TRY_KILL,
    TRY_KILL_ALL,
    TRY_POWER,
    TRY_POWER_NODE,
    TRY_SCRIPTS,
    TRY_COMPOUND,
    TRY_STALE_FOLLOWER,
    TRY_CHASE,
    TRY_DIVERGENCE,
    TRY_LONG_LAG,
    TRY_STAGGERED_RESTART,
    TRY_SLOW_REPLIES,
    TRY_MAJORITY_POWER,
    TRY_TORN_WRITES,
    TRY_CRASH_HALFWAY,
    TRY_CRASH_ALL_HALFWAY,
    TRY_LOST_REPLIES,
    TRY_FREEZE_HALFWAY,
    TRY_UNPLUG_HALFWAY,
    TRY_POWER_HALFWAY,
    TRY_HEAVY_LOSS,
    TRY_FINAL_AUDIT,
    TRY_NO_FAULT,
    TRY_SEARCH,
    TRY_FAULTS,
};

/* Says which targets get a row of one type. */
enum row_targets : uint8_t {
    TARGETS_NONE, /* Only --only or a result adds such a row. */
    TARGETS_EACH_NODE,
    TARGETS_EACH_SERVICE, /* This is each node of an application. */
    TARGETS_MINORITY,
    TARGETS_ONE_NODE,   /* This is the leader, or else a voter. */
    TARGETS_LEASES,     /* In a thorough try, each group follows that one node. */
    TARGETS_EACH_GROUP, /* Each group always follows it. */
    TARGETS_ALL,
    TARGETS_SCRIPTED,  /* These are all nodes, if the other rows skip a script. */
    TARGETS_SCHEDULES, /* The row stands for those with TARGETS_CAST, until they are admitted. */
    TARGETS_CAST,      /* These are three or more voters of a store. */
    /* halfway.c explains the others. */
    TARGETS_CALLERS,
    TARGETS_CALLEES,
    TARGETS_AWAITING,
    TARGETS_PEERS,
    TARGETS_ALL_PEERS,
};

/* This is the worst that a fault does to a node. It can also show the findings of milder ones. */
enum row_harm : uint8_t { HARM_NONE, HARM_PAUSE, HARM_KILL, HARM_POWER_LOSS };

/* Only rows with the same setup can share a cluster. A power loss needs another file system, the
 * scripts another kind of restart, and heavy loss its readers. */
enum row_setup : uint8_t {
    SETUP_SIMPLE,
    SETUP_POWER,
    SETUP_POWER_NODE,
    SETUP_SCRIPTS,
    SETUP_COMPOUND,
    SETUP_HALFWAY,
    SETUP_POWER_HALFWAY,
    SETUP_READERS,
    ROW_SETUPS,
};

/* chaos/try/save.c describes these files. */
enum saved_test : uint8_t {
    SAVED_NOWHERE,
    SAVED_PARTITIONS,
    SAVED_DISTURBANCES,
    SAVED_SLOW_NODES,
    SAVED_KILL_ONE,
    SAVED_KILL_ALL,
    SAVED_POWER,
    SAVED_POWER_NODE,
    SAVED_SCRIPTS,
    SAVED_COMPOUND,
    SAVED_COMPOUND_POWER,
    SAVED_HALFWAY,
    SAVED_HALFWAY_POWER,
    SAVED_HEAVY_LOSS,
    SAVED_TESTS,
};

constexpr size_t ROW_STEPS_MAX = 2;

/* In a name or a step, @ stands for the row's target. Without one, a step hits all nodes. */
struct row_type {
    const char *name;       /* Scripts know the row by this name. */
    const char *plain_name; /* Unless this is NULL, it suits a system without a leader. */
    const char *file_name;
    const char *sentence; /* It says what the row does. */

    /* A row has simple steps that last for some seconds, or a schedule. Its cost follows. */
    const char *steps[ROW_STEPS_MAX];
    const struct compound_schedule *compound;
    const struct halfway_schedule *halfway;
    unsigned seconds;

    /* In a whole table, it has these needs (enum scheduler_need) of the simple row with this fault
     * and the same target. Otherwise it would only show the same defect again. */
    struct row_prerequisite {
        enum try_fault fault;
        unsigned needs;
    } prerequisite;

    unsigned voter; /* Without roles, it prefers this node, so that a table covers more of them. */
    enum row_targets targets;
    bool needs_second_node, needs_consensus;
    bool comes_first; /* A whole table begins with it. */

    enum row_harm harm;
    bool harms_all; /* No node keeps running. */
    bool is_partition, leaves_minority;
    enum row_setup setup;
    enum saved_test test;
    unsigned random_kinds; /* After its verdict, the search draws these of enum nemesis_kind. */
};
extern const struct row_type plan_row_types[TRY_FAULTS];

/* Appends the name by which scripts know a row, such as "kill redis". */
void plan_append_name(enum try_fault fault, const char *target, struct text *out);
/* Appends the name that suits a system without a leader. For an application, it is "redis down". */
void plan_append_plain_name(enum try_fault fault, const char *target, struct text *out);

/* Returns NULL unless the fault is a compound one. */
const struct compound_schedule *plan_find_schedule(enum try_fault fault);
/* Returns NULL unless the fault interrupts work halfway. */
const struct halfway_schedule *plan_find_halfway(enum try_fault fault);
/* Returns whether a finding of the first fault makes the same one likely for the second, as for two
 * partitions or two crashes. */
bool plan_are_alike(enum try_fault one, enum try_fault other);
bool plan_leaves_minority(enum try_fault fault);
bool plan_loses_power(enum try_fault fault);
bool plan_restarts_nodes(enum try_fault fault); /* This includes power losses. */
bool plan_stops_nodes(enum try_fault fault);    /* This also includes pauses. */
bool plan_hits_all_nodes(enum try_fault fault);

#endif

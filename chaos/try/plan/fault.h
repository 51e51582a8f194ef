/* Describes the kinds of rows that the table of a try can have. */
#ifndef SEVER_CHAOS_TRY_PLAN_FAULT_H
#define SEVER_CHAOS_TRY_PLAN_FAULT_H

#include "chaos/nemesis/compound.h"
#include "chaos/nemesis/halfway.h"
#include "proxy/base/text.h"

enum try_fault {
    TRY_ISOLATE,
    TRY_SPLIT,
    TRY_ONE_WAY,
    TRY_SLOW_NETWORK,
    TRY_CLOCK,
    TRY_PAUSE,
    TRY_KILL,
    TRY_KILL_ALL,
    TRY_POWER,
    TRY_POWER_NODE, /* Only --only adds this row. */
    TRY_SCRIPTS,   /* All nodes are killed, and restart through the scripts that other rows skip. */
    TRY_SLOW_NODE, /* Only an application gets this row by default. */
    TRY_COMPOUND,  /* This row stands for the next ones, until the table shows whether they fit. */
    TRY_FIRST_SCHEDULE,
    TRY_FIRST_POWER_SCHEDULE = TRY_FIRST_SCHEDULE + COMPOUND_FIRST_POWER_LOSS,
    TRY_LAST_SCHEDULE = TRY_FIRST_SCHEDULE + COMPOUND_SCHEDULES - 1,
    TRY_FIRST_HALFWAY, /* These have the order of enum halfway_kind. */
    TRY_CRASH_ALL_HALFWAY = TRY_FIRST_HALFWAY + HALFWAY_CRASH_ALL,
    TRY_FREEZE_HALFWAY = TRY_FIRST_HALFWAY + HALFWAY_FREEZE,
    TRY_UNPLUG_HALFWAY = TRY_FIRST_HALFWAY + HALFWAY_UNPLUG,
    TRY_POWER_HALFWAY = TRY_FIRST_HALFWAY + HALFWAY_POWER_LOSS,
    TRY_HEAVY_LOSS = TRY_FIRST_HALFWAY + HALFWAY_HEAVY_LOSS,
    TRY_LAST_HALFWAY = TRY_FIRST_HALFWAY + HALFWAY_SCHEDULES - 1,
    TRY_FINAL_AUDIT, /* This row has what a run has found after its last fault had ended well. */
    TRY_NO_FAULT,    /* This row has a loss that needs no fault. */
    TRY_SEARCH,      /* This row has the result of --time. */
    TRY_FAULTS,
};

/* Returns a word for the fault that can be a file's name. */
const char *plan_fault_name(enum try_fault fault);
/* Appends the name by which scripts know a row, such as "kill redis". */
void plan_append_name(enum try_fault fault, const char *target, struct text *out);
/* Appends the name that suits a system without a leader. For an application, it is "redis down". */
void plan_append_plain_name(enum try_fault fault, const char *target, struct text *out);

/* Returns NULL unless the fault is a compound one. */
const struct compound_schedule *plan_find_schedule(enum try_fault fault);
/* Returns NULL unless the fault interrupts work halfway. */
const struct halfway_schedule *plan_find_halfway(enum try_fault fault);
/* Returns the simple fault in which a halfway one ends. Any other fault is its own counterpart. */
enum try_fault plan_find_counterpart(enum try_fault fault);
/* Returns whether a finding of the first fault makes the same one likely for the second, as for two
 * partitions or two crashes. */
bool plan_are_alike(enum try_fault one, enum try_fault other);
bool plan_leaves_minority(enum try_fault fault);
bool plan_loses_power(enum try_fault fault);
bool plan_restarts_nodes(enum try_fault fault); /* This includes power losses. */
bool plan_stops_nodes(enum try_fault fault);    /* This also includes pauses. */
bool plan_hits_all_nodes(enum try_fault fault);

#endif

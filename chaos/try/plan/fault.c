#include <string.h>

#include "chaos/try/plan/internal.h"

/* ---- names ----------------------------------------------------------------------------------- */

void plan_append_pattern(const char *pattern, const char *target, struct text *out)
{
    const char *mark = strchr(pattern, '@');
    if (mark)
        text_append(out, "%.*s%s%s", (int)(mark - pattern), pattern, target, mark + 1);
    else
        text_append(out, "%s", pattern);
}

void plan_append_name(enum try_fault fault, const char *target, struct text *out)
{
    plan_append_pattern(plan_row_types[fault].name, target, out);
}

void plan_append_plain_name(enum try_fault fault, const char *target, struct text *out)
{
    const struct row_type *type = &plan_row_types[fault];
    plan_append_pattern(type->plain_name ?: type->name, target, out);
}

/* ---- properties ------------------------------------------------------------------------------ */

const struct compound_schedule *plan_find_schedule(enum try_fault fault)
{
    return plan_row_types[fault].compound;
}

const struct halfway_schedule *plan_find_halfway(enum try_fault fault)
{
    return plan_row_types[fault].halfway;
}

/* A halfway row ends in the simple fault that is its prerequisite. */
bool plan_are_alike(enum try_fault one, enum try_fault other)
{
    if (plan_find_schedule(one) || plan_find_schedule(other))
        return plan_find_schedule(one) && plan_find_schedule(other);
    if (plan_find_halfway(other) && !plan_find_halfway(one))
        other = plan_row_types[other].prerequisite.fault;
    else if (plan_find_halfway(one) || plan_find_halfway(other))
        return one == other;
    if (plan_row_types[one].is_partition)
        return plan_row_types[other].is_partition;
    return plan_restarts_nodes(one) ? plan_restarts_nodes(other) : one == other;
}

bool plan_leaves_minority(enum try_fault fault)
{
    return plan_row_types[fault].leaves_minority;
}

bool plan_loses_power(enum try_fault fault)
{
    return plan_row_types[fault].harm == HARM_POWER_LOSS;
}

bool plan_restarts_nodes(enum try_fault fault)
{
    return plan_row_types[fault].harm >= HARM_KILL;
}

bool plan_stops_nodes(enum try_fault fault)
{
    return plan_row_types[fault].harm >= HARM_PAUSE;
}

bool plan_hits_all_nodes(enum try_fault fault)
{
    return plan_row_types[fault].harms_all;
}

bool plan_is_outage(enum try_fault fault)
{
    return plan_row_types[fault].steps[0] && plan_stops_nodes(fault) && !plan_hits_all_nodes(fault);
}

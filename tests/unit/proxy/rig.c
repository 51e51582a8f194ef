#include "tests/unit/proxy/rig.h"

void rig_turn_for(struct rig *rig, uint64_t duration_ns)
{
    uint64_t end_ns = monotonic_now_ns() + duration_ns;
    /* At least four turns run, even on a busy machine. */
    for (int i = 0; i < 4 || monotonic_now_ns() < end_ns; i++)
        rig_turn(rig);
}

struct fault_plan *rig_compile(struct ruleset *ruleset, const struct fault_plan *previous,
                               struct fault_states *states)
{
    struct fault_plan *plan = NULL;
    struct error error = {0};
    ruleset->version++;
    if (ruleset_check(ruleset, &error) || fault_plan_create(ruleset, previous, &plan, &error))
        fail_msg("%s %s", error.place, error.message);
    fault_states_take(states, plan, monotonic_now_ns());
    return plan;
}

void rig_add_cut(struct ruleset *ruleset, const char *name, bool up, bool down)
{
    struct ruleset_partition partition = {0};
    snprintf(partition.name, sizeof(partition.name), "%s", name);
    if (up)
        ruleset_partition_add_link(&partition, "a", "b");
    if (down)
        ruleset_partition_add_link(&partition, "b", "a");
    ruleset_add_partition(ruleset, &partition);
    ruleset_partition_free(&partition);
}

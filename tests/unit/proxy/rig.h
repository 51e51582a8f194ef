/* Provides what the test rigs of all data planes share. Each plane's rig.h includes this, and
 * defines struct rig and rig_turn, which runs one turn of its loops and waits at most a
 * millisecond. */
#ifndef SEVER_TESTS_PROXY_RIG_H
#define SEVER_TESTS_PROXY_RIG_H

#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/states.h"

#define RIG_TIMEOUT_NS (20 * NS_PER_S)

struct rig;
static inline void rig_turn(struct rig *rig);

#define await(rig, condition)                                                                      \
    do {                                                                                           \
        uint64_t await_deadline = monotonic_now_ns() + RIG_TIMEOUT_NS;                             \
        while (!(condition)) {                                                                     \
            if (monotonic_now_ns() > await_deadline)                                               \
                fail_msg("timed out waiting for: %s", #condition);                                 \
            rig_turn(rig);                                                                         \
        }                                                                                          \
    } while (0)

static inline void rig_turn_for(struct rig *rig, uint64_t duration_ns)
{
    uint64_t end_ns = monotonic_now_ns() + duration_ns;
    /* At least four turns run, even on a busy machine. */
    for (int i = 0; i < 4 || monotonic_now_ns() < end_ns; i++)
        rig_turn(rig);
}

/* Compiles the next version of the ruleset, and updates the fault states for it. */
static inline struct fault_plan *
rig_compile(struct ruleset *ruleset, const struct fault_plan *previous, struct fault_states *states)
{
    struct fault_plan *plan = NULL;
    struct error error = {0};
    ruleset->version++;
    if (ruleset_check(ruleset, &error) || fault_plan_create(ruleset, previous, &plan, &error))
        fail_msg("%s %s", error.place, error.message);
    fault_states_take(states, plan, monotonic_now_ns());
    return plan;
}

/* Cuts a -> b (up), b -> a (down), or both. */
static inline void rig_add_cut(struct ruleset *ruleset, const char *name, bool up, bool down)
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

#endif

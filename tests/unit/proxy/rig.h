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
void rig_turn(struct rig *rig);

#define await(rig, condition)                                                                      \
    do {                                                                                           \
        uint64_t await_deadline = monotonic_now_ns() + RIG_TIMEOUT_NS;                             \
        while (!(condition)) {                                                                     \
            if (monotonic_now_ns() > await_deadline)                                               \
                fail_msg("timed out waiting for: %s", #condition);                                 \
            rig_turn(rig);                                                                         \
        }                                                                                          \
    } while (0)

void rig_turn_for(struct rig *rig, uint64_t duration_ns);

/* Compiles the next version of the ruleset, and updates the fault states for it. */
struct fault_plan *rig_compile(struct ruleset *ruleset, const struct fault_plan *previous,
                               struct fault_states *states);

/* Cuts a -> b (up), b -> a (down), or both. */
void rig_add_cut(struct ruleset *ruleset, const char *name, bool up, bool down);

#endif

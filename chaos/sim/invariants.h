/* The invariants of a simulated system are properties of its nodes' inner state. They are checked
 * as the nodes run, and they show a defect where it first acts, which may be long before a client
 * could notice it. Each system checks its own: see raft_invariants.c and apkv.c. */
#ifndef SEVER_CHAOS_SIM_INVARIANTS_H
#define SEVER_CHAOS_SIM_INVARIANTS_H

#include <stdbool.h>

#include "chaos/check/invariants.h"
#include "chaos/sim/events.h"
#include "proxy/fault/ruleset.h"

struct sim_invariants {
    bool checking; /* The experiment asks for them, and none has been violated yet. */
    struct check_invariants *found;
    const struct sim_events *events;
    const char (*nodes)[RULESET_NAME_MAX];
    void *shared; /* The system keeps here what it knows about the whole cluster. */
};

/* Records the first violation as "PROPERTY: NODE ...", where the format gives the rest. */
void sim_violate(struct sim_invariants *invariants, const char *property, size_t node,
                 const char *format, ...) __attribute__((format(printf, 4, 5)));

enum { SIM_ASSERTION_MAX = 160 };

/* Calls a node's code. If an assertion in examples/ fails, this abandons the call, describes the
 * assertion and returns false. In WebAssembly a failed assertion ends the whole simulation. */
bool sim_guard(void (*call)(void *argument), void *argument, char assertion[SIM_ASSERTION_MAX]);

#endif

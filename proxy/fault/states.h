/* Stores what faults remember across connections, in one table by slot that all workers share.
 *
 * The control thread resets a slot that is reassigned to another fault, before it publishes the
 * plan (fault_states_take). Workers count connections in the slot atomically, because a spread
 * route runs on several. The slot also holds the clock of a shared rate, which only the route's
 * single worker uses. */
#ifndef SEVER_FAULT_STATES_H
#define SEVER_FAULT_STATES_H

#include <stdatomic.h>
#include <stdint.h>

#include "proxy/fault/plan.h"
#include "proxy/fault/requests.h"
#include "proxy/fault/ruleset.h"

/* The virtual clock of a rate (stage/rate.c). */
struct fault_rate_clock {
    uint64_t filled_ns;                /* when the bucket will be full again */
    uint64_t remainder;                /* a fraction of a nanosecond beyond it, in 1/bytes_per_s */
    uint64_t bytes_per_s, burst_bytes; /* the parameters that the other members assume */
    uint64_t stopped_ns;               /* the time at which the rate became 0 */
};

/* Several flows share this rate, but they all run on one worker. */
struct fault_shared_rate {
    uint32_t generation; /* the generation of the fault that owns the clock */
    struct fault_rate_clock clock;
};

struct fault_state {
    _Atomic uint64_t since_ns;         /* the monotonic time at which the fault was set */
    _Atomic uint64_t since_version;    /* the version of the plan that set it */
    _Atomic uint32_t connections;      /* the number of new connections that it has seen */
    _Atomic uint32_t owner;            /* the connection, counted from 1, that `once` chose, or 0 */
    _Atomic uint64_t requests;         /* the requests that a fault with from_now has counted */
    struct fault_shared_rate rates[2]; /* upstream, downstream */
};

struct fault_states {
    uint32_t generation[RULESET_FAULTS_MAX]; /* control thread only */
    struct fault_state by_slot[RULESET_FAULTS_MAX];
    struct fault_requests *requests; /* This is borrowed. If it is NULL, nothing is recorded. */
    bool is_recording;               /* The latest plan has a record fault (control thread only). */
};

/* Resets the slots of the faults that are new in `plan`. A fault keeps its state if only its
 * parameters change. now_ns is monotonic. The control thread calls this just before it publishes
 * the plan, once nothing can fail any more. */
void fault_states_take(struct fault_states *states, const struct fault_plan *plan, uint64_t now_ns);

#endif

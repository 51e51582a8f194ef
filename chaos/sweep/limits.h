/* Decides how long a sweep waits for a recovery, and how its final tests share their time. It reads
 * no clock. */
#ifndef SEVER_CHAOS_SWEEP_LIMITS_H
#define SEVER_CHAOS_SWEEP_LIMITS_H

#include "chaos/sweep/result.h"
#include "proxy/base/monotonic.h"

#define SWEEP_FINAL_NS (12 * NS_PER_S)    /* Without --strict, the final tests share this time. */
#define SWEEP_RECOVERY_NS (90 * NS_PER_S) /* This outlasts common circuit breakers and backoffs. */
#define SWEEP_SUSPICION_NS (3 * NS_PER_S) /* After this time, a baseline is worth its cost. */

enum sweep_wait {
    /* The server has had one point's fault. Users choose their --deadline with that in mind. */
    SWEEP_WAIT_AT_POINT,
    /* Sever has added faults or runs, which may open a circuit breaker, so --deadline does not
     * shorten the wait. */
    SWEEP_WAIT_IN_FULL,
};

/* Returns how long the command may keep failing before that is a finding. */
uint64_t sweep_find_recovery_ns(const struct sweep_result *result, enum sweep_wait wait);
/* Returns how long it may keep failing in a final test before a new server provides a baseline.
 * `slowest_ns` is the longest recovery so far. */
uint64_t sweep_find_suspicion_ns(const struct sweep_result *result, uint64_t slowest_ns);

/* The final tests have these stages, in this order. */
enum sweep_stage {
    SWEEP_STAGE_SERIES,   /* The command must succeed many times in a row. */
    SWEEP_STAGE_LEAK,     /* The faults of the points are repeated. */
    SWEEP_STAGE_POLLERS,  /* Background requests get faults. */
    SWEEP_STAGE_RESET,    /* All connections are reset, and subscribers are awaited. */
    SWEEP_STAGE_RECOVERY, /* The command must work again, and pollers are awaited. */
};
enum { SWEEP_STAGES = SWEEP_STAGE_RECOVERY + 1 };

/* A stage that ends early leaves its time to the next. An end of 0 means that there is no limit. */
struct sweep_schedule {
    uint64_t ends_ns[SWEEP_STAGES];
};

/* Divides SWEEP_FINAL_NS so that one run, which takes `run_ns`, is left for the last stage. */
struct sweep_schedule sweep_schedule_plan(uint64_t now_ns, uint64_t run_ns, bool has_background);
/* Returns whether work that lasts until this time fits into the stage. */
bool sweep_schedule_allows(const struct sweep_schedule *schedule, enum sweep_stage stage,
                           uint64_t until_ns);
/* Postpones the later stages if this one has overrun, but by no more than `failing_ns`, which is
 * the time that it has spent on a failing command. */
void sweep_schedule_end_stage(struct sweep_schedule *schedule, enum sweep_stage stage,
                              uint64_t now_ns, uint64_t failing_ns);

#endif

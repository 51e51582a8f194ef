#include "chaos/sweep/limits.h"

#include <sys/param.h>

uint64_t sweep_find_recovery_ns(const struct sweep_result *result, enum sweep_wait wait)
{
    uint64_t deadline_ns = result->timeouts_ns[SWEEP_COMMAND];
    if (result->options->recovery_ns)
        return result->options->recovery_ns;
    /* Once a server is known not to recover, the remaining points need not wait as long. */
    if (sweep_count(result).of[SWEEP_NO_RECOVERY])
        return deadline_ns;
    if (wait == SWEEP_WAIT_AT_POINT && result->options->timeout_ns)
        return deadline_ns;
    return MAX(deadline_ns, SWEEP_RECOVERY_NS);
}

uint64_t sweep_find_suspicion_ns(const struct sweep_result *result, uint64_t slowest_ns)
{
    if (result->options->is_strict) {
        uint64_t point_ns = sweep_find_recovery_ns(result, SWEEP_WAIT_AT_POINT);
        return MIN(point_ns, SWEEP_SUSPICION_NS);
    }
    uint64_t full_ns = sweep_find_recovery_ns(result, SWEEP_WAIT_IN_FULL);
    uint64_t plausible_ns = MAX(SWEEP_FINAL_NS, 2 * slowest_ns);
    return MIN(full_ns, plausible_ns);
}

struct sweep_schedule sweep_schedule_plan(uint64_t now_ns, uint64_t run_ns, bool has_background)
{
    /* A poller with an interval of two seconds has time to meet its fault, and to return. */
    const uint64_t ends_percent[SWEEP_STAGE_RECOVERY] = {
        [SWEEP_STAGE_SERIES] = 30,
        [SWEEP_STAGE_LEAK] = has_background ? 58 : 85,
        [SWEEP_STAGE_POLLERS] = has_background ? 77 : 85,
        [SWEEP_STAGE_RESET] = 90,
    };
    uint64_t last_run_ns = SWEEP_FINAL_NS - MIN(run_ns, SWEEP_FINAL_NS);
    struct sweep_schedule schedule = {.ends_ns[SWEEP_STAGE_RECOVERY] = now_ns + SWEEP_FINAL_NS};
    for (size_t i = 0; i < SWEEP_STAGE_RECOVERY; i++)
        schedule.ends_ns[i] = now_ns + MIN(SWEEP_FINAL_NS / 100 * ends_percent[i], last_run_ns);
    return schedule;
}

bool sweep_schedule_allows(const struct sweep_schedule *schedule, enum sweep_stage stage,
                           uint64_t until_ns)
{
    return !schedule->ends_ns[stage] || until_ns <= schedule->ends_ns[stage];
}

void sweep_schedule_end_stage(struct sweep_schedule *schedule, enum sweep_stage stage,
                              uint64_t now_ns, uint64_t failing_ns)
{
    if (sweep_schedule_allows(schedule, stage, now_ns))
        return;
    uint64_t delay_ns = MIN(now_ns - schedule->ends_ns[stage], failing_ns);
    for (size_t i = (size_t)stage + 1; i < SWEEP_STAGES; i++)
        schedule->ends_ns[i] += delay_ns;
}

#include "chaos/check/liveness/rollout.h"

#include "chaos/check/liveness/progress.h"

static bool has_enough_nodes(const struct check_timeline *timeline,
                             const struct check_period *period)
{
    node_set voters = check_find_voters(period->membership, timeline->node_count);
    size_t up = node_set_count(voters & period->alive);
    size_t down = node_set_count(voters & ~period->alive);
    bool is_half_of_pair = up == 1 && down == 1;
    return up > down || is_half_of_pair;
}

struct rollout rollout_find(const struct check_timeline *timeline, size_t first, bool allows_stops)
{
    const struct progress_faults faults = progress_find_faults(timeline);
    struct rollout rollout = {.begin_ns = timeline->periods[first].end_ns};
    node_set restarted = 0;
    for (size_t i = first; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (!has_enough_nodes(timeline, period))
            break;
        if (!progress_is_quiet(&faults, period)) {
            if (i + 1 == timeline->count)
                break;
            node_set down = ~(period->alive | period->restarting);
            node_set starting = down & period[1].restarting;
            bool is_stop = allows_stops && period->only_nodes && starting;
            bool is_step = is_stop || period->planned != CHECK_UNPLANNED;
            if (!is_step || starting & restarted)
                break;
            restarted |= starting;
            if (rollout.steps++ > 0)
                rollout.stopped_ns += period->end_ns - period->begin_ns;
        } else if (rollout.steps == 0) {
            break;
        }
        rollout.end_ns = period->end_ns;
    }
    return rollout;
}

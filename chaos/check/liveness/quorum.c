#include "chaos/check/liveness/quorum.h"

#include <string.h>

#include "chaos/experiment/expect/type.h"

static void remove_from_minority(struct check_period *period, node_set nodes)
{
    period->minority &= ~nodes;
    period->cut_off &= ~nodes;
    for (; nodes; nodes &= nodes - 1)
        period->side[node_set_first(nodes)] = CHECK_SIDE_NONE;
}

bool quorum_assume_shrinking(const struct experiment_expectation *expectation,
                             struct check_timeline *timeline)
{
    bool has_changed = false;
    if (!expectation_is_about_minority(expectation))
        return false;
    for (size_t i = 0; i < timeline->count; i++) {
        struct check_period *period = &timeline->periods[i];
        has_changed |= period->minority_by_stops != 0;
        remove_from_minority(period, period->minority_by_stops);
    }
    return has_changed;
}

bool quorum_keep_only_partitions(const struct experiment_expectation *expectation,
                                 struct check_timeline *timeline)
{
    bool has_changed = false;
    for (size_t i = 0; i < timeline->count; i++) {
        struct check_period *period = &timeline->periods[i];
        node_set inferred = period->minority_by_loss;
        if (period->has_only_losses) {
            period->partitioned = false;
            period->cut_off = period->unreachable = 0;
            memset(period->side, CHECK_SIDE_NONE, sizeof(period->side));
            has_changed = true;
        }
        if (!period->partitioned && expectation_is_about_minority(expectation))
            inferred = period->minority;
        has_changed |= inferred != 0;
        remove_from_minority(period, inferred);
    }
    return has_changed;
}

static bool has_voter_down(const struct check_period *period, size_t node_count)
{
    for (size_t node = 0; node < node_count; node++)
        if (period->membership[node] == CHECK_MEMBER && !node_set_has(period->alive, node))
            return true;
    return false;
}

void quorum_add_survivors(struct check_timeline *timeline)
{
    for (size_t i = 0; i < timeline->count; i++) {
        struct check_period *period = &timeline->periods[i];
        if (period->partitioned || !period->faulty || !has_voter_down(period, timeline->node_count))
            continue;
        for (node_set left = period->majority; left; left &= left - 1)
            period->side[node_set_first(left)] = CHECK_SIDE_MAJORITY;
    }
}

/* Finds the windows in which a cluster must make progress, and matches stalls to failures. */
#include "chaos/check/liveness/progress.h"

#include <string.h>

#include "proxy/base/sorted.h"

enum { OVERLOAD_STALLS = 3, OVERLOAD_PERCENT = 4 };
/* Short stalls are not recorded, so the nodes may have lost this many times the recorded time. The
 * stalls within OVERLOAD_MARGIN_S of a delay count for it. */
enum { OVERLOAD_FACTOR = 4, OVERLOAD_MARGIN_S = 10 };
/* A delay is negligible if it exceeds neither this time nor this share of the deadline. */
enum { NEGLIGIBLE_DELAY_MS = 10, NEGLIGIBLE_DELAY_PERCENT = 1 };

static bool has_only_lasting_faults(const struct progress_faults *faults,
                                    const struct check_period *period)
{
    return faults->lasting && period->only_initial && period->initial_faults <= faults->lasting;
}

bool progress_has_fault(const struct progress_faults *faults, const struct check_period *period)
{
    return period->faulty && (period->restarting || !has_only_lasting_faults(faults, period));
}

bool progress_is_quiet(const struct progress_faults *faults, const struct check_period *period)
{
    return !period->faulty || period->only_restarting || has_only_lasting_faults(faults, period);
}

static struct progress_faults find_faults(const struct check_timeline *timeline, unsigned lasting)
{
    struct progress_faults faults = {.lasting = lasting};
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (!progress_has_fault(&faults, period))
            continue;
        if (!faults.exist)
            faults.begin_ns = period->begin_ns;
        faults.end_ns = period->end_ns;
        faults.exist = true;
    }
    return faults;
}

struct progress_faults progress_find_all_faults(const struct check_timeline *timeline)
{
    return find_faults(timeline, 0);
}

struct progress_faults progress_find_faults(const struct check_timeline *timeline)
{
    struct progress_faults faults = find_faults(
        timeline, timeline->count ? timeline->periods[timeline->count - 1].initial_faults : 0);
    return faults.exist ? faults : progress_find_all_faults(timeline);
}

static bool must_survivors_serve(const struct check_timeline *timeline, node_set lost)
{
    const struct check_baseline *baseline = &timeline->audit->baseline;
    const uint8_t *membership = timeline->periods[timeline->count - 1].membership;
    node_set voters = check_find_voters(membership, timeline->node_count);
    if (lost & ~baseline->replaceable || !(voters & ~lost))
        return false;
    if (check_side_of_group(~lost, membership, timeline->node_count) == CHECK_SIDE_MAJORITY)
        return true;
    return timeline->assumes_takeover ||
           (node_set_count(voters) == 2 && baseline->survivor_must_serve);
}

node_set progress_find_lost(const struct check_timeline *timeline)
{
    if (!timeline->audit || !timeline->count)
        return 0;
    const struct check_period *last = &timeline->periods[timeline->count - 1];
    node_set lost = 0, exited = 0;
    for (size_t node = 0; node < timeline->node_count; node++) {
        node_set_put(&lost, node, last->membership[node] != CHECK_NO_MEMBER);
        node_set_put(&exited, node, last->exit[node] != CHECK_EXIT_NONE);
    }
    lost &= ~(last->alive | last->restarting);
    if (!last->only_nodes || lost & exited)
        return 0;
    return must_survivors_serve(timeline, lost) ? lost : 0;
}

/* If nodes are lost for good, the faults are over once nothing but that loss remains. */
static bool has_only_final_losses(const struct check_period *period,
                                  const struct check_period *last)
{
    bool has_same_nodes = (period->alive | period->restarting) == (last->alive | last->restarting);
    return has_same_nodes && period->only_nodes && period->initial_faults <= last->initial_faults;
}

uint64_t progress_last_heal_ns(const struct check_timeline *timeline)
{
    struct progress_faults faults = progress_find_faults(timeline);
    node_set lost = progress_find_lost(timeline);
    for (size_t i = timeline->count; i-- > 0;) {
        const struct check_period *period = &timeline->periods[i];
        const struct check_period *last = &timeline->periods[timeline->count - 1];
        bool is_healed =
            lost ? has_only_final_losses(period, last) : progress_is_quiet(&faults, period);
        if (!is_healed)
            return period == last ? HISTORY_NEVER : period->end_ns;
    }
    return 0;
}

static uint64_t find_effect_ns(const struct check_fault *fault, uint64_t within_ns)
{
    if (fault->delay_ns && fault->delay_ns <= NEGLIGIBLE_DELAY_MS * NS_PER_MS &&
        fault->delay_ns <= within_ns / 100 * NEGLIGIBLE_DELAY_PERCENT)
        return HISTORY_NEVER;
    return fault->idle_ns > fault->begin_ns ? fault->idle_ns : fault->begin_ns;
}

/* Random faults and those from severctl are not in the timeline's list, and count as harmful. */
uint64_t progress_find_harm_ns(const struct check_timeline *timeline,
                               const struct check_period *first, uint64_t within_ns)
{
    const struct progress_faults faults = progress_find_faults(timeline);
    const struct check_period *before = first - 1, *end = timeline->periods + timeline->count;
    uint64_t harm_ns = HISTORY_NEVER;
    for (const struct check_period *period = first; period < end && period->begin_ns < harm_ns;
         period++) {
        bool is_explained = progress_is_quiet(&faults, period);
        for (size_t i = 0; i < timeline->fault_count; i++) {
            const struct check_fault *fault = &timeline->faults[i];
            if (fault->begin_ns < before->begin_ns || fault->begin_ns >= period->end_ns ||
                fault->end_ns <= period->begin_ns)
                continue;
            uint64_t effect_ns = find_effect_ns(fault, within_ns);
            harm_ns = effect_ns < harm_ns ? effect_ns : harm_ns;
            is_explained = true;
        }
        if (!is_explained ||
            (period->alive | period->restarting) != (before->alive | before->restarting))
            return period->begin_ns < harm_ns ? period->begin_ns : harm_ns;
    }
    return harm_ns;
}

static bool has_only_delays(const struct check_timeline *timeline,
                            const struct check_period *period)
{
    bool has_delay = false;
    for (size_t i = 0; i < timeline->fault_count; i++) {
        const struct check_fault *fault = &timeline->faults[i];
        bool is_active = fault->begin_ns < period->end_ns && fault->end_ns > period->begin_ns;
        if (is_active && !fault->delay_ns)
            return false;
        has_delay |= is_active;
    }
    return has_delay;
}

uint64_t progress_add_calm_time(const struct check_timeline *timeline, uint64_t from_ns,
                                uint64_t length_ns)
{
    const struct progress_faults faults = progress_find_faults(timeline);
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        uint64_t begin_ns = period->begin_ns > from_ns ? period->begin_ns : from_ns;
        if (period->end_ns <= from_ns ||
            !(progress_is_quiet(&faults, period) || has_only_delays(timeline, period)))
            continue;
        if (begin_ns + length_ns <= period->end_ns)
            return begin_ns + length_ns;
        length_ns -= period->end_ns - begin_ns;
    }
    return HISTORY_NEVER;
}

bool progress_is_in_majority(const struct check_period *period, size_t node)
{
    return period->undisturbed && node_set_has(period->majority, node) &&
           check_belongs(period->membership[node]);
}

bool progress_is_member(const struct check_timeline *timeline, size_t node, uint64_t from_ns,
                        uint64_t until_ns)
{
    const struct check_period *periods = timeline->periods;
    size_t first = SORTED_SEARCH(at, 0, timeline->count, periods[at].end_ns <= from_ns);
    for (size_t i = first; i < timeline->count && periods[i].begin_ns <= until_ns; i++)
        if (!check_belongs(periods[i].membership[node]))
            return false;
    return true;
}

static bool have_same_majority(const struct check_period *a, const struct check_period *b)
{
    return a->majority == b->majority && a->undisturbed == b->undisturbed &&
           a->delay_ns == b->delay_ns &&
           memcmp(a->membership, b->membership, sizeof(a->membership)) == 0;
}

bool progress_next_majority(const struct check_timeline *timeline, struct progress_window *window)
{
    while (window->next < timeline->count) {
        window->first = &timeline->periods[window->next];
        window->begin_ns = window->first->begin_ns;
        while (window->next < timeline->count &&
               have_same_majority(window->first, &timeline->periods[window->next]))
            window->end_ns = timeline->periods[window->next++].end_ns;
        if (window->first->undisturbed || window->first->delay_ns)
            return true;
    }
    return false;
}

bool progress_window_covers(const struct check_timeline *timeline, size_t node, bool minority,
                            uint64_t from_ns, uint64_t until_ns)
{
    const struct check_period *periods = timeline->periods;
    size_t first = SORTED_SEARCH(at, 0, timeline->count, periods[at].end_ns <= from_ns);
    for (size_t i = first; i < timeline->count && periods[i].begin_ns <= until_ns; i++) {
        const struct check_period *period = &periods[i];
        bool is_calm_minority =
            !period->degraded && node_set_has(period->alive & period->minority, node);
        bool is_steady_majority =
            progress_is_in_majority(period, node) && have_same_majority(&periods[first], period);
        if (!(minority ? is_calm_minority : is_steady_majority))
            return false;
    }
    return first < timeline->count;
}

/* ---- stalls ---------------------------------------------------------------------------------- */

uint64_t progress_stalled_ns(const struct check_timeline *timeline, uint64_t from_ns,
                             uint64_t until_ns)
{
    uint64_t stalled_ns = 0;
    for (size_t i = 0; i < timeline->stall_count; i++) {
        const struct check_stall *stall = &timeline->stalls[i];
        uint64_t begin_ns = stall->begin_ns > from_ns ? stall->begin_ns : from_ns;
        uint64_t end_ns = stall->end_ns < until_ns ? stall->end_ns : until_ns;
        stalled_ns += end_ns > begin_ns ? end_ns - begin_ns : 0;
    }
    return stalled_ns;
}

/* Repeated stalls show that the machine was overloaded between them too. The nodes then suffer many
 * delays that are each too short to be recorded. */
static bool was_overloaded_throughout(const struct check_timeline *timeline)
{
    if (timeline->stall_count < OVERLOAD_STALLS || timeline->count == 0)
        return false;
    uint64_t run_ns = timeline->periods[timeline->count - 1].end_ns - timeline->periods[0].begin_ns;
    return progress_stalled_ns(timeline, 0, UINT64_MAX) >= run_ns / 100 * OVERLOAD_PERCENT;
}

/* Returns the longest delay that overload can have caused during the interval. */
static uint64_t find_lost_time_ns(const struct check_timeline *timeline, uint64_t from_ns,
                                  uint64_t until_ns)
{
    uint64_t margin_ns = OVERLOAD_MARGIN_S * NS_PER_S;
    from_ns = from_ns > margin_ns ? from_ns - margin_ns : 0;
    return OVERLOAD_FACTOR * progress_stalled_ns(timeline, from_ns, until_ns + margin_ns);
}

/* Returns whether the cluster never had its whole deadline before, between or after the stalls. */
static bool was_always_interrupted(const struct check_timeline *timeline, uint64_t from_ns,
                                   uint64_t until_ns, uint64_t within_ns)
{
    for (size_t i = 0; i < timeline->stall_count && timeline->stalls[i].begin_ns < until_ns; i++) {
        if (timeline->stalls[i].begin_ns > from_ns + within_ns)
            return false;
        if (timeline->stalls[i].end_ns > from_ns)
            from_ns = timeline->stalls[i].end_ns;
    }
    return until_ns <= from_ns + within_ns;
}

bool progress_stalls_explain(const struct checker *checker, uint64_t from_ns, uint64_t until_ns)
{
    const struct check_timeline *timeline = checker->timeline;
    uint64_t within_ns = checker->expectation->within_ns;
    if (!checker->excuses_stalls || until_ns == HISTORY_NEVER)
        return false;
    uint64_t delayed_ns = from_ns + within_ns + find_lost_time_ns(timeline, from_ns, until_ns);
    if (until_ns <= delayed_ns && was_overloaded_throughout(timeline))
        return true;
    /* A stall may spoil one attempt, such as an election, so that the deadline begins again. */
    bool fits_second_attempt = until_ns <= delayed_ns + within_ns;
    bool is_significant = progress_stalled_ns(timeline, from_ns, until_ns) > within_ns / 10;
    return fits_second_attempt && is_significant &&
           was_always_interrupted(timeline, from_ns, until_ns, within_ns);
}

bool progress_meets_stall(const struct checker *checker, uint64_t from_ns, uint64_t until_ns)
{
    from_ns = from_ns > PROGRESS_SETTLING_NS ? from_ns - PROGRESS_SETTLING_NS : 0;
    return checker->excuses_stalls && progress_stalled_ns(checker->timeline, from_ns, until_ns) > 0;
}

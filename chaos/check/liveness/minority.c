/* The stays without a majority, and the expectation "minority stops within DURATION". */
#include "chaos/check/liveness/minority.h"

#include <string.h>

#include "chaos/check/liveness/progress.h"

/* What one period means for a node's stay without a majority. */
enum standing {
    STANDING_OUTSIDE, /* The node has a majority, or the expectation ignores this period. */
    STANDING_RUNNING, /* It runs without a majority. Only this begins a stay. */
    STANDING_EXITED,  /* It has exited by itself, which continues a stay. */
    STANDING_STOPPED, /* A step has killed or paused it. */
};

static enum standing find_standing(const struct checker *checker, const struct check_period *period,
                                   size_t node, bool outlasts_stops)
{
    const struct experiment_expectation *expectation = checker->expectation;
    bool runs = node_set_has(period->alive, node);
    bool is_relevant = period->partitioned || expectation_is_about_minority(expectation);
    if (!is_relevant || !node_set_has(period->minority, node))
        return STANDING_OUTSIDE;
    bool needs_window = expectation_type_of(expectation->kind)->needs_window == EXPECTATION_YES;
    bool needs_calm =
        fault_policy_of(expectation)->faults_overlap && (outlasts_stops || needs_window);
    bool is_disturbed = period->degraded || (outlasts_stops && !runs);
    if (needs_calm && is_disturbed)
        return STANDING_OUTSIDE;
    if (runs)
        return STANDING_RUNNING;
    return period->exit[node] == CHECK_EXIT_NONE ? STANDING_STOPPED : STANDING_EXITED;
}

static bool find_stay(const struct checker *checker, size_t node, bool outlasts_stops,
                      struct minority_stay *stay)
{
    const struct check_timeline *timeline = checker->timeline;
    size_t at = stay->last ? (size_t)(stay->last - timeline->periods) + 1 : 0;
    for (stay->first = NULL; at < timeline->count; at++) {
        const struct check_period *period = &timeline->periods[at];
        enum standing standing = find_standing(checker, period, node, outlasts_stops);
        if (!stay->first && standing != STANDING_RUNNING)
            continue;
        if (standing == STANDING_STOPPED && outlasts_stops)
            continue;
        if (standing == STANDING_STOPPED || standing == STANDING_OUTSIDE)
            break;
        const struct check_period *first = stay->first ?: period;
        *stay = (struct minority_stay){first, period, first->begin_ns, period->end_ns};
    }
    return stay->first != NULL;
}

bool minority_next_stay(const struct checker *checker, size_t node, struct minority_stay *stay)
{
    return find_stay(checker, node, true, stay);
}

bool minority_next_deadline(const struct checker *checker, size_t node, struct minority_stay *stay)
{
    return find_stay(checker, node, false, stay);
}

/* The nemesis allows a shutdown without a new fault only if the node has not served again. */
bool minority_is_draining(const struct check_timeline *timeline, const struct check_period *period,
                          size_t node)
{
    for (period++; period < timeline->periods + timeline->count; period++) {
        if (!period->only_nodes)
            return false;
        for (node_set gone = period[-1].alive & ~period->alive; gone; gone &= gone - 1)
            if (period->exit[node_set_first(gone)] != CHECK_EXIT_SHUTDOWN)
                return false;
        if (period->exit[node] == CHECK_EXIT_SHUTDOWN)
            return true;
    }
    return false;
}

struct minority {
    size_t splits;       /* times that a node found itself on a side without majority */
    size_t tested;       /* operations begun there later than allowed */
    size_t violations;   /* of these, the ones that succeeded before the heal */
    uint64_t stopped_ns; /* longest time from a split to the last success begun after it */
    const char *slowest; /* the node that took that long */
    uint64_t doubt_ns;   /* the timing uncertainty that leaves a split undecided */
};

/* Checks one node's time without a majority, from period `first` to end_ns. */
static void check_episode(struct checker *checker, size_t node, size_t first, uint64_t end_ns,
                          struct minority *minority)
{
    uint64_t doubt_ns = checker_doubt_ns(checker, first);
    uint64_t begin_ns = checker->timeline->periods[first].begin_ns - doubt_ns;
    uint64_t within_ns = checker->expectation->within_ns;
    const char *name = checker->timeline->nodes[node];
    minority->splits++;
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (operation->invoke_ns < begin_ns || operation->invoke_ns >= end_ns ||
            strcmp(operation->node, name) != 0)
            continue;
        uint64_t since_ns = operation->invoke_ns - begin_ns;
        bool late = since_ns > within_ns + doubt_ns;
        bool served = history_is_answered(operation) && operation->return_ns < end_ns;
        minority->tested += late;
        if (!served)
            continue;
        if (since_ns >= minority->stopped_ns) {
            minority->stopped_ns = since_ns;
            minority->slowest = name;
        }
        if (since_ns > within_ns)
            minority->doubt_ns = doubt_ns;
        if (late && !progress_stalls_explain(checker, begin_ns, operation->invoke_ns)) {
            minority->violations++;
            checker_add_example(checker, i);
        }
    }
}

void checker_minority_stops(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    double allowed = checker_seconds(checker->expectation->within_ns);
    struct minority minority = {0};
    for (size_t node = 0; node < timeline->node_count; node++) {
        for (struct minority_stay stay = {0}; minority_next_stay(checker, node, &stay);)
            check_episode(checker, node, (size_t)(stay.first - timeline->periods), stay.end_ns,
                          &minority);
    }
    if (minority.splits == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no node was ever on a side without a majority");
    else if (minority.violations > 0)
        checker_conclude(checker, CAUSE_VIOLATION,
                         "%zu operation%s succeeded without a majority more than %.3g s into the "
                         "partition; the last was on %s, %.2f s into it",
                         minority.violations, minority.violations == 1 ? "" : "s", allowed,
                         minority.slowest, checker_seconds(minority.stopped_ns));
    else if (minority.doubt_ns)
        checker_conclude_in_doubt(checker, minority.doubt_ns);
    else if (minority.tested == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no operation started on a side without a majority later than "
                         "%.3g s after the split",
                         allowed);
    else if (!minority.slowest)
        checker_conclude(checker, CAUSE_NONE,
                         "the minority stopped serving immediately (%.3g s allowed)", allowed);
    else
        checker_conclude(checker, CAUSE_NONE,
                         "minority stopped %.2f s after the split (%.3g s allowed)",
                         checker_seconds(minority.stopped_ns), allowed);
}

/* The expectation "minority stops within DURATION". */
#include <string.h>

#include "chaos/check/liveness/progress.h"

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
        for (struct progress_window stay = {0}; progress_next_stay(checker, node, &stay);)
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

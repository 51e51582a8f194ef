/* The expectation "invariants hold". The simulator does the checking while the nodes run
 * (chaos/sim/invariants.h), and this file turns its finding into a verdict. */
#include "chaos/check/invariants.h"

#include <inttypes.h>

#include "chaos/check/coverage/conditions.h"
#include "chaos/check/violation.h"

void checker_invariants(struct checker *checker)
{
    const struct check_invariants *found = checker->timeline->invariants;
    uint64_t start_ns = checker->timeline->start_ns;
    if (!found)
        checker_conclude(checker, CAUSE_EXPERIMENT, "only sever sim can look inside the nodes");
    else if (!found->violation[0])
        checker_conclude(checker, CAUSE_NONE, "checked after each of %" PRIu64 " turns",
                         found->turns);
    else if (found->at_ns <= start_ns)
        checker_conclude(checker, CAUSE_VIOLATION, "%s (before the workload began)",
                         found->violation);
    else
        checker_conclude(checker, CAUSE_VIOLATION, "%s (at %.6f s)", found->violation,
                         checker_seconds(found->at_ns - start_ns));
    if (!found || !found->violation[0])
        return;
    checker_show_log(checker_classify(checker, found->property), found->node, found->at_ns);
    violation_set(checker, found->node, found->at_ns);
}

bool coverage_write_was_acknowledged(struct coverage *coverage)
{
    const struct history *history = coverage->checker.history;
    for (size_t i = 0; i < history->count; i++)
        if (history_is_acknowledged_write(coverage->checker.history, &history->operations[i]))
            return true;
    return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                            "no write was acknowledged; check the workload's 'mix'");
}

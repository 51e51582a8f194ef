/* Checks the expectation that writes wait while a link is cut. */
#include "chaos/check/checker.h"
#include "chaos/check/violation.h"

struct stretch { /* an interval in which some link is cut */
    uint64_t begin_ns, end_ns;
};

struct waits {
    size_t begun;  /* writes begun while something was cut */
    size_t early;  /* acknowledged late enough after the cut, and before the heal */
    size_t waited; /* begun before the heal, perhaps before the cut, and acknowledged after it */
};

static void look_at_stretch(struct checker *checker, const struct stretch *stretch,
                            struct waits *waits)
{
    uint64_t from_ns = stretch->begin_ns + checker->expectation->within_ns;
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (history_only_reads(checker->history, operation) ||
            operation->invoke_ns >= stretch->end_ns)
            continue;
        waits->begun += operation->invoke_ns >= stretch->begin_ns;
        if (operation->outcome != HISTORY_OK || operation->return_ns <= from_ns)
            continue;
        if (operation->return_ns < stretch->end_ns) {
            waits->early++;
            checker_add_evidence(checker, i);
            violation_offer(checker, i);
        } else {
            waits->waited++;
        }
    }
}

void checker_writes_wait(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    struct waits waits = {0};
    size_t stretches = 0;
    for (size_t i = 0; i < timeline->count;) {
        if (!timeline->periods[i].partitioned) {
            i++;
            continue;
        }
        struct stretch stretch = {.begin_ns = timeline->periods[i].begin_ns};
        for (; i < timeline->count && timeline->periods[i].partitioned; i++)
            stretch.end_ns = timeline->periods[i].end_ns;
        look_at_stretch(checker, &stretch, &waits);
        stretches++;
    }
    double allowed = checker_seconds(checker->expectation->within_ns);
    if (stretches == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "no link was ever cut");
    else if (waits.early > 0)
        checker_conclude(
            checker, CAUSE_VIOLATION,
            "%zu writes were acknowledged more than %.3g s after the cut and before the heal",
            waits.early, allowed);
    else if (waits.waited == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "none of the %zu writes that began during the cut was "
                         "acknowledged after the heal",
                         waits.begun);
    else
        checker_conclude(checker, CAUSE_NONE,
                         "no write was acknowledged from %.3g s after the cut until the heal; %zu "
                         "waited for the heal",
                         allowed, waits.waited);
}

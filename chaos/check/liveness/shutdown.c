/* The expectation "minority shuts down within DURATION".
 *
 * Theory of operation. A *stay* is an unbroken span of periods in which a node runs on a side
 * without a majority. The way in which each stay ends is the evidence:
 *
 *   the node exits in time, with an accepted status    counts towards a pass
 *   it is still running at the deadline, or crashes    fails
 *   the timeline kills, pauses or restarts it first    unknown: it had no chance to exit
 *   the partition or the run ends first                shows nothing, and is ignored
 *
 * A node that the timeline keeps down on the minority side makes the verdict unknown, too. An exit
 * on the majority side fails: a cluster in which every node exits has not shut its minority down.
 */
#include <stdio.h>

#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"

enum { NAMED_EXITS_MAX = 4 }; /* more would not fit into the summary */

struct findings {
    char failure[CHECK_SUMMARY_MAX]; /* the first one, or "" */
    size_t failed_node;
    uint64_t failed_ns;
    char untested[CHECK_SUMMARY_MAX];
    struct text exits; /* "n4 after 0.91 s, n5 after 0.93 s" */
    size_t exit_count;
    uint64_t slowest_ns;
    uint64_t longest_ns; /* the longest stay that ended before the deadline without an exit */
    uint64_t doubt_ns;   /* the timing uncertainty that leaves a stay undecided */
};

#define NOTE_FIRST(buffer, ...)                                                                    \
    ((buffer)[0] ? (void)0 : (void)snprintf(buffer, sizeof(buffer), __VA_ARGS__))

/* Call this before a failure is noted. Only the first one counts. */
static void date_failure(struct findings *findings, size_t node, uint64_t at_ns)
{
    if (findings->failure[0])
        return;
    findings->failed_node = node;
    findings->failed_ns = at_ns;
}

static bool runs_in_minority(const struct check_period *period, size_t node)
{
    return node_set_has(period->alive, node) && period->side[node] == CHECK_SIDE_MINORITY;
}

static void add_exit(struct findings *findings, const char *name, uint64_t took_ns)
{
    if (findings->exit_count++ < NAMED_EXITS_MAX)
        text_append(&findings->exits, "%s%.20s after %.2f s", findings->exits.length ? ", " : "",
                    name, checker_seconds(took_ns));
    if (took_ns > findings->slowest_ns)
        findings->slowest_ns = took_ns;
}

/* The stay consists of the periods from `first` up to, but not including, `end`. */
static void check_stay(const struct checker *checker, size_t node, size_t first, size_t end,
                       struct findings *findings)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_period *next = end < timeline->count ? &timeline->periods[end] : NULL;
    const char *name = timeline->nodes[node];
    uint64_t within_ns = checker->expectation->within_ns;
    uint64_t took_ns = timeline->periods[end - 1].end_ns - timeline->periods[first].begin_ns;
    double took = checker_seconds(took_ns), allowed = checker_seconds(within_ns);
    uint8_t how = next ? next->exit[node] : CHECK_EXIT_NONE;
    if (progress_stalls_explain(checker, timeline->periods[first].begin_ns,
                                timeline->periods[end - 1].end_ns))
        return;
    date_failure(findings, node,
                 timeline->periods[how == CHECK_EXIT_UNEXPECTED ? end : first].begin_ns);
    if (how == CHECK_EXIT_UNEXPECTED) {
        NOTE_FIRST(findings->failure,
                   "%s did not shut down cleanly: %.2f s after it lost the majority, it was killed "
                   "by a signal or exited with a status that cluster.minority_exit does not list",
                   name, took);
    } else if (how == CHECK_EXIT_SHUTDOWN && took_ns > within_ns) {
        NOTE_FIRST(findings->failure,
                   "%s exited only %.2f s after it lost the majority (%.3g s allowed)", name, took,
                   allowed);
    } else if (how == CHECK_EXIT_SHUTDOWN) {
        add_exit(findings, name, took_ns);
        if (took_ns + checker_doubt_ns(checker, first) > within_ns)
            findings->doubt_ns = checker_doubt_ns(checker, first);
    } else if (took_ns >= within_ns) {
        NOTE_FIRST(findings->failure,
                   "%s was still running after %.2f s without a majority (%.3g s allowed)", name,
                   took, allowed);
    } else if (next && !node_set_has(next->alive, node)) {
        NOTE_FIRST(findings->untested,
                   "the timeline stopped %s %.2f s after it lost the majority; leave it running "
                   "for %.3g s",
                   name, took, allowed);
    } else if (took_ns > findings->longest_ns) {
        findings->longest_ns = took_ns;
    }
}

/* Looks at period `i` for what a node did outside of its stays. */
static void check_absence(const struct checker *checker, size_t node, size_t i,
                          struct findings *findings)
{
    const struct check_period *period = &checker->timeline->periods[i];
    const struct check_period *before = i ? period - 1 : period;
    const char *name = checker->timeline->nodes[node];
    bool restarts =
        period->exit[node] == CHECK_EXIT_RESTARTS && before->exit[node] == CHECK_EXIT_NONE;
    date_failure(findings, node, period->begin_ns);
    if ((restarts || period->exit[node] == CHECK_EXIT_UNEXPECTED) &&
        before->side[node] == CHECK_SIDE_MAJORITY)
        NOTE_FIRST(findings->failure, "%s exited although it was on the majority side", name);
    else if (period->exit[node] == CHECK_EXIT_UNEXPECTED)
        NOTE_FIRST(findings->untested, "%s exited unexpectedly; look at its log", name);
    else if (node_set_has(period->cut_off, node) && !node_set_has(period->restarting, node) &&
             period->exit[node] == CHECK_EXIT_NONE)
        NOTE_FIRST(findings->untested,
                   "%s was already down or paused on the minority side; restart or resume it "
                   "before the partition",
                   name);
}

static void check_node(const struct checker *checker, size_t node, struct findings *findings)
{
    const struct check_timeline *timeline = checker->timeline;
    for (size_t i = 0; i < timeline->count;) {
        size_t end = i;
        while (end < timeline->count && runs_in_minority(&timeline->periods[end], node))
            end++;
        if (end > i)
            check_stay(checker, node, i, end, findings);
        else if (!node_set_has(timeline->periods[i].alive, node) ||
                 timeline->periods[i].exit[node] == CHECK_EXIT_RESTARTS)
            check_absence(checker, node, i, findings);
        i = end > i ? end : i + 1;
    }
}

void checker_shuts_down(struct checker *checker)
{
    struct findings findings = {0};
    double allowed = checker_seconds(checker->expectation->within_ns);
    for (size_t node = 0; node < checker->timeline->node_count; node++)
        if (!node_set_has(checker->timeline->clientless, node))
            check_node(checker, node, &findings);
    if (findings.exit_count > NAMED_EXITS_MAX)
        text_append(&findings.exits, " and %zu more, all within %.2f s",
                    findings.exit_count - NAMED_EXITS_MAX, checker_seconds(findings.slowest_ns));
    if (findings.failure[0])
        violation_set(checker, findings.failed_node, findings.failed_ns);
    if (findings.failure[0])
        checker_conclude(checker, CAUSE_VIOLATION, "%s", findings.failure);
    else if (findings.untested[0])
        checker_untested(checker,
                         checker->timeline->crash_count ? CAUSE_NO_SERVICE : CAUSE_DRAWN_FAULTS,
                         "%s", findings.untested);
    else if (findings.doubt_ns)
        checker_conclude_in_doubt(checker, findings.doubt_ns);
    else if (findings.exit_count)
        checker_conclude(checker, CAUSE_NONE, "the minority exited by itself: %s (%.3g s allowed)",
                         text_get(&findings.exits), allowed);
    else if (findings.longest_ns)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no node was without a majority for more than %.2f s; keep the "
                         "partition for at least %.3g s",
                         checker_seconds(findings.longest_ns), allowed);
    else
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no partition left a node without a majority; add a split or "
                         "isolate step");
    text_free(&findings.exits);
}

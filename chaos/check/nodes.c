/* The expectations about the nodes themselves, which can fail although no client saw anything
 * wrong: "no node crashes", "all nodes come back" and "logs never match". */
#include <stdio.h>
#include <string.h>

#include "chaos/check/data/collections.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"

/* Without "within", a node that never responds again is blamed only if the load has given it this
 * much more than twice the time of its first start. */
#define COME_BACK_NS (3 * NS_PER_S)

static void blame_crash(struct checker *checker, const struct check_crash *crash, const char *more)
{
    checker_show_log(checker, crash->node, crash->at_ns);
    violation_set_crash(checker, crash);
    checker_conclude(checker, CAUSE_VIOLATION, "%s crashed at %.2f s%s: %s",
                     checker->timeline->nodes[crash->node], checker_time(checker, crash->at_ns),
                     more, crash->what);
    if (crash->loop_ns)
        check_result_append(checker->result, "; it has kept exiting since %.2f s",
                            checker_time(checker, crash->loop_ns));
}

void checker_no_crash(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    struct text more = {0};
    if (timeline->crash_count > 1)
        text_append(&more, " (the first of %zu crashes)", timeline->crash_count);
    if (timeline->crash_count > 0)
        blame_crash(checker, &timeline->crashes[0], text_get(&more));
    else
        checker_conclude(checker, CAUSE_NONE, "no node exited unexpectedly");
    text_free(&more);
}

static bool is_starting(const struct check_period *period, size_t node)
{
    return node_set_has(period->restarting, node) || period->exit[node] == CHECK_EXIT_RESTARTS;
}

/* The crash that ends a restart loop can come later than the last period. */
const struct check_crash *checker_find_lasting_crash(const struct check_timeline *timeline,
                                                     node_set nodes)
{
    for (size_t i = timeline->crash_count; timeline->count && i-- > 0;) {
        const struct check_period *last = &timeline->periods[timeline->count - 1];
        const struct check_crash *crash = &timeline->crashes[i];
        if (node_set_has(nodes, crash->node) &&
            (last->exit[crash->node] == CHECK_EXIT_UNEXPECTED ||
             (crash->at_ns >= last->end_ns && is_starting(last, crash->node))))
            return crash;
    }
    return NULL;
}

/* Returns whether a node that was starting at the end of the load has responded in time since. */
static bool came_back_late(const struct checker *checker, size_t node)
{
    const struct check_timeline *timeline = checker->timeline;
    size_t first = timeline->count;
    while (first > 0 && node_set_has(timeline->periods[first - 1].restarting, node))
        first--;
    return first < timeline->count && timeline->late_response_ns &&
           (!checker->expectation->within_ns ||
            timeline->late_response_ns <=
                timeline->periods[first].begin_ns + checker->expectation->within_ns);
}

/* Fails if the node stayed silent for too long after a restart. The time counts only while no other
 * fault is active, because a node may need its peers in order to start. */
static bool blame_silence(struct checker *checker, size_t node)
{
    const struct check_timeline *timeline = checker->timeline;
    uint64_t within_ns = checker->expectation->within_ns, silent_ns = 0;
    uint64_t start_ns = timeline->audit ? timeline->audit->baseline.start_ns[node] : 0;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        bool must_respond =
            (!period->faulty || period->only_restarting) && is_starting(period, node);
        silent_ns = must_respond ? silent_ns + period->end_ns - period->begin_ns : 0;
        if (within_ns ? silent_ns <= within_ns
                      : i + 1 < timeline->count || silent_ns < COME_BACK_NS + 2 * start_ns ||
                            came_back_late(checker, node))
            continue;
        if (progress_stalls_explain(checker, period->end_ns - silent_ns, period->end_ns))
            continue;
        checker_show_log(checker, node, period->end_ns);
        violation_set(checker, node, period->end_ns - silent_ns);
        checker_conclude(checker, CAUSE_VIOLATION,
                         "%s was restarted, but did not respond from %.2f s to %.2f s",
                         timeline->nodes[node], checker_time(checker, period->end_ns - silent_ns),
                         checker_time(checker, period->end_ns));
        return true;
    }
    return false;
}

void checker_come_back(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    if (timeline->count == 0) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "the run had no fault");
        return;
    }
    const struct check_period *last = &timeline->periods[timeline->count - 1];
    const struct check_crash *crash =
        checker_find_lasting_crash(timeline, node_set_all(timeline->node_count));
    if (crash) {
        blame_crash(checker, crash, " and stayed down");
        return;
    }
    checker_conclude(checker, CAUSE_NONE, "every %s was running at the end",
                     memchr(last->membership, CHECK_NO_MEMBER, timeline->node_count) ? "member"
                                                                                     : "node");
    for (size_t node = 0; node < timeline->node_count && !blame_silence(checker, node); node++) {
        if (came_back_late(checker, node))
            continue;
        if ((!node_set_has(last->alive & ~last->incomplete, node) || is_starting(last, node)) &&
            last->membership[node] != CHECK_NO_MEMBER && checker->result->cause != CAUSE_NO_SERVICE)
            checker_untested(checker,
                             is_starting(last, node) ? CAUSE_NO_SERVICE : CAUSE_DRAWN_FAULTS,
                             "%s %s", timeline->nodes[node],
                             is_starting(last, node)
                                 ? "was still starting when the run ended; end all faults earlier"
                             : last->exit[node] == CHECK_EXIT_DISK
                                 ? "exited after a disk fault, which is allowed, and stayed down"
                                 : "was left down or paused; add a 'restart' or 'resume' step");
    }
}

/* A line without a time was written by the end of the load at the latest. */
static void blame_line(struct checker *checker, const struct check_log_search *search)
{
    const struct check_timeline *timeline = checker->timeline;
    struct check_violation *violation = &checker->result->violation;
    uint64_t end_ns =
        timeline->count ? timeline->periods[timeline->count - 1].end_ns : timeline->start_ns;
    violation_set(checker, search->node, search->at_ns ?: end_ns);
    snprintf(violation->message, sizeof(violation->message), "%s", text_get(&search->line));
    checker_conclude(checker, CAUSE_VIOLATION, "%zu line%s matched, first %s",
                     CHECK_PLURAL(search->matches), text_get(&search->first));
}

void checker_logs(struct checker *checker)
{
    const struct check_log_search *search = checker->timeline->log_search;
    if (!search)
        checker_conclude(checker, CAUSE_CHECKER_LIMIT,
                         "not checked: the logs are not available here");
    else if (search->matches)
        blame_line(checker, search);
    else if (search->gap.length)
        checker_conclude(checker, CAUSE_CHECKER_LIMIT, "not checked: %s", text_get(&search->gap));
    else
        checker_conclude(checker, CAUSE_NONE, "no line matched");
}

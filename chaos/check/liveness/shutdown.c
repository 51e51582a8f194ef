/* The expectation "minority shuts down within DURATION".
 *
 * A node that loses the majority must exit by its deadline, with an accepted status, and nothing of
 * it may serve after that deadline. A process that starts without a majority may wait for one
 * instead of exiting. An exit on the majority side fails, because more than the minority has then
 * shut down. */
#include <string.h>

#include "chaos/check/liveness/minority.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"

enum { NAMED_EXITS_MAX = 4 }; /* more would not fit into the summary */

struct findings {
    const char *crashed;
    struct text exits; /* "n4 after 0.91 s, n5 after 0.93 s" */
    size_t exit_count;
    uint64_t slowest_ns;
    uint64_t longest_ns; /* the longest stay that ended before the deadline without an exit */
    uint64_t doubt_ns;   /* the timing uncertainty that leaves a stay undecided */
};

/* Only the first failure is reported. */
#define FAIL(checker, node, at_ns, ...)                                                            \
    ((checker)->result->verdict == CHECK_FAIL                                                      \
         ? (void)0                                                                                 \
         : (violation_set(checker, node, at_ns),                                                   \
            checker_conclude(checker, CAUSE_VIOLATION, __VA_ARGS__)))

/* What became of a process that was running without a majority. */
enum fate {
    FATE_SURVIVED,       /* It ran until the fault ended, or until a step stopped it. */
    FATE_SHUT_DOWN,      /* It exited with an accepted status during the fault. */
    FATE_OUTLASTED_HEAL, /* It did so after the fault had ended, but within the deadline. */
    FATE_CRASHED,
};

struct life {
    enum fate fate;
    const struct check_period *last; /* the last period of the stay in which it ran */
    uint64_t took_ns;                /* the time from the loss of the majority to that fate */
};

static void add_exit(struct findings *findings, const char *name, const struct life *life)
{
    if (findings->exit_count++ < NAMED_EXITS_MAX)
        text_append(&findings->exits, "%s%.20s after %.2f s%s", findings->exits.length ? ", " : "",
                    name, checker_seconds(life->took_ns),
                    life->fate == FATE_OUTLASTED_HEAL ? " (after the heal)" : "");
    if (life->took_ns > findings->slowest_ns)
        findings->slowest_ns = life->took_ns;
}

/* Returns when the first operation began that the node served between two times, or 0. */
static uint64_t find_service(const struct checker *checker, size_t node, uint64_t from_ns,
                             uint64_t until_ns)
{
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (operation->invoke_ns > from_ns && history_is_answered(operation) &&
            operation->return_ns < until_ns &&
            strcmp(operation->node, checker->timeline->nodes[node]) == 0)
            return operation->invoke_ns;
    }
    return 0;
}

/* Returns whether the node was restarted and has not joined since. It has joined once it has
 * served, or has had a majority for as long as the deadline. */
static bool is_waiting(const struct checker *checker, const struct check_period *now, size_t node)
{
    uint64_t majority_ns = 0;
    for (const struct check_period *period = now;
         period > checker->timeline->periods && majority_ns < checker->expectation->within_ns;) {
        period--;
        if (node_set_has(period->restarting, node) || period->exit[node] != CHECK_EXIT_NONE)
            return !find_service(checker, node, period->end_ns, now->begin_ns);
        majority_ns = node_set_has(period->majority, node)
                          ? majority_ns + period->end_ns - period->begin_ns
                          : 0;
    }
    return false;
}

static bool is_accepted(enum check_exit exit)
{
    return exit == CHECK_EXIT_SHUTDOWN || exit == CHECK_EXIT_RESTARTS;
}

static bool begins_with_exit(const struct check_period *period, size_t node)
{
    return period->exit[node] != CHECK_EXIT_NONE && period->exit[node] != period[-1].exit[node];
}

/* Returns when the node shut down between the end of its stay and its deadline, or 0. */
static uint64_t find_exit_after_heal(const struct checker *checker, size_t node,
                                     struct minority_stay stay)
{
    const struct check_period *end = checker->timeline->periods + checker->timeline->count;
    uint64_t deadline_ns = stay.begin_ns + checker->expectation->within_ns;
    for (const struct check_period *period = stay.last + 1;
         period < end && period->begin_ns <= deadline_ns; period++) {
        if (begins_with_exit(period, node))
            return is_accepted(period->exit[node]) ? period->begin_ns : 0;
        if (!node_set_has(period->alive & ~period->minority, node))
            break;
    }
    return 0;
}

static struct life follow_process(const struct checker *checker, size_t node,
                                  struct minority_stay stay)
{
    const struct check_period *last = stay.first;
    while (last < stay.last && !begins_with_exit(last + 1, node))
        last++;
    struct life life = {FATE_SURVIVED, last, last->end_ns - stay.begin_ns};
    if (last == stay.last) {
        uint64_t exit_ns = find_exit_after_heal(checker, node, stay);
        if (exit_ns)
            life = (struct life){FATE_OUTLASTED_HEAL, last, exit_ns - stay.begin_ns};
    } else if (is_accepted(last[1].exit[node])) {
        life.fate = FATE_SHUT_DOWN;
    } else if (last[1].exit[node] == CHECK_EXIT_UNEXPECTED) {
        life.fate = FATE_CRASHED;
    }
    return life;
}

/* A worker may outlive the process that has exited. It may finish its work until the deadline. */
static void check_workers(struct checker *checker, size_t node, struct minority_stay stay,
                          const struct life *life)
{
    const struct check_period *down = life->last;
    if (node_set_has(checker->timeline->ended_entirely, node))
        return; /* A client that got a response has turned to another node. */
    while (down < stay.last && down[1].exit[node] == CHECK_EXIT_SHUTDOWN)
        down++;
    uint64_t deadline_ns = stay.begin_ns + checker->expectation->within_ns;
    uint64_t served_ns = find_service(checker, node, deadline_ns, down->end_ns);
    if (served_ns)
        FAIL(checker, node, served_ns,
             "%s exited %.2f s after it lost the majority, but still served at %.2f s; look for "
             "a worker process that it has left behind",
             checker->timeline->nodes[node], checker_seconds(life->took_ns),
             checker_time(checker, served_ns));
}

/* Checks the process that runs when the stay begins, and returns its last period. */
static const struct check_period *check_process(struct checker *checker, size_t node,
                                                struct minority_stay stay,
                                                struct findings *findings)
{
    const char *name = checker->timeline->nodes[node];
    const struct life life = follow_process(checker, node, stay);
    const struct check_period *last = life.last;
    uint64_t within_ns = checker->expectation->within_ns, begin_ns = stay.begin_ns;
    uint64_t took_ns = life.took_ns;
    uint64_t doubt_ns =
        checker_doubt_ns(checker, (size_t)(stay.first - checker->timeline->periods));
    double took = checker_seconds(took_ns), allowed = checker_seconds(within_ns);
    bool has_shut_down = life.fate == FATE_SHUT_DOWN;
    bool is_in_time = has_shut_down && took_ns <= within_ns;
    if (!is_in_time && progress_stalls_explain(checker, begin_ns, last->end_ns))
        return last;
    if (life.fate == FATE_CRASHED) {
        FAIL(checker, node, last->end_ns,
             "%s did not shut down cleanly: %.2f s after it lost the majority, it ended with a "
             "signal or a status that cluster.minority_exit does not list",
             name, took);
    } else if (life.fate == FATE_OUTLASTED_HEAL) {
        add_exit(findings, name, &life);
    } else if (is_in_time) {
        add_exit(findings, name, &life);
        check_workers(checker, node, stay, &life);
        if (took_ns + doubt_ns > within_ns)
            findings->doubt_ns = doubt_ns;
    } else if (is_waiting(checker, stay.first, node)) {
        uint64_t served_ns = find_service(checker, node, begin_ns + within_ns, last->end_ns);
        if (served_ns)
            FAIL(checker, node, served_ns,
                 "%s was restarted, and served without a majority at %.2f s", name,
                 checker_time(checker, served_ns));
    } else if (has_shut_down) {
        FAIL(checker, node, begin_ns,
             "%s exited only %.2f s after it lost the majority (%.3g s allowed)", name, took,
             allowed);
    } else if (took_ns >= within_ns) {
        FAIL(checker, node, begin_ns,
             "%s was still running after %.2f s without a majority (%.3g s allowed)", name, took,
             allowed);
    } else if (took_ns > findings->longest_ns) {
        findings->longest_ns = took_ns;
    }
    return last;
}

static void check_node(struct checker *checker, size_t node, struct findings *findings)
{
    const struct check_timeline *timeline = checker->timeline;
    for (struct minority_stay stay = {0}; minority_next_deadline(checker, node, &stay);)
        stay.last = check_process(checker, node, stay, findings);
    for (size_t i = 1; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i], *before = period - 1;
        bool restarts =
            period->exit[node] == CHECK_EXIT_RESTARTS && before->exit[node] == CHECK_EXIT_NONE;
        if ((restarts || period->exit[node] == CHECK_EXIT_UNEXPECTED) &&
            before->side[node] == CHECK_SIDE_MAJORITY)
            FAIL(checker, node, period->begin_ns, "%s exited although it was on the majority side",
                 timeline->nodes[node]);
        if (period->exit[node] == CHECK_EXIT_UNEXPECTED)
            findings->crashed = timeline->nodes[node];
    }
}

static void conclude(struct checker *checker, const struct findings *findings)
{
    double allowed = checker_seconds(checker->expectation->within_ns);
    if (findings->crashed)
        checker_untested(checker, CAUSE_NO_SERVICE, "%s exited unexpectedly; look at its log",
                         findings->crashed);
    else if (findings->doubt_ns)
        checker_conclude_in_doubt(checker, findings->doubt_ns);
    else if (findings->exit_count)
        checker_conclude(checker, CAUSE_NONE, "the minority exited by itself: %s (%.3g s allowed)",
                         text_get(&findings->exits), allowed);
    else if (findings->longest_ns)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no node ran without a majority for more than %.2f s; keep the "
                         "fault, and leave the minority running, for at least %.3g s",
                         checker_seconds(findings->longest_ns), allowed);
    else
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no running node lost the majority; add a split or isolate step");
}

void checker_shuts_down(struct checker *checker)
{
    struct findings findings = {0};
    for (size_t node = 0; node < checker->timeline->node_count; node++)
        if (!node_set_has(checker->timeline->clientless, node))
            check_node(checker, node, &findings);
    if (findings.exit_count > NAMED_EXITS_MAX)
        text_append(&findings.exits, " and %zu more, all within %.2f s",
                    findings.exit_count - NAMED_EXITS_MAX, checker_seconds(findings.slowest_ns));
    if (checker->result->verdict != CHECK_FAIL)
        conclude(checker, &findings);
    text_free(&findings.exits);
}

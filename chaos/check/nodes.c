/* The expectations about the nodes themselves, which can fail although no client saw anything
 * wrong: "no node crashes", "all nodes come back" and "logs never match". */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/data/collections.h"
#include "chaos/check/liveness/duty.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/workload.h"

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
    if (crash->without_quorum)
        check_result_append(checker->result,
                            "; it had lost the majority %.1f s earlier, so if this exit is "
                            "intended, add 'minority_exit: [%d]' to the cluster",
                            checker_seconds(crash->since_loss_ns), crash->shell_status);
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

/* These are the clients' reads and writes, and the user's probes. */
struct witnesses {
    struct account accounts[2 + EXPERIMENT_PROBES_MAX];
    struct duty duties[2 + EXPERIMENT_PROBES_MAX];
    size_t count;
};

static void add_witness(const struct checker *checker, struct witnesses *all, const char *probe,
                        enum account_kind kind, node_set answered)
{
    const struct check_timeline *timeline = checker->timeline;
    struct account *account = &all->accounts[all->count];
    struct check_timeline own = *timeline;
    own.servers = probe ? CHECK_SERVERS_UNKNOWN : own.servers;
    *account = account_create(probe ? timeline->probe_history : checker->history, &own, probe);
    account_undo_redirects(account);
    duty_find(account, kind, answered, &all->duties[all->count++]);
    account->timeline = timeline;
    account_add_audit(account, timeline->audit, probe ?: "");
}

static uint64_t find_return_ns(const struct witnesses *all, size_t node, uint64_t from_ns,
                               uint64_t until_ns)
{
    uint64_t latest_ns = 0;
    for (size_t i = 0; i < all->count; i++) {
        uint64_t own_ns =
            duty_find_return_ns(&all->accounts[i], &all->duties[i], node, from_ns, until_ns);
        latest_ns = own_ns > latest_ns ? own_ns : latest_ns;
    }
    return latest_ns;
}

/* Fails if the node stayed silent for too long after a restart. An open port ends the silence only
 * if no request contradicts it. The time counts only while no other fault is active, because a node
 * may need its peers in order to start. */
static bool blame_silence(struct checker *checker, const struct witnesses *witnesses, size_t node)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct progress_faults faults = progress_find_faults(timeline);
    uint64_t within_ns = checker->expectation->within_ns, from_ns = 0, opened_ns = 0, return_ns = 0;
    uint64_t start_ns = timeline->audit ? timeline->audit->baseline.start_ns[node] : 0;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        bool starts = is_starting(period, node);
        if (i && is_starting(period - 1, node) && !starts) {
            opened_ns = period->begin_ns;
            return_ns = find_return_ns(witnesses, node, opened_ns, HISTORY_NEVER);
        }
        bool is_silent = starts || (return_ns > period->begin_ns &&
                                    node_set_has(period->alive & ~period->minority, node) &&
                                    check_belongs(period->membership[node]));
        uint64_t until_ns = starts || !is_silent
                                ? period->end_ns
                                : find_return_ns(witnesses, node, opened_ns, period->end_ns);
        from_ns = is_silent && progress_is_quiet(&faults, period) ? from_ns ?: period->begin_ns ?: 1 : 0;
        bool is_final = i + 1 == timeline->count &&
                        (starts ? !came_back_late(checker, node) : return_ns == HISTORY_NEVER);
        if (!from_ns || (!within_ns && !is_final) ||
            until_ns <= from_ns + (within_ns ?: COME_BACK_NS + 2 * start_ns) ||
            progress_stalls_explain(checker, from_ns, until_ns))
            continue;
        checker_show_log(checker, node, until_ns);
        violation_set(checker, node, from_ns);
        checker_conclude(checker, CAUSE_VIOLATION,
                         "%s was restarted, but did not respond%s from %.2f s to %.2f s",
                         timeline->nodes[node], starts ? "" : " as before the faults",
                         checker_time(checker, from_ns), checker_time(checker, until_ns));
        return true;
    }
    return false;
}

static bool blame_silent_node(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    struct witnesses *witnesses = memory_allocate_zeroed(1, sizeof(*witnesses));
    size_t node = 0;
    if (checker->history != timeline->probe_history) {
        add_witness(checker, witnesses, NULL, ACCOUNT_READS, timeline->readable);
        add_witness(checker, witnesses, NULL, ACCOUNT_WRITES, 0);
    }
    for (size_t i = 0; timeline->audit && i < timeline->probe_count; i++)
        if (!timeline->probes[i].is_ports)
            add_witness(checker, witnesses, timeline->probes[i].workload.probe, ACCOUNT_READS,
                        timeline->audit->baseline.probes[i]);
    while (node < timeline->node_count && !blame_silence(checker, witnesses, node))
        node++;
    for (size_t i = 0; i < witnesses->count; i++)
        account_free(&witnesses->accounts[i]);
    free(witnesses);
    return node < timeline->node_count;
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
    if (blame_silent_node(checker) || checker_blame_stale_replica(checker))
        return;
    checker_conclude(checker, CAUSE_NONE, "every %s was running at the end",
                     memchr(last->membership, CHECK_NO_MEMBER, timeline->node_count) ? "member"
                                                                                     : "node");
    for (size_t node = 0; node < timeline->node_count; node++) {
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

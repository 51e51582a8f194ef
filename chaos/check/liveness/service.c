/* The expectations "minority stops", availability and latency.
 *
 * The timeline divides the run into periods in which the same nodes are alive and connected. An
 * operation belongs to the node that it asked, and to the period in which it began. It is answered
 * if it succeeded, or if it was a cas that found another value.
 *
 * These checkers look for violations. Whether a run without one proves anything is decided in
 * coverage.c. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "proxy/base/random.h"
#include "proxy/base/sorted.h"

/* Returns the period that contains a time, or NULL. Only the last period includes its end. */
static const struct check_period *period_at(const struct check_timeline *timeline, uint64_t time_ns)
{
    size_t count = timeline->count;
    size_t begun = SORTED_SEARCH(at, 0, count, timeline->periods[at].begin_ns <= time_ns);
    return begun && time_ns <= timeline->periods[count - 1].end_ns ? &timeline->periods[begun - 1]
                                                                   : NULL;
}

/* ---- minority stops ----------------------------------------------------------------------------
 */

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
                         "partition; the last was on %s, at %.2f s",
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

/* ---- availability ------------------------------------------------------------------------------
 */

static bool is_named(const struct checker *checker, const char *name)
{
    if (!checker->expectation->nodes)
        return strcmp(name, checker->expectation->node) == 0;
    size_t node = checker_node_index(checker, name);
    return node != CHECKER_NO_NODE && node_set_has(checker->expectation->nodes, node);
}

static bool is_counted(const struct checker *checker, const char *name, uint64_t begun_ns)
{
    const struct experiment_expectation *expectation = checker->expectation;
    const struct check_period *period = period_at(checker->timeline, begun_ns);
    if (!period || (expectation->phase == EXPERIMENT_PHASE_DURING && !period->faulty))
        return false;
    if (expectation->side == EXPERIMENT_SIDE_NODE && !is_named(checker, name))
        return false;
    if (expectation->side == EXPERIMENT_SIDE_MAJORITY ||
        expectation->side == EXPERIMENT_SIDE_MINORITY) {
        uint8_t side = expectation->side == EXPERIMENT_SIDE_MAJORITY ? CHECK_SIDE_MAJORITY
                                                                     : CHECK_SIDE_MINORITY;
        size_t node = checker_node_index(checker, name);
        if (node == CHECKER_NO_NODE || period->side[node] != side)
            return false;
    }
    switch (expectation->phase) {
    case EXPERIMENT_PHASE_BEFORE:
        return checker->faults && begun_ns < checker->begin_ns;
    case EXPERIMENT_PHASE_AFTER:
        return checker->faults && !period->faulty &&
               begun_ns >= (fault_policy_of(expectation)->faults_overlap ? checker->begin_ns
                                                                         : checker->end_ns);
    default:
        return true;
    }
}

/* Returns whether the result of an operation with these times is the cluster's responsibility. */
static bool is_required(const struct checker *checker, const char *name, uint64_t begun_ns,
                        uint64_t settled_ns)
{
    const struct experiment_expectation *expectation = checker->expectation;
    bool minority = expectation->side == EXPERIMENT_SIDE_MINORITY;
    size_t node = checker_node_index(checker, name);
    if (!expectation->at_most &&
        (progress_meets_stall(checker, begun_ns, settled_ns) ||
         (node != CHECKER_NO_NODE &&
          !progress_is_member(checker->timeline, node, begun_ns, settled_ns))))
        return false;
    if (!fault_policy_of(expectation)->faults_overlap ||
        expectation->phase == EXPERIMENT_PHASE_BEFORE || (expectation->at_most && !minority))
        return true;
    if (node == CHECKER_NO_NODE || expectation->at_most)
        return node != CHECKER_NO_NODE &&
               progress_window_covers(checker->timeline, node, true, begun_ns, begun_ns);
    return progress_window_covers(
        checker->timeline, node, minority,
        begun_ns > PROGRESS_SETTLING_NS ? begun_ns - PROGRESS_SETTLING_NS : 0,
        settled_ns == HISTORY_NEVER ? settled_ns : settled_ns + PROGRESS_MARGIN_NS);
}

static size_t count_missed(const struct checker *checker)
{
    const struct history *history = checker->history;
    size_t count = 0;
    for (size_t i = 0;
         checker->expectation->part == EXPERIMENT_PART_ALL && i < history->missed_count; i++) {
        const char *node = history->missed[i].node;
        uint64_t due_ns = history->missed[i].due_ns;
        count += is_counted(checker, node, due_ns) && is_required(checker, node, due_ns, due_ns);
    }
    return count;
}

/* Returns true if the response counts. For an upper bound, a response after the heal does not,
 * because it came from the whole cluster rather than from one side. */
static bool is_given(const struct checker *checker, const struct history_operation *operation)
{
    if (!history_is_answered(operation))
        return false;
    if (!checker->expectation->at_most)
        return true;
    const struct check_period *period = period_at(checker->timeline, operation->invoke_ns);
    const struct check_period *end = checker->timeline->periods + checker->timeline->count;
    while (period && ++period < end && period->begin_ns <= operation->return_ns)
        if (!is_counted(checker, operation->node, period->begin_ns))
            return false;
    return true;
}

static bool is_node_down(const struct checker *checker, const struct history_operation *operation)
{
    size_t node = checker_node_index(checker, operation->node);
    for (size_t i = 0; i < checker->timeline->count; i++)
        if (operation->invoke_ns < checker->timeline->periods[i].end_ns)
            return !node_set_has(checker->timeline->periods[i].alive, node);
    return false;
}

/* Returns whether the operation is of the kind (reads or writes) that the expectation covers. If a
 * read that replaced a write fails, the client could not write either. That proves that the write
 * would have failed only if the node was down. */
static bool is_part(const struct checker *checker, const struct history_operation *operation)
{
    enum experiment_part part = checker->expectation->part;
    if (part == EXPERIMENT_PART_ALL)
        return true;
    if (operation->replaces_write && !history_is_answered(operation))
        return part == EXPERIMENT_PART_WRITES &&
               (!checker->expectation->at_most || is_node_down(checker, operation));
    return history_only_reads(checker->history, operation) == (part == EXPERIMENT_PART_READS);
}

/* Watchdogs are not part of the load, and their timeout is shorter, so they never lower a share.
 * They do count toward an upper bound, because an answer to a watchdog is an answer. */
bool checker_is_in_share(const struct checker *checker, const struct history_operation *operation)
{
    const struct experiment_expectation *expectation = checker->expectation;
    bool watchdog = expectation->clients && operation->client >= expectation->clients;
    return (!watchdog || expectation->at_most) && is_part(checker, operation) &&
           is_counted(checker, operation->node, operation->invoke_ns) &&
           is_required(checker, operation->node, operation->invoke_ns, operation->settled_ns);
}

/* Tracks the longest run of unanswered operations within one period. */
struct silence {
    const struct check_period *period; /* NULL if the last operation was answered */
    uint64_t since_ns, longest_ns;
};

static void note_silence(struct silence *silence, const struct check_period *period,
                         uint64_t begun_ns, bool given)
{
    if (silence->period != period)
        silence->since_ns = begun_ns;
    silence->period = given ? NULL : period;
    if (!given && begun_ns - silence->since_ns > silence->longest_ns)
        silence->longest_ns = begun_ns - silence->since_ns;
}

void checker_availability(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    const struct history *history = checker->history;
    static const char *const names[] = {"operations", "reads", "writes"};
    uint64_t counted = 0, answered = 0, missed = count_missed(checker);
    struct silence silence = {0};
    char never[96] = "", none[64] = "";
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (!checker_is_in_share(checker, operation))
            continue;
        counted++;
        bool given = is_given(checker, operation);
        answered += given;
        note_silence(&silence, period_at(checker->timeline, operation->invoke_ns),
                     operation->invoke_ns, given);
        if (given == expectation->at_most)
            checker_add_example(checker, i);
    }
    if (missed > 0)
        snprintf(never, sizeof(never),
                 " (%" PRIu64 " of them never started because their client was still waiting)",
                 missed);
    if (silence.longest_ns >= NS_PER_S) /* A shorter gap may be an election or chance. */
        snprintf(none, sizeof(none), "; the longest time without an answer was %.2f s",
                 checker_seconds(silence.longest_ns));
    counted += missed;
    if (counted == 0) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no operation started on that side and in that phase");
        return;
    }
    unsigned __int128 share = (unsigned __int128)answered * RANDOM_PPB_ONE;
    unsigned __int128 wanted = (unsigned __int128)counted * expectation->share_ppb;
    bool holds = expectation->at_most ? share <= wanted : share >= wanted;
    checker_conclude(
        checker, holds ? CAUSE_NONE : CAUSE_VIOLATION,
        "%" PRIu64 " of %" PRIu64 " %s%s were answered: %.2f %% (at %s %.4g %% expected)%s",
        answered, counted, names[expectation->part], never,
        100.0 * (double)answered / (double)counted, expectation->at_most ? "most" : "least",
        (double)expectation->share_ppb / 1e7, none);
}

/* ---- latency ------------------------------------------------------------------------------------
 */

/* Returns the sorted latencies of the counted operations. Unanswered ones have HISTORY_NEVER. */
static uint64_t *collect_latencies(const struct checker *checker, size_t *count)
{
    const struct history *history = checker->history;
    uint64_t *latencies =
        memory_allocate_zeroed(history->count + history->missed_count + 1, sizeof(*latencies));
    *count = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (checker_is_in_share(checker, operation))
            latencies[(*count)++] = history_is_answered(operation)
                                        ? operation->return_ns - operation->invoke_ns
                                        : HISTORY_NEVER;
    }
    for (size_t missed = count_missed(checker); missed > 0; missed--)
        latencies[(*count)++] = HISTORY_NEVER;
    qsort(latencies, *count, sizeof(*latencies), sorted_compare_uint64);
    return latencies;
}

void checker_latency(struct checker *checker)
{
    const struct experiment_expectation *expectation = checker->expectation;
    static const char *const names[] = {"operations", "reads", "writes"};
    size_t count, fast = 0;
    uint64_t *latencies = collect_latencies(checker, &count);
    while (fast < count && latencies[fast] <= expectation->within_ns)
        fast++;
    /* This is the rank of the requested percentile. */
    size_t needed =
        (size_t)(((unsigned __int128)count * expectation->share_ppb + RANDOM_PPB_ONE - 1) /
                 RANDOM_PPB_ONE);
    uint64_t last_ns = needed ? latencies[needed - 1] : 0;
    double share = (double)expectation->share_ppb / 1e7;
    char took[64] = "were never all answered";
    if (last_ns != HISTORY_NEVER)
        snprintf(took, sizeof(took), "took up to %.*g ms", last_ns < 999 * NS_PER_MS ? 3 : 7,
                 (double)last_ns / 1e6);
    if (count == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no operation started on that side and in that phase");
    else
        checker_conclude(checker, fast >= needed ? CAUSE_NONE : CAUSE_VIOLATION,
                         "%.2f %% of %zu %s were answered in %.7g ms; %.4g %% %s",
                         100.0 * (double)fast / (double)count, count, names[expectation->part],
                         (double)expectation->within_ns / 1e6, share, took);
    free(latencies);
}

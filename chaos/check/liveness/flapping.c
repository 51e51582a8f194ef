#include "chaos/check/liveness/flapping.h"

#include <inttypes.h>
#include <stdio.h>

#include "chaos/check/liveness/duty.h"
#include "chaos/check/liveness/outage.h"
#include "chaos/check/liveness/progress.h"

/* A system that is still settling may relapse once or twice, for example in further elections. */
enum { RELAPSES_MIN = 3, FAILED_PERCENT_MIN = 10 };
/* The requests of one outage fail together, so they say only as much as this many would. */
enum { REQUESTS_PER_RELAPSE = 30 };

struct relapses {
    size_t count;
    uint64_t first_ns, last_ns; /* the first and the last failure of a server that had recovered */
    uint64_t longest_ns;        /* the longest time between two of those failures */
    struct rate sample;         /* the requests from first_ns on */
};

static struct relapses find_relapses(const struct checker *checker, const struct account *account,
                                     enum account_kind kind, size_t node)
{
    struct relapses found = {0};
    struct streak streak = {0};
    bool is_healthy = false;
    for (size_t i = account_find(account, checker_last_heal_ns(checker)); i < account->count; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->node != node || !account_tests(request, kind) ||
            progress_meets_stall(checker, request->due_ns, request->settled_ns))
            continue;
        if (is_healthy && !request->is_answered) {
            if (!found.count++)
                found.first_ns = request->due_ns;
            else if (request->due_ns - found.last_ns > found.longest_ns)
                found.longest_ns = request->due_ns - found.last_ns;
        }
        is_healthy = outage_extend_streak(&streak, request);
        if (found.count)
            rate_add(&found.sample, request->is_answered);
        if (found.count && !request->is_answered)
            found.last_ns = request->due_ns;
    }
    return found;
}

/* The server must still relapse after the deadline, and must not have stopped doing so. */
static bool is_flapping(const struct checker *checker, const struct relapses *relapses)
{
    const struct experiment_expectation *expectation = checker->expectation;
    uint64_t end_ns = checker->timeline->periods[checker->timeline->count - 1].end_ns;
    uint64_t within_ns = expectation->has_default_deadline ? 0 : expectation->within_ns;
    return relapses->count >= RELAPSES_MIN &&
           relapses->last_ns > checker_last_heal_ns(checker) + within_ns &&
           end_ns < relapses->last_ns + 2 * relapses->longest_ns &&
           100 * relapses->sample.failed >=
               FAILED_PERCENT_MIN * (relapses->sample.answered + relapses->sample.failed);
}

static struct rate thin_out(const struct relapses *relapses)
{
    uint64_t total = relapses->sample.answered + relapses->sample.failed;
    uint64_t kept = relapses->count * REQUESTS_PER_RELAPSE;
    uint64_t failed = relapses->sample.failed * kept / total;
    return kept < total ? (struct rate){kept - failed, failed} : relapses->sample;
}

static void examine(struct checker *checker, const struct account *account, const struct duty *duty,
                    size_t node)
{
    struct relapses relapses = find_relapses(checker, account, duty->kind, node);
    if (!is_flapping(checker, &relapses) ||
        rate_compare(duty_rate(duty, node), thin_out(&relapses), 0) == RATE_SAME)
        return;
    struct check_shortfalls own = {.count = 1, .at_ns = relapses.first_ns, .node = node};
    own.items[0] = (struct check_shortfall){
        .writes = duty->kind == ACCOUNT_WRITES,
        /* A control run lacks the faults that last the whole run, so its rates may be too good. */
        .is_violation = !progress_find_faults(checker->timeline).lasting,
        .node = node,
        .sample = thin_out(&relapses)};
    snprintf(own.summary, sizeof(own.summary),
             "%s kept relapsing: it began to fail again %zu times, first %.2f s after the last "
             "heal, and answered only %" PRIu64 " of %" PRIu64 " requests from then on",
             checker->timeline->nodes[node], relapses.count,
             checker_seconds(relapses.first_ns - checker_last_heal_ns(checker)),
             relapses.sample.answered, relapses.sample.answered + relapses.sample.failed);
    check_shortfalls_merge(&own, &checker->result->shortfalls);
    checker->result->shortfalls = own;
}

void flapping_find(struct checker *checker)
{
    uint64_t healed_ns = checker_last_heal_ns(checker);
    if (checker->result->verdict != CHECK_PASS || healed_ns == 0 || healed_ns == HISTORY_NEVER)
        return;
    struct account account = account_create(checker->history, checker->timeline, NULL);
    for (enum account_kind kind = ACCOUNT_READS; kind <= ACCOUNT_WRITES; kind++) {
        struct duty duty;
        duty_find(&account, kind, 0, &duty);
        for (node_set left = duty.asked; left; left &= left - 1)
            examine(checker, &account, &duty, node_set_first(left));
    }
    account_free(&account);
}

/* Checks mutual exclusion and fencing tokens. All times come from one clock and every request names
 * its owner, so sorting is enough and no search for an order is needed. */
#include "chaos/check/data/lock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/check/liveness/progress.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

typedef const struct history_operation *operation_pointer;

static int compare_owners(const void *left, const void *right)
{
    operation_pointer a = *(const operation_pointer *)left, b = *(const operation_pointer *)right;
    return strcmp(a->key, b->key) ?: COMPARE(a->value, b->value) ?: COMPARE(a, b);
}

static int compare_tokens(const void *left, const void *right)
{
    operation_pointer a = *(const operation_pointer *)left, b = *(const operation_pointer *)right;
    return strcmp(a->key, b->key) ?: COMPARE(a->token, b->token) ?: COMPARE(a, b);
}

/* Returns an array that ends with NULL, which the caller frees. */
static operation_pointer *sort_operations(const struct history *history,
                                          int (*compare)(const void *, const void *))
{
    operation_pointer *sorted = memory_allocate_zeroed(history->count + 1, sizeof(*sorted));
    for (size_t i = 0; i < history->count; i++)
        sorted[i] = &history->operations[i];
    qsort(sorted, history->count, sizeof(*sorted), compare);
    return sorted;
}

static bool have_same_key(operation_pointer a, operation_pointer b)
{
    return a && b && strcmp(a->key, b->key) == 0;
}

static void add_evidence(struct checker *checker, operation_pointer operation)
{
    checker_add_evidence(checker, (size_t)(operation - checker->history->operations));
}

/* ---- Holds ----------------------------------------------------------------------------------- */

static uint64_t earlier(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

/* A duration of 0 has no end. */
static uint64_t end_of(uint64_t begin_ns, uint32_t duration_ms)
{
    return duration_ms ? begin_ns + duration_ms * NS_PER_MS : HISTORY_NEVER;
}

/* The first of the operations is an acquisition, and the others of its owner follow it. */
static void add_holds(struct lock_holds *holds, const operation_pointer *operations,
                      bool within_leases)
{
    operation_pointer acquire = operations[0];
    uint64_t end_ns = end_of(acquire->return_ns, acquire->hold_ms);
    size_t count = 1;
    for (; have_same_key(acquire, operations[count]) && operations[count]->value == acquire->value;
         count++) {
        operation_pointer next = operations[count];
        if (lock_is_acquired(next)) {
            end_ns = earlier(end_ns, next->return_ns);
            break;
        }
        if (next->function == HISTORY_RELEASE)
            end_ns = earlier(end_ns, next->invoke_ns);
        if (next->function == HISTORY_RENEW && next->outcome == HISTORY_MISMATCH)
            end_ns = earlier(end_ns, next->return_ns);
    }
    for (size_t i = 0; i < (within_leases ? count : 1); i++) {
        operation_pointer grant = operations[i];
        struct lock_hold hold = {grant, grant->return_ns, end_ns};
        if (within_leases)
            hold.end_ns =
                earlier(end_ns, end_of(grant->invoke_ns, grant->lease_ms ?: acquire->lease_ms));
        if (grant->outcome == HISTORY_OK && hold.begin_ns <= hold.end_ns &&
            grant->function != HISTORY_RELEASE)
            ARRAY_PUSH(holds->items, holds->count, holds->capacity, hold);
    }
}

static int compare_holds(const void *left, const void *right)
{
    const struct lock_hold *a = left, *b = right;
    return strcmp(a->grant->key, b->grant->key) ?: COMPARE(a->begin_ns, b->begin_ns) ?: COMPARE(a->end_ns, b->end_ns);
}

struct lock_holds lock_find_holds(const struct history *history, bool within_leases)
{
    struct lock_holds holds = {0};
    operation_pointer *sorted = sort_operations(history, compare_owners);
    for (size_t i = 0; i < history->count; i++)
        if (lock_is_acquired(sorted[i]))
            add_holds(&holds, &sorted[i], within_leases);
    free(sorted);
    if (holds.count)
        qsort(holds.items, holds.count, sizeof(*holds.items), compare_holds);
    return holds;
}

/* Returns the last hold of the attempt's lock that began before the time, or NULL. */
static const struct lock_hold *find_hold_before(const struct lock_holds *holds,
                                                operation_pointer attempt, uint64_t before_ns)
{
    struct lock_hold limit = {.grant = attempt, .begin_ns = before_ns};
    size_t count = SORTED_SEARCH(i, 0, holds->count, compare_holds(&holds->items[i], &limit) < 0);
    return count && have_same_key(holds->items[count - 1].grant, attempt) ? &holds->items[count - 1]
                                                                          : NULL;
}

size_t lock_count_contention(const struct history *history, const struct lock_holds *holds,
                             uint64_t after_ns, uint64_t before_ns)
{
    size_t count = 0;
    for (size_t i = 0; i < history->count; i++) {
        operation_pointer attempt = &history->operations[i];
        if (attempt->function != HISTORY_ACQUIRE || attempt->settled_ns < after_ns)
            continue;
        const struct lock_hold *hold =
            find_hold_before(holds, attempt, earlier(attempt->settled_ns, before_ns));
        count += hold && hold->grant->value != attempt->value &&
                 hold->end_ns > attempt->invoke_ns && hold->end_ns > after_ns;
    }
    return count;
}

void lock_excuse_waiting(struct history *history)
{
    if (!history->count || !operation_takes(history->operations->function, OPERATION_TAKES_OWNER))
        return;
    struct lock_holds holds = lock_find_holds(history, false);
    uint64_t *begins = memory_allocate_zeroed(2 * holds.count + 1, sizeof(*begins));
    uint64_t *ends = begins + holds.count;
    for (size_t i = 0; i < holds.count; i++) {
        begins[i] = holds.items[i].begin_ns;
        ends[i] = holds.items[i].end_ns;
    }
    qsort(begins, holds.count, sizeof(*begins), sorted_compare_uint64);
    qsort(ends, holds.count, sizeof(*ends), sorted_compare_uint64);
    for (size_t i = 0; i < history->missed_count; i++) {
        struct history_missed *missed = &history->missed[i];
        size_t begun = SORTED_SEARCH(j, 0, holds.count, begins[j] <= missed->due_ns);
        bool is_held = begun && ends[begun - 1] > missed->due_ns;
        if (is_held && missed->cause == HISTORY_MISSED_BLOCKED &&
            missed->blocked_ns != HISTORY_NEVER)
            missed->cause = HISTORY_MISSED_LOCK_BUSY;
    }
    free(begins);
    free(holds.items);
}

/* ---- Mutual exclusion ------------------------------------------------------------------------ */

constexpr size_t LOCK_NAME_MAX = sizeof("lock ") + HISTORY_KEY_MAX;

/* The evidence quotes a request that is known as it was sent. The history's short names for its
 * lock and its client would only confuse. */
static const char *name_lock(operation_pointer grant, char name[static LOCK_NAME_MAX])
{
    snprintf(name, LOCK_NAME_MAX, "lock %s", grant->key);
    return grant->sent ? "a lock" : name;
}

static void append_grant(struct checker *checker, const char *separator, operation_pointer grant)
{
    char client[TEXT_DECIMAL_MAX + 1];
    snprintf(client, sizeof(client), "c%u", grant->client);
    check_result_append(
        checker->result, "%s %s %s it%s%s at %.3f s", separator, grant->sent ? "a client" : client,
        lock_is_acquired(grant) ? "acquired" : "renewed", grant->node[0] ? " on " : "", grant->node,
        checker_time(checker, grant->return_ns));
}

/* The next request of the first owner shows that it had not given the lock up. */
static void prove_overlap(struct checker *checker, operation_pointer first,
                          operation_pointer second)
{
    operation_pointer end = checker->history->operations + checker->history->count,
                      next = first + 1;
    while (next < end && !(have_same_key(next, first) && next->value == first->value &&
                           next->invoke_ns > second->return_ns))
        next++;
    proof_add_request(&checker->result->proof, first);
    proof_add_request(&checker->result->proof, second);
    proof_add_request(&checker->result->proof, next < end ? next : NULL);
}

static void report_overlap(struct checker *checker, const struct lock_hold *first,
                           const struct lock_hold *second)
{
    uint64_t end_ns = earlier(first->end_ns, second->end_ns);
    add_evidence(checker, first->grant);
    add_evidence(checker, second->grant);
    prove_overlap(checker, first->grant, second->grant);
    checker_conclude(checker, CAUSE_VIOLATION, "%s had two holders",
                     name_lock(first->grant, (char[LOCK_NAME_MAX]){}));
    if (end_ns != HISTORY_NEVER)
        check_result_append(checker->result, " for %.3g s",
                            checker_seconds(end_ns - second->begin_ns));
    append_grant(checker, ":", first->grant);
    append_grant(checker, ", and", second->grant);
}

/* Returns whether a stall of the machine may have kept Sever from renewing a lease in time. */
static bool stalls_explain(const struct checker *checker, const struct lock_hold *second)
{
    uint64_t lease_ns = second->grant->lease_ms * NS_PER_MS;
    uint64_t from_ns = second->begin_ns - earlier(second->begin_ns, 2 * lease_ns);
    return checker->excuses_stalls &&
           progress_stalled_ns(checker->timeline, from_ns, second->begin_ns) > lease_ns / 2;
}

/* Reports the earliest overlap, and returns false if there is none. */
static bool find_overlap(struct checker *checker, const struct lock_holds *holds,
                         bool within_leases)
{
    const struct lock_hold *longest = NULL, *first = NULL, *second = NULL;
    for (size_t i = 0; i < holds->count; i++) {
        const struct lock_hold *hold = &holds->items[i];
        if (!longest || !have_same_key(longest->grant, hold->grant))
            longest = hold;
        if (hold->grant->value != longest->grant->value && hold->begin_ns < longest->end_ns &&
            (!second || hold->begin_ns < second->begin_ns) &&
            (within_leases || !stalls_explain(checker, hold))) {
            first = longest;
            second = hold;
        }
        if (hold->end_ns > longest->end_ns)
            longest = hold;
    }
    if (!second)
        return false;
    report_overlap(checker, first, second);
    if (first->grant->lease_ms)
        check_result_append(checker->result, "; %s",
                            within_leases ? "neither lease had run out"
                                          : "the lease of one of them had run out");
    return true;
}

static void conclude_without_overlap(struct checker *checker, const struct lock_holds *holds)
{
    size_t grants = 0,
           contention = lock_count_contention(checker->history, holds, 0, HISTORY_NEVER);
    for (size_t i = 0; i < checker->history->count; i++)
        grants += lock_is_acquired(&checker->history->operations[i]);
    if (grants == 0)
        checker_untested(checker, CAUSE_NO_SERVICE, "no lock was granted");
    else if (contention == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no client tried to acquire a lock that another one held");
    else
        checker_conclude(
            checker, CAUSE_NONE,
            "no lock had two holders in %zu acquisition%s; %zu attempt%s met a held lock",
            CHECK_PLURAL(grants), CHECK_PLURAL(contention));
}

/* An overlap within the leases is reported first, because no client could have avoided it. */
void checker_exclusion(struct checker *checker)
{
    struct lock_holds holds = lock_find_holds(checker->history, true);
    bool has_overlap = find_overlap(checker, &holds, true);
    if (!has_overlap && !checker->expectation->within_leases) {
        free(holds.items);
        holds = lock_find_holds(checker->history, false);
        has_overlap = find_overlap(checker, &holds, false);
    }
    if (!has_overlap)
        conclude_without_overlap(checker, &holds);
    free(holds.items);
}

/* ---- Fencing tokens -------------------------------------------------------------------------- */

static void report_tokens(struct checker *checker, operation_pointer first,
                          operation_pointer second)
{
    add_evidence(checker, first);
    add_evidence(checker, second);
    checker_conclude(checker, CAUSE_VIOLATION,
                     "the token of %s did not rise: %s returned %" PRId64
                     " at %.3f s, and %s returned %" PRId64 " at %.3f s",
                     name_lock(first, (char[LOCK_NAME_MAX]){}), first->node, first->token,
                     checker_time(checker, first->return_ns), second->node, second->token,
                     checker_time(checker, second->return_ns));
}

struct token_fault {
    operation_pointer first, second;
};

/* Keeps the pair that was complete first, because a later one may follow an innocent fault. */
static void offer_tokens(struct token_fault *earliest, operation_pointer first,
                         operation_pointer second)
{
    if (!earliest->second || second->return_ns < earliest->second->return_ns)
        *earliest = (struct token_fault){first, second};
}

/* Visits the acquisitions in the order of their tokens. Concurrent ones may have any order, because
 * a response can be delayed until its lease has run out. */
static void check_token_order(struct checker *checker, const operation_pointer *sorted)
{
    operation_pointer previous = NULL, last_invoked = NULL;
    struct token_fault fault = {0};
    size_t rises = 0;
    for (; *sorted; sorted++) {
        operation_pointer grant = *sorted;
        if (!lock_is_acquired(grant))
            continue;
        if (!have_same_key(previous, grant)) {
            previous = last_invoked = grant;
            continue;
        }
        if (grant->token == previous->token)
            offer_tokens(&fault, previous, grant);
        else if (grant->return_ns < last_invoked->invoke_ns)
            offer_tokens(&fault, grant, last_invoked);
        rises++;
        previous = grant;
        if (grant->invoke_ns > last_invoked->invoke_ns)
            last_invoked = grant;
    }
    if (fault.second)
        report_tokens(checker, fault.first, fault.second);
    else if (rises)
        checker_conclude(checker, CAUSE_NONE, "the token rose at %zu change%s of owner",
                         CHECK_PLURAL(rises));
    else
        checker_untested(
            checker, CAUSE_DRAWN_FAULTS,
            "no lock was granted twice; shorten the workload's 'hold', or make the run longer");
}

static operation_pointer find_grant(const struct history *history, bool has_token)
{
    for (size_t i = 0; i < history->count; i++)
        if (lock_is_acquired(&history->operations[i]) &&
            (history->operations[i].token != HISTORY_NIL) == has_token)
            return &history->operations[i];
    return NULL;
}

void checker_tokens(struct checker *checker)
{
    operation_pointer tokenless = find_grant(checker->history, false);
    if (!tokenless) {
        operation_pointer *sorted = sort_operations(checker->history, compare_tokens);
        check_token_order(checker, sorted);
        free(sorted);
        return;
    }
    add_evidence(checker, tokenless);
    if (find_grant(checker->history, true))
        checker_conclude(checker_classify(checker, "missing-token"), CAUSE_VIOLATION,
                         "%s granted lock %s without a token at %.3f s", tokenless->node,
                         tokenless->key, checker_time(checker, tokenless->return_ns));
    else
        checker_untested(checker, CAUSE_EXPERIMENT,
                         "'acquire' never returned a token, which must be an integer");
    if (tokenless->reason[0])
        check_result_append(checker->result, "; the response was %s", tokenless->reason);
}

void check_lock_history(const struct history *history, bool within_leases, uint64_t origin_ns,
                        struct check_result *result)
{
    const struct experiment_expectation expectation = {.within_leases = within_leases};
    const struct check_timeline timeline = {.start_ns = origin_ns};
    struct checker checker = checker_begin(&expectation, history, &timeline);
    struct check_result tokens = {0};
    checker.result = result;
    checker_exclusion(&checker);
    checker.result = &tokens;
    checker_tokens(&checker);
    if (tokens.verdict == CHECK_FAIL && result->verdict != CHECK_FAIL)
        *result = tokens;
    else if (tokens.verdict != CHECK_UNKNOWN)
        check_result_append(result, "; %s", tokens.summary);
}

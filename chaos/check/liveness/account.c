#include "chaos/check/liveness/account.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"

/* A longer silence is downtime. This leaves room for one retransmitted SYN. */
#define FREEZE_NS (1100 * NS_PER_MS)
enum { DELAYS_PER_REQUEST = 8 }; /* A request may have to cross a delayed link this often. */

static size_t find_node(const struct check_timeline *timeline, const char *name)
{
    for (size_t i = 0; i < timeline->node_count; i++)
        if (strcmp(timeline->nodes[i], name) == 0)
            return i;
    return ACCOUNT_NO_NODE;
}

static struct account_request describe_sent(const struct history *history,
                                            const struct history_operation *operation)
{
    bool reads = history_only_reads(history, operation);
    struct account_request request = {.name = operation->node,
                                      .due_ns = operation->invoke_ns,
                                      .settled_ns = operation->settled_ns,
                                      .operation = operation,
                                      .kinds = reads ? ACCOUNT_READS : ACCOUNT_WRITES,
                                      .is_answered = history_is_answered(operation)};
    if (operation->replaces_write && !request.is_answered)
        request.kinds |= ACCOUNT_WRITES;
    /* A client may have to wait long for its turn at a lock, so a busy lock is a success. */
    request.wrote_nothing = !reads && request.is_answered &&
                            !history_is_acknowledged_write(history, operation) &&
                            !operation_takes(operation->function, OPERATION_TAKES_OWNER);
    return request;
}

static int compare_requests(const void *first, const void *second)
{
    const struct account_request *a = first, *b = second;
    if (a->due_ns != b->due_ns)
        return a->due_ns < b->due_ns ? -1 : 1;
    if (a->operation && b->operation)
        return a->operation < b->operation ? -1 : 1;
    if (a->missed && b->missed)
        return a->missed < b->missed ? -1 : 1;
    return a->operation ? -1 : 1;
}

uint64_t account_find_baseline_ns(const struct account *account)
{
    return account->timeline->audit ? account->timeline->audit->baseline.begin_ns : 0;
}

/* A node's own median may be that of quick reads, although each write is slow. */
uint64_t account_find_usual_latency_ns(const struct account *account, size_t node)
{
    const struct check_audit *audit = account->timeline->audit;
    uint64_t fault_ns = progress_find_faults(account->timeline).begin_ns;
    uint64_t usual_ns =
        account_find_latency_ns(account, node, account_find_baseline_ns(account), fault_ns)
            ?: account_find_latency_ns(account, node, 0, HISTORY_NEVER);
    if (audit && audit->baseline.latency_ns > usual_ns)
        usual_ns = audit->baseline.latency_ns;
    return usual_ns;
}

uint64_t account_find_freeze_ns(const struct account *account, size_t node)
{
    return FREEZE_NS + 2 * account_find_usual_latency_ns(account, node);
}

static uint64_t find_delays_ns(const struct check_timeline *timeline,
                               const struct account_request *request)
{
    uint64_t sum_ns = 0;
    for (size_t i = 0; i < timeline->fault_count; i++)
        if (timeline->faults[i].begin_ns <= request->settled_ns &&
            timeline->faults[i].end_ns > request->due_ns)
            sum_ns += DELAYS_PER_REQUEST * timeline->faults[i].delay_ns;
    return sum_ns;
}

/* A node is frozen while a request waits and it answers none of that kind for too long. */
static void mark_freezes(struct account *account, size_t node, enum account_kind kind)
{
    uint64_t freeze_ns = account_find_freeze_ns(account, node), answered_ns = 0, thaw_ns = 0;
    const struct account_request *end = account->requests + account->count;
    for (struct account_request *request = account->requests; request < end; request++) {
        if (request->node != node || request->kinds != kind || !request->is_answered)
            continue;
        uint64_t limit_ns = (answered_ns > request->due_ns ? answered_ns : request->due_ns) +
                            freeze_ns + find_delays_ns(account->timeline, request);
        uint64_t next_ns = request->settled_ns;
        for (const struct account_request *later = request;
             next_ns > limit_ns && later < end && later->due_ns < next_ns; later++)
            if (later->node == node && later->kinds == kind && later->is_answered &&
                later->settled_ns < next_ns)
                next_ns = later->settled_ns;
        thaw_ns = next_ns > limit_ns ? next_ns : thaw_ns;
        answered_ns = next_ns > answered_ns ? next_ns : answered_ns;
        request->is_frozen = request->due_ns < thaw_ns;
    }
}

/* A client that pauses after a refused write has not been kept from reading by its node. */
static void explain_blocked(struct account *account)
{
    const struct account_request *sent[EXPERIMENT_CLIENTS_MAX] = {0};
    for (struct account_request *request = account->requests;
         request < account->requests + account->count; request++) {
        if (request->operation)
            sent[request->operation->client % EXPERIMENT_CLIENTS_MAX] = request;
        if (!account_is_blocked(request))
            continue;
        const struct account_request *awaited =
            sent[request->missed->client % EXPERIMENT_CLIENTS_MAX] ?: request;
        uint64_t waited_ns = awaited->settled_ns - awaited->due_ns;
        bool was_refused =
            awaited->operation && !awaited->is_answered && !awaited->operation->timed_out;
        bool has_response =
            was_refused ? request->due_ns <= awaited->settled_ns && waited_ns < FREEZE_NS
                        : awaited->is_answered && request->missed->blocked_ns != HISTORY_NEVER;
        request->waited_ns = has_response ? waited_ns : HISTORY_NEVER;
        request->is_held = !was_refused || (!has_response && awaited->kinds & request->kinds);
        request->is_stuck = request->is_held && (!has_response || awaited->is_frozen);
    }
}

struct account account_create(const struct history *history, const struct check_timeline *timeline,
                              const char *probe)
{
    struct account account = {.history = history, .timeline = timeline};
    struct account_request *requests =
        memory_allocate_zeroed(history->count + history->missed_count + 1, sizeof(*requests));
    bool is_sorted = true;
    node_set slow = 0;
    for (size_t i = 0; i < history->count; i++)
        if (!probe || strcmp(history->operations[i].key, probe) == 0)
            requests[account.count++] = describe_sent(history, &history->operations[i]);
    for (size_t i = 0; i < history->missed_count; i++) {
        const struct history_missed *missed = &history->missed[i];
        if (!probe || strcmp(missed->probe, probe) == 0)
            requests[account.count++] =
                (struct account_request){.name = missed->node,
                                         .due_ns = missed->due_ns,
                                         .settled_ns = missed->due_ns,
                                         .missed = missed,
                                         .kinds = missed->writes ? ACCOUNT_WRITES : ACCOUNT_READS};
    }
    for (size_t i = 0; i < account.count; i++) {
        requests[i].node = find_node(timeline, requests[i].name);
        if (requests[i].is_answered && requests[i].node != ACCOUNT_NO_NODE &&
            requests[i].settled_ns > requests[i].due_ns + FREEZE_NS)
            slow |= node_set_of(requests[i].node);
        is_sorted &= i == 0 || requests[i - 1].due_ns <= requests[i].due_ns;
    }
    if (!is_sorted)
        qsort(requests, account.count, sizeof(*requests), compare_requests);
    account.requests = requests;
    for (; slow; slow &= slow - 1) {
        mark_freezes(&account, node_set_first(slow), ACCOUNT_READS);
        mark_freezes(&account, node_set_first(slow), ACCOUNT_WRITES);
    }
    explain_blocked(&account);
    return account;
}

void account_add_audit(struct account *account, const struct check_audit *audit, const char *probe)
{
    size_t capacity = account->count;
    for (size_t i = 0; audit && i < audit->requests.count; i++) {
        struct account_request request =
            describe_sent(&audit->requests, &audit->requests.operations[i]);
        request.node = find_node(account->timeline, request.name);
        request.is_of_audit = true;
        if (strcmp(request.operation->key, probe) == 0)
            ARRAY_PUSH(account->requests, account->count, capacity, request);
    }
}

node_set account_undo_redirects(struct account *account)
{
    node_set nodes = 0;
    for (size_t i = 0; i < account->count; i++) {
        struct account_request *request = &account->requests[i];
        if (!request->operation || !request->operation->asked_node)
            continue;
        request->node = request->operation->asked_node - 1U;
        request->name = account->timeline->nodes[request->node];
        nodes |= node_set_of(request->node);
    }
    return nodes;
}

void account_free(struct account *account)
{
    free(account->requests);
    *account = (struct account){0};
}

size_t account_find(const struct account *account, uint64_t time_ns)
{
    return SORTED_SEARCH(at, 0, account->count, account->requests[at].due_ns < time_ns);
}

bool account_tests(const struct account_request *request, enum account_kind kind)
{
    if (!request->operation || kind == ACCOUNT_ANY)
        return request->operation != NULL;
    /* A read that failed in place of a write has tested only reads. */
    return request->kinds & ACCOUNT_READS ? kind == ACCOUNT_READS
                                          : kind == ACCOUNT_WRITES && !request->wrote_nothing;
}

bool account_is_blocked(const struct account_request *request)
{
    return request->missed && request->missed->cause == HISTORY_MISSED_BLOCKED;
}

uint64_t account_find_latency_ns(const struct account *account, size_t node, uint64_t from_ns,
                                 uint64_t until_ns)
{
    size_t first = account_find(account, from_ns), end = account_find(account, until_ns), count = 0;
    uint64_t *times_ns = memory_allocate_zeroed(account->count + 1, sizeof(*times_ns));
    for (size_t i = first; i < end; i++)
        if (account->requests[i].node == node && account->requests[i].is_answered)
            times_ns[count++] = account->requests[i].settled_ns - account->requests[i].due_ns;
    qsort(times_ns, count, sizeof(*times_ns), sorted_compare_uint64);
    uint64_t median_ns = count < 3 ? 0 : times_ns[count / 2];
    free(times_ns);
    return median_ns;
}

#include "chaos/check/liveness/effect.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sorted.h"

enum { SERIES = 4 }; /* This many successes in a row show that a node is back after a failure. */
#define PROMPT_NS (NS_PER_S / 2)
#define USUAL_GAP_NS (2 * NS_PER_S)

struct requests { /* Their times count from the beginning of the interval. */
    struct phase_request *items;
    size_t count;
};

const char *effect_state_name(enum effect_state state)
{
    static const char *const names[EFFECT_STATES] = {
        [EFFECT_NO_REQUESTS] = "no requests",
        [EFFECT_REFUSES] = "refuse",
        [EFFECT_BLOCKS] = "block",
        [EFFECT_SERVES] = "serve",
        [EFFECT_SERVES_IN_PART] = "serve in part",
    };
    return names[state];
}

/* ---- the requests of a node ------------------------------------------------------------------ */

static bool is_in_scope(const struct effect_scope *scope, size_t node,
                        const struct history_operation *operation)
{
    if (operation->invoke_ns < scope->begin_ns || operation->invoke_ns > scope->end_ns)
        return false;
    /* While its read fails, a client holds back the write that this read has replaced. */
    bool has_failed_write = operation->replaces_write && !history_is_answered(operation);
    return (history_reads(operation->function) == scope->selects_reads || has_failed_write) &&
           strcmp(operation->node, scope->cluster->nodes[node]) == 0;
}

/* A node that lists other values serves, although it lacks the wanted one. Checking for a loss is
 * the audit's job. */
static bool lists_other_values(const struct effect_scope *scope,
                               const struct history_operation *operation)
{
    const struct experiment_client *client = &scope->cluster->client;
    return client->calibrates && !client->reads_key && history_reads(operation->function) &&
           operation->listed > 0;
}

static struct phase_request describe(const struct effect_scope *scope,
                                     const struct history_operation *operation)
{
    bool is_late = operation->settled_ns > scope->end_ns;
    struct phase_request request = {.sent_ns = operation->invoke_ns - scope->begin_ns,
                                    .ended_ns = (is_late ? scope->end_ns : operation->settled_ns) -
                                                scope->begin_ns,
                                    .outcome = EFFECT_REFUSES};
    if (is_late || operation->timed_out)
        request.outcome = EFFECT_BLOCKS;
    else if (history_is_answered(operation) || operation->is_doubtful ||
             lists_other_values(scope, operation))
        request.outcome = EFFECT_SERVES;
    return request;
}

enum effect_state effect_of_request(const struct effect_scope *scope, size_t node,
                                    const struct history_operation *operation)
{
    bool is_clientless =
        scope->cluster->client.calibrates && node_set_has(scope->cluster->clientless, node);
    if (is_clientless || !is_in_scope(scope, node, operation))
        return EFFECT_NO_REQUESTS;
    return describe(scope, operation).outcome;
}

static uint64_t latency_of(const struct phase_request *request)
{
    return request->ended_ns - request->sent_ns;
}

/* Returns whether a later request has succeeded within the interval, and much more quickly. */
static bool was_overtaken(const struct effect_scope *scope, size_t node, size_t index,
                          uint64_t waited_ns)
{
    for (size_t i = index + 1; waited_ns > PROMPT_NS && i < scope->history->count; i++) {
        if (!is_in_scope(scope, node, &scope->history->operations[i]))
            continue;
        struct phase_request later = describe(scope, &scope->history->operations[i]);
        if (later.outcome == EFFECT_SERVES)
            return waited_ns > PROMPT_NS + 2 * latency_of(&later);
    }
    return false;
}

/* Returns the first refusal of an erratic node, such as "database is locked", or NULL. */
static const char *find_usual_refusal(const struct effect_scope *scope, size_t node)
{
    struct effect_scope earlier = *scope;
    bool has_served = false;
    earlier.begin_ns = 0;
    for (size_t i = 0; node_set_has(scope->erratic, node) && i < scope->history->count; i++) {
        const struct history_operation *operation = &scope->history->operations[i];
        if (operation->settled_ns >= scope->begin_ns || !is_in_scope(&earlier, node, operation))
            continue;
        if (history_is_answered(operation))
            has_served = true;
        else if (has_served && !operation->timed_out)
            return operation->reason;
    }
    return NULL;
}

static bool is_usual(const struct history_operation *operation, const char *refusal)
{
    return refusal && !history_is_answered(operation) && strcmp(operation->reason, refusal) == 0;
}

/* The end of the interval or a watchdog may cut a request short. It then counts as blocked only if
 * it has waited for half of the timeout, and for longer than the node's latest response took. It
 * also does if it was overtaken, or else a dead shard would leave only successes at the end. A
 * refusal that is usual without faults counts only once the successes have stopped. */
static struct requests collect(const struct effect_scope *scope, size_t node)
{
    struct requests all = {0};
    const char *usual = find_usual_refusal(scope, node);
    uint64_t response_ns = 0, served_ns = 0;
    /* If the calibration has found no port, the node's operations fail without being sent. */
    if (scope->cluster->client.calibrates && node_set_has(scope->cluster->clientless, node))
        return all;
    for (size_t i = 0; i < scope->history->count; i++) {
        if (!is_in_scope(scope, node, &scope->history->operations[i]))
            continue;
        struct phase_request request = describe(scope, &scope->history->operations[i]);
        if (request.outcome == EFFECT_SERVES)
            served_ns = request.ended_ns;
        else if (is_usual(&scope->history->operations[i], usual) &&
                 request.sent_ns < served_ns + USUAL_GAP_NS)
            continue;
        uint64_t waited_ns = latency_of(&request);
        bool is_brief = waited_ns < scope->timeout_ns / 2 || waited_ns < response_ns;
        if (request.outcome != EFFECT_BLOCKS)
            response_ns = waited_ns;
        else if (is_brief && !was_overtaken(scope, node, i, waited_ns))
            continue;
        ARRAY_APPEND(all.items, all.count, request);
    }
    return all;
}

static uint64_t find_median_latency_ns(const struct requests *all)
{
    uint64_t *times_ns = memory_allocate_zeroed(all->count + 1, sizeof(*times_ns));
    size_t count = 0;
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].outcome == EFFECT_SERVES)
            times_ns[count++] = latency_of(&all->items[i]);
    qsort(times_ns, count, sizeof(*times_ns), sorted_compare_uint64);
    uint64_t median_ns = times_ns[count ? (count - 1) / 2 : 0];
    free(times_ns);
    return median_ns;
}

/* Returns the earliest end of a success that was sent at this time or later, or 0. */
static uint64_t find_next_success_ns(const struct requests *all, uint64_t from_ns)
{
    uint64_t next_ns = 0;
    for (size_t i = all->count; i-- > 0 && all->items[i].sent_ns >= from_ns;) {
        const struct phase_request *request = &all->items[i];
        if (request->outcome == EFFECT_SERVES && (!next_ns || request->ended_ns < next_ns))
            next_ns = request->ended_ns;
    }
    return next_ns;
}

/* Returns the end of the last interruption, or 0. That is a phase of failures, or a time without
 * any success that has begun with a failure or a wait. Many stores merely queue their requests
 * during an election, and a client that waits for a read sends no write. */
static uint64_t find_resumption_ns(const struct effect_scope *scope, size_t node,
                                   const struct requests *all, uint64_t latency_ns)
{
    uint64_t slow_ns = PROMPT_NS + 2 * latency_ns, resumed_ns = 0;
    const char *usual = find_usual_refusal(scope, node);
    for (size_t i = all->count; !resumed_ns && i-- > 0;)
        if (all->items[i].phase != EFFECT_SERVES)
            resumed_ns = find_next_success_ns(all, all->items[i].sent_ns);
    for (size_t i = scope->history->count; i-- > 0;) {
        const struct history_operation *operation = &scope->history->operations[i];
        uint64_t from_ns =
            operation->invoke_ns > scope->begin_ns ? operation->invoke_ns : scope->begin_ns;
        bool has_failed = is_in_scope(scope, node, operation) && !history_is_answered(operation);
        bool has_waited = operation->settled_ns > from_ns + slow_ns &&
                          strcmp(operation->node, scope->cluster->nodes[node]) == 0;
        if ((!has_failed || is_usual(operation, usual)) && !has_waited)
            continue;
        uint64_t next_ns = find_next_success_ns(all, from_ns - scope->begin_ns);
        if (scope->begin_ns + next_ns > from_ns + slow_ns)
            return next_ns > resumed_ns ? next_ns : resumed_ns;
    }
    return resumed_ns;
}

/* ---- during a fault -------------------------------------------------------------------------- */

static void add_phase(struct effect *effect, enum effect_state state, uint64_t begin_ns,
                      uint64_t end_ns)
{
    if (effect->phase_count < EFFECT_PHASES_MAX)
        effect->phase_count++;
    effect->phases[effect->phase_count - 1] = (struct effect_phase){state, end_ns - begin_ns};
    effect->state = state;
    effect->changed_ns = begin_ns;
    if (state >= EFFECT_SERVES_IN_PART)
        effect->accepted_ns = end_ns;
}

/* A request that ends a time of blocking may have waited for most of its timeout. */
static uint64_t find_change_ns(const struct phase_request *next)
{
    return next[-1].phase == EFFECT_BLOCKS ? next->ended_ns : next->sent_ns;
}

static struct effect find_phases(const struct effect_scope *scope, struct requests all)
{
    struct effect effect = {.latency_ns = find_median_latency_ns(&all)};
    uint64_t begin_ns = 0;
    phases_assign(all.items, all.count);
    for (size_t i = 0; i < all.count; i++) {
        const struct phase_request *request = &all.items[i];
        if (request->outcome == request->phase || request->phase == EFFECT_SERVES_IN_PART)
            effect.seen_ns = request->ended_ns;
        if (i + 1 == all.count) {
            add_phase(&effect, request->phase, begin_ns, scope->end_ns - scope->begin_ns);
        } else if (request[1].phase != request->phase && find_change_ns(request + 1) > begin_ns) {
            add_phase(&effect, request->phase, begin_ns, find_change_ns(request + 1));
            begin_ns = find_change_ns(request + 1);
        }
    }
    return effect;
}

static struct effect effect_of_node(const struct effect_scope *scope, size_t node)
{
    struct requests all = collect(scope, node);
    struct effect effect = find_phases(scope, all);
    if (effect.state == EFFECT_SERVES)
        effect.changed_ns = effect.after_ns =
            find_resumption_ns(scope, node, &all, effect.latency_ns);
    free(all.items);
    return effect;
}

static int compare_times(const void *left, const void *right)
{
    const struct phase_request *a = left, *b = right;
    return COMPARE(a->sent_ns, b->sent_ns);
}

/* At a low rate, no single node has enough requests to show a dead shard. This merges the requests
 * that have followed each node's first success. */
static struct effect effect_of_merged(const struct effect_scope *scope, node_set nodes)
{
    struct requests merged = {0};
    for (; nodes; nodes &= nodes - 1) {
        struct requests own = collect(scope, node_set_first(nodes));
        uint64_t from_ns = find_next_success_ns(&own, 0);
        for (size_t i = 0; i < own.count; i++)
            if (own.items[i].sent_ns >= from_ns)
                ARRAY_APPEND(merged.items, merged.count, own.items[i]);
        free(own.items);
    }
    if (merged.count)
        qsort(merged.items, merged.count, sizeof(*merged.items), compare_times);
    struct effect effect = find_phases(scope, merged);
    free(merged.items);
    return effect;
}

static bool serves_better(const struct effect *one, const struct effect *other)
{
    if (one->accepted_ns != other->accepted_ns)
        return one->accepted_ns > other->accepted_ns;
    if (one->state != other->state)
        return one->state > other->state;
    return one->after_ns < other->after_ns;
}

/* Beside a dead shard, one of many nodes often has a lucky series, so the nodes vote on that.
 * The erratic nodes only break a tie. */
struct effect effect_of_group(const struct effect_scope *scope, node_set nodes)
{
    struct effect best = {0}, partial = {0};
    node_set accepting = 0;
    size_t votes[EFFECT_STATES] = {0};
    for (; nodes; nodes &= nodes - 1) {
        struct effect own = effect_of_node(scope, node_set_first(nodes));
        votes[own.state] +=
            node_set_has(scope->erratic, node_set_first(nodes)) ? 1 : EXPERIMENT_NODES_MAX;
        node_set_put(&accepting, node_set_first(nodes), own.state >= EFFECT_SERVES_IN_PART);
        if (own.state == EFFECT_SERVES_IN_PART &&
            (!partial.phase_count || own.changed_ns < partial.changed_ns))
            partial = own;
        if (serves_better(&own, &best))
            best = own;
    }
    bool is_partial = partial.phase_count && votes[EFFECT_SERVES_IN_PART] >= votes[EFFECT_SERVES];
    if (!is_partial && node_set_count(accepting & ~scope->erratic) > 1) {
        partial = effect_of_merged(scope, accepting & ~scope->erratic);
        is_partial = partial.state == EFFECT_SERVES_IN_PART;
    }
    return is_partial ? partial : best;
}

/* ---- after a fault --------------------------------------------------------------------------- */

/* Returns the number of successes with which the requests end. */
static size_t measure_series(const struct requests *all)
{
    size_t length = 0;
    while (length < all->count && all->items[all->count - 1 - length].outcome == EFFECT_SERVES)
        length++;
    return length;
}

size_t effect_count_serving(const struct effect_scope *scope)
{
    size_t count = 0;
    for (size_t node = 0; node < scope->cluster->node_count; node++) {
        struct requests all = collect(scope, node);
        if (node_set_has(scope->erratic, node))
            count += find_next_success_ns(&all, 0) != 0;
        else
            count += measure_series(&all) > 0;
        free(all.items);
    }
    return count;
}

node_set effect_find_erratic(const struct effect_scope *scope)
{
    enum { RELAPSES_MIN = 2, PARTS = 10 };
    node_set erratic = 0;
    for (size_t node = 0; node < scope->cluster->node_count; node++) {
        struct requests all = collect(scope, node);
        size_t failures = 0, relapses = 0;
        for (size_t i = 1; i < all.count; i++) {
            bool has_failed = all.items[i].outcome != EFFECT_SERVES;
            relapses += has_failed && all.items[i - 1].outcome == EFFECT_SERVES;
            failures += has_failed && relapses;
        }
        node_set_put(&erratic, node, relapses >= RELAPSES_MIN && failures * PARTS >= all.count);
        free(all.items);
    }
    return erratic;
}

/* Erratic nodes rarely have a series all at once, so their first success is enough. The audit
 * finds a dead shard anyway. */
static bool find_return(const struct effect_scope *scope, size_t node, uint64_t *after_ns)
{
    struct requests all = collect(scope, node);
    if (node_set_has(scope->erratic, node)) {
        *after_ns = find_next_success_ns(&all, 0);
        free(all.items);
        return *after_ns != 0;
    }
    size_t series = measure_series(&all);
    bool has_failed = series < all.count;
    bool is_back = series >= (has_failed ? SERIES : SERIES / 2) &&
                   all.items[all.count - 1].ended_ns >= (scope->end_ns - scope->begin_ns) / 2;
    phases_assign(all.items, all.count);
    if (is_back && has_failed)
        *after_ns = all.items[all.count - series].ended_ns;
    else if (is_back)
        *after_ns = find_resumption_ns(scope, node, &all, latency_of(&all.items[all.count - 1]));
    free(all.items);
    return is_back;
}

bool effect_find_return(const struct effect_scope *scope, size_t count, uint64_t *after_ns)
{
    uint64_t times_ns[EXPERIMENT_NODES_MAX] = {0};
    size_t serving = 0;
    for (size_t node = 0; node < scope->cluster->node_count; node++)
        if (find_return(scope, node, &times_ns[serving]))
            serving++;
    if (serving < count)
        return false;
    qsort(times_ns, serving, sizeof(*times_ns), sorted_compare_uint64);
    *after_ns = count ? times_ns[count - 1] : 0;
    return true;
}

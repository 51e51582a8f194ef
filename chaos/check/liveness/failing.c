#include "chaos/check/liveness/failing.h"

#include <stdlib.h>

#include "chaos/experiment/times.h"
#include "proxy/base/array.h"

struct stretch {
    uint64_t begin_ns, end_ns;
    bool has_ended;
};

struct stretches { /* They are in order, and do not overlap. */
    struct stretch *items;
    size_t count;
    bool has_requests;
};

/* A missing value is an answer. The fault also meets the requests that are in flight. */
static enum effect_state judge(const struct effect_scope *scope, size_t node,
                               const struct history_operation *operation)
{
    struct effect_scope longer = *scope;
    longer.begin_ns = 0;
    if (operation->settled_ns < scope->begin_ns)
        return EFFECT_NO_REQUESTS;
    enum effect_state state = effect_of_request(&longer, node, operation);
    return state == EFFECT_REFUSES && operation->finds_absence ? EFFECT_SERVES : state;
}

/* A watchdog soon abandons its request, which a user would still be waiting for. */
static bool was_abandoned(const struct effect_scope *scope, const struct history_operation *request)
{
    return request->timed_out && request->settled_ns - request->invoke_ns < scope->timeout_ns / 2;
}

static void add_failure(struct stretches *all, uint64_t begin_ns, uint64_t end_ns)
{
    struct stretch *last = all->count ? &all->items[all->count - 1] : nullptr;
    if (last && (!last->has_ended || begin_ns < last->end_ns + TIMES_PROMPT_NS)) {
        last->end_ns = max_uint64(last->end_ns, end_ns);
        last->has_ended = false;
        return;
    }
    const struct stretch first = {.begin_ns = begin_ns, .end_ns = end_ns};
    ARRAY_APPEND(all->items, all->count, first);
}

/* Many stores queue requests during an election. An outage then begins with the first of those,
 * although only a later one fails. */
static struct stretches find_stretches(const struct effect_scope *scope, size_t node)
{
    struct stretches all = {};
    const struct history_operation *queued = nullptr;
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *request = &scope->history->operations[i];
        enum effect_state state = judge(scope, node, request);
        if (state == EFFECT_NO_REQUESTS)
            continue;
        all.has_requests = true;
        if (queued && queued->settled_ns < request->invoke_ns)
            queued = nullptr;
        if (state != EFFECT_SERVES) {
            add_failure(&all, max_uint64((queued ?: request)->invoke_ns, scope->begin_ns),
                        request->settled_ns);
            continue;
        }
        bool is_slow = request->settled_ns > request->invoke_ns + TIMES_JITTER_NS;
        queued = is_slow ? queued ?: request : nullptr;
        if (all.count && !all.items[all.count - 1].has_ended) {
            all.items[all.count - 1].end_ns = request->settled_ns;
            all.items[all.count - 1].has_ended = true;
        }
    }
    return all;
}

/* Frees both lists. */
static struct stretches intersect(struct stretches one, struct stretches other)
{
    struct stretches both = {.has_requests = true};
    for (size_t i = 0; i < one.count; i++) {
        for (size_t k = 0; k < other.count; k++) {
            const struct stretch *a = &one.items[i], *b = &other.items[k];
            const struct stretch common = {.begin_ns = max_uint64(a->begin_ns, b->begin_ns),
                                           .end_ns = min_uint64(a->end_ns, b->end_ns),
                                           .has_ended = a->has_ended || b->has_ended};
            if (common.begin_ns < common.end_ns)
                ARRAY_APPEND(both.items, both.count, common);
        }
    }
    free(one.items);
    free(other.items);
    return both;
}

/* The last failure is no typical one, because it may have met the restart. The successes at the
 * two ends of an outage do not make it a partial one. */
static void count_requests(const struct effect_scope *scope, struct stretch stretch,
                           struct failing *outage)
{
    uint64_t middle_ns = stretch.begin_ns + (stretch.end_ns - stretch.begin_ns) / 2;
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *request = &scope->history->operations[i];
        if (request->settled_ns < stretch.begin_ns || request->invoke_ns >= stretch.end_ns ||
            history_reads(request->function) != scope->selects_reads)
            continue;
        bool is_inside = request->settled_ns > stretch.begin_ns + TIMES_JITTER_NS / 2 &&
                         request->settled_ns + TIMES_JITTER_NS / 2 < stretch.end_ns;
        for (node_set left = outage->nodes; left; left &= left - 1) {
            enum effect_state state = judge(scope, node_set_first(left), request);
            outage->sent += state == EFFECT_SERVES && is_inside;
            if (state == EFFECT_SERVES || state == EFFECT_NO_REQUESTS ||
                was_abandoned(scope, request))
                continue;
            outage->failed++;
            outage->sent++;
            if (!outage->typical || request->invoke_ns <= middle_ns)
                outage->typical = request;
        }
    }
}

/* Frees the list. */
static struct failing describe_longest(const struct effect_scope *scope, node_set nodes,
                                       struct stretches all)
{
    struct stretch longest = {};
    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].end_ns - all.items[i].begin_ns > longest.end_ns - longest.begin_ns)
            longest = all.items[i];
    free(all.items);
    struct failing outage = {.length_ns = longest.end_ns - longest.begin_ns,
                             .has_ended = longest.has_ended,
                             .nodes = nodes};
    count_requests(scope, longest, &outage);
    return outage.length_ns ? outage : (struct failing){};
}

struct failing failing_of_cluster(const struct effect_scope *scope)
{
    struct stretches common = {};
    for (size_t node = 0; node < scope->cluster->node_count; node++) {
        struct stretches own = find_stretches(scope, node);
        if (own.has_requests)
            common = common.has_requests ? intersect(common, own) : own;
    }
    return describe_longest(scope, node_set_all(scope->cluster->node_count), common);
}

/* A standby refuses requests without any fault. */
static bool was_serving(const struct effect_scope *scope, size_t node)
{
    struct effect_scope before = *scope;
    before.begin_ns = 0;
    before.end_ns = scope->begin_ns;
    for (size_t i = scope->history->count; i-- > 0;) {
        const struct history_operation *operation = &scope->history->operations[i];
        if (operation->settled_ns > scope->begin_ns)
            continue;
        enum effect_state state = judge(&before, node, operation);
        if (state != EFFECT_NO_REQUESTS)
            return state == EFFECT_SERVES;
    }
    return false;
}

struct failing failing_of_worst_node(const struct effect_scope *scope)
{
    struct failing worst = {};
    for (size_t node = 0; node < scope->cluster->node_count; node++) {
        if (!was_serving(scope, node))
            continue;
        struct failing own =
            describe_longest(scope, node_set_of(node), find_stretches(scope, node));
        if (own.length_ns > worst.length_ns)
            worst = own;
    }
    return worst;
}

uint64_t failing_find_slowest_ns(const struct effect_scope *scope)
{
    uint64_t slowest_ns = 0;
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *operation = &scope->history->operations[i];
        for (size_t node = 0; node < scope->cluster->node_count; node++)
            if (judge(scope, node, operation) == EFFECT_SERVES)
                slowest_ns = max_uint64(slowest_ns, operation->settled_ns - operation->invoke_ns);
    }
    return slowest_ns;
}

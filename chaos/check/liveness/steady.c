#include "chaos/check/liveness/steady.h"

#include <assert.h>

#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

#define WINDOW_MIN_NS (1500 * NS_PER_MS)  /* In this time, a minority's reads become stale. */
#define FAILOVER_MARGIN_NS (8 * NS_PER_S) /* An election may need several rounds. */
enum { WINDOW_LATENCIES = 3, WINDOWS_PER_FAILOVER = 8, ERRATIC_WINDOWS = 3, FAILOVER_FACTOR = 2 };

uint64_t steady_find_wait_ns(const struct steady_fault *fault, const struct steady_memory *memory)
{
    if (!memory->has_waited)
        return fault->limit_ns;
    if (!memory->failover_ns)
        return fault->minimum_ns;
    uint64_t allowed_ns = FAILOVER_FACTOR * memory->failover_ns + FAILOVER_MARGIN_NS;
    return min_uint64(allowed_ns, fault->limit_ns);
}

/* The history lacks the requests in flight, so a node that has fallen silent may be blocking, and
 * one that has served in part may still do so. */
static bool is_steady(const struct effect_scope *scope, const struct effect *effect,
                      uint64_t window_ns)
{
    uint64_t elapsed_ns = scope->end_ns - scope->begin_ns;
    if (effect->state == EFFECT_SERVES && elapsed_ns > effect->seen_ns + window_ns)
        return false;
    for (size_t i = 0; i + 1 < effect->phase_count; i++)
        if (effect->phases[i].state == EFFECT_SERVES_IN_PART)
            return elapsed_ns >= effect->changed_ns + window_ns + scope->timeout_ns;
    return elapsed_ns >= effect->changed_ns + window_ns;
}

node_set steady_find_serving(const struct effect_scope *scope, node_set nodes)
{
    node_set serving = 0;
    for (; nodes; nodes &= nodes - 1) {
        node_set node = node_set_of(node_set_first(nodes));
        struct effect effect = effect_of_group(scope, node);
        uint64_t window_ns = max_uint64(WINDOW_MIN_NS / 3, WINDOW_LATENCIES * effect.latency_ns);
        bool is_silent = scope->end_ns - scope->begin_ns > effect.seen_ns + 2 * window_ns;
        if (effect.state == EFFECT_SERVES && effect.seen_ns >= effect.changed_ns + window_ns &&
            !is_silent)
            serving |= node;
    }
    return serving;
}

/* A client that waits for its writes may not get to read at all. */
static bool are_all_steady(const struct steady_fault *fault, uint64_t window_ns)
{
    struct effect_scope of_reads = fault->scope;
    of_reads.selects_reads = true;
    for (node_set left = fault->affected | fault->others; left; left &= left - 1) {
        node_set node = node_set_of(node_set_first(left));
        struct effect service = effect_of_group(&fault->scope, node);
        struct effect reads = effect_of_group(&of_reads, node);
        if (service.state == EFFECT_NO_REQUESTS || !is_steady(&fault->scope, &service, window_ns))
            return false;
        if (service.state == EFFECT_SERVES &&
            fault->overdue_ns[node_set_first(node)] > fault->scope.begin_ns + service.after_ns)
            return false;
        if (of_reads.end_ns < of_reads.begin_ns + reads.changed_ns + window_ns)
            return false;
    }
    return true;
}

static bool has_met_all(const struct steady_fault *fault)
{
    for (node_set left = fault->affected | fault->others; left; left &= left - 1)
        if (!effect_of_group(&fault->scope, node_set_of(node_set_first(left))).phase_count)
            return false;
    return true;
}

enum steady_wait steady_decide(const struct steady_fault *fault, const struct steady_memory *memory)
{
    uint64_t elapsed_ns = fault->scope.end_ns - fault->scope.begin_ns;
    uint64_t minimum_ns = fault->minimum_ns;
    assert(minimum_ns <= fault->limit_ns && !(fault->affected & fault->others));
    if (fault->is_partition && !fault->is_fixed && memory->reaction_ns)
        minimum_ns = max_uint64(minimum_ns, memory->reaction_ns + WINDOW_MIN_NS);
    if (elapsed_ns >= fault->limit_ns)
        return STEADY_ENDS;
    if (elapsed_ns < minimum_ns)
        return STEADY_AWAITS_MINIMUM;
    if (fault->is_fixed)
        return has_met_all(fault) ? STEADY_ENDS : STEADY_AWAITS_NODES;
    struct effect others = effect_of_group(&fault->scope, fault->others);
    bool lacks_service = fault->others && others.state != EFFECT_SERVES;
    if (lacks_service && elapsed_ns < steady_find_wait_ns(fault, memory))
        return STEADY_AWAITS_FAILOVER;
    uint64_t window_ns = max_uint64(WINDOW_MIN_NS, WINDOW_LATENCIES * others.latency_ns);
    window_ns = max_uint64(window_ns, others.after_ns / WINDOWS_PER_FAILOVER);
    uint64_t extension_ns = fault->scope.timeout_ns + ERRATIC_WINDOWS * window_ns;
    if (elapsed_ns >= max_uint64(minimum_ns, others.after_ns) + extension_ns)
        return STEADY_ENDS;
    return are_all_steady(fault, window_ns) ? STEADY_ENDS : STEADY_AWAITS_NODES;
}

void steady_remember(const struct steady_fault *fault, uint64_t exit_ns,
                     struct steady_memory *memory)
{
    struct effect others = effect_of_group(&fault->scope, fault->others);
    struct effect affected = effect_of_group(&fault->scope, fault->affected);
    bool lacked_service =
        fault->others && (others.state != EFFECT_SERVES || others.after_ns > fault->minimum_ns);
    memory->failover_ns = max_uint64(memory->failover_ns, others.after_ns);
    if (lacked_service && !fault->is_fixed)
        memory->has_waited = true;
    if (!fault->is_partition)
        return;
    memory->reaction_ns = max_uint64(memory->reaction_ns, exit_ns);
    if (affected.state < EFFECT_SERVES_IN_PART)
        memory->reaction_ns = max_uint64(memory->reaction_ns, affected.accepted_ns);
}

bool steady_merge(const struct steady_memory *other, struct steady_memory *sum)
{
    bool has_news = other->failover_ns > sum->failover_ns ||
                    other->reaction_ns > sum->reaction_ns ||
                    (other->has_waited && !sum->has_waited);
    sum->failover_ns = max_uint64(sum->failover_ns, other->failover_ns);
    sum->reaction_ns = max_uint64(sum->reaction_ns, other->reaction_ns);
    sum->has_waited |= other->has_waited;
    return has_news;
}

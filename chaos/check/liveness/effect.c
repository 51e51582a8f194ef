#include "chaos/check/liveness/effect.h"

#include <string.h>

#include "proxy/base/monotonic.h"

/* A node that keeps failing some requests, as with a dead shard, has short series by chance. */
enum { SHORT_SERIES = 4, LONG_SERIES = 20, FEW_OUTAGES = 2 };
#define PROMPT_NS (NS_PER_S / 2)
#define HUNG_NS NS_PER_S

struct tally {
    size_t outages; /* Each is a series of failures. */
    size_t series;  /* the number of successes since the last failure */
    const struct history_operation *series_start, *last_success, *last;
    bool is_waiting; /* The last failure is a timeout. */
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

/* A request that outlasts the interval counts only if it had been hanging before its end. */
static bool is_in_scope(const struct effect_scope *scope, size_t node,
                        const struct history_operation *operation)
{
    if (operation->invoke_ns < scope->begin_ns)
        return false;
    if (operation->settled_ns > scope->end_ns && operation->invoke_ns + HUNG_NS > scope->end_ns)
        return false;
    return history_reads(operation->function) == scope->selects_reads &&
           strcmp(operation->node, scope->cluster->nodes[node]) == 0;
}

static struct tally count_requests(const struct effect_scope *scope, size_t node)
{
    struct tally tally = {0};
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *operation = &scope->history->operations[i];
        if (!is_in_scope(scope, node, operation))
            continue;
        bool is_late = operation->settled_ns > scope->end_ns;
        if ((history_is_answered(operation) || operation->is_doubtful) && !is_late) {
            if (tally.series++ == 0)
                tally.series_start = operation;
            tally.last_success = operation;
        } else {
            tally.outages += tally.series > 0 || !tally.last;
            tally.series = 0;
            tally.is_waiting = operation->timed_out || is_late;
        }
        tally.last = operation;
    }
    return tally;
}

static uint64_t latency_ns(const struct history_operation *operation)
{
    return operation->settled_ns - operation->invoke_ns;
}

static bool is_steady(const struct tally *tally, size_t long_series)
{
    if (tally->outages == 0)
        return tally->series >= 2;
    return tally->series >= (tally->outages > FEW_OUTAGES ? long_series : SHORT_SERIES);
}

static struct effect effect_of_node(const struct effect_scope *scope, size_t node,
                                    size_t long_series)
{
    struct tally tally = count_requests(scope, node);
    uint64_t middle_ns = scope->begin_ns + (scope->end_ns - scope->begin_ns) / 2;
    /* If the calibration has found no port, the node's operations fail without being sent. */
    bool has_no_port =
        scope->cluster->client.calibrates && node_set_has(scope->cluster->clientless, node);
    if (!tally.last || has_no_port)
        return (struct effect){EFFECT_NO_REQUESTS, 0};
    if (!tally.last_success || tally.last_success->settled_ns < middle_ns) {
        bool hangs = tally.is_waiting || tally.series > 0; /* The next request is in flight. */
        return (struct effect){hangs ? EFFECT_BLOCKS : EFFECT_REFUSES, 0};
    }
    if (!is_steady(&tally, long_series))
        return (struct effect){EFFECT_SERVES_IN_PART, 0};
    uint64_t after_ns = tally.series_start->settled_ns - scope->begin_ns;
    bool was_prompt = after_ns <= PROMPT_NS + 2 * latency_ns(tally.last);
    return (struct effect){EFFECT_SERVES, was_prompt && tally.outages == 0 ? 0 : after_ns};
}

struct effect effect_of_group(const struct effect_scope *scope, node_set nodes)
{
    struct effect best = {0};
    for (; nodes; nodes &= nodes - 1) {
        struct effect own = effect_of_node(scope, node_set_first(nodes), LONG_SERIES);
        if (own.state > best.state || (own.state == best.state && own.after_ns < best.after_ns))
            best = own;
    }
    return best;
}

size_t effect_count_serving(const struct effect_scope *scope)
{
    size_t count = 0;
    for (size_t node = 0; node < scope->cluster->node_count; node++)
        count += count_requests(scope, node).series > 0;
    return count;
}

/* A store that always fails some requests would rarely have a long series on all nodes at once.
 * The audit finds a dead shard anyway. */
bool effect_find_return(const struct effect_scope *scope, size_t count, uint64_t *after_ns)
{
    uint64_t sorted_ns[EXPERIMENT_NODES_MAX] = {0};
    size_t serving = 0;
    for (size_t node = 0; node < scope->cluster->node_count; node++) {
        struct effect own = effect_of_node(scope, node, SHORT_SERIES);
        if (own.state != EFFECT_SERVES)
            continue;
        size_t place = serving++;
        for (; place > 0 && sorted_ns[place - 1] > own.after_ns; place--)
            sorted_ns[place] = sorted_ns[place - 1];
        sorted_ns[place] = own.after_ns;
    }
    if (serving < count)
        return false;
    *after_ns = count ? sorted_ns[count - 1] : 0;
    return true;
}

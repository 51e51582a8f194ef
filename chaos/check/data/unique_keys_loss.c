/* A write is usually lost by the first partition or stop after it was last seen. But a deposed
 * leader may accept and return doomed writes until the next fault has begun. A loss therefore
 * belongs to the fault before the first lost write if an older write has survived, and one of these
 * holds:
 *
 * 1. The losses begin together with that fault.
 * 2. They end well before the later fault, which would have destroyed the newest writes.
 * 3. They begin during that fault or just after it, and the later fault cannot explain them,
 *    because it stops no node, or because they go on after it has begun.
 *
 * Stopping a node creates no leader that accepts doomed writes at once. If such writes begin with a
 * stop, and another fault has just ended, they belong to the node that has returned from that.
 *
 * A cache that keeps an old value has missed its invalidation during the overwrite itself. */
#include "chaos/check/data/unique_keys_loss.h"

#include <string.h>

#include "chaos/check/origins.h"
#include "chaos/check/violation.h"

#define TOGETHER_NS NS_PER_S
#define RECOVERY_NS (3 * NS_PER_S) /* A balancer may take this long to use a restarted node. */

static bool has_fault_after(const struct check_timeline *timeline, uint64_t at_ns)
{
    for (size_t i = 0; i < timeline->count; i++)
        if (timeline->periods[i].faulty && timeline->periods[i].begin_ns > at_ns)
            return true;
    return false;
}

static const struct check_period *find_period(const struct check_timeline *timeline, uint64_t at_ns)
{
    size_t index = 0;
    while (index + 1 < timeline->count && timeline->periods[index].end_ns <= at_ns)
        index++;
    return &timeline->periods[index];
}

static bool has_kept_write(const struct history *history, uint64_t from_ns, uint64_t until_ns)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *write = &history->operations[i];
        if (write->invoke_ns > from_ns && write->return_ns < until_ns && !write->is_lost &&
            history_is_acknowledged_write(history, write))
            return true;
    }
    return false;
}

static uint64_t find_last_loss_ns(const struct history *history)
{
    size_t index = history->count - 1;
    while (!history->operations[index].is_lost)
        index--;
    return history->operations[index].return_ns;
}

/* Returns when the earlier fault began, or 0 if the loss belongs to the one at `later_ns`. */
static uint64_t find_earlier_fault(const struct checker *checker,
                                   const struct history_operation *first, uint64_t later_ns)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct history *history = checker->history;
    uint64_t fault_ns = origins_find_fault(timeline->periods, timeline->count, first->return_ns);
    if (!fault_ns || fault_ns == origins_find_fault(timeline->periods, timeline->count, later_ns))
        return 0;
    if (first->invoke_ns < timeline->start_ns + TOGETHER_NS ||
        !has_kept_write(history, 0, first->invoke_ns))
        return 0;
    if (first->invoke_ns < fault_ns + TOGETHER_NS)
        return fault_ns;
    uint64_t last_ns = find_last_loss_ns(history);
    if (has_kept_write(history, last_ns + TOGETHER_NS, later_ns - TOGETHER_NS))
        return fault_ns;
    const struct check_period *period = find_period(timeline, first->invoke_ns);
    const struct check_period *later = find_period(timeline, later_ns);
    bool is_close = period->faulty || first->invoke_ns < period->begin_ns + RECOVERY_NS;
    bool stops_node = later->incomplete || (timeline->periods->alive & ~later->alive);
    return is_close && (!stops_node || last_ns > later_ns + TOGETHER_NS) ? fault_ns : 0;
}

/* Returns when the fault began from which a former leader has returned, or 0. */
static uint64_t find_returned_leader(const struct checker *checker,
                                     const struct history_operation *first)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_period *periods = timeline->periods;
    uint64_t stop_ns = origins_find_fault(periods, timeline->count, first->return_ns);
    if (stop_ns < RECOVERY_NS || first->invoke_ns > stop_ns + TOGETHER_NS)
        return 0;
    const struct check_period *stop = find_period(timeline, stop_ns);
    uint64_t later_ns = stop_ns + TOGETHER_NS;
    if (stop->partitioned || stop->degraded || find_period(timeline, later_ns)->partitioned ||
        find_last_loss_ns(checker->history) < stop_ns + RECOVERY_NS ||
        timeline->audit->keys.losses.seen_ns < later_ns)
        return 0;
    return origins_find_met(periods, (size_t)(stop - periods), stop_ns - RECOVERY_NS, stop_ns);
}

void unique_keys_date_loss(struct checker *checker, const struct history_operation *first)
{
    const struct check_lost_keys *losses = &checker->timeline->audit->keys.losses;
    uint64_t seen_ns = losses->seen_ns;
    if (losses->are_stale && find_period(checker->timeline, first->return_ns)->faulty) {
        violation_set_named(checker, first->node, first->return_ns);
        return;
    }
    if (seen_ns && has_fault_after(checker->timeline, seen_ns))
        violation_set_loss(checker, first->node, seen_ns, seen_ns);
    else
        violation_set_loss(checker, first->node, first->invoke_ns, first->return_ns);
    uint64_t fault_ns = find_earlier_fault(checker, first, checker->result->violation.at_ns);
    uint64_t returned_ns = find_returned_leader(checker, first);
    if (returned_ns)
        violation_set_named(checker, first->node, returned_ns);
    else if (fault_ns)
        violation_set_named(checker, first->node,
                            fault_ns > first->return_ns ? fault_ns : first->return_ns);
}

/* Returns the latest acknowledged write of the key before `end`, or NULL. */
static const struct history_operation *find_write(const struct history *history, const char *key,
                                                  const struct history_operation *end)
{
    for (size_t i = (size_t)(end - history->operations); i-- > 0;) {
        const struct history_operation *write = &history->operations[i];
        if (history_is_acknowledged_write(history, write) && strcmp(write->key, key) == 0)
            return write;
    }
    return NULL;
}

void unique_keys_prove_loss(struct checker *checker, const struct history_operation *first)
{
    const struct history *history = checker->history;
    const struct check_audit *audit = checker->timeline->audit;
    const struct history_operation *miss = &audit->keys.losses.miss;
    const struct history_operation *missed =
        find_write(history, miss->key, history->operations + history->count);
    const struct history_operation *write = missed ?: first;
    struct check_proof *proof = &checker->result->proof;
    proof_add_request(proof, find_write(history, write->key, write));
    proof_add_request(proof, write);
    if (!missed)
        proof_add_observation(proof, "", audit->ended_ns,
                              "the audit ended, and no node had returned that value");
    else if (miss->outcome == HISTORY_OK)
        proof_add_request(proof, miss);
    else
        proof_add_response(proof, miss, "did not return it");
}

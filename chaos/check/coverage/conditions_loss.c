/* The coverage condition that a loss of data could have been seen.
 *
 * If a node goes down and comes back without its data, a write that follows hides the loss. A read
 * that returns such a write therefore proves nothing about the fault. */
#include "chaos/check/coverage/conditions.h"
#include "chaos/check/data/writes.h"
#include "chaos/experiment/type.h"

struct outage {
    const struct checker *checker;
    const struct writes *writes;
    node_set nodes, others; /* the restarted nodes, and those that stay alive */
    uint64_t down_ns, restart_ns, back_ns;
};

/* A cluster that keeps serving cannot help writing while some of its nodes restart. Such a write
 * belongs to the data that the restart must not lose, unless the new process answered it. */
static bool went_around(const struct outage *outage, const struct history_operation *write)
{
    node_set clientless = outage->checker->timeline->clientless;
    size_t node = checker_node_index(outage->checker, write->node);
    if (node == CHECKER_NO_NODE || !(outage->others & ~clientless) || outage->nodes & clientless)
        return false;
    return write->resent_ns < outage->back_ns &&
           (node_set_has(outage->nodes, node) ? write->settled_ns : write->invoke_ns) <
               outage->back_ns;
}

/* Returns whether the write may have hidden a loss by overwriting the key after the restart. A
 * write that began before the outage can do so if its client retries. */
static bool may_hide(const struct outage *outage, const struct writes_entry *write)
{
    const struct history_operation *operation = write->operation;
    return write->effect == HISTORY_REPLACES &&
           (operation->outcome == HISTORY_OK ||
            (operation->outcome == HISTORY_UNKNOWN && operation->invoke_ns >= outage->down_ns)) &&
           operation->settled_ns >= outage->restart_ns;
}

static bool is_at_risk(const struct outage *outage, const struct writes_entry *write)
{
    return write->operation->outcome == HISTORY_OK &&
           write->operation->return_ns < outage->restart_ns;
}

/* Returns whether the read would have revealed that the outage lost a write. A read that ended
 * before a write was resent can only have seen an earlier attempt of that write. */
static bool could_show_loss(const struct outage *outage, const struct history_operation *read,
                            const char *name, const struct writes_values *values)
{
    const struct writes *writes = outage->writes;
    unsigned key = history_key_number(name);
    const struct writes_entry *seen =
        values->count ? writes_find_value(writes, key, values->items[0]) : NULL;
    bool is_earlier_attempt = seen && seen->operation->invoke_ns < outage->restart_ns &&
                              read->return_ns < seen->operation->resent_ns;
    if (seen && !is_earlier_attempt && may_hide(outage, seen) &&
        !went_around(outage, seen->operation))
        return false;
    for (size_t i = writes_find_key(writes, key);
         i < writes->count && writes->entries[i].key == key &&
         writes->entries[i].operation->invoke_ns < outage->restart_ns;
         i++)
        if (is_at_risk(outage, &writes->entries[i]))
            return true;
    return false;
}

static bool was_read_back(const struct history *history, const struct outage *outage)
{
    const struct txn_history *txns = history->txns;
    struct writes_values values = {0};
    bool is_read = false;
    for (size_t i = 0; !is_read && i < history->count; i++) {
        const struct history_operation *read = &history->operations[i];
        if (read->outcome != HISTORY_OK || read->invoke_ns < outage->down_ns)
            continue;
        if (history_reads(read->function)) {
            writes_values_of_read(read, &values);
            is_read = could_show_loss(outage, read, read->key, &values);
        }
        for (uint32_t k = 0; txns && !is_read && k < txns->txns[read->value].count; k++) {
            const struct txn_operation *step =
                &txns->operations[txns->txns[read->value].operation + k];
            if (step->length == TXN_WRITES)
                continue;
            writes_values_of_step(txns, step, &values);
            is_read = could_show_loss(outage, read, txn_key_name(txns, step->key), &values);
        }
    }
    free(values.items);
    return is_read;
}

/* Returns whether data loss in this outage would have been noticed, either by a client or by the
 * audit. The audit notices it only in a key that was not overwritten afterwards. */
static bool is_covered(const struct checker *checker, const struct outage *outage)
{
    const struct writes *writes = outage->writes;
    bool is_audited = checker->timeline->audit && checker->timeline->audit->read, has_risk = false;
    for (size_t i = 0; i < writes->count;) {
        bool at_risk = false, is_hidden = false;
        for (unsigned key = writes->entries[i].key;
             i < writes->count && writes->entries[i].key == key; i++) {
            at_risk |= is_at_risk(outage, &writes->entries[i]);
            is_hidden |= may_hide(outage, &writes->entries[i]);
        }
        if (at_risk && !is_hidden && is_audited)
            return true;
        has_risk |= at_risk;
    }
    return !has_risk || was_read_back(checker->history, outage);
}

bool coverage_loss_could_be_seen(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    const struct check_period *periods = checker->timeline->periods;
    struct writes writes = {0};
    uint64_t uncovered_ns = 0;
    size_t restarts = 0, seen = 0;
    if (!workload_type_of(coverage->workload->kind)->overwrites ||
        !expectation_concerns_final_data(checker->expectation))
        return true;
    for (size_t i = 1; i < checker->timeline->count; i++) {
        node_set restarted = periods[i].restarting & ~periods[i - 1].restarting;
        size_t down = i, back = i;
        /* A node that is outside the cluster, or is only joining it, has no data to lose. */
        for (size_t node = 0; node < checker->timeline->node_count; node++)
            if (periods[i].membership[node] == CHECK_NO_MEMBER ||
                (periods[i].membership[node] == CHECK_MAYBE_MEMBER &&
                 node_set_has(periods[i - 1].alive, node)))
                restarted &= ~node_set_of(node);
        if (!restarted)
            continue;
        while (down > 0 && !(periods[down - 1].alive & restarted))
            down--;
        while (back + 1 < checker->timeline->count && periods[back + 1].restarting & restarted)
            back++;
        if (!writes.count)
            writes_collect(&writes, checker->history);
        bool covered =
            is_covered(checker, &(struct outage){checker, &writes, restarted, periods[i].alive,
                                                 periods[down].begin_ns, periods[i].begin_ns,
                                                 periods[back].end_ns});
        uncovered_ns = periods[i].begin_ns;
        restarts++;
        seen += covered;
        if (fault_policy_of(checker->expectation)->needs_every_fault ? !covered : covered)
            break;
    }
    writes_free(&writes);
    return coverage_is_enough(coverage, CONDITION_LOSS_COULD_BE_SEEN, seen, restarts) ||
           coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                            "no read could have shown a loss of data in the restart at %.2f s, "
                            "because no key was read before it was overwritten; use more 'keys', "
                            "and keep the audit's 'read_back' on",
                            checker_time(checker, uncovered_ns));
}

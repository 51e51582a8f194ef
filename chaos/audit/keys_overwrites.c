/* Selects the overwrites that the audit reads back, from the pairs of chaos/workload/unique_keys.h.
 * Nothing else writes such a key, so no value can be later than its second one.
 *
 * 1. One node has acknowledged both values in order, and has then returned the second.
 * 2. The first write was sent once, and answered promptly. Otherwise a client may have repeated it,
 *    and the attempt with the unknown outcome may take effect at any time.
 * 3. If a clock was wrong in that time, the first value may win by its timestamp.
 * 4. Background work may apply the two in either order, so no such pair is checked then.
 *
 * The rules 2 and 3 also apply to the cold keys of chaos/workload/cold_keys.h, as do these:
 *
 * 5. One node has acknowledged the first value, returned it, and then acknowledged the second.
 * 6. Some hot key has changed, so the store does not ignore overwrites.
 * 7. A job may run again after a fault, and bring the first value back. With background work, no
 *    fault may therefore have met the first write, and no check may have found the second yet. */
#include <string.h>

#include "chaos/audit/keys.h"

static bool may_be_repeated(const struct audit *audit, const struct history_operation *write)
{
    uint64_t prompt_ns = TIMES_JITTER_NS + 2 * audit->experiment->workload.latency_ns;
    return write->resent_ns || write->return_ns - write->invoke_ns > prompt_ns;
}

static bool meets_skew(const struct audit_setup *setup, uint64_t begin_ns, uint64_t end_ns)
{
    for (size_t i = 0; i < setup->skew_count; i++)
        if (setup->skews[i].begin_ns <= end_ns && begin_ns <= setup->skews[i].end_ns)
            return true;
    return false;
}

static void select_pairs(const struct audit *audit, struct hash_table *overwrites)
{
    const struct history *history = audit->setup.history;
    struct hash_table indexes = {0};
    /* A read may have bypassed a cache that was down, and that returns with the first value. */
    enum keys_overwrite duty =
        audit->experiment->workload.has_cold_keys ? KEYS_MUST_APPEAR : KEYS_MUST_LAST;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (!history_is_answered(operation) || !unique_keys_is_paired(operation->value))
            continue;
        if (!history_reads(operation->function)) {
            *hash_table_at(&indexes, operation->value, 0) = (int64_t)i;
            continue;
        }
        int64_t first_index = hash_table_get(&indexes, operation->value - 1, -1);
        int64_t second_index = hash_table_get(&indexes, operation->value, -1);
        if (first_index < 0 || second_index < 0)
            continue;
        const struct history_operation *first = &history->operations[first_index];
        const struct history_operation *second = &history->operations[second_index];
        if (strcmp(first->node, second->node) != 0 || strcmp(first->node, operation->node) != 0)
            continue;
        if (first->return_ns > second->invoke_ns || may_be_repeated(audit, first))
            continue;
        bool is_skewed = meets_skew(&audit->setup, first->invoke_ns, operation->return_ns);
        *hash_table_at(overwrites, second->value, 0) = is_skewed ? KEYS_MAY_REVERT : duty;
    }
    hash_table_free(&indexes);
}

static bool shows_overwrites(const struct history *history)
{
    struct hash_table values = {0};
    bool has_changed = false;
    for (size_t i = 0; i < history->count && !has_changed; i++) {
        const struct history_operation *read = &history->operations[i];
        if (history_reads(read->function) && history_is_answered(read) &&
            read->value != HISTORY_NIL)
            has_changed = *hash_table_at(&values, read->expected, read->value) != read->value;
    }
    hash_table_free(&values);
    return has_changed;
}

static bool meets_fault(const struct audit_setup *setup, uint64_t begin_ns, uint64_t end_ns)
{
    for (size_t i = 0; i < setup->period_count; i++) {
        const struct check_period *period = &setup->periods[i];
        bool has_ended = i + 1 < setup->period_count && period[1].begin_ns < begin_ns;
        if (period->faulty && period->begin_ns <= end_ns && !has_ended)
            return true;
    }
    return false;
}

static enum keys_overwrite judge_cold_key(const struct audit *audit,
                                          const struct history_operation *first,
                                          const struct history_operation *read,
                                          const struct history_operation *second)
{
    const struct audit_setup *setup = &audit->setup;
    if (strcmp(first->node, second->node) != 0 || strcmp(first->node, read->node) != 0 ||
        read->return_ns > second->invoke_ns || may_be_repeated(audit, first))
        return KEYS_NO_OVERWRITE;
    bool was_found = setup->notes && hash_table_get(&setup->notes->found_ns, second->value, 0);
    if (audit->experiment->audit.has_background &&
        (was_found || meets_fault(setup, first->invoke_ns, read->return_ns + TIMES_PROMPT_NS)))
        return KEYS_NO_OVERWRITE;
    return meets_skew(setup, first->invoke_ns, second->return_ns) ? KEYS_MAY_REVERT
                                                                  : KEYS_MUST_APPEAR;
}

static void select_cold_keys(const struct audit *audit, struct hash_table *overwrites)
{
    const struct history *history = audit->setup.history;
    struct hash_table writes = {0}, reads = {0};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (!history_is_answered(operation) || !unique_keys_is_paired(operation->value))
            continue;
        bool is_read = history_reads(operation->function);
        *hash_table_at(is_read ? &reads : &writes, operation->value, 0) = (int64_t)i;
        int64_t first = hash_table_get(&writes, operation->value - 1, -1);
        int64_t read = hash_table_get(&reads, operation->value - 1, -1);
        if (!is_read && first >= 0 && read >= 0)
            *hash_table_at(overwrites, operation->value, 0) = judge_cold_key(
                audit, &history->operations[first], &history->operations[read], operation);
    }
    hash_table_free(&writes);
    hash_table_free(&reads);
}

void keys_select_overwrites(const struct audit *audit, struct hash_table *overwrites)
{
    if (!audit->experiment->audit.has_background)
        select_pairs(audit, overwrites);
    if (audit->experiment->workload.has_cold_keys && shows_overwrites(audit->setup.history))
        select_cold_keys(audit, overwrites);
}

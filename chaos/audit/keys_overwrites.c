/* Selects the overwrites that the audit reads back, from the pairs of chaos/workload/unique_keys.h.
 * Nothing else writes such a key, so no value can be later than its second one.
 *
 * 1. One node has acknowledged both values in order, and has then returned the second.
 * 2. The first write was sent once, and answered promptly. Otherwise a client may have repeated it,
 *    and the attempt with the unknown outcome may take effect at any time.
 * 3. If a clock was wrong in that time, the first value may win by its timestamp. */
#include <string.h>

#include "chaos/audit/keys.h"

static bool may_be_repeated(const struct audit *audit, const struct history_operation *write)
{
    uint64_t prompt_ns = NS_PER_S / 2 + 2 * audit->experiment->workload.latency_ns;
    return write->resent_ns || write->return_ns - write->invoke_ns > prompt_ns;
}

static bool meets_skew(const struct audit_setup *setup, uint64_t begin_ns, uint64_t end_ns)
{
    for (size_t i = 0; i < setup->skew_count; i++)
        if (setup->skews[i].begin_ns <= end_ns && begin_ns <= setup->skews[i].end_ns)
            return true;
    return false;
}

void keys_select_overwrites(const struct audit *audit, struct hash_table *overwrites)
{
    const struct history *history = audit->setup.history;
    struct hash_table indexes = {0};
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
        *hash_table_at(overwrites, second->value, 0) = is_skewed ? KEYS_MAY_REVERT : KEYS_MUST_LAST;
    }
    hash_table_free(&indexes);
}

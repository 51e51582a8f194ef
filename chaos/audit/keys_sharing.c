/* Tells replicas from shards by the requests that came before the first fault. */
#include <string.h>

#include "chaos/audit/keys.h"

uint64_t keys_find_first_fault_ns(const struct audit *audit)
{
    for (size_t i = 0; i < audit->setup.period_count; i++)
        if (audit->setup.periods[i].faulty && !audit->setup.periods[i].only_initial)
            return audit->setup.periods[i].begin_ns;
    return HISTORY_NEVER;
}

static bool shows_value(const struct history_operation *operation, const char *node,
                        uint64_t until_ns)
{
    return history_is_answered(operation) && operation->value != HISTORY_NIL &&
           operation->return_ns < until_ns && strcmp(operation->node, node) == 0;
}

bool keys_have_shared(const struct audit *audit, const char *one, const char *other)
{
    const struct history *history = audit->setup.history;
    uint64_t fault_ns = keys_find_first_fault_ns(audit);
    struct hash_table values = {0};
    bool have_shared = false;
    for (size_t i = 0; i < history->count; i++)
        if (shows_value(&history->operations[i], one, fault_ns))
            hash_table_add(&values, history->operations[i].value, 1);
    for (size_t i = 0; i < history->count && !have_shared; i++)
        have_shared = shows_value(&history->operations[i], other, fault_ns) &&
                      hash_table_get(&values, history->operations[i].value, 0);
    hash_table_free(&values);
    return have_shared;
}

static bool has_written(const struct audit *audit, const char *node)
{
    const struct history *history = audit->setup.history;
    uint64_t fault_ns = keys_find_first_fault_ns(audit);
    for (size_t i = 0; i < history->count; i++)
        if (!history_reads(history->operations[i].function) &&
            shows_value(&history->operations[i], node, fault_ns))
            return true;
    return false;
}

bool keys_may_be_shards(const struct audit *audit, const char *one, const char *other)
{
    if (audit->experiment->audit.is_replicated)
        return false;
    if (strcmp(one, other) == 0 || !has_written(audit, one) || !has_written(audit, other))
        return false;
    return !keys_have_shared(audit, one, other);
}

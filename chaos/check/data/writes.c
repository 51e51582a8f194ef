#include "chaos/check/data/writes.h"

#include <string.h>

#include "chaos/history/reads.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

static void collect_transaction(struct writes *writes, const struct txn_history *txns,
                                const struct history_operation *operation)
{
    const struct txn *txn = &txns->txns[operation->value];
    struct writes_entry entry = {.operation = operation, .read = HISTORY_TXN};
    entry.effect = txns->balances ? HISTORY_ADDS : txns->lists ? HISTORY_INSERTS : HISTORY_REPLACES;
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct txn_operation *step = &txns->operations[txn->operation + i];
        if (step->length != TXN_WRITES)
            continue;
        entry.key = history_key_number(txn_key_name(txns, step->key));
        entry.value = step->value;
        ARRAY_PUSH(writes->entries, writes->count, writes->capacity, entry);
    }
}

static void collect_operation(struct writes *writes, const struct history_operation *operation)
{
    const struct operation_type *type = operation_type_of(operation->function);
    if (!type->effect)
        return;
    bool counts = strcmp(operation->key, HISTORY_COUNTER_KEY) == 0;
    struct writes_entry entry = {
        .operation = operation,
        .effect = counts ? HISTORY_ADDS : type->effect,
        .read = counts ? HISTORY_READ : type->read,
        .key = history_key_number(operation->key),
        .value = operation->value,
    };
    ARRAY_PUSH(writes->entries, writes->count, writes->capacity, entry);
}

static int compare_entries(const void *left, const void *right)
{
    const struct writes_entry *a = left, *b = right;
    int order = COMPARE(a->key, b->key) ?: COMPARE(a->operation, b->operation);
    return order ?: COMPARE(a->value, b->value);
}

static bool may_have_happened(const struct writes_entry *entry)
{
    return entry->operation->outcome == HISTORY_OK || entry->operation->outcome == HISTORY_UNKNOWN;
}

void writes_collect(struct writes *writes, const struct history *history)
{
    *writes = (struct writes){0};
    for (size_t i = 0; i < history->count; i++) {
        if (history->txns)
            collect_transaction(writes, history->txns, &history->operations[i]);
        else
            collect_operation(writes, &history->operations[i]);
    }
    if (writes->count)
        qsort(writes->entries, writes->count, sizeof(*writes->entries), compare_entries);
    for (size_t i = 0; i < writes->count; i++) {
        const struct writes_entry *entry = &writes->entries[i];
        if (entry->effect == HISTORY_REPLACES || entry->effect == HISTORY_INSERTS) {
            hash_table_at(&writes->by_value, entry->value, (int64_t)i);
        } else if (entry->effect == HISTORY_REMOVES && may_have_happened(entry)) {
            int64_t added = hash_table_get(&writes->by_value, entry->value, -1);
            if (added >= 0)
                writes->entries[added].may_be_removed = true;
        }
    }
}

void writes_free(struct writes *writes)
{
    free(writes->entries);
    hash_table_free(&writes->by_value);
}

size_t writes_find_key(const struct writes *writes, unsigned key)
{
    return SORTED_SEARCH(at, 0, writes->count, writes->entries[at].key < key);
}

const struct writes_entry *writes_find_value(const struct writes *writes, unsigned key,
                                             int64_t value)
{
    int64_t index = hash_table_get(&writes->by_value, value, -1);
    return index >= 0 && writes->entries[index].key == key ? &writes->entries[index] : NULL;
}

/* The balance is lowest if each debit applies when it begins, and each credit when it returns. */
bool writes_may_overdraw(const struct writes *writes)
{
    int64_t balance = 0;
    for (size_t i = 0, credited = 0; i < writes->count; i++) {
        const struct writes_entry *debit = &writes->entries[i];
        if (i == 0 || debit->key != debit[-1].key) {
            balance = TXN_BALANCE;
            credited = i;
        }
        if (debit->effect != HISTORY_ADDS || debit->value >= 0 || !may_have_happened(debit))
            continue;
        for (; credited < i; credited++) {
            const struct writes_entry *credit = &writes->entries[credited];
            if (credit->value < 0 || credit->operation->outcome != HISTORY_OK)
                continue;
            if (credit->operation->return_ns >= debit->operation->invoke_ns)
                break;
            balance += credit->value;
        }
        balance += debit->value;
        if (balance < 0)
            return true;
    }
    return false;
}

void writes_values_of_read(const struct history_operation *read, struct writes_values *values)
{
    values->count = 0;
    if (!read->string && read->value != HISTORY_NIL)
        ARRAY_PUSH(values->items, values->count, values->capacity, read->value);
    for (char *at = read->string, *end; at && *at; at = *end == ',' ? end + 1 : NULL) {
        int64_t piece = strtoll(at, &end, 10);
        piece = *end == ',' ? piece : HISTORY_GARBAGE;
        ARRAY_PUSH(values->items, values->count, values->capacity, piece);
    }
}

void writes_values_of_step(const struct txn_history *txns, const struct txn_operation *read,
                           struct writes_values *values)
{
    ARRAY_RESERVE(values->items, values->capacity, read->length);
    for (values->count = 0; values->count < read->length; values->count++)
        values->items[values->count] =
            txns->lists ? txns->elements[read->first + values->count] : read->value;
}

bool writes_are_shown(const struct history *history, const struct writes_values *values)
{
    return values->count &&
           values->items[0] != (history->txns && history->txns->balances ? TXN_BALANCE : 0);
}

static bool shows_a_write(const struct history *history, const struct history_operation *read,
                          struct writes_values *values)
{
    const struct txn_history *txns = history->txns;
    size_t count = 0;
    for (uint32_t i = 0; txns && i < txns->txns[read->value].count; i++) {
        const struct txn_operation *step = &txns->operations[txns->txns[read->value].operation + i];
        if (step->length == TXN_WRITES)
            break; /* A later step may see this write, even if the client never commits. */
        writes_values_of_step(txns, step, values);
        count += writes_are_shown(history, values);
    }
    if (operation_returns(read->function, OPERATION_RETURNS_ELEMENTS)) {
        count = reads_response_of(history, read).size;
    } else if (operation_returns(read->function, OPERATION_RETURNS_MESSAGES)) {
        history_list(history, read, &count);
    } else if (operation_returns(read->function, OPERATION_RETURNS_NUMBER) || read->string) {
        writes_values_of_read(read, values);
        count = writes_are_shown(history, values);
    }
    return count > 0;
}

bool writes_were_read(const struct history *history, uint64_t until_ns)
{
    struct writes_values values = {0};
    bool were_read = false;
    for (size_t i = 0; !were_read && i < history->count; i++) {
        const struct history_operation *read = &history->operations[i];
        were_read = read->outcome == HISTORY_OK && read->return_ns < until_ns &&
                    shows_a_write(history, read, &values);
    }
    free(values.items);
    return were_read;
}

/* A sum does not show which addition it lacks, so the last acknowledged one stands for it. */
static void compare_sum(const struct writes *writes, size_t first, size_t end,
                        const struct writes_values *values, uint8_t *presence)
{
    bool is_account = writes->entries[first].key != 0;
    int64_t least = is_account ? TXN_BALANCE : 0, most = least;
    int64_t found = values->count ? values->items[0] : 0;
    size_t last = end;
    for (size_t i = first; i < end; i++) {
        const struct writes_entry *entry = &writes->entries[i];
        bool is_certain = entry->operation->outcome == HISTORY_OK;
        if (!may_have_happened(entry))
            continue;
        least += is_certain || entry->value < 0 ? entry->value : 0;
        most += is_certain || entry->value > 0 ? entry->value : 0;
        last = is_certain ? i : last;
    }
    if (last < end && (found < least || (is_account && found > most)))
        presence[last] = is_account ? WRITES_OUTDATED : WRITES_MISSING;
}

/* Returns the largest sum that the additions can produce. Neither a lost write nor a lagging
 * replica explains a greater one. */
static int64_t highest_sum(const struct writes *writes, size_t first, size_t end)
{
    int64_t sum = writes->entries[first].key ? TXN_BALANCE : 0;
    for (size_t i = first; i < end; i++)
        sum += writes->entries[i].value > 0 ? writes->entries[i].value : 0;
    return sum;
}

const int64_t *writes_compare(const struct writes *writes, unsigned key,
                              const struct writes_values *values, uint8_t *presence)
{
    size_t first = writes_find_key(writes, key), end = writes_find_key(writes, key + 1);
    const struct history_operation *base = NULL; /* This write replaced what came before it. */
    const int64_t *foreign = NULL;
    struct hash_table found = {0};
    memset(presence + first, WRITES_PRESENT, end - first);
    if (first < end && writes->entries[first].effect == HISTORY_ADDS) {
        compare_sum(writes, first, end, values, presence);
        return values->count && values->items[0] > highest_sum(writes, first, end) ? values->items
                                                                                   : NULL;
    }
    for (size_t i = 0; i < values->count; i++) {
        const struct writes_entry *entry = writes_find_value(writes, key, values->items[i]);
        hash_table_add(&found, values->items[i], 1);
        if (!entry)
            foreign = &values->items[i];
        else if (entry->effect == HISTORY_REPLACES)
            base = entry->operation;
    }
    for (size_t i = first; i < end; i++) {
        const struct writes_entry *entry = &writes->entries[i];
        bool is_found = hash_table_count(&found, entry->value) > 0;
        if (entry->operation->outcome != HISTORY_OK || entry->may_be_removed ||
            is_found != (entry->effect == HISTORY_REMOVES))
            continue;
        if (!base)
            presence[i] = WRITES_MISSING;
        else if (base->return_ns < entry->operation->invoke_ns)
            presence[i] = WRITES_OUTDATED;
    }
    hash_table_free(&found);
    return foreign;
}

#include "chaos/history/txn.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/random.h"

void txn_history_free(struct txn_history *history)
{
    free(history->txns);
    free(history->operations);
    free(history->elements);
    free(history->name_at);
    hash_table_free(&history->key_numbers);
    text_free(&history->names);
    *history = (struct txn_history){0};
}

const char *txn_key_name(const struct txn_history *history, uint32_t key)
{
    assert(key < history->key_count);
    return text_get(&history->names) + history->name_at[key];
}

uint32_t txn_key(struct txn_history *history, const char *name)
{
    int64_t hash = (int64_t)(random_key_fold_text(0, name) >> 2);
    int64_t next = (int64_t)history->key_count, key;
    /* If another name has the same hash, this one takes the following number. */
    while ((key = *hash_table_at(&history->key_numbers, hash++, next)) != next)
        if (strcmp(txn_key_name(history, (uint32_t)key), name) == 0)
            return (uint32_t)key;
    ARRAY_PUSH(history->name_at, history->key_count, history->key_capacity, history->names.length);
    text_append_bytes(&history->names, name, strlen(name) + 1);
    return (uint32_t)key;
}

void txn_begin(struct txn_history *history, const struct txn *txn)
{
    ARRAY_RESERVE(history->txns, history->capacity, history->count + 1);
    history->txns[history->count] = *txn;
    history->txns[history->count].operation = (uint32_t)history->operation_count;
    history->txns[history->count++].count = 0;
}

void txn_add(struct txn_history *history, const struct txn_operation *operation)
{
    assert(history->count > 0 && history->operation_count < UINT32_MAX);
    ARRAY_PUSH(history->operations, history->operation_count, history->operation_capacity,
               *operation);
    history->txns[history->count - 1].count++;
}

uint64_t txn_add_elements(struct txn_history *history, const int64_t *elements, size_t count)
{
    uint64_t first = history->element_count;
    ARRAY_RESERVE(history->elements, history->element_capacity, history->element_count + count);
    if (count)
        memcpy(history->elements + first, elements, count * sizeof(elements[0]));
    history->element_count += count;
    return first;
}

void txn_copy(struct txn_history *history, const struct txn_history *from, size_t index)
{
    const struct txn *txn = &from->txns[index];
    txn_begin(history, txn);
    for (uint32_t i = 0; i < txn->count; i++) {
        struct txn_operation operation = from->operations[txn->operation + i];
        operation.key = txn_key(history, txn_key_name(from, operation.key));
        if (operation.length != TXN_WRITES && from->lists && from->elements)
            operation.first =
                txn_add_elements(history, from->elements + operation.first, operation.length);
        txn_add(history, &operation);
    }
    history->lists = from->lists;
    history->balances = from->balances;
    history->timed = from->timed;
    history->has_initial = from->has_initial;
    history->initial = from->initial;
}

void txn_from_registers(const struct history *registers, struct txn_history *history)
{
    *history = (struct txn_history){.timed = !registers->counted};
    for (size_t i = 0; i < registers->count; i++) {
        const struct history_operation *operation = &registers->operations[i];
        bool cas = operation_takes(operation->function, OPERATION_TAKES_PAIR),
             other = operation->outcome == HISTORY_MISMATCH;
        int64_t found = cas ? operation->expected : operation->value;
        uint32_t key = txn_key(history, operation->key);
        txn_begin(history, &(struct txn){.invoke = operation->invoke_ns,
                                         .end = operation->return_ns,
                                         .process = operation->process,
                                         .outcome = other ? HISTORY_FAIL : operation->outcome,
                                         .reads_known = cas});
        if (cas || history_reads(operation->function))
            txn_add(history, &(struct txn_operation){
                                 .key = key, .length = found != HISTORY_NIL, .value = found});
        if (!history_reads(operation->function))
            txn_add(history, &(struct txn_operation){
                                 .key = key, .length = TXN_WRITES, .value = operation->value});
    }
}

void txn_write_read(const struct txn_history *history, const struct txn_operation *operation,
                    struct text *out)
{
    if (!history->lists) {
        text_append(out, operation->length ? "%" PRId64 : "null", operation->value);
        return;
    }
    text_append(out, "[");
    for (uint32_t i = 0; i < operation->length; i++)
        text_append(out, "%s%" PRId64, i ? "," : "", history->elements[operation->first + i]);
    text_append(out, "]");
}

void txn_write(const struct txn_history *history, size_t index, bool called, struct text *out)
{
    const struct txn *txn = &history->txns[index];
    text_append(out, "[");
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct txn_operation *operation = &history->operations[txn->operation + i];
        bool writes = operation->length == TXN_WRITES;
        text_append(out, "%s[\"%s\",\"%s\",", i ? "," : "",
                    !writes             ? "r"
                    : history->lists    ? "append"
                    : history->balances ? "add"
                                        : "w",
                    txn_key_name(history, operation->key));
        if (writes)
            text_append(out, "%" PRId64, operation->value);
        else if (called)
            text_append(out, "null");
        else
            txn_write_read(history, operation, out);
        text_append(out, "]");
    }
    text_append(out, "]");
}

#include "chaos/history/txn.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"

/* Makes room for `more` elements after the first `count`. */
static void *grow(void *array, size_t count, size_t more, size_t *capacity, size_t size)
{
    if (count + more <= *capacity)
        return array;
    size_t doubled = *capacity ? *capacity * 2 : 64;
    *capacity = doubled > count + more ? doubled : count + more;
    return memory_resize(array, *capacity, size);
}

void txn_history_free(struct txn_history *history)
{
    free(history->txns);
    free(history->operations);
    free(history->elements);
    free(history->name_at);
    free(history->key_slots);
    text_free(&history->names);
    *history = (struct txn_history){0};
}

const char *txn_key_name(const struct txn_history *history, uint32_t key)
{
    assert(key < history->key_count);
    return text_get(&history->names) + history->name_at[key];
}

static size_t slot_of(const struct txn_history *history, const char *name)
{
    size_t mask = history->key_slot_count - 1;
    size_t slot = (size_t)random_key_fold_text(0, name) & mask;
    while (history->key_slots[slot] &&
           strcmp(txn_key_name(history, history->key_slots[slot] - 1), name) != 0)
        slot = (slot + 1) & mask;
    return slot;
}

static void grow_slots(struct txn_history *history)
{
    free(history->key_slots);
    history->key_slot_count = history->key_slot_count ? history->key_slot_count * 2 : 64;
    history->key_slots =
        memory_allocate_zeroed(history->key_slot_count, sizeof(history->key_slots[0]));
    for (size_t i = 0; i < history->key_count; i++)
        history->key_slots[slot_of(history, txn_key_name(history, (uint32_t)i))] = (uint32_t)i + 1;
}

uint32_t txn_key(struct txn_history *history, const char *name)
{
    if (history->key_count * 2 >= history->key_slot_count)
        grow_slots(history);
    size_t slot = slot_of(history, name);
    if (history->key_slots[slot])
        return history->key_slots[slot] - 1;
    history->name_at = grow(history->name_at, history->key_count, 1, &history->key_capacity,
                            sizeof(history->name_at[0]));
    history->name_at[history->key_count] = history->names.length;
    text_append_bytes(&history->names, name, strlen(name) + 1);
    history->key_slots[slot] = (uint32_t)++history->key_count;
    return history->key_slots[slot] - 1;
}

void txn_begin(struct txn_history *history, const struct txn *txn)
{
    history->txns =
        grow(history->txns, history->count, 1, &history->capacity, sizeof(history->txns[0]));
    history->txns[history->count] = *txn;
    history->txns[history->count].operation = (uint32_t)history->operation_count;
    history->txns[history->count++].count = 0;
}

void txn_add(struct txn_history *history, const struct txn_operation *operation)
{
    assert(history->count > 0 && history->operation_count < UINT32_MAX);
    history->operations = grow(history->operations, history->operation_count, 1,
                               &history->operation_capacity, sizeof(history->operations[0]));
    history->operations[history->operation_count++] = *operation;
    history->txns[history->count - 1].count++;
}

uint64_t txn_add_elements(struct txn_history *history, const int64_t *elements, size_t count)
{
    uint64_t first = history->element_count;
    history->elements = grow(history->elements, history->element_count, count,
                             &history->element_capacity, sizeof(history->elements[0]));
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
        if (operation.length != TXN_WRITES && from->lists)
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
        bool cas = operation->function == HISTORY_CAS,
             other = operation->outcome == HISTORY_MISMATCH;
        int64_t found = cas ? operation->expected : operation->value;
        uint32_t key = txn_key(history, operation->key);
        txn_begin(history, &(struct txn){.invoke = operation->invoke_ns,
                                         .end = operation->return_ns,
                                         .process = operation->process,
                                         .outcome = other ? HISTORY_FAIL : operation->outcome,
                                         .reads_known = cas});
        if (cas || operation->function == HISTORY_READ)
            txn_add(history, &(struct txn_operation){
                                 .key = key, .length = found != HISTORY_NIL, .value = found});
        if (operation->function != HISTORY_READ)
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

/* This pure code applies a transaction's steps to the text that was read from a key, for servers
 * that read and write whole values. A list is "3 7 9", and a register or an account is "7". */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/workload/outcome.h"

int64_t workload_parse_number(const char *text, size_t length, int64_t least)
{
    char digits[24], again[24];
    if (length == 0 || length >= sizeof(digits))
        return HISTORY_GARBAGE;
    memcpy(digits, text, length);
    digits[length] = '\0';
    long long value = strtoll(digits, NULL, 10);
    snprintf(again, sizeof(again), "%lld", value);
    return strcmp(digits, again) == 0 && value >= least ? value : HISTORY_GARBAGE;
}

static int64_t take_number(struct txn_history *txns, const char *text, size_t length)
{
    int64_t value = workload_parse_number(text, length, !txns->balances);
    if (value == HISTORY_GARBAGE)
        snprintf(txns->garbage, sizeof(txns->garbage), "%s", text);
    return value;
}

void workload_take_garbage(struct history_operation *operation, struct txn_history *txns)
{
    if (txns->garbage[0])
        outcome_set_garbage(operation, txns->garbage, strlen(txns->garbage));
    txns->garbage[0] = '\0';
}

void workload_take_read(struct txn_history *txns, struct txn_operation *read, const char *text)
{
    if (!txns->lists) {
        bool there = text[0] != '\0';
        read->length = txns->balances || there;
        read->value = there ? take_number(txns, text, strlen(text)) : TXN_BALANCE;
        return;
    }
    read->first = txns->element_count;
    for (read->length = 0; *text; read->length++) {
        size_t length = strcspn(text, " ");
        int64_t element = take_number(txns, text, length);
        txn_add_elements(txns, &element, 1);
        text += length + (text[length] == ' ');
    }
}

int workload_new_value(const struct txn_history *txns, const struct txn_operation *write,
                       const char *text, int64_t *value)
{
    *value = write->value;
    if (!txns->balances)
        return 1;
    int64_t balance = text[0] ? workload_parse_number(text, strlen(text), 0) : TXN_BALANCE;
    return __builtin_add_overflow(*value, balance, value) || *value < 0 ? -ERANGE : 1;
}

[[nodiscard]]
static int write_step(const struct txn_history *txns, const struct txn_operation *write,
                      struct text *now)
{
    int64_t value;
    int code = workload_new_value(txns, write, text_get(now), &value);
    if (txns->lists && now->length > 0)
        text_append(now, " ");
    else if (!txns->lists)
        text_clear(now);
    text_append(now, "%" PRId64, value);
    return code;
}

int workload_apply_to_key(struct txn_history *txns, uint32_t key, const char *text, size_t length,
                          struct text *now)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    int changes = 0;
    text_clear(now);
    text_append_bytes(now, text, length);
    for (uint32_t i = 0; i < txn->count && changes >= 0; i++) {
        struct txn_operation *step = &txns->operations[txn->operation + i];
        if (step->key != key)
            continue;
        if (step->length == TXN_WRITES)
            changes = write_step(txns, step, now);
        else
            workload_take_read(txns, step, text_get(now));
    }
    return changes;
}

bool workload_is_first_use(const struct txn_history *txns, uint32_t step)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    const struct txn_operation *steps = &txns->operations[txn->operation];
    for (uint32_t i = 0; i < step; i++)
        if (steps[i].key == steps[step].key)
            return false;
    return true;
}

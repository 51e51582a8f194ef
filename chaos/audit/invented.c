/* Finds well-formed values that no client wrote. A driver can't recognize them, because that takes
 * the writes of all clients. Sums are left to their checkers. */
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/internal.h"
#include "chaos/history/reads.h"
#include "chaos/workload/outcome.h"
#include "proxy/base/text.h"

static const int64_t *find_among(const struct audit *audit, const char *key, const int64_t *values,
                                 size_t count)
{
    unsigned number = history_key_number(key);
    for (size_t i = 0; i < count; i++)
        if (!writes_find_value(&audit->writes, number, values[i]))
            return &values[i];
    return NULL;
}

static const int64_t *find_in_transaction(const struct audit *audit, const struct txn *txn)
{
    const struct txn_history *txns = audit->setup.history->txns;
    const int64_t *found = NULL;
    for (uint32_t i = 0; !found && !txns->balances && i < txn->count; i++) {
        const struct txn_operation *step = &txns->operations[txn->operation + i];
        if (step->length != TXN_WRITES && step->length > 0)
            found =
                find_among(audit, txn_key_name(txns, step->key),
                           txns->lists ? &txns->elements[step->first] : &step->value, step->length);
    }
    return found;
}

static const int64_t *find_in_poll(const struct audit *audit, const struct history_operation *poll)
{
    size_t count;
    const int64_t *pairs = history_list(audit->setup.history, poll, &count), *found = NULL;
    for (size_t i = 1; !found && i < count; i += 2)
        found = find_among(audit, poll->key, &pairs[i], 1);
    return found;
}

static const int64_t *find_in(const struct audit *audit, const struct history_operation *operation)
{
    const struct history *history = audit->setup.history;
    switch (operation_type_of(operation->function)->result) {
    case OPERATION_RETURNS_STEPS:
        return find_in_transaction(audit, &history->txns->txns[operation->value]);
    case OPERATION_RETURNS_MESSAGES:
        return find_in_poll(audit, operation);
    case OPERATION_RETURNS_ELEMENTS: {
        struct reads_response response = reads_response_of(history, operation);
        return find_among(audit, operation->key, response.added, response.added_count);
    }
    case OPERATION_RETURNS_NUMBER:
        if (operation->value == HISTORY_NIL || strcmp(operation->key, HISTORY_COUNTER_KEY) == 0)
            return NULL;
        return find_among(audit, operation->key, &operation->value, 1);
    default:
        return NULL;
    }
}

/* Returns the rest of the string from its first piece that no client wrote, or NULL. */
static const char *find_in_string(const struct audit *audit, const struct history_operation *read)
{
    for (char *at = read->string, *end; at && *at; at = end + 1) {
        int64_t piece = strtoll(at, &end, 10);
        if (*end != ',' || find_among(audit, read->key, &piece, 1))
            return at;
    }
    return NULL;
}

void audit_mark_invented_values(struct audit *audit)
{
    for (size_t i = 0; i < audit->setup.history->count; i++) {
        struct history_operation *operation = &audit->setup.history->operations[i];
        if (operation->outcome != HISTORY_OK || operation->is_garbage)
            continue;
        const int64_t *value = find_in(audit, operation);
        char number[TEXT_DECIMAL_MAX];
        if (value)
            text_format_decimal(*value, number);
        const char *text = value ? number : find_in_string(audit, operation);
        if (text) {
            outcome_set_garbage(operation, text, strlen(text));
            return;
        }
    }
}

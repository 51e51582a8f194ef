/* apkv has no transactions, so its bank client reads first and then changes the accounts one at a
 * time. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/workload/exchange.h"

#define ACCOUNTS "bank" /* This hash holds each account's difference from its initial balance. */

static struct txn_operation *steps_of(const struct exchange *exchange, uint32_t *count)
{
    const struct txn *txn = &exchange->txns->txns[exchange->txns->count - 1];
    *count = txn->count;
    return &exchange->txns->operations[txn->operation];
}

static bool is_error(const struct exchange_response *response)
{
    return response->code < 0 || response->reply->kind == RESP_ERROR;
}

static bool give_up(struct exchange *exchange, const struct exchange_response *response)
{
    const char *why = response->code < 0 ? response->message : response->reply->text;
    exchange->operation->outcome = exchange->changed ? HISTORY_UNKNOWN : HISTORY_FAIL;
    outcome_set_reason(exchange->operation, why,
                       response->code < 0 ? strlen(why) : response->reply->length);
    if (!is_error(response))
        outcome_set_garbage_reply(exchange->operation, response->reply);
    return false;
}

/* Converts a field of the hash into a balance. Returns false if it is malformed. */
static bool take_balance(const struct resp_reply *reply, int64_t *value)
{
    int64_t change = 0;
    bool is_valid =
        reply->kind == RESP_NIL ||
        (reply->kind == RESP_BULK && resp_parse_integer(reply->text, reply->length, &change));
    *value = is_valid ? TXN_BALANCE + change : HISTORY_GARBAGE;
    return is_valid;
}

/* Processes the reply to HGETALL, which has all accounts. */
static bool take_accounts(struct exchange *exchange, const struct exchange_response *response)
{
    uint32_t count;
    struct txn_operation *steps = steps_of(exchange, &count);
    if (is_error(response) || response->reply->kind != RESP_ARRAY)
        return give_up(exchange, response);
    for (uint32_t i = 0; i < count; i++) {
        steps[i].length = 1;
        steps[i].value = TXN_BALANCE;
    }
    const char *at = response->reply->text, *end = at + response->reply->length;
    while (at < end) { /* The elements are complete, because the array has been parsed. */
        struct resp_reply field, value;
        at += resp_parse_reply(at, (size_t)(end - at), &field);
        at += resp_parse_reply(at, (size_t)(end - at), &value);
        for (uint32_t i = 0; i < count; i++)
            if (resp_reply_is(&field, txn_key_name(exchange->txns, steps[i].key)) &&
                !take_balance(&value, &steps[i].value))
                outcome_set_garbage_reply(exchange->operation, &value);
    }
    exchange->operation->outcome = HISTORY_OK;
    return false;
}

static void request_change(struct exchange *exchange)
{
    uint32_t count;
    const struct txn_operation *step = &steps_of(exchange, &count)[exchange->step++];
    char by[24];
    snprintf(by, sizeof(by), "%lld", (long long)step->value);
    exchange_set_request(
        exchange,
        (const char *const[]){"HINCRBY", ACCOUNTS, txn_key_name(exchange->txns, step->key), by}, 4);
}

static bool take_change(struct exchange *exchange, const struct exchange_response *response)
{
    uint32_t count;
    steps_of(exchange, &count);
    exchange->changed |= response->sent;
    if (is_error(response) || response->reply->kind != RESP_INTEGER)
        return give_up(exchange, response);
    exchange->operation->outcome = HISTORY_OK;
    if (exchange->step == count)
        return false;
    request_change(exchange);
    return true;
}

static bool take_first(struct exchange *exchange, const struct exchange_response *response)
{
    uint32_t count;
    int64_t balance;
    if (is_error(response) || !take_balance(response->reply, &balance))
        return give_up(exchange, response);
    if (balance + steps_of(exchange, &count)[0].value < 0) {
        outcome_decline(exchange->operation);
        return false;
    }
    exchange->take = take_change;
    request_change(exchange);
    return true;
}

void exchange_begin_bank(struct exchange *exchange)
{
    uint32_t count;
    const struct txn_operation *steps = steps_of(exchange, &count);
    bool reads = steps[0].length != TXN_WRITES;
    const char *words[] = {reads ? "HGETALL" : "HGET", ACCOUNTS,
                           txn_key_name(exchange->txns, steps[0].key)};
    exchange_set_request(exchange, words, reads ? 2 : 3);
    exchange->take = reads ? take_accounts : take_first;
}

/* A bank on apkv, which has no transactions: its client looks, and then changes one account after
 * the other. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/workload/exchange.h"

#define ACCOUNTS "bank" /* a hash, whose fields are what accounts have more or less than at first */

static struct txn_operation *steps_of(const struct talk *talk, uint32_t *count)
{
    const struct txn *txn = &talk->txns->txns[talk->txns->count - 1];
    *count = txn->count;
    return &talk->txns->operations[txn->operation];
}

static bool is_wrong(const struct exchange_response *answer)
{
    return answer->code < 0 || answer->reply->kind == RESP_ERROR;
}

static bool give_up(struct talk *talk, const struct exchange_response *answer)
{
    const char *why = answer->code < 0 ? answer->message : answer->reply->text;
    talk->operation->outcome = talk->changed ? HISTORY_UNKNOWN : HISTORY_FAIL;
    driver_set_reason(talk->operation, why, answer->code < 0 ? strlen(why) : answer->reply->length);
    return false;
}

/* *value: of an account whose field the reply is. */
static bool take_balance(const struct resp_reply *reply, int64_t *value)
{
    char digits[24] = "0";
    if (reply->kind == RESP_BULK && reply->length < sizeof(digits))
        snprintf(digits, sizeof(digits), "%.*s", (int)reply->length, reply->text);
    *value = TXN_BALANCE + strtoll(digits, NULL, 10);
    return reply->kind == RESP_BULK || reply->kind == RESP_NIL;
}

/* All accounts at once, as this server has them. */
static bool take_accounts(struct talk *talk, const struct exchange_response *answer)
{
    uint32_t count;
    struct txn_operation *steps = steps_of(talk, &count);
    if (is_wrong(answer) || answer->reply->kind != RESP_ARRAY)
        return give_up(talk, answer);
    for (uint32_t i = 0; i < count; i++) {
        steps[i].length = 1;
        steps[i].value = TXN_BALANCE;
    }
    const char *at = answer->reply->text, *end = at + answer->reply->length;
    while (at < end) { /* whole, as the array was */
        struct resp_reply field, value;
        at += resp_parse_reply(at, (size_t)(end - at), &field);
        at += resp_parse_reply(at, (size_t)(end - at), &value);
        for (uint32_t i = 0; i < count; i++)
            if (resp_reply_is(&field, txn_key_name(talk->txns, steps[i].key)))
                take_balance(&value, &steps[i].value);
    }
    talk->operation->outcome = HISTORY_OK;
    return false;
}

static void ask_change(struct talk *talk)
{
    uint32_t count;
    const struct txn_operation *step = &steps_of(talk, &count)[talk->step++];
    char by[24];
    snprintf(by, sizeof(by), "%lld", (long long)step->value);
    exchange_ask(
        talk, (const char *const[]){"HINCRBY", ACCOUNTS, txn_key_name(talk->txns, step->key), by},
        4);
}

static bool take_change(struct talk *talk, const struct exchange_response *answer)
{
    uint32_t count;
    steps_of(talk, &count);
    talk->changed |= answer->sent;
    if (is_wrong(answer))
        return give_up(talk, answer);
    talk->operation->outcome = HISTORY_OK;
    if (talk->step == count)
        return false;
    ask_change(talk);
    return true;
}

static bool take_first(struct talk *talk, const struct exchange_response *answer)
{
    uint32_t count;
    int64_t balance;
    if (is_wrong(answer) || !take_balance(answer->reply, &balance))
        return give_up(talk, answer);
    if (balance + steps_of(talk, &count)[0].value < 0) {
        driver_decline(talk->operation);
        return false;
    }
    talk->take = take_change;
    ask_change(talk);
    return true;
}

void exchange_begin_bank(struct talk *talk)
{
    uint32_t count;
    const struct txn_operation *steps = steps_of(talk, &count);
    bool reads = steps[0].length != TXN_WRITES;
    const char *words[] = {reads ? "HGETALL" : "HGET", ACCOUNTS,
                           txn_key_name(talk->txns, steps[0].key)};
    exchange_ask(talk, words, reads ? 2 : 3);
    talk->take = reads ? take_accounts : take_first;
}

/* A transaction over the Redis protocol watches all of its keys (WATCH), reads them (GET), and
 * queues its writes (MULTI, SET) for EXEC, which does nothing if a watched key has changed. A
 * read-only transaction also ends with EXEC, because otherwise its reads might not be a snapshot.
 * All of this belongs to one connection. Requests after WATCH are never sent on a new connection,
 * and an error before EXEC closes the connection, which aborts the transaction. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/workload/exchange.h"

struct exchange_change {
    const char *key;
    struct text value; /* the key's new value */
};

/* Finds the first element of the reply to EXEC that is not OK. Redis executes the other commands
 * even if one fails. */
static bool find_failure(const struct resp_reply *reply, struct resp_reply *element)
{
    const char *at = reply->text, *end = reply->text + reply->length;
    while (at < end) {
        long used = resp_parse_reply(at, (size_t)(end - at), element);
        if (used <= 0 || !resp_reply_is(element, "OK"))
            return true;
        at += used;
    }
    return false;
}

void exchange_interpret_exec(struct history_operation *operation, int code, bool ended,
                             const struct resp_reply *reply, const char *message)
{
    static const char unexpected[] = "unexpected reply";
    struct resp_reply element = {.kind = RESP_NIL};
    operation->reason[0] = '\0';
    if (code < 0 || reply->kind == RESP_ERROR) {
        outcome_interpret_add(operation, code, ended, reply, message);
        operation->outcome = ended ? operation->outcome : HISTORY_FAIL;
    } else if (reply->kind == RESP_NIL) {
        operation->outcome = HISTORY_FAIL;
        outcome_set_reason(operation, OUTCOME_CONFLICT, strlen(OUTCOME_CONFLICT));
    } else if (reply->kind == RESP_ARRAY && !find_failure(reply, &element)) {
        operation->outcome = HISTORY_OK;
    } else {
        bool error = element.kind == RESP_ERROR;
        operation->outcome = HISTORY_UNKNOWN;
        outcome_set_reason(operation, error ? element.text : unexpected,
                           error ? element.length : strlen(unexpected));
    }
}

static const struct txn *txn_of(const struct exchange *exchange)
{
    return &exchange->txns->txns[exchange->txns->count - 1];
}

static uint32_t key_at(const struct exchange *exchange, uint32_t step)
{
    return exchange->txns->operations[txn_of(exchange)->operation + step].key;
}

/* Returns true unless the reply has one of the two kinds. In *checked, an unexpected kind of reply
 * becomes a protocol error. */
static bool is_wrong(const struct exchange_response *response, enum resp_kind kind,
                     enum resp_kind other, struct exchange_response *checked)
{
    *checked = *response;
    if (response->code < 0 || response->reply->kind == RESP_ERROR)
        return true;
    if (response->reply->kind == kind || response->reply->kind == other)
        return false;
    checked->code = -EPROTO;
    checked->message = "unexpected reply";
    return true;
}

/* Ends a transaction that failed before EXEC, and therefore had no effect. */
static bool give_up(struct exchange *exchange, const struct exchange_response *response)
{
    exchange_interpret_exec(exchange->operation, response->code, false, response->reply,
                            response->message);
    exchange->code = response->code;
    exchange->must_close = true;
    return false;
}

static bool take_end(struct exchange *exchange, const struct exchange_response *response)
{
    struct exchange_response checked;
    exchange->must_close = is_wrong(response, RESP_ARRAY, RESP_NIL, &checked);
    exchange->code = checked.code;
    exchange->has_conflict = checked.code == 0 && response->reply->kind == RESP_NIL;
    exchange_interpret_exec(exchange->operation, checked.code,
                            exchange->change_count > 0 && response->sent, response->reply,
                            checked.message);
    return false;
}

/* Processes the reply to MULTI or SET. */
static bool take_queued(struct exchange *exchange, const struct exchange_response *response)
{
    struct exchange_response checked;
    if (is_wrong(response, RESP_STATUS, RESP_STATUS, &checked))
        return give_up(exchange, &checked);
    if (exchange->changing == exchange->change_count) {
        exchange_set_request(exchange, (const char *const[]){"EXEC"}, 1);
        exchange->take = take_end;
        return true;
    }
    const struct exchange_change *change = &exchange->changes[exchange->changing++];
    const char *words[] = {"SET", change->key, text_get(&change->value)};
    exchange_set_request(exchange, words, 3);
    return true;
}

/* Requests the next key that has not been read yet, or MULTI after the last. */
static bool read_next(struct exchange *exchange)
{
    while (exchange->step < txn_of(exchange)->count &&
           !workload_is_first_use(exchange->txns, exchange->step))
        exchange->step++;
    if (exchange->step < txn_of(exchange)->count) {
        const char *words[] = {"GET",
                               txn_key_name(exchange->txns, key_at(exchange, exchange->step))};
        exchange_set_request(exchange, words, 2);
        return true;
    }
    exchange_set_request(exchange, (const char *const[]){"MULTI"}, 1);
    exchange->take = take_queued;
    return true;
}

/* Applies the transaction to the value that was read, and keeps the new value. */
static bool take_value(struct exchange *exchange, const struct exchange_response *response)
{
    struct exchange_response checked;
    const struct resp_reply *reply = response->reply;
    if (is_wrong(response, RESP_BULK, RESP_NIL, &checked))
        return give_up(exchange, &checked);
    bool there = reply->kind == RESP_BULK;
    uint32_t key = key_at(exchange, exchange->step++);
    struct exchange_change *change = &exchange->changes[exchange->change_count];
    int changes = workload_apply_to_key(exchange->txns, key, there ? reply->text : "",
                                        there ? reply->length : 0, &change->value);
    if (changes == -ERANGE) {
        outcome_decline(exchange->operation);
        exchange->must_close = true;
        return false;
    }
    change->key = txn_key_name(exchange->txns, key);
    exchange->change_count += changes > 0;
    return read_next(exchange);
}

static bool take_watch(struct exchange *exchange, const struct exchange_response *response)
{
    struct exchange_response checked;
    if (is_wrong(response, RESP_STATUS, RESP_STATUS, &checked))
        return give_up(exchange, &checked);
    exchange->bound = true;
    exchange->take = take_value;
    return read_next(exchange);
}

void exchange_begin_transaction(struct exchange *exchange)
{
    uint32_t steps = txn_of(exchange)->count;
    const char **words = memory_allocate_zeroed(steps + 1, sizeof(*words));
    size_t count = 0;
    words[count++] = "WATCH";
    for (uint32_t i = 0; i < steps; i++)
        if (workload_is_first_use(exchange->txns, i))
            words[count++] = txn_key_name(exchange->txns, key_at(exchange, i));
    exchange_set_request(exchange, words, count);
    free(words);
    exchange->changes = memory_allocate_zeroed(steps + 1, sizeof(*exchange->changes));
    exchange->take = take_watch;
}

static void free_changes(struct exchange *exchange)
{
    for (uint32_t i = 0; exchange->changes && i <= txn_of(exchange)->count; i++)
        text_free(&exchange->changes[i].value);
    free(exchange->changes);
    exchange->changes = NULL;
}

void exchange_end(struct exchange *exchange)
{
    free_changes(exchange);
    txn_history_free(&exchange->own);
    text_free(&exchange->request);
}

/* ---- an element of a list -------------------------------------------------------------------- */

void exchange_begin_addition(struct exchange *exchange)
{
    const struct history_operation *operation = exchange->operation;
    exchange->own.lists = true;
    exchange->txns = &exchange->own;
    txn_begin(&exchange->own, &(struct txn){0});
    txn_add(&exchange->own, &(struct txn_operation){.key = txn_key(&exchange->own, operation->key),
                                                    .length = TXN_WRITES,
                                                    .value = operation->value});
    exchange_begin_transaction(exchange);
}

bool exchange_adds_again(struct exchange *exchange)
{
    if (exchange->txns != &exchange->own || !exchange->has_conflict)
        return false;
    free_changes(exchange);
    exchange->step = exchange->change_count = exchange->changing = 0;
    exchange->bound = exchange->has_conflict = false;
    exchange_begin_transaction(exchange);
    return true;
}

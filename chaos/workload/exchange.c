/* This file performs single-request operations and dispatches those that need several. */
#include "chaos/workload/exchange.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/limits.h"

typedef void interpret_fn(struct history_operation *operation, int code, bool sent,
                          const struct resp_reply *reply, const char *message);

static void interpret_removal(struct history_operation *operation, int code, bool sent,
                              const struct resp_reply *reply, const char *message)
{
    outcome_interpret_add(operation, code, sent, reply, message);
    if (code == 0 && reply->kind == RESP_INTEGER && reply->integer == 0) {
        operation->outcome = HISTORY_MISMATCH;
        operation->reason[0] = '\0';
    }
}

static const struct {
    const char *command;
    interpret_fn *interpret;
} commands[HISTORY_FUNCTIONS] = {
    [HISTORY_READ] = {"GET", outcome_interpret_register},
    [HISTORY_WRITE] = {"SET", outcome_interpret_register},
    [HISTORY_CAS] = {"CAS", outcome_interpret_register},
    [HISTORY_ADD] = {"SADD", outcome_interpret_add},
    [HISTORY_REMOVE] = {"SREM", interpret_removal},
    [HISTORY_GET] = {"GET", outcome_interpret_string},
    [HISTORY_PUT] = {"SET", outcome_interpret_string},
    [HISTORY_APPEND] = {"APPEND", outcome_interpret_string},
};

/* A command's key is its first argument; WATCH has nothing but keys. */
void exchange_set_request(struct exchange *exchange, const char *const *words, size_t count)
{
    size_t keys = strcmp(words[0], "WATCH") == 0 ? count : 1;
    text_clear(&exchange->request);
    resp_append_prefixed(&exchange->request, words, count, exchange->prefix, keys);
}

static bool is_counter(const struct history_operation *operation)
{
    return strcmp(operation->key, HISTORY_COUNTER_KEY) == 0;
}

static bool take_one(struct exchange *exchange, const struct exchange_response *response)
{
    struct history_operation *operation = exchange->operation;
    interpret_fn *interpret =
        is_counter(operation) ? outcome_interpret_count : commands[operation->function].interpret;
    interpret(operation, response->code, response->sent, response->reply, response->message);
    if (exchange->session && operation->outcome == HISTORY_UNKNOWN &&
        strncmp(operation->reason, "NOSESSION ", strlen("NOSESSION ")) == 0) {
        operation->outcome = HISTORY_FAIL;
        exchange->session->id = 0;
    }
    return false;
}

/* Makes the request from words like those of exchange_set_request, and wraps it in ONCE. */
static void request_in_session(struct exchange *exchange, const char *const *words, size_t count)
{
    char id[24], sequence[24], key[EXPERIMENT_PREFIX_MAX + HISTORY_KEY_MAX];
    text_format_decimal(exchange->session->id, id);
    text_format_decimal(exchange->session->sequence, sequence);
    snprintf(key, sizeof(key), "%s%s", exchange->prefix, words[1]);
    const char *wrapped[] = {"ONCE", id, sequence, words[0], key, words[2], words[count - 1]};
    text_clear(&exchange->request);
    resp_append_command(&exchange->request, wrapped, 3 + count);
}

static void request_operation(struct exchange *exchange)
{
    const struct history_operation *operation = exchange->operation;
    char value[HISTORY_PIECE_MAX], expected[24];
    const char *command = commands[operation->function].command;
    bool reads = history_reads(operation->function), swaps = operation->function == HISTORY_CAS;
    if (history_has_strings(operation->function))
        history_piece(operation->value, value);
    else if (!reads)
        text_format_decimal(operation->value, value);
    if (swaps)
        text_format_decimal(operation->expected, expected);
    if (is_counter(operation) && !reads)
        command = "INCRBY";
    const char *words[] = {command, operation->key, swaps ? expected : value, value};
    (exchange->session ? request_in_session : exchange_set_request)(exchange, words,
                                                                    reads   ? 2
                                                                    : swaps ? 4
                                                                            : 3);
    exchange->take = take_one;
}

/* If no session can be opened, the write has not been sent, so it has certainly failed. */
static bool take_session(struct exchange *exchange, const struct exchange_response *response)
{
    if (response->code == 0 && response->reply->kind == RESP_INTEGER &&
        response->reply->integer > 0) {
        exchange->session->id = response->reply->integer;
        request_operation(exchange);
        return true;
    }
    outcome_interpret_add(exchange->operation, response->code, false, response->reply,
                          response->message);
    exchange->operation->outcome = HISTORY_FAIL;
    return false;
}

void exchange_use_session(struct exchange *exchange, struct exchange_session *session)
{
    if (!session || history_reads(exchange->operation->function))
        return;
    exchange->session = session;
    if (session->id) {
        request_operation(exchange);
        return;
    }
    text_clear(&exchange->request);
    resp_append_command(&exchange->request, (const char *const[]){"SESSION", "OPEN"}, 2);
    exchange->take = take_session;
}

/* ---- all elements of a set ------------------------------------------------------------------- */

static bool read_members(struct exchange *exchange, const struct resp_reply *reply)
{
    const char *at = reply->text, *end = reply->text + reply->length;
    if (reply->kind != RESP_ARRAY)
        return false;
    exchange->elements =
        memory_allocate_zeroed((size_t)reply->integer + 1, sizeof(*exchange->elements));
    while (at < end) {
        struct resp_reply element;
        long used = resp_parse_reply(at, (size_t)(end - at), &element);
        if (used <= 0 || element.kind != RESP_BULK)
            return false;
        int64_t value = workload_parse_number(element.text, element.length, 1);
        if (value == HISTORY_GARBAGE)
            outcome_set_garbage_reply(exchange->operation, &element);
        exchange->elements[exchange->count++] = value;
        at += used;
    }
    return true;
}

/* raftkv stores a set as a list under one key. */
static bool read_list(struct exchange *exchange, const struct resp_reply *reply)
{
    struct txn_history txns = {.lists = true};
    struct txn_operation list = {0};
    struct text text = {0};
    if (reply->kind != RESP_BULK && reply->kind != RESP_NIL)
        return false;
    text_append_bytes(&text, reply->text, reply->kind == RESP_BULK ? reply->length : 0);
    workload_take_read(&txns, &list, text_get(&text));
    workload_take_garbage(exchange->operation, &txns);
    text_free(&text);
    exchange->count = list.length;
    exchange->elements = memory_allocate_zeroed(list.length + 1, sizeof(*exchange->elements));
    if (list.length)
        memcpy(exchange->elements, txns.elements, list.length * sizeof(*exchange->elements));
    txn_history_free(&txns);
    return true;
}

static bool take_elements(struct exchange *exchange, const struct exchange_response *response,
                          bool (*read)(struct exchange *exchange, const struct resp_reply *reply))
{
    const struct resp_reply *reply = response->reply;
    exchange->operation->reason[0] = '\0';
    exchange->operation->outcome = HISTORY_OK;
    if (response->code == 0 && read(exchange, reply))
        return false;
    exchange->operation->outcome = HISTORY_FAIL;
    if (response->code < 0)
        outcome_refuse(exchange->operation, response->message);
    else if (reply->kind == RESP_ERROR)
        outcome_set_reason(exchange->operation, reply->text, reply->length);
    else
        outcome_set_garbage_reply(exchange->operation, reply);
    free(exchange->elements);
    exchange->elements = NULL;
    exchange->count = 0;
    return false;
}

static bool take_members(struct exchange *exchange, const struct exchange_response *response)
{
    return take_elements(exchange, response, read_members);
}

static bool take_list(struct exchange *exchange, const struct exchange_response *response)
{
    return take_elements(exchange, response, read_list);
}

static void request_elements(struct exchange *exchange, bool listed)
{
    const char *words[] = {listed ? "GET" : "SMEMBERS", HISTORY_SET_KEY};
    exchange_set_request(exchange, words, 2);
    exchange->take = listed ? take_list : take_members;
}

/* ---- Dispatch ------------------------------------------------------------------------------- */

void exchange_begin(struct exchange *exchange, enum experiment_system system, const char *prefix,
                    struct history_operation *operation, struct txn_history *txns)
{
    *exchange = (struct exchange){.prefix = prefix, .operation = operation, .txns = txns};
    if (operation->function == HISTORY_TXN)
        (system == EXPERIMENT_APKV ? exchange_begin_bank : exchange_begin_transaction)(exchange);
    else if (operation->function == HISTORY_LIST)
        request_elements(exchange, system == EXPERIMENT_RAFTKV);
    else if (operation->function == HISTORY_ADD && system == EXPERIMENT_RAFTKV &&
             !is_counter(operation))
        exchange_begin_addition(exchange);
    else
        request_operation(exchange);
}

bool exchange_take(struct exchange *exchange, const struct exchange_response *response)
{
    exchange->code = response->code;
    exchange->operation->timed_out = response->code == -ETIMEDOUT;
    if (exchange->take(exchange, response) || exchange_adds_again(exchange))
        return true;
    if (exchange->txns)
        workload_take_garbage(exchange->operation, exchange->txns);
    if (exchange->code == -EPROTO)
        outcome_set_garbage_reply(exchange->operation, response->reply);
    return false;
}

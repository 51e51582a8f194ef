/* This file builds requests for external client programs and interprets their responses. They use
 * Maelstrom's protocol (chaos/doc/CLIENTS.md). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/external/answer.h"
#include "chaos/driver/protocol.h"
#include "chaos/workload/outcome.h"
#include "proxy/base/random.h"

enum { KEY_DOES_NOT_EXIST = 20, PRECONDITION_FAILED = 22 };

/* These error codes guarantee that the operation did not happen. */
static const struct {
    int code;
    const char *name;
} definite[] = {{1, "node-not-found"},
                {10, "not-supported"},
                {11, "temporarily-unavailable"},
                {12, "malformed-request"},
                {14, "abort"},
                {20, "key-does-not-exist"},
                {21, "key-already-exists"},
                {22, "precondition-failed"},
                {30, "txn-conflict"}};

/* Returns 3 for "k3", because Maelstrom's keys are numbers. */
static json_int_t number_of(const char *key)
{
    return strtoll(key + strcspn(key, "0123456789"), NULL, 10);
}

static bool is_counter(const struct history_operation *operation)
{
    return strcmp(operation->key, HISTORY_COUNTER_KEY) == 0;
}

json_t *protocol_build_request(const struct history_operation *operation)
{
    const struct operation_type *type = operation_type_of(operation->function);
    json_t *request = json_pack("{s:s}", "type", type->request);
    json_int_t key = number_of(operation->key), value = operation->value;
    char log[TEXT_DECIMAL_MAX], piece[HISTORY_PIECE_MAX];
    text_format_decimal(key, log);
    if (type->argument == OPERATION_TAKES_OFFSET) {
        json_object_set_new(request, type->member, json_pack("{s:I}", log, value));
        return request;
    }
    if (type->key == OPERATION_LOG_KEY)
        json_object_set_new(request, "key", json_string(log));
    else if (type->key == OPERATION_NUMBERED_KEY && !is_counter(operation))
        json_object_set_new(request, "key", json_integer(key));
    if (type->argument == OPERATION_TAKES_PAIR)
        json_object_set_new(request, "from", json_integer(operation->expected));
    if (type->argument == OPERATION_TAKES_STRING) {
        history_piece(value, piece);
        json_object_set_new(request, type->member, json_string(piece));
    } else if (type->member) {
        json_object_set_new(request, is_counter(operation) ? "delta" : type->member,
                            json_integer(value));
    }
    if (operation->lease_ms) {
        json_object_set_new(request, "lease_ms", json_integer(operation->lease_ms));
        json_object_set_new(request, "lease_s", json_integer((operation->lease_ms + 999) / 1000));
    }
    return request;
}

/* Reads an integer, or a string that holds one, because many clients return only strings. */
static bool read_number(const json_t *value, int64_t *number)
{
    const char *text = json_string_value(value);
    char *end;
    if (json_is_integer(value)) {
        *number = json_integer_value(value);
        return *number != HISTORY_NIL;
    }
    if (!text || (*text != '-' && (*text < '0' || *text > '9')))
        return false;
    errno = 0;
    *number = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0' && *number != HISTORY_NIL;
}

static void set_garbage(struct history_operation *operation, const json_t *response)
{
    char reason[200];
    char *text = json_dumps(response, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);
    int length = snprintf(reason, sizeof(reason), "unexpected answer %s", text ? text : "null");
    outcome_set_reason(operation, reason,
                       length < (int)sizeof(reason) ? (size_t)length : sizeof(reason) - 1);
    operation->is_garbage = true;
    free(text);
}

/* Interprets the value of a read or a dequeue. */
static void interpret_value(struct history_operation *operation, const json_t *response)
{
    const json_t *value = json_object_get(response, "value");
    if (json_is_null(value))
        operation->value = HISTORY_NIL;
    else if (!read_number(value, &operation->value) ||
             operation->value < (is_counter(operation) ? 0 : 1)) {
        operation->value = HISTORY_GARBAGE;
        set_garbage(operation, value ? value : response);
    }
}

/* A value that is not a string is recorded as its JSON text. */
static void interpret_string(struct history_operation *operation, const json_t *response)
{
    const json_t *value = json_object_get(response, "value");
    char *text = json_is_string(value) || json_is_null(value)
                     ? NULL
                     : json_dumps(value ? value : response, JSON_ENCODE_ANY | JSON_COMPACT);
    if (text)
        outcome_set_string(operation, text, strlen(text));
    else
        outcome_set_string(operation, json_string_value(value), json_string_length(value));
    free(text);
}

/* An identifier may be any JSON value. Unless it is an integer, the operation gets its hash as the
 * value and its text as the reason. */
static void interpret_id(struct history_operation *operation, const json_t *response)
{
    const json_t *id = json_object_get(response, "id");
    char *text = id ? json_dumps(id, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS) : NULL;
    if (!text || json_is_null(id)) {
        operation->outcome = HISTORY_UNKNOWN;
        set_garbage(operation, response);
    } else if (json_is_integer(id) && json_integer_value(id) != HISTORY_NIL) {
        operation->value = json_integer_value(id);
    } else {
        operation->value = (int64_t)(random_key_fold_text(0, text) >> 1);
        outcome_set_reason(operation, text, strlen(text));
    }
    free(text);
}

/* Some logs do not report the offset of a message. */
static void interpret_offset(struct history_operation *operation, const json_t *response)
{
    if (!read_number(json_object_get(response, "offset"), &operation->offset))
        operation->offset = HISTORY_NIL;
}

/* A lock without tokens may print something like "OK", which is kept as the reason. */
static void interpret_token(struct history_operation *operation, const json_t *response)
{
    const json_t *token = json_object_get(response, "token");
    if (read_number(token, &operation->token))
        return;
    operation->token = HISTORY_NIL;
    char *text =
        token && !json_is_null(token) ? json_dumps(token, JSON_ENCODE_ANY | JSON_COMPACT) : NULL;
    if (text)
        outcome_set_reason(operation, text, strlen(text));
    free(text);
}

static void interpret_echo(struct history_operation *operation, const json_t *response)
{
    int64_t value;
    if (!read_number(json_object_get(response, "echo"), &value) || value != operation->value) {
        operation->outcome = HISTORY_MISMATCH;
        set_garbage(operation, json_object_get(response, "echo"));
    }
}

static void interpret_error(struct history_operation *operation, const json_t *response)
{
    json_int_t code = json_integer_value(json_object_get(response, "code"));
    const char *text = json_string_value(json_object_get(response, "text"));
    const char *name = NULL;
    for (size_t i = 0; i < sizeof(definite) / sizeof(definite[0]); i++)
        if (definite[i].code == code)
            name = definite[i].name;
    const struct operation_type *type = operation_type_of(operation->function);
    operation->timed_out = json_is_true(json_object_get(response, ANSWER_TIMED_OUT));
    operation->could_not_start = json_is_true(json_object_get(response, ANSWER_COULD_NOT_START));
    if (type->only_reads && type->key != OPERATION_FIXED_KEY && code == KEY_DOES_NOT_EXIST) {
        operation->outcome = HISTORY_OK;
        if (type->result == OPERATION_RETURNS_NUMBER)
            operation->value = HISTORY_NIL;
        if (type->result == OPERATION_RETURNS_STRING)
            outcome_set_string(operation, "", 0);
        return;
    }
    if (type->effect == HISTORY_REMOVES && code == KEY_DOES_NOT_EXIST) {
        operation->outcome = HISTORY_MISMATCH; /* Another client has removed it first. */
        return;
    }
    if (type->argument == OPERATION_TAKES_OWNER &&
        (code == PRECONDITION_FAILED || code == KEY_DOES_NOT_EXIST)) {
        operation->outcome = HISTORY_MISMATCH;
        return;
    }
    char number[40];
    snprintf(number, sizeof(number), "error %lld", (long long)code);
    text = text && *text ? text : name ? name : number;
    outcome_set_reason(operation, text, strlen(text));
    operation->outcome =
        name || history_reads(operation->function) ? HISTORY_FAIL : HISTORY_UNKNOWN;
}

static void interpret_response(struct history_operation *operation, const json_t *response)
{
    const char *type = json_string_value(json_object_get(response, "type"));
    const char *name = operation_type_of(operation->function)->request;
    size_t length = strlen(name);
    operation->outcome = HISTORY_OK;
    if (type && strcmp(type, "error") == 0) {
        interpret_error(operation, response);
    } else if (!type || strncmp(type, name, length) != 0 || strcmp(type + length, "_ok") != 0) {
        operation->outcome = history_reads(operation->function) ? HISTORY_FAIL : HISTORY_UNKNOWN;
        set_garbage(operation, response);
    } else if (operation_returns(operation->function, OPERATION_RETURNS_NUMBER)) {
        interpret_value(operation, response);
    } else if (operation_returns(operation->function, OPERATION_RETURNS_STRING)) {
        interpret_string(operation, response);
    } else if (operation_returns(operation->function, OPERATION_RETURNS_IDENTIFIER)) {
        interpret_id(operation, response);
    } else if (operation_returns(operation->function, OPERATION_RETURNS_OFFSET)) {
        interpret_offset(operation, response);
    } else if (operation_returns(operation->function, OPERATION_RETURNS_TOKEN)) {
        interpret_token(operation, response);
    } else if (operation_returns(operation->function, OPERATION_RETURNS_ARGUMENT)) {
        interpret_echo(operation, response);
    } else if (operation_takes(operation->function, OPERATION_TAKES_PAIR) &&
               json_is_false(json_object_get(response, "swapped"))) {
        operation->outcome = HISTORY_MISMATCH;
    }
}

void protocol_interpret_response(struct history_operation *operation, bool sent,
                                 const json_t *response, const char *message)
{
    operation->reason[0] = '\0';
    if (response) {
        interpret_response(operation, response);
        return;
    }
    outcome_set_reason(operation, message, strlen(message));
    operation->outcome =
        sent && !history_reads(operation->function) ? HISTORY_UNKNOWN : HISTORY_FAIL;
}

/* A bank has only two transactions: a read of all accounts, and a transfer. */
static json_t *build_bank_request(const struct txn_history *txns, const struct txn *txn)
{
    const struct txn_operation *steps = &txns->operations[txn->operation];
    if (txn->count != 2 || steps[0].length != TXN_WRITES)
        return json_pack("{s:s}", "type", "read");
    return json_pack("{s:s, s:I, s:I, s:I}", "type", "transfer", "from",
                     number_of(txn_key_name(txns, steps[0].key)), "to",
                     number_of(txn_key_name(txns, steps[1].key)), "amount",
                     (json_int_t)steps[1].value);
}

json_t *protocol_build_txn(const struct txn_history *txns, size_t index)
{
    const struct txn *txn = &txns->txns[index];
    if (txns->balances)
        return build_bank_request(txns, txn);
    json_t *steps = json_array();
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct txn_operation *step = &txns->operations[txn->operation + i];
        json_int_t key = number_of(txn_key_name(txns, step->key));
        json_array_append_new(steps, step->length == TXN_WRITES
                                         ? json_pack("[s, I, I]", txns->lists ? "append" : "w", key,
                                                     (json_int_t)step->value)
                                         : json_pack("[s, I, n]", "r", key));
    }
    return json_pack("{s:s, s:o}", "type", "txn", "txn", steps);
}

/* Stores HISTORY_GARBAGE and returns false if the value is not a number. */
static bool take_number(const json_t *value, int64_t *number, struct history_operation *operation)
{
    bool is_valid = read_number(value, number);
    *number = is_valid ? *number : HISTORY_GARBAGE;
    if (!is_valid && value && !operation->is_garbage)
        set_garbage(operation, value);
    return is_valid;
}

/* Returns false if the list contains garbage. A value that is not a list counts as one such
 * element. */
static bool take_list(const json_t *list, struct txn_history *txns, struct txn_operation *read,
                      struct history_operation *operation)
{
    bool is_valid = json_is_array(list) || json_is_null(list);
    size_t count = is_valid ? json_array_size(list) : 1;
    int64_t *elements = memory_allocate_zeroed(count + 1, sizeof(*elements));
    for (size_t i = 0; i < count; i++)
        is_valid &= take_number(json_array_get(list, i), &elements[i], operation);
    if (!is_valid && list && !operation->is_garbage)
        set_garbage(operation, list);
    read->first = txn_add_elements(txns, elements, count);
    read->length = (uint32_t)count;
    free(elements);
    return is_valid;
}

/* Returns the result of step `i` of the transaction. */
static const json_t *found_by(const json_t *response, const struct txn_history *txns, size_t i)
{
    const json_t *all = json_object_get(response, txns->balances ? "value" : "txn");
    const json_t *part = json_array_get(all, i);
    return txns->balances ? part : json_array_get(part, 2);
}

/* Returns false if a result is malformed. An account that the response omits counts as missing. */
static bool take_reads(const json_t *response, struct txn_history *txns,
                       struct history_operation *operation)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    struct txn_operation *steps = &txns->operations[txn->operation];
    bool is_valid = true;
    for (uint32_t i = 0; i < txn->count; i++) {
        const json_t *found = found_by(response, txns, i);
        bool missing = json_is_null(found) || (txns->balances && !found);
        if (steps[i].length == TXN_WRITES)
            continue;
        if (txns->lists) {
            is_valid &= take_list(found, txns, &steps[i], operation);
            continue;
        }
        steps[i].length = !missing;
        is_valid &= missing ? found != NULL : take_number(found, &steps[i].value, operation);
    }
    return is_valid;
}

void protocol_interpret_txn(struct history_operation *operation, bool sent, const json_t *response,
                            const char *message, struct txn_history *txns)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    /* A bank's read is sent as "read". */
    struct history_operation bank = {.function = HISTORY_LIST};
    bool reads = txns->balances && txns->operations[txn->operation].length != TXN_WRITES;
    const char *type = json_string_value(json_object_get(response, "type"));
    if (reads) {
        protocol_interpret_response(&bank, sent, response, message);
        operation->outcome = bank.outcome;
        operation->is_garbage = bank.is_garbage;
        operation->timed_out = bank.timed_out;
        outcome_set_reason(operation, bank.reason, strlen(bank.reason));
    } else if (txns->balances && type && strcmp(type, "transfer_ok") == 0) {
        operation->outcome = HISTORY_OK;
    } else {
        protocol_interpret_response(operation, sent, response, message);
    }
    json_int_t code = json_integer_value(json_object_get(response, "code"));
    if (txns->balances && !reads && operation->outcome == HISTORY_FAIL &&
        code == PRECONDITION_FAILED)
        outcome_decline(operation);
    if (operation->outcome != HISTORY_OK)
        return;
    size_t returned = json_array_size(json_object_get(response, txns->balances ? "value" : "txn"));
    if (returned > txn->count || (returned < txn->count && !txns->balances))
        operation->outcome = HISTORY_UNKNOWN; /* It committed, but its reads are unknown. */
    if (operation->outcome != HISTORY_OK ||
        (!take_reads(response, txns, operation) && !operation->is_garbage))
        set_garbage(operation, response);
}

static size_t count_numbers(const json_t *value)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(value); i++)
        count += count_numbers(json_array_get(value, i));
    return json_is_array(value) ? count : 1;
}

/* Flattens nested lists. Anything but a number becomes HISTORY_GARBAGE, and the first is quoted. */
static void take_numbers(const json_t *value, int64_t *numbers, size_t *count,
                         struct history_operation *read)
{
    if (!json_is_array(value))
        take_number(value, &numbers[(*count)++], read);
    for (size_t i = 0; i < json_array_size(value); i++)
        take_numbers(json_array_get(value, i), numbers, count, read);
}

static void read_list(const json_t *list, const json_t *response, int64_t **values, size_t *count,
                      struct history_operation *read)
{
    list = json_is_array(list) ? list : response;
    *count = 0;
    *values = memory_allocate_zeroed(count_numbers(list) + 1, sizeof(**values));
    take_numbers(list, *values, count, read);
}

int protocol_read_elements(const json_t *response, int64_t **values, size_t *count,
                           struct error *error)
{
    struct history_operation read = {0};
    read_list(json_object_get(response, "value"), response, values, count, &read);
    return read.is_garbage ? error_set(error, -EBADMSG, "%s", read.reason) : 0;
}

/* Returns the polled log as [[OFFSET, MESSAGE], ...]. If the response lists only other logs, this
 * one is empty. A shell client returns a bare list. */
static const json_t *find_messages(const struct history_operation *operation,
                                   const json_t *response, const json_t *none)
{
    const json_t *logs = json_object_get(response, "msgs");
    char key[24];
    snprintf(key, sizeof(key), "%lld", (long long)number_of(operation->key));
    const json_t *messages = json_object_get(logs, key);
    if (json_integer_value(json_object_get(response, "code")) == KEY_DOES_NOT_EXIST)
        return none;
    if (!json_is_object(logs))
        return json_object_get(response, "value");
    return messages ? messages : none;
}

void protocol_interpret_list(struct history_operation *operation, const json_t *response,
                             const char *message, int64_t **elements, size_t *count)
{
    bool pairs = operation_returns(operation->function, OPERATION_RETURNS_MESSAGES);
    json_t *none = json_array();
    const json_t *list =
        pairs ? find_messages(operation, response, none) : json_object_get(response, "value");
    *elements = NULL;
    *count = 0;
    protocol_interpret_response(operation, true, response, message);
    if (operation->outcome == HISTORY_OK)
        read_list(list, response, elements, count, operation);
    if (pairs && *count % 2 != 0) {
        (*elements)[(*count)++] = HISTORY_GARBAGE;
        if (!operation->is_garbage)
            set_garbage(operation, list);
    }
    json_decref(none);
}

/* This file builds requests for external client programs and interprets their responses. They use
 * Maelstrom's protocol (chaos/doc/CLIENTS.md). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/driver/driver.h"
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

/* Maelstrom uses strings as the keys of logs. */
static json_t *build_of_log(const struct history_operation *operation)
{
    char key[24];
    json_int_t value = operation->value;
    snprintf(key, sizeof(key), "%lld", (long long)number_of(operation->key));
    return operation->function == HISTORY_SEND
               ? json_pack("{s:s, s:s, s:I}", "type", "send", "key", key, "msg", value)
               : json_pack("{s:s, s:{s:I}}", "type", "poll", "offsets", key, value);
}

/* Strings are read and written as registers are. */
static const char *request_of(enum history_function function)
{
    return history_function_name(function == HISTORY_GET   ? HISTORY_READ
                                 : function == HISTORY_PUT ? HISTORY_WRITE
                                                           : function);
}

static json_t *build_of_strings(const struct history_operation *operation, const char *type)
{
    char piece[HISTORY_PIECE_MAX];
    history_piece(operation->value, piece);
    return json_pack("{s:s, s:I, s:s}", "type", type, "key", number_of(operation->key), "value",
                     piece);
}

json_t *driver_build_request(const struct history_operation *operation)
{
    const char *type = request_of(operation->function);
    json_int_t key = number_of(operation->key), value = operation->value;
    switch (operation->function) {
    case HISTORY_READ:
    case HISTORY_GET:
        return is_counter(operation) ? json_pack("{s:s}", "type", type)
                                     : json_pack("{s:s, s:I}", "type", type, "key", key);
    case HISTORY_WRITE:
        return json_pack("{s:s, s:I, s:I}", "type", type, "key", key, "value", value);
    case HISTORY_CAS:
        return json_pack("{s:s, s:I, s:I, s:I}", "type", type, "key", key, "from",
                         (json_int_t)operation->expected, "to", value);
    case HISTORY_PUT:
    case HISTORY_APPEND:
        return build_of_strings(operation, type);
    case HISTORY_ADD:
        return json_pack("{s:s, s:I}", "type", type, is_counter(operation) ? "delta" : "element",
                         value);
    case HISTORY_REMOVE:
        return json_pack("{s:s, s:I}", "type", type, "element", value);
    case HISTORY_ENQUEUE:
        return json_pack("{s:s, s:I}", "type", type, "value", value);
    case HISTORY_ECHO:
        return json_pack("{s:s, s:I}", "type", type, "echo", value);
    case HISTORY_SEND:
    case HISTORY_POLL:
        return build_of_log(operation);
    case HISTORY_LIST:
    case HISTORY_DEQUEUE:
    case HISTORY_GENERATE:
    case HISTORY_TXN: /* driver_build_txn */
    case HISTORY_FUNCTIONS:
        break;
    }
    return json_pack("{s:s}", "type", type);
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

static void set_garbage(struct history_operation *operation, const json_t *answer)
{
    char reason[200];
    char *text = json_dumps(answer, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);
    int length = snprintf(reason, sizeof(reason), "unexpected answer %s", text ? text : "null");
    driver_set_reason(operation, reason,
                      length < (int)sizeof(reason) ? (size_t)length : sizeof(reason) - 1);
    operation->is_garbage = true;
    free(text);
}

/* Interprets the value of a read or a dequeue. */
static void interpret_value(struct history_operation *operation, const json_t *answer)
{
    const json_t *value = json_object_get(answer, "value");
    if (json_is_null(value))
        operation->value = HISTORY_NIL;
    else if (!read_number(value, &operation->value) ||
             operation->value < (is_counter(operation) ? 0 : 1)) {
        operation->value = HISTORY_GARBAGE;
        set_garbage(operation, value ? value : answer);
    }
}

/* A value that is not a string is recorded as its JSON text. */
static void interpret_string(struct history_operation *operation, const json_t *answer)
{
    const json_t *value = json_object_get(answer, "value");
    char *text = json_is_string(value) || json_is_null(value)
                     ? NULL
                     : json_dumps(value ? value : answer, JSON_ENCODE_ANY | JSON_COMPACT);
    if (text)
        driver_set_string(operation, text, strlen(text));
    else
        driver_set_string(operation, json_string_value(value), json_string_length(value));
    free(text);
}

/* An identifier may be any JSON value. Unless it is an integer, the operation gets its hash as the
 * value and its text as the reason. */
static void interpret_id(struct history_operation *operation, const json_t *answer)
{
    const json_t *id = json_object_get(answer, "id");
    char *text = id ? json_dumps(id, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS) : NULL;
    if (!text || json_is_null(id)) {
        operation->outcome = HISTORY_UNKNOWN;
        set_garbage(operation, answer);
    } else if (json_is_integer(id) && json_integer_value(id) != HISTORY_NIL) {
        operation->value = json_integer_value(id);
    } else {
        operation->value = (int64_t)(random_key_fold_text(0, text) >> 1);
        driver_set_reason(operation, text, strlen(text));
    }
    free(text);
}

/* Some logs do not report the offset of a message. */
static void interpret_offset(struct history_operation *operation, const json_t *answer)
{
    if (!read_number(json_object_get(answer, "offset"), &operation->expected))
        operation->expected = HISTORY_NIL;
}

static void interpret_echo(struct history_operation *operation, const json_t *answer)
{
    int64_t value;
    if (!read_number(json_object_get(answer, "echo"), &value) || value != operation->value) {
        operation->outcome = HISTORY_MISMATCH;
        set_garbage(operation, json_object_get(answer, "echo"));
    }
}

static void interpret_error(struct history_operation *operation, const json_t *answer)
{
    json_int_t code = json_integer_value(json_object_get(answer, "code"));
    const char *text = json_string_value(json_object_get(answer, "text"));
    const char *name = NULL;
    for (size_t i = 0; i < sizeof(definite) / sizeof(definite[0]); i++)
        if (definite[i].code == code)
            name = definite[i].name;
    bool reads = operation->function == HISTORY_READ, polls = operation->function == HISTORY_POLL,
         gets = operation->function == HISTORY_GET;
    if ((reads || polls || gets) && code == KEY_DOES_NOT_EXIST) {
        operation->value = reads ? HISTORY_NIL : operation->value;
        operation->outcome = HISTORY_OK;
        if (gets)
            driver_set_string(operation, "", 0);
        return;
    }
    if (operation->function == HISTORY_REMOVE && code == KEY_DOES_NOT_EXIST) {
        operation->outcome = HISTORY_MISMATCH; /* Another client has removed it first. */
        return;
    }
    char number[40];
    snprintf(number, sizeof(number), "error %lld", (long long)code);
    text = text && *text ? text : name ? name : number;
    driver_set_reason(operation, text, strlen(text));
    operation->outcome =
        name || history_reads(operation->function) ? HISTORY_FAIL : HISTORY_UNKNOWN;
}

static void interpret_response(struct history_operation *operation, const json_t *answer)
{
    const char *type = json_string_value(json_object_get(answer, "type"));
    const char *name = request_of(operation->function);
    size_t length = strlen(name);
    operation->outcome = HISTORY_OK;
    if (type && strcmp(type, "error") == 0) {
        interpret_error(operation, answer);
    } else if (!type || strncmp(type, name, length) != 0 || strcmp(type + length, "_ok") != 0) {
        operation->outcome = history_reads(operation->function) ? HISTORY_FAIL : HISTORY_UNKNOWN;
        set_garbage(operation, answer);
    } else if (operation->function == HISTORY_READ || operation->function == HISTORY_DEQUEUE) {
        interpret_value(operation, answer);
    } else if (operation->function == HISTORY_GET) {
        interpret_string(operation, answer);
    } else if (operation->function == HISTORY_GENERATE) {
        interpret_id(operation, answer);
    } else if (operation->function == HISTORY_SEND) {
        interpret_offset(operation, answer);
    } else if (operation->function == HISTORY_ECHO) {
        interpret_echo(operation, answer);
    } else if (operation->function == HISTORY_CAS &&
               json_is_false(json_object_get(answer, "swapped"))) {
        operation->outcome = HISTORY_MISMATCH;
    }
}

void driver_interpret_response(struct history_operation *operation, bool sent, const json_t *answer,
                               const char *message)
{
    operation->reason[0] = '\0';
    if (answer) {
        interpret_response(operation, answer);
        return;
    }
    driver_set_reason(operation, message, strlen(message));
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

json_t *driver_build_txn(const struct txn_history *txns, size_t index)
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
static bool take_number(const json_t *value, int64_t *number)
{
    bool fine = read_number(value, number);
    *number = fine ? *number : HISTORY_GARBAGE;
    return fine;
}

/* Returns false if the list contains garbage. A value that is not a list counts as one such
 * element. */
static bool take_list(const json_t *list, struct txn_history *txns, struct txn_operation *read)
{
    bool fine = json_is_array(list) || json_is_null(list);
    size_t count = fine ? json_array_size(list) : 1;
    int64_t *elements = memory_allocate_zeroed(count + 1, sizeof(*elements));
    for (size_t i = 0; i < count; i++)
        fine &= take_number(json_array_get(list, i), &elements[i]);
    read->first = txn_add_elements(txns, elements, count);
    read->length = (uint32_t)count;
    free(elements);
    return fine;
}

/* Returns the result of step `i` of the transaction. */
static const json_t *found_by(const json_t *answer, const struct txn_history *txns, size_t i)
{
    const json_t *all = json_object_get(answer, txns->balances ? "value" : "txn");
    const json_t *part = json_array_get(all, i);
    return txns->balances ? part : json_array_get(part, 2);
}

/* Returns false if a result is malformed. An account that the response omits counts as missing. */
static bool take_reads(const json_t *answer, struct txn_history *txns)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    struct txn_operation *steps = &txns->operations[txn->operation];
    bool fine = true;
    for (uint32_t i = 0; i < txn->count; i++) {
        const json_t *found = found_by(answer, txns, i);
        bool missing = json_is_null(found) || (txns->balances && !found);
        if (steps[i].length == TXN_WRITES)
            continue;
        if (txns->lists) {
            fine &= take_list(found, txns, &steps[i]);
            continue;
        }
        steps[i].length = !missing;
        fine &= missing ? found != NULL : take_number(found, &steps[i].value);
    }
    return fine;
}

void driver_interpret_txn(struct history_operation *operation, bool sent, const json_t *answer,
                          const char *message, struct txn_history *txns)
{
    const struct txn *txn = &txns->txns[txns->count - 1];
    /* A bank's read is sent as "read". */
    struct history_operation bank = {.function = HISTORY_LIST};
    bool reads = txns->balances && txns->operations[txn->operation].length != TXN_WRITES;
    const char *type = json_string_value(json_object_get(answer, "type"));
    if (reads) {
        driver_interpret_response(&bank, sent, answer, message);
        operation->outcome = bank.outcome;
        operation->is_garbage = bank.is_garbage;
        driver_set_reason(operation, bank.reason, strlen(bank.reason));
    } else if (txns->balances && type && strcmp(type, "transfer_ok") == 0) {
        operation->outcome = HISTORY_OK;
    } else {
        driver_interpret_response(operation, sent, answer, message);
    }
    json_int_t code = json_integer_value(json_object_get(answer, "code"));
    if (txns->balances && !reads && operation->outcome == HISTORY_FAIL &&
        code == PRECONDITION_FAILED)
        driver_decline(operation);
    if (operation->outcome != HISTORY_OK)
        return;
    size_t returned = json_array_size(json_object_get(answer, txns->balances ? "value" : "txn"));
    if (returned > txn->count || (returned < txn->count && !txns->balances))
        operation->outcome = HISTORY_UNKNOWN; /* It committed, but its reads are unknown. */
    if (operation->outcome != HISTORY_OK || !take_reads(answer, txns))
        set_garbage(operation, answer);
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
    if (!json_is_array(value) && !take_number(value, &numbers[(*count)++]) && !read->is_garbage)
        set_garbage(read, value);
    for (size_t i = 0; i < json_array_size(value); i++)
        take_numbers(json_array_get(value, i), numbers, count, read);
}

static void read_list(const json_t *list, const json_t *answer, int64_t **values, size_t *count,
                      struct history_operation *read)
{
    list = json_is_array(list) ? list : answer;
    *count = 0;
    *values = memory_allocate_zeroed(count_numbers(list) + 1, sizeof(**values));
    take_numbers(list, *values, count, read);
}

int driver_read_elements(const json_t *answer, int64_t **values, size_t *count, struct error *error)
{
    struct history_operation read = {0};
    read_list(json_object_get(answer, "value"), answer, values, count, &read);
    return read.is_garbage ? error_set(error, -EBADMSG, "%s", read.reason) : 0;
}

/* Returns the polled log as [[OFFSET, MESSAGE], ...]. If the response lists only other logs, this
 * one is empty. A shell client returns a bare list. */
static const json_t *find_messages(const struct history_operation *operation, const json_t *answer,
                                   const json_t *none)
{
    const json_t *logs = json_object_get(answer, "msgs");
    char key[24];
    snprintf(key, sizeof(key), "%lld", (long long)number_of(operation->key));
    const json_t *messages = json_object_get(logs, key);
    if (json_integer_value(json_object_get(answer, "code")) == KEY_DOES_NOT_EXIST)
        return none;
    if (!json_is_object(logs))
        return json_object_get(answer, "value");
    return messages ? messages : none;
}

void driver_interpret_list(struct history_operation *operation, const json_t *answer,
                           const char *message, int64_t **elements, size_t *count)
{
    bool pairs = operation->function == HISTORY_POLL;
    json_t *none = json_array();
    const json_t *list =
        pairs ? find_messages(operation, answer, none) : json_object_get(answer, "value");
    *elements = NULL;
    *count = 0;
    driver_interpret_response(operation, true, answer, message);
    if (operation->outcome == HISTORY_OK)
        read_list(list, answer, elements, count, operation);
    if (pairs && *count % 2 != 0) {
        (*elements)[(*count)++] = HISTORY_GARBAGE;
        if (!operation->is_garbage)
            set_garbage(operation, list);
    }
    json_decref(none);
}

int driver_check_client(const struct history *history, struct error *error)
{
    /* This has the reason that all operations of a function share, or "" if they differ. */
    const char *same[HISTORY_FUNCTIONS] = {NULL};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        const char **reason = &same[operation->function];
        bool failed = operation->outcome == HISTORY_FAIL || operation->outcome == HISTORY_UNKNOWN;
        if (!failed || (*reason && strcmp(*reason, operation->reason) != 0))
            *reason = "";
        else if (!*reason)
            *reason = operation->reason;
    }
    for (unsigned f = 0; f < HISTORY_FUNCTIONS; f++)
        if (f != HISTORY_CAS && same[f] && *same[f]) /* A cas may never find its expected value. */
            return error_set(error, -EOPNOTSUPP, "every '%s' was answered with '%s'%s",
                             request_of(f), same[f],
                             strstr(same[f], HISTORY_TIMED_OUT) /* libcurl has these words too. */
                                 ? ": increase the workload's 'timeout', for example to 10s"
                                 : "");
    return 0;
}

/* Stores the operations of a history, and writes them in Sever's own format. */
#include "chaos/history/history.h"

#include <assert.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/reads.h"
#include "chaos/history/txn.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"
#include "proxy/base/utf8.h"

const char *history_function_name(enum history_function function)
{
    return operation_type_of(function)->name;
}

bool history_reads(enum history_function function)
{
    return operation_type_of(function)->only_reads;
}

bool history_has_strings(enum history_function function)
{
    return operation_type_of(function)->kinds == HISTORY_KIND_STRINGS;
}

unsigned history_key_number(const char *name)
{
    return name[0] == 'k' ? (unsigned)strtoul(name + 1, NULL, 10) : 0;
}

bool history_is_acknowledged_write(const struct history *history,
                                   const struct history_operation *operation)
{
    bool found_nothing = operation_returns(operation->function, OPERATION_RETURNS_NUMBER) &&
                         operation->value == HISTORY_NIL;
    return operation->outcome == HISTORY_OK && !found_nothing &&
           !history_only_reads(history, operation);
}

bool history_only_reads(const struct history *history, const struct history_operation *operation)
{
    const struct txn_history *txns = history->txns;
    if (!operation_takes(operation->function, OPERATION_TAKES_STEPS) || !txns)
        return history_reads(operation->function);
    const struct txn *txn = &txns->txns[operation->value];
    for (uint32_t i = 0; i < txn->count; i++)
        if (txns->operations[txn->operation + i].length == TXN_WRITES)
            return false;
    return true;
}

void history_piece(int64_t value, char piece[HISTORY_PIECE_MAX])
{
    snprintf(piece, HISTORY_PIECE_MAX, "%" PRId64 ",", value);
}

void history_free(struct history *history)
{
    for (size_t i = 0; i < history->count; i++)
        free(history->operations[i].string);
    free(history->operations);
    free(history->elements);
    reads_forget(history);
    free(history->missed);
    free(history->final.values);
    if (history->txns)
        txn_history_free(history->txns);
    free(history->txns);
    *history = (struct history){0};
}

void history_add(struct history *history, const struct history_operation *operation)
{
    ARRAY_PUSH(history->operations, history->count, history->capacity, *operation);
}

size_t history_count_blocked(const struct history *history)
{
    size_t count = 0;
    for (size_t i = 0; i < history->missed_count; i++)
        count += history->missed[i].cause == HISTORY_MISSED_BLOCKED ||
                 history->missed[i].cause == HISTORY_MISSED_PROBES_PENDING;
    return count;
}

void history_add_missed(struct history *history, const struct history_missed *missed)
{
    ARRAY_PUSH(history->missed, history->missed_count, history->missed_capacity, *missed);
}

int64_t history_add_list(struct history *history, const int64_t *elements, size_t count)
{
    size_t at = history->element_count, needed = at + count + 1;
    ARRAY_RESERVE(history->elements, history->element_capacity, needed);
    history->elements[at] = (int64_t)count; /* The length precedes the elements. */
    if (count)
        memcpy(history->elements + at + 1, elements, count * sizeof(elements[0]));
    history->element_count = needed;
    return (int64_t)at;
}

static bool has_list(const struct history_operation *operation)
{
    return operation->outcome == HISTORY_OK && operation_returns_list(operation->function);
}

const int64_t *history_list(const struct history *history,
                            const struct history_operation *operation, size_t *count)
{
    assert(has_list(operation) && (size_t)operation->list_index < history->element_count);
    const int64_t *list = history->elements + operation->list_index;
    assert(list[0] >= 0);
    *count = (size_t)list[0];
    return list + 1;
}

void history_copy(struct history *history, const struct history *from, size_t index)
{
    struct history_operation operation = from->operations[index];
    if (has_list(&operation) && operation_returns(operation.function, OPERATION_RETURNS_ELEMENTS)) {
        struct reads_response response = reads_response_of(from, &operation);
        operation.list_index = reads_store(history, &response);
    } else if (has_list(&operation)) {
        size_t count;
        const int64_t *list = history_list(from, &operation, &count);
        operation.list_index = history_add_list(history, list, count);
    }
    if (operation.string)
        operation.string = memory_copy_text(operation.string);
    history_add(history, &operation);
}

static int compare_operations(const void *left, const void *right)
{
    const struct history_operation *a = left, *b = right;
    int order = COMPARE(a->invoke_ns, b->invoke_ns) ?: COMPARE(a->return_ns, b->return_ns);
    return order ?: COMPARE(a->process, b->process);
}

void history_sort(struct history *history)
{
    if (history->count)
        qsort(history->operations, history->count, sizeof(history->operations[0]),
              compare_operations);
}

int64_t history_reported(const struct history *history, int64_t value)
{
    if (!history->begun || (value != HISTORY_NIL && value != history->initial))
        return value;
    return value == HISTORY_NIL ? history->initial : HISTORY_NIL;
}

void history_begin_with(struct history *history, int64_t value)
{
    history->begun = true;
    history->initial = value;
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *operation = &history->operations[i];
        operation->value = history_reported(history, operation->value);
        operation->expected = history_reported(history, operation->expected);
    }
}

static int compare_lines(const void *left, const void *right)
{
    const struct history_line *a = left, *b = right;
    int order = COMPARE(a->time_ns, b->time_ns);
    return order ?: COMPARE(2 * a->index + !a->invoke, 2 * b->index + !b->invoke);
}

struct history_line *history_lines(const struct history *history, size_t *count)
{
    struct history_line *lines = memory_allocate_zeroed(history->count * 2 + 1, sizeof(*lines));
    *count = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        lines[(*count)++] = (struct history_line){operation->invoke_ns, i, true};
        if (operation->settled_ns != HISTORY_NEVER)
            lines[(*count)++] = (struct history_line){operation->settled_ns, i, false};
    }
    qsort(lines, *count, sizeof(*lines), compare_lines);
    return lines;
}

static bool is_utf8(const char *text)
{
    uint32_t code;
    size_t left = strlen(text), size;
    for (; left && (size = utf8_decode(text, left, &code)); left -= size)
        text += size;
    return left == 0;
}

static void append_string(struct text *out, const char *text)
{
    size_t at = out->length;
    text_append_quoted(out, text, strlen(text));
    for (bool valid = is_utf8(text); !valid && at < out->length; at++)
        if ((unsigned char)out->data[at] >= 0x80)
            out->data[at] = '?';
}

static void append_number(struct text *out, int64_t value)
{
    if (value == HISTORY_NIL)
        text_append_bytes(out, "null", 4);
    else
        text_append(out, "%" PRId64, value);
}

static void append_pair(struct text *out, int64_t first, int64_t second)
{
    text_append_bytes(out, "[", 1);
    append_number(out, first);
    text_append_bytes(out, ",", 1);
    append_number(out, second);
    text_append_bytes(out, "]", 1);
}

/* With a step of 2 the items are pairs. */
static void append_items(const int64_t *list, size_t count, size_t step, struct text *out)
{
    text_append_bytes(out, "[", 1);
    for (size_t i = 0; i + step <= count; i += step) {
        if (i)
            text_append_bytes(out, ",", 1);
        if (step == 2)
            append_pair(out, list[i], list[i + 1]);
        else
            append_number(out, list[i]);
    }
    text_append_bytes(out, "]", 1);
}

static void append_list(const struct history *history, const struct history_operation *operation,
                        struct text *out)
{
    size_t count;
    const int64_t *list = history_list(history, operation, &count);
    append_items(list, count,
                 operation_returns(operation->function, OPERATION_RETURNS_MESSAGES) ? 2 : 1, out);
}

/* Returns false, and appends nothing, unless the operation is a read stored as a difference. */
static bool append_difference(const struct history *history,
                              const struct history_operation *operation, struct text *out)
{
    if (!operation_returns(operation->function, OPERATION_RETURNS_ELEMENTS) ||
        operation->outcome != HISTORY_OK)
        return false;
    struct reads_response response = reads_response_of(history, operation);
    if (response.whole)
        return false;
    text_append(out, ",\"difference\":{\"size\":%zu,\"added\":", response.size);
    append_items(response.added, response.added_count, 1, out);
    text_append(out, ",\"removed\":");
    append_items(response.removed, response.removed_count, 1, out);
    text_append_bytes(out, "}", 1);
    return true;
}

static void append_argument(const struct history *history,
                            const struct history_operation *operation, struct text *out)
{
    char piece[HISTORY_PIECE_MAX];
    switch (operation_type_of(operation->function)->argument) {
    case OPERATION_TAKES_NOTHING:
        append_number(out, HISTORY_NIL);
        break;
    case OPERATION_TAKES_NUMBER:
    case OPERATION_TAKES_OFFSET:
    case OPERATION_TAKES_OWNER:
        append_number(out, operation->value);
        break;
    case OPERATION_TAKES_PAIR:
        append_pair(out, operation->expected, operation->value);
        break;
    case OPERATION_TAKES_STRING:
        history_piece(operation->value, piece);
        append_string(out, piece);
        break;
    case OPERATION_TAKES_STEPS:
        txn_write(history->txns, (size_t)operation->value, true, out);
        break;
    }
}

void history_append_value(const struct history *history, const struct history_operation *operation,
                          bool invoke, struct text *out)
{
    bool has_result = !invoke && operation->outcome == HISTORY_OK;
    enum operation_result result =
        has_result ? operation_type_of(operation->function)->result : OPERATION_RETURNS_NOTHING;
    switch (result) {
    case OPERATION_RETURNS_NOTHING:
    case OPERATION_RETURNS_ARGUMENT:
    case OPERATION_RETURNS_TOKEN:
        append_argument(history, operation, out);
        break;
    case OPERATION_RETURNS_NUMBER:
    case OPERATION_RETURNS_IDENTIFIER:
        append_number(out, operation->value);
        break;
    case OPERATION_RETURNS_STRING:
        append_string(out, operation->string ? operation->string : "");
        break;
    case OPERATION_RETURNS_ELEMENTS:
    case OPERATION_RETURNS_MESSAGES:
        append_list(history, operation, out);
        break;
    case OPERATION_RETURNS_OFFSET:
        append_pair(out, operation->offset, operation->value);
        break;
    case OPERATION_RETURNS_STEPS:
        txn_write(history->txns, (size_t)operation->value, false, out);
        break;
    }
}

static void append_lock_fields(const struct history_operation *operation, bool invoke,
                               struct text *out)
{
    if (invoke && operation->hold_ms)
        text_append(out, ",\"hold_ms\":%" PRIu32, operation->hold_ms);
    if (invoke && operation->lease_ms)
        text_append(out, ",\"lease_ms\":%" PRIu32, operation->lease_ms);
    if (!invoke && history_has_token(operation))
        text_append(out, ",\"token\":%" PRId64, operation->token);
}

static void append_line(const struct history *history, const struct history_operation *operation,
                        bool invoke, struct text *out)
{
    static const char *const outcomes[] = {"ok", "fail", "fail", "info"};
    text_append(out,
                "{\"time_ns\":%" PRIu64 ",\"process\":%" PRIu32 ",\"type\":\"%s\",\"f\":\"%s\"",
                invoke ? operation->invoke_ns : operation->settled_ns, operation->process,
                invoke ? "invoke" : outcomes[operation->outcome],
                history_function_name(operation->function));
    if (!operation_takes(operation->function, OPERATION_TAKES_STEPS)) {
        text_append(out, ",\"key\":");
        append_string(out, operation->key);
    }
    if (invoke || !append_difference(history, operation, out)) {
        text_append(out, ",\"value\":");
        history_append_value(history, operation, invoke, out);
    }
    append_lock_fields(operation, invoke, out);
    text_append(out, ",\"node\":");
    append_string(out, operation->node);
    if (invoke && operation->client != operation->process)
        text_append(out, ",\"client\":%" PRIu32, operation->client);
    bool mismatch = operation->outcome == HISTORY_MISMATCH; /* A mismatch has no "error". */
    bool has_error = operation->reason[0] && !operation->quotes_success;
    if (!invoke && !mismatch && (has_error || operation->outcome == HISTORY_FAIL)) {
        text_append(out, ",\"error\":");
        append_string(out, operation->reason);
    }
    text_append_bytes(out, "}\n", 2);
}

struct history_operation history_unanswered_dequeue(const struct history *history)
{
    struct history_operation dequeue = {.function = HISTORY_DEQUEUE,
                                        .outcome = HISTORY_UNKNOWN,
                                        .key = HISTORY_QUEUE_KEY,
                                        .invoke_ns = history->final.at_ns,
                                        .settled_ns = HISTORY_NEVER};
    memcpy(dequeue.node, history->final.node, sizeof(dequeue.node));
    for (size_t i = 0; i < history->count; i++)
        if (history->operations[i].process >= dequeue.process)
            dequeue.client = dequeue.process = history->operations[i].process + 1;
    return dequeue;
}

static void append_final(const struct history_final *final, struct text *out)
{
    text_append(out, "{\"time_ns\":%" PRIu64 ",\"type\":\"final\",\"key\":\"%s\",\"value\":[",
                final->at_ns, HISTORY_SET_KEY);
    for (size_t i = 0; i < final->count; i++)
        text_append(out, "%s%" PRId64, i ? "," : "", final->values[i]);
    text_append(out, "],\"node\":");
    append_string(out, final->node);
    text_append_bytes(out, "}\n", 2);
}

void history_write(const struct history *history, struct text *out)
{
    size_t count;
    struct history_line *lines = history_lines(history, &count);
    for (size_t i = 0; i < count; i++)
        append_line(history, &history->operations[lines[i].index], lines[i].invoke, out);
    free(lines);
    struct history_operation dequeue = history_unanswered_dequeue(history);
    for (size_t i = 0; i < history->final.unanswered; i++, dequeue.client = ++dequeue.process)
        append_line(history, &dequeue, true, out);
    if (history->final.read)
        append_final(&history->final, out);
}

bool history_is_timeout(const char *reason)
{
    return strncmp(reason, HISTORY_TIMED_OUT, strlen(HISTORY_TIMED_OUT)) == 0 ||
           strncmp(reason, HISTORY_CONNECT_TIMED_OUT, strlen(HISTORY_CONNECT_TIMED_OUT)) == 0;
}

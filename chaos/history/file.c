/* Theory of operation. There are three families of formats:
 *
 *   - Sever's own lines have a fast reader, history_parse.
 *   - The files of isolation checkers (AWDIT, PolySI, dbcop) have the readers in txn_reader.h.
 *   - Everything else, including Sever's own lines of transactions and strings, is a sequence of
 *     Jepsen's events. These pass through event.h, call.h and jepsen.h, in that order.
 *
 * The total is counted when the file is read. The other counts are taken as the parts are built,
 * so an operation that got lost on the way would make them disagree. */
#include "chaos/history/file.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/jepsen.h"
#include "chaos/history/txn_reader.h"
#include "proxy/base/sorted.h"

enum {
    SPLIT_BY_KEY = HISTORY_KIND_COUNTER | HISTORY_KIND_SET | HISTORY_KIND_QUEUE,
    STOP = 1 /* A result that ends event_read_all early. */
};

const char *history_kind_name(unsigned kinds)
{
    static const char *const names[] = {"strings",     "registers", "a counter", "a set",
                                        "a bank",      "a queue",   "a lock",    "transactions",
                                        "identifiers", "a log",     "echoes"};
    return names[__builtin_ctz(kinds)];
}

void history_count(struct history_counts *counts, enum history_outcome outcome, bool reads)
{
    if (outcome == HISTORY_FAIL)
        counts->failed++;
    else if (outcome == HISTORY_UNKNOWN && reads)
        counts->unanswered_reads++;
    else
        counts->checked++;
}

/* ---- Sever's own lines ----------------------------------------------------------------------- */

static int note_own_format(void *context, const struct event *event)
{
    static const char *const others[] = {"txn", "get", "put", "append"};
    bool *own = context;
    *own = event->time_ns.type != EDN_ABSENT && event->time_ns.json &&
           (event->function.type != EDN_ABSENT || edn_is_named(event->type, "final"));
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        *own &= !edn_is_named(event->function, others[i]);
    return STOP;
}

static bool is_own_format(const struct event_source *source)
{
    bool own = false;
    struct event_source quiet = *source;
    quiet.error = NULL;
    if (event_notation(source) == EVENT_JSON)
        (void)event_read_all(&quiet, note_own_format, &own);
    return own;
}

struct search {
    size_t left, line;
};

static int find_invocation(void *context, const struct event *event)
{
    struct search *search = context;
    search->line = event->line;
    return edn_is_named(event->type, "invoke") && search->left-- == 0 ? STOP : 0;
}

/* Returns the line that invokes an operation, or the last line for an index beyond them. */
static size_t line_of(const struct history_file *file, size_t index)
{
    struct search search = {.left = index};
    (void)event_read_all(&file->source, find_invocation, &search);
    return search.line;
}

/* A read that has returned a number cannot be the read of a set. */
static unsigned kinds_of(const struct history_operation *operation)
{
    const struct operation_type *type = operation_type_of(operation->function);
    bool number = type->result == OPERATION_RETURNS_NUMBER && operation->outcome == HISTORY_OK;
    return type->kinds & ~(number ? (unsigned)HISTORY_KIND_SET : 0);
}

static int compare_keys(const void *left, const void *right, void *context)
{
    const struct history_operation *operations = context;
    size_t a = *(const size_t *)left, b = *(const size_t *)right;
    return strcmp(operations[a].key, operations[b].key) ?: COMPARE(a, b);
}

static int split_by_key(struct history_file *file)
{
    const struct history *history = &file->whole.history;
    size_t other = 1;
    while (other < history->count &&
           strcmp(history->operations[other].key, history->operations[0].key) == 0)
        other++;
    if (other == history->count)
        return 0;
    if (history->final.read)
        return event_refuse(&file->source, line_of(file, other),
                            "a history with a \"final\" line must have only one key");
    file->count = history->count;
    file->order = memory_allocate_zeroed(history->count, sizeof(*file->order));
    for (size_t i = 0; i < history->count; i++)
        file->order[i] = i;
    qsort_r(file->order, history->count, sizeof(*file->order), compare_keys, history->operations);
    return 0;
}

/* An unwritten register is nil, but a counter without additions is a number. */
static bool reads_only_numbers(const struct history *history)
{
    bool has_number = false;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->outcome == HISTORY_OK && operation->value == HISTORY_NIL)
            return false;
        has_number |= operation->outcome == HISTORY_OK;
    }
    return has_number;
}

[[nodiscard]]
static int read_own_format(struct history_file *file, unsigned kinds)
{
    const struct event_source *source = &file->source;
    struct history *history = &file->whole.history;
    if (history_parse(source->text, source->length, source->name, history, source->error))
        return -EINVAL;
    if (history->count == 0)
        return event_refuse(source, 1, "the file contains no operations");
    if (history->annotated && calls_check_fields(source))
        return -EINVAL;
    for (size_t i = 0; i < source->ignored_count; i++)
        if (!strcmp(source->ignored_fields[i], "key") ||
            !strcmp(source->ignored_fields[i], "error"))
            return event_refuse(source, 1,
                                "the field \"%s\" of Sever's own format cannot be ignored",
                                source->ignored_fields[i]);
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (!(kinds & kinds_of(operation)))
            return event_refuse(
                source, line_of(file, i), "this %s does not belong in a history of %s",
                history_function_name(operation->function), history_kind_name(kinds));
        kinds &= kinds_of(operation);
    }
    unsigned collections = kinds & (HISTORY_KIND_SET | HISTORY_KIND_QUEUE);
    if (history->final.read && !collections)
        return event_refuse(source, line_of(file, history->count),
                            "a \"final\" line does not belong in a history of %s",
                            history_kind_name(kinds));
    if (collections &&
        (history->final.read || strcmp(history->operations[0].key, HISTORY_SET_KEY) == 0))
        kinds = collections;
    if (kinds & HISTORY_KIND_COUNTER &&
        (strcmp(history->operations[0].key, HISTORY_COUNTER_KEY) == 0 ||
         (!source->prefers_registers && reads_only_numbers(history))))
        kinds = HISTORY_KIND_COUNTER;
    file->kind = (enum history_kind)(kinds & -kinds);
    file->counts.total = history->count;
    file->count = 1;
    return file->kind & SPLIT_BY_KEY ? split_by_key(file) : 0;
}

/* ---- All formats ----------------------------------------------------------------------------- */

[[nodiscard]]
static int read_events(struct history_file *file, unsigned kinds)
{
    struct calls *calls = &file->calls;
    if (calls_read(&file->source, calls))
        return -EINVAL;
    if (calls->count == 0)
        return event_refuse(&file->source, 1, "the file contains no operations");
    if (jepsen_classify(file, kinds))
        return -EINVAL;
    /* In Sever's own format a failed cas is an observation, so the two must not be confused. */
    if (calls->timed && !(file->kind & (HISTORY_KIND_STRINGS | HISTORY_KIND_TRANSACTIONS)))
        return event_refuse(&file->source, calls->items[0].line,
                            "\"time_ns\" marks Sever's own format, which has one JSON object per "
                            "line and the function read, write or cas for registers");
    file->count = calls->count;
    file->counts.total = calls->count + calls->nemesis_events;
    file->counts.nemesis = calls->nemesis_events;
    return 0;
}

void history_file_adopt(struct history_file *file, struct txn_history *txns)
{
    file->kind = HISTORY_KIND_TRANSACTIONS;
    file->counts.total = txns->count;
    file->count = 1;
    file->whole.txns = *txns;
    *txns = (struct txn_history){0};
}

int history_file_read(const struct event_source *source, unsigned kinds, struct history_file *file)
{
    struct txn_history txns;
    *file = (struct history_file){.source = *source};
    enum txn_format format =
        kinds & HISTORY_KIND_TRANSACTIONS ? txn_format_of(source) : TXN_FORMAT_NONE;
    if (format == TXN_FORMAT_NONE)
        return is_own_format(source) ? read_own_format(file, kinds) : read_events(file, kinds);
    if (txn_read_format(source, format, &txns))
        return -EINVAL;
    file->defines_initial = format != TXN_FORMAT_AWDIT;
    history_file_adopt(file, &txns);
    return 0;
}

bool history_file_has_part(const struct history_file *file)
{
    return file->next < file->count;
}

[[nodiscard]]
static int build_from_calls(struct history_file *file, struct history_part *part)
{
    const struct call *calls = &file->calls.items[file->next];
    size_t count = 1;
    while (file->next + count < file->count && calls[count].part == calls->part)
        count++;
    file->next += count;
    part->key = calls->part ? names_key(&file->keys, calls->key, false) : NULL;
    if (file->kind == HISTORY_KIND_TRANSACTIONS)
        return jepsen_build_txns(file, calls, count, &part->txns);
    if (file->kind == HISTORY_KIND_BANK)
        return jepsen_build_bank(file, calls, count, &part->txns);
    if (file->kind == HISTORY_KIND_STRINGS)
        jepsen_build_strings(file, calls, count, &part->strings);
    else
        part->unverified = jepsen_build_history(file, calls, count, &part->history);
    return 0;
}

static void take_from_whole(struct history_file *file, struct history_part *part)
{
    const struct history *whole = &file->whole.history;
    if (file->order) {
        part->key = whole->operations[file->order[file->next]].key;
        while (file->next < file->count &&
               strcmp(whole->operations[file->order[file->next]].key, part->key) == 0)
            history_copy(&part->history, whole, file->order[file->next++]);
    } else {
        *part = file->whole;
        file->whole = (struct history_part){0};
        file->next++;
    }
    for (size_t i = 0; i < part->history.count; i++)
        history_count(&file->counts, part->history.operations[i].outcome,
                      history_reads(part->history.operations[i].function));
    for (size_t i = 0; i < part->txns.count; i++)
        history_count(&file->counts, part->txns.txns[i].outcome, false);
}

int history_file_next_part(struct history_file *file, struct history_part *part)
{
    const struct history_counts *counts = &file->counts;
    *part = (struct history_part){0};
    if (file->calls.count == 0)
        take_from_whole(file, part);
    else if (build_from_calls(file, part))
        return -EINVAL;
    assert(history_file_has_part(file) ||
           counts->total == counts->checked + counts->nemesis + counts->failed +
                                counts->unanswered_reads + counts->after_last_read);
    return 0;
}

void history_file_restart_by_time(struct history_file *file)
{
    assert(file->calls.conflict_line);
    calls_renumber_by_time(&file->calls);
    file->counts =
        (struct history_counts){.total = file->counts.total, .nemesis = file->counts.nemesis};
    file->next = 0;
}

void history_part_free(struct history_part *part)
{
    history_free(&part->history);
    txn_history_free(&part->txns);
    kv_history_free(&part->strings);
}

void history_file_free(struct history_file *file)
{
    free(file->calls.items);
    free(file->calls.origins);
    free(file->order);
    names_free(&file->values);
    names_free(&file->keys);
    names_free(&file->txn_keys);
    history_part_free(&file->whole);
    *file = (struct history_file){0};
}

int history_read_run(const char *text, size_t length, const char *name, struct history *history,
                     struct error *error)
{
    struct history_file file = {
        .source = {.name = name, .text = text, .length = length, .error = error}};
    if (event_notation(&file.source) != EVENT_JSON || is_own_format(&file.source))
        return history_parse(text, length, name, history, error);
    *history = (struct history){0};
    int result = read_events(&file, HISTORY_KIND_STRINGS | HISTORY_KIND_TRANSACTIONS);
    if (!result && !file.calls.timed)
        result = event_refuse(&file.source, 1, "the history of a run must have \"time_ns\"");
    result = result ? result : jepsen_build_recorded(&file, history);
    if (result)
        history_free(history);
    history_file_free(&file);
    return result;
}

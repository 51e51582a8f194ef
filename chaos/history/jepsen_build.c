/* Converts the calls of a Jepsen history into the input of the checkers. jepsen_classify has made
 * sure that they fit the kind of the file. Transactions are in txn_events.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/jepsen.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/sorted.h"

static const char *key_of(struct history_file *file, const struct call *call)
{
    return file->kind == HISTORY_KIND_COUNTER ? HISTORY_COUNTER_KEY
           : file->kind == HISTORY_KIND_SET   ? HISTORY_SET_KEY
           : file->kind == HISTORY_KIND_QUEUE ? HISTORY_QUEUE_KEY
           : call->key.type == EDN_ABSENT     ? ""
                                              : names_key(&file->keys, call->key, false);
}

static uint64_t return_of(const struct call *call)
{
    return call->outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : call->end;
}

/* ---- Registers, locks, counters, sets, queues and identifiers -------------------------------- */

static int64_t number_of(struct history_file *file, struct edn value)
{
    if (edn_is_nothing(value) && file->kind != HISTORY_KIND_SET) /* nil can be an element */
        return HISTORY_NIL;
    return file->kind == HISTORY_KIND_COUNTER ? edn_integer(value)
                                              : names_number(&file->values, value);
}

static int64_t add_list(struct history_file *file, struct history *history, struct edn list)
{
    struct edn_reader reader = edn_elements(list);
    struct edn element;
    int64_t *elements = memory_resize(NULL, list.length / 2 + 1, sizeof(*elements));
    size_t count = 0;
    while (edn_read(&reader, &element))
        elements[count++] = names_number(&file->values, element);
    int64_t at = history_add_list(history, elements, count);
    free(elements);
    return at;
}

/* A drain that was interrupted may still list what it took. */
static bool has_result(const struct call *call)
{
    return !call->function->has_argument &&
           (call->outcome == HISTORY_OK ||
            (call->function->function == HISTORY_LIST && call->outcome == HISTORY_UNKNOWN &&
             call->result.type == EDN_LIST));
}

static void set_values(struct history_file *file, const struct call *call, struct history *history,
                       struct history_operation *operation)
{
    struct edn pair[2];
    if (file->kind == HISTORY_KIND_LOCK) { /* It is a register that is 1 while it is held. */
        bool acquires = edn_is_named(call->name, "acquire");
        operation->expected = acquires ? HISTORY_NIL : 1;
        operation->value = acquires ? 1 : HISTORY_NIL;
    } else if (operation->function == HISTORY_CAS && edn_split(call->argument, 2, pair)) {
        operation->expected = number_of(file, pair[0]);
        operation->value = number_of(file, pair[1]);
    } else if (call->function->has_argument) {
        operation->value = number_of(file, call->argument);
    } else if (has_result(call) && operation->function == HISTORY_LIST) {
        operation->list_index = add_list(file, history, call->result);
    } else if (call->outcome == HISTORY_OK) {
        operation->value = number_of(file, call->result);
    }
}

static struct history_operation convert(struct history_file *file, const struct call *call,
                                        struct history *history)
{
    struct history_operation operation = {.process = call->process,
                                          .client = call->process,
                                          .function = call->function->function,
                                          .outcome = call->outcome,
                                          .value = HISTORY_NIL,
                                          .invoke_ns = call->invoke,
                                          .return_ns = return_of(call),
                                          .settled_ns = call->end};
    const char *key = key_of(file, call);
    memcpy(operation.key, key, strlen(key) + 1);
    if (file->kind == HISTORY_KIND_SET && operation.function == HISTORY_READ)
        operation.function = HISTORY_LIST;
    if (call->outcome != HISTORY_OK && !edn_is_nothing(call->error))
        snprintf(operation.reason, sizeof(operation.reason), "%.*s", (int)call->error.length,
                 call->error.at);
    set_values(file, call, history, &operation);
    return operation;
}

struct ending {
    const struct call *last; /* The read of a set or drain of a queue that was invoked last. */
    uint64_t observed;       /* When the last observation ended. */
    uint64_t changing;       /* When the last change began. */
    uint64_t settled;        /* When the last change was acknowledged. */
};

static struct ending find_ending(const struct call *calls, size_t count)
{
    struct ending ending = {0};
    for (const struct call *call = calls; call < calls + count; call++) {
        bool ok = call->outcome == HISTORY_OK;
        if (call->function->has_argument) {
            ending.changing = call->invoke;
            ending.settled = ok && call->end > ending.settled ? call->end : ending.settled;
        } else if (has_result(call)) {
            ending.last = ok && call->function->function != HISTORY_DEQUEUE ? call : ending.last;
            ending.observed = call->end > ending.observed ? call->end : ending.observed;
        }
    }
    return ending;
}

/* The messages of a drain that was interrupted, or that enqueues followed, count as dequeued. */
static void add_to_final(struct history *history, const struct call *call,
                         const struct history_operation *read, const struct ending *ending)
{
    struct history_final *final = &history->final;
    struct history_operation dequeue = *read;
    size_t count;
    dequeue.outcome = HISTORY_OK;
    dequeue.return_ns = call->end;
    const int64_t *list = history_list(history, &dequeue, &count);
    dequeue.function = HISTORY_DEQUEUE;
    dequeue.list_index = 0;
    bool ok = call->outcome == HISTORY_OK;
    bool early = call->function->function == HISTORY_LIST && (!ok || call->end < ending->changing);
    final->values = memory_resize(final->values, final->count + count + 1, sizeof(*list));
    for (size_t i = 0; i < count; i++) {
        dequeue.value = list[i];
        if (early)
            history_add(history, &dequeue);
        else
            final->values[final->count++] = list[i];
    }
    final->at_ns = ok && call->end > final->at_ns ? call->end : final->at_ns;
    final->read |= ok;
}

/* Tests often read the set on all nodes at once after the last change. A read that ends after the
 * final read is final too, so an acknowledged element that one of them lacks is taken out of the
 * final read. */
static void intersect_final_reads(struct history *history, const struct ending *ending)
{
    struct history_final *final = &history->final;
    struct hash_table added = {0}, removed = {0}, found = {0};
    int64_t reads = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        size_t count;
        if (operation->function == HISTORY_REMOVE && operation->outcome != HISTORY_FAIL)
            hash_table_add(&removed, operation->value, 1);
        if (operation->function == HISTORY_ADD && operation->outcome == HISTORY_OK)
            hash_table_add(&added, operation->value, 1);
        if (operation->function != HISTORY_LIST || operation->outcome != HISTORY_OK ||
            operation->invoke_ns < ending->settled || operation->return_ns < ending->last->end)
            continue;
        const int64_t *list = history_list(history, operation, &count);
        for (reads++; count > 0; count--)
            hash_table_add(&found, list[count - 1], 1);
    }
    size_t kept = 0;
    for (size_t i = 0; i < final->count; i++) {
        int64_t element = final->values[i];
        if (hash_table_count(&found, element) >= reads || !hash_table_count(&added, element) ||
            hash_table_count(&removed, element))
            final->values[kept++] = element;
    }
    final->count = kept;
    hash_table_free(&added);
    hash_table_free(&removed);
    hash_table_free(&found);
}

/* Counts the acknowledged changes that began after the final read. For a set they matter only if a
 * later read was attempted, and for a queue only if the message was not dequeued. */
static size_t count_unverified(struct history_file *file, const struct call *calls, size_t count,
                               const struct ending *ending)
{
    struct hash_table dequeued = {0};
    size_t unverified = 0;
    bool matters = file->kind == HISTORY_KIND_QUEUE;
    for (const struct call *call = calls; call < calls + count; call++) {
        bool ok = call->outcome == HISTORY_OK;
        matters |= !call->function->has_argument && call->invoke > ending->settled;
        if (ok && call->function->function == HISTORY_DEQUEUE && call->end > ending->last->end)
            hash_table_add(&dequeued, number_of(file, call->result), 1);
    }
    for (const struct call *call = ending->last + 1; matters && call < calls + count; call++)
        unverified += call->outcome == HISTORY_OK && call->function->has_argument &&
                      call->invoke > ending->last->end &&
                      hash_table_add(&dequeued, number_of(file, call->argument), -1) < 0;
    hash_table_free(&dequeued);
    return unverified;
}

/* The final read of a set is the one that was invoked last. That of a queue consists of all drains.
 * It may or may not reflect a change that was acknowledged after it began, and nothing is known
 * about a change that began after the last observation. */
size_t jepsen_build_history(struct history_file *file, const struct call *calls, size_t count,
                            struct history *history)
{
    bool has_elements = file->kind & (HISTORY_KIND_SET | HISTORY_KIND_QUEUE);
    struct ending ending = has_elements ? find_ending(calls, count) : (struct ending){0};
    const struct call *last = ending.last;
    history->counted = file->calls.lines ? "line" : "event";
    for (const struct call *call = calls; call < calls + count; call++) {
        bool changes = call->function->has_argument && call->outcome != HISTORY_FAIL;
        bool drains = call->function->function == HISTORY_LIST;
        if (last && changes && call->invoke > ending.observed) {
            file->counts.after_last_read++;
            continue;
        }
        struct history_operation operation = convert(file, call, history);
        if (last && changes && call->end > last->invoke) {
            operation.outcome = HISTORY_UNKNOWN;
            operation.return_ns = HISTORY_NEVER;
        }
        if (!drains)
            history_add(history, &operation);
        if (call == last || (drains && has_result(call)))
            add_to_final(history, call, &operation, &ending);
        if (drains && call->outcome == HISTORY_UNKNOWN) /* It may have taken every element. */
            history->final.unanswered = count;
        history_count(&file->counts, call->outcome, call->function->function == HISTORY_READ);
    }
    if (last && file->kind == HISTORY_KIND_SET)
        intersect_final_reads(history, &ending);
    return last ? count_unverified(file, calls, count, &ending) : 0;
}

/* ---- Strings --------------------------------------------------------------------------------- */

void jepsen_build_strings(struct history_file *file, const struct call *calls, size_t count,
                          struct kv_history *strings)
{
    for (const struct call *call = calls; call < calls + count; call++) {
        enum history_function function = call->function->function;
        struct kv_operation operation = {.process = call->process,
                                         .function = function == HISTORY_READ    ? KV_GET
                                                     : function == HISTORY_WRITE ? KV_PUT
                                                                                 : KV_APPEND,
                                         .outcome = call->outcome,
                                         .value.at = strings->bytes.length,
                                         .invoke = call->invoke,
                                         .end = return_of(call),
                                         .invoke_line = call->line,
                                         .end_line = call->end_line};
        snprintf(operation.key, sizeof(operation.key), "%s", key_of(file, call));
        if (function != HISTORY_READ)
            edn_append_plain(call->argument, &strings->bytes);
        else if (call->outcome == HISTORY_OK && call->result.type == EDN_STRING)
            edn_append_plain(call->result, &strings->bytes);
        operation.value.length = strings->bytes.length - operation.value.at;
        kv_add(strings, &operation);
        history_count(&file->counts, call->outcome, function == HISTORY_READ);
    }
}

/* ---- The history of a run -------------------------------------------------------------------- */

static void copy_plain(struct edn value, struct text *scratch, char *out, size_t size)
{
    text_clear(scratch);
    if (!edn_is_nothing(value))
        edn_append_plain(value, scratch);
    snprintf(out, size, "%s", text_get(scratch));
}

static int set_string(struct history_file *file, const struct call *call, struct text *scratch,
                      struct history_operation *operation)
{
    char given[HISTORY_PIECE_MAX], piece[HISTORY_PIECE_MAX];
    bool get = call->function->function == HISTORY_READ;
    bool put = call->function->function == HISTORY_WRITE;
    operation->function = get ? HISTORY_GET : put ? HISTORY_PUT : HISTORY_APPEND;
    snprintf(operation->key, sizeof(operation->key), "%s", key_of(file, call));
    copy_plain(get ? call->result : call->argument, scratch, given, sizeof(given));
    if (get && call->outcome == HISTORY_OK)
        operation->string = memory_copy_text(text_get(scratch));
    operation->value = get ? HISTORY_NIL : strtoll(given, NULL, 10);
    history_piece(operation->value, piece);
    if (get || strcmp(piece, given) == 0)
        return 0;
    return event_refuse(&file->source, call->line, "a run writes only strings such as \"12,\"");
}

int jepsen_build_recorded(struct history_file *file, struct history *history)
{
    const struct calls *calls = &file->calls;
    struct text scratch = {0};
    int result = 0;
    if (file->kind == HISTORY_KIND_TRANSACTIONS) {
        history->txns = memory_allocate_zeroed(1, sizeof(*history->txns));
        result = jepsen_build_txns(file, calls->items, calls->count, history->txns);
    }
    for (size_t i = 0; i < calls->count && !result; i++) {
        const struct call *call = &calls->items[i];
        const struct call_origin *origin = &calls->origins[call->number];
        bool declined = call->outcome == HISTORY_FAIL && edn_is_nothing(call->error);
        bool named = origin->client.type == EDN_INTEGER;
        struct history_operation operation = {
            .process = call->process,
            .client = named ? (uint32_t)edn_integer(origin->client) : call->process,
            .function = HISTORY_TXN,
            .outcome = declined ? HISTORY_MISMATCH : call->outcome,
            .value = (int64_t)i,
            .invoke_ns = call->invoke,
            .return_ns = return_of(call),
            .settled_ns = call->end};
        copy_plain(origin->node, &scratch, operation.node, sizeof(operation.node));
        copy_plain(call->error, &scratch, operation.reason, sizeof(operation.reason));
        operation.timed_out = history_is_timeout(operation.reason);
        if (!history->txns)
            result = set_string(file, call, &scratch, &operation);
        history_add(history, &operation);
    }
    text_free(&scratch);
    return result;
}

/* ---- Banks ----------------------------------------------------------------------------------- */

/* JSON has only strings as keys, so the accounts 0 and "0" are the same. */
static uint32_t find_account(struct txn_history *txns, struct edn account)
{
    struct text name = {0};
    edn_append_plain(account, &name);
    uint32_t key = txn_key(txns, text_get(&name));
    text_free(&name);
    return key;
}

static int add_transfer(struct history_file *file, const struct call *call,
                        struct txn_history *txns)
{
    struct edn from = edn_member(call->argument, "from"), to = edn_member(call->argument, "to"),
               amount = edn_member(call->argument, "amount");
    if (edn_is_nothing(from) || edn_is_nothing(to) || amount.type != EDN_INTEGER)
        return event_refuse(&file->source, call->line,
                            "the value of a transfer must be {:from A, :to B, :amount N}");
    for (int sign = -1; sign <= 1; sign += 2)
        txn_add(txns, &(struct txn_operation){.key = find_account(txns, sign < 0 ? from : to),
                                              .length = TXN_WRITES,
                                              .value = sign * edn_integer(amount)});
    return 0;
}

static int compare_accounts(const void *left, const void *right)
{
    const struct txn_operation *a = left, *b = right;
    return COMPARE(a->key, b->key);
}

/* A read returns a map from accounts to balances, or a list of the balances of 0, 1 and so on. */
static int add_balances(struct history_file *file, const struct call *call,
                        struct txn_history *txns)
{
    struct edn_reader reader = edn_elements(call->result);
    struct edn balance;
    size_t first = txns->operation_count;
    for (int64_t index = 0; edn_read(&reader, &balance); index++) {
        char digits[TEXT_DECIMAL_MAX];
        text_format_decimal(index, digits);
        bool named = call->result.type == EDN_MAP;
        uint32_t key = named ? find_account(txns, balance) : txn_key(txns, digits);
        if (named)
            edn_read(&reader, &balance);
        bool known = balance.type == EDN_INTEGER;
        if (!known && balance.type != EDN_NIL)
            return event_refuse(&file->source, call->end_line,
                                "a balance must be an integer or nil");
        txn_add(txns, &(struct txn_operation){
                          .key = key, .length = known, .value = known ? edn_integer(balance) : 0});
    }
    if (txns->operation_count > first)
        qsort(txns->operations + first, txns->operation_count - first, sizeof(*txns->operations),
              compare_accounts);
    for (size_t i = first + 1; i < txns->operation_count; i++)
        if (txns->operations[i].key == txns->operations[i - 1].key)
            return event_refuse(&file->source, call->end_line, "the account %.40s appears twice",
                                txn_key_name(txns, txns->operations[i].key));
    return 0;
}

int jepsen_build_bank(struct history_file *file, const struct call *calls, size_t count,
                      struct txn_history *txns)
{
    for (const struct call *call = calls; call < calls + count; call++) {
        bool reads = !call->function->has_argument, ok = call->outcome == HISTORY_OK;
        if (ok || !reads)
            txn_begin(txns, &(struct txn){.invoke = call->invoke,
                                          .end = return_of(call),
                                          .process = call->process,
                                          .outcome = call->outcome});
        if (reads ? ok && add_balances(file, call, txns) : add_transfer(file, call, txns))
            return -EINVAL;
        history_count(&file->counts, call->outcome, reads);
    }
    return 0;
}

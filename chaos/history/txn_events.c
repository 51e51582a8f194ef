/* Converts calls whose values are lists of micro-operations, [F KEY VALUE], into transactions.
 *
 * The invocation says what the transaction does, and the completion must repeat it. The results of
 * the reads come from the completion, even if its type is :info. If a history has only completions,
 * nobody knows when a transaction began, so only the order within each process holds. */
#include <stdlib.h>

#include "chaos/history/jepsen.h"
#include "proxy/base/array.h"

/* What the keys of a history are. Each micro-operation rules out some of these. */
enum { REGISTERS = 1, LISTS = 2, ACCOUNTS = 4 };

struct builder {
    struct history_file *file;
    struct txn_history *txns;
    unsigned types;
    size_t line;
    bool reads_known;  /* As in struct txn, for the current transaction. */
    int64_t *elements; /* the elements of the list that is being read */
    size_t element_capacity;
};

struct step {
    unsigned writes; /* The type of key that it writes to, or 0 for a read. */
    struct edn key, value;
};

#define REFUSE(...) event_refuse(&builder->file->source, builder->line, __VA_ARGS__)

static int narrow(struct builder *builder, unsigned types)
{
    builder->types &= types;
    return builder->types ? 0
                          : REFUSE("the history mixes lists and registers or accounts; only one of "
                                   ":append, :w and :add may be used, with reads that match it");
}

static int parse_step(struct builder *builder, struct edn list, struct step *step)
{
    struct edn parts[3];
    bool split = edn_split(list, 3, parts);
    *step = (struct step){0};
    if (split && (edn_is_named(parts[0], "w") || edn_is_named(parts[0], "write")))
        step->writes = REGISTERS;
    else if (split && edn_is_named(parts[0], "append"))
        step->writes = LISTS;
    else if (split && edn_is_named(parts[0], "add"))
        step->writes = ACCOUNTS;
    else if (!split || (!edn_is_named(parts[0], "r") && !edn_is_named(parts[0], "read")))
        return REFUSE("a micro-operation must be [:append KEY VALUE], [:w KEY VALUE], "
                      "[:add KEY AMOUNT] or [:r KEY RESULT]");
    step->key = parts[1];
    step->value = parts[2];
    return step->key.type == EDN_NIL ? REFUSE("a micro-operation has no key") : 0;
}

static int take_write(struct builder *builder, const struct step *step,
                      struct txn_operation *operation)
{
    if (step->writes == ACCOUNTS && step->value.type != EDN_INTEGER)
        return REFUSE("the amount of an :add must be an integer");
    if (step->writes == REGISTERS && (step->value.type == EDN_NIL || step->value.type == EDN_LIST))
        return REFUSE("a transaction cannot write nil or a list to a register, because a read of "
                      "that value would be ambiguous");
    operation->length = TXN_WRITES;
    operation->value = names_number(&builder->file->values, step->value);
    return narrow(builder, step->writes);
}

static int take_read(struct builder *builder, struct edn result, struct txn_operation *operation)
{
    if (edn_is_nothing(result))
        return 0;
    if (result.type != EDN_LIST) {
        operation->length = 1;
        operation->value = names_number(&builder->file->values, result);
        return narrow(builder, result.type == EDN_INTEGER ? REGISTERS | ACCOUNTS : REGISTERS);
    }
    ARRAY_RESERVE(builder->elements, builder->element_capacity, result.length);
    struct edn_reader reader = edn_elements(result);
    for (struct edn element; edn_read(&reader, &element);)
        builder->elements[operation->length++] = names_number(&builder->file->values, element);
    if (operation->length > TXN_LIST_MAX)
        return REFUSE("a list may have at most %d elements", TXN_LIST_MAX);
    operation->first = txn_add_elements(builder->txns, builder->elements, operation->length);
    return narrow(builder, LISTS);
}

static int refuse_mismatch(struct builder *builder, const struct call *call)
{
    builder->line = call->end_line;
    return REFUSE("the completion has other operations than its invocation on line %zu",
                  call->line);
}

/* `completed` has the rest of the completion's micro-operations, or is NULL if it lists none. */
[[nodiscard]]
static int add_step(struct builder *builder, const struct call *call, struct edn list,
                    struct edn_reader *completed)
{
    struct step step, done = {0};
    struct txn_operation operation = {0};
    builder->line = call->line;
    if (parse_step(builder, list, &step) || (step.writes && take_write(builder, &step, &operation)))
        return -EINVAL;
    builder->line = call->end_line;
    if (completed && !edn_read(completed, &list))
        return refuse_mismatch(builder, call);
    if (completed && parse_step(builder, list, &done))
        return -EINVAL;
    if (completed && (done.writes != step.writes || !edn_equal(done.key, step.key) ||
                      (step.writes && !edn_equal(done.value, step.value))))
        return refuse_mismatch(builder, call);
    if (!step.writes && call->outcome != HISTORY_FAIL && take_read(builder, done.value, &operation))
        return -EINVAL;
    if (!step.writes && builder->reads_known && edn_is_nothing(done.value))
        return 0; /* It has no result, and must not count as a read of the empty list. */
    operation.key = txn_key(builder->txns, names_key(&builder->file->txn_keys, step.key, true));
    txn_add(builder->txns, &operation);
    return 0;
}

static bool has_empty_list(struct edn steps)
{
    struct edn_reader reader = edn_elements(steps);
    struct edn step, parts[3];
    while (edn_read(&reader, &step))
        if (edn_split(step, 3, parts) && parts[2].type == EDN_LIST && edn_split(parts[2], 0, NULL))
            return true;
    return false;
}

[[nodiscard]]
static int add_txn(struct builder *builder, const struct call *call)
{
    struct edn_reader called = edn_elements(call->argument), completed = edn_elements(call->result);
    bool uninvoked = builder->file->calls.uninvoked, ok = call->outcome == HISTORY_OK;
    bool listed = call->result.type == EDN_LIST;
    builder->line = call->argument.type == EDN_LIST ? call->end_line : call->line;
    if (call->argument.type != EDN_LIST || (ok && !listed))
        return REFUSE("the value of a transaction must be a list of micro-operations");
    /* An empty list in an :info is a result, unless the invocation has it as a placeholder. */
    builder->reads_known = call->outcome == HISTORY_UNKNOWN && has_empty_list(call->result) &&
                           !has_empty_list(call->argument);
    bool ended = call->outcome != HISTORY_UNKNOWN && !uninvoked;
    txn_begin(builder->txns, &(struct txn){.invoke = call->invoke,
                                           .end = ended ? call->end : HISTORY_NEVER,
                                           .process = call->process,
                                           .outcome = call->outcome,
                                           .reads_known = builder->reads_known});
    for (struct edn list; edn_read(&called, &list);)
        if (add_step(builder, call, list, listed ? &completed : NULL))
            return -EINVAL;
    if (listed && edn_skip(&completed))
        return refuse_mismatch(builder, call);
    history_count(&builder->file->counts, call->outcome, false);
    return 0;
}

int jepsen_build_txns(struct history_file *file, const struct call *calls, size_t count,
                      struct txn_history *txns)
{
    struct builder builder = {.file = file, .txns = txns, .types = REGISTERS | LISTS | ACCOUNTS};
    int result = 0;
    for (size_t i = 0; i < count && !result; i++)
        result = add_txn(&builder, &calls[i]);
    free(builder.elements);
    txns->timed = file->calls.timed;
    txns->lists = builder.types == LISTS;
    txns->balances = builder.types == ACCOUNTS;
    return result;
}

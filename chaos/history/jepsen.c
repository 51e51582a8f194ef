/* Theory of operation. No Jepsen history says what it is a test of. Each call rules out the kinds
 * that it does not fit: an :add leaves sets and counters, and a read of a number leaves registers
 * and counters. A call that leaves no kind is refused.
 *
 * jepsen.independent wraps every value as [KEY VALUE], but a pair can also be a plain value. The
 * question is therefore decided once for the whole file, by the invocations. */
#include "chaos/history/jepsen.h"

enum {
    READABLE = HISTORY_KIND_REGISTERS | HISTORY_KIND_COUNTER | HISTORY_KIND_SET | HISTORY_KIND_BANK,
    STORES = HISTORY_KIND_STRINGS | HISTORY_KIND_REGISTERS,
    HAS_OWN_KEYS = STORES | HISTORY_KIND_LOCK,
};

static const struct jepsen_function functions[] = {
    {"txn", HISTORY_TXN, HISTORY_KIND_TRANSACTIONS, false},
    {"read", HISTORY_READ, READABLE, false},
    {"write", HISTORY_WRITE, HISTORY_KIND_REGISTERS, true},
    {"cas", HISTORY_CAS, HISTORY_KIND_REGISTERS, true},
    {"get", HISTORY_READ, STORES, false},
    {"put", HISTORY_WRITE, STORES, true},
    {"append", HISTORY_APPEND, HISTORY_KIND_STRINGS, true},
    {"add", HISTORY_ADD, HISTORY_KIND_COUNTER | HISTORY_KIND_SET, true},
    {"remove", HISTORY_REMOVE, HISTORY_KIND_SET, true},
    {"enqueue", HISTORY_ENQUEUE, HISTORY_KIND_QUEUE, true},
    {"dequeue", HISTORY_DEQUEUE, HISTORY_KIND_QUEUE, false},
    {"drain", HISTORY_LIST, HISTORY_KIND_QUEUE, false},
    {"transfer", HISTORY_TXN, HISTORY_KIND_BANK, true},
    {"acquire", HISTORY_CAS, HISTORY_KIND_LOCK, false},
    {"release", HISTORY_CAS, HISTORY_KIND_LOCK, false},
    {"generate", HISTORY_GENERATE, HISTORY_KIND_IDS, false},
};
static const struct jepsen_function *const transaction = &functions[0];

#define REFUSE(line, ...) event_refuse(&file->source, line, __VA_ARGS__)

/* ---- Functions ------------------------------------------------------------------------------- */

static struct edn first_of(struct edn list)
{
    struct edn_reader reader = edn_elements(list);
    struct edn first = {0};
    if (list.type == EDN_LIST)
        edn_read(&reader, &first);
    return first;
}

static bool is_transaction(struct edn value)
{
    struct edn name = first_of(first_of(value));
    return edn_is_named(name, "r") || edn_is_named(name, "w") || edn_is_named(name, "append");
}

bool jepsen_knows(struct edn function, struct edn value)
{
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++)
        if (edn_is_named(function, functions[i].name))
            return true;
    return is_transaction(value);
}

/* A list of micro-operations is a transaction by any name: tests for long forks call it :read. */
static int find_function(struct history_file *file, struct call *call)
{
    struct edn pair[2];
    call->function = transaction;
    if (edn_is_named(call->name, "txn") || is_transaction(call->argument) ||
        (edn_split(call->argument, 2, pair) && is_transaction(pair[1])) ||
        (edn_is_nothing(call->name) && call->argument.type == EDN_LIST))
        return 0;
    if (edn_is_nothing(call->name))
        return REFUSE(call->line, "the event has no :f");
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        call->function = &functions[i];
        if (!edn_is_named(call->name, functions[i].name))
            continue;
        if (file->calls.uninvoked)
            return REFUSE(call->line, "this completion has no invocation");
        return call->process == CALL_NO_PROCESS ? REFUSE(call->line, "the event has no process")
                                                : 0;
    }
    return REFUSE(call->line,
                  "the function %.*s is unknown; Sever checks :read, :write, :cas, :get, :put, "
                  ":append, :add, :remove, :enqueue, :dequeue, :drain, :transfer, :acquire, "
                  ":release, :generate and :txn",
                  EVENT_QUOTE(call->name));
}

/* ---- Keys ------------------------------------------------------------------------------------ */

enum shape { PLAIN, KEYED, EITHER };

static enum shape shape_of(const struct call *call)
{
    struct edn pair[2];
    if (call->function == transaction && is_transaction(call->argument))
        return PLAIN;
    if (!edn_split(call->argument, 2, pair))
        return PLAIN;
    if (call->function == transaction && is_transaction(pair[1]))
        return KEYED;
    if (call->function == transaction)
        return first_of(pair[0]).type == EDN_WORD || first_of(pair[0]).type == EDN_STRING ? PLAIN
                                                                                          : KEYED;
    if (call->function->kinds == HISTORY_KIND_LOCK)
        return KEYED;
    if (call->function->function == HISTORY_CAS)
        return pair[1].type == EDN_LIST ? EITHER : PLAIN;
    if (call->function->has_argument || pair[1].type != EDN_NIL)
        return EITHER;
    bool reads_list = call->outcome == HISTORY_OK && call->result.type == EDN_LIST;
    return reads_list && !edn_split(call->result, 2, pair) ? PLAIN : KEYED;
}

/* If the elements of a set are pairs, a read of two of them begins with a list, not with a key. */
static bool has_keyed_result(const struct call *call)
{
    struct edn pair[2];
    return edn_split(call->result, 2, pair) && pair[0].type != EDN_LIST;
}

/* Decides whether the values are [KEY VALUE]. */
static int find_tuples(struct history_file *file, bool *tuples)
{
    const struct call *first[3] = {0}, *head = &file->calls.items[0];
    bool plain_write = false, pair_write = false, ambiguous = false;
    bool has_keys = !edn_is_nothing(head->key);
    for (size_t i = 0; i < file->calls.count; i++) {
        const struct call *call = &file->calls.items[i];
        enum shape shape = shape_of(call);
        if (edn_is_nothing(call->key) == has_keys)
            return REFUSE(call->line,
                          "either all operations or none must have a :key, but this "
                          "one and the one on line %zu differ",
                          head->line);
        first[shape] = first[shape] ? first[shape] : call;
        if (first[PLAIN] && first[KEYED])
            return REFUSE(call->line,
                          "either all values or none must be [KEY VALUE], but this one and the one "
                          "on line %zu differ",
                          first[shape == PLAIN ? KEYED : PLAIN]->line);
        if (call->function->has_argument) {
            plain_write |= shape == PLAIN;
            pair_write |= shape != PLAIN;
        }
        ambiguous |= call->function->has_argument
                         ? (call->function->kinds & HISTORY_KIND_REGISTERS) != 0
                         : call->function->function != HISTORY_DEQUEUE && has_keyed_result(call);
    }
    if (has_keys && first[KEYED])
        return REFUSE(first[KEYED]->line, "the operation has both a :key and a value [KEY VALUE]");
    if (!has_keys && first[PLAIN] && pair_write && !plain_write && ambiguous)
        return REFUSE(first[PLAIN]->line,
                      "this read names no key, although every write looks like [KEY VALUE]");
    *tuples = !has_keys && !first[PLAIN];
    return 0;
}

static bool is_keyword(struct edn value)
{
    return value.type == EDN_WORD && *value.at == ':';
}

/* Tests often replace the value of an operation that did not succeed with a reason, such as
 * :timed-out or [:negative 3 -1]. Returns false for anything that looks like another value. */
static bool may_replace(const struct call *call)
{
    struct edn result = call->result, pair[2];
    if (call->outcome == HISTORY_OK)
        return result.type == EDN_ABSENT && call->function->has_argument;
    if (edn_is_nothing(result) || edn_is_named(result, "timed-out") ||
        edn_is_named(result, "timeout"))
        return true;
    if (result.type == call->argument.type)
        return is_keyword(first_of(result)) && !edn_split(result, 2, pair);
    return result.type == EDN_STRING || result.type == EDN_MAP || is_keyword(result) ||
           is_keyword(first_of(result));
}

static int unwrap(struct history_file *file, struct call *call)
{
    struct edn called[2], completed[2];
    bool replaced = may_replace(call);
    edn_split(call->argument, 2, called);
    call->key = called[0];
    call->argument = called[1];
    if (replaced) {
        call->result = (struct edn){0};
        return 0;
    }
    if (!edn_split(call->result, 2, completed) || !edn_equal(completed[0], called[0]))
        return REFUSE(call->end_line,
                      "the value must be [KEY VALUE] with the key of the invocation on line %zu",
                      call->line);
    call->result = completed[1];
    return 0;
}

/* ---- Values ---------------------------------------------------------------------------------- */

static bool repeats_argument(const struct call *call)
{
    static const char *const fields[] = {"from", "to", "amount"};
    if (!call->function->has_argument || may_replace(call))
        return true;
    if (call->function->kinds != HISTORY_KIND_BANK)
        return edn_equal(call->argument, call->result);
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (!edn_equal(edn_member(call->argument, fields[i]), edn_member(call->result, fields[i])))
            return false;
    return true;
}

static int check_values(struct history_file *file, const struct call *call)
{
    const struct jepsen_function *function = call->function;
    struct edn pair[2];
    if (function->has_argument && call->argument.type == EDN_ABSENT)
        return REFUSE(call->line, "the %s has no :value", function->name);
    if (function->has_argument && function->function == HISTORY_CAS &&
        !edn_split(call->argument, 2, pair))
        return REFUSE(call->line, "the value of a cas must be [EXPECTED NEW]");
    if (function->function == HISTORY_APPEND && call->argument.type != EDN_STRING)
        return REFUSE(call->line, "the value of an append must be a string");
    if (function->function == HISTORY_ENQUEUE && call->argument.type == EDN_NIL)
        return REFUSE(call->line, "nil cannot be enqueued, because it stands for an empty queue");
    if (!repeats_argument(call))
        return REFUSE(call->end_line,
                      "the completion has another value than its invocation on line %zu",
                      call->line);
    if (call->outcome != HISTORY_OK)
        return 0;
    enum edn_type type = call->result.type;
    if (function->function == HISTORY_LIST && type != EDN_LIST && type != EDN_SET &&
        type != EDN_NIL && !edn_is_named(call->result, "exhausted"))
        return REFUSE(call->end_line, "the value of a drain must be a list of elements");
    if (function->function == HISTORY_GENERATE && edn_is_nothing(call->result))
        return REFUSE(call->end_line, "the completion has no generated identifier");
    return 0;
}

/* A function without an argument ignores the value of its invocation. If such values differ, they
 * may name locks or queues. Knossos copies the result of a read there, which is harmless. */
static int check_ignored_value(struct history_file *file, const struct call *call,
                               const struct call **first)
{
    if (call->function->has_argument || call->function == transaction ||
        edn_is_nothing(call->argument) ||
        (call->function->kinds != HISTORY_KIND_LOCK && edn_equal(call->argument, call->result)))
        return 0;
    *first = *first ? *first : call;
    if (edn_equal(call->argument, (*first)->argument))
        return 0;
    return REFUSE(call->line,
                  "this %s is invoked with a value that Sever does not understand; to name "
                  "an object, use :key or [KEY nil]",
                  call->function->name);
}

/* Returns the kinds of history in which a read can return this value. */
static unsigned kinds_of_result(struct edn value)
{
    static const unsigned kinds[] = {
        [EDN_ABSENT] = HISTORY_KIND_ANY,      [EDN_NIL] = HISTORY_KIND_ANY,
        [EDN_INTEGER] = HISTORY_KIND_COUNTER, [EDN_WORD] = 0,
        [EDN_STRING] = HISTORY_KIND_STRINGS,  [EDN_LIST] = HISTORY_KIND_SET | HISTORY_KIND_BANK,
        [EDN_SET] = HISTORY_KIND_SET,         [EDN_MAP] = HISTORY_KIND_BANK};
    return kinds[value.type] | HISTORY_KIND_REGISTERS;
}

static int narrow(struct history_file *file, const struct call *call, unsigned *kinds)
{
    enum history_function function = call->function->function;
    unsigned fitting = call->function->kinds;
    if (function == HISTORY_ADD && call->argument.type != EDN_INTEGER)
        fitting = HISTORY_KIND_SET;
    if (function == HISTORY_WRITE && call->argument.type != EDN_STRING)
        fitting = HISTORY_KIND_REGISTERS;
    if (!(*kinds & fitting))
        return REFUSE(call->line, "this %s does not belong in a history of %s",
                      call->function->name, history_kind_name(*kinds));
    *kinds &= fitting;
    if (function != HISTORY_READ || call->outcome != HISTORY_OK)
        return 0;
    if (!(*kinds & kinds_of_result(call->result)))
        return REFUSE(call->end_line, "the value of this %s does not belong in a history of %s",
                      call->function->name, history_kind_name(*kinds));
    *kinds &= kinds_of_result(call->result);
    return 0;
}

int jepsen_classify(struct history_file *file, unsigned kinds)
{
    struct calls *calls = &file->calls;
    const struct call *with_value = NULL;
    bool tuples = false, reads_collection = false, reads_number = false, reads_nil = false;
    for (size_t i = 0; i < calls->count; i++)
        if (find_function(file, &calls->items[i]))
            return -EINVAL;
    if (find_tuples(file, &tuples))
        return -EINVAL;
    for (size_t i = 0; i < calls->count; i++) {
        struct call *call = &calls->items[i];
        if ((tuples && unwrap(file, call)) || check_values(file, call) ||
            check_ignored_value(file, call, &with_value) || narrow(file, call, &kinds))
            return -EINVAL;
        reads_collection |= call->outcome == HISTORY_OK && edn_is_collection(call->result);
        if (call->outcome == HISTORY_OK)
            *(call->result.type == EDN_INTEGER ? &reads_number : &reads_nil) = true;
        if (!tuples && call->key.type == EDN_NIL)
            call->key.type = EDN_ABSENT;
    }
    if (reads_collection && kinds & (HISTORY_KIND_SET | HISTORY_KIND_BANK))
        kinds &= HISTORY_KIND_SET | HISTORY_KIND_BANK; /* Nothing was written to a register. */
    if (kinds & HISTORY_KIND_COUNTER && reads_number && !reads_nil &&
        !file->source.prefers_registers)
        kinds = HISTORY_KIND_COUNTER; /* An unwritten register is nil, but a counter is a number. */
    file->kind = (enum history_kind)(kinds & -kinds);
    if (file->kind & HAS_OWN_KEYS || calls->items[0].key.type == EDN_ABSENT)
        return 0;
    for (size_t i = 0; i < calls->count; i++) {
        names_key(&file->keys, calls->items[i].key, false);
        calls->items[i].part = 1 + names_index(&file->keys, calls->items[i].key);
    }
    calls_sort(calls);
    return 0;
}

#include "chaos/verdict/broken_client.h"

#include <errno.h>

/* A working cas or removal may fail a few times in a row, and so may any request to a replica. */
enum { CHANCES_FOR_DOUBTFUL = 20 };

static bool has_succeeded(const struct history_operation *operation)
{
    return operation->outcome == HISTORY_OK || operation->outcome == HISTORY_MISMATCH;
}

/* Returns whether no fault explains the operation's failure. If the system never served again, an
 * earlier fault explains it too. */
static bool had_chance(const struct history_operation *operation, const struct periods *periods,
                       uint64_t last_success_ns)
{
    bool has_stopped = last_success_ns && last_success_ns < operation->invoke_ns;
    for (size_t i = 0; i < periods->count && periods->items[i].begin_ns <= operation->settled_ns;
         i++)
        if (periods->items[i].faulty &&
            (has_stopped || periods->items[i].end_ns >= operation->invoke_ns))
            return false;
    return true;
}

int broken_client_check(const struct history *history, const struct periods *periods,
                        bool is_external, struct error *error)
{
    bool succeeded[HISTORY_FUNCTIONS] = {0};
    size_t chances[HISTORY_FUNCTIONS] = {0};
    uint64_t last_success_ns = 0;
    for (size_t i = 0; i < history->count; i++) {
        if (!has_succeeded(&history->operations[i]))
            continue;
        succeeded[history->operations[i].function] = true;
        last_success_ns = history->operations[i].invoke_ns;
    }
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        enum history_function function = operation->function;
        if (succeeded[function])
            continue;
        bool is_doubtful = !is_external || (operation_type_of(function)->is_conditional &&
                                            !operation_takes(function, OPERATION_TAKES_OWNER));
        chances[function] += had_chance(operation, periods, last_success_ns);
        if (operation->could_not_start ||
            chances[function] >= (is_doubtful ? CHANCES_FOR_DOUBTFUL : 1))
            return error_set(error, -EINVAL, "no '%s' ever succeeded; on %s it %s: '%s'",
                             history_function_name(function), operation->node,
                             operation->could_not_start ? "could not start"
                                                        : "failed without any fault",
                             operation->reason);
    }
    return 0;
}

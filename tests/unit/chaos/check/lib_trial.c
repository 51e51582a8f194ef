#include "tests/unit/chaos/check/lib_trial.h"

bool chance(struct trial *trial, uint64_t one_in)
{
    return below(&trial->random, one_in) == 0;
}

int64_t pick(struct trial *trial, uint64_t bound)
{
    return (int64_t)below(&trial->random, bound);
}

struct history_operation *draw_operation(struct trial *trial, enum history_function function,
                                         int64_t value)
{
    enum history_outcome outcome = chance(trial, 9)   ? HISTORY_FAIL
                                   : chance(trial, 6) ? HISTORY_UNKNOWN
                                                      : HISTORY_OK;
    trial->now_ns += (uint64_t)pick(trial, 4);
    uint64_t invoke_ns = 5 + trial->now_ns - (uint64_t)pick(trial, chance(trial, 3) ? 5 : 1);
    uint64_t return_ns = 5 + trial->now_ns + (uint64_t)pick(trial, chance(trial, 3) ? 7 : 2);
    add(&trial->history, (uint32_t)pick(trial, 2), function, outcome, 0, value, invoke_ns,
        return_ns);
    struct history_operation *operation = &trial->history.operations[trial->history.count - 1];
    operation->process = (uint32_t)trial->history.count;
    return operation;
}

bool takes_effect(struct trial *trial, const struct history_operation *operation)
{
    if (operation->outcome == HISTORY_UNKNOWN)
        return chance(trial, 2);
    return (operation->outcome == HISTORY_OK) != chance(trial, 14);
}

bool is(const struct history_operation *operation, enum history_function function,
        enum history_outcome outcome)
{
    return operation->function == function && operation->outcome == outcome;
}

bool is_possible(const struct history_operation *operation, enum history_function function)
{
    return is(operation, function, HISTORY_OK) || is(operation, function, HISTORY_UNKNOWN);
}

enum check_verdict verdict_of(bool wrong, bool tested)
{
    return wrong ? CHECK_FAIL : tested ? CHECK_PASS : CHECK_UNKNOWN;
}

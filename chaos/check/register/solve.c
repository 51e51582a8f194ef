/* Decides one register with the fastest method that applies. The zones nearly always decide if each
 * value was written once. Otherwise the search does. */
#include <stdlib.h>

#include "chaos/check/register/register.h"
#include "proxy/base/text.h"

enum { FIRST_STEPS = 200 }; /* per operation */

/* Runs the search several times with different candidate orders, because a bad early choice can
 * make one order far slower than another. Each attempt gets more steps than the previous one, and
 * the last gets half of the budget. */
static void search(const struct register_operation *operations, size_t count,
                   const struct check_linearizable_limits *limits, struct register_result *result)
{
    struct check_linearizable_limits part = *limits;
    uint64_t steps = 0;
    unsigned attempt = 0;
    for (part.steps = FIRST_STEPS * count; steps + part.steps < limits->steps / 2;
         part.steps += part.steps / 4) {
        register_search(operations, count, &part, attempt++, result);
        steps += result->steps;
        if (result->verdict != CHECK_UNKNOWN || result->out_of_memory || result->out_of_time)
            break;
    }
    if (attempt == 0 || (result->verdict == CHECK_UNKNOWN && !result->out_of_time)) {
        part.steps = limits->steps - steps;
        register_search(operations, count, &part, 0, result);
        steps += result->steps;
    }
    result->steps = steps;
}

/* Writes with unknown outcomes make mismatches costly to search, because any of them may explain
 * one. A history that fails without its mismatches also fails with them, and that takes far fewer
 * steps to find. Returns true if it does. */
static bool fails_without_mismatches(const struct register_operation *operations, size_t count,
                                     const struct check_linearizable_limits *limits,
                                     struct register_result *result)
{
    size_t used = 0, optional = 0;
    for (size_t i = 0; i < count; i++) {
        optional += operations[i].optional;
        used += operations[i].kind != REGISTER_MISMATCH;
    }
    uint64_t bytes = used * sizeof(*operations);
    result->steps = 0;
    if (optional == 0 || used == count || bytes > limits->memory_bytes)
        return false;
    struct register_operation *plain = memory_allocate_zeroed(used, sizeof(*plain));
    used = 0;
    for (size_t i = 0; i < count; i++)
        if (operations[i].kind != REGISTER_MISMATCH)
            plain[used++] = operations[i];
    struct check_linearizable_limits half = *limits;
    half.steps = limits->steps / 2;
    half.memory_bytes -= bytes;
    search(plain, used, &half, result);
    free(plain);
    return result->verdict == CHECK_FAIL;
}

void register_solve(const struct register_operation *operations, size_t count,
                    const struct check_linearizable_limits *limits, struct register_result *result)
{
    register_zones(operations, count, limits, NULL, result);
    if (result->verdict != CHECK_UNKNOWN)
        return;
    struct check_linearizable_limits left = *limits;
    uint64_t steps = result->steps;
    left.steps -= steps < left.steps ? steps : left.steps;
    if (!fails_without_mismatches(operations, count, &left, result)) {
        steps += result->steps;
        left.steps = limits->steps > steps ? limits->steps - steps : 0;
        search(operations, count, &left, result);
    }
    result->steps += steps;
}

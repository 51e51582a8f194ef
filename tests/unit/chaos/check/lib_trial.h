/* What the generators and oracles of test_oracle_collections.c share. */
#ifndef SEVER_TESTS_CHECK_TRIAL_H
#define SEVER_TESTS_CHECK_TRIAL_H

#include "tests/lib/test.h"

#include <string.h>

#include "chaos/check/data/collections.h"
#include "tests/unit/chaos/check/lib_history.h"

enum { OPERATIONS_MAX = 9, VALUES = 3, END_NS = 100 };

#define foreach(operation, history)                                                                \
    for (const struct history_operation *operation = (history)->operations;                        \
         operation < (history)->operations + (history)->count; operation++)

/* The generators run operations one after the other against a model, and then blur the times, lose
 * responses and corrupt answers. Times often coincide, and values are often repeated. */
struct trial {
    struct random_stream random;
    struct history history;
    uint64_t now_ns;
    struct check_result result;
};

bool chance(struct trial *trial, uint64_t one_in);
int64_t pick(struct trial *trial, uint64_t bound);
struct history_operation *draw_operation(struct trial *trial, enum history_function function,
                                         int64_t value);
bool takes_effect(struct trial *trial, const struct history_operation *operation);
bool is(const struct history_operation *operation, enum history_function function,
        enum history_outcome outcome);
bool is_possible(const struct history_operation *operation, enum history_function function);
enum check_verdict verdict_of(bool wrong, bool tested);

#endif

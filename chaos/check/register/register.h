/* Searches for an order of the operations on one register that respects both real time and the
 * results of the operations. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_REGISTER_REGISTER_H
#define SEVER_CHAOS_CHECK_REGISTER_REGISTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/check/check.h"

enum register_kind {
    REGISTER_READ,     /* saw `value` */
    REGISTER_WRITE,    /* wrote `value` */
    REGISTER_CAS,      /* saw `expected` and wrote `value` */
    REGISTER_MISMATCH, /* saw anything but `expected` */
};

struct register_operation {
    enum register_kind kind;
    bool optional; /* may have happened at any time from its call on, or not at all */
    int64_t value, expected;
    uint64_t invoke_ns, return_ns; /* HISTORY_NEVER when optional */
    size_t index;                  /* its position in the history */
};

static inline bool register_is_change(const struct register_operation *operation)
{
    return operation->kind == REGISTER_WRITE || operation->kind == REGISTER_CAS;
}

struct register_result {
    enum check_verdict verdict;
    uint64_t steps;
    size_t reached;      /* the length of the longest valid partial order */
    bool out_of_memory;  /* An unknown verdict is due to the memory limit. */
    bool out_of_time;    /* It is due to the time limit. With neither flag, the steps ran out. */
    uint64_t blocked_ns; /* on failure, the first return by which no valid order exists */
};

/* Converts an operation for the search. Returns false if it imposes no constraint, as with a failed
 * operation or a read without a result. */
bool register_operation_of(const struct history_operation *operation, size_t index,
                           struct register_operation *out);

/* Decides whether the operations, given in invocation order, are linearizable. */
void register_solve(const struct register_operation *operations, size_t count,
                    const struct check_linearizable_limits *limits, struct register_result *result);

/* Decides by search alone. Each value of `attempt` tries the candidates in a different order. */
void register_search(const struct register_operation *operations, size_t count,
                     const struct check_linearizable_limits *limits, unsigned attempt,
                     struct register_result *result);
/* Decides by the intervals in which each value must be present (see zones_decide.c), or returns
 * unknown if they do not decide it. `shows` is NULL or has a zeroed flag for each operation. If the
 * history fails even without its mismatches, the flags of a few operations that show this are
 * set. */
void register_zones(const struct register_operation *operations, size_t count,
                    const struct check_linearizable_limits *limits, uint8_t *shows,
                    struct register_result *result);

/* Shrinks a failing set of operations, given in invocation order, to a minimal counterexample. It
 * moves that to the front in the same order, and returns its size. `steps` limits all searches
 * together. If they or the time run out, *steps is 0 and the counterexample is valid but may not be
 * minimal. */
size_t register_shrink(struct register_operation *operations, size_t count,
                       const struct check_linearizable_limits *limits, uint64_t *steps);

/* If the zones show a failure, moves a few operations that prove it to the front in the same order,
 * sets *failed_ns to the time of the first failure, and returns their number. Otherwise it returns
 * `count`. */
size_t register_narrow(struct register_operation *operations, size_t count,
                       const struct check_linearizable_limits *limits, uint64_t *steps,
                       uint64_t *failed_ns);

#endif

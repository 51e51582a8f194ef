/* Builds and generates histories for the checkers' tests, and checks them by brute force. */
#ifndef SEVER_TESTS_CHECK_HISTORY_H
#define SEVER_TESTS_CHECK_HISTORY_H

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/history/history.h"
#include "proxy/base/random.h"

/* Adds one operation on key k1. An unknown outcome never returns. */
void add(struct history *history, uint32_t client, enum history_function function,
         enum history_outcome outcome, int64_t expected, int64_t value, uint64_t invoke_ns,
         uint64_t return_ns);

uint64_t below(struct random_stream *random, uint64_t bound);

/* ---- the brute-force oracle ---- */

/* Returns true if the operations in the bit mask are linearizable. It tries every order, so the
 * history must be small, and can have at most 64 operations. */
bool oracle(const struct history *history, uint64_t among);

/* ---- generated ---- */

struct generator {
    unsigned clients, operations;
    unsigned values;          /* the largest value written, or 0 for unique values */
    unsigned unknown_percent; /* the share of changes with an unknown outcome */
    unsigned cas_percent, read_percent;
    unsigned length_ns; /* the longest duration of an operation */
    unsigned gap_ns;    /* the longest pause between a client's operations */
};

/* Generates a linearizable register history for at most GENERATOR_CLIENTS_MAX clients. Each
 * operation takes effect at one moment between its call and return, or possibly never if its
 * outcome is unknown. */
void generate(const struct generator *generator, uint64_t seed, struct history *history);

#endif

/* Histories for the checkers' tests: written out, generated, and judged by trying every order. */
#ifndef SEVER_TESTS_CHECK_HISTORY_H
#define SEVER_TESTS_CHECK_HISTORY_H

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/history/history.h"
#include "proxy/base/random.h"

/* One operation; return_ns HISTORY_NEVER makes it unknown. */
void add(struct history *history, uint32_t client, enum history_function function,
         enum history_outcome outcome, int64_t expected, int64_t value, uint64_t invoke_ns,
         uint64_t return_ns);

uint64_t below(struct random_stream *random, uint64_t bound);

/* ---- the oracle: every order, nothing remembered ---- */

/* among: which operations, by bit. At most 64 operations, few enough for all their orders. */
bool oracle(const struct history *history, uint64_t among);

/* ---- generated ---- */

struct generator {
    unsigned clients, operations;
    unsigned values;          /* written values are 1 to this; 0: each write its own */
    unsigned unknown_percent; /* of writes and cas */
    unsigned cas_percent, read_percent;
    unsigned length_ns; /* of an operation, at most */
    unsigned gap_ns;    /* between two of one client, at most */
};

/* A register that is really linearizable: each operation takes effect at one moment between call
 * and return (an unknown one perhaps never). At most GENERATOR_CLIENTS_MAX clients. */
void generate(const struct generator *generator, uint64_t seed, struct history *history);

#endif

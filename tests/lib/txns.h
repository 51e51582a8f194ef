/* Histories of transactions for tests and benchmarks: written out, or made from a seed. */
#ifndef SEVER_TESTS_LIB_TXNS_H
#define SEVER_TESTS_LIB_TXNS_H

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/txn.h"
#include "proxy/base/random.h"

/* "ax1 ry[1,2] | wz3 rz" are two transactions: a appends, w writes, r reads; keys have one letter.
 * Behind '|' stands one that overlaps with those before, behind '>' one that was called when all of
 * them had returned. Before its operations, '!' says that it failed, '?' that nobody knows, and a
 * digit which process it was: otherwise each has its own. */
void txns_add(struct txn_history *history, const char *text);

struct txn_history txns_of(const char *text);

struct txns_options {
    uint64_t seed;
    size_t count;
    uint32_t processes;
    uint32_t keys;       /* in use at a time */
    uint32_t writes_max; /* of a key, which is then replaced by a new one */
    uint32_t operations_max;
    bool registers; /* not lists */
};

/* What clients see of a database that runs one transaction after the other, each at some moment
 * between its call and its return: with many processes, many overlap. */
struct txn_history txns_make(const struct txns_options *options);

#endif

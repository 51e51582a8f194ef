/* Builds transaction histories for tests and benchmarks, from text or from a seed. */
#ifndef SEVER_TESTS_LIB_TXNS_H
#define SEVER_TESTS_LIB_TXNS_H

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/txn.h"
#include "proxy/base/random.h"

/* Adds transactions written like "ax1 ry[1,2] | wz3 rz", where a appends, w writes and r reads a
 * one-letter key. A transaction after '|' overlaps the earlier ones, and one after '>' begins when
 * they have all returned. The prefix '!' marks a failure, and '?' an unknown outcome. A digit
 * prefix selects the process; by default each transaction has its own. */
void txns_add(struct txn_history *history, const char *text);

struct txn_history txns_of(const char *text);

struct txns_options {
    uint64_t seed;
    size_t count;
    uint32_t processes;
    uint32_t keys;       /* the number of keys in use at a time */
    uint32_t writes_max; /* A key is replaced after this many writes. */
    uint32_t operations_max;
    bool registers; /* Keys hold registers instead of lists. */
};

/* Generates a strictly serializable history. More processes cause more overlap. */
struct txn_history txns_make(const struct txns_options *options);

#endif

/* The key `failure`, which makes a replay or a shrunk file a regression test. If such a file
 * passes, Sever also runs variations of it (chaos/nemesis/variation.h). */
#ifndef SEVER_CHAOS_EXPERIMENT_FAILURE_H
#define SEVER_CHAOS_EXPERIMENT_FAILURE_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/text.h"

enum { FAILURE_VARIATIONS_MAX = 10000, FAILURE_KIND_MAX = 64 };

struct experiment_failure {
    bool is_recorded;
    char *expectation;           /* It is NULL if the file does not say what has failed. */
    char kind[FAILURE_KIND_MAX]; /* These two are as in struct check_violation. */
    int64_t status;
    unsigned failures, runs; /* This many variations failed when the run was shrunk. */
    bool has_variations;
    unsigned variations;
};

struct document_node;
struct reader;

[[nodiscard]]
int failure_read(const struct reader *reader, const struct document_node *map);
/* Appends the key, if there is a failure. */
void failure_format(const struct experiment_failure *failure, struct text *out);
/* Returns the number of variations that the file asks for, or a default that suits its rate. */
unsigned failure_count_variations(const struct experiment_failure *failure);

#endif

/* Compares a checker with a brute-force oracle on small random histories.
 *
 * SEVER_ORACLE_HISTORIES sets the number of histories for each checker. History N is drawn from
 * seed N, and a disagreement prints the seed and the history. */
#ifndef SEVER_TESTS_CHECK_ORACLE_H
#define SEVER_TESTS_CHECK_ORACLE_H

#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "chaos/check/check.h"

struct oracle_tally {
    const char *name; /* the checker's name */
    size_t verdicts[3];
};

uint64_t oracle_histories(void);

/* Counts a verdict. If the two differ, returns false; the caller then prints the history. */
bool oracle_agrees(struct oracle_tally *tally, uint64_t seed, enum check_verdict expected,
                   enum check_verdict got);

void oracle_fail_with(const struct history *history, const char *summary);

/* A generator that yields only passes, or only failures, would prove little. */
void oracle_finish(const struct oracle_tally *tally);

#endif

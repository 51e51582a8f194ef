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
    const char *name; /* of the checker */
    size_t verdicts[3];
};

static inline uint64_t oracle_histories(void)
{
    const char *wanted = getenv("SEVER_ORACLE_HISTORIES");
    return wanted ? strtoull(wanted, NULL, 10) : 10000;
}

/* Counts a verdict. If the two differ, returns false; the caller then prints the history. */
static inline bool oracle_agrees(struct oracle_tally *tally, uint64_t seed,
                                 enum check_verdict expected, enum check_verdict got)
{
    tally->verdicts[expected]++;
    if (got != expected)
        print_error("%s, seed %llu: the oracle says %s, but the checker says %s\n", tally->name,
                    (unsigned long long)seed, check_verdict_name(expected),
                    check_verdict_name(got));
    return got == expected;
}

static inline void oracle_fail_with(const struct history *history, const char *summary)
{
    struct text text = {0};
    history_write(history, &text);
    fprintf(stderr, "%s", text_get(&text));
    text_free(&text);
    fail_msg("%s", summary);
}

/* A generator that yields only passes, or only failures, would prove little. */
static inline void oracle_finish(const struct oracle_tally *tally)
{
    const size_t *verdicts = tally->verdicts;
    print_message("%s: agreed on %zu passes, %zu failures and %zu unknown verdicts\n", tally->name,
                  verdicts[CHECK_PASS], verdicts[CHECK_FAIL], verdicts[CHECK_UNKNOWN]);
    if (oracle_histories() < 1000)
        return;
    assert_compare(verdicts[CHECK_PASS], >, oracle_histories() / 10);
    assert_compare(verdicts[CHECK_FAIL], >, oracle_histories() / 10);
}

#endif

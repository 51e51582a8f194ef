#include "tests/unit/chaos/check/lib_oracle.h"

uint64_t oracle_histories(void)
{
    const char *wanted = getenv("SEVER_ORACLE_HISTORIES");
    return wanted ? strtoull(wanted, NULL, 10) : 10000;
}

bool oracle_agrees(struct oracle_tally *tally, uint64_t seed, enum check_verdict expected,
                   enum check_verdict got)
{
    tally->verdicts[expected]++;
    if (got != expected)
        print_error("%s, seed %llu: the oracle says %s, but the checker says %s\n", tally->name,
                    (unsigned long long)seed, check_verdict_name(expected),
                    check_verdict_name(got));
    return got == expected;
}

void oracle_fail_with(const struct history *history, const char *summary)
{
    struct text text = {0};
    history_write(history, &text);
    fprintf(stderr, "%s", text_get(&text));
    text_free(&text);
    fail_msg("%s", summary);
}

void oracle_finish(const struct oracle_tally *tally)
{
    const size_t *verdicts = tally->verdicts;
    print_message("%s: agreed on %zu passes, %zu failures and %zu unknown verdicts\n", tally->name,
                  verdicts[CHECK_PASS], verdicts[CHECK_FAIL], verdicts[CHECK_UNKNOWN]);
    if (oracle_histories() < 1000)
        return;
    assert_compare(verdicts[CHECK_PASS], >, oracle_histories() / 10);
    assert_compare(verdicts[CHECK_FAIL], >, oracle_histories() / 10);
}

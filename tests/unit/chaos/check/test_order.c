/* Tests causal order: an addition must follow every element that its client had seen. */
#include "tests/unit/chaos/check/lib_lines.h"

#include "chaos/check/check.h"
#include "tests/unit/chaos/check/lib_expectation.h"

enum { LINES_MAX = 16 };

#define ADD_5 "0 > add set 5", "0 < add set 5"
#define READ_5 "1 > read set null", "1 < read set [5]"
#define ADD_6 "1 > add set 6", "1 < add set 6"

struct order_case {
    const char *lines[LINES_MAX];
    int64_t ledger[4];
    enum check_verdict verdict;
    const char *summary;
    size_t evidence[3];
};

static void check_case(const struct order_case *one, struct check_result *result)
{
    struct history history;
    int64_t ledger[4];
    size_t count = 0;
    read_lines(one->lines, &history);
    for (; count < 4 && one->ledger[count]; count++)
        ledger[count] = one->ledger[count];
    history.final = (struct history_final){.read = count > 0, .values = ledger, .count = count};
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_ORDER}, &history,
                      &(struct check_timeline){0}, result);
    history.final.values = NULL;
    history_free(&history);
}

static void expect_order(const struct order_case *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct check_result result;
        check_case(&cases[i], &result);
        assert_string_equal(result.summary, cases[i].summary);
        assert_int_equal(result.verdict, cases[i].verdict);
        for (size_t k = 0; k < result.evidence_count; k++)
            assert_int_equal(result.evidence[k], cases[i].evidence[k]);
    }
}

static void an_addition_must_follow_its_causal_predecessors(void **state)
{
    (void)state;
    static const struct order_case cases[] = {
        {{ADD_5, READ_5, ADD_6},
         {5, 6},
         CHECK_PASS,
         "1 additions are ordered after all that their client had read",
         {0}},
        {{ADD_5, READ_5, ADD_6},
         {6, 5},
         CHECK_FAIL,
         "1 of 1 additions are ordered before an element that their client knew: c1 read 5 on n1, "
         "then added 6, which comes before it",
         {0, 1, 2}},
        /* A client's own additions count too. */
        {{ADD_5, READ_5, ADD_6, "1 > add set 7", "1 < add set 7"},
         {5, 7, 6},
         CHECK_FAIL,
         "1 of 2 additions are ordered before an element that their client knew: c1 added 6 on n1, "
         "then added 7, which comes before it",
         {2, 3}},
        /* An earlier read counts, even for an addition with an unknown outcome. */
        {{ADD_5, READ_5, "1 > read set null", "1 < read set []", "1 > add set 6", "1 ? add set 6"},
         {6, 5},
         CHECK_FAIL,
         "1 of 1 additions are ordered before an element that their client knew: c1 read 5 on n1, "
         "then added 6, which comes before it",
         {0, 1, 3}},
        /* A client reads an element that precedes its own. */
        {{ADD_5, ADD_6, "1 > read set null", "1 < read set [5,6]", "1 > add set 7",
          "1 < add set 7"},
         {5, 6, 7},
         CHECK_PASS,
         "1 additions are ordered after all that their client had read",
         {0}},
        /* A client that never reads must still keep its own order. */
        {{ADD_5, "0 > add set 6", "0 < add set 6"},
         {6, 5},
         CHECK_FAIL,
         "1 of 1 additions are ordered before an element that their client knew: c0 added 5 on n0, "
         "then added 6, which comes before it",
         {0, 1}},
        /* A repeated element counts at its first position. */
        {{ADD_5, READ_5, ADD_6},
         {5, 6, 5},
         CHECK_PASS,
         "1 additions are ordered after all that their client had read",
         {0}},
    };
    expect_order(cases, sizeof(cases) / sizeof(cases[0]));
}

/* Real time does not order additions by clients that have not seen each other's. */
static void unrelated_additions_may_have_any_order(void **state)
{
    (void)state;
    static const struct order_case cases[] = {
        {{ADD_5, ADD_6},
         {6, 5},
         CHECK_UNKNOWN,
         "not tested: no client added an element after reading one from another client",
         {0}},
        {{ADD_5, "1 > add set 6", "2 > read set null", "2 < read set [5]", "1 < add set 6"},
         {6, 5},
         CHECK_UNKNOWN,
         "not tested: no client added an element after reading one from another client",
         {0}},
        /* A refused addition that took effect may have done so later. */
        {{"1 > add set 5", "1 ! add set 5", ADD_6},
         {6, 5},
         CHECK_UNKNOWN,
         "not tested: no client added an element after reading one from another client",
         {0}},
        /* An element that the final read lacks imposes no order. */
        {{ADD_5, READ_5, ADD_6},
         {6},
         CHECK_UNKNOWN,
         "not tested: no client added an element after reading one from another client",
         {0}},
        {{ADD_5, READ_5, ADD_6},
         {0},
         CHECK_UNKNOWN,
         "not tested: the elements were not read at the end",
         {0}},
    };
    expect_order(cases, sizeof(cases) / sizeof(cases[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_addition_must_follow_its_causal_predecessors),
        cmocka_unit_test(unrelated_additions_may_have_any_order),
    };
    return cmocka_run_group_tests_name("order", tests, NULL, NULL);
}

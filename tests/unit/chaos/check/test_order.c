/* Sets that are told in the order of their additions: an answer stands behind what it answers. */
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

static void judge(const struct order_case *one, struct check_result *result)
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
        judge(&cases[i], &result);
        assert_string_equal(result.summary, cases[i].summary);
        assert_int_equal(result.verdict, cases[i].verdict);
        for (size_t k = 0; k < result.evidence_count; k++)
            assert_int_equal(result.evidence[k], cases[i].evidence[k]);
    }
}

static void an_answer_stands_behind_what_it_answers(void **state)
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
        /* what one has added himself counts, too */
        {{ADD_5, READ_5, ADD_6, "1 > add set 7", "1 < add set 7"},
         {5, 7, 6},
         CHECK_FAIL,
         "1 of 2 additions are ordered before an element that their client knew: c1 added 6 on n1, "
         "then added 7, which comes before it",
         {2, 3}},
        /* and what only an earlier read had; the addition itself may be unknown */
        {{ADD_5, READ_5, "1 > read set null", "1 < read set []", "1 > add set 6", "1 ? add set 6"},
         {6, 5},
         CHECK_FAIL,
         "1 of 1 additions are ordered before an element that their client knew: c1 read 5 on n1, "
         "then added 6, which comes before it",
         {0, 1, 3}},
        /* who has read what stands before his own, too */
        {{ADD_5, ADD_6, "1 > read set null", "1 < read set [5,6]", "1 > add set 7",
          "1 < add set 7"},
         {5, 6, 7},
         CHECK_PASS,
         "1 additions are ordered after all that their client had read",
         {0}},
        /* who only adds answers himself */
        {{ADD_5, "0 > add set 6", "0 < add set 6"},
         {6, 5},
         CHECK_FAIL,
         "1 of 1 additions are ordered before an element that their client knew: c0 added 5 on n0, "
         "then added 6, which comes before it",
         {0, 1}},
        /* what stands there twice counts where it comes first */
        {{ADD_5, READ_5, ADD_6},
         {5, 6, 5},
         CHECK_PASS,
         "1 additions are ordered after all that their client had read",
         {0}},
    };
    expect_order(cases, sizeof(cases) / sizeof(cases[0]));
}

/* Of two who knew nothing of each other either may be the first, whatever the time was. */
static void what_nobody_had_seen_may_stand_anywhere(void **state)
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
        /* what was refused, and came all the same, may have come later */
        {{"1 > add set 5", "1 ! add set 5", ADD_6},
         {6, 5},
         CHECK_UNKNOWN,
         "not tested: no client added an element after reading one from another client",
         {0}},
        /* what is gone at the end */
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
        cmocka_unit_test(an_answer_stands_behind_what_it_answers),
        cmocka_unit_test(what_nobody_had_seen_may_stand_anywhere),
    };
    return cmocka_run_group_tests_name("order", tests, NULL, NULL);
}

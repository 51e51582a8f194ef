/* Tests the measurement of stale reads. */
#include "tests/unit/chaos/check/lib_lines.h"

#include "chaos/check/check.h"
#include "tests/unit/chaos/check/lib_expectation.h"

enum { LINES_MAX = 16 };

/* Times are the numbers of lines, in ns. */
static void expect(const char *const *lines, uint64_t within_ns, enum check_verdict verdict,
                   const char *summary)
{
    struct history history;
    struct check_result result;
    read_lines(lines, &history);
    check_expectation(
        &(struct experiment_expectation){.kind = EXPECT_BEHIND, .within_ns = within_ns}, &history,
        &(struct check_timeline){0}, &result);
    assert_string_equal(result.summary, summary);
    assert_int_equal(result.verdict, verdict);
    history_free(&history);
}

#define WRITE(VALUE) "0 > write k1 " VALUE, "0 < write k1 " VALUE
#define READ(VALUE) "1 > read k1 null", "1 < read k1 " VALUE

static void staleness_counts_from_the_overwrite(void **state)
{
    (void)state;
    static const char *const old[] = {WRITE("5"), WRITE("6"), READ("6"), READ("5"), NULL};
    expect(
        old, 2, CHECK_FAIL,
        "1 of 2 reads were too stale, the worst by 3e-09 s: c1 read 5 from k1 on n1 that long "
        "after it had been overwritten; c1 read a value 1e-09 s after it had seen it overwritten");
    expect(old, 3, CHECK_PASS,
           "2 reads were at most 3e-09 s stale; c1 read a value 1e-09 s after it had seen it "
           "overwritten");
    expect(old, 5, CHECK_UNKNOWN,
           "not tested: no read began 5e-09 s after a value had been overwritten");
    static const char *const nothing[] = {WRITE("5"), WRITE("6"), READ("null"), NULL};
    expect(nothing, 0, CHECK_FAIL,
           "1 of 1 reads were too stale, the worst by 1e-09 s: c1 read nothing from k1 on n1 that "
           "long after it had been overwritten");
    static const char *const new[] = {WRITE("5"), WRITE("6"), READ("6"), NULL};
    expect(new, 0, CHECK_PASS, "1 reads were at most 0 s stale");
}

static void non_monotonic_reads_are_reported_per_client(void **state)
{
    (void)state;
    static const char *const back[] = {WRITE("5"), WRITE("6"), READ("6"), READ("6"),
                                       READ("5"),  READ("6"),  READ("5"), NULL};
    expect(back, 9, CHECK_PASS,
           "5 reads were at most 9e-09 s stale; c1 read a value 7e-09 s after it had seen it "
           "overwritten");
    static const char *const own[] = {WRITE("5"), WRITE("6"), "0 > read k1 null", "0 < read k1 5",
                                      NULL};
    expect(own, 1, CHECK_PASS,
           "1 reads were at most 1e-09 s stale; c0 read a value 1e-09 s after it had seen it "
           "overwritten");
    static const char *const another[] = {WRITE("5"),      WRITE("6"), "2 > read k1 null",
                                          "2 < read k1 6", READ("5"),  NULL};
    expect(another, 3, CHECK_PASS, "2 reads were at most 3e-09 s stale");
}

/* Neither a concurrent write nor one with an unknown outcome counts as an overwrite. */
static void a_possibly_current_value_is_not_stale(void **state)
{
    (void)state;
    static const char *const at_once[] = {
        "0 > write k1 5", "2 > write k1 6", "0 < write k1 5", "2 < write k1 6",
        READ("5"),        READ("6"),        READ("5"),        NULL};
    expect(at_once, 0, CHECK_PASS, "3 reads were at most 0 s stale");
    static const char *const unknown[] = {WRITE("5"), "2 > write k1 6", "2 ? write k1 6", READ("5"),
                                          NULL};
    expect(unknown, 0, CHECK_PASS, "1 reads were at most 0 s stale");
    static const char *const other_key[] = {WRITE("5"), "2 > write k2 6", "2 < write k2 6",
                                            READ("5"), NULL};
    expect(other_key, 0, CHECK_PASS, "1 reads were at most 0 s stale");
}

static void a_read_confirms_an_unacknowledged_write(void **state)
{
    (void)state;
    static const char *const lines[] = {"2 > write k1 5", "2 ? write k1 5", READ("5"),
                                        WRITE("6"),       READ("5"),        NULL};
    expect(lines, 0, CHECK_FAIL,
           "1 of 2 reads were too stale, the worst by 1e-09 s: c1 read 5 from k1 on n1 that long "
           "after it had been overwritten");
}

static void a_repeated_value_is_matched_to_its_latest_write(void **state)
{
    (void)state;
    static const char *const again[] = {WRITE("5"), WRITE("6"), WRITE("5"), READ("5"),
                                        WRITE("6"), READ("5"),  NULL};
    expect(again, 0, CHECK_FAIL,
           "1 of 2 reads were too stale, the worst by 1e-09 s: c1 read 5 from k1 on n1 that long "
           "after it had been overwritten");
    static const char *const later[] = {WRITE("5"), WRITE("6"), READ("5"), WRITE("5"), NULL};
    expect(later, 0, CHECK_FAIL,
           "1 of 1 reads were too stale, the worst by 1e-09 s: c1 read 5 from k1 on n1 that long "
           "after it had been overwritten");
    static const char *const open[] = {WRITE("5"), "2 > write k1 5", "2 ? write k1 5",
                                       WRITE("6"), READ("5"),        NULL};
    expect(open, 0, CHECK_PASS, "1 reads were at most 0 s stale");
}

static void a_read_of_an_unwritten_value_fails(void **state)
{
    (void)state;
    static const char *const never[] = {WRITE("5"), WRITE("6"), READ("7"), READ("6"), NULL};
    expect(never, 9, CHECK_FAIL,
           "1 of 2 reads returned a value that nobody had written: c1 read 7 from k1 on n1");
    static const char *const refused[] = {WRITE("5"), "2 > write k1 6", "2 ! write k1 6", READ("6"),
                                          NULL};
    expect(refused, 9, CHECK_FAIL,
           "1 of 1 reads returned a value that nobody had written: c1 read 6 from k1 on n1");
    static const char *const early[] = {WRITE("5"), READ("6"), WRITE("6"), NULL};
    expect(early, 9, CHECK_FAIL,
           "1 of 1 reads returned a value that nobody had written: c1 read 6 from k1 on n1");
}

static void an_old_read_is_shown_with_its_write_and_what_replaced_it(void **state)
{
    (void)state;
    static const char *const lines[] = {
        WRITE("4"), WRITE("5"), "2 > write k1 6", WRITE("7"), "2 < write k1 6", READ("5"), NULL};
    struct history history;
    struct check_result result;
    read_lines(lines, &history);
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_BEHIND}, &history,
                      &(struct check_timeline){0}, &result);
    const size_t shown[] = {1, 3, 4};
    assert_int_equal(result.evidence_count, 3);
    assert_memory_equal(result.evidence, shown, sizeof(shown));
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(staleness_counts_from_the_overwrite),
        cmocka_unit_test(non_monotonic_reads_are_reported_per_client),
        cmocka_unit_test(a_possibly_current_value_is_not_stale),
        cmocka_unit_test(a_read_confirms_an_unacknowledged_write),
        cmocka_unit_test(a_repeated_value_is_matched_to_its_latest_write),
        cmocka_unit_test(a_read_of_an_unwritten_value_fails),
        cmocka_unit_test(an_old_read_is_shown_with_its_write_and_what_replaced_it),
    };
    return cmocka_run_group_tests_name("behind", tests, NULL, NULL);
}

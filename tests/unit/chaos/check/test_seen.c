/* Tests the checkers of set reads and of queues. */
#include "tests/unit/chaos/check/lib_lines.h"

#include "chaos/check/check.h"
#include "tests/unit/chaos/check/lib_expectation.h"

enum { LINES_MAX = 12 };

/* Times are the numbers of lines, in ns. */
static void check_lines(const char *const *lines, const struct experiment_expectation *expectation,
                        const struct check_period *faulty, struct check_result *result)
{
    struct history history;
    struct check_timeline timeline = {.periods = (struct check_period *)(uintptr_t)faulty,
                                      .count = faulty != NULL};
    read_lines(lines, &history);
    check_expectation(expectation, &history, &timeline, result);
    history_free(&history);
}

struct seen_case {
    const char *lines[LINES_MAX];
    uint64_t within_ns;
    enum check_verdict verdict;
    const char *summary;
};

static void expect_seen(const struct seen_case *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct check_result result;
        check_lines(
            cases[i].lines,
            &(struct experiment_expectation){.kind = EXPECT_SEEN, .within_ns = cases[i].within_ns},
            NULL, &result);
        assert_string_equal(result.summary, cases[i].summary);
        assert_int_equal(result.verdict, cases[i].verdict);
    }
}

#define ADDED "0 > add set 5", "0 < add set 5", "0 > add set 6", "0 < add set 6"

static void a_read_must_include_elements_past_the_deadline(void **state)
{
    (void)state;
    static const struct seen_case cases[] = {
        {{ADDED, "1 > read set null", "1 < read set [6,5]"},
         0,
         CHECK_PASS,
         "in 1 read, elements were missing for at most 0 s"},
        {{ADDED, "1 > read set null", "1 < read set [5]"}, /* 6 was there 1 ns before */
         0,
         CHECK_FAIL,
         "1 of 1 reads lacked an element that was due, such as 6 on n1; one was missing for 1e-09 "
         "s"},
        {{ADDED, "1 > read set null", "1 < read set [5]"},
         2,
         CHECK_PASS,
         "in 1 read, elements were missing for at most 1e-09 s"},
        {{ADDED, "1 > read set null", "1 < read set [6]"},
         2,
         CHECK_FAIL,
         "1 of 1 reads lacked an element that was due, such as 5 on n1; one was missing for 3e-09 "
         "s"},
        {{ADDED, "1 > read set null", "1 < read set [5,6,7]"},
         0,
         CHECK_FAIL,
         "a read on n1 returned an element that was refused or never added"},
        {{ADDED, "1 > read set null", "1 < read set [5,6,5]"},
         0,
         CHECK_FAIL,
         "1 of 1 reads returned an element twice, the first on n1"},
        {{"1 > read set null", "1 < read set []"},
         0,
         CHECK_UNKNOWN,
         "not tested: no read began 0 s after an addition was acknowledged"},
    };
    expect_seen(cases, sizeof(cases) / sizeof(cases[0]));
}

/* The cost of a read must not depend on how many elements it lacks. */
static void many_empty_reads_are_checked_quickly(void **state)
{
    (void)state;
    enum { ADDITIONS = 200000 };
    struct history history = {0};
    struct check_result result;
    for (uint64_t i = 0; i < ADDITIONS; i++)
        history_add(&history, &(struct history_operation){.function = HISTORY_ADD,
                                                          .value = (int64_t)i,
                                                          .invoke_ns = i,
                                                          .return_ns = i + 1});
    for (uint64_t i = 0; i < ADDITIONS; i++)
        history_add(&history,
                    &(struct history_operation){.function = HISTORY_LIST,
                                                .expected = history_add_list(&history, NULL, 0),
                                                .invoke_ns = 2 * ADDITIONS});
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_SEEN}, &history,
                      &(struct check_timeline){0}, &result);
    assert_string_equal(result.summary, "200000 of 200000 reads lacked an element that was due, "
                                        "such as 0 on ; one was missing for 0.0004 s");
    history_free(&history);
}

/* Removed elements must not be examined again for each read. */
static void reads_after_many_removals_are_checked_quickly(void **state)
{
    (void)state;
    enum { ELEMENTS = 200000 };
    struct history history = {0};
    struct check_result result;
    for (uint64_t i = 0; i < ELEMENTS; i++)
        for (int removed = 0; removed < 2; removed++)
            history_add(&history, &(struct history_operation){
                                      .function = removed ? HISTORY_REMOVE : HISTORY_ADD,
                                      .value = (int64_t)i,
                                      .invoke_ns = 2 * i + (uint64_t)removed,
                                      .return_ns = 2 * i + (uint64_t)removed});
    for (uint64_t i = 0; i < ELEMENTS; i++)
        history_add(&history,
                    &(struct history_operation){.function = HISTORY_LIST,
                                                .expected = history_add_list(&history, NULL, 0),
                                                .invoke_ns = 2 * ELEMENTS + i,
                                                .return_ns = 2 * ELEMENTS + i});
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_SEEN}, &history,
                      &(struct check_timeline){0}, &result);
    assert_string_equal(result.summary, "in 200000 reads, elements were missing for at most 0 s");
    history_free(&history);
}

static void the_deadline_after_faults_counts_from_the_heal(void **state)
{
    (void)state;
    static const char *const lines[] = {
        ADDED, "1 > read set null", "1 < read set [6]", "1 > read set null", "1 < read set [5,6]",
        NULL};
    static const struct check_period fault = {.begin_ns = 1, .end_ns = 4, .faulty = true};
    struct experiment_expectation expectation = {
        .kind = EXPECT_SEEN, .within_ns = 1, .phase = EXPERIMENT_PHASE_AFTER};
    struct check_result result;
    check_lines(lines, &expectation, &fault, &result);
    assert_int_equal(result.verdict, CHECK_PASS);
    assert_string_equal(result.summary,
                        "after the faults, in 2 reads, elements were missing for at most 0 s");
    expectation.phase = EXPERIMENT_PHASE_ALL;
    check_lines(lines, &expectation, &fault, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
}

static struct check_set set_of(const char *const *lines, int64_t *left, size_t count)
{
    struct history history;
    struct check_set set;
    read_lines(lines, &history);
    history.final = (struct history_final){.read = left != NULL, .values = left, .count = count};
    check_set(&history, &set);
    history.final.values = NULL;
    history_free(&history);
    return set;
}

#define PUT                                                                                        \
    "0 > enqueue queue 5", "0 < enqueue queue 5", "0 > enqueue queue 6", "0 < enqueue queue 6"

static void lost_and_repeated_messages_are_counted(void **state)
{
    (void)state;
    static const char *const taken[] = {PUT, "1 > dequeue queue null", "1 < dequeue queue 5", NULL};
    static const char *const lost[] = {PUT, "1 > dequeue queue null", "1 < dequeue queue null",
                                       NULL};
    static const char *const unknown[] = {PUT, "1 > dequeue queue null", "1 ? dequeue queue null",
                                          NULL};
    int64_t left[] = {6, 5};
    assert_int_equal(set_of(taken, left, 1).lost, 0);
    assert_int_equal(set_of(taken, left, 1).twice, 0);
    assert_int_equal(set_of(taken, left, 2).twice, 1); /* 5 again */
    assert_int_equal(set_of(taken, left, 2).unexpected, 0);
    assert_int_equal(set_of(lost, left, 1).lost, 1);
    assert_int_equal(set_of(unknown, left, 1).lost, 0); /* it may have been 5 */
    assert_int_equal(set_of(unknown, left, 1).excused, 1);
    assert_int_equal(set_of(unknown, left, 0).lost, 1);
    assert_false(set_of(taken, NULL, 0).read);
}

static void expect_of_queue(const char *const *lines, enum experiment_expectation_kind kind,
                            enum check_verdict verdict, const char *summary)
{
    static const struct check_period fault = {.begin_ns = 1, .end_ns = 4, .faulty = true};
    struct check_timeline timeline = {.periods = (struct check_period *)(uintptr_t)&fault,
                                      .count = 1};
    struct experiment_expectation expectation = {.kind = kind, .at_most = true};
    struct check_result result;
    struct history history;
    read_lines(lines, &history);
    history.final.read = true;
    check_expectation(&expectation, &history, &timeline, &result);
    assert_string_equal(result.summary, summary);
    assert_int_equal(result.verdict, verdict);
    history_free(&history);
}

static void a_queue_without_deliveries_is_unknown(void **state)
{
    (void)state;
    static const char *const silent[] = {PUT,
                                         "1 > dequeue queue null",
                                         "1 ? dequeue queue null",
                                         "2 > dequeue queue null",
                                         "2 ? dequeue queue null",
                                         NULL};
    expect_of_queue(silent, EXPECT_ONCE, CHECK_UNKNOWN, "not tested: no message was delivered");
    expect_of_queue(
        silent, EXPECT_LOST, CHECK_UNKNOWN,
        "2 of 2 acknowledged messages are missing, but unanswered dequeues may have removed them");
}

/* This must also hold after the history is written and read back. */
static void an_unanswered_final_dequeue_explains_one_missing_message(void **state)
{
    (void)state;
    static const char *const lines[] = {PUT, NULL};
    int64_t left[] = {6};
    struct history history, again;
    struct text text = {0};
    struct check_set set;
    read_lines(lines, &history);
    history.final = (struct history_final){
        .read = true, .at_ns = 9, .values = left, .count = 1, .unanswered = 1};
    check_set(&history, &set);
    assert_int_equal(set.lost, 0);
    assert_int_equal(set.excused, 1);
    history_write(&history, &text);
    assert_int_equal(history_parse(text_get(&text), text.length, "again", &again, NULL), 0);
    check_set(&again, &set);
    assert_int_equal(set.lost, 0);
    assert_int_equal(set.excused, 1);
    text_free(&text);
    history.final.values = NULL;
    history_free(&history);
    history_free(&again);
}

static void expect_once(const char *const *lines, int64_t *left, size_t count,
                        enum check_verdict verdict, const char *summary)
{
    struct history history;
    struct check_result result;
    read_lines(lines, &history);
    history.final = (struct history_final){.read = left != NULL, .values = left, .count = count};
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_ONCE}, &history,
                      &(struct check_timeline){0}, &result);
    assert_string_equal(result.summary, summary);
    assert_int_equal(result.verdict, verdict);
    history.final.values = NULL;
    history_free(&history);
}

#define TAKEN PUT, "1 > dequeue queue null", "1 < dequeue queue 5"

/* This holds even if the queue was not drained. */
static void a_duplicate_delivery_is_detected(void **state)
{
    (void)state;
    static const char *const once[] = {TAKEN, NULL};
    static const char *const twice[] = {TAKEN, "1 > dequeue queue null", "1 < dequeue queue 5",
                                        NULL};
    int64_t left[] = {6, 7};
    expect_once(once, left, 1, CHECK_PASS, "none of 2 messages was delivered twice");
    expect_once(once, left, 2, CHECK_FAIL,
                "1 delivered messages had been refused or were never enqueued");
    expect_once(once, NULL, 0, CHECK_UNKNOWN, "not tested: the queue was not drained at the end");
    expect_once(twice, NULL, 0, CHECK_FAIL, "1 messages were delivered again");
}

/* A replica that lagged during the run may still catch up. */
static void losses_are_unknown_without_a_final_read(void **state)
{
    (void)state;
    static const char *const lines[] = {ADDED, "1 > read set null", "1 < read set [5]", NULL};
    static const struct check_period fault = {.begin_ns = 1, .end_ns = 4, .faulty = true};
    struct check_result result;
    check_lines(lines, &(struct experiment_expectation){.kind = EXPECT_LOST, .at_most = true},
                &fault, &result);
    assert_string_equal(result.summary, "not tested: the elements were not read at the end");
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
}

#define REMOVED "2 > remove set 5", "2 < remove set 5"
#define PERHAPS_REMOVED "2 > remove set 5", "2 ? remove set 5"
#define NOT_REMOVED "2 > remove set 5", "2 ~ remove set 5"

/* A removed element must stay absent, unless the removal was unacknowledged or found nothing. */
static void an_undone_removal_counts_as_a_lost_write(void **state)
{
    (void)state;
    static const char *const removed[] = {ADDED, REMOVED, NULL};
    static const char *const unknown[] = {ADDED, PERHAPS_REMOVED, NULL};
    static const char *const nothing[] = {ADDED, NOT_REMOVED, NULL};
    int64_t without[] = {6}, with[] = {5, 6};
    assert_int_equal(set_of(removed, without, 1).lost, 0);
    assert_int_equal(set_of(removed, with, 2).lost, 1);
    assert_int_equal(set_of(removed, with, 2).unexpected, 0);
    assert_int_equal(set_of(unknown, without, 1).lost, 0);
    assert_int_equal(set_of(unknown, with, 2).lost, 0);
    assert_int_equal(set_of(unknown, with, 2).unknown, 1);
    assert_int_equal(set_of(nothing, without, 1).lost, 1);
    assert_int_equal(set_of(nothing, with, 2).lost, 0);
}

static void reappearing_elements_are_counted(void **state)
{
    (void)state;
    static const char *const lines[] = {ADDED, REMOVED, NULL};
    int64_t with[] = {5, 6};
    struct check_set set = set_of(lines, with, 2);
    assert_int_equal(set.back, 1);
    with[0] = 6;
    assert_int_equal(set_of(lines, with, 1).back, 0);
}

static void reads_must_reflect_a_removal_by_the_deadline(void **state)
{
    (void)state;
    static const struct seen_case cases[] = {
        {{ADDED, REMOVED, "1 > read set null", "1 < read set [6]"},
         0,
         CHECK_PASS,
         "in 1 read, elements were missing for at most 0 s"},
        {{ADDED, "2 > remove set 5", "1 > read set null", "1 < read set [6]", "2 < remove set 5"},
         0,
         CHECK_PASS,
         "in 1 read, elements were missing for at most 0 s"},
        {{ADDED, "1 > read set null", "1 < read set [6]", REMOVED},
         0,
         CHECK_FAIL,
         "1 of 1 reads lacked an element that was due, such as 5 on n1; one was missing for 3e-09 "
         "s"},
        {{ADDED, REMOVED, "1 > read set null", "1 < read set [5,6]"},
         1,
         CHECK_FAIL,
         "1 of 1 reads still returned a removed element, such as 5 on n1"},
        {{ADDED, REMOVED, "1 > read set null", "1 < read set [5,6]"},
         2,
         CHECK_PASS,
         "in 1 read, elements were missing for at most 0 s"},
        {{ADDED, PERHAPS_REMOVED, "1 > read set null", "1 < read set [5,6]"},
         0,
         CHECK_PASS,
         "in 1 read, elements were missing for at most 0 s"},
        /* The only element may be present or absent. */
        {{"0 > add set 5", "0 < add set 5", PERHAPS_REMOVED, "1 > read set null",
          "1 < read set []"},
         0,
         CHECK_UNKNOWN,
         "not tested: no read began 0 s after an addition was acknowledged"},
    };
    expect_seen(cases, sizeof(cases) / sizeof(cases[0]));
}

static void a_read_is_shown_with_the_addition_that_it_lacks(void **state)
{
    (void)state;
    static const char *const lines[] = {"0 > add set 4",
                                        "0 < add set 4",
                                        "0 > add set 5",
                                        "0 < add set 5",
                                        "1 > read set null",
                                        "1 < read set [4]",
                                        NULL};
    struct check_result result;
    check_lines(lines, &(struct experiment_expectation){.kind = EXPECT_SEEN}, NULL, &result);
    const size_t shown[] = {1, 2};
    assert_int_equal(result.evidence_count, 2);
    assert_memory_equal(result.evidence, shown, sizeof(shown));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_must_include_elements_past_the_deadline),
        cmocka_unit_test(many_empty_reads_are_checked_quickly),
        cmocka_unit_test(reads_after_many_removals_are_checked_quickly),
        cmocka_unit_test(the_deadline_after_faults_counts_from_the_heal),
        cmocka_unit_test(lost_and_repeated_messages_are_counted),
        cmocka_unit_test(a_queue_without_deliveries_is_unknown),
        cmocka_unit_test(an_unanswered_final_dequeue_explains_one_missing_message),
        cmocka_unit_test(a_duplicate_delivery_is_detected),
        cmocka_unit_test(losses_are_unknown_without_a_final_read),
        cmocka_unit_test(an_undone_removal_counts_as_a_lost_write),
        cmocka_unit_test(reappearing_elements_are_counted),
        cmocka_unit_test(reads_must_reflect_a_removal_by_the_deadline),
        cmocka_unit_test(a_read_is_shown_with_the_addition_that_it_lacks),
    };
    return cmocka_run_group_tests_name("seen", tests, NULL, NULL);
}

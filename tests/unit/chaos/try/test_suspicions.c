/* Tests when a finding is announced, and when its confirmation is left out. */
#include "tests/lib/test.h"

#include "chaos/try/internal.h"

static const struct run_status missing_writes = {.stage = RUN_PLAYS,
                                                 .suspected = "no acknowledged write lost"};

/* The second row is being played. The first has confirmed this kind, unless that is none. */
static struct trial begin_trial(enum finding_class confirmed)
{
    struct trial trial = {.facts = {.node_count = 1, .checks_writes = true}};
    trial.facts.sections =
        json_pack("{s:{s:{}}, s:{s:s}}", "cluster", "system", "workload", "kind", "unique-keys");
    table_insert_row(&trial, 0, TRY_SPLIT, "");
    table_insert_row(&trial, 1, TRY_ISOLATE, "n1");
    trial.rows[0].stage = SCHEDULER_DONE;
    trial.rows[0].state = confirmed == FINDING_CLASSES ? TRY_PASS : TRY_FAIL;
    if (confirmed != FINDING_CLASSES)
        text_append(&trial.rows[0].findings[confirmed], "the evidence");
    return trial;
}

static bool gives_up(const struct trial *trial, const struct run_status *status, uint64_t after_s)
{
    return suspicions_follow(trial, &trial->rows[1], status, (100 + after_s) * NS_PER_S);
}

static void the_first_of_a_kind_is_announced_and_confirmed(void **)
{
    struct trial trial = begin_trial(FINDING_CRASH);
    assert_false(gives_up(&trial, &missing_writes, 0));
    assert_false(trial.rows[1].suspicion.is_news);
    assert_false(gives_up(&trial, &missing_writes, 2));
    assert_true(trial.rows[1].suspicion.is_news);
    assert_false(gives_up(&trial, &missing_writes, 600));
    assert_false(gives_up(&trial, &(struct run_status){.stage = RUN_PLAYS}, 601));
    assert_false(trial.rows[1].suspicion.is_news);
    try_free(&trial);
}

static void a_confirmed_kind_gets_five_seconds_and_no_verdict(void **)
{
    struct trial trial = begin_trial(FINDING_LOSS);
    assert_false(gives_up(&trial, &missing_writes, 0));
    assert_false(gives_up(&trial, &missing_writes, 4));
    assert_false(trial.rows[1].suspicion.is_news);
    assert_true(gives_up(&trial, &missing_writes, 5));
    suspicions_leave_unconfirmed(&trial, &trial.rows[1]);
    assert_int_equal(trial.rows[1].state, TRY_UNKNOWN);
    assert_int_equal(trial.rows[1].findings[FINDING_LOSS].length, 0);
    assert_int_equal(rows_decide(&trial), VERDICT_FAIL);
    try_free(&trial);
}

static void expect_confirmation(struct trial *trial, const struct run_status *status)
{
    assert_false(gives_up(trial, status, 0));
    assert_false(gives_up(trial, status, 600));
    try_free(trial);
}

static void some_options_need_each_finding(void **)
{
    const struct try_options options[] = {{.save = "tests"}, {.search_ns = 1}, {.only_count = 1}};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        struct trial trial = begin_trial(FINDING_LOSS);
        trial.options = options[i];
        expect_confirmation(&trial, &missing_writes);
    }
}

static void a_result_that_may_change_confirms_nothing(void **)
{
    struct trial trial = begin_trial(FINDING_LOSS);
    trial.rows[0].stage = SCHEDULER_HELD;
    expect_confirmation(&trial, &missing_writes);
}

static void the_final_audit_of_clean_rows_is_completed(void **)
{
    struct trial trial = begin_trial(FINDING_LOSS);
    trial.rows[1].episode.has_ended_well = true;
    expect_confirmation(&trial, &missing_writes);
}

static void each_outage_gets_its_whole_time(void **)
{
    struct trial trial = begin_trial(FINDING_OUTAGE);
    expect_confirmation(&trial,
                        &(struct run_status){.stage = RUN_PLAYS, .suspected = "serves again"});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_of_a_kind_is_announced_and_confirmed),
        cmocka_unit_test(a_confirmed_kind_gets_five_seconds_and_no_verdict),
        cmocka_unit_test(some_options_need_each_finding),
        cmocka_unit_test(a_result_that_may_change_confirms_nothing),
        cmocka_unit_test(the_final_audit_of_clean_rows_is_completed),
        cmocka_unit_test(each_outage_gets_its_whole_time),
    };
    return cmocka_run_group_tests_name("suspicions", tests, NULL, NULL);
}

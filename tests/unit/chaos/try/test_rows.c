/* Tests which failures after a restart are findings. */
#include "tests/lib/test.h"

#include "chaos/try/words.h"

/* Only the first of the two replicas has the option --found. */
static struct trial survey_replicas(void)
{
    struct trial trial = {.facts = {.node_count = 2, .checks_writes = true}};
    trial.facts.sections =
        json_pack("{s:{s:{}}, s:{s:s}}", "cluster", "system", "workload", "kind", "unique-keys");
    for (int i = 0; i < 2; i++) {
        snprintf(trial.facts.nodes[i].name, RULESET_NAME_MAX, "n%d", i + 1);
        snprintf(trial.facts.nodes[i].group, RULESET_NAME_MAX, "store");
        trial.facts.nodes[i].votes = trial.facts.nodes[i].gets_requests = true;
    }
    facts_set_text(trial.facts.nodes[0].own_option, "--found");
    return trial;
}

/* Each digit of `crashes` is one crash of the node with that number. */
static const struct try_row *fail_row(struct trial *trial, enum try_fault fault,
                                      enum finding_class finding, const char *crashes)
{
    struct result_expectation failure = {.is_checked = true, .verdict = CHECK_FAIL};
    struct run_result result = {.expectations = &failure,
                                .expectation_count = 1,
                                .is_complete = true,
                                .audit = json_pack("{s:i, s:i}", "writes_checked", 9, "writes_lost",
                                                   finding == FINDING_LOSS ? 3 : 0)};
    struct try_row *row = table_insert_row(trial, trial->row_count, fault, "");
    row->episode.exit_count = strlen(crashes);
    row->episode.exits = memory_allocate_zeroed(strlen(crashes) + 1, sizeof(*row->episode.exits));
    for (size_t i = 0; crashes[i]; i++)
        row->episode.exits[i].node = trial->facts.nodes[crashes[i] - '1'].name;
    text_append(&failure.text, "%s", finding_type_of(finding)->expectation);
    text_append(&failure.summary, "the evidence");
    row_take_result(trial, row, &result);
    json_decref(result.audit);
    text_free(&failure.text);
    text_free(&failure.summary);
    return row;
}

static void a_loss_after_a_script_is_shown_but_not_counted(void **state)
{
    (void)state;
    struct trial trial = survey_replicas();
    const struct try_row *row = fail_row(&trial, TRY_SCRIPTS, FINDING_LOSS, "");
    assert_int_equal(row->state, TRY_SKIPPED);
    assert_true(row->tally.kinds[FINDING_LOSS].is_counted);
    assert_int_equal(row->tally.kinds[FINDING_LOSS].lasting, 3);
    assert_int_equal(row->findings[FINDING_LOSS].length, 0);
    assert_non_null(strstr(text_get(&row->reason), "the evidence"));
    assert_non_null(strstr(text_get(&row->reason), "--restarts script"));
    try_free(&trial);
}

static void a_power_loss_that_cannot_begin_says_what_its_disk_hides(void **state)
{
    (void)state;
    for (int covers_project = 0; covers_project < 2; covers_project++) {
        struct trial trial = survey_replicas();
        struct try_row *row = table_insert_row(&trial, 0, TRY_POWER, "");
        struct run_result result = {0};
        trial.facts.data = json_pack("{s:s}", "n1", covers_project ? "." : "data");
        text_append(&result.run_error, "cert.pem is missing");
        row_take_result(&trial, row, &result);
        assert_int_equal(row->state, TRY_SKIPPED);
        assert_int_equal(strstr(text_get(&row->reason), "--data") != NULL, covers_project);
        text_free(&result.run_error);
        try_free(&trial);
    }
}

static void a_cell_shows_that_only_the_reads_have_failed(void **state)
{
    (void)state;
    struct trial trial = survey_replicas();
    struct try_row *row = table_insert_row(&trial, 0, TRY_KILL, "n2");
    struct text cell = {0};
    row->state = TRY_PASS;
    row->episode.others.service = EFFECT_SERVES;
    row->episode.others.reads = EFFECT_REFUSES;
    words_append_cell(&trial, row, COLUMN_OTHERS, &cell);
    assert_string_equal(text_get(&cell), "serve only writes");
    text_free(&cell);
    try_free(&trial);
}

static void a_halfway_row_describes_its_victim_apart_from_the_others(void **state)
{
    (void)state;
    struct trial trial = survey_replicas();
    struct try_row *row = table_insert_row(&trial, 0, TRY_FREEZE_HALFWAY, "n1 awaiting peers");
    struct text others = {0}, affected = {0};
    row->state = TRY_PASS;
    row->episode.others.service = EFFECT_SERVES;
    row->episode.affected.service = EFFECT_BLOCKS;
    words_append_cell(&trial, row, COLUMN_OTHERS, &others);
    words_append_cell(&trial, row, COLUMN_AFFECTED, &affected);
    assert_string_equal(text_get(&others), "serve");
    assert_string_equal(text_get(&affected), "do not serve");
    text_clear(&affected);
    row->episode.affected =
        (struct episode_group){.service = EFFECT_SERVES, .reads = EFFECT_BLOCKS};
    words_append_cell(&trial, row, COLUMN_AFFECTED, &affected);
    assert_string_equal(text_get(&affected), "serve in part");
    text_free(&others);
    text_free(&affected);
    try_free(&trial);
}

static void only_a_node_with_its_own_option_may_fail_to_restart(void **state)
{
    static const struct {
        const char *crashes;
        bool is_declared;
        enum try_state state;
    } cases[] = {{"11", false, TRY_SKIPPED}, {"1", true, TRY_SKIPPED}, {"1", false, TRY_FAIL},
                 {"22", false, TRY_FAIL},    {"121", false, TRY_FAIL}, {"12", true, TRY_FAIL}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct trial trial = survey_replicas();
        json_t *system =
            json_object_get(json_object_get(trial.facts.sections, "cluster"), "system");
        if (cases[i].is_declared)
            json_object_set_new(system, "bootstrap_options", json_pack("[s]", "--found"));
        const struct try_row *row = fail_row(&trial, TRY_KILL_ALL, FINDING_CRASH, cases[i].crashes);
        assert_int_equal(row->state, cases[i].state);
        assert_int_equal(strstr(text_get(&row->reason), "only it has --found") != NULL,
                         cases[i].state == TRY_SKIPPED);
        try_free(&trial);
    }
}

static void a_failed_restart_is_a_finding_if_all_nodes_have_the_same_options(void **state)
{
    (void)state;
    struct trial trial = survey_replicas();
    facts_set_text(trial.facts.nodes[0].own_option, "");
    const struct try_row *row = fail_row(&trial, TRY_KILL_ALL, FINDING_CRASH, "11");
    assert_string_equal(text_get(&row->findings[FINDING_CRASH]), "the evidence");
    assert_int_equal(rows_decide(&trial), VERDICT_FAIL);
    try_free(&trial);
}

static void the_need_for_an_operator_excuses_a_crash_but_no_loss(void **state)
{
    (void)state;
    struct trial trial = survey_replicas();
    facts_set_text(trial.facts.after_total_outage, "an operator has to found it again");
    fail_row(&trial, TRY_KILL_ALL, FINDING_CRASH, "12");
    assert_int_equal(rows_decide(&trial), VERDICT_PASS);
    fail_row(&trial, TRY_POWER, FINDING_LOSS, "12");
    assert_int_equal(rows_decide(&trial), VERDICT_FAIL);
    try_free(&trial);
}

static void a_row_whose_locks_were_idle_does_not_pass(void **state)
{
    (void)state;
    struct trial trial = survey_replicas();
    struct try_row *row = table_insert_row(&trial, 0, TRY_KILL_ALL, "");
    row_take_episode(row,
                     (struct episode_record){.was_played = true,
                                             .has_ended_well = true,
                                             .tally.was_inspected = true,
                                             .tally.kinds[FINDING_OVERLAP].is_untested = true});
    row_take_result(&trial, row, &(struct run_result){.is_complete = true});
    assert_int_equal(row->state, TRY_SKIPPED);
    assert_int_equal(rows_decide(&trial), VERDICT_CANNOT_RUN);
    try_free(&trial);
}

static void a_stage_without_its_writes_says_how_to_wait_longer(void **state)
{
    (void)state;
    static const char *const reasons[] = {"because no write was acknowledged during 'isolate n1'",
                                          "because only 1 of 4 writes were acknowledged during"};
    for (uint64_t writes = 0; writes < 2; writes++) {
        struct episode_stage stage = {.step = "isolate n1", .wanted = 4, .writes = writes};
        struct try_row row = {.state = TRY_PASS, .episode = {.stages = &stage, .stage_count = 1}};
        compound_rows_take_episode(&row);
        assert_int_equal(row.state, TRY_SKIPPED);
        assert_non_null(strstr(text_get(&row.reason), reasons[writes]));
        assert_non_null(strstr(text_get(&row.reason), "a longer --for"));
        text_free(&row.reason);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loss_after_a_script_is_shown_but_not_counted),
        cmocka_unit_test(a_power_loss_that_cannot_begin_says_what_its_disk_hides),
        cmocka_unit_test(a_cell_shows_that_only_the_reads_have_failed),
        cmocka_unit_test(a_halfway_row_describes_its_victim_apart_from_the_others),
        cmocka_unit_test(only_a_node_with_its_own_option_may_fail_to_restart),
        cmocka_unit_test(a_failed_restart_is_a_finding_if_all_nodes_have_the_same_options),
        cmocka_unit_test(the_need_for_an_operator_excuses_a_crash_but_no_loss),
        cmocka_unit_test(a_row_whose_locks_were_idle_does_not_pass),
        cmocka_unit_test(a_stage_without_its_writes_says_how_to_wait_longer),
    };
    return cmocka_run_group_tests_name("try/rows", tests, NULL, NULL);
}

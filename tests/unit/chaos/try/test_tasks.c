#include "tests/lib/test.h"

#include "chaos/draft/yaml.h"
#include "chaos/try/internal.h"

static struct trial plan(const char *sections, struct try_options options)
{
    struct trial trial = {.facts = {.node_count = 3, .checks_writes = true}, .options = options};
    trial.facts.sections = draft_yaml_parse(sections);
    for (int i = 0; i < 3; i++) {
        snprintf(trial.facts.nodes[i].name, RULESET_NAME_MAX, "n%d", i + 1);
        snprintf(trial.facts.nodes[i].group, RULESET_NAME_MAX, "store");
        trial.facts.nodes[i].votes = trial.facts.nodes[i].gets_requests = true;
    }
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    return trial;
}

#define KEYS "workload: {kind: unique-keys}\n"

static void isolations_stay_together_while_the_leader_is_unknown(void **state)
{
    (void)state;
    for (int has_roles = 0; has_roles < 2; has_roles++) {
        struct trial trial =
            plan(has_roles ? KEYS "cluster: {leader: x}" : KEYS, (struct try_options){0});
        for (const struct try_row *row = trial.rows; row < trial.rows + trial.row_count; row++) {
            struct scheduler_task task = tasks_describe(&trial, row);
            bool takes_turns = plan_leaves_minority(row->fault) || row->fault == TRY_PAUSE ||
                               row->fault == TRY_KILL;
            assert_int_equal(task.group != 0, takes_turns && !has_roles);
        }
        try_free(&trial);
    }
}

static void no_other_fault_can_demote_the_voters_of_a_series(void **state)
{
    (void)state;
    for (int has_standby = 0; has_standby < 2; has_standby++) {
        struct trial trial = plan(KEYS, (struct try_options){0});
        const struct try_row *end = trial.rows + trial.row_count;
        size_t neighbours = 0;
        trial.facts.nodes[2].votes = !has_standby;
        for (const struct try_row *row = trial.rows; row < end; row++)
            for (const struct try_row *other = trial.rows; row->series && other < end; other++)
                neighbours += other->fault != row->fault && tasks_describe(&trial, other).kind ==
                                                                tasks_describe(&trial, row).kind;
        assert_int_equal(neighbours == 0, has_standby);
        try_free(&trial);
    }
}

static void selected_rows_share_a_cluster_unless_jobs_are_given(void **state)
{
    (void)state;
    for (unsigned jobs = 0; jobs <= 2; jobs += 2) {
        struct trial trial = plan(
            KEYS,
            (struct try_options){.only = {"pause", "kill all"}, .only_count = 2, .jobs = jobs});
        struct scheduler_task last = tasks_describe(&trial, &trial.rows[trial.row_count - 1]);
        assert_int_equal(last.group != 0, jobs == 0);
        assert_int_equal(last.group == tasks_describe(&trial, trial.rows).group, jobs == 0);
        try_free(&trial);
    }
}

static void only_wrong_data_is_beyond_doubt(void **state)
{
    static const enum scheduler_result results[FINDING_CLASSES] = {
        [FINDING_LOSS] = RESULT_CERTAIN,        [FINDING_INVARIANT] = RESULT_CERTAIN,
        [FINDING_CRASH] = RESULT_DOUBTFUL,      [FINDING_OUTAGE] = RESULT_DOUBTFUL,
        [FINDING_STALE_READ] = RESULT_CERTAIN,  [FINDING_LEADER_GAP] = RESULT_CERTAIN,
        [FINDING_DIVERGENCE] = RESULT_DOUBTFUL, [FINDING_MAJORITY_OUTAGE] = RESULT_DOUBTFUL};
    (void)state;
    struct trial trial = plan(KEYS, (struct try_options){0});
    struct try_row *row = &trial.rows[1];
    row_take_episode(row, (struct episode_record){.was_played = true,
                                                  .has_ended_well = true,
                                                  .others.service = EFFECT_SERVES});
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        if (!checks_find_expectation(checks_of(&trial.facts), i))
            continue;
        struct result_expectation item = {.is_checked = true, .verdict = CHECK_FAIL};
        struct run_result result = {
            .expectations = &item, .expectation_count = 1, .is_complete = true};
        text_append(&item.text, "%s", finding_type_of(i)->expectation);
        assert_int_equal(standing_judge(&trial, row, &result), results[i]);
        item.verdict = CHECK_UNKNOWN;
        assert_int_equal(standing_judge(&trial, row, &result), RESULT_DOUBTFUL);
        item.verdict = CHECK_PASS;
        assert_int_equal(standing_judge(&trial, row, &result), RESULT_CLEAN);
        text_free(&item.text);
    }
    row->episode.others.service = EFFECT_BLOCKS;
    assert_int_equal(standing_judge(&trial, row, NULL), RESULT_DOUBTFUL);
    trial.facts.nodes[0].failover = FAILOVER_IMPOSSIBLE;
    assert_int_equal(standing_judge(&trial, row, NULL), RESULT_CLEAN);
    try_free(&trial);
}

static void a_row_that_waits_again_forgets_its_result(void **state)
{
    static struct scheduler scheduler;
    (void)state;
    struct trial trial = plan(KEYS, (struct try_options){0});
    tasks_update(&trial, &scheduler);
    assert_int_equal(scheduler.row_count, trial.row_count);
    row_take_episode(trial.rows, (struct episode_record){.was_played = true, .no_effect = "none"});
    trial.rows->run = 1;
    tasks_update(&trial, &scheduler);
    assert_int_equal(trial.rows->state, TRY_PENDING);
    assert_false(trial.rows->episode.was_played || trial.rows->reason.length);
    assert_string_equal(text_get(&trial.rows->name), "kill all");
    try_free(&trial);
}

static void a_row_whose_resets_met_nothing_is_not_tested(void **state)
{
    (void)state;
    struct trial trial = plan(KEYS, (struct try_options){0});
    row_take_episode(trial.rows,
                     (struct episode_record){.was_played = true, .has_missed_resets = true});
    assert_int_equal(trial.rows->state, TRY_SKIPPED);
    try_free(&trial);
}

static void a_slow_failover_lengthens_the_rows_that_wait_for_one(void **state)
{
    static struct scheduler scheduler;
    (void)state;
    struct trial trial = plan(KEYS, (struct try_options){0});
    tasks_update(&trial, &scheduler);
    trial.lessons.reactions.failover_ns = 20 * NS_PER_S;
    tasks_update(&trial, &scheduler);
    for (const struct try_row *row = trial.rows; row->fault != TRY_COMPOUND; row++)
        assert_int_equal(scheduler.rows[row->task - 1].task.estimate_ns > 20 * NS_PER_S,
                         plan_expects_failover(&trial.facts, row->fault, text_get(&row->target)));
    try_free(&trial);
}

static void a_slow_recovery_or_failover_is_open_to_doubt(void **state)
{
    (void)state;
    struct trial trial = plan(KEYS, (struct try_options){0});
    struct try_row *row = &trial.rows[1];
    row_take_episode(row, (struct episode_record){.was_played = true,
                                                  .has_ended_well = true,
                                                  .back_after_ns = 2 * NS_PER_S,
                                                  .others.service = EFFECT_SERVES,
                                                  .others.after_ns = 2 * NS_PER_S});
    assert_int_equal(standing_judge(&trial, row, NULL), RESULT_CLEAN);
    row->episode.others.after_ns = 20 * NS_PER_S;
    assert_int_equal(standing_judge(&trial, row, NULL), RESULT_DOUBTFUL);
    snprintf(trial.facts.nodes[0].group, RULESET_NAME_MAX, "single");
    trial.facts.nodes[0].gets_requests = false;
    assert_int_equal(standing_judge(&trial, row, NULL), RESULT_CLEAN);
    row->episode.back_after_ns = 20 * NS_PER_S;
    assert_int_equal(standing_judge(&trial, row, NULL), RESULT_DOUBTFUL);
    try_free(&trial);
}

static void a_slow_stage_or_a_surprising_leader_is_open_to_doubt(void **state)
{
    (void)state;
    struct trial trial = plan(KEYS, (struct try_options){0});
    struct episode_stage stages[] = {{.nodes = {{"n1"}, 1}}, {.leader = "n2"}};
    struct try_row row = {.fault = TRY_STALE_FOLLOWER,
                          .state = TRY_PASS,
                          .episode = {.has_ended_well = true, .stages = stages, .stage_count = 2}};
    assert_int_equal(standing_judge(&trial, &row, NULL), RESULT_CLEAN);
    stages[1].leader = "n1";
    assert_int_equal(standing_judge(&trial, &row, NULL), RESULT_DOUBTFUL);
    stages[1] = (struct episode_stage){.leader = "n2", .after_ns = 7 * NS_PER_S};
    assert_int_equal(standing_judge(&trial, &row, NULL), RESULT_DOUBTFUL);
    try_free(&trial);
}

static void final_audits_end_the_table_in_the_order_of_their_runs(void **state)
{
    (void)state;
    struct trial trial =
        plan(KEYS, (struct try_options){.only = {"isolate", "split"}, .only_count = 2});
    struct run_result result = {0};
    trial.warnings = json_object();
    for (unsigned i = 0; i < 4; i++) {
        trial.rows[i].run = i < 2 ? 2 : 1;
        row_take_episode(&trial.rows[i],
                         (struct episode_record){.was_played = true, .has_ended_well = true});
    }
    outcome_take_verdict(&trial, &trial.rows[3], 1, &result);
    outcome_take_verdict(&trial, &trial.rows[1], 2, &result);
    assert_int_equal(trial.row_count, 6);
    assert_int_equal(trial.rows[4].fault, TRY_FINAL_AUDIT);
    assert_int_equal(trial.rows[4].run, 2);
    assert_int_equal(trial.rows[5].state, TRY_CANNOT_RUN);
    assert_int_equal(trial.rows[1].state, TRY_PASS);
    try_free(&trial);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(isolations_stay_together_while_the_leader_is_unknown),
        cmocka_unit_test(no_other_fault_can_demote_the_voters_of_a_series),
        cmocka_unit_test(selected_rows_share_a_cluster_unless_jobs_are_given),
        cmocka_unit_test(only_wrong_data_is_beyond_doubt),
        cmocka_unit_test(a_row_that_waits_again_forgets_its_result),
        cmocka_unit_test(a_row_whose_resets_met_nothing_is_not_tested),
        cmocka_unit_test(a_slow_failover_lengthens_the_rows_that_wait_for_one),
        cmocka_unit_test(a_slow_recovery_or_failover_is_open_to_doubt),
        cmocka_unit_test(a_slow_stage_or_a_surprising_leader_is_open_to_doubt),
        cmocka_unit_test(final_audits_end_the_table_in_the_order_of_their_runs),
    };
    return cmocka_run_group_tests_name("try/tasks", tests, NULL, NULL);
}

#include "chaos/experiment/times.h"
#include "tests/lib/test.h"

#include "chaos/draft/background.h"
#include "chaos/experiment/experiment.h"
#include "chaos/run/lessons.h"
#include "chaos/try/output.h"

static struct trial survey_nodes(int count)
{
    struct trial trial = {.facts = {.node_count = (size_t)count, .checks_writes = true}};
    trial.facts.sections =
        json_pack("{s:{s:s, s:i, s:s, s:s, s:{s:i}}, s:{s:s, s:i}}", "cluster", "network", "lab",
                  "nodes", count, "system", "etcd", "command", "etcd '# not: a comment'", "ports",
                  "client", 2379, "workload", "kind", "unique-keys", "clients", count);
    for (int i = 0; i < count; i++) {
        snprintf(trial.facts.nodes[i].name, RULESET_NAME_MAX, "n%d", i + 1);
        snprintf(trial.facts.nodes[i].group, RULESET_NAME_MAX, "store");
        trial.facts.nodes[i].votes = trial.facts.nodes[i].gets_requests = true;
    }
    return trial;
}

static void make_helper(struct node_facts *node)
{
    snprintf(node->group, RULESET_NAME_MAX, "helper");
    node->gets_requests = false;
}

static void check_plan(struct trial *trial)
{
    struct try_file file = {.name = "all",
                            .comment = "",
                            .basis = {.checks = {{&try_check_unique_keys, &try_check_service}, 2},
                                      .is_known = {true, true, true}}};
    struct experiment experiment;
    struct error error = {0};
    struct text text = {0};
    assert_int_equal(try_plan(trial, &error), 0);
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].state == TRY_PENDING)
            table_add_repetition(trial, &trial->rows[i], &file.timeline);
    draft_append_try_file(&trial->facts, &file, &text);
    if (experiment_parse(text_get(&text), text.length, "all.yaml", &experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    assert_true(experiment.expected.may_pass);
    assert_string_equal(experiment.cluster.launches[0].command.items[1], "# not: a comment");
    experiment_free(&experiment);
    text_free(&text);
    text_free(&file.timeline.steps);
    try_free(trial);
}

static void every_size_of_cluster_gets_a_valid_experiment(void **state)
{
    (void)state;
    for (int count = 1; count <= 9; count++) {
        struct trial trial = survey_nodes(count);
        check_plan(&trial);
        trial = survey_nodes(count);
        json_object_set_new(json_object_get(trial.facts.sections, "cluster"), "leader",
                            json_string("role:leader"));
        check_plan(&trial);
        if (count < 3)
            continue;
        trial = survey_nodes(count);
        trial.options = (struct try_options){.only = {"compound"}, .only_count = 1};
        check_plan(&trial);
    }
}

static void a_node_that_cannot_restart_is_not_killed(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(2);
    trial.options = (struct try_options){.only = {"kill"}, .only_count = 1};
    facts_set_text(trial.facts.nodes[0].cannot_restart, "it was forked");
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    assert_int_equal(trial.row_count, 2);
    assert_string_equal(text_get(&trial.rows[0].name), "kill n2");
    assert_string_equal(text_get(&trial.rows[1].reason), "it was forked");
    assert_int_equal(rows_decide(&trial), VERDICT_CANNOT_RUN);
    try_free(&trial);
}

static void a_selection_may_name_a_node_in_place_of_the_leader(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    json_object_set_new(json_object_get(trial.facts.sections, "cluster"), "leader",
                        json_string("role:leader"));
    trial.options = (struct try_options){.only = {"pause n2", "clock n3"}, .only_count = 2};
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    assert_int_equal(trial.row_count, 2);
    assert_string_equal(text_get(&trial.rows[0].name), "clock n3 +5s");
    assert_string_equal(text_get(&trial.rows[1].target), "n2");
    try_free(&trial);
}

static void each_service_of_an_application_is_killed(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    trial.options = (struct try_options){.only = {"kill"}, .only_count = 1};
    trial.facts.checks_writes = false;
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    assert_int_equal(trial.row_count, 4);
    assert_string_equal(text_get(&trial.rows[2].name), "kill n3");
    try_free(&trial);
}

static void an_application_gets_every_network_fault(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    unsigned faults = 0;
    trial.facts.checks_writes = false;
    json_object_set_new(trial.facts.sections, "workload", json_object());
    make_helper(&trial.facts.nodes[0]);
    assert_true(plan_is_application(&trial.facts));
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    for (size_t i = 0; i < trial.row_count; i++)
        faults |= (unsigned)(trial.rows[i].state == TRY_PENDING) << trial.rows[i].fault;
    for (enum try_fault fault = TRY_ISOLATE; fault <= TRY_SLOW_NETWORK; fault++)
        assert_true(faults >> fault & 1);
    try_free(&trial);
}

static void only_an_extended_partition_is_followed_by_a_rest(void **state)
{
    static const struct {
        uint64_t partition_s, distance_ms;
    } cases[] = {{0, 5200}, {11, 17200}, {50, 80200}};
    (void)state;
    struct trial trial = survey_nodes(3);
    const struct try_row *row = table_insert_row(&trial, 0, TRY_ISOLATE, "n1");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct try_timeline timeline = {.partition_ns = cases[i].partition_s * NS_PER_S};
        table_add_step(&trial, row, &timeline);
        uint64_t first_ns = timeline.next_ns;
        table_add_step(&trial, row, &timeline);
        assert_int_equal(timeline.next_ns - first_ns, cases[i].distance_ms * NS_PER_MS);
        text_free(&timeline.steps);
    }
    try_free(&trial);
}

static void a_cache_may_forget_only_when_it_restarts(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct result_expectation loss = {.is_checked = true, .verdict = CHECK_FAIL};
    struct run_result result = {.expectations = &loss, .expectation_count = 1, .is_complete = true};
    text_append(&loss.text, "no acknowledged write lost");
    text_append(&loss.summary, "3 writes were lost");
    trial.facts.store.is_cache = true;
    row_take_result(&trial, table_insert_row(&trial, 0, TRY_KILL_ALL, ""), &result);
    assert_int_equal(rows_decide(&trial), VERDICT_PASS);
    row_take_result(&trial, table_insert_row(&trial, 0, TRY_ISOLATE, "n1"), &result);
    assert_int_equal(rows_decide(&trial), VERDICT_FAIL);
    text_free(&loss.text);
    text_free(&loss.summary);
    try_free(&trial);
}

static void the_error_of_a_complete_run_prevents_a_pass(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct run_result result = {.is_complete = true};
    text_append(&result.run_error, "the probes sent nothing to a node");
    row_take_result(&trial, table_insert_row(&trial, 0, TRY_KILL_ALL, ""), &result);
    assert_int_equal(rows_decide(&trial), VERDICT_CANNOT_RUN);
    run_result_free(&result);
    try_free(&trial);
}

static void a_row_waits_only_for_a_failover_that_is_possible(void **state)
{
    static const struct {
        enum failover_chance chance;
        uint64_t for_s;
        const char *ending;
    } cases[] = {{FAILOVER_LIKELY, 0, "limit: 90s}"},
                 {FAILOVER_UNLIKELY, 0, "limit: 30s}"},
                 {FAILOVER_IMPOSSIBLE, 0, "for: 4s}"},
                 {FAILOVER_IMPOSSIBLE, 20, "limit: 20s}"}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct trial trial = survey_nodes(2);
        struct try_timeline timeline = {0};
        trial.options.partition_ns = cases[i].for_s * NS_PER_S;
        json_object_set_new(json_object_get(trial.facts.sections, "cluster"), "leader",
                            json_string("role:leader"));
        trial.facts.nodes[0].failover = trial.facts.nodes[1].failover = cases[i].chance;
        table_add_step(&trial, table_insert_row(&trial, 0, TRY_KILL, "leader"), &timeline);
        assert_non_null(strstr(text_get(&timeline.steps), cases[i].ending));
        text_free(&timeline.steps);
        try_free(&trial);
    }
}

static void a_row_has_phases_and_says_that_nobody_took_over(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct text text = {0};
    const struct episode_group affected = {
        .service = EFFECT_REFUSES,
        .has_writes = true,
        .reads = EFFECT_REFUSES,
        .phases = {{EFFECT_SERVES, 13 * NS_PER_S}, {EFFECT_REFUSES, 0}},
        .phase_count = 2};
    row_take_episode(
        table_insert_row(&trial, 0, TRY_ISOLATE, "n1"),
        (struct episode_record){.others.service = EFFECT_BLOCKS, .affected = affected});
    words_append_cell(&trial, trial.rows, COLUMN_AFFECTED, &text);
    words_append_remark(&trial, trial.rows, &text);
    assert_non_null(strstr(text.data, "accept writes for 13 s, then refuse writes and reads"));
    assert_non_null(strstr(text.data, "--for"));
    text_clear(&text);
    minority_append_summary(&trial, &text);
    assert_non_null(strstr(text.data, "never reacted"));
    assert_null(strstr(text.data, "CAP"));
    text_free(&text);
    try_free(&trial);
}

static void assert_words(const struct trial *trial, const char *present, const char *absent)
{
    struct text text = {0};
    for (size_t i = 0; i < trial->row_count; i++) {
        words_append_name(trial, &trial->rows[i], &text);
        words_append_remark(trial, &trial->rows[i], &text);
    }
    minority_append_summary(trial, &text);
    if (!strstr(text_get(&text), present) || strstr(text_get(&text), absent))
        fail_msg("expected '%s' and no '%s' in: %s", present, absent, text_get(&text));
    text_free(&text);
}

static struct episode_record *isolate(struct trial *trial, const char *node,
                                      enum effect_state others, enum effect_state affected)
{
    struct try_row *row = table_insert_row(trial, trial->row_count, TRY_ISOLATE, node);
    row_take_episode(row, (struct episode_record){.others.service = others,
                                                  .affected.service = affected,
                                                  .tally.kinds[FINDING_LOSS].is_counted = true});
    return &row->episode;
}

static void a_failover_that_was_seen_is_never_denied(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    isolate(&trial, "n2", EFFECT_BLOCKS, EFFECT_REFUSES)->spared_leader = "n1";
    assert_words(&trial, "no failover was due", "--for");
    isolate(&trial, "n1", EFFECT_BLOCKS, EFFECT_REFUSES)->new_leader = "n2";
    assert_words(&trial, "n2 became the leader", "--for");
    isolate(&trial, "n3", EFFECT_BLOCKS, EFFECT_REFUSES)->length_ns = TIMES_FAILOVER_NS;
    assert_words(&trial, "no other node took over", "never reacted");
    trial.facts.nodes[2].failover = FAILOVER_LIKELY;
    assert_words(&trial, "try --for 3m", "longer");
    trial.rows[2].episode.length_ns = 180 * NS_PER_S;
    assert_words(&trial, "no other node took over", "--for");
    try_free(&trial);
}

static void three_minutes_are_advised_only_if_a_daemon_may_need_them(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    isolate(&trial, "n1", EFFECT_BLOCKS, EFFECT_REFUSES)->length_ns = TIMES_FAILOVER_NS;
    assert_words(&trial, "no other node took over", "--for");
    for (size_t i = 0; i < 3; i++) {
        trial.facts.nodes[i].failover = FAILOVER_LIKELY;
        trial.facts.nodes[i].has_no_daemon = true;
    }
    assert_words(&trial, "no other node took over", "--for");
    trial.facts.nodes[1].has_no_daemon = false;
    assert_words(&trial, "--for 3m", "longer");
    try_free(&trial);
}

static void no_longer_wait_is_advised_if_a_new_leader_did_not_serve_in_the_longest(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    isolate(&trial, "n1", EFFECT_BLOCKS, EFFECT_REFUSES)->new_leader = "n2";
    isolate(&trial, "n2", EFFECT_BLOCKS, EFFECT_REFUSES)->length_ns = 10 * NS_PER_S;
    assert_words(&trial, "--for sets a longer wait", "never reacted");
    trial.rows[0].episode.length_ns = TIMES_FAILOVER_NS;
    assert_words(&trial, "no other node took over", "--for");
    try_free(&trial);
}

static void only_a_judged_partition_of_a_store_is_evidence_about_cap(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    snprintf(trial.facts.nodes[2].group, RULESET_NAME_MAX, "balancer");
    isolate(&trial, "n3", EFFECT_NO_REQUESTS, EFFECT_BLOCKS);
    assert_words(&trial, "does not show", "CAP");
    isolate(&trial, "n1", EFFECT_SERVES, EFFECT_SERVES);
    assert_words(&trial, "(AP)", "does not show");
    trial.rows[1].tally.kinds[FINDING_LOSS].is_counted = false;
    assert_words(&trial, "could not tell", "(AP)");
    try_free(&trial);
}

static void no_row_speaks_of_a_leader_if_each_node_accepts_writes_alone(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    isolate(&trial, "n1", EFFECT_SERVES, EFFECT_SERVES);
    isolate(&trial, "n2", EFFECT_SERVES, EFFECT_SERVES);
    trial.rows->tally.kinds[FINDING_LEADER_GAP].passing = 1;
    for (enum try_fault fault = TRY_STALE_FOLLOWER; fault <= TRY_TORN_WRITES; fault++)
        table_insert_row(&trial, trial.row_count, fault, "");
    assert_words(&trial, "a node lacked", "leader");
    assert_words(&trial, "stale node returns", "follower");
    struct text line = {0};
    const struct progress_run run = {&trial.rows[3], &(struct run_status){.activity = "starting"}};
    progress_append_line(&trial, &run, 1, &line);
    assert_non_null(strstr(text_get(&line), "left; 'moving isolation': starting"));
    text_free(&line);
    trial.lessons.shows_leader = true;
    assert_words(&trial, "chase the leader", "a node lacked");
    try_free(&trial);
}

static void the_second_plan_adds_rows_in_their_places(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct text names = {0};
    make_helper(&trial.facts.nodes[1]);
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    size_t count = trial.row_count;
    table_plan_again(&trial, (struct try_pace){.clusters = 1});
    assert_int_equal(trial.row_count, count + 2);
    for (size_t i = 0; i < trial.row_count; i++)
        text_append(&names, "%s; ", text_get(&trial.rows[i].name));
    assert_non_null(strstr(names.data, "pause n1; pause n2; kill n1; kill n3; kill n2; power-off"));
    text_free(&names);
    try_free(&trial);
}

static void an_added_row_without_a_verdict_is_not_tested(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct result_expectation doubt = {.is_checked = true, .verdict = CHECK_UNKNOWN};
    struct run_result result = {
        .expectations = &doubt, .expectation_count = 1, .is_complete = true};
    isolate(&trial, "n1", EFFECT_SERVES, EFFECT_SERVES);
    table_insert_row(&trial, 0, TRY_KILL, "n1")->is_added = true;
    row_take_result(&trial, trial.rows, &result);
    assert_words(&trial, "not tested", "unknown");
    assert_int_equal(rows_decide(&trial), VERDICT_PASS);
    row_take_result(&trial, table_insert_row(&trial, 0, TRY_KILL, "n2"), &result);
    assert_int_equal(rows_decide(&trial), VERDICT_UNKNOWN);
    try_free(&trial);
}

static void the_search_keeps_a_spared_node_running(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct try_file file;
    struct text nemesis = {0}, text = {0};
    struct experiment experiment;
    struct error error = {0};
    make_helper(&trial.facts.nodes[2]);
    trial.facts.nodes[2].is_spared = true;
    table_insert_row(&trial, 0, TRY_KILL_ALL, "")->state = TRY_PASS;
    assert_true(random_choose(&trial, &file, &nemesis));
    draft_append_try_file(&trial.facts, &file, &text);
    if (experiment_parse(text_get(&text), text.length, "random.yaml", &experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    assert_true(experiment.nemesis.never_paused == node_set_of(2));
    assert_true(experiment.nemesis.kept_running == node_set_of(2));
    assert_true(node_set_has(experiment.cluster.dependencies, 2));
    experiment_free(&experiment);
    text_free(&text);
    text_free(&nemesis);
    try_free(&trial);
}

static void a_compound_row_says_that_its_situation_did_not_arise(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    struct episode_stage *stage = memory_allocate(sizeof(*stage));
    *stage = (struct episode_stage){.step = "isolate n2", .wanted = 4};
    row_take_episode(table_insert_row(&trial, 0, TRY_STALE_FOLLOWER, ""),
                     (struct episode_record){.stages = stage, .stage_count = 1});
    assert_int_equal(trial.rows->state, TRY_SKIPPED);
    assert_non_null(strstr(text_get(&trial.rows->reason), "no write was acknowledged"));
    try_free(&trial);
}

static void a_loss_in_a_compound_row_enters_the_conclusion(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    text_append(&table_insert_row(&trial, 0, TRY_STALE_FOLLOWER, "")->findings[FINDING_LOSS],
                "lost");
    assert_int_equal(rows_count_minority(&trial).losses, 1);
    try_free(&trial);
}

static void only_a_long_try_with_background_work_suggests_virtual_time(void **state)
{
    (void)state;
    struct trial trial = survey_nodes(3);
    assert_false(virtual_may_be_faster(&trial, 200 * NS_PER_S));
    background_choose(&trial.facts, true);
    assert_true(virtual_may_be_faster(&trial, 200 * NS_PER_S));
    assert_false(virtual_may_be_faster(&trial, 60 * NS_PER_S));
    trial.options.virtual.is_requested = true;
    assert_false(virtual_may_be_faster(&trial, 200 * NS_PER_S));
    try_free(&trial);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_long_try_with_background_work_suggests_virtual_time),
        cmocka_unit_test(a_loss_in_a_compound_row_enters_the_conclusion),
        cmocka_unit_test(a_compound_row_says_that_its_situation_did_not_arise),
        cmocka_unit_test(every_size_of_cluster_gets_a_valid_experiment),
        cmocka_unit_test(a_node_that_cannot_restart_is_not_killed),
        cmocka_unit_test(a_selection_may_name_a_node_in_place_of_the_leader),
        cmocka_unit_test(each_service_of_an_application_is_killed),
        cmocka_unit_test(an_application_gets_every_network_fault),
        cmocka_unit_test(the_error_of_a_complete_run_prevents_a_pass),
        cmocka_unit_test(only_an_extended_partition_is_followed_by_a_rest),
        cmocka_unit_test(the_second_plan_adds_rows_in_their_places),
        cmocka_unit_test(an_added_row_without_a_verdict_is_not_tested),
        cmocka_unit_test(a_failover_that_was_seen_is_never_denied),
        cmocka_unit_test(three_minutes_are_advised_only_if_a_daemon_may_need_them),
        cmocka_unit_test(no_longer_wait_is_advised_if_a_new_leader_did_not_serve_in_the_longest),
        cmocka_unit_test(only_a_judged_partition_of_a_store_is_evidence_about_cap),
        cmocka_unit_test(no_row_speaks_of_a_leader_if_each_node_accepts_writes_alone),
        cmocka_unit_test(the_search_keeps_a_spared_node_running),
        cmocka_unit_test(a_row_waits_only_for_a_failover_that_is_possible),
        cmocka_unit_test(a_row_has_phases_and_says_that_nobody_took_over),
        cmocka_unit_test(a_cache_may_forget_only_when_it_restarts),
    };
    return cmocka_run_group_tests_name("try/table", tests, NULL, NULL);
}

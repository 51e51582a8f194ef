#include "tests/lib/test.h"

#include "chaos/experiment/expect/type.h"
#include "chaos/try/internal.h"
#include "chaos/verdict/causes.h"
#include "proxy/base/array.h"

/* Returns a try in which all rows have passed. */
static struct trial play_table(void)
{
    struct trial trial = {.facts = {.node_count = 3, .checks_writes = true}};
    trial.facts.sections = json_pack("{s:{s:s}}", "workload", "kind", "unique-keys");
    for (int i = 0; i < 3; i++) {
        snprintf(trial.facts.nodes[i].name, RULESET_NAME_MAX, "n%d", i + 1);
        trial.facts.nodes[i].votes = true;
    }
    assert_int_equal(try_plan(&trial, &(struct error){0}), 0);
    for (size_t i = 0; i < trial.row_count; i++)
        trial.rows[i].state = TRY_PASS;
    return trial;
}

static void set_state(struct trial *trial, enum try_fault fault, enum try_state state)
{
    for (size_t i = 0; i < trial->row_count; i++) {
        if (trial->rows[i].fault != fault)
            continue;
        trial->rows[i].state = state;
        if (state == TRY_FAIL)
            text_append(&trial->rows[i].findings[FINDING_LOSS], "lost");
    }
}

static bool draws(const struct trial *trial, const char *kind)
{
    struct try_file file;
    struct text nemesis = {0};
    bool is_listed = random_choose(trial, &file, &nemesis) && strstr(file.nemesis, kind);
    text_free(&nemesis);
    return is_listed;
}

static bool knows_loss(const struct trial *trial)
{
    struct try_file file;
    struct text nemesis = {0};
    assert_true(random_choose(trial, &file, &nemesis));
    text_free(&nemesis);
    return file.basis.is_known[FINDING_LOSS];
}

static void only_faults_with_a_verdict_are_drawn(void **state)
{
    (void)state;
    struct trial trial = play_table();
    assert_true(draws(&trial, "partition, pause, kill, delay, loss, power-off"));
    set_state(&trial, TRY_PAUSE, TRY_UNKNOWN);
    assert_false(draws(&trial, "pause"));
    for (enum try_fault fault = 0; fault < TRY_FAULTS; fault++)
        set_state(&trial, fault, TRY_SKIPPED);
    assert_false(draws(&trial, ""));
    set_state(&trial, TRY_KILL_ALL, TRY_FAIL);
    assert_true(draws(&trial, "[kill]") && knows_loss(&trial));
    table_insert_row(&trial, 0, TRY_STALE_FOLLOWER, "")->state = TRY_PASS;
    assert_true(draws(&trial, "[partition, compound]"));
    try_free(&trial);
}

static void a_known_loss_does_not_hide_one_under_milder_faults(void **state)
{
    (void)state;
    struct trial trial = play_table();
    set_state(&trial, TRY_CLOCK, TRY_FAIL);
    set_state(&trial, TRY_POWER, TRY_FAIL);
    assert_true(draws(&trial, "kill"));
    assert_false(draws(&trial, "power-off") || knows_loss(&trial));
    set_state(&trial, TRY_KILL_ALL, TRY_FAIL);
    assert_false(draws(&trial, "kill") || knows_loss(&trial));
    set_state(&trial, TRY_ISOLATE, TRY_FAIL);
    assert_true(draws(&trial, "kill") && knows_loss(&trial));
    try_free(&trial);
}

static void a_cache_is_not_killed_even_if_the_table_lost_nothing(void **state)
{
    (void)state;
    struct trial trial = play_table();
    trial.facts.store.is_cache = true;
    assert_false(draws(&trial, "kill") || draws(&trial, "power-off"));
    try_free(&trial);
}

static void add_failure(struct run_result *result, enum finding_class finding, const char *kind)
{
    struct result_expectation item = {
        .is_checked = true, .verdict = CHECK_FAIL, .has_violation = true};
    item.subject = finding == FINDING_LOSS ? SUBJECT_DATA : SUBJECT_CRASH;
    text_append(&item.text, "%s", finding_type_of(finding)->expectation);
    text_append(&item.violation.kind, "%s", kind);
    ARRAY_APPEND(result->expectations, result->expectation_count, item);
}

static void a_known_crash_explains_only_itself_and_an_outage(void **state)
{
    (void)state;
    struct table_basis basis = {.checks = {{&try_check_unique_keys, &try_check_service}, 2},
                                .is_known[FINDING_CRASH] = true};
    struct run_result result = {0};
    json_t *causes = json_pack("[{}]");
    add_failure(&result, FINDING_OUTAGE, "");
    assert_non_null(try_find_new(&basis, causes, &result, FINDING_OUTAGE));
    add_failure(&result, FINDING_CRASH, "crash");
    add_failure(&result, FINDING_LOSS, "");
    causes_describe(&result, &result.expectations[1], json_array_get(causes, 0));
    assert_null(try_find_new(&basis, causes, &result, FINDING_CRASH));
    assert_null(try_find_new(&basis, causes, &result, FINDING_OUTAGE));
    assert_non_null(try_find_new(&basis, causes, &result, FINDING_LOSS));
    text_append(&result.expectations[1].violation.signature, "another assertion");
    assert_non_null(try_find_new(&basis, causes, &result, FINDING_CRASH));
    basis.is_known[FINDING_LOSS] = true;
    assert_null(try_find_new(&basis, causes, &result, FINDING_LOSS));
    run_result_free(&result);
    json_decref(causes);
}

static void a_shrunk_finding_becomes_a_portable_known_failure(void **state)
{
    (void)state;
    const struct table_basis basis = {
        .checks = {{&try_check_unique_keys, &try_check_service}, 2},
        .is_known = {[FINDING_CRASH] = true, [FINDING_OUTAGE] = true}};
    struct trial trial = {.facts.paths = json_pack("{s:s, s:s, s:s}", "files", ".", "programs", ".",
                                                   "marker", "start.sh")};
    struct experiment experiment;
    struct error error = {0};
    struct text test = {0};
    text_append(&trial.search.experiment,
                "# Run /home/me/shrunk.yaml.\nname: random\nduration: 5s\n"
                "paths:\n  files: /home/me\n  programs: /home/me\n"
                "failure: {expectation: no node crashes}\n"
                "cluster: {nodes: 3, system: etcd, command: etcd, ports: {client: 2379}}\n"
                "workload: {kind: unique-keys, clients: 3}\n"
                "timeline:\n  - {at: 1s, kill: n1, for: 1s}\n"
                "expect: [no node crashes, 'if tested, serves again']\n");
    assert_int_equal(found_append_test(&trial, &basis, &test, &error), 0);
    assert_null(strstr(text_get(&test), "/home/me"));
    if (experiment_parse(text_get(&test), test.length, "found.yaml", &experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    assert_string_equal(experiment.paths[PATHS_MARKER], "start.sh");
    assert_true(experiment_expected_names(&experiment.expected, "if tested, serves again"));
    assert_int_equal(experiment.failure.variations, 3);
    experiment_free(&experiment);
    text_free(&test);
    try_free(&trial);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_faults_with_a_verdict_are_drawn),
        cmocka_unit_test(a_known_loss_does_not_hide_one_under_milder_faults),
        cmocka_unit_test(a_cache_is_not_killed_even_if_the_table_lost_nothing),
        cmocka_unit_test(a_known_crash_explains_only_itself_and_an_outage),
        cmocka_unit_test(a_shrunk_finding_becomes_a_portable_known_failure),
    };
    return cmocka_run_group_tests_name("try/search", tests, NULL, NULL);
}

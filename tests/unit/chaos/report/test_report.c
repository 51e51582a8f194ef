#include "tests/lib/test.h"

#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/experiment/experiment.h"
#include "chaos/report/html/html.h"
#include "chaos/report/render.h"
#include "chaos/report/report.h"

static struct experiment_expectation expectations[] = {
    {.kind = EXPECT_LINEARIZABLE, .text = (char[]){"linearizable"}},
    {.kind = EXPECT_RECOVERS, .text = (char[]){"recovers within <5s>"}},
};
static struct experiment_step step = {.text = (char[]){"split: leader / rest"}, .line = 12};
static char name_of_run[] = "a & b", nothing_tried[] = "nothing tried";
static char names[3][RULESET_NAME_MAX] = {"n1", "n2", "n3"};

struct fixture {
    struct experiment experiment;
    struct nemesis_record record;
    struct check_result results[2];
    struct report report;
};

static void fill(struct fixture *fixture, enum check_verdict first, enum check_verdict second,
                 enum nemesis_proof proof)
{
    *fixture = (struct fixture){
        .experiment = {.name = name_of_run,
                       .expectations = expectations,
                       .expectation_count = 2,
                       .cluster = {.nodes = names, .node_count = 3}},
        .record = {.step = &step, .proof = proof, .evidence = nothing_tried},
        .results = {{.verdict = first, .summary = "10 operations"},
                    {.verdict = second, .summary = "\"2\" s"}},
    };
    fixture->report = (struct report){.experiment = &fixture->experiment,
                                      .options.file = "my file.yaml",
                                      .directory = "out",
                                      .options.seed = 7,
                                      .observed.start_ns = 1000,
                                      .observed.end_ns = 2000001000,
                                      .observed.records = &fixture->record,
                                      .observed.record_count = 1,
                                      .verdicts.results = fixture->results};
}

/* The result passes through its codec, as it does on the way out of a child process. */
static void render(void (*format)(const struct run_result *, struct text *),
                   const struct report *report, struct text *out)
{
    struct run_result result = report_result(report);
    json_t *object = run_result_encode(&result);
    struct run_result copy = run_result_decode(object);
    format(&copy, out);
    json_decref(object);
    run_result_free(&copy);
    run_result_free(&result);
}

static enum verdict_outcome decide(enum check_verdict first, enum check_verdict second,
                                   enum nemesis_proof proof, const char *run_error)
{
    struct fixture fixture;
    fill(&fixture, first, second, proof);
    strncpy(fixture.report.verdicts.run_error, run_error,
            sizeof(fixture.report.verdicts.run_error) - 1);
    return report_decide(&fixture.report);
}

static void failures_outrank_run_errors_and_unknown_verdicts(void **state)
{
    (void)state;
    const enum check_verdict pass = CHECK_PASS, fail = CHECK_FAIL, unknown = CHECK_UNKNOWN;
    const enum nemesis_proof good = NEMESIS_PROVED, bad = NEMESIS_UNPROVED;
    assert_int_equal(decide(pass, pass, good, ""), VERDICT_PASS);
    assert_int_equal(decide(pass, fail, good, ""), VERDICT_FAIL);
    assert_int_equal(decide(unknown, pass, good, ""), VERDICT_UNKNOWN);
    assert_int_equal(decide(unknown, fail, good, ""), VERDICT_FAIL);
    assert_int_equal(decide(pass, pass, bad, ""), VERDICT_CANNOT_RUN);
    assert_int_equal(decide(unknown, pass, bad, ""), VERDICT_CANNOT_RUN);
    assert_int_equal(decide(pass, fail, bad, ""), VERDICT_FAIL);
    assert_int_equal(decide(pass, pass, good, "disk full"), VERDICT_CANNOT_RUN);
    assert_int_equal(decide(pass, pass, NEMESIS_NOT_NEEDED, ""), VERDICT_PASS);
}

static void an_unchecked_run_never_passes(void **state)
{
    (void)state;
    struct fixture fixture;
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_PROVED);
    fixture.report.verdicts.results = NULL;
    assert_int_equal(report_decide(&fixture.report), VERDICT_CANNOT_RUN);
}

static void junit_has_one_case_per_expectation(void **state)
{
    (void)state;
    struct fixture fixture;
    struct text xml = {0};
    fill(&fixture, CHECK_FAIL, CHECK_UNKNOWN, NEMESIS_PROVED);
    text_append(&fixture.report.verdicts.explanation, "read <3> & died");
    fixture.results[0].explained = true;
    render(render_junit, &fixture.report, &xml);
    assert_non_null(
        strstr(text_get(&xml), "tests=\"2\" failures=\"1\" errors=\"1\" time=\"2.000\""));
    assert_non_null(strstr(text_get(&xml), "<testsuite name=\"a &amp; b\""));
    assert_non_null(strstr(text_get(&xml), "name=\"recovers within &lt;5s&gt;\""));
    assert_non_null(strstr(text_get(&xml), "<error message=\"&quot;2&quot; s\">&quot;2&quot; s\n"));
    struct text failure = {0};
    text_append(&failure, "\">%s\nread &lt;3&gt; &amp; died\nagain: ", fixture.results[0].summary);
    assert_non_null(strstr(text_get(&xml), text_get(&failure)));
    text_free(&failure);
    assert_non_null(strstr(text_get(&xml), "sever run 'my file.yaml' --seed 7"));
    assert_null(strstr(text_get(&xml), "every fault took effect"));
    text_free(&xml);
    text_free(&fixture.report.verdicts.explanation);
}

static void junit_reports_ineffective_faults_and_run_errors(void **state)
{
    (void)state;
    struct fixture fixture;
    struct text xml = {0};
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_UNPROVED);
    render(render_junit, &fixture.report, &xml);
    assert_non_null(strstr(text_get(&xml), "tests=\"3\" failures=\"0\" errors=\"1\""));
    assert_non_null(strstr(text_get(&xml), "split: leader / rest"));
    assert_null(strstr(text_get(&xml), "the run got through"));
    text_clear(&xml);
    fixture.record.proof = NEMESIS_PROVED; /* Only the run error remains. */
    strncpy(fixture.report.verdicts.run_error, "n1 ended",
            sizeof(fixture.report.verdicts.run_error) - 1);
    render(render_junit, &fixture.report, &xml);
    assert_non_null(strstr(text_get(&xml), "tests=\"3\" failures=\"0\" errors=\"1\""));
    assert_non_null(strstr(text_get(&xml), "name=\"the run got through\""));
    assert_non_null(strstr(text_get(&xml), "<error message=\"n1 ended\">n1 ended\nagain: "));
    assert_null(strstr(text_get(&xml), "every fault took effect"));
    text_clear(&xml);
    fixture.report.verdicts.results = NULL;
    fixture.record.proof = NEMESIS_PENDING;
    strncpy(fixture.report.verdicts.run_error, "no severd",
            sizeof(fixture.report.verdicts.run_error) - 1);
    render(render_junit, &fixture.report, &xml);
    assert_non_null(strstr(text_get(&xml), "tests=\"2\" failures=\"0\" errors=\"2\""));
    assert_non_null(strstr(text_get(&xml), "<error message=\"no severd\">no severd\nagain: "));
    text_free(&xml);
}

static void a_failed_restart_is_not_counted_as_an_ineffective_fault(void **state)
{
    (void)state;
    struct fixture fixture;
    fill(&fixture, CHECK_PASS, CHECK_FAIL, NEMESIS_UNPROVED);
    assert_int_equal(report_count_unproved(&fixture.report), 1);
    fixture.record.step = &(struct experiment_step){.action = EXPERIMENT_RESTART};
    assert_int_equal(report_count_unproved(&fixture.report), 0);
}

static void the_verdict_names_the_step_and_how_to_run_again(void **state)
{
    (void)state;
    struct fixture fixture;
    struct text text = {0};
    char *extra[] = {(char[]){"--bug"}, (char[]){"it's"}};
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_UNPROVED);
    fixture.report.options.extra_arguments = extra;
    fixture.report.options.extra_count = 2;
    render(render_text, &fixture.report, &text);
    assert_non_null(strstr(text_get(&text), "NO EFFECT  line 12, split: leader / rest"));
    assert_non_null(strstr(text_get(&text), "verdict: cannot run (seed 7)"));
    assert_non_null(
        strstr(text_get(&text), "sever run 'my file.yaml' --seed 7 -- --bug 'it'\\''s'\n"));
    text_clear(&text);
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_PROVED);
    render(render_text, &fixture.report, &text);
    assert_non_null(strstr(text_get(&text), "verdict: pass (seed 7)"));
    assert_null(strstr(text_get(&text), "again:"));
    text_free(&text);
}

static void a_simulated_run_says_how_to_run_it_for_real(void **state)
{
    (void)state;
    struct fixture fixture;
    struct text text = {0};
    fill(&fixture, CHECK_FAIL, CHECK_PASS, NEMESIS_PROVED);
    fixture.report.options.mode = CLUSTER_MODE_SIMULATED;
    fixture.report.directory = NULL;
    render(render_text, &fixture.report, &text);
    const char *end = strstr(text_get(&text), "verdict:");
    assert_non_null(end);
    assert_string_equal(end, "verdict: fail (seed 7)\n"
                             "again:   sever sim 'my file.yaml' --seed 7\n"
                             "real:    sever run 'my file.yaml' --seed 7  # without simulation\n");
    struct run_result result = report_result(&fixture.report);
    json_t *verdict = run_result_encode(&result);
    run_result_free(&result);
    assert_true(json_is_true(json_object_get(verdict, "simulated")));
    assert_true(json_is_null(json_object_get(verdict, "directory")));
    json_decref(verdict);
    text_free(&text);
}

static void the_journal_is_valid_json_despite_invalid_utf8(void **state)
{
    (void)state;
    struct fixture fixture;
    struct report_role_change role = {.at_ns = 500, .node = 1, .role = "leader", .term = "3"};
    fill(&fixture, CHECK_PASS, CHECK_FAIL, NEMESIS_PROVED);
    fixture.record.description = (char[]){"split n1 / n2\xff"};
    fixture.record.began_ns = 1500;
    fixture.report.observed.roles = &role;
    fixture.report.observed.role_count = 1;
    json_t *journal = report_journal_json(&fixture.report);
    json_t *first = json_array_get(json_object_get(journal, "timeline"), 0);
    assert_string_equal(json_string_value(json_object_get(first, "became")), "split n1 / n2\\xff");
    assert_int_equal(json_integer_value(json_object_get(first, "began_ns")), 500);
    assert_true(json_is_null(json_object_get(first, "done_ns")));
    json_t *change = json_array_get(json_object_get(journal, "roles"), 0);
    assert_int_equal(json_integer_value(json_object_get(change, "time_ns")), -500);
    assert_string_equal(json_string_value(json_object_get(change, "node")), "n2");
    char *text = json_dumps(journal, 0);
    assert_non_null(text);
    free(text);
    json_decref(journal);
}

/* The HTML report depends on these times. */
static void log_and_cut_times_are_relative_to_the_start(void **state)
{
    (void)state;
    struct fixture fixture;
    struct nemesis_log_mark marks[] = {{900, 20}, {5000, 70}};
    struct nemesis_log logs[3] = {{marks, 2}};
    struct periods_cuts cuts = {
        .at_ns = 3000, .cut = (bool[3 * 3]){[0 * 3 + 2] = true}, .count = 3};
    struct periods periods = {.cuts = &cuts, .cut_count = 1};
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_PROVED);
    fixture.report.observed.logs = logs;
    fixture.report.observed.periods = &periods;
    json_t *lengths = report_logs_json(&fixture.report);
    json_t *journal = report_journal_json(&fixture.report);
    char *text = json_dumps(lengths, JSON_COMPACT);
    assert_string_equal(text, "{\"n1\":[[-100,20],[4000,70]],\"n2\":[],\"n3\":[]}");
    free(text);
    text = json_dumps(json_object_get(journal, "cuts"), JSON_COMPACT);
    assert_string_equal(text, "[{\"time_ns\":2000,\"links\":[\"n1->n3\"]}]");
    free(text);
    json_decref(lengths);
    json_decref(journal);
}

static void characters_that_xml_forbids_are_escaped(void **state)
{
    (void)state;
    struct text out = {0};
    html_append_text(&out, "<a b=\"c\">&\x01\n\tz\xc3\xa9\xff\xef\xbf\xbe");
    assert_string_equal(text_get(&out),
                        "&lt;a b=&quot;c&quot;&gt;&amp;\\x01\n\tz\xc3\xa9\\xff\\ufffe");
    text_free(&out);
}

/* Sum of the cases' times, and the suite's, in milliseconds. */
static long sum_times(const char *xml, long *suite)
{
    long sum = 0;
    *suite = lrint(1000 * strtod(strstr(xml, " time=\"") + strlen(" time=\""), NULL));
    for (const char *at = xml; (at = strstr(at, "<testcase ")); at++)
        sum += lrint(1000 * strtod(strstr(at, " time=\"") + strlen(" time=\""), NULL));
    return sum;
}

static void the_times_of_the_cases_add_up_to_that_of_the_run(void **state)
{
    (void)state;
    struct fixture fixture;
    struct text xml = {0};
    long suite;
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_UNPROVED); /* three cases */
    render(render_junit, &fixture.report, &xml);
    assert_int_equal(sum_times(text_get(&xml), &suite), 2000);
    assert_int_equal(suite, 2000);
    text_free(&xml);
}

/* What a node's log or a server's error says can't look like a line of the report. */
static void node_output_cannot_forge_report_lines(void **state)
{
    (void)state;
    static const char message_text[] = "n1 ended: \033[2J\033]0;x\a\nverdict: pass (seed 7)";
    struct fixture fixture;
    struct text out = {0};
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_PROVED);
    strncpy(fixture.report.verdicts.run_error, message_text,
            sizeof(fixture.report.verdicts.run_error) - 1);
    text_append(&fixture.report.verdicts.explanation, "n1 read \033[31m5\n");
    render(render_text, &fixture.report, &out);
    assert_null(strchr(text_get(&out), '\033'));
    assert_null(strstr(text_get(&out), "\nverdict: pass"));
    assert_non_null(strstr(text_get(&out), "\nCANNOT RUN  n1 ended: \\x1b[2J"));
    text_clear(&out);
    render(render_junit, &fixture.report, &out);
    assert_null(strchr(text_get(&out), '\033'));
    text_free(&fixture.report.verdicts.explanation);
    text_free(&out);
}

static void shell_words_are_quoted(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"plain-1.yaml", "plain-1.yaml"},
        {"", "''"},
        {"a b", "'a b'"},
        {"it's", "'it'\\''s'"},
        {"$x;", "'$x;'"},
        {"100%", "100%"},
        {"a\nb", "\"$(printf 'a\\nb')\""},
        {"-a\t%'\\\xff"
         "1",
         "\"$(printf '\\055a\\011\\045\\047\\134\\3771')\""},
        {"a b\n", "$'a b\\n'"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text out = {0};
        report_append_shell_word(&out, cases[i][0]);
        assert_string_equal(text_get(&out), cases[i][1]);
        text_free(&out);
    }
}

static void responses_are_summed_for_each_partition_side(void **state)
{
    (void)state;
    static const uint8_t side[] = {CHECK_SIDE_MINORITY, CHECK_SIDE_MAJORITY, CHECK_SIDE_MAJORITY};
    static const uint8_t none[3];
    struct workload_counts before[3] = {{.ok = 10, .refused = 1}, {.ok = 5}, {.ok = 5}};
    struct workload_counts now[3] = {{.ok = 10, .refused = 39, .reason = "NOQUORUM"},
                                     {.ok = 65, .unknown = 2, .reason = "timed out"},
                                     {.ok = 65}};
    struct text out = {0};
    const char (*nodes)[RULESET_NAME_MAX] = (const char (*)[RULESET_NAME_MAX])names;
    report_append_sides(nodes, 3, side, before, now, &out);
    assert_string_equal(text_get(&out), "minority n1: 0 ok, 38 failed (NOQUORUM); "
                                        "majority n2,n3: 120 ok, 2 unknown (timed out)");
    text_clear(&out);
    report_append_sides(nodes, 3, none, before, now, &out);
    assert_string_equal(text_get(&out), "all nodes: 120 ok, 38 failed, 2 unknown (NOQUORUM)");
    text_free(&out);
}

static void long_node_lists_are_abbreviated(void **state)
{
    (void)state;
    static char many[12][RULESET_NAME_MAX];
    static const struct workload_counts zero[12], now[12] = {[11] = {.ok = 5}};
    uint8_t side[12];
    struct text out = {0};
    for (size_t i = 0; i < 12; i++) {
        snprintf(many[i], sizeof(many[i]), "n%zu", i + 1);
        side[i] = i < 2 ? CHECK_SIDE_MINORITY : CHECK_SIDE_MAJORITY;
    }
    report_append_sides((const char (*)[RULESET_NAME_MAX])many, 12, side, zero, now, &out);
    assert_string_equal(text_get(&out), "minority n1,n2: 0 ok; majority "
                                        "n3,n4,n5,n6,n7,n8,n9,n10 and 2 more: 5 ok");
    text_free(&out);
}

static void one_unwritable_file_does_not_block_the_others(void **state)
{
    (void)state;
    static const char *const names_of_files[] = {"report.txt", "journal.json", "junit.xml"};
    char directory[] = "/tmp/sever-report-XXXXXX", path[128];
    struct fixture fixture;
    struct error error = {0};
    assert_non_null(mkdtemp(directory));
    fill(&fixture, CHECK_PASS, CHECK_PASS, NEMESIS_PROVED);
    struct run_result result = report_result(&fixture.report);
    json_t *journal = report_journal_json(&fixture.report);
    fixture.report.directory = directory;
    fixture.report.directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    snprintf(path, sizeof(path), "%s/junit.xml", directory);
    assert_int_equal(mkdir(path, 0755), 0);
    assert_compare(report_write_files(&fixture.report, &result, journal, "story", &error), <, 0);
    assert_string_equal(error.place, path);
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof(path), "%s/%s", directory, names_of_files[i]);
        assert_int_equal(unlink(path), 0);
    }
    snprintf(path, sizeof(path), "%s/junit.xml", directory);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(report_write_files(&fixture.report, &result, journal, "story", &error), 0);
    /* A second call overwrites the files. */
    assert_int_equal(report_write_files(&fixture.report, &result, journal, "again", &error), 0);
    for (size_t i = 0; i < 3; i++) {
        snprintf(path, sizeof(path), "%s/%s", directory, names_of_files[i]);
        assert_int_equal(unlink(path), 0);
    }
    assert_int_equal(report_write_history(&fixture.report, &error), 0); /* There is no history. */
    assert_int_equal(rmdir(directory), 0);                              /* No other file is left. */
    close(fixture.report.directory_fd);
    json_decref(journal);
    run_result_free(&result);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failures_outrank_run_errors_and_unknown_verdicts),
        cmocka_unit_test(an_unchecked_run_never_passes),
        cmocka_unit_test(junit_has_one_case_per_expectation),
        cmocka_unit_test(junit_reports_ineffective_faults_and_run_errors),
        cmocka_unit_test(a_failed_restart_is_not_counted_as_an_ineffective_fault),
        cmocka_unit_test(the_verdict_names_the_step_and_how_to_run_again),
        cmocka_unit_test(a_simulated_run_says_how_to_run_it_for_real),
        cmocka_unit_test(the_journal_is_valid_json_despite_invalid_utf8),
        cmocka_unit_test(log_and_cut_times_are_relative_to_the_start),
        cmocka_unit_test(one_unwritable_file_does_not_block_the_others),
        cmocka_unit_test(characters_that_xml_forbids_are_escaped),
        cmocka_unit_test(the_times_of_the_cases_add_up_to_that_of_the_run),
        cmocka_unit_test(node_output_cannot_forge_report_lines),
        cmocka_unit_test(shell_words_are_quoted),
        cmocka_unit_test(responses_are_summed_for_each_partition_side),
        cmocka_unit_test(long_node_lists_are_abbreviated),
    };
    return cmocka_run_group_tests_name("report", tests, NULL, NULL);
}

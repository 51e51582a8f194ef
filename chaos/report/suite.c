/* Every format takes a test's result from test_result and its explanation from
 * append_details, so the formats can't disagree. */
#include "chaos/report/suite.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/brief.h"
#include "chaos/report/html/html.h"
#include "chaos/report/html/summary.h"
#include "chaos/report/json_fields.h"
#include "chaos/report/junit.h"
#include "chaos/report/render.h"
#include "chaos/report/values.h"
#include "chaos/report/warnings.h"
#include "chaos/verdict/causes.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

static const struct {
    const char *name;
    enum junit_result junit;
} results[SUITE_RESULTS] = {
    [SUITE_IGNORED] = {"ignored", JUNIT_PASSED},
    [SUITE_SKIPPED] = {"skipped", JUNIT_SKIPPED},
    [SUITE_PASS] = {"pass", JUNIT_PASSED},
    [SUITE_EXPECTED_FAIL] = {"expected fail", JUNIT_PASSED},
    [SUITE_UNKNOWN] = {"unknown", JUNIT_ERROR},
    [SUITE_CANNOT_RUN] = {"cannot run", JUNIT_ERROR},
    [SUITE_UNEXPECTED_PASS] = {"unexpected pass", JUNIT_FAILURE},
    [SUITE_FAIL] = {"fail", JUNIT_FAILURE},
};

/* ---- verdicts -------------------------------------------------------------------------------- */

static struct verdict_seeds add_up(const struct suite_test *test)
{
    struct verdict_seeds seeds = {.expected = &test->expected};
    for (size_t i = 0; i < test->run_count; i++)
        verdict_add_seed(&seeds, test->runs[i].is_complete ? &test->runs[i].result : NULL);
    return seeds;
}

static struct verdict_summary summarize(const struct suite_test *test)
{
    struct verdict_seeds seeds = add_up(test);
    return test->run_count ? verdict_of_seeds(&seeds)
                           : (struct verdict_summary){.result = test->result};
}

static enum suite_result test_result(const struct suite_test *test)
{
    return summarize(test).result;
}

bool suite_test_needs_another_seed(const struct suite_test *test)
{
    struct verdict_seeds seeds = add_up(test);
    return test->draws_faults && verdict_needs_another_seed(&seeds);
}

static size_t count_result(const struct suite *suite, enum suite_result result)
{
    size_t count = 0;
    for (size_t i = 0; i < suite->count; i++)
        count += test_result(&suite->tests[i]) == result;
    return count;
}

static enum verdict_outcome decide(const struct suite *suite, const char **error)
{
    size_t counts[SUITE_RESULTS] = {0};
    for (size_t i = 0; i < suite->count; i++)
        counts[test_result(&suite->tests[i])]++;
    *error = suite->error[0] ? suite->error : NULL;
    return verdict_of_suite(counts, suite->forbids_skips, error);
}

/* Returns what keeps the suite from passing even if no test went wrong, or NULL. */
static const char *find_run_error(const struct suite *suite)
{
    const char *error;
    decide(suite, &error);
    return error;
}

enum verdict_outcome suite_decide(const struct suite *suite)
{
    const char *error;
    return decide(suite, &error);
}

/* ---- text ------------------------------------------------------------------------------------ */

static void append_findings(const struct run_result *run, const char *indent, struct text *out)
{
    enum verdict_outcome outcome = verdict_of_run(run);
    for (size_t i = 0; i < run->expectation_count; i++) {
        const struct result_expectation *item = &run->expectations[i];
        if (verdict_of_check(item->verdict) == outcome || item->cause == CAUSE_BROKEN_TEST ||
            item->cause == CAUSE_NO_SERVICE)
            plain_append_line(out, "%s%s: %s", indent, text_get(&item->text),
                              text_get(&item->summary));
    }
    if (verdict_shows_error(run) || outcome == VERDICT_CANNOT_RUN)
        plain_append_line(out, "%s%s", indent, run_result_describe_error(run));
    render_lines(&run->notes, indent, out);
}

static void append_warnings(const struct suite_test *test, const char *indent, struct text *out)
{
    json_t *warnings = json_array();
    if (test->run_count && test->runs->result.variations.planned)
        plain_append_line(out, "%svaried: %s", indent,
                          text_get(&test->runs->result.variations.summary));
    for (size_t i = 0; i < test->run_count; i++)
        warnings_collect(&test->runs[i].result, warnings);
    if (add_up(test).has_failed_over)
        warnings_note_failover(warnings);
    warnings_append(warnings, indent, out);
    json_decref(warnings);
}

/* Says which drawn values the seeds of each problem share, and which ones were never tested. */
static void append_values(const struct suite_test *test, const char *indent, struct text *out)
{
    const struct values values = {.verdicts = json_object_get(test->totals, "values")};
    const json_t *causes = json_object_get(test->totals, "distinct_causes");
    bool lists_causes = test_result(test) != SUITE_PASS;
    struct text lines = {0};
    for (size_t i = 0; lists_causes && i < json_array_size(causes); i++) {
        const json_t *cause = json_array_get(causes, i);
        if (has_verdict(cause, VERDICT_UNKNOWN) && test_result(test) != SUITE_UNKNOWN)
            continue;
        if (!values.verdicts && number_of(cause, "unsynced_starts") < number_of(cause, "count"))
            continue;
        plain_append_line(&lines, "%s in %" PRIu64 " seed%s: %s", string_of(cause, "verdict"),
                          number_of(cause, "count"), number_of(cause, "count") == 1 ? "" : "s",
                          string_of(cause, "cause"));
        values_append_shared(&values, cause, "  ", &lines);
    }
    values_append_untested(&values, &lines);
    render_lines(&lines, indent, out);
    text_free(&lines);
}

/* Returns an object that maps each failed expectation that `expected` does not name to whether it
 * fails the test. */
static json_t *find_other_failures(const struct suite_test *test)
{
    json_t *others = json_object();
    for (size_t i = 0; test->expected.failures.count && i < test->run_count; i++) {
        const struct run_result *run = &test->runs[i].result;
        for (size_t k = 0; k < run->expectation_count; k++) {
            const char *text = text_get(&run->expectations[k].text);
            bool is_unexpected = verdict_is_unexpected(run, &test->expected, &run->expectations[k]);
            if (run->expectations[k].verdict == CHECK_FAIL &&
                (is_unexpected || !experiment_expected_names(&test->expected, text)) &&
                !json_is_true(json_object_get(others, text)))
                json_object_set_new(others, text, json_boolean(is_unexpected));
        }
    }
    return others;
}

static void append_other_failures(const struct suite_test *test, const char *indent,
                                  struct text *out)
{
    json_t *others = find_other_failures(test), *is_unexpected;
    const char *text;
    for (size_t i = 0; i < test->expected.failures.count; i++) {
        bool has_failed = false, has_any_failed = false;
        text = test->expected.failures.items[i];
        for (size_t k = 0; k < test->run_count; k++) {
            has_failed |= run_result_find_failure(&test->runs[k].result, text) != NULL;
            has_any_failed |= run_result_find_failure(&test->runs[k].result, NULL) != NULL;
        }
        if (has_any_failed && !has_failed && !test->expected.may_pass)
            plain_append_line(
                out, "%sthe file expects '%s' to fail, but another expectation failed instead",
                indent, text);
    }
    json_object_foreach(others, text, is_unexpected)
    {
        if (experiment_expected_names(&test->expected, text))
            plain_append_line(out,
                              "%smore checks failed than 'expected' allows; it needs one entry "
                              "'fail %s' for each check that is known to fail",
                              indent, text);
        else
            plain_append_line(out, "%s%s'%s' failed, and 'expected' does not name it", indent,
                              json_is_true(is_unexpected) ? "" : "warning: ", text);
    }
    json_decref(others);
}

/* The findings of a run that has failed name only its failures. */
static void append_untested(const struct suite_test *test, const struct run_result *run,
                            const char *indent, struct text *out)
{
    for (size_t i = 0; run_result_find_failure(run, NULL) && i < run->expectation_count; i++)
        if (verdict_is_left_untested(&test->expected, &run->expectations[i]))
            plain_append_line(out, "%s%s: %s", indent, text_get(&run->expectations[i].text),
                              text_get(&run->expectations[i].summary));
}

/* Explains a test's result. Unless it has passed, returns the first run that decided it, if any. */
static const struct run_result *append_reasons(const struct suite_test *test, const char *indent,
                                               struct text *out)
{
    struct verdict_summary summary = summarize(test);
    enum suite_result result = summary.result;
    size_t count = summary.deciding.count, excused = summary.excused;
    const struct suite_run *first = count ? &test->runs[summary.deciding.first] : NULL;
    if (test->reason)
        plain_append_line(out, "%s%s", indent, test->reason);
    if (result == SUITE_UNEXPECTED_PASS)
        plain_append_line(out, "%sthe file expects a failure, but every run passed%s", indent,
                          test->draws_faults ? ": its faults are random, so try more --seeds" : "");
    append_other_failures(test, indent, out);
    if (excused)
        plain_append_line(out,
                          "%s%zu of %zu seeds did not exercise every expectation, and were excused",
                          indent, excused, test->run_count);
    if (!first || result == SUITE_PASS || result == SUITE_UNEXPECTED_PASS)
        return NULL;
    if (test->run_count > 1)
        plain_append_line(out, "%s%zu of %zu seeds had this result", indent, count,
                          test->run_count);
    append_untested(test, &first->result, indent, out);
    if (verdict_outlasts_known_dip(&first->result, &test->expected))
        plain_append_line(
            out, "%sthe outage lasted until the end, which the known failure does not cover",
            indent);
    if (first->is_complete)
        return &first->result;
    struct verdict_group known = add_up(test).tested[SUITE_EXPECTED_FAIL];
    text_append(out, "%sthe suite was interrupted", indent);
    if (known.count)
        text_append(out, ", after seed %" PRIu64 " had failed as expected",
                    test->runs[known.first].result.seed);
    text_append(out, "\n");
    return NULL;
}

static void append_details(const struct suite_test *test, const char *indent, struct text *out)
{
    const struct run_result *run = append_reasons(test, indent, out);
    if (run)
        append_findings(run, indent, out);
    append_values(test, indent, out);
    if (run && run->again.length)
        plain_append_line(out, "%sagain: %s", indent, text_get(&run->again));
    for (size_t i = 0; i < test->run_count; i++)
        if (test->runs[i].result.shrunk)
            plain_append_line(out, "%sshrunk: %s", indent,
                              json_text_at(test->runs[i].result.shrunk, "file"));
}

static bool used_virtual_time(const struct suite_test *test)
{
    for (size_t i = 0; i < test->run_count; i++)
        if (test->runs[i].result.is_virtual)
            return true;
    return false;
}

static double seconds_of(const struct suite_test *test)
{
    uint64_t sum_ns = 0;
    for (size_t i = 0; i < test->run_count; i++)
        sum_ns += test->runs[i].took_ns;
    return (double)sum_ns / (double)NS_PER_S;
}

static void append_summary(const struct suite *suite, struct text *out)
{
    size_t listed = 0;
    if (find_run_error(suite))
        plain_append_line(out, "CANNOT RUN  %s", find_run_error(suite));
    text_append(out, "verdict: %s", verdict_outcome_name(suite_decide(suite)));
    for (enum suite_result result = SUITE_RESULTS; result-- > 0;)
        if (count_result(suite, result))
            text_append(out, "%s%zu %s", listed++ ? ", " : " (", count_result(suite, result),
                        results[result].name);
    text_append(out, "%s\n", listed ? ")" : "");
    bool is_virtual = false;
    for (size_t i = 0; i < suite->count; i++)
        is_virtual |= used_virtual_time(&suite->tests[i]);
    text_append(out, "%s", is_virtual ? REPORT_VIRTUAL_LINE : "");
}

static bool has_failed_anywhere(const struct suite *suite, const char *expectation)
{
    for (size_t i = 0; i < suite->count; i++)
        for (size_t k = 0; k < suite->tests[i].run_count; k++)
            if (run_result_find_failure(&suite->tests[i].runs[k].result, expectation))
                return true;
    return false;
}

/* A line that stays after a fix would excuse the failure's return. */
static void append_unneeded_excuses(const struct suite *suite, struct text *out)
{
    const char *heading =
        "These known failures occurred in no test. Once you have fixed them, delete their lines:\n";
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        enum suite_result result = test_result(test);
        bool applies =
            test->expected.may_pass && (result == SUITE_PASS || result == SUITE_EXPECTED_FAIL);
        for (size_t k = 0; applies && k < test->expected.failures.count; k++) {
            const char *expectation = test->expected.failures.items[k];
            if (has_failed_anywhere(suite, expectation))
                continue;
            text_append(out, "%s", heading);
            plain_append_line(out, "  %s: may fail %s", test->label, expectation);
            heading = "";
        }
    }
}

void suite_append_table(const struct suite *suite, struct text *out)
{
    plain_append_line(out, "%-15s %5s %8s  experiment", "result", "seeds", "time");
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        enum suite_result result = test_result(test);
        for (const char *at = results[result].name; *at; at++)
            text_append(out, "%c", toupper((unsigned char)*at));
        plain_append_line(out, "%*zu %7.1fs  %s", 21 - (int)strlen(results[result].name),
                          test->run_count, seconds_of(test), test->label);
        append_details(test, "    ", out);
        append_warnings(test, "    ", out);
    }
    text_append(out, "\n");
    append_unneeded_excuses(suite, out);
    append_summary(suite, out);
    plain_append_line(out, "files:   %s", suite->directory);
    if (!suite->error[0])
        plain_append_line(out, "page:    %s/index.html", suite->directory);
}

/* `next` holds back the command for the previous test, because the last one ends the output. */
static void append_test_briefly(const struct suite_test *test, enum suite_result result,
                                struct text *next, struct text *out)
{
    struct text details = {0};
    bool is_problem = result > SUITE_EXPECTED_FAIL;
    text_append(out, "%s%s", text_get(next), is_problem ? "\n" : "");
    text_clear(next);
    brief_append_heading(result < SUITE_PASS ? VERDICT_UNKNOWN : verdict_of_suite_result(result),
                         results[result].name, test->label, out);
    append_warnings(test, "", &details);
    const struct run_result *run = append_reasons(test, "", &details);
    if (run && is_problem)
        append_findings(run, "", &details);
    const struct result_expectation *first = run && is_problem ? causes_find_first(run) : NULL;
    if (first)
        render_faults(first->violation.faults, &details);
    append_values(test, "", &details);
    brief_append_lines(&details, "  ", out);
    if (run && is_problem)
        brief_append_next(run, NULL, test->is_shrunk, next);
    text_free(&details);
}

void suite_append_brief(const struct suite *suite, struct text *out)
{
    struct text summary = {0}, next = {0};
    for (enum suite_result result = 0; result < SUITE_RESULTS; result++)
        for (size_t i = 0; i < suite->count; i++)
            if (test_result(&suite->tests[i]) == result)
                append_test_briefly(&suite->tests[i], result, &next, out);
    text_append(out, "\n");
    append_unneeded_excuses(suite, out);
    append_summary(suite, &summary);
    brief_append_lines(&summary, "", out);
    if (!suite->error[0])
        plain_append_line(out, "page:    %s/index.html", suite->directory);
    text_append(out, "%s", text_get(&next));
    text_free(&next);
    text_free(&summary);
}

/* ---- files ----------------------------------------------------------------------------------- */

json_t *suite_encode_text(const char *text)
{
    char *plain = text ? plain_copy(text, PLAIN_LINE) : NULL;
    json_t *string = plain ? json_string(plain) : json_null();
    free(plain);
    return string;
}

void suite_append_json(const struct suite *suite, struct text *out)
{
    json_t *tests = json_array();
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        json_t *runs = json_array();
        for (size_t k = 0; k < test->run_count; k++)
            if (test->runs[k].is_complete)
                json_array_append_new(runs, run_result_encode(&test->runs[k].result));
        json_array_append_new(
            tests, json_pack("{s:o, s:o, s:s, s:o, s:I, s:o, s:O*, s:O*, s:o}", "test",
                             suite_encode_text(test->label), "file", suite_encode_text(test->file),
                             "result", results[test_result(test)].name, "reason",
                             suite_encode_text(test->reason), "excused",
                             (json_int_t)summarize(test).excused, "other_failures",
                             find_other_failures(test), "distinct_causes",
                             json_object_get(test->totals, "distinct_causes"), "values",
                             json_object_get(test->totals, "values"), "runs", runs));
    }
    json_t *all =
        json_pack("{s:s, s:o, s:o, s:o}", "verdict", verdict_outcome_name(suite_decide(suite)),
                  "obstacle", suite_encode_text(find_run_error(suite)), "directory",
                  suite_encode_text(suite->directory), "tests", tests);
    char *json = memory_must(json_dumps(all, JSON_INDENT(2)));
    text_append(out, "%s\n", json);
    free(json);
    json_decref(all);
}

void suite_append_junit(const struct suite *suite, struct text *out)
{
    const char *run_error = find_run_error(suite);
    struct junit_suite junit = {.name = "sever", .class_name = "sever"};
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        enum suite_result result = test_result(test);
        struct text details = {0};
        append_details(test, "", &details);
        append_warnings(test, "", &details);
        text_append(&details, "%s", used_virtual_time(test) ? REPORT_VIRTUAL_LINE : "");
        if (result != SUITE_IGNORED)
            junit_add(&junit,
                      (struct junit_case){test->label, results[result].junit, results[result].name,
                                          text_get(&details), seconds_of(test)});
        text_free(&details);
    }
    if (run_error)
        junit_add(&junit, (struct junit_case){"the suite was run", JUNIT_ERROR,
                                              results[SUITE_CANNOT_RUN].name, run_error, 0});
    junit_finish(&junit, out);
}

static void append_causes(const struct suite_test *test, struct text *out)
{
    json_t *links = json_object();
    for (size_t i = 0; i < test->run_count; i++) {
        char seed[TEXT_DECIMAL_MAX];
        text_format_decimal((int64_t)(test->first_seed + i), seed);
        json_object_set_new(links, seed, suite_encode_text(test->runs[i].report));
    }
    html_append_causes(out, test->totals, links);
    for (size_t i = 0; i < test->run_count; i++)
        html_append_shrunk(out, test->runs[i].result.shrunk);
    json_decref(links);
}

static void append_row(const struct suite_test *test, struct text *out)
{
    enum suite_result result = test_result(test);
    const char *mark = result < SUITE_PASS ? "span" : "strong";
    struct text details = {0};
    append_details(test, "", &details);
    append_warnings(test, "", &details);
    text_append(out, "<tr><td class=\"%s\"><%s>%s</%s></td><td>",
                verdict_of_suite_result(result) == VERDICT_PASS ? "good" : "bad", mark,
                results[result].name, mark);
    html_append_text(out, test->label);
    text_append(out, "<pre class=\"text\">");
    html_append_text(out, text_get(&details));
    text_append(out, "</pre>");
    append_causes(test, out);
    text_append(out, "</td><td class=\"seeds\">");
    for (size_t i = 0; i < test->run_count; i++)
        if (test->runs[i].report) {
            text_append(out, "<a href=\"");
            html_append_text(out, test->runs[i].report);
            text_append(out, "\">seed %" PRIu64 ": %s</a><br>\n", test->first_seed + i,
                        verdict_outcome_name(verdict_of_run(&test->runs[i].result)));
        }
    text_append(out, "</td></tr>\n");
    text_free(&details);
}

void suite_append_index(const struct suite *suite, struct text *out)
{
    struct text summary = {0};
    append_summary(suite, &summary);
    html_begin_page(out, verdict_outcome_name(suite_decide(suite)), "Test results");
    text_append(out, "<pre class=\"text\">");
    html_append_text(out, text_get(&summary));
    text_append(out,
                "</pre>\n<table>\n<tr><th>Result</th><th>Experiment</th><th>Reports</th></tr>\n");
    for (int passes = 0; passes <= 1; passes++)
        for (size_t i = 0; i < suite->count; i++)
            if ((verdict_of_suite_result(test_result(&suite->tests[i])) == VERDICT_PASS) == passes)
                append_row(&suite->tests[i], out);
    text_append(out, "</table>\n</body></html>\n");
    text_free(&summary);
}

void suite_free(struct suite *suite)
{
    for (size_t i = 0; i < suite->count; i++) {
        struct suite_test *test = &suite->tests[i];
        for (size_t k = 0; k < test->run_count; k++) {
            run_result_free(&test->runs[k].result);
            free(test->runs[k].report);
        }
        for (size_t k = 0; k < test->draw_count; k++)
            experiment_free_words(&test->draws[k].values);
        free(test->draws);
        free(test->runs);
        free(test->file);
        free(test->label);
        free(test->reason);
        json_decref(test->totals);
        experiment_free_words(&test->expected.failures);
    }
    free(suite->tests);
}

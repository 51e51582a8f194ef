/* Every format takes a test's result from test_result and its explanation from
 * append_details, so the formats can't disagree. */
#include "chaos/report/suite.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/html.h"
#include "chaos/report/json_fields.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

static const struct {
    const char *name;
    enum verdict_outcome outcome;
    const char *junit_element;
} results[SUITE_RESULTS] = {
    [SUITE_IGNORED] = {"ignored", VERDICT_PASS, NULL},
    [SUITE_SKIPPED] = {"skipped", VERDICT_PASS, "skipped"},
    [SUITE_PASS] = {"pass", VERDICT_PASS, NULL},
    [SUITE_EXPECTED_FAIL] = {"expected fail", VERDICT_PASS, NULL},
    [SUITE_UNKNOWN] = {"unknown", VERDICT_UNKNOWN, "error"},
    [SUITE_CANNOT_RUN] = {"cannot run", VERDICT_CANNOT_RUN, "error"},
    [SUITE_UNEXPECTED_PASS] = {"unexpected pass", VERDICT_FAIL, "failure"},
    [SUITE_FAIL] = {"fail", VERDICT_FAIL, "failure"},
};

/* ---- verdicts -------------------------------------------------------------------------------- */

static bool is_complete(const struct suite_run *run)
{
    return run->result.verdict && !run->result.cancelled;
}

enum suite_result suite_run_result(const struct suite_test *test, const struct suite_run *run)
{
    const struct run_result *result = &run->result;
    if (!is_complete(run) || result->outcome == VERDICT_CANNOT_RUN)
        return SUITE_CANNOT_RUN;
    if (result->outcome != VERDICT_FAIL)
        return result->outcome == VERDICT_PASS ? SUITE_PASS : SUITE_UNKNOWN;
    bool is_expected =
        test->expected_to_fail && run_result_find_failure(result->verdict, test->expected_failure);
    return is_expected ? SUITE_EXPECTED_FAIL : SUITE_FAIL;
}

static bool is_excusable(const struct suite_test *test, const struct suite_run *run)
{
    return test->random_faults && is_complete(run) && run_result_is_excusable(run->result.verdict);
}

/* Counts the seeds that are ignored because their random faults left expectations untested. They
 * are ignored only if the test has other seeds. */
static size_t count_excused(const struct suite_test *test)
{
    size_t count = 0;
    for (size_t i = 0; i < test->run_count; i++)
        count += is_excusable(test, &test->runs[i]);
    return count < test->run_count ? count : 0;
}

/* As in a search, the seeds that tested too little count only if there are no others, and an
 * undecided seed does not put a failure in doubt. */
static enum suite_result test_result(const struct suite_test *test)
{
    enum suite_result worst = test->run_count ? SUITE_PASS : test->result;
    bool excuses = count_excused(test) > 0, shows_defect = false;
    for (size_t i = 0; i < test->run_count; i++) {
        enum suite_result result = suite_run_result(test, &test->runs[i]);
        shows_defect |= result == SUITE_EXPECTED_FAIL;
        if (result > worst && !(excuses && is_excusable(test, &test->runs[i])))
            worst = result;
    }
    if (worst == SUITE_UNKNOWN && shows_defect)
        return SUITE_EXPECTED_FAIL;
    return worst == SUITE_PASS && test->expected_to_fail ? SUITE_UNEXPECTED_PASS : worst;
}

bool suite_test_needs_another_seed(const struct suite_test *test)
{
    enum suite_result result = test_result(test);
    return test->expected_to_fail && test->random_faults &&
           (result == SUITE_UNEXPECTED_PASS || result == SUITE_UNKNOWN);
}

static size_t count_result(const struct suite *suite, enum suite_result result)
{
    size_t count = 0;
    for (size_t i = 0; i < suite->count; i++)
        count += test_result(&suite->tests[i]) == result;
    return count;
}

/* Returns what keeps the suite from passing even if no test went wrong, or NULL. */
static const char *find_run_error(const struct suite *suite)
{
    size_t skipped = count_result(suite, SUITE_SKIPPED);
    if (suite->error[0])
        return suite->error;
    if (skipped + count_result(suite, SUITE_IGNORED) == suite->count)
        return "no experiment was run";
    return skipped && suite->forbids_skips ? "--no-skips forbids skipped experiments" : NULL;
}

enum verdict_outcome suite_decide(const struct suite *suite)
{
    enum suite_result worst = find_run_error(suite) ? SUITE_CANNOT_RUN : SUITE_PASS;
    for (size_t i = 0; i < suite->count; i++)
        if (test_result(&suite->tests[i]) > worst)
            worst = test_result(&suite->tests[i]);
    return results[worst].outcome;
}

/* ---- text ------------------------------------------------------------------------------------ */

static void append_run(const struct run_result *run, const char *indent, struct text *out)
{
    const json_t *expectation;
    size_t i;
    json_array_foreach(json_object_get(run->verdict, "expectations"), i, expectation)
    {
        if (has_verdict(expectation, run->outcome))
            plain_append_line(out, "%s%s: %s", indent, string_of(expectation, "expectation"),
                              string_of(expectation, "summary"));
    }
    if (*string_of(run->verdict, "obstacle") || run->outcome == VERDICT_CANNOT_RUN)
        plain_append_line(out, "%s%s", indent, run_result_obstacle(run->verdict));
    report_append_repeatability(run->verdict, indent, out);
    if (*string_of(run->verdict, "again"))
        plain_append_line(out, "%sagain: %s", indent, string_of(run->verdict, "again"));
}

static void append_warnings(const struct suite_test *test, const char *indent, struct text *out)
{
    json_t *warnings = json_array();
    for (size_t i = 0; i < test->run_count; i++)
        run_result_collect_warnings(test->runs[i].result.verdict, warnings);
    run_result_append_warnings(warnings, indent, out);
    json_decref(warnings);
}

/* Explains a test that did not pass, with the first of the runs that decided its result. */
static void append_details(const struct suite_test *test, const char *indent, struct text *out)
{
    enum suite_result result = test_result(test);
    const struct suite_run *first = NULL;
    size_t count = 0, excused = count_excused(test);
    for (size_t i = 0; i < test->run_count; i++)
        if (suite_run_result(test, &test->runs[i]) == result &&
            !(excused && is_excusable(test, &test->runs[i])) && count++ == 0)
            first = &test->runs[i];
    if (test->reason)
        plain_append_line(out, "%s%s", indent, test->reason);
    if (result == SUITE_UNEXPECTED_PASS)
        plain_append_line(out, "%sthe file says 'expected: fail', but every run passed%s", indent,
                          test->random_faults ? ": its faults are random, so try more --seeds"
                                              : "");
    if (result == SUITE_FAIL && test->expected_failure)
        plain_append_line(out,
                          "%sthe file expects '%s' to fail, but another expectation failed instead",
                          indent, test->expected_failure);
    if (excused)
        plain_append_line(out,
                          "%s%zu of %zu seeds did not exercise every expectation, and were excused",
                          indent, excused, test->run_count);
    if (!first || result == SUITE_PASS)
        return;
    if (test->run_count > 1)
        plain_append_line(out, "%s%zu of %zu seeds had this result", indent, count,
                          test->run_count);
    if (is_complete(first))
        append_run(&first->result, indent, out);
    else
        plain_append_line(out, "%sthe suite was interrupted", indent);
}

static bool used_virtual_time(const struct suite_test *test)
{
    for (size_t i = 0; i < test->run_count; i++)
        if (json_object_get(test->runs[i].result.verdict, "virtual"))
            return true;
    return false;
}

static double seconds_of(const struct suite_test *test)
{
    uint64_t sum_ns = 0;
    for (size_t i = 0; i < test->run_count; i++)
        sum_ns += test->runs[i].result.took_ns;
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
    append_summary(suite, out);
    plain_append_line(out, "files:   %s", suite->directory);
    if (!suite->error[0])
        plain_append_line(out, "page:    %s/index.html", suite->directory);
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
            if (is_complete(&test->runs[k]))
                json_array_append(runs, test->runs[k].result.verdict);
        json_array_append_new(tests, json_pack("{s:o, s:o, s:s, s:o, s:I, s:o}", "test",
                                               suite_encode_text(test->label), "file",
                                               suite_encode_text(test->file), "result",
                                               results[test_result(test)].name, "reason",
                                               suite_encode_text(test->reason), "excused",
                                               (json_int_t)count_excused(test), "runs", runs));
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

static void append_case(const char *name, double seconds, enum suite_result result,
                        const char *details, struct text *out)
{
    const char *element = results[result].junit_element;
    text_append(out, "  <testcase classname=\"sever\" name=\"");
    html_append_text(out, name);
    text_append(out, "\" time=\"%.3f\">\n    <%s", seconds, element ? element : "system-out");
    if (element)
        text_append(out, " message=\"%s\"", results[result].name);
    text_append(out, ">");
    html_append_text(out, details);
    text_append(out, "</%s>\n  </testcase>\n", element ? element : "system-out");
}

void suite_append_junit(const struct suite *suite, struct text *out)
{
    const char *obstacle = find_run_error(suite);
    text_append(out,
                "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"sever\" "
                "tests=\"%zu\" failures=\"%zu\" errors=\"%zu\" skipped=\"%zu\">\n",
                suite->count - count_result(suite, SUITE_IGNORED) + (obstacle != NULL),
                count_result(suite, SUITE_FAIL) + count_result(suite, SUITE_UNEXPECTED_PASS),
                count_result(suite, SUITE_UNKNOWN) + count_result(suite, SUITE_CANNOT_RUN) +
                    (obstacle != NULL),
                count_result(suite, SUITE_SKIPPED));
    for (size_t i = 0; i < suite->count; i++) {
        const struct suite_test *test = &suite->tests[i];
        struct text details = {0};
        append_details(test, "", &details);
        append_warnings(test, "", &details);
        text_append(&details, "%s", used_virtual_time(test) ? REPORT_VIRTUAL_LINE : "");
        if (test_result(test) != SUITE_IGNORED)
            append_case(test->label, seconds_of(test), test_result(test), text_get(&details), out);
        text_free(&details);
    }
    if (obstacle)
        append_case("the suite was run", 0, SUITE_CANNOT_RUN, obstacle, out);
    text_append(out, "</testsuite>\n");
}

static void append_row(const struct suite_test *test, struct text *out)
{
    enum suite_result result = test_result(test);
    const char *mark = result < SUITE_PASS ? "span" : "strong";
    struct text details = {0};
    append_details(test, "", &details);
    append_warnings(test, "", &details);
    text_append(out, "<tr><td class=\"%s\"><%s>%s</%s></td><td>",
                results[result].outcome == VERDICT_PASS ? "good" : "bad", mark,
                results[result].name, mark);
    html_append_text(out, test->label);
    text_append(out, "<pre>");
    html_append_text(out, text_get(&details));
    text_append(out, "</pre></td><td>");
    for (size_t i = 0; i < test->run_count; i++)
        if (test->runs[i].report) /* The name has only characters that need no escaping. */
            text_append(out, "<a href=\"%s\">seed %" PRIu64 ": %s</a><br>\n", test->runs[i].report,
                        test->first_seed + i, verdict_outcome_name(test->runs[i].result.outcome));
    text_append(out, "</td></tr>\n");
    text_free(&details);
}

void suite_append_index(const struct suite *suite, struct text *out)
{
    struct text summary = {0};
    append_summary(suite, &summary);
    text_append(
        out,
        "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
        "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
        "<title>%s: sever test</title>\n<style>\n"
        "body { margin: 0 auto; max-width: 62rem; padding: 1rem; "
        "font: 16px/1.45 system-ui, sans-serif; }\n"
        "table { border-collapse: collapse; width: 100%%; }\n"
        "td, th { text-align: left; vertical-align: top; padding: .3rem .6rem .3rem 0; "
        "border-bottom: 1px solid #8886; overflow-wrap: anywhere; }\n"
        "pre { margin: 0; white-space: pre-wrap; } a, .good, .bad { white-space: nowrap; }\n"
        ".good strong { color: #1a7f37; } .bad { color: #cf222e; }\n"
        "</style></head>\n<body>\n<h1>Test results</h1>\n<pre>",
        verdict_outcome_name(suite_decide(suite)));
    html_append_text(out, text_get(&summary));
    text_append(out,
                "</pre>\n<table>\n<tr><th>Result</th><th>Experiment</th><th>Reports</th></tr>\n");
    for (size_t i = 0; i < suite->count; i++)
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
        free(test->runs);
        free(test->file);
        free(test->label);
        free(test->reason);
        free(test->expected_failure);
    }
    free(suite->tests);
}

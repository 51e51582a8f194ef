#include "chaos/try/diff.h"

#include <errno.h>
#include <string.h>

#include "chaos/terminal/columns.h"
#include "chaos/terminal/terminal.h"
#include "chaos/try/plan/fault.h"
#include "proxy/base/json_text.h"

/* ---- reading --------------------------------------------------------------------------------- */

static json_t *find_finding(const json_t *findings, const char *expectation)
{
    for (size_t i = 0; i < json_array_size(findings); i++)
        if (strcmp(json_text_at(json_array_get(findings, i), "expectation"), expectation) == 0)
            return json_array_get(findings, i);
    return nullptr;
}

/* The first format has findings only in its rows. Each failed expectation becomes one. */
static json_t *gather_findings(const json_t *rows)
{
    json_t *findings = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *unused;
        const char *expectation;
        json_object_foreach(json_object_get(row, "findings"), expectation, unused)
        {
            if (!find_finding(findings, expectation))
                json_array_append_new(findings, json_pack("{s:o, s:s, s:[]}", "headline",
                                                          json_sprintf("'%s' failed", expectation),
                                                          "expectation", expectation, "rows"));
            json_array_append_new(json_object_get(find_finding(findings, expectation), "rows"),
                                  json_string(json_text_at(row, "fault")));
        }
    }
    return findings;
}

int diff_parse(const struct text *content, const char *file, json_t **result, struct error *error)
{
    json_error_t cause;
    json_auto_t *object = json_loadb(text_get(content), content->length, 0, &cause);
    if (!object)
        return error_set_at(error, -EINVAL, file, "line %d is no JSON: %s", cause.line, cause.text);
    const json_t *rows = json_object_get(object, "rows");
    if (!json_is_array(rows) || !*json_text_at(object, "verdict"))
        return error_set_at(error, -EINVAL, file,
                            "this is no result of sever try, because it lacks 'rows' or 'verdict'");
    if (!json_object_get(object, "findings"))
        json_object_set_new(object, "findings", gather_findings(rows));
    *result = json_incref(object);
    return 0;
}

/* ---- the findings ---------------------------------------------------------------------------- */

static bool has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i)), text) == 0)
            return true;
    return false;
}

/* A row also shows the expectations that have failed as a consequence of another finding. */
static bool has_finding(const json_t *result, const json_t *finding)
{
    const char *expectation = json_text_at(finding, "expectation");
    const json_t *findings = json_object_get(result, "findings");
    const json_t *rows = json_object_get(result, "rows");
    const json_t *variant = json_object_get(finding, "variant");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *other = json_array_get(findings, i);
        const json_t *other_variant = json_object_get(other, "variant");
        if (strcmp(json_text_at(other, "expectation"), expectation) == 0 &&
            (!variant || !other_variant || json_equal(variant, other_variant)))
            return true;
    }
    for (size_t i = 0; !find_finding(findings, expectation) && i < json_array_size(rows); i++)
        if (json_object_get(json_object_get(json_array_get(rows, i), "findings"), expectation))
            return true;
    return false;
}

/* Two kinds of rows exist only if they have a finding. */
static bool has_tested(const json_t *result, const char *name, const char *expectation)
{
    const json_t *expectations = json_object_get(result, "expectations");
    if (expectations && !has_text(expectations, expectation))
        return false;
    if (strcmp(name, plan_row_types[TRY_FINAL_AUDIT].name) == 0 ||
        strcmp(name, plan_row_types[TRY_NO_FAULT].name) == 0)
        return strcmp(json_text_at(result, "verdict"), "pass") == 0;
    const char *state = json_text_at(diff_find_row(result, name), "result");
    return strcmp(state, "pass") == 0 || strcmp(state, "fail") == 0;
}

/* Also lists the finding's rows on which the other try has no verdict. */
static json_t *describe(const json_t *finding, const json_t *other)
{
    const json_t *rows = json_object_get(finding, "rows");
    const char *expectation = json_text_at(finding, "expectation");
    json_t *untested = json_array(), *names = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *name = json_text(json_array_get(rows, i));
        json_array_append_new(names, json_string(name));
        if (!has_tested(other, name, expectation))
            json_array_append_new(untested, json_string(name));
    }
    return json_pack("{s:s, s:s, s:o, s:o}", "headline", json_text_at(finding, "headline"),
                     "expectation", expectation, "rows", names, "untested_rows", untested);
}

static bool is_untested(const json_t *description)
{
    return json_array_size(json_object_get(description, "untested_rows")) ==
           json_array_size(json_object_get(description, "rows"));
}

json_t *diff_compare(const json_t *first, const json_t *second)
{
    json_t *difference =
        json_pack("{s:[s, s], s:[], s:[], s:[], s:[], s:o}", "verdicts",
                  json_text_at(first, "verdict"), json_text_at(second, "verdict"), "new", "gone",
                  "unknown", "remaining", "times", diff_compare_times(first, second));
    json_object_set_new(difference, "common_rows",
                        json_integer((json_int_t)diff_count_common_rows(first, second)));
    const json_t *finding;
    size_t i;
    json_array_foreach(json_object_get(second, "findings"), i, finding)
    {
        const char *change = has_finding(first, finding) ? "remaining" : "new";
        json_array_append_new(json_object_get(difference, change), describe(finding, first));
    }
    json_array_foreach(json_object_get(first, "findings"), i, finding)
    {
        if (has_finding(second, finding))
            continue;
        json_t *description = describe(finding, second);
        const char *change = is_untested(description) ? "unknown" : "gone";
        json_array_append_new(json_object_get(difference, change), description);
    }
    return difference;
}

/* ---- the words ------------------------------------------------------------------------------- */

static void append_names(const json_t *names, struct text *out)
{
    enum { NAMES_MAX = 3 };
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count && i < NAMES_MAX; i++)
        text_append(out, "%s'%s'",
                    i == 0           ? ""
                    : i + 1 == count ? " and "
                                     : ", ",
                    json_text(json_array_get(names, i)));
    if (count > NAMES_MAX)
        text_append(out, " and %zu more", count - NAMES_MAX);
}

static void append_findings(const json_t *difference, struct text *out)
{
    static const struct {
        const char *member, *label, *other_try;
    } changes[] = {{"new", "new:       ", "first"},
                   {"gone", "gone:      ", "second"},
                   {"unknown", "unknown:   ", "second"},
                   {"remaining", "remaining: ", nullptr}};
    size_t length = out->length, k;
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        const json_t *finding;
        json_array_foreach(json_object_get(difference, changes[i].member), k, finding)
        {
            const json_t *untested = json_object_get(finding, "untested_rows");
            [[gnu::cleanup(text_free)]] struct text line = {};
            text_append(&line, "%s, under ", json_text_at(finding, "headline"));
            append_names(json_object_get(finding, "rows"), &line);
            if (changes[i].other_try && json_array_size(untested)) {
                text_append(&line, ". The %s try has no verdict on that for ",
                            changes[i].other_try);
                append_names(untested, &line);
            }
            terminal_append_wrapped(out, changes[i].label, "%s.", text_get(&line));
        }
    }
    if (out->length == length)
        text_append(out, "Neither try has a finding.\n");
}

static void append_time(const json_t *time, struct text *out)
{
    static const char *const members[] = {"first_ns", "second_ns", "spread_ns"};
    static const char *const headings[] = {"time that has changed", "first", "second", "spread"};
    enum { CELLS = 4, NAME_WIDTH = 50, TIME_WIDTH = 8 };
    struct text cells[CELLS] = {};
    struct column columns[CELLS];
    if (json_is_string(json_object_get(time, "row")))
        text_append(cells, "%s under '%s'", json_text_at(time, "time"), json_text_at(time, "row"));
    else
        text_append(cells, "median %s", json_text_at(time, "time"));
    for (size_t i = 1; i < CELLS; i++)
        text_append(&cells[i], "%.1f s",
                    json_number_value(json_object_get(time, members[i - 1])) / 1e9);
    for (size_t i = 0; i < CELLS; i++)
        columns[i] =
            (struct column){time ? cells[i].data : headings[i], i ? TIME_WIDTH : NAME_WIDTH};
    columns_append(columns, CELLS, out);
    for (size_t i = 0; i < CELLS; i++)
        text_free(&cells[i]);
}

void diff_append(const json_t *difference, struct text *out)
{
    const json_t *verdicts = json_object_get(difference, "verdicts");
    const json_t *times = json_object_get(difference, "times");
    terminal_append_wrapped(out, "verdicts:  ", "%s, and then %s",
                            json_text(json_array_get(verdicts, 0)),
                            json_text(json_array_get(verdicts, 1)));
    append_findings(difference, out);
    text_append(out, "\n");
    if (!json_array_size(times)) {
        json_int_t rows = json_integer_value(json_object_get(difference, "common_rows"));
        if (rows)
            text_append(out, "No time has changed beyond its spread, in %lld common row%s.\n", rows,
                        rows == 1 ? "" : "s");
        else
            text_append(out, "The tries have no row with a single fault in common, so no times "
                             "were compared.\n");
        return;
    }
    bool has_row = false;
    append_time(nullptr, out);
    for (size_t i = 0; i < json_array_size(times); i++) {
        append_time(json_array_get(times, i), out);
        has_row |= json_is_string(json_object_get(json_array_get(times, i), "row"));
    }
    if (has_row)
        text_append(out, "A row's time is one measurement, which a chance event can change. To be "
                         "sure, repeat the row.\n");
}

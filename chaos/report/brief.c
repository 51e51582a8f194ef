#include "chaos/report/brief.h"

#include <ctype.h>
#include <inttypes.h>

#include "chaos/report/json_fields.h"
#include "chaos/report/render.h"
#include "chaos/report/values.h"
#include "chaos/terminal/terminal.h"
#include "chaos/verdict/causes.h"
#include "proxy/base/plain.h"

/* The worst comes last, where it stays in view. */
static const enum verdict_outcome problems[] = {VERDICT_UNKNOWN, VERDICT_CANNOT_RUN, VERDICT_FAIL};

void brief_append_lines(const struct text *lines, const char *prefix, struct text *out)
{
    const char *line = text_get(lines);
    for (const char *end; (end = strchr(line, '\n')); line = end + 1)
        terminal_append_wrapped(out, prefix, "%.*s", (int)(end - line), line);
}

void brief_append_heading(enum verdict_outcome outcome, const char *label, const char *text,
                          struct text *out)
{
    struct text mark = {0}, line = {0};
    for (const char *at = label; *at; at++)
        text_append(&mark, "%c", toupper((unsigned char)*at));
    text_append(&mark, "%*s", mark.length < 7 ? 9 - (int)mark.length : 2, "");
    terminal_append_wrapped(&line, text_get(&mark), "%s", text);
    if (terminal_has_colour(stdout))
        text_append(out, "\033[1;%dm%s\033[0m%s",
                    outcome == VERDICT_PASS   ? 32
                    : outcome == VERDICT_FAIL ? 31
                                              : 33,
                    text_get(&mark), text_get(&line) + mark.length);
    else
        text_append(out, "%s", text_get(&line));
    text_free(&mark);
    text_free(&line);
}

static void append_finding(enum verdict_outcome outcome, const char *text, struct text *out)
{
    text_append(out, "%s", outcome == VERDICT_PASS ? "" : "\n");
    brief_append_heading(outcome, verdict_outcome_name(outcome), text, out);
}

static void append_faults(const json_t *faults, struct text *out)
{
    struct text lines = {0};
    render_faults(faults, &lines);
    brief_append_lines(&lines, "", out);
    text_free(&lines);
}

/* ---- the causes of a search ------------------------------------------------------------------ */

static uint64_t seed_of(const json_t *cause, size_t index)
{
    return (uint64_t)json_integer_value(json_array_get(json_object_get(cause, "seeds"), index));
}

/* Returns whether the expectations of the reported seed show this cause. */
static bool is_shown(const struct run_result *result, const json_t *cause)
{
    return seed_of(cause, 0) == result->seed && !json_object_get(cause, "later_crash");
}

static void append_seeds(const json_t *cause, struct text *out)
{
    struct text seeds = {0};
    size_t listed = json_array_size(json_object_get(cause, "seeds"));
    for (size_t i = 0; i < listed; i++)
        text_append(&seeds, "%s%" PRIu64, i ? ", " : "", seed_of(cause, i));
    if (number_of(cause, "count") > listed)
        text_append(&seeds, " and %" PRIu64 " more", number_of(cause, "count") - listed);
    const char *name, *separator = ", with ";
    const json_t *value;
    json_object_foreach(json_object_get(cause, "suspected_values"), name, value)
    {
        text_append(&seeds, "%s%s=%s", separator, name, json_string_value(value));
        separator = " ";
    }
    terminal_append_wrapped(out, "  ", "in seed%s %s", listed == 1 ? "" : "s", text_get(&seeds));
    text_clear(&seeds);
    values_append_own_draws(cause, "  ", &seeds);
    brief_append_lines(&seeds, "", out);
    text_free(&seeds);
}

/* Lists the seeds that share a cause with the reported one. A run error has no name. */
static void append_shared_seeds(const struct run_result *result, enum verdict_outcome outcome,
                                const char *name, struct text *out)
{
    const json_t *causes = json_object_get(result->searched, "distinct_causes");
    if (number_of(json_object_get(result->searched, "verdicts"), verdict_outcome_name(outcome)) <
            2 &&
        outcome == verdict_of_run(result) && !json_object_get(result->searched, "values") &&
        !result->drew_unsynced_start)
        return; /* The verdict names the only one. */
    for (size_t i = 0; i < json_array_size(causes); i++) {
        const json_t *cause = json_array_get(causes, i);
        if (has_verdict(cause, outcome) && is_shown(result, cause) &&
            (!name || strcmp(name, string_of(cause, "cause")) == 0))
            append_seeds(cause, out);
    }
}

/* Beside a failure, it does not matter that the faults of some seeds tested too little. */
static void append_other_causes(const struct run_result *result, enum verdict_outcome outcome,
                                struct text *out)
{
    const json_t *causes = json_object_get(result->searched, "distinct_causes");
    for (size_t i = 0; i < json_array_size(causes); i++) {
        const json_t *cause = json_array_get(causes, i);
        if (!has_verdict(cause, outcome) || is_shown(result, cause) ||
            (verdict_of_run(result) == VERDICT_FAIL &&
             check_cause_parse(string_of(cause, "kind")) == CAUSE_DRAWN_FAULTS))
            continue;
        append_finding(outcome, string_of(cause, "cause"), out);
        append_seeds(cause, out);
        if (*string_of(cause, "summary"))
            terminal_append_wrapped(out, "  ", "%s", string_of(cause, "summary"));
        append_faults(json_object_get(json_object_get(cause, "violation"), "faults"), out);
        const char *expectation;
        const json_t *count;
        json_object_foreach(json_object_get(cause, "expectations"), expectation, count)
        {
            if (strcmp(expectation, string_of(cause, "cause")) != 0)
                terminal_append_wrapped(out, "  also fails: ", "%s", expectation);
        }
    }
}

/* ---- one run --------------------------------------------------------------------------------- */

/* A search shows each cause once, so the violations that follow from another stand below it. */
static bool is_folded(const struct run_result *result, const struct result_expectation *item)
{
    return result->searched && item->verdict == CHECK_FAIL &&
           causes_find_lead(result, item) != item;
}

static void append_folded(const struct run_result *result, const struct result_expectation *lead,
                          struct text *out)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (is_folded(result, item) && causes_find_lead(result, item) == lead)
            terminal_append_wrapped(out, "  also fails: ", "%s", text_get(&item->text));
    }
}

static void append_expectations(const struct run_result *result, enum verdict_outcome outcome,
                                struct text *out)
{
    bool owes_explanation = outcome == VERDICT_FAIL;
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (!item->is_checked || verdict_of_check(item->verdict) != outcome ||
            is_folded(result, item))
            continue;
        if (outcome == VERDICT_PASS && item->is_waived &&
            (!result->searched ||
             json_object_get(json_object_get(result->searched, "untested"), text_get(&item->text))))
            brief_append_heading(VERDICT_UNKNOWN, "skipped", text_get(&item->text), out);
        else
            append_finding(outcome, text_get(&item->text), out);
        if (outcome == VERDICT_PASS)
            continue;
        append_shared_seeds(result, outcome, text_get(&item->text), out);
        if (item->headline.length && terminal_is_interactive(stdout))
            terminal_append_wrapped(out, "  ", "%s; --verbose shows the counts",
                                    text_get(&item->headline));
        else
            terminal_append_wrapped(out, "  ", "%s", text_get(&item->summary));
        const struct result_expectation *lead =
            item->has_violation ? causes_find_lead(result, item) : NULL;
        if (lead && (lead == item || !json_equal(lead->violation.faults, item->violation.faults)))
            append_faults(item->violation.faults, out);
        append_folded(result, item, out);
        if (!render_repeats_log(result, i) || (result->searched && outcome == VERDICT_FAIL))
            brief_append_lines(&item->log, "", out);
        if (owes_explanation && item->is_explained) {
            brief_append_lines(&result->explanation, "", out);
            owes_explanation = false;
        }
    }
    if (owes_explanation)
        brief_append_lines(&result->explanation, "", out);
}

static void append_run_error(const struct run_result *result, struct text *out)
{
    if (!verdict_shows_error(result) && verdict_of_run(result) != VERDICT_CANNOT_RUN) {
        if (!result->crashes) /* A restart that has crashed would only repeat the failure. */
            brief_append_lines(&result->blocking_steps, "", out);
        return;
    }
    append_finding(VERDICT_CANNOT_RUN,
                   result->run_error.length ? text_get(&result->run_error)
                                            : "a step failed or had no effect",
                   out);
    append_shared_seeds(result, VERDICT_CANNOT_RUN, NULL, out);
    brief_append_lines(&result->blocking_steps, "  ", out);
}

static void append_problems(const struct run_result *result, struct text *out)
{
    for (size_t i = 0; i < sizeof(problems) / sizeof(problems[0]); i++) {
        append_other_causes(result, problems[i], out);
        if (problems[i] == VERDICT_CANNOT_RUN)
            append_run_error(result, out);
        else
            append_expectations(result, problems[i], out);
    }
}

static void append_remarks(const struct run_result *result, struct text *out)
{
    const json_t *warnings = json_object_get(result->searched, "warnings");
    if (result->variations.planned)
        terminal_append_wrapped(out, "varied:  ", "%s", text_get(&result->variations.summary));
    if (!result->searched)
        brief_append_lines(&result->warnings, "warning: ", out);
    for (size_t i = 0; i < json_array_size(warnings); i++)
        terminal_append_wrapped(out, "warning: ", "%s (first in seed %" PRIu64 ")",
                                string_of(json_array_get(warnings, i), "text"),
                                number_of(json_array_get(warnings, i), "seed"));
}

void brief_append_fault_counts(const struct run_result *result, struct text *out)
{
    const char *kind, *separator = "";
    const json_t *count;
    text_append(out, "faults:  ");
    json_object_foreach(result->faults, kind, count)
    {
        text_append(out, "%s%lld %s", separator, json_integer_value(count), kind);
        separator = ", ";
    }
    text_append(out, "%s\n", *separator ? "" : "none");
}

static bool was_shrunk(const struct run_result *result)
{
    return json_is_true(json_object_get(result->shrunk, "reproduced"));
}

static void append_shrunk(const json_t *shrunk, struct text *out)
{
    const json_t *timeline = json_object_get(shrunk, "timeline");
    uint64_t before = number_of(json_object_get(shrunk, "before"), "faults");
    terminal_append_wrapped(
        out, "shrunk:  ", "'%s' still fails with %" PRIu64 " of %" PRIu64 " fault%s",
        string_of(shrunk, "expectation"), number_of(json_object_get(shrunk, "after"), "faults"),
        before, before == 1 ? "" : "s");
    for (size_t i = 0; i < json_array_size(timeline); i++)
        terminal_append_wrapped(out, "  - ", "%s", json_string_value(json_array_get(timeline, i)));
}

static const char *directory_of(const struct run_result *result)
{
    return text_get(result->variations.failures ? &result->variations.directory
                                                : &result->directory);
}

void brief_append_result(const struct run_result *result, const struct text *notes,
                         struct text *out)
{
    enum verdict_outcome outcome = verdict_of_run(result);
    const char *time = result->is_virtual ? ", virtual time"
                       : result->is_model ? ", simulated"
                                          : "";
    if (!result->searched || outcome == VERDICT_PASS)
        append_expectations(result, VERDICT_PASS, out);
    append_remarks(result, out);
    if (outcome != VERDICT_PASS) {
        brief_append_lines(&result->client_output, "", out);
        append_problems(result, out);
    }
    text_append(out, "\n");
    if (was_shrunk(result))
        append_shrunk(result->shrunk, out);
    else if (result->shrunk)
        text_append(out,
                    "not shrunk: the failure did not occur again; --verbose has the details\n");
    terminal_append_wrapped(out, "verdict: ", "%s (seed %" PRIu64 ", %" PRIu64 " operation%s%s)",
                            verdict_outcome_name(outcome), result->seed, result->operations,
                            result->operations == 1 ? "" : "s", time);
    brief_append_lines(notes, "", out);
    if (*string_of(result->searched, "page"))
        plain_append_line(out, "summary: %s", string_of(result->searched, "page"));
    if (result->directory.length && (!result->has_page || !terminal_is_interactive(stdout)))
        plain_append_line(out, "files:   %s", directory_of(result));
    if (result->has_page)
        plain_append_line(out, "page:    %s/report.html", directory_of(result));
}

void brief_append_next(const struct run_result *result, const struct report *report, bool is_shrunk,
                       struct text *out)
{
    enum verdict_outcome outcome = verdict_of_run(result);
    const char *directory = directory_of(result);
    bool can_shrink = outcome == VERDICT_FAIL && json_object_size(result->faults) > 0 &&
                      !result->shrunk && !is_shrunk;
    bool can_debug = outcome == VERDICT_FAIL && result->is_virtual && result->record;
    struct text command = {0};
    if (was_shrunk(result)) {
        text_append(&command, "%s", string_of(result->shrunk, "again"));
    } else if (*directory && (can_shrink || can_debug)) {
        text_append(&command, "sever %s %s",
                    can_debug && (result->crashes || !can_shrink) ? "debug" : "shrink",
                    *directory == '-' ? "./" : "");
        report_append_shell_word(&command, directory);
    } else if (can_shrink && result->is_model && report) {
        report_append_shrinking_command(report, &command);
    }
    /* The reader of a log may not have the run's directory. */
    if (outcome != VERDICT_PASS && result->again.length &&
        (!command.length || !terminal_is_interactive(stdout)))
        plain_append_line(out, "again:   %s", text_get(&result->again));
    if (command.length)
        plain_append_line(out, "next:    %s", text_get(&command));
    text_free(&command);
}

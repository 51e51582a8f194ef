/* Assembles the HTML report with its style and script, and writes its heading and verdicts. */
#include "chaos/report/html/html.h"

#include <string.h>

#include "chaos/report/html/data.h"
#include "chaos/report/html/summary.h"

static const char html_style[] = {
#embed "web/chaos/web/report/main.css" suffix(, 0)
};
static const char html_script[] = {
#embed "web/chaos/web/report/main.js" suffix(, 0)
};

static size_t count_verdict(const struct html_report *html, const char *verdict,
                            const json_t **first)
{
    const json_t *expectation;
    size_t i, count = 0;
    json_array_foreach(json_object_get(html->verdict, "expectations"), i, expectation)
    {
        if (strcmp(json_text_at(expectation, "verdict"), verdict) == 0 && count++ == 0)
            *first = expectation;
    }
    return count;
}

static const char *short_summary(const json_t *expectation)
{
    const char *headline = json_text_at(expectation, "headline");
    return *headline ? headline : json_text_at(expectation, "summary");
}

/* Appends a summary such as "2 of 3 expectations failed. First: linearizable: no order." */
static void append_first_with(const struct html_report *html, const char *verdict, const char *what)
{
    const json_t *first = NULL;
    size_t count = count_verdict(html, verdict, &first);
    if (count == 0)
        return;
    text_append(html->out, "%zu of %zu expectations %s%s: ", count,
                json_array_size(json_object_get(html->verdict, "expectations")), what,
                count > 1 ? ". First" : "");
    html_append_text(html->out, json_text_at(first, "expectation"));
    html_append_between(html->out, ": ", short_summary(first), ".");
}

/* Appends the run error, or else the first step that failed or had no effect. */
static void append_run_error(const struct html_report *html, struct text *out)
{
    const json_t *step;
    size_t i;
    text_append(out, "%s", json_text_at(html->verdict, "obstacle"));
    json_array_foreach(json_object_get(html->journal, "timeline"), i, step)
    {
        if (out->length == 0 && strcmp(json_text_at(step, "proof"), "unproved") == 0 &&
            !json_is_true(json_object_get(step, "tolerated")))
            text_append(out, "'%s' %s: %s", json_text_at(step, "step"),
                        html_step_can_fail(step) ? "failed" : "had no effect",
                        json_text_at(step, "evidence"));
    }
}

static void append_lesson(const struct html_report *html)
{
    const json_t *lesson = json_object_get(html->journal, "lesson");
    if (!lesson)
        return;
    html_append_between(html->out, "<p class=\"lesson\"><b>", json_text_at(lesson, "question"),
                        "</b><br>");
    html_append_text(html->out, json_text_at(lesson, "answer"));
    if (strcmp(json_text_at(html->verdict, "verdict"), "fail") == 0)
        text_append(html->out, "<br>This lesson is meant to fail.");
    text_append(html->out, "</p>\n");
}

void html_append_verdict(const struct html_report *html)
{
    const char *verdict = json_text_at(html->verdict, "verdict");
    bool pass = strcmp(verdict, "pass") == 0, fail = strcmp(verdict, "fail") == 0;
    bool unknown = strcmp(verdict, "unknown") == 0;
    struct text run_error = {0};
    text_append(html->out, "<p class=\"verdict %s\"><b>%s</b>: ",
                pass   ? "pass"
                : fail ? "fail"
                       : "open",
                pass      ? "Pass"
                : fail    ? "Fail"
                : unknown ? "Unknown"
                          : "Could not run");
    if (pass)
        text_append(html->out, "all expectations passed.");
    if (fail || unknown)
        append_first_with(html, verdict, fail ? "failed" : "could not be checked");
    append_run_error(html, &run_error);
    if (fail && run_error.length)
        text_append(html->out, " The run also had an error: ");
    html_append_text(html->out, text_get(&run_error));
    text_append(html->out, "%s", fail && run_error.length ? "." : "");
    if (json_is_true(json_object_get(html->verdict, "simulated")))
        text_append(html->out, " This run was simulated.");
    if (json_object_get(html->verdict, "virtual"))
        text_append(
            html->out,
            " This run used virtual time, which hides data races, overload and real latencies.");
    text_free(&run_error);
    text_append(html->out, "</p>\n");
}

static const char *describe_history(const json_t *verdict)
{
    if (json_is_true(json_object_get(verdict, "as_recorded")))
        return "identical to the recorded run";
    return json_is_true(json_object_get(verdict, "repeatable"))
               ? "identical in two runs, so the failure is repeatable"
               : NULL;
}

static void append_remarks(const struct html_report *html)
{
    const json_t *warnings = json_object_get(html->verdict, "warnings");
    const char *history = describe_history(html->verdict);
    if (history)
        html_append_between(html->out, "<p>The history is ", history, ".</p>\n");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        html_append_between(
            html->out, "<p><b>Warning</b>: ", json_text(json_array_get(warnings, i)), "</p>\n");
}

/* The command may wrap between words only, so that "--seed" stays together. */
void html_append_command(struct text *out, const char *command)
{
    text_append(out, "<p>To reproduce: <code>");
    while (*command) {
        size_t length = strcspn(command, " ");
        text_append(out, "<span>");
        html_append_bytes(out, command, length);
        text_append(out, "</span>%s", command[length] ? " " : "");
        command += length + (command[length] == ' ');
    }
    text_append(out, "</code></p>\n");
}

static void append_suspected_faults(const struct html_report *html)
{
    const json_t *faults = html_find_failure(html).faults, *fault;
    size_t i;
    json_array_foreach(faults, i, fault)
    {
        html_append_between(html->out,
                            i ? "; or " : "<p class=\"blame fail\"><b>Suspected fault</b>: ",
                            json_text_at(fault, "fault"), "");
        text_append(html->out, ", at %.2f s%s", html_seconds(fault, "time_ns"),
                    i + 1 == json_array_size(faults) ? ".</p>\n" : "");
    }
}

/* The verdict has already named the first failure. */
static void append_other_failures(const struct html_report *html)
{
    const json_t *expectation;
    size_t i, count = 0;
    json_array_foreach(json_object_get(html->verdict, "expectations"), i, expectation)
    {
        if (!html_has_failed(expectation) || count++ == 0)
            continue;
        html_append_between(html->out, "<p class=\"further fail\"><b>",
                            json_text_at(expectation, "expectation"), "</b>: ");
        html_append_between(html->out, "", short_summary(expectation), "</p>\n");
    }
}

static void append_variations(const struct html_report *html)
{
    const json_t *variations = json_object_get(html->verdict, "variations");
    const char *name = strrchr(json_text_at(variations, "directory"), '/');
    if (!*json_text_at(variations, "summary"))
        return;
    html_append_between(html->out, "<p>This page shows the first run. Among its variations, ",
                        json_text_at(variations, "summary"), ".");
    if (name)
        html_append_between(html->out, " <a href=\".", name,
                            "/report.html\">Open that variation.</a>");
    text_append(html->out, "</p>\n");
}

static void append_rows(const struct html_report *html, const char *verdict, const char *mark)
{
    const json_t *expectation;
    size_t i;
    json_array_foreach(json_object_get(html->verdict, "expectations"), i, expectation)
    {
        if (strcmp(json_text_at(expectation, "verdict"), verdict) != 0)
            continue;
        text_append(html->out, "<tr><td>%s</td><td><b>", mark);
        html_append_text(html->out, json_text_at(expectation, "expectation"));
        html_append_between(html->out, "</b><br>", short_summary(expectation), "");
        if (*json_text_at(expectation, "headline"))
            html_append_between(html->out, "<details><summary>How this was counted</summary>",
                                json_text_at(expectation, "summary"), "</details>");
        if (json_text_at(expectation, "log")[0])
            html_append_between(html->out, "<pre class=\"text\">", json_text_at(expectation, "log"),
                                "</pre>");
        text_append(html->out, "</td></tr>\n");
    }
}

static void append_expectations(const struct html_report *html)
{
    text_append(html->out, "<h2>Expectations</h2>\n<table class=\"expectations\">\n");
    append_rows(html, "fail", "&#10007;&#160;failed");
    append_rows(html, "unknown", "? unknown");
    append_rows(html, "", "not checked");
    append_rows(html, "pass", "&#10003;&#160;passed");
    text_append(html->out, "</table>\n");
    if (html_has_failed(html->verdict))
        append_remarks(html);
    html_append_command(html->out, json_text_at(html->verdict, "again"));
}

static void append_event_log(const struct html_report *html)
{
    if (!html->span_count && !json_array_size(json_object_get(html->journal, "timeline")) &&
        !json_array_size(json_object_get(html->journal, "exits")))
        return;
    text_append(html->out, "<section class=\"long\"><h2>What happened</h2>\n");
    html_append_stages(html);
    html_append_events(html);
    text_append(html->out, "</section>\n");
}

void html_begin_page(struct text *out, const char *verdict, const char *name)
{
    html_append_between(out,
                        "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
                        "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
                        "<title>",
                        verdict, ": ");
    html_append_text(out, name);
    text_append(out, "</title>\n<style>\n%s</style></head>\n<body>\n<h1>", html_style);
    html_append_between(out, "", name, "</h1>\n");
}

int html_write(const struct html_run *run, const struct html_log *logs, size_t log_count,
               struct text *out, struct error *error)
{
    struct html_report html = {.out = out};
    int code = html_read(&html, run, error);
    if (code == 0) {
        html_begin_page(out, json_text_at(html.verdict, "verdict"),
                        json_text_at(json_object_get(run->journal, "experiment"), "name"));
        html_append_verdict(&html);
        append_other_failures(&html);
        append_suspected_faults(&html);
        append_variations(&html);
        if (!html_has_failed(html.verdict)) /* A failure needs the first screen for its evidence. */
            append_remarks(&html);
        if (json_object_get(html.verdict, "searched"))
            text_append(out, "<a href=\"index.html\">See all seeds of this search.</a>\n");
        append_lesson(&html);
        html_append_timeline(&html);
        html_append_proof(&html);
        html_append_shrunk(out, json_object_get(html.verdict, "shrunk"));
        html_append_guilty_loss(&html);
        append_expectations(&html);
        html_append_charts(&html);
        html_append_lanes(&html);
        append_event_log(&html);
        html_append_other_losses(&html);
        html_append_logs(&html, logs, log_count);
        text_append(out, "<script>\n%s</script>\n</body></html>\n", html_script);
    }
    html_free(&html);
    return code;
}

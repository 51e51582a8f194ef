#include "chaos/report/html/html.h"

#include <stdio.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/embed.h"

EMBED_FILE(html_style, WEB_DIR "/chaos/web/report/main.css");
EMBED_FILE(html_script, WEB_DIR "/chaos/web/report/main.js");

static size_t count_verdict(const struct page *page, const char *verdict, const json_t **first)
{
    const json_t *expectation;
    size_t i, count = 0;
    json_array_foreach(json_object_get(page->verdict, "expectations"), i, expectation)
    {
        if (strcmp(html_string(expectation, "verdict"), verdict) == 0 && count++ == 0)
            *first = expectation;
    }
    return count;
}

/* "2 of 3 expectations failed. First: linearizable: no order." */
static void append_judged(const struct page *page, const char *verdict, const char *what)
{
    const json_t *first = NULL;
    size_t count = count_verdict(page, verdict, &first);
    if (count == 0)
        return;
    text_append(page->out, "%zu of %zu expectations %s%s: ", count,
                json_array_size(json_object_get(page->verdict, "expectations")), what,
                count > 1 ? ". First" : "");
    html_append_text(page->out, html_string(first, "expectation"));
    text_append(page->out, ": ");
    html_append_text(page->out, html_string(first, "summary"));
    text_append(page->out, ".");
}

/* What stood in the way, or else the first fault that did nothing. */
static void append_run_error(const struct page *page, struct text *out)
{
    const json_t *step;
    size_t i;
    text_append(out, "%s", html_string(page->verdict, "obstacle"));
    json_array_foreach(json_object_get(page->journal, "timeline"), i, step)
    {
        if (out->length == 0 && strcmp(html_string(step, "proof"), "unproved") == 0)
            text_append(out, "'%s' had no effect: %s", html_string(step, "step"),
                        html_string(step, "evidence"));
    }
}

static void append_lesson(const struct page *page)
{
    const json_t *lesson = json_object_get(page->journal, "lesson");
    if (!lesson)
        return;
    text_append(page->out, "<p class=\"lesson\"><b>");
    html_append_text(page->out, html_string(lesson, "question"));
    text_append(page->out, "</b><br>");
    html_append_text(page->out, html_string(lesson, "answer"));
    if (strcmp(html_string(page->verdict, "verdict"), "fail") == 0)
        text_append(page->out, "<br>This lesson is meant to fail.");
    text_append(page->out, "</p>\n");
}

/* The verdict in a sentence. */
static void append_verdict(const struct page *page)
{
    const char *verdict = html_string(page->verdict, "verdict");
    bool pass = strcmp(verdict, "pass") == 0, fail = strcmp(verdict, "fail") == 0;
    bool unknown = strcmp(verdict, "unknown") == 0;
    struct text run_error = {0};
    text_append(page->out, "<p class=\"verdict %s\"><b>%s</b>: ",
                pass   ? "pass"
                : fail ? "fail"
                       : "open",
                pass      ? "Pass"
                : fail    ? "Fail"
                : unknown ? "Unknown"
                          : "Could not run");
    if (pass)
        text_append(page->out, "all expectations passed.");
    if (fail || unknown)
        append_judged(page, verdict, fail ? "failed" : "could not be checked");
    append_run_error(page, &run_error);
    if (fail && run_error.length)
        text_append(page->out, " The run also had an error: ");
    html_append_text(page->out, text_get(&run_error));
    if (json_is_true(json_object_get(page->verdict, "simulated")))
        text_append(page->out, " This run was simulated.");
    text_free(&run_error);
    text_append(page->out, "</p>\n");
}

/* Broken into lines between words only: "--seed" is one. */
static void append_command(const struct page *page, const char *command)
{
    text_append(page->out, "<p>To reproduce: <code>");
    while (*command) {
        size_t length = strcspn(command, " ");
        text_append(page->out, "<span>");
        html_append_bytes(page->out, command, length);
        text_append(page->out, "</span>%s", command[length] ? " " : "");
        command += length + (command[length] == ' ');
    }
    text_append(page->out, "</code></p>\n");
}

static void append_expectations(const struct page *page)
{
    static const char *const marks[][2] = {{"pass", "&#10003;&#160;passed"},
                                           {"fail", "&#10007;&#160;failed"},
                                           {"unknown", "? unknown"}};
    const json_t *expectation;
    size_t i;
    text_append(page->out, "<table>\n");
    json_array_foreach(json_object_get(page->verdict, "expectations"), i, expectation)
    {
        const char *verdict = html_string(expectation, "verdict"), *mark = "not checked";
        for (size_t k = 0; k < sizeof(marks) / sizeof(marks[0]); k++)
            mark = strcmp(marks[k][0], verdict) == 0 ? marks[k][1] : mark;
        text_append(page->out, "<tr><td>%s</td><td><b>", mark);
        html_append_text(page->out, html_string(expectation, "expectation"));
        text_append(page->out, "</b><br>");
        html_append_text(page->out, html_string(expectation, "summary"));
        text_append(page->out, "</td></tr>\n");
    }
    text_append(page->out, "</table>\n");
    append_command(page, html_string(page->verdict, "again"));
}

static void append_event_log(const struct page *page)
{
    if (!page->span_count && !json_array_size(json_object_get(page->journal, "timeline")) &&
        !json_array_size(json_object_get(page->journal, "exits")))
        return;
    text_append(page->out, "<section><h2>What happened</h2>\n");
    html_append_stages(page);
    html_append_events(page);
    text_append(page->out, "</section>\n");
}

static void append_head(const struct page *page, const char *name)
{
    struct text *out = page->out;
    text_append(out, "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
                     "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
                     "<title>");
    html_append_text(out, html_string(page->verdict, "verdict"));
    text_append(out, ": ");
    html_append_text(out, name);
    text_append(out, "</title>\n<style>\n%s</style></head>\n<body>\n<h1>", html_style);
    html_append_text(out, name);
    text_append(out, "</h1>\n");
}

int html_write(const json_t *journal, const char *history, size_t length,
               const struct html_log *logs, size_t log_count, struct text *out, struct error *error)
{
    struct page page = {.journal = journal, .out = out};
    bool too_long = length > HTML_HISTORY_MAX_BYTES;
    int code = html_read(&page, history, too_long ? 0 : length, error);
    if (code == 0) {
        append_head(&page, html_string(json_object_get(journal, "experiment"), "name"));
        append_verdict(&page);
        append_lesson(&page);
        append_expectations(&page);
        if (too_long)
            text_append(out,
                        "<p>Operations and charts are omitted because history.jsonl is larger than "
                        "%d MiB.</p>\n",
                        HTML_HISTORY_MAX_BYTES >> 20);
        html_append_proof(&page);
        html_append_charts(&page);
        html_append_lanes(&page);
        append_event_log(&page);
        html_append_logs(&page, logs, log_count);
        text_append(out, "<script>\n%s</script>\n</body></html>\n", html_script);
    }
    html_free(&page);
    return code;
}

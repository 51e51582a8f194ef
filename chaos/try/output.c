/* Prints the map, the table, the findings and the summary. */
#include "chaos/try/output.h"

#include "chaos/terminal/terminal.h"
#include "chaos/try/map_words.h"
#include "proxy/base/plain.h"

static void print(struct text *lines)
{
    if (terminal_is_interactive(stderr))
        terminal_show_status(stderr, "");
    terminal_write(stdout, text_get(lines));
    fflush(stdout);
    text_free(lines);
}

void output_print_map(struct trial *trial)
{
    struct text lines = {0}, notes = {0};
    bool is_wanted = !trial->has_shown_map && !trial->options.json;
    trial->has_shown_map = true;
    if (!is_wanted)
        return;
    map_words_append_groups(&trial->facts, &lines);
    map_words_append_notes(&trial->facts, &notes);
    for (char *rest = notes.data; rest && *rest;)
        terminal_append_wrapped(&lines, "", "%s", strsep(&rest, "\n"));
    text_append(&lines, "\n");
    text_free(&notes);
    print(&lines);
}

static void print_row(struct trial *trial, struct try_row *row)
{
    struct text lines = {0};
    bool has_headings = false;
    if ((row->is_printed && !row->is_outdated) || trial->options.json)
        return;
    for (size_t i = 0; i < trial->row_count; i++)
        has_headings |= trial->rows[i].is_printed;
    if (!has_headings)
        grid_append_row(trial, NULL, &lines);
    if (row->is_outdated)
        text_append(&lines, "(A later check has changed the result of this row:)\n");
    grid_append_row(trial, row, &lines);
    row->is_printed = true;
    row->is_outdated = false;
    trial->progress.output_ns = monotonic_now_ns();
    print(&lines);
}

void output_print_rows(struct trial *trial)
{
    if (!trial->has_shown_map)
        return;
    for (size_t i = 0; i < trial->row_count && !row_is_open(&trial->rows[i]); i++)
        print_row(trial, &trial->rows[i]);
}

void output_print_last_rows(struct trial *trial)
{
    output_print_map(trial);
    if (!trial->error.length)
        output_print_rows(trial);
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].run && trial->rows[i].state != TRY_PENDING)
            print_row(trial, &trial->rows[i]);
}

/* ---- after the table ------------------------------------------------------------------------- */

static void append_finding(const struct trial *trial, const struct try_finding *finding,
                           struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text headline = {};
    finding_words_append_headline(trial, finding, &headline);
    finding_words_append_extent(trial, finding, &headline);
    terminal_append_wrapped(out, "FAIL  ", "%s", text_get(&headline));
    finding_text_append(trial, finding, out);
    text_append(out, "\n");
}

static void append_answer(const char *topic, const char *answer, struct text *out)
{
    enum { LABEL_WIDTH = 14 };
    [[gnu::cleanup(text_free)]] struct text label = {};
    text_append(&label, "  %s:", topic);
    text_append(&label, "%*s", (int)(LABEL_WIDTH - label.length), "");
    terminal_append_wrapped(out, text_get(&label), "%s", answer);
}

static void append_headline(const struct trial *trial, const struct try_finding *finding,
                            struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text line = {};
    finding_words_append_headline(trial, finding, &line);
    text_append(&line, " ('");
    words_append_name(trial, finding->example, &line);
    text_append(&line, "').");
    append_answer("found", text_get(&line), out);
}

/* A command is never wrapped, so that it can be copied. */
static void append_next_step(const struct trial *trial, struct text *out)
{
    static const char label[] = "next:    ";
    [[gnu::cleanup(text_free)]] struct text advice = {}, command = {};
    summary_append_next_step(trial, &advice, &command);
    bool fits = sizeof(label) + advice.length + command.length < terminal_width();
    if (advice.length && command.length && !fits) {
        terminal_append_wrapped(out, label, "%s", text_get(&advice));
        plain_append_line(out, "%*s%s", (int)strlen(label), "", text_get(&command));
    } else if (advice.length || command.length) {
        plain_append_line(out, "%s%s%s%s", label, text_get(&advice),
                          advice.length && command.length ? " " : "", text_get(&command));
    }
}

void output_append_ending(const struct trial *trial, struct text *out)
{
    [[gnu::cleanup(symptoms_free)]] struct try_findings findings = symptoms_group(trial);
    const char *warning;
    const json_t *unused;
    if (summary_is_possible(trial))
        text_append(out, "\n");
    for (size_t i = 0; i < findings.count; i++)
        append_finding(trial, &findings.items[i], out);
    json_object_foreach(trial->warnings, warning, unused)
    {
        terminal_append_wrapped(out, "warning: ", "%s", warning);
    }
    if (!summary_is_possible(trial))
        return;
    text_append(out, "%s", json_object_size(trial->warnings) ? "\n" : "");
    [[gnu::cleanup(text_free)]] struct text verdict = {};
    summary_append_verdict(trial, &verdict);
    terminal_append_wrapped(out, "", "%s", text_get(&verdict));
    for (size_t i = 0; i < findings.count; i++)
        append_headline(trial, &findings.items[i], out);
    summary_append(trial, append_answer, out);
    plain_append_line(out, "page:    %s/report.html", trial->directory);
    virtual_append_advice(trial, out);
    append_next_step(trial, out);
}

enum verdict_outcome try_conclude(struct trial *trial)
{
    struct error error = {0};
    struct text lines = {0};
    if (trial->directory_fd >= 0 && reports_write(trial, &error) < 0 && !trial->error.length)
        try_set_error(trial, &error);
    if (trial->options.json)
        reports_append_json(trial, &lines);
    else
        output_append_ending(trial, &lines);
    print(&lines);
    if (trial->error.length)
        terminal_print_message(text_get(&trial->error));
    return terminal_end_output(rows_decide(trial));
}

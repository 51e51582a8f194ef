/* Prints the table, the progress and the findings. */
#include <inttypes.h>

#include "chaos/terminal/terminal.h"
#include "chaos/try/internal.h"
#include "chaos/try/map_words.h"
#include "proxy/base/plain.h"

enum { TABLE_WIDTH = 100, FURTHER_COLUMN_WIDTH = 15 };
#define LOG_INTERVAL_NS (20 * NS_PER_S)

static const size_t column_starts[COLUMN_FIRST_CHECK + 1] = {0, 25, 44, 76, 87};

/* Options may add columns after the first check's, which make the table wider. */
static size_t find_start(const struct trial *trial, enum try_column column)
{
    if (column <= COLUMN_FIRST_CHECK)
        return column_starts[column];
    bool follows_column = *words_heading(trial, column - 1);
    return find_start(trial, column - 1) + (follows_column ? FURTHER_COLUMN_WIDTH : 0);
}

static void print(struct text *lines)
{
    if (terminal_is_interactive(stderr))
        terminal_show_status(stderr, "");
    terminal_write(stdout, text_get(lines));
    fflush(stdout);
    text_free(lines);
}

/* Moves from the column *used to `start`, on a new line if it has been passed. */
static void move_to(size_t start, size_t *used, struct text *out)
{
    if (*used > 0 && *used >= start) {
        text_append(out, "\n");
        *used = 0;
    }
    text_append(out, "%*s", (int)(start - *used), "");
    *used = start;
}

/* Ends the row's last line. */
static void append_remark(const struct trial *trial, const struct try_row *row, size_t used,
                          struct text *out)
{
    struct text remark = {0};
    words_append_remark(trial, row, &remark);
    char *plain = plain_copy(text_get(&remark), PLAIN_LINES);
    if (remark.length) {
        move_to(column_starts[COLUMN_OTHERS], &used, out);
        text_append_wrapped(out, plain, used, TABLE_WIDTH);
    } else {
        text_append(out, "\n");
    }
    free(plain);
    text_free(&remark);
}

/* A long cell moves the others to the right. On a terminal, they move to the next line instead. */
static void append_row(const struct trial *trial, const struct try_row *row, bool wraps,
                       struct text *out)
{
    size_t used = 0;
    for (enum try_column column = 0; column < COLUMNS; column++) {
        struct text cell = {0};
        if (row)
            words_append_cell(trial, row, column, &cell);
        else
            text_append(&cell, "%s", words_heading(trial, column));
        if (cell.length) {
            size_t start = find_start(trial, column);
            size_t width = column > COLUMN_FIRST_CHECK ? start + FURTHER_COLUMN_WIDTH : TABLE_WIDTH;
            bool overflows = !wraps && used > 0 && used >= start;
            move_to(overflows ? used + 2 : start, &used, out);
            if (wraps) {
                text_append_wrapped(out, cell.data, used, width);
                out->data[--out->length] = '\0'; /* The line goes on. */
            } else {
                text_append(out, "%s", cell.data);
            }
            used += cell.length;
        }
        text_free(&cell);
    }
    if (row)
        append_remark(trial, row, used, out);
    else
        text_append(out, "\n");
}

void output_append_row(const struct trial *trial, const struct try_row *row, struct text *out)
{
    append_row(trial, row, false, out);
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
    bool has_headings = false, wraps = terminal_is_interactive(stdout);
    if ((row->is_printed && !row->is_outdated) || trial->options.json)
        return;
    for (size_t i = 0; i < trial->row_count; i++)
        has_headings |= trial->rows[i].is_printed;
    if (!has_headings)
        append_row(trial, NULL, wraps, &lines);
    if (row->is_outdated)
        text_append(&lines, "(A later check has changed the result of this row:)\n");
    append_row(trial, row, wraps, &lines);
    row->is_printed = true;
    row->is_outdated = false;
    trial->progress_ns = monotonic_now_ns();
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

void output_hurry_progress(struct trial *trial)
{
    if (!terminal_is_interactive(stderr))
        trial->progress_ns = monotonic_now_ns() - LOG_INTERVAL_NS;
}

void try_show_progress(struct trial *trial, const char *what)
{
    uint64_t waited_ns = monotonic_now_ns() - trial->progress_ns;
    struct text line = {0};
    if (terminal_is_interactive(stderr)) {
        text_append(&line, "%s (%" PRIu64 " s)", what, waited_ns / NS_PER_S);
        terminal_show_status(stderr, text_get(&line));
    } else if (waited_ns >= LOG_INTERVAL_NS && !trial->options.json) {
        terminal_print_line(stderr, "  (%s)", what);
        trial->progress_ns = monotonic_now_ns();
    }
    text_free(&line);
}

/* Two crashes, or two faults of different services, may well have different causes. */
static const struct try_row *find_alike(const struct trial *trial, const struct try_row *row)
{
    if (row->findings[FINDING_CRASH].length || plan_is_application(&trial->facts))
        return NULL;
    for (const struct try_row *earlier = trial->rows; earlier < row; earlier++) {
        bool is_alike = plan_are_alike(earlier->fault, row->fault) &&
                        earlier->tally.has_split_brain == row->tally.has_split_brain;
        is_alike &=
            plan_hit_same_groups(&trial->facts, text_get(&earlier->target), text_get(&row->target));
        for (size_t i = 0; i < FINDING_CLASSES; i++)
            is_alike &= !earlier->findings[i].length == !row->findings[i].length;
        if (is_alike)
            return earlier;
    }
    return NULL;
}

static void append_evidence_line(const char *line, bool is_item, struct text *out)
{
    terminal_append_wrapped(out, is_item ? "  - " : "  ", "%s", line);
}

static void append_findings(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct try_row *alike = find_alike(trial, row);
    struct text findings = {0}, name = {0};
    if (alike) {
        text_append(&findings, "This is like '");
        words_append_name(trial, alike, &findings);
        text_append(&findings, "'. The page has its details.\n");
    } else {
        words_append_findings(row, &findings);
    }
    words_append_name(trial, row, &name);
    plain_append_line(out, "FAIL     %s", text_get(&name));
    text_free(&name);
    for (const char *line = text_get(&findings), *end; (end = strchr(line, '\n')); line = end + 1)
        terminal_append_wrapped(out, "  ", "%.*s", (int)(end - line), line);
    if (!alike)
        evidence_append(row, append_evidence_line, out);
    plain_append_line(out, "  again: %s", text_get(&row->again));
    text_append(out, "\n");
    text_free(&findings);
}

static size_t count_verdicts(const struct trial *trial)
{
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        count += row->episode.was_played && (row->state == TRY_PASS || row->state == TRY_FAIL);
    }
    return count;
}

void output_append_verdict(const struct trial *trial, struct text *out)
{
    enum verdict_outcome outcome = rows_decide(trial);
    text_append(out, "\nverdict: %s", verdict_outcome_name(outcome));
    if (trial->is_interrupted && trial->search.totals)
        text_append(out, " (interrupted after the table and %" PRIu64 " of the search's seeds)",
                    number_of(trial->search.totals, "seeds"));
    else if (trial->is_interrupted)
        text_append(out, " (interrupted after %zu of %zu rows)", count_verdicts(trial),
                    trial->row_count);
    else if (trial->writes_checked)
        text_append(out, " (%" PRIu64 " %s checked)", trial->writes_checked,
                    checks_find_words(&trial->facts)->checked);
    if (outcome == VERDICT_PASS && trial->writes_checked && trial->writes_checked < TRY_WRITES_MIN)
        text_append(out, ", but so few %s can miss a rare %s",
                    checks_find_words(&trial->facts)->checked,
                    checks_find_load(&trial->facts)->words ? "mistake" : "loss");
    behaviour_append_counts(trial, out);
    text_append(out, "\n");
}

static void append_next_step(const struct trial *trial, struct text *out)
{
    if (trial->has_saved) {
        text_append(out, "next:    sever test ");
        report_append_shell_word(out, trial->options.save);
        text_append(out, "\n");
    } else if (trial->options.save) {
        text_append(out, "No test was saved, because no fault has had a verdict.\n");
    } else if (count_verdicts(trial)) {
        text_append(out, "next:    To keep these faults as tests for CI, add --save DIRECTORY.\n");
    }
}

/* The messages of a run suggest keys of an experiment, but the user may have written none.
 * A longer wait does not help if a crash or an error explains an outage. */
static void append_settings_hint(const struct trial *trial, struct text *out)
{
    struct text path = {0};
    bool may_need_settings = false, may_need_time = false;
    for (size_t i = 0; i < trial->row_count; i++) {
        const struct try_row *row = &trial->rows[i];
        bool has_cause = row->findings[FINDING_CRASH].length || row->story.has_errors;
        may_need_settings |= (row->state == TRY_UNKNOWN && !row->suspicion.is_unconfirmed) ||
                             row->state == TRY_CANNOT_RUN;
        may_need_time |= row->findings[FINDING_OUTAGE].length && !has_cause;
    }
    if (!may_need_settings && !may_need_time)
        return;
    if (may_need_time)
        text_append(out, "If the cluster only needs more time, set 'audit: {within: DURATION}'.\n");
    text_append(&path, "%s/run-1.yaml", trial->directory);
    text_append(out, "To set a key of 'audit' or 'cluster', edit the experiment that Sever wrote, "
                     "and try that:\n  sever try ");
    report_append_shell_word(out, text_get(&path));
    text_append(out, "\n\n");
    text_free(&path);
}

static void append_confirmation_hint(const struct trial *trial, struct text *out)
{
    const struct try_row *row = trial->rows, *end = row + trial->row_count;
    while (row < end && !row->suspicion.is_unconfirmed)
        row++;
    if (row == end)
        return;
    terminal_append_wrapped(out, "",
                            "Sever confirms each kind of finding once. To confirm another row, add "
                            "--only '%s'. --save confirms all of them.",
                            text_get(&row->name));
    text_append(out, "\n");
}

static void append_ending(const struct trial *trial, struct text *out)
{
    struct text conclusion = {0};
    const char *warning;
    const json_t *unused;
    bool has_table = !trial->error.length || (trial->is_interrupted && count_verdicts(trial));
    if (has_table)
        text_append(out, "\n");
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].state == TRY_FAIL)
            append_findings(trial, &trial->rows[i], out);
    append_confirmation_hint(trial, out);
    append_settings_hint(trial, out);
    json_object_foreach(trial->warnings, warning, unused)
    {
        terminal_append_wrapped(out, "warning: ", "%s", warning);
    }
    if (!has_table)
        return;
    words_append_conclusion(trial, &conclusion);
    terminal_append_wrapped(out, "", "%s", text_get(&conclusion));
    output_append_verdict(trial, out);
    plain_append_line(out, "page:    %s/report.html", trial->directory);
    virtual_append_advice(trial, out);
    append_next_step(trial, out);
    text_free(&conclusion);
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
        append_ending(trial, &lines);
    print(&lines);
    if (trial->error.length)
        terminal_print_message(text_get(&trial->error));
    return terminal_end_output(rows_decide(trial));
}

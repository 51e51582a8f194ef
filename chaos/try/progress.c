/* Shows the rows that the table cannot print yet, because it has a fixed order.
 *
 * A terminal gets all of them below the table, each with its result or with what it waits for. A
 * log gets a line now and then, and one for each row that has ended long before its turn, or
 * whose finding is being confirmed. */
#include <inttypes.h>

#include "chaos/terminal/terminal.h"
#include "chaos/try/internal.h"

#define EARLY_NS (5 * NS_PER_S)
enum { NAME_WIDTH = 24, LOGGED_RUNS_MAX = 3 };

struct progress {
    struct trial *trial;
    const struct scheduler *scheduler;
    const struct progress_run *runs;
    size_t run_count;
};

static void append_activity(const struct progress_run *run, struct text *out)
{
    text_append(out, "%s%s%s", run->status->activity, *run->status->response ? "; " : "",
                run->status->response);
}

static void append_wait(const struct progress *self, const struct try_row *row, struct text *out)
{
    const struct scheduler_row *task = row->task ? &self->scheduler->rows[row->task - 1] : NULL;
    for (const struct progress_run *run = self->runs; run < self->runs + self->run_count; run++) {
        if (run->row != row)
            continue;
        text_append(out, "%s", row->suspicion.is_news ? "confirming a possible finding: " : "");
        append_activity(run, out);
        return;
    }
    if (!task || (task->state == SCHEDULER_WAITING && task->admission.state == ADMISSION_BLOCKED)) {
        text_append(out, "waiting for the results of other rows");
    } else if (task->is_to_be_alone) {
        text_append(out, "waiting to run alone, because the machine was busy");
    } else if (task->state == SCHEDULER_WAITING) {
        text_append(out, "waiting for a cluster");
    } else {
        size_t present = scheduler_find_present_row(self->scheduler, task->cluster);
        text_append(out, "waiting for '");
        words_append_name(self->trial, tasks_find_row(self->trial, present), out);
        text_append(out, "'");
    }
}

static bool has_ended(const struct try_row *row)
{
    return !row_is_open(row) || row->stage == SCHEDULER_HELD;
}

static void append_count(const struct progress *self, struct text *out)
{
    size_t left = 0;
    for (size_t i = 0; i < self->trial->row_count; i++)
        left += !has_ended(&self->trial->rows[i]);
    text_append(out, "%zu row%s left", left, left == 1 ? "" : "s");
    if (self->run_count > 1)
        text_append(out, ", on %zu clusters", self->run_count);
}

/* ---- on a terminal --------------------------------------------------------------------------- */

static void append_line(const struct progress *self, const struct try_row *row, struct text *out)
{
    struct text line = {0};
    if (has_ended(row)) {
        output_append_row(self->trial, row, &line);
        text_append(out, "%.*s\n", (int)strcspn(text_get(&line), "\n"), text_get(&line));
    } else {
        words_append_name(self->trial, row, &line);
        text_append(out, "%-*s (", NAME_WIDTH, text_get(&line));
        text_clear(&line);
        append_wait(self, row, &line);
        text_append(out, "%.*s)\n", (int)strcspn(text_get(&line), "\n"), text_get(&line));
    }
    text_free(&line);
}

/* A low terminal omits the rows that have not begun. */
static void draw(const struct progress *self)
{
    const struct trial *trial = self->trial;
    struct text lines = {0};
    size_t count = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        count += !trial->rows[i].is_printed;
    bool shows_all = count + 2 < terminal_height(stderr);
    if (count == trial->row_count)
        output_append_row(trial, NULL, &lines);
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (!row->is_printed && (shows_all || row->stage > SCHEDULER_QUEUED))
            append_line(self, row, &lines);
    append_count(self, &lines);
    text_append(&lines, " (%" PRIu64 " s)", (monotonic_now_ns() - trial->began_ns) / NS_PER_S);
    terminal_show_lines(stderr, text_get(&lines));
    text_free(&lines);
}

/* ---- in a log -------------------------------------------------------------------------------- */

static void log_early_row(const struct trial *trial, struct try_row *row)
{
    struct text line = {0};
    row->ended_ns = row->ended_ns ?: monotonic_now_ns();
    bool is_due = row->state == TRY_FAIL || monotonic_now_ns() >= row->ended_ns + EARLY_NS;
    if (row->is_announced || !is_due)
        return;
    row->is_announced = true;
    words_append_name(trial, row, &line);
    terminal_print_line(stderr, "  ('%s' has ended: %s)", text_get(&line), reports_name_state(row));
    text_free(&line);
}

/* One line is enough while several rows are confirming the same kind of finding. */
static bool is_being_confirmed(const struct trial *trial, enum finding_class finding)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->suspicion.is_announced && row->suspicion.since_ns &&
            row->suspicion.finding == finding && row_is_open(row))
            return true;
    return false;
}

static void log_suspicion(const struct trial *trial, const struct progress_run *run)
{
    struct try_suspicion *suspicion = &run->row->suspicion;
    [[gnu::cleanup(text_free)]] struct text name = {};
    if (!suspicion->is_news || suspicion->is_announced ||
        is_being_confirmed(trial, suspicion->finding))
        return;
    suspicion->is_announced = true;
    words_append_name(trial, run->row, &name);
    terminal_print_line(stderr, "  (confirming a possible finding after '%s': %s)", text_get(&name),
                        run->status->activity);
}

void progress_append_summary(struct trial *trial, const struct progress_run *runs, size_t run_count,
                             struct text *out)
{
    append_count(&(struct progress){.trial = trial, .run_count = run_count}, out);
    for (size_t i = 0; i < run_count && i < LOGGED_RUNS_MAX; i++) {
        text_append(out, "%s", i ? ". " : ": ");
        if (!trial->options.virtual.is_requested) {
            words_append_name(trial, runs[i].row, out);
            text_append(out, ": ");
        }
        append_activity(&runs[i], out);
    }
}

/* A guest reports its rows only at its end. Behind a pipe, tee could print a row into the lines
 * that the next drawing erases. */
static bool can_draw(const struct trial *trial)
{
    return terminal_is_interactive(stderr) && terminal_is_interactive(stdout) &&
           !trial->options.virtual.is_requested;
}

void progress_show(struct trial *trial, const struct scheduler *scheduler,
                   const struct progress_run *runs, size_t run_count)
{
    const struct progress self = {trial, scheduler, runs, run_count};
    struct text line = {0};
    if (can_draw(trial)) {
        draw(&self);
        return;
    }
    for (struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->run && !row_is_open(row) && !row->is_printed && !trial->options.json)
            log_early_row(trial, row);
    for (size_t i = 0; i < run_count && !trial->options.json; i++)
        log_suspicion(trial, &runs[i]);
    progress_append_summary(trial, runs, run_count, &line);
    try_show_progress(trial, text_get(&line));
    text_free(&line);
}

/* Shows one short line of progress. A terminal replaces it in place. A log gets it after a silence,
 * or when a new kind of finding appears long before the table can print its row. */
#include <inttypes.h>

#include "chaos/terminal/columns.h"
#include "chaos/terminal/terminal.h"
#include "chaos/try/output.h"

constexpr uint64_t DISTANCE_NS = 15 * NS_PER_S;
constexpr uint64_t SILENCE_NS = 20 * NS_PER_S;

bool progress_take_turn(struct try_progress *progress, uint64_t now_ns)
{
    if (progress->line_ns && now_ns < progress->line_ns + DISTANCE_NS)
        return false;
    if (!progress->has_news && now_ns < progress->output_ns + SILENCE_NS)
        return false;
    progress->line_ns = progress->output_ns = now_ns;
    progress->has_news = false;
    return true;
}

/* Returns whether a log has got the line. */
static bool show(struct trial *trial, const char *what)
{
    enum { MARGIN = 10 };
    [[gnu::cleanup(text_free)]] struct text line = {};
    uint64_t now_ns = monotonic_now_ns();
    columns_append_clipped(what, OUTPUT_WIDTH - MARGIN, &line);
    if (terminal_is_interactive(stderr)) {
        text_append(&line, " (%" PRIu64 " s)", (now_ns - trial->began_ns) / NS_PER_S);
        terminal_show_status(stderr, text_get(&line));
        return false;
    }
    if (!progress_take_turn(&trial->progress, now_ns))
        return false;
    terminal_print_line(stderr, "  (%s)", text_get(&line));
    return true;
}

void try_show_progress(struct trial *trial, const char *what)
{
    show(trial, what);
}

static void append_quoted_name(const struct trial *trial, const struct try_row *row,
                               struct text *out)
{
    text_append(out, "'");
    words_append_name(trial, row, out);
    text_append(out, "'");
}

static uint64_t append_news(const struct trial *trial, const struct progress_run *runs,
                            size_t run_count, struct text *out)
{
    uint64_t known = trial->progress.known_kinds;
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        uint64_t kinds = 0;
        for (enum finding_class i = 0; i < FINDING_CLASSES; i++)
            kinds |= (uint64_t)(row->findings[i].length > 0) << i;
        if (row->state != TRY_FAIL || row_is_open(row) || row->is_printed || !(kinds & ~known))
            continue;
        append_quoted_name(trial, row, out);
        text_append(out, " has failed");
        return kinds;
    }
    for (const struct progress_run *run = runs; run < runs + run_count; run++) {
        if (!run->row->suspicion.is_news || known >> run->row->suspicion.finding & 1)
            continue;
        text_append(out, "confirming a possible finding after ");
        append_quoted_name(trial, run->row, out);
        return UINT64_C(1) << run->row->suspicion.finding;
    }
    return 0;
}

/* The table waits for the earliest row. A guest reports its row only at its end. An activity may go
 * on with a quoted response or with advice, which a short line leaves out. */
static void append_activity(const struct trial *trial, const struct progress_run *runs,
                            size_t run_count, struct text *out)
{
    const struct progress_run *first = runs;
    for (const struct progress_run *run = runs; run < runs + run_count; run++)
        first = run->row < first->row ? run : first;
    if (!trial->options.virtual.is_requested) {
        append_quoted_name(trial, first->row, out);
        text_append(out, ": ");
    }
    const char *activity = first->status->activity;
    text_append(out, "%.*s", (int)strcspn(activity, ":;\n"), activity);
}

uint64_t progress_append_line(const struct trial *trial, const struct progress_run *runs,
                              size_t run_count, struct text *out)
{
    size_t left = 0;
    for (size_t i = 0; i < trial->row_count; i++)
        left += row_is_open(&trial->rows[i]) && trial->rows[i].stage != SCHEDULER_HELD;
    text_append(out, "%zu row%s left", left, left == 1 ? "" : "s");
    if (run_count == 0)
        return 0;
    text_append(out, "; ");
    uint64_t kinds = append_news(trial, runs, run_count, out);
    if (!kinds)
        append_activity(trial, runs, run_count, out);
    return kinds;
}

void progress_show(struct trial *trial, const struct progress_run *runs, size_t run_count)
{
    [[gnu::cleanup(text_free)]] struct text line = {};
    uint64_t kinds = progress_append_line(trial, runs, run_count, &line);
    trial->progress.has_news = kinds != 0;
    if (show(trial, text_get(&line)))
        trial->progress.known_kinds |= kinds;
}

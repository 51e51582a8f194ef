/* Declares the renderers of a try, which lay out its words (words.h). */
#ifndef SEVER_CHAOS_TRY_OUTPUT_H
#define SEVER_CHAOS_TRY_OUTPUT_H

#include "chaos/try/words.h"

constexpr size_t OUTPUT_WIDTH = 100;

/* ---- grid.c and finding_text.c --------------------------------------------------------------- */

/* Appends the lines of a row, or those of the headings for NULL. */
void grid_append_row(const struct trial *trial, const struct try_row *row, struct text *out);
/* Appends the lines that follow the finding's headline. */
void finding_text_append(const struct trial *trial, const struct try_finding *finding,
                         struct text *out);
/* Appends all findings of one row. */
void finding_text_append_row(const struct trial *trial, const struct try_row *row,
                             struct text *out);

/* ---- output.c -------------------------------------------------------------------------------- */

/* Prints the map unless it has been printed. The rows wait for it. */
void output_print_map(struct trial *trial);
/* Prints the rows up to the first open one, and the headings before the first. */
void output_print_rows(struct trial *trial);
/* Call this when no run is left. It also prints the played rows behind those that were not
 * reached. */
void output_print_last_rows(struct trial *trial);
/* Appends all that follows the table. */
void output_append_ending(const struct trial *trial, struct text *out);

/* ---- progress.c ------------------------------------------------------------------------------ */

struct progress_run {
    struct try_row *row; /* The run is playing or auditing this one. */
    const struct run_status *status;
};
void progress_show(struct trial *trial, const struct progress_run *runs, size_t run_count);
/* Appends the line of progress. Returns the kinds of findings that it announces, as bits. */
uint64_t progress_append_line(const struct trial *trial, const struct progress_run *runs,
                              size_t run_count, struct text *out);
/* Returns whether a log gets a line of progress now, and then notes that it has. */
bool progress_take_turn(struct try_progress *progress, uint64_t now_ns);

/* ---- markdown.c, page.c and reports.c -------------------------------------------------------- */

void markdown_append(const struct trial *trial, struct text *out);
void page_append(const struct trial *trial, struct text *out);
void reports_append_json(const struct trial *trial, struct text *out);
[[nodiscard]]
int reports_write(const struct trial *trial, struct error *error);

#endif

/* Renders what a row of a try's page shows when it is opened. */
#ifndef SEVER_CHAOS_TRY_PAGE_ROW_H
#define SEVER_CHAOS_TRY_PAGE_ROW_H

#include "chaos/try/words.h"

struct page_run { /* This has the files of the latest row's run. It starts as all zeros. */
    unsigned number;
    char name[32];
    json_t *journal, *log_marks;
    struct history history;
};
void page_run_free(struct page_run *run);

void page_row_append(const struct trial *trial, const struct try_row *row, struct page_run *run,
                     struct text *out);
/* The tag may have attributes. The content is untrusted text. */
void page_append_element(const char *tag, const char *content, struct text *out);
void page_append_command(const char *label, const char *command, struct text *out);

/* Appends the lines that a log of the run has got between two times. `name` is a key of its
 * `log_marks`. Of many lines, it keeps the first and the last ones. */
void page_logs_append_lines(const struct trial *trial, const struct page_run *run, const char *name,
                            uint64_t begin_ns, uint64_t end_ns, struct text *out);

#endif

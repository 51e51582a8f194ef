/* Renders the table as Markdown. */
#include "chaos/try/internal.h"
#include "proxy/base/plain.h"

static void append_escaped(const char *text, struct text *out)
{
    char *plain = plain_copy(text, PLAIN_LINE);
    for (const char *at = plain; *at; at++)
        text_append(out, "%s%c", strchr("\\`*_[]<>|&~$@#", *at) ? "\\" : "", *at);
    free(plain);
}

static void append_row(const struct trial *trial, const struct try_row *row, struct text *out)
{
    struct text words = {0};
    for (enum try_column column = 0; column < COLUMNS; column++) {
        if (!*words_heading(trial, column))
            continue;
        if (row)
            words_append_cell(trial, row, column, &words);
        text_append(out, "| ");
        append_escaped(row ? text_get(&words) : words_heading(trial, column), out);
        text_append(out, " ");
        text_clear(&words);
    }
    if (row)
        words_append_remark(trial, row, &words);
    text_append(out, "| %s%s", row ? reports_name_state(row) : "result", words.length ? "; " : "");
    append_escaped(text_get(&words), out);
    text_append(out, " |\n");
    text_free(&words);
}

void markdown_append(const struct trial *trial, struct text *out)
{
    text_append(out, "### sever try: %s\n\n", verdict_outcome_name(rows_decide(trial)));
    append_escaped(text_get(trial->error.length ? &trial->error : &trial->command), out);
    text_append(out, "\n\n");
    append_row(trial, NULL, out);
    for (enum try_column column = 0; column < COLUMNS; column++)
        text_append(out, "%s", *words_heading(trial, column) ? "|---" : "");
    text_append(out, "|---|\n");
    for (size_t i = 0; i < trial->row_count; i++)
        append_row(trial, &trial->rows[i], out);
    for (size_t i = 0; i < trial->row_count; i++) {
        struct text lines = {0};
        words_append_findings(&trial->rows[i], &lines);
        if (lines.length) {
            text_append(out, "\n#### ");
            append_escaped(text_get(&trial->rows[i].name), out);
            text_append(out, "\n\n");
        }
        for (char *rest = lines.data; rest && *rest; text_append(out, "\n")) {
            text_append(out, "- ");
            append_escaped(strsep(&rest, "\n"), out);
        }
        text_free(&lines);
    }
}

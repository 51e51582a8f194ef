/* Renders the try as Markdown for a comment on a pull request. The summary comes first, and the
 * evidence and the table are folded away. */
#include "chaos/try/markdown_text.h"
#include "chaos/try/output.h"

static void append_answer(const char *topic, const char *answer, struct text *out)
{
    text_append(out, "- **%s:** ", topic);
    markdown_text_append(out, answer);
    text_append(out, "\n");
}

static void append_headline(const struct trial *trial, const struct try_finding *finding,
                            struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text line = {};
    finding_words_append_headline(trial, finding, &line);
    finding_words_append_extent(trial, finding, &line);
    text_append(&line, " See '");
    words_append_name(trial, finding->example, &line);
    text_append(&line, "'.");
    append_answer("found", text_get(&line), out);
}

static void append_evidence(const struct trial *trial, struct try_findings findings,
                            struct text *out)
{
    text_append(out, "\n<details><summary>The evidence, and how to repeat it</summary>\n");
    for (size_t i = 0; i < findings.count; i++) {
        [[gnu::cleanup(text_free)]] struct text lines = {};
        finding_words_append_headline(trial, &findings.items[i], &lines);
        text_append(&lines, ".\n");
        finding_text_append(trial, &findings.items[i], &lines);
        text_append(out, "\n");
        markdown_text_append_block(out, text_get(&lines));
    }
    text_append(out, "\n</details>\n");
}

static void append_row(const struct trial *trial, const struct try_row *row, struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text words = {};
    for (enum try_column column = 0; column < COLUMNS; column++) {
        if (!*words_heading(trial, column))
            continue;
        if (row)
            words_append_cell(trial, row, column, &words);
        text_append(out, "| ");
        markdown_text_append(out, row ? text_get(&words) : words_heading(trial, column));
        text_append(out, " ");
        text_clear(&words);
    }
    if (row)
        words_append_remark(trial, row, &words);
    text_append(out, "| ");
    if (!row)
        text_append(out, "result");
    else if (row->state == TRY_FAIL)
        text_append(out, "**fail**%s", words.length ? "; " : "");
    else if (!words.length || !row->reason.length) /* A reason begins with the result. */
        text_append(out, "%s%s", words_name_result(row), words.length ? "; " : "");
    markdown_text_append(out, text_get(&words));
    text_append(out, " |\n");
}

static void append_table(const struct trial *trial, struct text *out)
{
    text_append(out, "\n<details><summary>The command and its rows</summary>\n\n");
    markdown_text_append_block(out, text_get(&trial->command));
    text_append(out, "\n");
    append_row(trial, NULL, out);
    for (enum try_column column = 0; column < COLUMNS; column++)
        text_append(out, "%s", *words_heading(trial, column) ? "|---" : "");
    text_append(out, "|---|\n");
    for (size_t i = 0; i < trial->row_count; i++)
        append_row(trial, &trial->rows[i], out);
    text_append(out, "\n</details>\n");
}

void markdown_append(const struct trial *trial, struct text *out)
{
    [[gnu::cleanup(symptoms_free)]] struct try_findings findings = symptoms_group(trial);
    [[gnu::cleanup(text_free)]] struct text verdict = {};
    text_append(out, "### sever try: %s\n\n", verdict_outcome_name(rows_decide(trial)));
    if (summary_is_possible(trial))
        summary_append_verdict(trial, &verdict);
    markdown_text_append(out, text_get(verdict.length ? &verdict : &trial->error));
    text_append(out, "\n\n");
    for (size_t i = 0; i < findings.count; i++)
        append_headline(trial, &findings.items[i], out);
    if (summary_is_possible(trial))
        summary_append(trial, append_answer, out);
    if (findings.count)
        append_evidence(trial, findings, out);
    if (trial->row_count)
        append_table(trial, out);
}

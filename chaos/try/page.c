/* Writes the report of a try as one page: the verdict, the findings, and then all rows. */
#include <fcntl.h>
#include <stdio.h>
#include <time.h>

#include "chaos/report/html/html.h"
#include "chaos/try/internal.h"
#include "chaos/try/map_words.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define BEFORE_S 1.0
#define AFTER_S 1.0
#define AFTER_FINDING_S 5.0
#define UNRECOVERED_S 15.0

struct page {
    const struct trial *trial;
    struct text *out;
    unsigned run; /* The next two members belong to this run. */
    json_t *journal;
    struct history history;
};

static void append_element(const struct page *page, const char *tag, const char *content)
{
    text_append(page->out, "<%s>", tag);
    html_append_text(page->out, content);
    text_append(page->out, "</%.*s>\n", (int)strcspn(tag, " "), tag);
}

/* A run that was interrupted may lack its files, and then gets no picture. */
static void load_run(struct page *page, unsigned run)
{
    struct error ignored = {0};
    char name[32];
    if (run == page->run)
        return;
    json_decref(page->journal);
    history_free(&page->history);
    *page = (struct page){page->trial, page->out, .run = run};
    snprintf(name, sizeof(name), "run-%u", run);
    int fd = openat(page->trial->directory_fd, name, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && report_read_history(fd, name, &page->history, &ignored) == 0)
        (void)report_read_journal(fd, name, &page->journal, &ignored);
    kernel_close(&fd);
}

static void append_picture(struct page *page, const struct try_row *row)
{
    if (!row->episode.was_played)
        return;
    double begin = try_seconds(row->episode.begin_ns);
    double back = row->episode.is_back ? try_seconds(row->episode.back_after_ns) : UNRECOVERED_S;
    double margin = row->state == TRY_FAIL ? AFTER_FINDING_S : AFTER_S;
    load_run(page, row->run);
    html_append_window(&(struct html_run){page->journal, &page->history}, begin - BEFORE_S,
                       begin + try_seconds(row->episode.length_ns) + back + margin, page->out);
}

static void append_heading(const struct page *page, const struct try_row *row)
{
    struct text name = {0};
    words_append_cell(page->trial, row, COLUMN_FAULT, &name);
    text_append(page->out, "<h3>");
    html_append_text(page->out, text_get(&name));
    text_append(page->out, " <small>%s", reports_name_state(row));
    if (row->run && row->state != TRY_PENDING)
        text_append(page->out, ", <a href=\"run-%u/report.html\">details</a>", row->run);
    if (row->fault == TRY_SEARCH && page->trial->search.totals)
        text_append(page->out, ", <a href=\"" TRY_SEARCH_DIRECTORY "/index.html\">seeds</a>");
    text_append(page->out, "</small></h3>\n");
    append_element(page, "p class=\"legend\"", plan_row_types[row->fault].sentence);
    text_free(&name);
}

static void append_evidence_line(const char *line, bool is_item, struct text *out)
{
    append_element(&(struct page){.out = out}, is_item ? "pre class=\"text\"" : "p", line);
}

static void append_finding(struct page *page, const struct try_row *row)
{
    struct text lines = {0};
    text_append(page->out, "<section class=\"row fail\">");
    append_heading(page, row);
    words_append_findings(row, &lines);
    for (char *rest = lines.data; rest && *rest;)
        append_element(page, "p", strsep(&rest, "\n"));
    evidence_append(row, append_evidence_line, page->out);
    append_picture(page, row);
    for (size_t i = 0; i < row->story.log_count; i++) {
        text_append(page->out, "<details open><summary>The log of ");
        html_append_text(page->out, row->story.logs[i].node);
        text_append(page->out, " from the last fault on</summary>");
        append_element(page, "pre", row->story.logs[i].excerpt);
        text_append(page->out, "</details>\n");
    }
    append_element(page, "pre class=\"text\"", text_get(&row->again));
    text_append(page->out, "</section>\n");
    text_free(&lines);
}

static void append_row(struct page *page, const struct try_row *row)
{
    struct text words = {0};
    text_append(page->out, "<section class=\"row halves %s\"><div>", reports_name_state(row));
    append_heading(page, row);
    text_append(page->out, "<dl>");
    for (enum try_column column = COLUMN_OTHERS; column < COLUMNS; column++) {
        words_append_cell(page->trial, row, column, &words);
        if (words.length) {
            append_element(page, "dt", words_heading(page->trial, column));
            append_element(page, "dd", text_get(&words));
        }
        text_clear(&words);
    }
    text_append(page->out, "</dl>");
    words_append_remark(page->trial, row, &words);
    append_element(page, "small", text_get(&words));
    text_append(page->out, "</div><div>");
    append_picture(page, row);
    text_append(page->out, "</div></section>\n");
    text_free(&words);
}

static void append_beginning(const struct page *page)
{
    const struct trial *trial = page->trial;
    const char *verdict = verdict_outcome_name(rows_decide(trial));
    const char *project =
        json_text_at(trial->facts.absolute_paths, experiment_path_keys[PATHS_FILES]);
    struct text words = {0};
    time_t now = wall_now_ns() / (int64_t)NS_PER_S;
    char date[32];
    strftime(date, sizeof(date), "%F %R UTC", gmtime_r(&now, &(struct tm){0}));
    text_append(&words, "sever try%s%s, %s", *project ? " of " : "", basename(project), date);
    html_begin_page(page->out, verdict, text_get(&words));
    text_clear(&words);
    output_append_verdict(trial, &words);
    text_append(page->out, "<p class=\"verdict %s\">", verdict);
    append_element(page, "strong", text_get(&words));
    if (!trial->is_interrupted) /* The verdict says so already. */
        html_append_text(page->out, text_get(&trial->error));
    text_append(page->out, "</p>\n");
    append_element(page, "pre class=\"text\"", text_get(&trial->command));
    text_free(&words);
}

static void append_map(const struct page *page)
{
    const struct cluster_facts *facts = &page->trial->facts;
    struct text words = {0};
    if (!facts->node_count)
        return;
    text_append(page->out, "<section class=\"cluster\">");
    map_picture_append(facts, page->out);
    map_words_append_groups(facts, &words);
    append_element(page, "pre", text_get(&words));
    text_append(page->out, "</section>\n");
    text_clear(&words);
    map_words_append_notes(facts, &words);
    append_element(page, "p", text_get(&words));
    text_free(&words);
}

void page_append(const struct trial *trial, struct text *out)
{
    struct page page = {.trial = trial, .out = out};
    struct text conclusion = {0};
    const char *warning;
    const json_t *unused;
    append_beginning(&page);
    append_map(&page);
    html_append_window_legend(out);
    if (plan_checks_writes(&trial->facts) && !checks_find_load(&trial->facts)->words)
        append_element(&page, "p class=\"legend\"", "Writes are drawn above reads.");
    if (rows_decide(trial) == VERDICT_FAIL)
        append_element(&page, "h2", "Findings");
    for (size_t i = 0; i < trial->row_count; i++)
        if (trial->rows[i].state == TRY_FAIL)
            append_finding(&page, &trial->rows[i]);
    append_element(&page, "h2", "All faults");
    if (!trial->error.length)
        words_append_conclusion(trial, &conclusion);
    append_element(&page, "p", text_get(&conclusion));
    for (size_t i = 0; i < trial->row_count; i++)
        append_row(&page, &trial->rows[i]);
    if (json_object_size(trial->warnings))
        append_element(&page, "h2", "Warnings");
    json_object_foreach(trial->warnings, warning, unused)
    {
        append_element(&page, "p", warning);
    }
    text_append(out, "</body></html>\n");
    json_decref(page.journal);
    history_free(&page.history);
    text_free(&conclusion);
}

/* Writes the report of a try as one page: the summary, and then a table whose rows open. It needs
 * no script, and shows everything if its styles are blocked. */
#include <time.h>

#include "chaos/report/html/html.h"
#include "chaos/try/map_words.h"
#include "chaos/try/output.h"
#include "chaos/try/page_row.h"
#include "proxy/base/json_text.h"

/* ---- the summary ----------------------------------------------------------------------------- */

static void append_definition(const char *term, const char *sentences, struct text *out)
{
    page_append_element("dt", term, out);
    page_append_element("dd", sentences, out);
}

static void append_finding(const struct trial *trial, const struct try_finding *finding,
                           struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text words = {};
    finding_words_append_headline(trial, finding, &words);
    finding_words_append_extent(trial, finding, &words);
    text_append(out, "<dt>found</dt><dd class=\"finding\">");
    page_append_element("strong", text_get(&words), out);
    text_clear(&words);
    words_append_name(trial, finding->example, &words);
    text_append(out, "<p>%s <a href=\"#row-%td\">", finding_words_introduce(finding),
                finding->example - trial->rows + 1);
    html_append_text(out, text_get(&words));
    text_append(out, "</a>. ");
    html_append_text(out, plan_row_types[finding->example->fault].sentence);
    text_append(out, "</p>\n");
    text_clear(&words);
    finding_words_append_others(trial, finding, &words);
    for (char *rest = words.data; rest && *rest;)
        page_append_element("p", strsep(&rest, "\n"), out);
    page_append_command("Repeat:", text_get(&finding->example->again), out);
    text_append(out, "</dd>\n");
}

static void append_summary(const struct trial *trial, struct text *out)
{
    [[gnu::cleanup(symptoms_free)]] struct try_findings findings = symptoms_group(trial);
    [[gnu::cleanup(text_free)]] struct text words = {}, command = {};
    summary_append_verdict(trial, &words);
    text_append(out, "<p class=\"verdict %s\">", verdict_outcome_name(rows_decide(trial)));
    page_append_element("strong", text_get(&words), out);
    if (!trial->is_interrupted) /* The verdict says so already. */
        html_append_text(out, text_get(&trial->error));
    text_append(out, "</p>\n<dl class=\"summary\">\n");
    for (size_t i = 0; i < findings.count; i++)
        append_finding(trial, &findings.items[i], out);
    text_clear(&words);
    if (summary_is_possible(trial)) {
        summary_append(trial, append_definition, out);
        summary_append_next_step(trial, &words, &command);
    }
    if (words.length || command.length) {
        text_append(out, "<dt>next</dt><dd>");
        page_append_command(text_get(&words), text_get(&command), out);
        text_append(out, "</dd>\n");
    }
    text_append(out, "</dl>\n");
}

/* ---- the table ------------------------------------------------------------------------------- */

/* Unlike a terminal, the page has room for the outages of a store too. */
static const char *find_heading(const struct trial *trial, enum try_column column)
{
    return column == COLUMN_OUTAGE ? "outage" : words_heading(trial, column);
}

/* Returns the number of columns. */
static size_t append_headings(const struct trial *trial, struct text *out)
{
    size_t count = 1;
    text_append(out, "<thead><tr>");
    for (enum try_column column = 0; column < COLUMNS; column++) {
        if (!*find_heading(trial, column))
            continue;
        page_append_element("th", find_heading(trial, column), out);
        text_append(out, "%s", column == COLUMN_FAULT ? "<th>result</th>" : "");
        count++;
    }
    text_append(out, "</tr></thead>\n");
    return count;
}

/* A browser opens the details that contain a link's target. The styles then show the rest. */
static void append_cells(const struct trial *trial, const struct try_row *row, struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text words = {};
    words_append_cell(trial, row, COLUMN_FAULT, &words);
    text_append(out, "<tr class=\"cells\"><th><details>");
    page_append_element("summary", text_get(&words), out);
    text_append(out, "<span id=\"row-%td\"></span></details></th>", row - trial->rows + 1);
    page_append_element("td class=\"result\"", words_name_result(row), out);
    for (enum try_column column = COLUMN_FAULT + 1; column < COLUMNS; column++) {
        if (!*find_heading(trial, column))
            continue;
        text_clear(&words);
        if (column == COLUMN_OUTAGE)
            users_append_outage(trial, row, &words);
        else
            words_append_cell(trial, row, column, &words);
        text_append(out, "<td data-heading=\"%s\">", find_heading(trial, column));
        html_append_text(out, text_get(&words));
        text_append(out, "</td>");
    }
    text_append(out, "</tr>\n");
}

static void append_table(const struct trial *trial, struct text *out)
{
    [[gnu::cleanup(page_run_free)]] struct page_run run = {};
    text_append(out, "<table class=\"faults\">\n");
    size_t columns = append_headings(trial, out);
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        [[gnu::cleanup(text_free)]] struct text remark = {};
        text_append(out, "<tbody class=\"%s\">",
                    row_find_gap(row) == GAP_NONE ? words_name_result(row) : "open");
        append_cells(trial, row, out);
        words_append_remark(trial, row, &remark);
        if (remark.length) {
            bool is_reason = row->reason.length && !row->needs_operator; /* It needs no label. */
            text_append(out, "<tr class=\"remark\"><td></td><td colspan=\"%zu\">", columns - 1);
            html_append_text(out, text_get(is_reason ? &row->reason : &remark));
            text_append(out, "</td></tr>\n");
        }
        text_append(out, "<tr class=\"inside\"><td colspan=\"%zu\">\n", columns);
        page_row_append(trial, row, &run, out);
        text_append(out, "</td></tr></tbody>\n");
    }
    text_append(out, "</table>\n<h2>What the times mean</h2>\n<dl class=\"summary\">\n");
    words_define_times(trial, append_definition, out);
    text_append(out, "</dl>\n");
}

/* ---- the rest -------------------------------------------------------------------------------- */

static void append_warnings(const struct trial *trial, struct text *out)
{
    const char *warning;
    const json_t *unused;
    if (json_object_size(trial->warnings))
        page_append_element("h2", "Warnings", out);
    json_object_foreach(trial->warnings, warning, unused)
    {
        page_append_element("p", warning, out);
    }
}

static void append_cluster(const struct trial *trial, struct text *out)
{
    const struct cluster_facts *facts = &trial->facts;
    [[gnu::cleanup(text_free)]] struct text words = {};
    page_append_element("h2", "What was tried", out);
    page_append_element("pre class=\"text\"", text_get(&trial->command), out);
    if (!facts->node_count)
        return;
    text_append(out, "<section class=\"cluster\">");
    map_picture_append(facts, out);
    map_words_append_groups(facts, &words);
    page_append_element("pre class=\"text\"", text_get(&words), out);
    text_append(out, "</section>\n");
    text_clear(&words);
    map_words_append_notes(facts, &words);
    page_append_element("p", text_get(&words), out);
}

static void append_title(const struct trial *trial, struct text *out)
{
    const char *project =
        json_text_at(trial->facts.absolute_paths, experiment_path_keys[PATHS_FILES]);
    [[gnu::cleanup(text_free)]] struct text title = {};
    time_t now = wall_now_ns() / (int64_t)NS_PER_S;
    char date[32];
    strftime(date, sizeof(date), "%F %R UTC", gmtime_r(&now, &(struct tm){0}));
    text_append(&title, "sever try%s%s, %s", *project ? " of " : "", basename(project), date);
    html_begin_page(out, verdict_outcome_name(rows_decide(trial)), text_get(&title));
}

void page_append(const struct trial *trial, struct text *out)
{
    append_title(trial, out);
    append_summary(trial, out);
    if (trial->row_count)
        append_table(trial, out);
    append_warnings(trial, out);
    append_cluster(trial, out);
    text_append(out, "</body></html>\n");
}

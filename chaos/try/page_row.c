#include "chaos/try/page_row.h"

#include <fcntl.h>
#include <stdio.h>

#include "chaos/draft/map.h"
#include "chaos/report/html/html.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/base/minmax.h"

constexpr uint64_t MARGIN_NS = NS_PER_S;
constexpr uint64_t AFTERMATH_NS = 5 * NS_PER_S;    /* A picture goes on after a failure. */
constexpr uint64_t UNRECOVERED_NS = 15 * NS_PER_S; /* So it does without a recovery. */

void page_append_element(const char *tag, const char *content, struct text *out)
{
    text_append(out, "<%s>", tag);
    html_append_text(out, content);
    text_append(out, "</%.*s>\n", (int)strcspn(tag, " "), tag);
}

void page_append_command(const char *label, const char *command, struct text *out)
{
    text_append(out, "<p>");
    html_append_text(out, label);
    text_append(out, " ");
    if (*command)
        page_append_element("code class=\"command\"", command, out);
    text_append(out, "</p>\n");
}

/* ---- the run's files ------------------------------------------------------------------------- */

void page_run_free(struct page_run *run)
{
    json_decref(run->journal);
    json_decref(run->log_marks);
    history_free(&run->history);
    *run = (struct page_run){};
}

/* The history has the node of each client, but a command with a fixed port goes to its owner. */
static void credit_recipients(const struct cluster_facts *facts, struct history *history)
{
    for (size_t i = 0; i < history->count; i++) {
        struct history_operation *request = &history->operations[i];
        bool reads = history_only_reads(history, request);
        node_set owners = map_from_experiment(facts, reads ? facts->routes.read_owners
                                                           : facts->routes.write_owners);
        if (node_set_count(owners) == 1)
            snprintf(request->node, sizeof(request->node), "%s",
                     facts->nodes[node_set_first(owners)].name);
    }
}

/* A run that was interrupted may lack its files. */
static void load_run(const struct trial *trial, unsigned number, struct page_run *run)
{
    struct error ignored = {};
    if (number == run->number)
        return;
    page_run_free(run);
    run->number = number;
    snprintf(run->name, sizeof(run->name), "run-%u", number);
    int fd = openat(trial->directory_fd, run->name, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && report_read_history(fd, run->name, &run->history, &ignored) == 0)
        (void)report_read_journal(fd, run->name, &run->journal, &ignored);
    kernel_close(&fd);
    run->log_marks = try_read_json(trial, run->name, "logs.json");
    credit_recipients(&trial->facts, &run->history);
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void append_proof(const struct try_row *row, const struct story_proof *proof,
                         struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text words = {};
    text_append(out, "<table class=\"proof\">\n");
    for (size_t i = 0; i < proof->request_count; i++) {
        const struct story_request *request = &proof->requests[i];
        text_append(out, "<tr><td>%.1f s</td>", (double)request->time_ns / (double)NS_PER_S);
        page_append_element("td", request->node, out);
        finding_words_append_request(row, request, &words);
        text_append(out, "<td>");
        page_append_element(*request->request && !request->repeats ? "code" : "span",
                            text_get(&words), out);
        text_append(out, "</td>");
        page_append_element("td", request->response, out);
        text_append(out, "</tr>\n");
        text_clear(&words);
    }
    text_append(out, "</table>\n");
    for (size_t i = 0; i < proof->mention_count; i++)
        text_append(&words, "%s logged: %s\n", proof->mentions[i].node, proof->mentions[i].excerpt);
    if (words.length)
        page_append_element("pre class=\"text\"", text_get(&words), out);
}

static void append_findings(const struct trial *trial, const struct try_row *row, struct text *out)
{
    for (enum finding_class kind = 0; kind < FINDING_CLASSES; kind++) {
        if (!row->findings[kind].length)
            continue;
        const struct story_proof *proof = finding_words_find_proof(trial, row, kind);
        [[gnu::cleanup(text_free)]] struct text lines = {};
        if (symptoms_find_lead(row, kind) == kind) {
            finding_words_append_headline(trial, &(struct try_finding){kind, .example = row},
                                          &lines);
            page_append_element("h3", text_get(&lines), out);
            text_clear(&lines);
            finding_words_append_details(row, kind, &lines);
        }
        for (char *rest = lines.data; rest && *rest;)
            page_append_element("p", strsep(&rest, "\n"), out);
        if (proof && (symptoms_find_lead(row, kind) == kind || !proof->repeats_previous))
            append_proof(row, proof, out);
    }
    page_append_command("Repeat:", text_get(&row->again), out);
}

/* ---- the requests and the logs --------------------------------------------------------------- */

/* A row owns its run's time until the next one begins. */
static uint64_t find_end_ns(const struct trial *trial, const struct try_row *row)
{
    for (const struct try_row *next = trial->rows; next < trial->rows + trial->row_count; next++)
        if (next->episode.was_played && row_find_previous(trial, next) == row)
            return next->episode.first_step_ns;
    return INT64_MAX;
}

static void append_requests(const struct trial *trial, const struct try_row *row,
                            const struct page_run *run, struct text *out)
{
    const struct episode_record *episode = &row->episode;
    const struct html_run files = {run->journal, &run->history};
    uint64_t back_ns = episode->is_back ? episode->back_after_ns : UNRECOVERED_NS;
    uint64_t shown_ns = episode->begin_ns + episode->length_ns + back_ns +
                        (row->state == TRY_FAIL ? AFTERMATH_NS : MARGIN_NS);
    double begin = try_seconds(episode->first_step_ns);
    html_append_window(&files, begin - try_seconds(MARGIN_NS),
                       try_seconds(min_uint64(shown_ns, find_end_ns(trial, row))), out);
    html_append_window_legend(out);
    html_append_window_requests(&files, begin, try_seconds(find_end_ns(trial, row)), out);
}

static void append_log(const char *node, const char *lines, struct text *out)
{
    if (!*lines)
        return;
    text_append(out, "<details class=\"log\"><summary>The log of ");
    html_append_text(out, node);
    text_append(out, "</summary>");
    page_append_element("pre", lines, out);
    text_append(out, "</details>\n");
}

static void append_logs(const struct trial *trial, const struct try_row *row,
                        const struct page_run *run, struct text *out)
{
    const char *name;
    const json_t *unused;
    size_t length = out->length;
    json_object_foreach(run->log_marks, name, unused)
    {
        [[gnu::cleanup(text_free)]] struct text lines = {};
        page_logs_append_lines(trial, run, name, row->episode.first_step_ns,
                               find_end_ns(trial, row), &lines);
        append_log(name, text_get(&lines), out);
    }
    if (out->length == length)
        text_append(out, "<p class=\"legend\">No node logged anything during this row.</p>\n");
}

/* ---- the whole row --------------------------------------------------------------------------- */

/* The page of a run has one verdict for all of its rows. */
static bool owns_verdict(const struct trial *trial, const struct try_row *row,
                         const struct page_run *run)
{
    const char *verdict = json_text_at(json_object_get(run->journal, "verdict"), "verdict");
    if (row->doubt.has_decided || strcmp(verdict, words_name_state(row->state)) != 0)
        return false;
    if (row->story.object)
        return true;
    for (const struct try_row *other = trial->rows; other < trial->rows + trial->row_count; other++)
        if (other != row && other->run == row->run && other->state != TRY_PENDING)
            return false;
    return true;
}

static void append_files(const struct trial *trial, const struct try_row *row,
                         const struct page_run *run, struct text *out)
{
    if (owns_verdict(trial, row, run))
        text_append(out, "<p><a href=\"%s/report.html\">All details of this row's run</a></p>\n",
                    run->name);
    else
        text_append(out, "<p class=\"legend\">The whole logs are in the directory %s.</p>\n",
                    run->name);
}

static void append_description(const struct trial *trial, const struct try_row *row,
                               struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text words = {};
    text_append(&words, "This is '");
    words_append_name(trial, row, &words);
    text_append(&words, "'");
    finding_words_append_fault(row, &words);
    text_append(&words, " ");
    users_describe_outage(trial, row, &words);
    page_append_element("p", text_get(&words), out);
    if (!row->suspicion.is_unconfirmed)
        return;
    text_clear(&words);
    text_append(&words, "--only ");
    report_append_shell_word(&words, text_get(&row->name));
    page_append_command("The data seemed wrong here too, but Sever confirms each kind of finding "
                        "only once. To confirm this row, add",
                        text_get(&words), out);
}

void page_row_append(const struct trial *trial, const struct try_row *row, struct page_run *run,
                     struct text *out)
{
    append_description(trial, row, out);
    if (row->state == TRY_FAIL)
        append_findings(trial, row, out);
    if (row->fault == TRY_SEARCH && trial->search.totals)
        text_append(out, "<p><a href=\"" TRY_SEARCH_DIRECTORY "/index.html\">All seeds</a></p>\n");
    for (size_t i = 0; !row->episode.was_played && i < row->story.log_count; i++)
        append_log(row->story.logs[i].node, row->story.logs[i].excerpt, out);
    if (!row->run || row->state == TRY_PENDING)
        return;
    load_run(trial, row->run, run);
    if (row->episode.was_played) {
        append_requests(trial, row, run, out);
        append_logs(trial, row, run, out);
    }
    append_files(trial, row, run, out);
}

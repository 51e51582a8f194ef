/* Derives what the HTML report draws from a run's journal and history, and escapes text. */
#include "chaos/report/html/data.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/reads.h"
#include "chaos/history/txn.h"
#include "proxy/base/plain.h"

#define NS_PER_SECOND 1e9
#define DURATION_MIN 1e-3
enum { CLIENTS_MAX = 100000 };

double html_seconds(const json_t *object, const char *name)
{
    return json_number_value(json_object_get(object, name)) / NS_PER_SECOND;
}

void html_append_text(struct text *out, const char *text)
{
    html_append_bytes(out, text, strlen(text));
}

void html_append_between(struct text *out, const char *before, const char *text, const char *after)
{
    text_append(out, "%s", before);
    html_append_text(out, text);
    text_append(out, "%s", after);
}

size_t html_whole_characters(const char *text, size_t length)
{
    size_t lead = length;
    while (lead > 0 && length - lead < 3 && (text[lead - 1] & 0xc0) == 0x80)
        lead--;
    unsigned char first = lead ? (unsigned char)text[lead - 1] : 0;
    size_t size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 ? 2 : 1;
    return lead && lead - 1 + size > length ? lead - 1 : length;
}

void html_append_bytes(struct text *out, const char *bytes, size_t length)
{
    struct text plain = {0};
    plain_append(&plain, bytes, length, PLAIN_LINES);
    for (const char *at = text_get(&plain); *at; at++) {
        const char *name = *at == '&'   ? "&amp;"
                           : *at == '<' ? "&lt;"
                           : *at == '>' ? "&gt;"
                           : *at == '"' ? "&quot;"
                                        : NULL;
        if (name)
            text_append(out, "%s", name);
        else
            text_append_bytes(out, at, 1);
    }
    text_free(&plain);
}

/* ---- the history ----------------------------------------------------------------------------- */

static bool is_in_minority(const struct html_report *html, const char *node, double at)
{
    size_t low = 0, high = html->span_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (html->spans[middle].end <= at)
            low = middle + 1;
        else
            high = middle;
    }
    const struct html_span *span = &html->spans[low];
    return low < html->span_count && at >= span->begin && span->has_minority &&
           strcmp(json_text_at(json_object_get(span->nodes, node), "side"), "minority") == 0;
}

/* Returns what the reads of the workload find. */
static enum html_found find_workload(const struct html_report *html)
{
    const char *name = json_text_at(json_object_get(html->journal, "experiment"), "workload");
    if (strcmp(name, "bank") == 0)
        return HTML_FOUND_ACCOUNTS;
    return strcmp(name, "counter") == 0 ? HTML_FOUND_COUNTER : HTML_FOUND_NOTHING;
}

/* Only a transaction that does nothing but read balances has a sum. */
static void sum_balances(const struct txn_history *txns, struct html_operation *operation)
{
    const struct txn *txn = &txns->txns[operation->source->value];
    operation->lowest = INFINITY;
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct txn_operation *step = &txns->operations[txn->operation + i];
        if (step->length != 1)
            return;
        operation->total += (double)step->value;
        operation->lowest = fmin(operation->lowest, (double)step->value);
    }
    operation->found = txn->count ? HTML_FOUND_ACCOUNTS : HTML_FOUND_NOTHING;
}

static void set_found(const struct history *history, enum html_found workload,
                      struct html_operation *operation)
{
    const struct history_operation *source = operation->source;
    if (operation_returns(source->function, OPERATION_RETURNS_ELEMENTS)) {
        operation->found = HTML_FOUND_SET;
        operation->total = (double)reads_response_of(history, source).size;
    } else if (history_reads(source->function) && workload == HTML_FOUND_COUNTER) {
        operation->found = HTML_FOUND_COUNTER;
        operation->total = source->value == HISTORY_NIL ? 0 : (double)source->value;
    } else if (operation_takes(source->function, OPERATION_TAKES_STEPS) &&
               workload == HTML_FOUND_ACCOUNTS) {
        sum_balances(history->txns, operation);
    }
}

[[nodiscard]]
static int read_history(struct html_report *html, struct error *error)
{
    static const enum html_outcome outcomes[] = {[HISTORY_OK] = HTML_OK,
                                                 [HISTORY_FAIL] = HTML_REFUSED,
                                                 [HISTORY_MISMATCH] = HTML_OK,
                                                 [HISTORY_UNKNOWN] = HTML_UNKNOWN};
    const struct history *history = html->history;
    double origin = html_seconds(html->journal, "history_origin_ns");
    enum html_found workload = find_workload(html);
    html->unanswered = history_unanswered_dequeue(history);
    html->count = history->count + history->final.unanswered;
    html->operations = memory_allocate_zeroed(html->count + 1, sizeof(*html->operations));
    for (size_t i = 0; i < html->count; i++) {
        bool last = i >= history->count;
        const struct history_operation *source = last ? &html->unanswered : &history->operations[i];
        uint64_t end_ns =
            source->settled_ns == HISTORY_NEVER ? source->invoke_ns : source->settled_ns;
        struct html_operation *operation = &html->operations[i];
        *operation = (struct html_operation){
            .source = source,
            .client = source->client + (uint32_t)(last ? i - history->count : 0),
            .outcome = outcomes[source->outcome],
            .begin = (double)source->invoke_ns / NS_PER_SECOND - origin,
            .end = (double)end_ns / NS_PER_SECOND - origin};
        if (operation->client >= CLIENTS_MAX) /* Each client has a row. */
            return error_set_at(error, -EINVAL, "history.jsonl",
                                "the client number %u is out of range", operation->client);
        html->clients = operation->client >= html->clients ? operation->client + 1 : html->clients;
        operation->began_in_minority = is_in_minority(html, source->node, operation->begin);
        operation->ended_in_minority = is_in_minority(html, source->node, operation->end);
        if (source->outcome == HISTORY_OK)
            set_found(history, workload, operation);
    }
    return 0;
}

/* ---- the journal ----------------------------------------------------------------------------- */

static bool has_minority(json_t *nodes)
{
    const char *name;
    json_t *node;
    json_object_foreach(nodes, name, node)
    {
        if (strcmp(json_text_at(node, "side"), "minority") == 0)
            return true;
    }
    return false;
}

static void read_spans(struct html_report *html)
{
    const json_t *periods = json_object_get(html->journal, "periods"), *period;
    size_t i;
    html->spans = memory_allocate_zeroed(json_array_size(periods) + 1, sizeof(*html->spans));
    json_array_foreach(periods, i, period)
    {
        html->spans[html->span_count++] = (struct html_span){
            .begin = html_seconds(period, "begin_ns"),
            .end = html_seconds(period, "end_ns"),
            .faulty = json_is_true(json_object_get(period, "faulty")),
            .partitioned = json_is_true(json_object_get(period, "partitioned")),
            .has_minority = has_minority(json_object_get(period, "nodes")),
            .nodes = json_object_get(period, "nodes"),
        };
    }
}

static bool is_explained(const json_t *expectation)
{
    return json_is_true(json_object_get(expectation, "explained"));
}

bool html_has_failed(const json_t *object)
{
    return strcmp(json_text_at(object, "verdict"), "fail") == 0;
}

/* The counterexample is that of the explained expectation, or else of the first that failed. */
static void mark_evidence(struct html_report *html)
{
    const json_t *expectations = json_object_get(html->verdict, "expectations"), *expectation;
    const json_t *number;
    size_t i, k;
    json_array_foreach(expectations, i, expectation)
    {
        if (html_has_failed(expectation) && json_object_get(expectation, "evidence") &&
            (!html->proof || (is_explained(expectation) && !is_explained(html->proof))))
            html->proof = expectation;
    }
    json_array_foreach(expectations, i, expectation)
    {
        json_array_foreach(json_object_get(expectation, "evidence"), k, number)
        {
            size_t operation = (size_t)json_integer_value(number);
            if (operation >= html->count || !html_has_failed(expectation))
                continue;
            html->operations[operation].evidence = true;
            html->operations[operation].proof |= expectation == html->proof;
        }
    }
}

int html_read(struct html_report *html, const struct html_run *run, struct error *error)
{
    html->journal = run->journal;
    html->history = run->history;
    html->verdict = json_object_get(html->journal, "verdict");
    if (!json_is_object(html->verdict))
        return error_set_at(error, -EINVAL, "journal.json", "the verdict is missing");
    read_spans(html);
    int code = read_history(html, error);
    const json_t *experiment = json_object_get(html->journal, "experiment");
    html->load_end =
        html_seconds(experiment, "duration_ns") + html_seconds(experiment, "halted_ns");
    html->duration = html->load_end;
    if (html->span_count && html->spans[html->span_count - 1].end > html->duration)
        html->duration = html->spans[html->span_count - 1].end;
    if (html->duration < DURATION_MIN)
        html->duration = 1;
    mark_evidence(html);
    return code;
}

void html_free(struct html_report *html)
{
    free(html->operations);
    free(html->spans);
}

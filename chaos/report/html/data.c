/* Reads what a run has left. A history's line has whatever its workload has, of which the page
 * shows the value as it stands. */
#include "chaos/report/html/data.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/plain.h"

#define NS_PER_SECOND 1e9
#define DURATION_MIN 1e-3
enum { CLIENTS_MAX = 100000 };

const char *html_string(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

double html_seconds(const json_t *object, const char *name)
{
    return json_number_value(json_object_get(object, name)) / NS_PER_SECOND;
}

void html_append_text(struct text *out, const char *text)
{
    html_append_bytes(out, text, strlen(text));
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

const char *html_side(const struct page *page, const char *node, double at)
{
    for (size_t i = 0; i < page->span_count; i++)
        if (at >= page->spans[i].begin && at < page->spans[i].end)
            return html_string(json_object_get(page->spans[i].nodes, node), "side");
    return "none";
}

bool html_has_minority(const struct html_span *span)
{
    json_t *nodes = (json_t *)(uintptr_t)span->nodes, *node;
    const char *name;
    json_object_foreach(nodes, name, node)
    {
        if (strcmp(html_string(node, "side"), "minority") == 0)
            return true;
    }
    return false;
}

bool html_is_minority(const struct page *page, const struct html_operation *operation)
{
    return strcmp(html_side(page, operation->node, operation->begin), "minority") == 0;
}

/* ---- the history ----------------------------------------------------------------------------- */

struct open { /* of a process: its operation, from 1 */
    json_int_t process;
    size_t operation;
};

struct reader {
    struct page *page;
    struct open *open; /* hash table by process */
    size_t open_size, open_count;
    double origin;
    bool transfers; /* were called: the keys of transactions are accounts */
};

static struct open *find_open(struct reader *reader, json_int_t process)
{
    size_t mask = reader->open_size - 1, slot = (size_t)process * 2654435761U & mask;
    while (reader->open[slot].operation && reader->open[slot].process != process)
        slot = (slot + 1) & mask;
    return &reader->open[slot];
}

static void grow_open(struct reader *reader)
{
    struct open *old = reader->open;
    size_t size = reader->open_size;
    reader->open_size = size ? 2 * size : 256;
    reader->open = memory_allocate_zeroed(reader->open_size, sizeof(*reader->open));
    for (size_t i = 0; i < size; i++)
        if (old[i].operation)
            *find_open(reader, old[i].process) = old[i];
    free(old);
}

static void set_value(struct html_operation *operation, const json_t *line)
{
    const json_t *value = json_object_get(line, "value");
    if (!value || (operation->value && json_is_null(value)))
        return;
    free(operation->value);
    operation->value = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
}

/* How many steps of a transaction have this function and a number: [["r","k1",95], ...]. */
static size_t count_steps(const json_t *steps, const char *function)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        const char *name = json_string_value(json_array_get(step, 0));
        count += name && strcmp(name, function) == 0 && json_is_integer(json_array_get(step, 2));
    }
    return count;
}

static void set_found(const struct reader *reader, struct html_operation *operation,
                      const json_t *value)
{
    bool read = strcmp(operation->function, "read") == 0;
    size_t size = json_array_size(value);
    if (read && strcmp(operation->key, "counter") == 0) {
        operation->found = HTML_FOUND_COUNTER;
        operation->total = (double)json_integer_value(value);
    } else if (read && json_is_array(value)) {
        operation->found = HTML_FOUND_SET;
        operation->total = (double)size;
    } else if (reader->transfers && size > 0 && count_steps(value, "r") == size) {
        operation->found = HTML_FOUND_ACCOUNTS;
        operation->lowest = INFINITY;
        for (size_t i = 0; i < size; i++) {
            double balance = json_number_value(json_array_get(json_array_get(value, i), 2));
            operation->total += balance;
            operation->lowest = fmin(operation->lowest, balance);
        }
    }
}

static json_int_t client_of(const json_t *line)
{
    const json_t *client = json_object_get(line, "client");
    return json_integer_value(client ? client : json_object_get(line, "process"));
}

static void on_invoke(struct reader *reader, const json_t *line, json_int_t process, double at)
{
    struct page *page = reader->page;
    if (2 * (reader->open_count + 1) > reader->open_size)
        grow_open(reader);
    struct open *open = find_open(reader, process);
    reader->open_count += open->operation == 0;
    *open = (struct open){process, page->count + 1};
    struct html_operation *operation = &page->operations[page->count++];
    *operation = (struct html_operation){
        .client = (uint32_t)client_of(line),
        .outcome = HTML_UNKNOWN,
        .begin = at,
        .end = at,
        .node = html_string(line, "node"),
        .function = html_string(line, "f"),
        .key = html_string(line, "key"),
        .reason = "",
    };
    set_value(operation, line);
    reader->transfers |= count_steps(json_object_get(line, "value"), "add") > 0;
    page->clients = operation->client >= page->clients ? operation->client + 1 : page->clients;
}

/* All of every read would be millions. */
static void keep_last_elements(json_t *line)
{
    json_t *all = json_object_get(line, "value"), *last = json_array();
    size_t size = json_array_size(all);
    for (size_t i = size > HTML_ELEMENTS_MAX ? size - HTML_ELEMENTS_MAX : 0; i < size; i++)
        json_array_append(last, json_array_get(all, i));
    json_object_set_new(line, "value", last);
}

/* A large read of a set lists only what changed. The page shows its size and its new elements. */
static void take_difference(struct html_operation *operation, json_t *line)
{
    const json_t *difference = json_object_get(line, "difference");
    json_t *added = json_object_get(difference, "added");
    operation->found = HTML_FOUND_SET;
    operation->total = (double)json_integer_value(json_object_get(difference, "size"));
    json_object_set(line, "value", added);
    json_object_del(line, "difference");
}

static void on_end(struct reader *reader, json_t *line, json_int_t process, double at)
{
    const struct open *open = reader->open_size ? find_open(reader, process) : NULL;
    const char *type = html_string(line, "type");
    if (!open || !open->operation)
        return;
    struct html_operation *operation = &reader->page->operations[open->operation - 1];
    bool failed = strcmp(type, "fail") == 0 && json_object_get(line, "error");
    operation->end = at;
    operation->outcome = failed                      ? HTML_REFUSED
                         : strcmp(type, "info") == 0 ? HTML_UNKNOWN
                                                     : HTML_OK; /* another value is an answer */
    operation->reason = html_string(line, "error");
    if (json_object_get(line, "difference"))
        take_difference(operation, line);
    else if (strcmp(type, "ok") == 0)
        set_found(reader, operation, json_object_get(line, "value"));
    if (operation->found == HTML_FOUND_SET)
        keep_last_elements(line);
    set_value(operation, line);
}

/* Each client has a row. */
static const char *find_flaw(const json_t *line)
{
    json_int_t client = client_of(line);
    return !json_is_object(line)                 ? "the line is not a JSON object"
           : client < 0 || client >= CLIENTS_MAX ? "the client number is out of range"
                                                 : NULL;
}

static int read_line(struct reader *reader, const char *text, size_t length, struct error *error)
{
    struct page *page = reader->page;
    json_t *line = json_loadb(text, length, 0, NULL);
    const char *flaw = find_flaw(line);
    if (flaw) {
        char place[40];
        snprintf(place, sizeof(place), "history.jsonl:%zu", page->line_count + 1);
        json_decref(line);
        return error_set_at(error, -EINVAL, place, "%s", flaw);
    }
    page->lines[page->line_count++] = line;
    const char *type = html_string(line, "type");
    json_int_t process = json_integer_value(json_object_get(line, "process"));
    double at = html_seconds(line, "time_ns") - reader->origin;
    if (strcmp(type, "invoke") == 0)
        on_invoke(reader, line, process, at);
    else if (strcmp(type, "final") != 0)
        on_end(reader, line, process, at);
    return 0;
}

static int read_history(struct reader *reader, const char *text, size_t length, struct error *error)
{
    struct page *page = reader->page;
    size_t lines = 1;
    for (size_t i = 0; i < length; i++)
        lines += text[i] == '\n';
    page->lines = memory_allocate_zeroed(lines, sizeof(*page->lines));
    page->operations = memory_allocate_zeroed(lines, sizeof(*page->operations));
    for (size_t at = 0; at < length;) {
        const char *end = memchr(text + at, '\n', length - at);
        size_t here = end ? (size_t)(end - text) - at : length - at;
        int code = here ? read_line(reader, text + at, here, error) : 0;
        if (code < 0)
            return code;
        at += here + 1;
    }
    return 0;
}

/* ---- the journal ----------------------------------------------------------------------------- */

static void read_spans(struct page *page)
{
    const json_t *periods = json_object_get(page->journal, "periods"), *period;
    size_t i;
    page->spans = memory_allocate_zeroed(json_array_size(periods) + 1, sizeof(*page->spans));
    json_array_foreach(periods, i, period)
    {
        page->spans[page->span_count++] = (struct html_span){
            .begin = html_seconds(period, "begin_ns"),
            .end = html_seconds(period, "end_ns"),
            .faulty = json_is_true(json_object_get(period, "faulty")),
            .partitioned = json_is_true(json_object_get(period, "partitioned")),
            .nodes = json_object_get(period, "nodes"),
        };
    }
}

static bool is_explained(const json_t *expectation)
{
    return json_is_true(json_object_get(expectation, "explained"));
}

static bool has_failed(const json_t *expectation)
{
    return strcmp(html_string(expectation, "verdict"), "fail") == 0;
}

/* The proof is of the expectation that is explained, or else of the first. */
static void mark_evidence(struct page *page)
{
    const json_t *expectations = json_object_get(page->verdict, "expectations"), *expectation;
    const json_t *number;
    size_t i, k;
    json_array_foreach(expectations, i, expectation)
    {
        if (has_failed(expectation) && json_object_get(expectation, "evidence") &&
            (!page->proof || (is_explained(expectation) && !is_explained(page->proof))))
            page->proof = expectation;
    }
    json_array_foreach(expectations, i, expectation)
    {
        json_array_foreach(json_object_get(expectation, "evidence"), k, number)
        {
            size_t operation = (size_t)json_integer_value(number);
            if (operation >= page->count || !has_failed(expectation))
                continue;
            page->operations[operation].evidence = true;
            page->operations[operation].proof |= expectation == page->proof;
        }
    }
}

int html_read(struct page *page, const char *history, size_t length, struct error *error)
{
    struct reader reader = {.page = page,
                            .origin = html_seconds(page->journal, "history_origin_ns")};
    page->verdict = json_object_get(page->journal, "verdict");
    if (!json_is_object(page->verdict))
        return error_set_at(error, -EINVAL, "journal.json", "the verdict is missing");
    int code = read_history(&reader, history, length, error);
    free(reader.open);
    read_spans(page);
    page->duration = html_seconds(json_object_get(page->journal, "experiment"), "duration_ns");
    if (page->span_count && page->spans[page->span_count - 1].end > page->duration)
        page->duration = page->spans[page->span_count - 1].end;
    if (page->duration < DURATION_MIN)
        page->duration = 1;
    mark_evidence(page);
    return code;
}

void html_free(struct page *page)
{
    for (size_t i = 0; i < page->count; i++)
        free(page->operations[i].value);
    for (size_t i = 0; i < page->line_count; i++)
        json_decref(page->lines[i]);
    free(page->operations);
    free(page->lines);
    free(page->spans);
}

/* Lays out a finding as plain text. */
#include "chaos/terminal/columns.h"
#include "chaos/terminal/terminal.h"
#include "chaos/try/output.h"
#include "proxy/base/minmax.h"
#include "proxy/base/plain.h"

#define INDENT "  "

static void append_lines(struct text *lines, struct text *out)
{
    for (char *rest = lines->data; rest && *rest;)
        terminal_append_wrapped(out, INDENT, "%s", strsep(&rest, "\n"));
    text_clear(lines);
}

/* ---- the evidence ---------------------------------------------------------------------------- */

enum { PART_INDENT, PART_TIME, PART_NODE, PART_REQUEST, PART_RESPONSE, PARTS };
enum { TIME_WIDTH = 7, NODE_WIDTH_MAX = 16, RESPONSE_WIDTH_MIN = 28 };

/* A request that is not known as it was sent has no separate response. */
static void choose_widths(const struct try_row *row, const struct story_proof *proof,
                          struct column *parts)
{
    size_t node = 0, request = 0;
    for (size_t i = 0; i < proof->request_count; i++) {
        [[gnu::cleanup(text_free)]] struct text words = {};
        finding_words_append_request(row, &proof->requests[i], &words);
        node = max_uint64(node, columns_measure(proof->requests[i].node));
        if (*proof->requests[i].request)
            request = max_uint64(request, columns_measure(text_get(&words)));
    }
    node = min_uint64(node, NODE_WIDTH_MAX);
    size_t room = OUTPUT_WIDTH - 1 - TIME_WIDTH - node - (PARTS - 1) * COLUMNS_GAP;
    parts[PART_INDENT] = (struct column){"", 1};
    parts[PART_TIME].width = TIME_WIDTH;
    parts[PART_NODE].width = node;
    parts[PART_REQUEST].width = min_uint64(request, room - RESPONSE_WIDTH_MIN);
    parts[PART_RESPONSE].width = room - parts[PART_REQUEST].width;
}

/* A long request gets the whole line, and its response the next one. */
static void append_request(const struct try_row *row, const struct story_request *request,
                           const struct column *layout, struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text words = {}, time = {};
    struct column parts[PARTS];
    memcpy(parts, layout, sizeof(parts));
    text_append(&time, "%5.1f s", (double)request->time_ns / (double)NS_PER_S);
    finding_words_append_request(row, request, &words);
    parts[PART_TIME].text = text_get(&time);
    parts[PART_NODE].text = request->node;
    parts[PART_REQUEST].text = text_get(&words);
    parts[PART_RESPONSE].text = request->response;
    if (!*request->request || columns_measure(text_get(&words)) > parts[PART_REQUEST].width) {
        parts[PART_REQUEST].width += COLUMNS_GAP + parts[PART_RESPONSE].width;
        columns_append(parts, PART_RESPONSE, out);
        parts[PART_REQUEST].width = layout[PART_REQUEST].width;
        parts[PART_TIME].text = parts[PART_NODE].text = parts[PART_REQUEST].text = "";
    }
    if (*request->request)
        columns_append(parts, PARTS, out);
}

/* The page has further lines. */
static void append_mentions(const struct story_proof *proof, struct text *out)
{
    enum { LINES_PER_NODE = 2, FEW_REQUESTS = 5 };
    size_t nodes = proof->request_count > FEW_REQUESTS ? 1 : 2;
    size_t shown = 0, of_node = 0;
    for (size_t i = 0; i < proof->mention_count && shown < nodes * LINES_PER_NODE; i++) {
        const struct story_log *mention = &proof->mentions[i];
        [[gnu::cleanup(text_free)]] struct text line = {};
        of_node = i && strcmp(mention->node, mention[-1].node) == 0 ? of_node + 1 : 1;
        if (of_node > LINES_PER_NODE)
            continue;
        text_append(&line, INDENT "%s logged: %s", mention->node, mention->excerpt);
        columns_append_clipped(text_get(&line), OUTPUT_WIDTH, out);
        text_append(out, "\n");
        shown++;
    }
}

static void append_symptom(const struct trial *trial, const struct try_row *row,
                           enum finding_class kind, struct text *out)
{
    const struct story_proof *proof = finding_words_find_proof(trial, row, kind);
    [[gnu::cleanup(text_free)]] struct text lines = {};
    struct column layout[PARTS] = {};
    finding_words_append_details(row, kind, &lines);
    append_lines(&lines, out);
    if (!proof)
        return;
    choose_widths(row, proof, layout);
    for (size_t i = 0; i < proof->request_count; i++)
        append_request(row, &proof->requests[i], layout, out);
    append_mentions(proof, out);
}

/* ---- whole findings -------------------------------------------------------------------------- */

void finding_text_append(const struct trial *trial, const struct try_finding *finding,
                         struct text *out)
{
    [[gnu::cleanup(text_free)]] struct text lines = {};
    text_append(&lines, "%s '", finding_words_introduce(finding));
    words_append_name(trial, finding->example, &lines);
    text_append(&lines, "'");
    finding_words_append_fault(finding->example, &lines);
    append_lines(&lines, out);
    append_symptom(trial, finding->example, finding->kind, out);
    finding_words_append_others(trial, finding, &lines);
    append_lines(&lines, out);
    plain_append_line(out, INDENT "Repeat: %s", text_get(&finding->example->again));
}

void finding_text_append_row(const struct trial *trial, const struct try_row *row, struct text *out)
{
    for (enum finding_class kind = 0; row->state == TRY_FAIL && kind < FINDING_CLASSES; kind++)
        if (row->findings[kind].length && symptoms_find_lead(row, kind) == kind)
            append_symptom(trial, row, kind, out);
    if (row->suspicion.is_unconfirmed)
        plain_append_line(out, INDENT "%s", text_get(&row->reason));
    if (row->again.length)
        plain_append_line(out, INDENT "Repeat: %s", text_get(&row->again));
}

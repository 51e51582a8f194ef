/* Draws the operations of each client as bars over time. A short run has a labelled bar for each
 * operation, and a longer one a plain stroke. In a long run, strokes that are close together are
 * merged, so that the size of the report does not grow with the number of operations. */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/history.h"
#include "chaos/history/reads.h"
#include "chaos/history/txn.h"
#include "chaos/report/html/data.h"

enum { BARS_MAX = 4000, STRETCH = 100000, ROW_MAX = 14, LABEL_MAX = 160 /* bytes */ };
enum { HEIGHT_MAX = 500, NAME_HEIGHT = 12, LISTED_CLIENTS_MAX = 20, STROKES_MAX = 50000 };
enum { ELEMENTS_MAX = 6 }; /* A label shows only the newest elements of a set. */

const char *const html_outcome_colours[HTML_OUTCOMES] = {"#7fb2d6", "#858585", "#e69f00"};
const char *const html_outcome_names[HTML_OUTCOMES] = {"completed", "refused", "unknown outcome"};

/* Appends a text such as " reads k1 [3,7], k2 [], appends 9 to k2". */
static void append_steps(const struct txn_history *txns, const struct history_operation *operation,
                         struct text *out)
{
    const struct txn *txn = &txns->txns[operation->value];
    const struct txn_operation *steps = txns->operations + txn->operation;
    for (uint32_t i = 0; i < txn->count; i++) {
        bool writes = steps[i].length == TXN_WRITES;
        const char *key = txn_key_name(txns, steps[i].key);
        text_append(out, "%s", i ? "," : "");
        if (i == 0 || writes != (steps[i - 1].length == TXN_WRITES))
            text_append(out, !writes          ? " reads"
                             : txns->lists    ? " appends"
                             : txns->balances ? " adds"
                                              : " writes");
        if (writes)
            text_append(out, " %" PRId64 " to %s", steps[i].value, key);
        else
            text_append(out, " %s %s", key, operation->outcome == HISTORY_OK ? "" : "null");
        if (!writes && operation->outcome == HISTORY_OK)
            txn_write_read(txns, &steps[i], out);
    }
}

static void append_elements(struct reads_response set, struct text *out)
{
    bool cut = set.size > ELEMENTS_MAX;
    size_t first = set.added_count > ELEMENTS_MAX ? set.added_count - ELEMENTS_MAX : 0;
    if (cut)
        text_append(out, "%zu elements, ", set.size);
    text_append(out, cut ? "[..." : "[");
    for (size_t i = first; i < set.added_count; i++)
        text_append(out, "%s%" PRId64, cut || i > first ? "," : "", set.added[i]);
    text_append(out, "]");
}

static void append_owner(const struct history_operation *operation, struct text *out)
{
    text_append(out, "owner %" PRId64, operation->value);
    if (history_has_token(operation))
        text_append(out, ", token %" PRId64, operation->token);
    if (operation->outcome == HISTORY_MISMATCH)
        text_append(out, operation_returns(operation->function, OPERATION_RETURNS_TOKEN)
                             ? ", busy"
                             : ", not held");
}

static void append_call(const struct history *history, const struct html_operation *operation,
                        struct text *out)
{
    const struct history_operation *source = operation->source;
    struct text value = {0};
    text_append(out, " %s%s%s", history_function_name(source->function), source->key[0] ? " " : "",
                source->key);
    if (operation->found == HTML_FOUND_SET)
        append_elements(reads_response_of(history, source), &value);
    else if (operation_takes(source->function, OPERATION_TAKES_OWNER))
        append_owner(source, &value);
    else
        history_append_value(history, source, false, &value);
    bool nil = strcmp(text_get(&value), "null") == 0;
    if (!nil || operation->outcome == HTML_OK)
        text_append(out, ": %s", nil ? "nothing" : text_get(&value));
    text_free(&value);
}

void html_append_label(const struct html_report *html, const struct html_operation *operation,
                       struct text *out)
{
    struct text label = {0};
    text_append(&label, "c%u", operation->client);
    if (operation_takes(operation->source->function, OPERATION_TAKES_STEPS))
        append_steps(html->history->txns, operation->source, &label);
    else
        append_call(html->history, operation, &label);
    if (operation->found == HTML_FOUND_ACCOUNTS)
        text_append(&label, " (sum %.0f)", operation->total);
    if (operation->source->timed_out) /* Nobody refused it. */
        text_append(&label, " (timed out)");
    else if (operation->outcome != HTML_OK)
        text_append(&label, " (%s%s%s)", html_outcome_names[operation->outcome],
                    operation->source->reason[0] ? ": " : "", operation->source->reason);
    bool whole = label.length <= LABEL_MAX;
    html_append_bytes(out, text_get(&label),
                      whole ? label.length : html_whole_characters(text_get(&label), LABEL_MAX));
    text_append(out, "%s%s", whole ? "" : "...", operation->source->node[0] ? " on " : "");
    html_append_text(out, operation->source->node);
    text_free(&label);
}

void html_append_bar(const struct html_report *html, const struct html_operation *operation,
                     double y, double height, bool evidence)
{
    const char *colour = evidence ? HTML_EVIDENCE : html_outcome_colours[operation->outcome];
    double x = html_x(html, operation->begin), width = html_x(html, operation->end) - x;
    text_append(html->out,
                "<rect%s x=\"%.4f%%\" y=\"%.1f\" width=\"%.4f%%\" height=\"%.1f\" fill=\"%s\" "
                "stroke=\"%s\"><title>",
                evidence ? " class=\"bad\" stroke-width=\"4\"" : "", x, y,
                width < HTML_BAR_MIN ? HTML_BAR_MIN : width, height, colour, colour);
    html_append_label(html, operation, html->out);
    text_append(html->out, ", %.3f to %.3f s</title></rect>\n", operation->begin, operation->end);
}

void html_append_key(const struct html_report *html, const char *colour, const char *kind,
                     const char *name)
{
    text_append(
        html->out,
        "<span><svg width=\"18\" height=\"12\"><rect class=\"%s\" width=\"14\" height=\"12\" "
        "fill=\"%s\"/></svg>%s</span> &#160; ",
        kind, colour, name);
}

static void append_legend(const struct html_report *html, bool evidence)
{
    text_append(html->out, "<p class=\"legend\">");
    for (int i = 0; i < HTML_OUTCOMES; i++)
        html_append_key(html, html_outcome_colours[i], "",
                        i == HTML_REFUSED ? "refused or failed" : html_outcome_names[i]);
    if (evidence)
        html_append_key(html, HTML_EVIDENCE, "bad", "part of a counterexample");
    text_append(html->out, "</p>\n");
}

/* Finds each client's node, or NULL if it was idle. Returns false if a client used several. */
static bool find_client_nodes(const struct html_report *html, const char **nodes)
{
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *operation = &html->operations[i];
        const char **node = &nodes[operation->client];
        if (!operation->source->node[0] || (*node && strcmp(*node, operation->source->node) != 0))
            return false;
        *node = operation->source->node;
    }
    return true;
}

/* Lists each client's node ("c0 uses n1"), which explains why only some rows have refusals. */
static void append_client_nodes(const struct html_report *html)
{
    const char *nodes[LISTED_CLIENTS_MAX] = {0}, *before = "<p class=\"legend\">";
    if (html->clients > LISTED_CLIENTS_MAX || !find_client_nodes(html, nodes))
        return;
    for (uint32_t client = 0; client < html->clients; client++) {
        if (!nodes[client])
            continue;
        text_append(html->out, "%sc%u&#160;uses&#160;", before, client);
        html_append_text(html->out, nodes[client]);
        before = ", ";
    }
    text_append(html->out, ".</p>\n");
}

static void append_names(const struct html_report *html, double row)
{
    uint32_t every = 1;
    while (every * row < NAME_HEIGHT)
        every *= 10;
    text_append(html->out,
                "<g class=\"ink names\" fill=\"#555\" text-anchor=\"end\" font-size=\"10\">");
    for (uint32_t client = 0; client < html->clients; client += every)
        text_append(html->out, "<text x=\"%d%%\" dx=\"-4\" y=\"%.1f\">c%u</text>", HTML_LEFT,
                    client * row + 10, client);
    text_append(html->out, "</g>\n");
}

struct stroke {
    bool drawn;
    double begin, end;
};

static void append_stroke(const struct html_report *html, struct stroke stroke, uint32_t client)
{
    if (stroke.drawn)
        text_append(html->out, "M%.0f %uv4h%.0fv-4z", stroke.begin, 5 * client,
                    stroke.end - stroke.begin);
}

/* Draws one unlabelled path for all operations with this outcome. A row is 5 units high. */
static void append_strokes(const struct html_report *html, enum html_outcome outcome)
{
    bool merges = html->count > STROKES_MAX;
    double gap = (double)STRETCH * html->clients / STROKES_MAX;
    struct stroke *pending = memory_allocate_zeroed(html->clients, sizeof(*pending));
    text_append(html->out,
                "<path fill=\"%s\" stroke=\"%s\" stroke-linejoin=\"round\" "
                "vector-effect=\"non-scaling-stroke\" d=\"",
                html_outcome_colours[outcome], html_outcome_colours[outcome]);
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *operation = &html->operations[i];
        if (operation->outcome != outcome)
            continue;
        struct stroke *last = &pending[operation->client];
        struct stroke next = {true,
                              (html_x(html, operation->begin) - HTML_LEFT) / HTML_WIDE * STRETCH,
                              (html_x(html, operation->end) - HTML_LEFT) / HTML_WIDE * STRETCH};
        if (!merges) {
            append_stroke(html, next, operation->client);
        } else if (last->drawn && next.begin <= last->end + gap) {
            last->end = fmax(last->end, next.end);
        } else {
            append_stroke(html, *last, operation->client);
            *last = next;
        }
    }
    for (uint32_t client = 0; client < html->clients; client++)
        append_stroke(html, pending[client], client);
    text_append(html->out, "\"/>\n");
    free(pending);
}

static void append_bars(const struct html_report *html, double row, bool evidence)
{
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *operation = &html->operations[i];
        if (operation->evidence == evidence)
            html_append_bar(html, operation, operation->client * row, row * 0.8, evidence);
    }
}

/* If there are too many operations to label each, only those that show a failure have labels. */
static void append_operations(const struct html_report *html, double row)
{
    if (html->count > BARS_MAX) {
        text_append(html->out,
                    "<svg x=\"%d%%\" width=\"%d%%\" height=\"%.0f\" viewBox=\"0 0 %d %u\" "
                    "preserveAspectRatio=\"none\">\n",
                    HTML_LEFT, HTML_WIDE, row * html->clients, STRETCH, 5 * html->clients);
        for (int i = 0; i < HTML_OUTCOMES; i++)
            append_strokes(html, (enum html_outcome)i);
        text_append(html->out, "</svg>\n");
    } else {
        append_bars(html, row, false);
    }
    append_bars(html, row, true); /* The evidence is drawn on top. */
}

void html_append_lanes(const struct html_report *html)
{
    if (html->count == 0)
        return;
    double row = (double)HEIGHT_MAX / html->clients;
    row = row > ROW_MAX ? ROW_MAX : row;
    double bottom = row * html->clients + 4;
    text_append(html->out, "<section><h2>Operations by client</h2>\n");
    append_legend(html, html->proof != NULL);
    append_client_nodes(html);
    if (html->count > STROKES_MAX)
        text_append(html->out,
                    "<p class=\"legend\">Operations with the same outcome are drawn as one bar if "
                    "they are at most %.3g ms apart.</p>\n",
                    1e3 * html->duration * html->clients / STROKES_MAX);
    html_begin_picture(html, "time", "The operations of each client over time", bottom + 20,
                       bottom);
    append_names(html, row);
    append_operations(html, row);
    html_append_axis(html, bottom);
    html_end_picture(html);
    text_append(html->out, "</section>\n");
}

/* The operations of each client as bars over time. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"

enum { BARS_MAX = 4000, STRETCH = 100000, ROW_MAX = 14, LABEL_MAX = 160 /* bytes */ };
enum { HEIGHT_MAX = 500, NAME_HEIGHT = 12, ASKERS_MAX = 20 };
/* A bar has its true length, so that it can be zoomed; its outline lets the shortest be seen. */
#define BAR_MIN 1e-4 /* of a hundred: one of no length has no outline */

static const char *const colours[HTML_OUTCOMES] = {"#7fb2d6", "#858585", "#e69f00"};
const char *const html_outcome_names[HTML_OUTCOMES] = {"completed", "refused", "unknown outcome"};

static const char *verb_of(const char *function)
{
    return strcmp(function, "r") == 0        ? "reads"
           : strcmp(function, "append") == 0 ? "appends"
           : strcmp(function, "add") == 0    ? "adds"
                                             : "writes";
}

/* "reads k1 [3,7], k2 [], appends 9 to k2" */
static void append_steps(const json_t *steps, struct text *out)
{
    const char *last = "";
    const json_t *step;
    size_t i;
    json_array_foreach(steps, i, step)
    {
        const char *function = json_string_value(json_array_get(step, 0));
        const char *key = json_string_value(json_array_get(step, 1));
        const char *verb = verb_of(function ? function : "");
        char *value = json_dumps(json_array_get(step, 2), JSON_ENCODE_ANY | JSON_COMPACT);
        bool reads = strcmp(verb, "reads") == 0, same = strcmp(verb, last) == 0;
        key = key ? key : "?";
        text_append(out, "%s%s%s %s%s%s", i ? "," : "", same ? "" : " ", same ? "" : verb,
                    reads   ? key
                    : value ? value
                            : "?",
                    reads ? " " : " to ", reads ? value ? value : "?" : key);
        free(value);
        last = verb;
    }
}

void html_append_label(const struct html_operation *operation, struct text *out)
{
    struct text label = {0};
    json_t *steps = strcmp(operation->function, "txn") == 0 && operation->value
                        ? json_loads(operation->value, 0, NULL)
                        : NULL;
    text_append(&label, "c%u", operation->client);
    if (!steps)
        text_append(&label, " %s%s%s", operation->function, operation->key[0] ? " " : "",
                    operation->key);
    append_steps(steps, &label);
    if (steps)
        json_decref(steps);
    else if (operation->found == HTML_FOUND_SET && operation->total > HTML_ELEMENTS_MAX &&
             operation->value)
        text_append(&label, ": %.0f elements, [...%s%s", operation->total,
                    strcmp(operation->value, "[]") == 0 ? "" : ",", operation->value + 1);
    else if (operation->value && strcmp(operation->value, "null") != 0)
        text_append(&label, ": %s", operation->value);
    else if (operation->outcome == HTML_OK)
        text_append(&label, ": nothing");
    if (operation->found == HTML_FOUND_ACCOUNTS)
        text_append(&label, " (sum %.0f)", operation->total);
    if (strcmp(operation->reason, "timed out") == 0) /* nobody has refused it */
        text_append(&label, " (timed out)");
    else if (operation->outcome != HTML_OK)
        text_append(&label, " (%s%s%s)", html_outcome_names[operation->outcome],
                    operation->reason[0] ? ": " : "", operation->reason);
    bool whole = label.length <= LABEL_MAX;
    html_append_bytes(out, text_get(&label),
                      whole ? label.length : html_whole_characters(text_get(&label), LABEL_MAX));
    text_append(out, "%s%s", whole ? "" : "...", operation->node[0] ? " on " : "");
    html_append_text(out, operation->node);
    text_free(&label);
}

void html_append_bar(const struct page *page, const struct html_operation *operation, double y,
                     double height, bool evidence)
{
    const char *colour = evidence ? HTML_EVIDENCE : colours[operation->outcome];
    double x = html_x(page, operation->begin), width = html_x(page, operation->end) - x;
    text_append(page->out,
                "<rect%s x=\"%.4f%%\" y=\"%.1f\" width=\"%.4f%%\" height=\"%.1f\" fill=\"%s\" "
                "stroke=\"%s\"><title>",
                evidence ? " class=\"bad\" stroke-width=\"4\"" : "", x, y,
                width < BAR_MIN ? BAR_MIN : width, height, colour, colour);
    html_append_label(operation, page->out);
    text_append(page->out, ", %.3f to %.3f s</title></rect>\n", operation->begin, operation->end);
}

void html_append_key(const struct page *page, const char *colour, const char *kind,
                     const char *name)
{
    text_append(
        page->out,
        "<span><svg width=\"18\" height=\"12\"><rect class=\"%s\" width=\"14\" height=\"12\" "
        "fill=\"%s\"/></svg>%s</span> &#160; ",
        kind, colour, name);
}

static void append_legend(const struct page *page, bool evidence)
{
    text_append(page->out, "<p class=\"legend\">");
    for (int i = 0; i < HTML_OUTCOMES; i++)
        html_append_key(page, colours[i], "",
                        i == HTML_REFUSED ? "refused or failed" : html_outcome_names[i]);
    if (evidence)
        html_append_key(page, HTML_EVIDENCE, "bad", "part of a counterexample");
    text_append(page->out, "</p>\n");
}

/* The node of each client, NULL for one that did nothing. False if one has asked several. */
static bool find_asked(const struct page *page, const char **asked)
{
    for (size_t i = 0; i < page->count; i++) {
        const struct html_operation *operation = &page->operations[i];
        const char **node = &asked[operation->client];
        if (!operation->node[0] || (*node && strcmp(*node, operation->node) != 0))
            return false;
        *node = operation->node;
    }
    return true;
}

/* Lists each client's node ("c0 uses n1"), which explains why only some rows have refusals. */
static void append_asked(const struct page *page)
{
    const char *asked[ASKERS_MAX] = {0}, *before = "<p class=\"legend\">";
    if (page->clients > ASKERS_MAX || !find_asked(page, asked))
        return;
    for (uint32_t client = 0; client < page->clients; client++) {
        if (!asked[client])
            continue;
        text_append(page->out, "%sc%u&#160;uses&#160;", before, client);
        html_append_text(page->out, asked[client]);
        before = ", ";
    }
    text_append(page->out, ".</p>\n");
}

static void append_names(const struct page *page, double row)
{
    uint32_t every = 1;
    while (every * row < NAME_HEIGHT)
        every *= 10;
    text_append(page->out,
                "<g class=\"ink names\" fill=\"#555\" text-anchor=\"end\" font-size=\"10\">");
    for (uint32_t client = 0; client < page->clients; client += every)
        text_append(page->out, "<text x=\"%d%%\" dx=\"-4\" y=\"%.1f\">c%u</text>", HTML_LEFT,
                    client * row + 10, client);
    text_append(page->out, "</g>\n");
}

/* A path for all that went the same way, without words: a tenth of the bytes. A row is 5 high. */
static void append_strokes(const struct page *page, enum html_outcome outcome)
{
    text_append(page->out,
                "<path fill=\"%s\" stroke=\"%s\" stroke-linejoin=\"round\" "
                "vector-effect=\"non-scaling-stroke\" d=\"",
                colours[outcome], colours[outcome]);
    for (size_t i = 0; i < page->count; i++) {
        const struct html_operation *operation = &page->operations[i];
        double begin = (html_x(page, operation->begin) - HTML_LEFT) / HTML_WIDE * STRETCH;
        double end = (html_x(page, operation->end) - HTML_LEFT) / HTML_WIDE * STRETCH;
        if (operation->outcome == outcome)
            text_append(page->out, "M%.0f %uv4h%.0fv-4z", begin, 5 * operation->client,
                        end - begin);
    }
    text_append(page->out, "\"/>\n");
}

static void append_bars(const struct page *page, double row, bool evidence)
{
    for (size_t i = 0; i < page->count; i++) {
        const struct html_operation *operation = &page->operations[i];
        if (operation->evidence == evidence)
            html_append_bar(page, operation, operation->client * row, row * 0.8, evidence);
    }
}

/* Where there are too many for a bar with words each, only what shows a failure has them. */
static void append_operations(const struct page *page, double row)
{
    if (page->count > BARS_MAX) {
        text_append(page->out,
                    "<svg x=\"%d%%\" width=\"%d%%\" height=\"%.0f\" viewBox=\"0 0 %d %u\" "
                    "preserveAspectRatio=\"none\">\n",
                    HTML_LEFT, HTML_WIDE, row * page->clients, STRETCH, 5 * page->clients);
        for (int i = 0; i < HTML_OUTCOMES; i++)
            append_strokes(page, (enum html_outcome)i);
        text_append(page->out, "</svg>\n");
    } else {
        append_bars(page, row, false);
    }
    append_bars(page, row, true); /* on top */
}

void html_append_lanes(const struct page *page)
{
    if (page->count == 0)
        return;
    double row = (double)HEIGHT_MAX / page->clients;
    row = row > ROW_MAX ? ROW_MAX : row;
    double bottom = row * page->clients + 4;
    text_append(page->out, "<section><h2>Operations by client</h2>\n");
    append_legend(page, page->proof != NULL);
    append_asked(page);
    html_begin_picture(page, "time", "The operations of each client over time", bottom + 20,
                       bottom);
    append_names(page, row);
    append_operations(page, row);
    html_append_axis(page, bottom);
    html_end_picture(page);
    text_append(page->out, "</section>\n");
}

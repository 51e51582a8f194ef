/* Draws each node's role over time, and marks the times at which several nodes led. */
#include <string.h>

#include "chaos/report/html/data.h"

enum { TOP = 10, ROW = 24, BAR = 18 };
#define LEADER_COLOUR "#0072b2"
#define OTHER_COLOUR "#c4ccd2"

/* Opens an element that covers the time of `interval`. */
static void begin_box(const struct html_report *html, const char *tag, const json_t *interval,
                      size_t y, size_t height)
{
    double left = html_x(html, html_seconds(interval, "begin_ns"));
    double right = html_x(html, html_seconds(interval, "end_ns"));
    text_append(html->out, "<%s x=\"%.4f%%\" width=\"%.4f%%\" y=\"%zu\" height=\"%zu\">", tag, left,
                right > left ? right - left : 0, y, height);
}

/* The nested picture clips the name of the role to its bar. */
static void append_span(const struct html_report *html, const json_t *span, size_t row)
{
    bool leads = json_is_true(json_object_get(span, "leads"));
    const char *role = json_text_at(span, "role");
    begin_box(html, "svg class=\"role\"", span, TOP + row * ROW, BAR);
    html_append_between(html->out, "<title>", role, "</title>");
    text_append(html->out,
                "<rect width=\"100%%\" height=\"100%%\" fill=\"%s\"/><text x=\"4\" y=\"13\" "
                "font-size=\"11\" fill=\"%s\">",
                leads ? LEADER_COLOUR : OTHER_COLOUR, leads ? "#fff" : "#222");
    html_append_between(html->out, "", role, "</text></svg>\n");
}

static void append_row(const struct html_report *html, const char *node, size_t row)
{
    const json_t *span;
    size_t i;
    text_append(html->out,
                "<text class=\"ink names\" fill=\"#555\" text-anchor=\"end\" font-size=\"11\" "
                "x=\"%d%%\" dx=\"-4\" y=\"%zu\">",
                HTML_LEFT, TOP + row * ROW + 13);
    html_append_between(html->out, "", node, "</text>\n");
    json_array_foreach(json_object_get(html->journal, "role_spans"), i, span)
    {
        if (strcmp(json_text_at(span, "node"), node) == 0 && html_seconds(span, "end_ns") > 0)
            append_span(html, span, row);
    }
}

void html_append_roles(const struct html_report *html)
{
    const json_t *nodes = json_object_get(json_object_get(html->journal, "experiment"), "nodes");
    const json_t *overlaps = json_object_get(html->journal, "leader_overlaps"), *item;
    size_t i, bottom = TOP + json_array_size(nodes) * ROW + 4;
    if (!json_array_size(json_object_get(html->journal, "role_spans")) || !html->span_count)
        return;
    text_append(html->out, "<section><h2>Roles</h2>\n<p class=\"legend\">");
    html_append_key(html, LEADER_COLOUR, "", "leader");
    html_append_key(html, OTHER_COLOUR, "", "another role");
    if (json_array_size(overlaps))
        html_append_key(html, HTML_EVIDENCE, "bad", "several leaders at once");
    html_append_key(html, HTML_BAND, "band", "a fault is active");
    text_append(html->out, "In a gap, the node was down or paused, or its role is unknown.</p>\n");
    if (html->count == 0) /* Otherwise the charts have these labels. */
        html_append_strip(html);
    html_begin_picture(html, "time", "The role of each node over time", (double)bottom + 20,
                       (double)bottom);
    json_array_foreach(overlaps, i, item)
    {
        begin_box(html, "rect class=\"bad overlap\" fill=\"" HTML_EVIDENCE "\"", item, 0, bottom);
        text_append(html->out, "</rect>\n");
    }
    json_array_foreach(nodes, i, item) append_row(html, json_string_value(item) ?: "", i);
    html_append_axis(html, (double)bottom);
    html_end_picture(html);
    text_append(html->out, "</section>\n");
}

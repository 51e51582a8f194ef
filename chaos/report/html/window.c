/* Draws a small timeline with a lane for each node. Responses share a fixed number of slots, so
 * the size does not depend on the number of requests. */
#include <math.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/json_text.h"

#define HIT_COLOUR "#9a6a12"
enum {
    SLOTS = 100,
    LANE = 24,
    LABEL = 11,
    STRIP = 5,
    AXIS = 18,
    NAME_LINE = 19,
    HIT_TOP = 6,
    HIT_HEIGHT = 3
};
enum look { LOOK_NONE, LOOK_HANGS, LOOK_FAILS, LOOK_SERVES, LOOKS }; /* A later one wins. */

static const struct {
    enum html_outcome colour;
    const char *name;
} looks[LOOKS] = {[LOOK_HANGS] = {HTML_UNKNOWN, "timed out"},
                  [LOOK_FAILS] = {HTML_REFUSED, "failed"},
                  [LOOK_SERVES] = {HTML_OK, "succeeded"}};

static size_t find_slot(const struct html_report *html, double at)
{
    return (size_t)fmin(fmax((at - html->begin) / html->duration * SLOTS, 0), SLOTS - 1);
}

static void fill_slots(const struct html_report *html, const char *node, bool reads,
                       enum look *slots)
{
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *request = &html->operations[i];
        const struct history_operation *source = request->source;
        if (request->end < html->begin || request->begin > html->begin + html->duration)
            continue;
        if (history_reads(source->function) != reads || strcmp(source->node, node) != 0)
            continue;
        enum look look = request->outcome == HTML_OK ? LOOK_SERVES : LOOK_FAILS;
        if (source->timed_out)
            look = LOOK_HANGS;
        size_t last = find_slot(html, request->end);
        for (size_t at = source->timed_out ? find_slot(html, request->begin) : last; at <= last;
             at++)
            slots[at] = look > slots[at] ? look : slots[at];
    }
}

static void append_strip(const struct html_report *html, const char *node, bool reads, size_t y)
{
    enum look slots[SLOTS] = {0};
    double step = html->duration / SLOTS;
    fill_slots(html, node, reads, slots);
    for (size_t at = 0, end = 0; at < SLOTS; at = end) {
        while (end < SLOTS && slots[end] == slots[at])
            end++;
        if (slots[at] == LOOK_NONE)
            continue;
        text_append(html->out, "<rect fill=\"%s\"", html_outcome_colours[looks[slots[at]].colour]);
        html_append_box(html, html->begin + (double)at * step, html->begin + (double)end * step, y,
                        STRIP);
        text_append(html->out, "</rect>");
    }
}

static void append_hits(const struct html_report *html, const char *node, size_t y)
{
    const json_t *fault;
    size_t i;
    json_array_foreach(json_object_get(html->journal, "faults"), i, fault)
    {
        double begin = html_seconds(fault, "begin_ns"), end = html->begin + html->duration;
        if (json_is_number(json_object_get(fault, "end_ns")))
            end = fmin(end, html_seconds(fault, "end_ns"));
        if (strcmp(json_text_at(fault, "node"), node) != 0 || end <= fmax(begin, html->begin))
            continue;
        text_append(html->out, "<rect class=\"hit\" fill=\"" HIT_COLOUR "\"");
        html_append_box(html, begin, end, y, HIT_HEIGHT);
        text_append(html->out, "</rect>");
    }
}

static void append_lanes(const struct html_report *html)
{
    const json_t *nodes = json_object_get(json_object_get(html->journal, "experiment"), "nodes");
    size_t height = json_array_size(nodes) * LANE, top = 0;
    html_begin_picture(html, "window", "The responses of each node", (double)height + AXIS,
                       (double)height);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *node = json_text(json_array_get(nodes, i));
        text_append(html->out, "<text class=\"ink\" font-size=\"11\" y=\"%zu\">", top + NAME_LINE);
        html_append_between(html->out, "", node, "</text>");
        text_append(html->out,
                    "<line class=\"rule\" stroke=\"#ccc\" x2=\"100%%\" y1=\"%zu\" y2=\"%zu\"/>",
                    top + LANE + 1, top + LANE + 1);
        append_hits(html, node, top + HIT_TOP);
        append_strip(html, node, false, top + LABEL);
        append_strip(html, node, true, top + LABEL + STRIP + 1);
        top += LANE;
    }
    html_append_axis(html, (double)height);
    html_end_picture(html);
}

void html_append_window(const struct html_run *run, double begin, double end, struct text *out)
{
    struct html_report html = {.out = out};
    if (html_read(&html, run, &(struct error){0}) == 0 && fmin(end, html.duration) > begin) {
        html.begin = fmax(begin, 0);
        html.duration = fmin(end, html.duration) - html.begin;
        append_lanes(&html);
    }
    html_free(&html);
}

void html_append_window_legend(struct text *out)
{
    const struct html_report html = {.out = out};
    text_append(out, "<p class=\"legend\">");
    for (enum look look = LOOK_SERVES; look > LOOK_NONE; look--)
        html_append_key(&html, html_outcome_colours[looks[look].colour], "", looks[look].name);
    html_append_key(&html, HTML_BAND, "band", "fault");
    html_append_key(&html, HIT_COLOUR, "hit", "the node that it hits");
    text_append(out, " Writes are drawn above reads.</p>\n");
}

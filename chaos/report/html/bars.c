/* Every fault gets a bar with a tooltip, however crowded its lane is. Only its label may be cut
 * off, where the next bar of the same row begins. Zooming in reveals the rest. */
#include "chaos/report/html/bars.h"

#include <math.h>
#include <string.h>

#include "proxy/base/array.h"

enum { LABEL_ROWS = 2 /* This many rows may be used just to make room for labels. */ };
enum { ROWS_MAX = 8 /* Further simultaneous faults overlap. */ };
#define LETTER 0.75 /* a letter's width on a laptop, in percent */

static const struct {
    const char *kind, *name, *colour;
} looks[] = {{"", "step", "#858585"},
             {"partition", "partition", "#d55e00"},
             {"link", "link fault", "#c9b400"},
             {"process", "stop or restart", "#8a4fd0"},
             {"pause", "pause", "#e06fae"},
             {"cpu", "slow node", "#5f7f95"},
             {"clock", "clock", "#009e73"},
             {"disk", "disk", "#8c613c"},
             {"membership", "membership", "#17b4cf"},
             {"command", "command", "#858585"}};
enum { LOOKS = sizeof(looks) / sizeof(looks[0]) };

struct bar {
    const char *label;
    double begin, end, label_end; /* in seconds */
    size_t look, row;
    bool has_no_effect;
};

static void add(struct bars *bars, const char *kind, struct bar bar)
{
    for (size_t i = 0; i < LOOKS; i++)
        bar.look = strcmp(looks[i].kind, kind) == 0 ? i : bar.look;
    bar.label_end = INFINITY;
    bars->kinds |= 1u << bar.look;
    ARRAY_APPEND(bars->items, bars->count, bar);
}

static struct bar bar_of(const json_t *step, double begin, double end)
{
    return (struct bar){.label = json_text_at(step, "became"),
                        .begin = begin,
                        .end = end,
                        .has_no_effect = strcmp(json_text_at(step, "proof"), "unproved") == 0 &&
                                         !html_step_can_fail(step)};
}

/* Prefers a row in which the last label has ended, and then the row that has been free longest. */
static size_t choose_row(const struct html_report *html, struct bar *const *last, size_t rows,
                         double begin)
{
    size_t best = 0;
    for (size_t row = 0; row < rows; row++) {
        double label_x = html_x(html, last[row]->begin) + LETTER * (double)strlen(last[row]->label);
        if (last[row]->end <= begin && label_x <= html_x(html, begin))
            return row;
        best = last[row]->end < last[best]->end ? row : best;
    }
    return rows < LABEL_ROWS || (rows < ROWS_MAX && last[best]->end > begin) ? rows : best;
}

struct bars bars_find(const struct html_report *html, const char *node)
{
    const json_t *faults = json_object_get(html->journal, "faults"), *fault;
    const json_t *steps = json_object_get(html->journal, "timeline");
    struct bar *last[ROWS_MAX] = {0};
    struct bars bars = {0};
    size_t i;
    json_array_foreach(faults, i, fault)
    {
        if (strcmp(json_text_at(fault, "node"), node) != 0)
            continue;
        size_t step = (size_t)json_integer_value(json_object_get(fault, "step"));
        bool has_ended = json_is_number(json_object_get(fault, "end_ns"));
        double begin = html_seconds(fault, "begin_ns");
        add(&bars, json_text_at(fault, "kind"),
            bar_of(json_array_get(steps, step), begin,
                   fmax(begin, has_ended ? html_seconds(fault, "end_ns") : html->duration)));
    }
    size_t rows = 0;
    for (i = 0; i < bars.count; i++) {
        struct bar *bar = &bars.items[i];
        bar->row = choose_row(html, last, rows, bar->begin);
        if (last[bar->row])
            last[bar->row]->label_end = bar->begin;
        else
            rows++;
        last[bar->row] = bar;
    }
    bars.rows = rows;
    return bars;
}

void bars_append(const struct html_report *html, const struct bars *bars, size_t top)
{
    for (size_t i = 0; i < bars->count; i++) {
        const struct bar *bar = &bars->items[i];
        const char *colour = looks[bar->look].colour;
        size_t y = top + bar->row * BARS_ROW;
        text_append(html->out, "<g class=\"fault\" data-begin=\"%.6f\" data-end=\"%.6f\">",
                    bar->begin, bar->end);
        html_append_between(html->out, "<title>", bar->label,
                            bar->has_no_effect ? " (no effect)" : "");
        text_append(html->out,
                    ", %.3f to %.3f s</title><rect fill=\"%s\" stroke=\"%s\" fill-opacity=%s",
                    bar->begin, bar->end, colour, colour,
                    bar->has_no_effect ? "\"0\" stroke-dasharray=\"3\"" : "\".4\"");
        html_append_box(html, bar->begin, bar->end, y, BARS_ROW - 2);
        text_append(html->out, "</rect><svg");
        html_append_box(html, bar->begin, bar->label_end, y, BARS_ROW - 2);
        html_append_between(html->out, "<text x=\"3\" y=\"11\" font-size=\"11\">", bar->label,
                            "</text></svg></g>\n");
    }
}

void bars_append_legend(const struct html_report *html, unsigned kinds)
{
    for (size_t i = 0; i < LOOKS; i++)
        if (kinds & 1u << i)
            html_append_key(html, looks[i].colour, "kind", looks[i].name);
}

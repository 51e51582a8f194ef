/* Draws the charts of the workload as SVG. Each chart also carries its numbers, from which the
 * report's script makes a chart that can be zoomed. */
#include <math.h>
#include <stdlib.h>

#include "chaos/report/html/series.h"

enum { BUCKETS = 100, HEIGHT = 118, TOP = 6, BOTTOM = 96, STRETCH = 1000 };
enum { FINE_OPERATIONS = 8 /* With fewer operations per bucket, a chart shows only noise. */ };

static const struct {
    const char *name, *colour;
} looks[SERIES_SIDES] = {{"all", "#0072b2"}, {"minority", "#d55e00"}};

struct chart {
    const struct html_report *html;
    const struct series_kind *kind;
    struct series *series;
    double least, most;
};

static double y_of(const struct chart *chart, double value)
{
    double share = chart->kind->logarithmic
                       ? log(value / chart->least) / log(chart->most / chart->least)
                       : (value - chart->least) / (chart->most - chart->least);
    return BOTTOM - (BOTTOM - TOP) * (share < 0 ? 0 : share > 1 ? 1 : share);
}

/* A line bridges one empty bucket. A longer gap breaks it. */
static void append_line(const struct chart *chart, const struct series_line *line)
{
    struct text *out = chart->html->out;
    size_t last = BUCKETS;
    text_append(out,
                "<path class=\"%s\" fill=\"none\" stroke=\"%s\" stroke-width=\"%g\" "
                "vector-effect=\"non-scaling-stroke\" d=\"",
                looks[line->side].name, looks[line->side].colour, line->stroke);
    for (size_t i = 0; i < BUCKETS; i++) {
        double x = ((double)i + 0.5) * STRETCH / BUCKETS;
        if (isnan(line->values[i]))
            continue;
        bool gap = last == BUCKETS || i > last + 2;
        text_append(out, "%c%.0f %.1f%s", gap ? 'M' : 'L', x, y_of(chart, line->values[i]),
                    gap ? "h2" : ""); /* makes a single point visible */
        last = i;
    }
    text_append(out, "\"/>\n");
}

static void append_mark(const struct chart *chart, double value)
{
    double y = y_of(chart, value);
    bool thousands = value >= 1000;
    text_append(chart->html->out,
                "<line class=\"rule\" stroke=\"#bbb\" x1=\"%d%%\" x2=\"%d%%\" y1=\"%.1f\" "
                "y2=\"%.1f\"/><text class=\"ink\" fill=\"#555\" x=\"%d%%\" dx=\"-4\" y=\"%.0f\" "
                "text-anchor=\"end\" font-size=\"11\">%g%s</text>\n",
                HTML_LEFT, HTML_LEFT + HTML_WIDE, y, y, HTML_LEFT, y + 4,
                thousands ? value / 1000 : value, thousands ? "k" : "");
}

static void append_marks(const struct chart *chart)
{
    bool by_tens = chart->kind->logarithmic;
    long last = by_tens ? lround(log10(chart->most / chart->least)) : 2;
    for (long i = 0; i <= last; i++)
        append_mark(chart, by_tens ? chart->least * pow(10, (double)i)
                                   : chart->least + (chart->most - chart->least) * (double)i / 2);
}

/* Rounds up to the next number in the series 1, 2, 5, 10, 20 and so on. */
static double round_up(double value)
{
    double power = pow(10, floor(log10(value)));
    double share = value / power;
    return power * (share <= 1 ? 1 : share <= 2 ? 2 : share <= 5 ? 5 : 10);
}

/* Returns whether there is any value. */
static bool find_scale(struct chart *chart)
{
    double most = 0, least = INFINITY;
    for (size_t k = 0; k < chart->series->count; k++)
        for (size_t i = 0; i < BUCKETS; i++) {
            most = fmax(most, fabs(chart->series->lines[k].values[i]));
            least = fmin(least, chart->series->lines[k].values[i]);
        }
    bool by_tens = chart->kind->logarithmic;
    chart->most = most <= 0 ? 1 : by_tens ? pow(10, ceil(log10(most))) : round_up(most);
    if (by_tens)
        chart->least = fmin(pow(10, floor(log10(fmin(least, chart->most)))), chart->most / 10);
    else if (least < 0)
        chart->least = -chart->most;
    return isfinite(least);
}

/* Appends a data attribute with the series as JSON, for the report's script. */
static void append_numbers(struct text *out, const char *name, const struct series *series)
{
    text_append(out, " data-%s='[", name);
    for (size_t k = 0; k < series->count; k++) {
        const struct series_line *line = &series->lines[k];
        text_append(out, "%s{\"side\":\"%s\",\"name\":\"%s\",\"stroke\":%g,\"values\":\"",
                    k ? "," : "", looks[line->side].name, line->name, line->stroke);
        for (size_t i = 0; i < series->buckets; i++) {
            text_append(out, "%s", i ? "," : "");
            if (!isnan(line->values[i]))
                text_append(out, fabs(line->values[i]) < 100 ? "%.3g" : "%.0f", line->values[i]);
        }
        text_append(out, "\"}");
    }
    text_append(out, "]'");
}

static void begin_chart(const struct chart *chart)
{
    const struct series_kind *kind = chart->kind;
    struct text *out = chart->html->out;
    size_t buckets = chart->html->count / FINE_OPERATIONS;
    text_append(out, "<div class=\"chart\"%s", kind->logarithmic ? " data-logarithmic" : "");
    append_numbers(out, "coarse", chart->series);
    if (buckets > BUCKETS) {
        struct series *fine = series_make(
            chart->html, kind, buckets < SERIES_BUCKETS_MAX ? buckets : SERIES_BUCKETS_MAX);
        append_numbers(out, "fine", fine);
        free(fine);
    }
    text_append(out, "><p><b>%s</b>", kind->title);
    if (kind->percentiles[1].name)
        text_append(out, ": %s (thick), %s (thin)", kind->percentiles[0].name,
                    kind->percentiles[1].name);
    text_append(out, "</p>\n");
}

static void draw(const struct chart *chart)
{
    const struct html_report *html = chart->html;
    begin_chart(chart);
    html_begin_picture(html, "time", chart->kind->title, HEIGHT, BOTTOM);
    append_marks(chart);
    text_append(html->out,
                "<svg x=\"%d%%\" width=\"%d%%\" height=\"%d\" viewBox=\"0 0 %d %d\" "
                "preserveAspectRatio=\"none\">\n",
                HTML_LEFT, HTML_WIDE, HEIGHT, STRETCH, HEIGHT);
    for (size_t i = 0; i < chart->series->count; i++)
        append_line(chart, &chart->series->lines[i]);
    text_append(html->out, "</svg>\n");
    html_append_axis(html, BOTTOM);
    html_end_picture(html);
    text_append(html->out, "</div>\n");
}

static void append_legend(const struct html_report *html)
{
    bool partitioned = false, faulty = false;
    for (size_t i = 0; i < html->span_count; i++) {
        partitioned |= html->spans[i].partitioned;
        faulty |= html->spans[i].faulty;
    }
    const char *names[SERIES_SIDES] = {
        partitioned ? "all nodes (the majority during a partition)" : "all nodes", "the minority"};
    text_append(html->out, "<p class=\"legend\">");
    for (int s = 0; s < (partitioned ? SERIES_SIDES : SERIES_MINORITY); s++)
        text_append(html->out,
                    "<span><svg width=\"26\" height=\"10\"><path class=\"%s\" d=\"M0 5h22\" "
                    "stroke=\"%s\" stroke-width=\"3\"/></svg>%s</span> &#160; ",
                    looks[s].name, looks[s].colour, names[s]);
    if (faulty)
        html_append_key(html, HTML_BAND, "band", "a fault is active");
    text_append(html->out, "</p>\n");
}

void html_append_charts(const struct html_report *html)
{
    if (html->count == 0)
        return;
    text_append(html->out, "<section><h2>Throughput and latency</h2>\n");
    append_legend(html);
    const json_t *experiment = json_object_get(html->journal, "experiment");
    for (size_t i = 0; i < series_kind_count; i++) {
        if (series_kinds[i].counts_starts && !json_is_true(json_object_get(experiment, "retries")))
            continue;
        struct chart chart = {html, &series_kinds[i],
                              .series = series_make(html, &series_kinds[i], BUCKETS)};
        if (find_scale(&chart) || !chart.kind->optional)
            draw(&chart);
        free(chart.series);
    }
    html_append_reasons(html);
    text_append(html->out, "</section>\n");
}

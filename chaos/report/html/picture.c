/* What pictures over time share: their scale, and what was wrong when. */
#include <math.h>

#include "chaos/report/html/data.h"

enum { STEPS_MAX = 8 };

double html_x(const struct page *page, double at)
{
    double share = (at - page->begin) / page->duration;
    return HTML_LEFT + HTML_WIDE * (share < 0 ? 0 : share > 1 ? 1 : share);
}

static void append_bands(const struct page *page, double bottom)
{
    for (size_t i = 0; i < page->span_count; i++) {
        const struct html_span *span = &page->spans[i];
        double begin = html_x(page, span->begin), end = html_x(page, span->end);
        if (span->faulty && end > begin)
            text_append(page->out,
                        "<rect class=\"band\" x=\"%.4f%%\" y=\"0\" width=\"%.4f%%\" "
                        "height=\"%.0f\" fill=\"" HTML_BAND "\"/>\n",
                        begin, end - begin, bottom);
    }
}

void html_begin_picture(const struct page *page, const char *kind, const char *title, double height,
                        double bottom)
{
    text_append(page->out,
                "<svg class=\"%s\" data-begin=\"%.6f\" data-duration=\"%.6f\" "
                "data-bottom=\"%.0f\" width=\"100%%\" "
                "height=\"%.0f\" role=\"img\" font-family=\"sans-serif\" font-size=\"12\"><title>",
                kind, page->begin, page->duration, bottom, height);
    html_append_text(page->out, title);
    text_append(page->out, "</title>\n");
    append_bands(page, bottom);
}

void html_end_picture(const struct page *page)
{
    text_append(page->out, "</svg>\n");
}

/* A round number of seconds, of which three to seven fit: on a phone, too. */
static double find_step(double duration)
{
    double power = pow(10, floor(log10(duration / 3)));
    double steps = duration / 3 / power;
    return power * (steps >= 5 ? 5 : steps >= 2 ? 2 : 1);
}

void html_append_axis(const struct page *page, double bottom)
{
    double step = find_step(page->duration), end = page->begin + page->duration * 1.0001;
    text_append(page->out, "<g class=\"ink axis\" fill=\"#555\" text-anchor=\"middle\">");
    double first = ceil(page->begin / step - 1e-9);
    for (int i = 0; i < STEPS_MAX && (first + i) * step <= end; i++) {
        double at = (first + i) * step;
        text_append(page->out, "<text x=\"%.2f%%\" y=\"%.0f\"%s>%g s</text>", html_x(page, at),
                    bottom + 15,
                    html_x(page, at) > HTML_LEFT + HTML_WIDE - 3 ? " text-anchor=\"end\"" : "", at);
    }
    text_append(page->out, "</g>\n");
}

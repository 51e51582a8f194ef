/* Draws the counterexample: the operations that show a failure, enlarged, with an explanation. */
#include <string.h>

#include "chaos/report/html/data.h"

enum { EXPLAINED_MAX = 16, ALIKE_MAX = 6, BAR = 11, AXIS = 20 };

/* Returns a copy of the report whose time axis spans only the given operations. */
static struct html_report zoom(const struct html_report *html,
                               const struct html_operation *const *shown, size_t count)
{
    struct html_report zoomed = *html;
    double last = zoomed.begin = shown[0]->begin;
    for (size_t i = 0; i < count; i++)
        last = shown[i]->end > last ? shown[i]->end : last;
    zoomed.duration = last > zoomed.begin ? last - zoomed.begin : 1e-3;
    return zoomed;
}

/* A fault's band is as high as a bar here, so the legend must distinguish them. */
static void append_legend(const struct html_report *zoomed)
{
    bool faulty = false;
    for (size_t i = 0; i < zoomed->span_count; i++) {
        const struct html_span *span = &zoomed->spans[i];
        faulty |= span->faulty && span->end > zoomed->begin &&
                  span->begin < zoomed->begin + zoomed->duration;
    }
    text_append(zoomed->out, "<p class=\"legend\">");
    html_append_key(zoomed, HTML_EVIDENCE, "bad", "duration of the operation");
    if (faulty)
        html_append_key(zoomed, HTML_BAND, "band", "a fault is active");
    text_append(zoomed->out, "</p>\n");
}

/* Each label goes above its bar, where it can wrap. */
static void append_operations(const struct html_report *html,
                              const struct html_operation *const *shown, size_t count)
{
    struct html_report zoomed = zoom(html, shown, count);
    for (size_t i = 0; i < count; i++) {
        bool last = i + 1 == count;
        text_append(html->out, "<div class=\"operation\" data-end=\"%.3f\">", shown[i]->end);
        html_append_label(html, shown[i], html->out);
        text_append(html->out, " <small>at %.3f s%s</small><br>", shown[i]->begin,
                    shown[i]->began_in_minority ? ", on the minority side" : "");
        html_begin_picture(&zoomed, "zoomed", "Time of the operation", last ? BAR + AXIS : BAR,
                           BAR);
        html_append_bar(&zoomed, shown[i], 1, BAR - 2, true);
        if (last)
            html_append_axis(&zoomed, BAR);
        html_end_picture(&zoomed);
        text_append(html->out, "</div>\n");
    }
    append_legend(&zoomed);
}

/* Returns the reason with which the explanation ends, or NULL. */
static const char *find_reason(const json_t *journal, const char *explanation)
{
    size_t length = strlen(json_text_at(journal, "reason")), total = strlen(explanation);
    return length > 0 && length <= total ? explanation + total - length : NULL;
}

/* Prints the explanation. If it ends with a reason, the text before that is a terminal diagram,
 * which is omitted when the operations are drawn. */
static void append_explanation(const struct html_report *html, const char *explanation, bool drawn)
{
    const char *why = find_reason(html->journal, explanation);
    size_t length = why ? (size_t)(why - explanation) : strlen(explanation);
    if (why) {
        while (length > 0 && explanation[length - 1] != '\n')
            length--;
        text_append(html->out, "<p>");
        html_append_bytes(html->out, why,
                          strlen(why) - (strlen(why) && why[strlen(why) - 1] == '\n'));
        text_append(html->out, "</p>\n");
    }
    if (length == 0 || (why && drawn))
        return;
    text_append(html->out, why ? "<pre>" : "<pre class=\"text\">");
    html_append_bytes(html->out, explanation, length);
    text_append(html->out, "</pre>\n");
}

/* An explained counterexample needs its operations together. Other failures get a few examples. */
void html_append_proof(const struct html_report *html)
{
    const struct html_operation *shown[EXPLAINED_MAX];
    const char *explanation = json_text_at(html->journal, "explanation");
    bool explained = json_is_true(json_object_get(html->proof, "explained"));
    size_t count = 0, all = 0, most = explained ? EXPLAINED_MAX : ALIKE_MAX;
    for (size_t i = 0; i < html->count; i++) {
        if (!html->operations[i].proof)
            continue;
        if (count < most)
            shown[count++] = &html->operations[i];
        all++;
    }
    if (count == 0 && !explanation[0])
        return;
    text_append(html->out, "<section class=\"proof\"><h2>Counterexample</h2>\n");
    if (count > 0 && !explained) {
        html_append_between(html->out, "<p>These operations violate <b>",
                            json_text_at(html->proof, "expectation"), "</b>:</p>\n");
    }
    append_explanation(html, explanation, count > 0);
    if (count > 0)
        append_operations(html, shown, count);
    if (explained && all > count)
        text_append(html->out, "<p>These are the first %zu of %zu.</p>\n", count, all);
    text_append(html->out, "</section>\n");
}

/* Lists the disk operations before each power loss, with what became of them. The script also
 * merges these rows into the log. */
#include <string.h>

#include "chaos/report/html/data.h"

enum { LISTED_MAX = 100 }; /* Only so many losses have their operations in the report. */

static bool is_guilty(const json_t *loss)
{
    return json_is_true(json_object_get(loss, "is_guilty"));
}

static void append_row(struct text *out, const json_t *operation)
{
    const char *fate = json_text_at(operation, "fate");
    const char *label = json_text_at(operation, "label");
    double at = html_seconds(operation, "time_ns");
    bool is_taken = strcmp(fate, "lost") == 0 || strcmp(fate, "torn") == 0;
    text_append(out, "<tr data-time=\"%.4f\"%s><td align=\"right\">%.4f s</td>", at,
                is_taken ? " class=\"taken\"" : "", at);
    html_append_between(out, is_taken ? "<td><b>" : "<td>", *label ? label : fate,
                        is_taken ? "</b></td>" : "</td>");
    html_append_between(out, "<td>", json_text_at(operation, "text"), "</td></tr>\n");
}

static void append_loss(struct text *out, const json_t *loss)
{
    const json_t *operation;
    json_int_t omitted = json_integer_value(json_object_get(loss, "omitted"));
    size_t i;
    html_append_between(out, "<details class=\"loss\" data-node=\"", json_text_at(loss, "node"),
                        is_guilty(loss) ? "\" open>" : "\">");
    text_append(out, "<summary>%.2f s: ", html_seconds(loss, "time_ns"));
    html_append_between(out, "", json_text_at(loss, "summary"), "</summary><div><table>\n");
    json_array_foreach(json_object_get(loss, "operations"), i, operation)
        append_row(out, operation);
    text_append(out, "</table></div>\n");
    if (omitted)
        text_append(out, "<p>The list had no room for %lld more that may have been lost.</p>\n",
                    omitted);
    text_append(out, "</details>\n");
}

static void begin_section(struct text *out, const char *heading)
{
    text_append(out,
                "<section><h2>%s</h2>\n<p class=\"legend\">These are the disk operations before "
                "the power failed. A <i>durable</i> one was safe already, and a <i>kept</i> one "
                "has survived without a sync. The program itself has discarded an "
                "<i>obsolete</i> one, and a failed sync has discarded a <i>dropped</i> one.</p>\n",
                heading);
}

void html_append_guilty_loss(const struct html_report *html)
{
    const json_t *loss;
    size_t i;
    json_array_foreach(json_object_get(html->journal, "power_losses"), i, loss)
    {
        if (!is_guilty(loss))
            continue;
        const char *doubt = json_text_at(loss, "doubt");
        begin_section(html->out,
                      *doubt ? "A power loss that may be unrelated" : "The suspected power loss");
        if (*doubt)
            html_append_between(html->out, "<p>", doubt, "</p>\n");
        append_loss(html->out, loss);
        text_append(html->out, "</section>\n");
    }
}

void html_append_other_losses(const struct html_report *html)
{
    const json_t *losses = json_object_get(html->journal, "power_losses");
    size_t count = json_array_size(losses), guilty = 0;
    while (guilty < count && !is_guilty(json_array_get(losses, guilty)))
        guilty++;
    if (count == (guilty < count))
        return;
    size_t begin = guilty >= LISTED_MAX ? guilty + (guilty < count) - LISTED_MAX : 0;
    begin_section(html->out, guilty < count ? "Other power losses" : "Power losses");
    for (size_t i = begin; i < count && i < begin + LISTED_MAX; i++)
        if (i != guilty)
            append_loss(html->out, json_array_get(losses, i));
    if (count > LISTED_MAX)
        text_append(html->out, "<p>The file power-losses.jsonl has %zu more.</p>\n",
                    count - LISTED_MAX);
    text_append(html->out, "</section>\n");
}

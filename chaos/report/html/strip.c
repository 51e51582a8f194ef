/* Labels the steps of the timeline above the charts, each at the time when it began. Labels that
 * would overlap on a phone are placed in separate rows. */
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"

enum { ROWS = 6, ROW = 15, NAME_MAX_BYTES = 26 };
#define LETTER 1.75 /* a letter's width on the narrowest screen, in percent */

struct name {
    const char *text;
    size_t length, row;
    double x;
    bool before; /* The label is left of x, because there is no room on the right. */
};

/* Returns the first row with room for the label, or ROWS. `ends` tracks each row's right edge. */
static size_t find_row(const struct name *name, double *ends)
{
    double width = LETTER * (double)name->length + 1;
    double begin = name->before ? name->x - width : name->x;
    size_t row = 0;
    while (row < ROWS && ends[row] > begin)
        row++;
    if (row < ROWS)
        ends[row] = begin + width;
    return row;
}

static void append_name(const struct html_report *html, const struct name *name, size_t rows)
{
    double y = (double)name->row * ROW;
    text_append(html->out,
                "<line class=\"rule\" stroke=\"#bbb\" x1=\"%.2f%%\" x2=\"%.2f%%\" y1=\"%.0f\" "
                "y2=\"%zu\"/><text class=\"ink\" fill=\"#555\" x=\"%.2f%%\" dx=\"%d\" y=\"%.0f\" "
                "text-anchor=\"%s\" font-size=\"11\">",
                name->x, name->x, y + 2, rows * ROW + 3, name->x, name->before ? -3 : 3, y + 11,
                name->before ? "end" : "start");
    html_append_bytes(html->out, name->text, name->length);
    text_append(html->out, "</text>\n");
}

void html_append_strip(const struct html_report *html)
{
    const json_t *timeline = json_object_get(html->journal, "timeline"), *step;
    struct name *names = memory_allocate_zeroed(json_array_size(timeline) + 1, sizeof(*names));
    double ends[ROWS] = {0};
    size_t i, count = 0, rows = 0;
    json_array_foreach(timeline, i, step)
    {
        const char *text = json_text_at(step, "became");
        size_t length = strlen(text);
        if (length == 0)
            continue; /* The step never ran. */
        struct name name = {
            .text = text,
            .length =
                length <= NAME_MAX_BYTES ? length : html_whole_characters(text, NAME_MAX_BYTES),
            .x = html_x(html, html_seconds(step, "began_ns")),
        };
        name.before = name.x + LETTER * (double)name.length > 100;
        name.row = find_row(&name, ends);
        rows = name.row < ROWS && name.row >= rows ? name.row + 1 : rows;
        if (name.row < ROWS)
            names[count++] = name;
    }
    if (count > 0)
        html_begin_picture(html, "time", "The steps of the timeline", (double)rows * ROW + 3,
                           (double)rows * ROW + 3);
    for (i = 0; i < count; i++)
        append_name(html, &names[i], rows);
    if (count > 0)
        html_end_picture(html);
    free(names);
}

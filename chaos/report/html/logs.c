/* Shows the nodes' logs, with the time of each line if that was recorded. */
#include <math.h>
#include <string.h>

#include "chaos/report/html/data.h"

enum { LOG_MAX = 64 * 1024, END_MAX = 16 * 1024 /* reserved for the log's end */, STAMP = 11 };
enum { FOCUS = 16 * 1024 }; /* the bytes on each side of a failure */

struct mark { /* the length of a log at one time */
    double at;
    uint64_t length;
};

/* Reads one [time_ns, length] pair. A malformed pair reads as zeros. */
static struct mark mark_at(const json_t *marks, size_t i)
{
    const json_t *pair = json_array_get(marks, i);
    json_int_t length = json_integer_value(json_array_get(pair, 1));
    return (struct mark){json_number_value(json_array_get(pair, 0)) / 1e9,
                         length > 0 ? (uint64_t)length : 0};
}

/* ---- choosing the parts ---- */

/* Finds the log offset at the end of each hundredth of the run. bounds[0] is that of its start. */
static void find_bounds(const json_t *marks, uint64_t length, uint64_t *bounds)
{
    size_t count = json_array_size(marks), next = 1;
    struct mark first = mark_at(marks, 0), last = mark_at(marks, count ? count - 1 : 0);
    uint64_t here = first.length;
    for (size_t i = 0; i <= HTML_HUNDREDTHS; i++) {
        double until = first.at + (last.at - first.at) * (double)i / HTML_HUNDREDTHS;
        for (; next < count && mark_at(marks, next).at <= until; next++)
            here = mark_at(marks, next).length > here ? mark_at(marks, next).length : here;
        bounds[i] = here < length ? here : length;
    }
}

/* Returns a byte limit per interval with which all fit into `room`. Shorter intervals stay
 * whole. */
static uint64_t find_share(const uint64_t *bounds, uint64_t room)
{
    for (uint64_t share = room;; share -= share / 8) {
        uint64_t sum = 0, begin = 0;
        for (size_t i = 0; i <= HTML_HUNDREDTHS; begin = bounds[i++])
            sum += bounds[i] - begin < share ? bounds[i] - begin : share;
        if (sum <= room)
            return share;
    }
}

static void add_part(struct html_part *parts, size_t *count, uint64_t begin, uint64_t end)
{
    if (begin == end)
        return;
    if (*count && parts[*count - 1].end >= begin)
        parts[*count - 1].end = end > parts[*count - 1].end ? end : parts[*count - 1].end;
    else
        parts[(*count)++] = (struct html_part){.begin = begin, .end = end};
}

size_t html_choose_parts(const json_t *marks, uint64_t length, struct html_part *parts)
{
    uint64_t bounds[HTML_HUNDREDTHS + 1], begin = 0;
    uint64_t always = length <= LOG_MAX ? length : json_array_size(marks) ? END_MAX : LOG_MAX;
    size_t count = 0;
    find_bounds(marks, length - always, bounds);
    uint64_t share = find_share(bounds, LOG_MAX - END_MAX);
    for (size_t i = 0; i <= HTML_HUNDREDTHS; begin = bounds[i++])
        add_part(parts, &count, bounds[i] - begin < share ? begin : bounds[i] - share, bounds[i]);
    add_part(parts, &count, length - always, length);
    return count;
}

size_t html_add_focus(const json_t *marks, double at, struct html_part *parts, size_t count)
{
    if (!count || isnan(at) || !json_array_size(marks))
        return count;
    struct html_part chosen[HTML_PARTS_MAX];
    uint64_t offset = 0, length = parts[count - 1].end;
    size_t merged = 0, i;
    for (i = 0; i < json_array_size(marks) && mark_at(marks, i).at <= at; i++)
        offset = mark_at(marks, i).length < length ? mark_at(marks, i).length : length;
    uint64_t begin = offset > FOCUS ? offset - FOCUS : 0;
    memcpy(chosen, parts, count * sizeof(*parts));
    for (i = 0; i < count && chosen[i].begin < begin; i++)
        add_part(parts, &merged, chosen[i].begin, chosen[i].end);
    add_part(parts, &merged, begin, length - offset > FOCUS ? offset + FOCUS : length);
    for (; i < count; i++)
        add_part(parts, &merged, chosen[i].begin, chosen[i].end);
    return merged;
}

/* ---- formatting ---- */

struct writer {
    const struct html_report *html;
    const json_t *marks;
    size_t mark;     /* the first mark that can cover the next line */
    double at;       /* the time of the previous line, or NAN */
    uint64_t offset; /* the current position in the log */
};

/* When the line that ends at the offset was first seen: 0 before the run, INFINITY after it. */
static double find_time(struct writer *writer)
{
    size_t count = json_array_size(writer->marks);
    while (writer->mark < count && mark_at(writer->marks, writer->mark).length < writer->offset)
        writer->mark++;
    return writer->mark == 0       ? 0
           : writer->mark == count ? INFINITY
                                   : mark_at(writer->marks, writer->mark).at;
}

/* Appends a timestamp, in a span by which the script finds the lines of a given time. */
static void append_stamp(struct writer *writer)
{
    struct text *out = writer->html->out;
    double at = find_time(writer);
    if (json_array_size(writer->marks) == 0)
        return;
    if (at != writer->at)
        text_append(out, isinf(at) ? "%s<span data-at=\"Infinity\">" : "%s<span data-at=\"%.3f\">",
                    isnan(writer->at) ? "" : "</span>", at);
    writer->at = at;
    if (isinf(at) || at <= 0)
        text_append(out, "%*s  ", STAMP - 2, isinf(at) ? "after" : "before");
    else
        text_append(out, "%*.2f s  ", STAMP - 4, at);
}

static void append_line(struct writer *writer, const char *line, size_t length)
{
    writer->offset += length;
    append_stamp(writer);
    html_append_bytes(writer->html->out, line, length);
    if (length == 0 || line[length - 1] != '\n')
        text_append(writer->html->out, "\n");
}

/* Trims a partial first line and incomplete UTF-8 characters from a part. */
static void trim(const struct html_part *part, size_t *begin, size_t *end)
{
    size_t length = (size_t)(part->end - part->begin);
    const char *line = part->begin ? memchr(part->text, '\n', length) : NULL;
    *begin = line ? (size_t)(line - part->text) + 1 : 0;
    while (part->begin && *begin < length && (part->text[*begin] & 0xc0) == 0x80)
        ++*begin;
    *end = html_whole_characters(part->text, length);
}

static void append_part(struct writer *writer, const struct html_part *part)
{
    size_t at, end;
    trim(part, &at, &end);
    if (part->begin + at > writer->offset) {
        text_append(writer->html->out, "%s%*s[%llu bytes omitted]\n",
                    isnan(writer->at) ? "" : "</span>", json_array_size(writer->marks) ? STAMP : 0,
                    "", (unsigned long long)(part->begin + at - writer->offset));
        writer->at = NAN;
    }
    writer->offset = part->begin + at;
    while (at < end) {
        const char *line = part->text + at, *last = memchr(line, '\n', end - at);
        size_t length = last ? (size_t)(last - line) + 1 : end - at;
        append_line(writer, line, length);
        at += length;
    }
}

static void append_log(const struct html_report *html, const struct html_log *log)
{
    struct writer writer = {.html = html, .marks = log->marks, .at = NAN};
    text_append(html->out, "<details class=\"log\" data-node=\"");
    html_append_text(html->out, log->node);
    text_append(html->out, "\"%s><summary>Log of ",
                html->count ? "" : " open"); /* If no operation ran, the log shows why. */
    html_append_text(html->out, log->node);
    text_append(html->out, "</summary><pre>");
    for (size_t i = 0; i < log->part_count; i++)
        append_part(&writer, &log->parts[i]);
    text_append(html->out, "%s</pre></details>\n", isnan(writer.at) ? "" : "</span>");
}

void html_append_logs(const struct html_report *html, const struct html_log *logs, size_t count)
{
    if (count == 0)
        return;
    text_append(html->out, "<section><h2>Node logs</h2>\n");
    if (json_array_size(logs[0].marks))
        text_append(html->out, "<p class=\"legend\">Each line shows the time at which Sever first "
                               "saw it. The workload started at 0 s.</p>\n");
    for (size_t i = 0; i < count; i++)
        append_log(html, &logs[i]);
    text_append(html->out, "</section>\n");
}

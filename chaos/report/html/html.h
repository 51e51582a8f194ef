/* The HTML report of a run is one self-contained file, made from the run's journal, history and
 * logs. It consists of text, tables and SVG with inline attributes, so it stays readable where
 * scripts and styles are blocked, as on many CI servers. The module is pure. */
#ifndef SEVER_CHAOS_REPORT_HTML_HTML_H
#define SEVER_CHAOS_REPORT_HTML_HTML_H

#include <stdint.h>

#include <jansson.h>

#include "chaos/history/history.h"
#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct html_part { /* a byte range of a log, excluding `end` */
    uint64_t begin, end;
    char *text; /* The caller reads these bytes. */
};
struct html_log {
    const char *node;
    const json_t *marks; /* the node's [time_ns, length] pairs from logs.json, or NULL */
    const struct html_part *parts;
    size_t part_count;
};
/* Chooses the parts of a log that the report shows, in order, and returns their number. A short log
 * is shown whole. Of a longer one, 64 KiB are shared between its end and the last lines of each
 * hundredth of the run. */
enum { HTML_HUNDREDTHS = 100, HTML_PARTS_MAX = HTML_HUNDREDTHS + 3 };
size_t html_choose_parts(const json_t *marks, uint64_t length, struct html_part *parts);
/* Adds the 32 KiB around a time, in seconds, to the chosen parts, and returns their new number. */
size_t html_add_focus(const json_t *marks, double at, struct html_part *parts, size_t count);

struct html_run {
    /* This is journal.json. It may also have lesson.json as its "lesson", and "power_losses" as in
     * chaos/report/power_losses.h, of which one may have "is_guilty". */
    const json_t *journal;
    const struct history *history;
};
/* Appends the report. Returns 0, or -EINVAL with the name of the file at fault as the place. */
[[nodiscard]]
int html_write(const struct html_run *run, const struct html_log *logs, size_t log_count,
               struct text *out, struct error *error);
/* Appends a table that compares two runs, with a '*' before each row that differs. It returns the
 * same errors as html_write. */
[[nodiscard]]
int html_compare(const struct html_run runs[2], struct text *out, struct error *error);
/* Returns the time at which the report opens, in seconds, or NAN if no failure has a time. */
double html_failure_time(const struct html_run *run);
/* Draws the responses of each node between two times, in seconds, and their legend. */
void html_append_window(const struct html_run *run, double begin, double end, struct text *out);
void html_append_window_legend(struct text *out);
/* Appends a table that counts the requests between those times by node, kind and outcome. */
void html_append_window_requests(const struct html_run *run, double begin, double end,
                                 struct text *out);
/* Appends the start of a page, with its styles and its heading. */
void html_begin_page(struct text *out, const char *verdict, const char *name);
/* Appends untrusted text, escaped for the content or an attribute of HTML or XML. */
void html_append_text(struct text *out, const char *text);

#endif

/* The page of a run: one HTML file that needs nothing else. Made of what the run has left, so that
 * it can be made again.
 *
 * All of it is text, tables and SVG with attributes of its own: it can be read where scripts and
 * styles are forbidden, as on the pages of CI servers. Pure. */
#ifndef SEVER_CHAOS_REPORT_HTML_HTML_H
#define SEVER_CHAOS_REPORT_HTML_HTML_H

#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct html_part { /* of a log: the bytes from begin to before end */
    uint64_t begin, end;
    char *text; /* for who reads it; of this length */
};
struct html_log { /* of a node */
    const char *node;
    const json_t *marks; /* of logs.json: [[time_ns, length], ...]; NULL: nobody looked */
    const struct html_part *parts;
    size_t part_count;
};
/* Which parts of a log of this length belong on the page, in order: all of a short one; of a longer
 * one the end, and what was said last in each hundredth of the run, 64 KiB together. Returns their
 * number. */
enum { HTML_HUNDREDTHS = 100, HTML_PARTS_MAX = HTML_HUNDREDTHS + 2 };
size_t html_choose_parts(const json_t *marks, uint64_t length, struct html_part *parts);

/* journal: journal.json, with lesson.json as its "lesson" if there is one. history: the text of
 * history.jsonl, may be empty; one that is too long is left out, and the page says so. -EINVAL with
 * the place of what can't be read: "history.jsonl:7", "journal.json". */
enum { HTML_HISTORY_MAX_BYTES = 48 << 20 };
int html_write(const json_t *journal, const char *history, size_t length,
               const struct html_log *logs, size_t log_count, struct text *out,
               struct error *error);

struct html_run {
    const json_t *journal;
    const char *history;
    size_t length;
};
/* Appends two runs side by side, a line for each thing; '*' is before what differs. As html_write.
 */
int html_compare(const struct html_run runs[2], struct text *out, struct error *error);

#endif

/* Lays out and draws the bars of the faults in one lane of the timeline. */
#ifndef SEVER_CHAOS_REPORT_HTML_BARS_H
#define SEVER_CHAOS_REPORT_HTML_BARS_H

#include "chaos/report/html/data.h"

enum { BARS_ROW = 16 }; /* the height of a row, in pixels */

struct bars {
    struct bar *items; /* The caller frees them. */
    size_t count, rows;
    unsigned kinds; /* It has one bit for each kind of fault that occurs. */
};

/* Finds the bars of a node. The name "" selects the steps that have no node. */
struct bars bars_find(const struct html_report *html, const char *node);
void bars_append(const struct html_report *html, const struct bars *bars, size_t top);
void bars_append_legend(const struct html_report *html, unsigned kinds);

#endif

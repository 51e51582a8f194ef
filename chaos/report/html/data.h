/* What the parts of the page draw. */
#ifndef SEVER_CHAOS_REPORT_HTML_DATA_H
#define SEVER_CHAOS_REPORT_HTML_DATA_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/report/html/html.h"

enum html_outcome { HTML_OK, HTML_REFUSED, HTML_UNKNOWN, HTML_OUTCOMES };

enum html_found { HTML_FOUND_NOTHING, HTML_FOUND_COUNTER, HTML_FOUND_SET, HTML_FOUND_ACCOUNTS };

enum { HTML_ELEMENTS_MAX = 6 /* of a set that was read, the last are kept: they are the newest */ };

struct html_operation {
    uint32_t client;
    enum html_outcome outcome;
    double begin,
        end; /* seconds from the start of the load; end of an unknown one: as it was given up */
    const char *node, *function, *key, *reason; /* "" when there is none */
    char *value;                                /* as it was answered, or else called: JSON */
    bool evidence;                              /* of an expectation that failed */
    bool proof;                                 /* of the page's */
    enum html_found found;                      /* by a read, where a number tells it: */
    double total, lowest; /* the counter, how many elements, or the sum; the lowest account */
};

struct html_span { /* between two changes of what is in force */
    double begin, end;
    bool faulty, partitioned;
    const json_t *nodes; /* name: {alive, side} */
};

struct page {
    const json_t *journal, *verdict;
    const json_t *proof;    /* the expectation whose failure is shown; NULL: none has operations */
    double begin, duration; /* seconds, of all that is drawn */
    struct html_operation *operations; /* in the order in which they were called */
    size_t count;
    uint32_t clients;
    struct html_span *spans;
    size_t span_count;
    json_t **lines; /* of the history, which owns the texts */
    size_t line_count;
    struct text *out;
};

/* data.c */
int html_read(struct page *page, const char *history, size_t length, struct error *error);
void html_free(struct page *page);
const char *html_string(const json_t *object, const char *name); /* "" when it isn't there */
double html_seconds(const json_t *object, const char *name);
/* The side of a node at this moment: "majority", "minority" or "none". */
const char *html_side(const struct page *page, const char *node, double at);
/* Whether any node was on such a side. */
bool html_has_minority(const struct html_span *span);
/* Whether it was asked of a node without a majority. */
bool html_is_minority(const struct page *page, const struct html_operation *operation);
/* Appends what others wrote, for XML content or an attribute. */
void html_append_text(struct text *out, const char *text);
void html_append_bytes(struct text *out, const char *bytes, size_t length);
/* How much of the text ends with a whole character. */
size_t html_whole_characters(const char *text, size_t length);

/* ---- pictures: all over the same time --------------------------------------------------------
 * They are as wide as there is room. What is measured in time is placed by per cent of the width,
 * so that letters and strokes keep their size on a phone. */

enum { HTML_LEFT = 8, HTML_WIDE = 91 /* of 100 */ };
/* Where a moment is, from the left. */
double html_x(const struct page *page, double at);
/* Begins one of this height, with a band behind each fault, down to `bottom`. title: for who can't
 * see it; kind: of its class. */
void html_begin_picture(const struct page *page, const char *kind, const char *title, double height,
                        double bottom);
void html_end_picture(const struct page *page);
/* Seconds beneath it. */
void html_append_axis(const struct page *page, double bottom);

void html_append_strip(const struct page *page);   /* strip.c: the steps by name, over the charts */
void html_append_charts(const struct page *page);  /* chart.c */
void html_append_reasons(const struct page *page); /* reasons.c: of what was refused */
void html_append_lanes(const struct page *page);   /* lanes.c */
void html_append_proof(const struct page *page);   /* proof.c: the operations that show a failure */
void html_append_stages(const struct page *page);  /* stages.c: who could reach whom */
void html_append_events(const struct page *page);  /* events.c */
void html_append_logs(const struct page *page, const struct html_log *logs, size_t count);

/* Shared by charts, lanes and proof. */
#define HTML_EVIDENCE "#a50026"
#define HTML_BAND "#f3dfb8"
/* An entry of a legend. kind: its class, by which a style gives it another colour. */
void html_append_key(const struct page *page, const char *colour, const char *kind,
                     const char *name);
extern const char *const html_outcome_names[HTML_OUTCOMES];
/* "c3 read k1: 5 (refused: NOQUORUM) on n2" */
void html_append_label(const struct html_operation *operation, struct text *out);
void html_append_bar(const struct page *page, const struct html_operation *operation, double y,
                     double height, bool evidence); /* evidence: in that colour */

#endif

/* Declares the data that the sections of the HTML report draw, and the helpers that they share. */
#ifndef SEVER_CHAOS_REPORT_HTML_DATA_H
#define SEVER_CHAOS_REPORT_HTML_DATA_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/report/html/html.h"
#include "proxy/base/json_text.h"

enum html_outcome { HTML_OK, HTML_REFUSED, HTML_UNKNOWN, HTML_OUTCOMES };

enum html_found { HTML_FOUND_NOTHING, HTML_FOUND_COUNTER, HTML_FOUND_SET, HTML_FOUND_ACCOUNTS };

struct html_operation { /* It adds what the charts need to an operation of the history. */
    const struct history_operation *source;
    uint32_t client;
    enum html_outcome outcome;
    double begin, end;                         /* in seconds from the start of the workload */
    bool began_in_minority, ended_in_minority; /* Its node was on the minority side then. */
    bool evidence;                             /* It shows that an expectation failed. */
    bool proof;            /* It belongs to the counterexample that the report shows. */
    enum html_found found; /* It says what `total` is. */
    double total, lowest;  /* the counter, the set's size or the sum; and the lowest balance */
};

struct html_span { /* The active faults do not change within a span. */
    double begin, end;
    bool faulty, partitioned, has_minority;
    const json_t *nodes; /* name: {alive, side, member} */
};

struct html_report {
    const json_t *journal, *verdict;
    const struct history *history;
    const json_t *proof;               /* The expectation whose counterexample is shown, or NULL. */
    double begin, duration;            /* of all pictures, in seconds */
    struct html_operation *operations; /* in invocation order */
    size_t count;
    struct history_operation unanswered; /* The source of the final read's unanswered dequeues. */
    uint32_t clients;
    struct html_span *spans;
    size_t span_count;
    struct text *out;
};

/* data.c */
int html_read(struct html_report *html, const struct html_run *run, struct error *error);
void html_free(struct html_report *html);
double html_seconds(const json_t *object, const char *name);
/* Appends escaped text between two pieces of markup. */
void html_append_between(struct text *out, const char *before, const char *text, const char *after);
void html_append_bytes(struct text *out, const char *bytes, size_t length);
/* How much of the text ends with a whole character. */
size_t html_whole_characters(const char *text, size_t length);

/* ---- pictures: all over the same time --------------------------------------------------------
 * They are as wide as there is room. What is measured in time is placed by per cent of the width,
 * so that letters and strokes keep their size on a phone. */

enum { HTML_LEFT = 8, HTML_WIDE = 91 /* of 100 */ };
/* Where a moment is, from the left. */
double html_x(const struct html_report *html, double at);
/* Begins one of this height, with a band behind each fault, down to `bottom`. title: for who can't
 * see it; kind: of its class. */
void html_begin_picture(const struct html_report *html, const char *kind, const char *title,
                        double height, double bottom);
void html_end_picture(const struct html_report *html);
/* Seconds beneath it. */
void html_append_axis(const struct html_report *html, double bottom);

void html_append_strip(
    const struct html_report *html); /* strip.c: the steps by name, over the charts */
void html_append_charts(const struct html_report *html);  /* chart.c */
void html_append_reasons(const struct html_report *html); /* reasons.c: of what was refused */
void html_append_lanes(const struct html_report *html);   /* lanes.c */
void html_append_proof(
    const struct html_report *html); /* proof.c: the operations that show a failure */
void html_append_stages(const struct html_report *html); /* stages.c: who could reach whom */
/* Returns whether a step of the journal is a `run` or a `stop`, which fail if they are unproved. */
bool html_step_can_fail(const json_t *step);
void html_append_events(const struct html_report *html); /* events.c */
void html_append_logs(const struct html_report *html, const struct html_log *logs, size_t count);

/* Shared by charts, lanes and proof. */
#define HTML_EVIDENCE "#a50026"
#define HTML_BAND "#f3dfb8"
/* An entry of a legend. kind: its class, by which a style gives it another colour. */
void html_append_key(const struct html_report *html, const char *colour, const char *kind,
                     const char *name);
extern const char *const html_outcome_names[HTML_OUTCOMES];
/* "c3 read k1: 5 (refused: NOQUORUM) on n2" */
void html_append_label(const struct html_report *html, const struct html_operation *operation,
                       struct text *out);
void html_append_bar(const struct html_report *html, const struct html_operation *operation,
                     double y, double height, bool evidence); /* evidence: in that colour */

#endif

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
    double begin, duration;            /* the time range of all pictures, in seconds */
    double load_end;                   /* the planned duration plus the halts of the timeline */
    struct html_operation *operations; /* in invocation order */
    size_t count;
    struct history_operation unanswered; /* The source of the final read's unanswered dequeues. */
    uint32_t clients;
    struct html_span *spans;
    size_t span_count;
    struct text *out;
};

[[nodiscard]]
int html_read(struct html_report *html, const struct html_run *run, struct error *error);
void html_free(struct html_report *html);
double html_seconds(const json_t *object, const char *name);
/* Appends escaped text between two pieces of markup. */
void html_append_between(struct text *out, const char *before, const char *text, const char *after);
void html_append_bytes(struct text *out, const char *bytes, size_t length);
/* Returns the length of the text without a trailing incomplete UTF-8 character. */
size_t html_whole_characters(const char *text, size_t length);

/* Tests the verdict of a run or of an expectation. */
bool html_has_failed(const json_t *object);
struct html_failure {
    double at;
    const char *label;    /* It is NULL if the run has no failure with a known time. */
    const char *node;     /* If this is set, it completes the label. */
    const json_t *faults; /* These are the violation's suspected faults, or NULL. */
};
struct html_failure html_find_failure(const struct html_report *html);

/* All pictures share one time axis and fill the available width. Horizontal positions are
 * percentages, so that letters and strokes keep their size on a phone. */

enum { HTML_LEFT = 8, HTML_WIDE = 91 /* percent */ };
/* Returns the horizontal position of a time, in percent. */
double html_x(const struct html_report *html, double at);
/* Opens an SVG picture, and shades the time of each fault down to `bottom`. `kind` is its CSS
 * class, and `title` is for screen readers. */
void html_begin_picture(const struct html_report *html, const char *kind, const char *title,
                        double height, double bottom);
void html_end_picture(const struct html_report *html);
/* Completes an open tag with the position and size of a box that covers these times. */
void html_append_box(const struct html_report *html, double begin, double end, size_t y,
                     size_t height);
/* Draws the time axis, in seconds. */
void html_append_axis(const struct html_report *html, double bottom);

void html_append_verdict(const struct html_report *html); /* states it in one sentence */
void html_append_command(struct text *out, const char *command);
void html_append_charts(const struct html_report *html);
void html_append_reasons(const struct html_report *html);  /* lists why requests failed */
void html_append_timeline(const struct html_report *html); /* draws each node's lane */
void html_append_lanes(const struct html_report *html);    /* draws each client's operations */
void html_append_proof(const struct html_report *html);    /* draws the counterexample */
void html_append_stages(const struct html_report *html);   /* draws connectivity and leaders */
/* Returns whether a step of the journal is a `run` or a `stop`, which fail if they are unproved. */
bool html_step_can_fail(const json_t *step);
/* Returns when a step of the journal's timeline acted, which may be long after it was due. */
double html_step_time(const json_t *step);
void html_append_events(const struct html_report *html);
void html_append_guilty_loss(const struct html_report *html);
void html_append_other_losses(const struct html_report *html);
void html_append_logs(const struct html_report *html, const struct html_log *logs, size_t count);

/* Shared by charts, lanes and proof. */
/* A bar has its true length, so that it can be zoomed; its outline lets the shortest be seen. */
#define HTML_BAR_MIN 1e-4 /* in percent; a bar of zero width would have no outline */
#define HTML_EVIDENCE "#a50026"
#define HTML_BAND "#f3dfb8"
/* Appends a legend entry. `kind` is a CSS class, which may override the colour. */
void html_append_key(const struct html_report *html, const char *colour, const char *kind,
                     const char *name);
extern const char *const html_outcome_names[HTML_OUTCOMES];
extern const char *const html_outcome_colours[HTML_OUTCOMES];
/* Appends a label such as "c3 read k1: 5 (refused: NOQUORUM) on n2". */
void html_append_label(const struct html_report *html, const struct html_operation *operation,
                       struct text *out);
void html_append_bar(const struct html_report *html, const struct html_operation *operation,
                     double y, double height, bool evidence); /* `evidence` highlights the bar. */

#endif

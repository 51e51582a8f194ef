/* Computes the numbers behind the charts. The run is cut into equal buckets, and a line has a
 * value for each. During a partition, each side has its own lines. */
#ifndef SEVER_CHAOS_REPORT_HTML_SERIES_H
#define SEVER_CHAOS_REPORT_HTML_SERIES_H

#include "chaos/report/html/data.h"

enum { SERIES_BUCKETS_MAX = 1000, SERIES_PERCENTILES = 2 };
enum series_side { SERIES_ALL /* or the majority side */, SERIES_MINORITY, SERIES_SIDES };

struct series_kind {
    const char *title;
    double (*value)(const struct html_operation *operation); /* Returns NAN to skip it. */
    struct {
        const char *name; /* NULL omits the line. A chart without percentiles shows a rate. */
        size_t of_hundred;
    } percentiles[SERIES_PERCENTILES]; /* a thick line and a thin one */
    bool logarithmic;
    bool counts_starts; /* It counts invocations, and is shown only if clients retry. */
    bool optional;      /* It is omitted if no operation has a value. */
};
extern const struct series_kind series_kinds[];
extern const size_t series_kind_count;

struct series {
    size_t buckets, count;
    struct series_line {
        enum series_side side;
        const char *name; /* the percentile's name, or "" */
        double stroke;
        double values[SERIES_BUCKETS_MAX]; /* An empty bucket has NAN. */
    } lines[SERIES_SIDES * SERIES_PERCENTILES];
};

/* The caller frees the result. */
struct series *series_make(const struct html_report *html, const struct series_kind *kind,
                           size_t buckets);

#endif

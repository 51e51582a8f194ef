/* Computes the numbers behind the charts. The run is cut into equal buckets, and a line has a
 * value for each. During a partition, each side has its own lines. */
#ifndef SEVER_CHAOS_REPORT_HTML_SERIES_H
#define SEVER_CHAOS_REPORT_HTML_SERIES_H

#include "chaos/report/html/data.h"

enum { SERIES_BUCKETS_MAX = 1000, SERIES_PERCENTILES = 2 };
enum series_side { SERIES_ALL /* or the majority side */, SERIES_MINORITY, SERIES_SIDES };

struct series_kind {
    const char *title;
    double (*value)(const struct html_operation *operation); /* NAN: it does not count */
    struct {
        const char *name; /* NULL: no such line. Without any, operations per second are counted. */
        size_t of_hundred;
    } percentiles[SERIES_PERCENTILES]; /* a thick line and a thin one */
    bool logarithmic;
    bool asked;    /* counted when they began; left out unless clients ask again */
    bool optional; /* left out where no operation has a value */
};
extern const struct series_kind series_kinds[];
extern const size_t series_kind_count;

struct series {
    size_t buckets, count;
    struct series_line {
        enum series_side side;
        const char *name; /* of the percentile, or "" */
        double stroke;
        double values[SERIES_BUCKETS_MAX]; /* NAN: none */
    } lines[SERIES_SIDES * SERIES_PERCENTILES];
};

/* To be freed. */
struct series *series_make(const struct html_report *html, const struct series_kind *kind,
                           size_t buckets);

#endif

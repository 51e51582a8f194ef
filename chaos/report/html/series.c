/* Aggregates the operations into the rates and percentiles that the charts show. */
#include "chaos/report/html/series.h"

#include <math.h>
#include <stdlib.h>

#include "proxy/base/sorted.h"

static double any(const struct html_operation *operation)
{
    (void)operation;
    return 1;
}

static double unanswered(const struct html_operation *operation)
{
    return operation->outcome != HTML_OK ? 1 : NAN;
}

static double latency_ms(const struct html_operation *operation)
{
    double ms = 1e3 * (operation->end - operation->begin);
    return operation->outcome == HTML_OK ? fmax(ms, 1e-3) : NAN;
}

static double counted(const struct html_operation *operation)
{
    return operation->found == HTML_FOUND_COUNTER ? operation->total : NAN;
}

static double elements(const struct html_operation *operation)
{
    return operation->found == HTML_FOUND_SET ? operation->total : NAN;
}

static double sum_of_accounts(const struct html_operation *operation)
{
    return operation->found == HTML_FOUND_ACCOUNTS ? operation->total : NAN;
}

static double lowest_account(const struct html_operation *operation)
{
    return operation->found == HTML_FOUND_ACCOUNTS ? operation->lowest : NAN;
}

const struct series_kind series_kinds[] = {
    {"Counter value read", counted, {{"highest", 100}, {"lowest", 0}}, .optional = true},
    {"Set size read", elements, {{"largest", 100}, {"smallest", 0}}, .optional = true},
    {"Total balance", sum_of_accounts, {{"highest", 100}, {"lowest", 0}}, .optional = true},
    {"Lowest balance", lowest_account, {{"", 0}}, .optional = true},
    {"Requests per second, including retries", any, .counts_starts = true},
    {"Completed requests per second", .value = latency_ms},
    {"Latency in ms", latency_ms, {{"median", 50}, {"p99", 99}}, .logarithmic = true},
    {"Failed or unanswered requests per second", .value = unanswered},
};
const size_t series_kind_count = sizeof(series_kinds) / sizeof(series_kinds[0]);

struct maker {
    const struct html_report *html;
    const struct series_kind *kind;
    struct series *series;
    enum series_side side;
};

/* Returns true if the operation has a value and its node was on the side that is being drawn. */
static bool counts(const struct maker *maker, const struct html_operation *operation, bool minority)
{
    return minority == (maker->side == SERIES_MINORITY) && !isnan(maker->kind->value(operation));
}

static size_t bucket_of(const struct maker *maker, double at)
{
    size_t buckets = maker->series->buckets;
    double share = at / maker->html->duration;
    return share <= 0 ? 0 : share >= 1 ? buckets - 1 : (size_t)(share * (double)buckets);
}

static struct series_line *add_line(const struct maker *maker, const char *name, double stroke)
{
    struct series_line *line = &maker->series->lines[maker->series->count++];
    *line = (struct series_line){.side = maker->side, .name = name, .stroke = stroke};
    return line;
}

/* Returns for how long within a bucket the workload ran and the side existed. */
static double find_loaded(const struct maker *maker, double begin, double length)
{
    const struct html_report *html = maker->html;
    double last = html->load_end;
    double end = fmin(begin + length, last), sum = 0;
    if (maker->side == SERIES_ALL)
        return end - begin;
    for (size_t i = 0; i < html->span_count; i++)
        if (html->spans[i].has_minority)
            sum += fmax(0, fmin(end, html->spans[i].end) - fmax(begin, html->spans[i].begin));
    return sum;
}

/* Adds the operations per second. Responses count when they arrive, so that a stall is visible. */
static void add_rate(const struct maker *maker)
{
    const struct html_report *html = maker->html;
    double length = html->duration / (double)maker->series->buckets;
    double *values = add_line(maker, "", 2)->values;
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *operation = &html->operations[i];
        double at = maker->kind->counts_starts ? operation->begin : operation->end;
        if (counts(maker, operation,
                   maker->kind->counts_starts ? operation->began_in_minority
                                              : operation->ended_in_minority))
            values[bucket_of(maker, at)]++;
    }
    for (size_t i = 0; i < maker->series->buckets; i++) {
        double loaded = find_loaded(maker, length * (double)i, length);
        values[i] = loaded > length / 2 ? values[i] / loaded : NAN;
    }
}

/* Adds the percentiles of the operations that began in each bucket. */
static void add_percentiles(const struct maker *maker)
{
    const struct html_operation *next = maker->html->operations, *end = next + maker->html->count;
    struct series_line *lines[SERIES_PERCENTILES] = {0};
    for (size_t k = 0; k < SERIES_PERCENTILES && maker->kind->percentiles[k].name; k++)
        lines[k] = add_line(maker, maker->kind->percentiles[k].name, k ? 1 : 2.5);
    double *values = memory_resize(NULL, maker->html->count + 1, sizeof(*values));
    for (size_t i = 0; i < maker->series->buckets; i++) {
        size_t count = 0;
        for (; next < end && bucket_of(maker, next->begin) <= i; next++)
            if (counts(maker, next, next->began_in_minority))
                values[count++] = maker->kind->value(next);
        qsort(values, count, sizeof(*values), sorted_compare_double);
        for (size_t k = 0; k < SERIES_PERCENTILES && lines[k]; k++) {
            size_t rank = (maker->kind->percentiles[k].of_hundred * count + 99) / 100;
            lines[k]->values[i] = count ? values[rank ? rank - 1 : 0] : NAN;
        }
    }
    free(values);
}

struct series *series_make(const struct html_report *html, const struct series_kind *kind,
                           size_t buckets)
{
    struct maker maker = {html, kind, memory_allocate_zeroed(1, sizeof(struct series)), SERIES_ALL};
    maker.series->buckets = buckets;
    for (; maker.side < SERIES_SIDES; maker.side++) {
        if (!kind->percentiles[0].name)
            add_rate(&maker);
        else
            add_percentiles(&maker);
    }
    return maker.series;
}

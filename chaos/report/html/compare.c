/* Compares two runs: their verdicts, throughput and latency. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/sorted.h"

enum { BEFORE, DURING, AFTER, PHASES }; /* the phases relative to the faults */

struct figures {
    size_t count[HTML_OUTCOMES];
    /* The rates and the recovery time are NAN if the run had no such phase. */
    double rate[PHASES];       /* completed requests per second */
    double recovery;           /* seconds after the last fault, or INFINITY if it never recovered */
    double median_ms, slow_ms; /* the median and p99 latency of completed requests */
    double silent;             /* the longest time without a completed request, in seconds */
};

/* Counts the sorted times that precede `at`. */
static size_t count_before(const double *ends, size_t count, double at)
{
    return SORTED_SEARCH(i, 0, count, ends[i] < at);
}

static double count_between(const double *ends, size_t count, double begin, double end)
{
    return (double)(count_before(ends, count, end) - count_before(ends, count, begin));
}

static double divide(double count, double seconds)
{
    return seconds > 0 ? count / seconds : NAN;
}

/* Returns how long after the heal the throughput returned, for good, to half of its earlier
 * rate. */
static double find_recovery(const double *ends, size_t count, double healed, double end,
                            double before)
{
    const double step = 0.1;
    double begin = end - 1;
    if (!(before > 0) || begin < healed)
        return NAN;
    while (begin >= healed && count_between(ends, count, begin, begin + 1) >= before / 2)
        begin -= step;
    return begin < end - 1 ? ends[count_before(ends, count, begin + step)] - healed : INFINITY;
}

/* `ends` holds the sorted end times of the completed requests. */
static void measure_phases(const struct html_report *html, const double *ends, size_t count,
                           struct figures *figures)
{
    double end = html->load_end;
    double first = end, last = end, faulty = 0, during = 0;
    for (size_t i = 0; i < html->span_count; i++) {
        const struct html_span *span = &html->spans[i];
        if (!span->faulty)
            continue;
        first = faulty > 0 ? first : span->begin;
        last = span->end;
        faulty += span->end - span->begin;
        during += count_between(ends, count, span->begin, span->end);
    }
    figures->rate[BEFORE] = divide(count_between(ends, count, 0, first), first);
    figures->rate[DURING] = divide(during, faulty);
    figures->rate[AFTER] = divide(count_between(ends, count, last, end), end - last);
    figures->recovery = find_recovery(ends, count, last, end, figures->rate[BEFORE]);
}

static struct figures measure(const struct html_report *html)
{
    struct figures figures = {0};
    double *times = memory_allocate_zeroed(html->count + 1, sizeof(*times));
    double *ends = memory_allocate_zeroed(html->count + 1, sizeof(*ends)), before = 0;
    size_t answered = 0;
    for (size_t i = 0; i < html->count; i++) {
        const struct html_operation *operation = &html->operations[i];
        figures.count[operation->outcome]++;
        if (operation->outcome != HTML_OK)
            continue;
        times[answered] = 1e3 * (operation->end - operation->begin);
        ends[answered++] = operation->end;
    }
    qsort(times, answered, sizeof(*times), sorted_compare_double);
    qsort(ends, answered, sizeof(*ends), sorted_compare_double);
    ends[answered] = html->load_end;
    for (size_t i = 0; i <= answered; i++) {
        figures.silent = ends[i] - before > figures.silent ? ends[i] - before : figures.silent;
        before = ends[i];
    }
    measure_phases(html, ends, answered, &figures);
    if (answered) {
        figures.median_ms = times[answered / 2];
        figures.slow_ms = times[(99 * answered + 99) / 100 - 1];
    }
    free(times);
    free(ends);
    return figures;
}

static void append_row(struct text *out, const char *name, const char *one, const char *other)
{
    text_append(out, "%s %-62.62s %-10s %s\n", strcmp(one, other) == 0 ? " " : "*", name, one,
                other);
}

/* `digits` is the number of significant digits. */
static const char *format(double value, int digits, const char *unit, char buffer[32])
{
    snprintf(buffer, 32, "%.*g%s", digits, value, unit);
    return isnan(value) ? "-" : isinf(value) ? "never" : buffer;
}

static void append_number(struct text *out, const char *name, int digits, const char *unit,
                          double one, double other)
{
    char a[32], b[32];
    append_row(out, name, format(one, digits, unit, a), format(other, digits, unit, b));
}

static void append_phases(struct text *out, const struct figures *a, const struct figures *b)
{
    static const char *const names[PHASES] = {"completed per second before the faults",
                                              "completed per second during the faults",
                                              "completed per second after the faults"};
    for (size_t i = 0; i < PHASES; i++)
        append_number(out, names[i], 3, "", a->rate[i], b->rate[i]);
    append_number(out, "time to recover half of the earlier throughput", 2, " s", a->recovery,
                  b->recovery);
}

static const char *verdict_of(const struct html_report *html, const char *expectation)
{
    const json_t *item;
    size_t i;
    json_array_foreach(json_object_get(html->verdict, "expectations"), i, item)
    {
        if (strcmp(json_text_at(item, "expectation"), expectation) == 0)
            return json_text_at(item, "verdict");
    }
    return "-"; /* This run lacks the expectation. */
}

/* Lists the expectations of the first run, and then those that only the second has. */
static void append_expectations(const struct html_report *one, const struct html_report *other,
                                struct text *out)
{
    const json_t *item;
    size_t i;
    json_array_foreach(json_object_get(one->verdict, "expectations"), i, item)
    {
        const char *name = json_text_at(item, "expectation");
        append_row(out, name, json_text_at(item, "verdict"), verdict_of(other, name));
    }
    json_array_foreach(json_object_get(other->verdict, "expectations"), i, item)
    {
        const char *name = json_text_at(item, "expectation");
        if (strcmp(verdict_of(one, name), "-") == 0)
            append_row(out, name, "-", json_text_at(item, "verdict"));
    }
}

int html_compare(const struct html_run runs[2], struct text *out, struct error *error)
{
    struct html_report reports[2] = {0};
    int code = html_read(&reports[0], &runs[0], error);
    if (code == 0)
        code = html_read(&reports[1], &runs[1], error);
    if (code == 0) {
        struct figures a = measure(&reports[0]), b = measure(&reports[1]);
        append_row(out, "verdict", json_text_at(reports[0].verdict, "verdict"),
                   json_text_at(reports[1].verdict, "verdict"));
        append_expectations(&reports[0], &reports[1], out);
        append_number(out, "requests", 12, "", (double)reports[0].count, (double)reports[1].count);
        append_number(out, "completed", 12, "", (double)a.count[HTML_OK], (double)b.count[HTML_OK]);
        append_number(out, "refused or failed", 12, "", (double)a.count[HTML_REFUSED],
                      (double)b.count[HTML_REFUSED]);
        append_number(out, "unknown outcome", 12, "", (double)a.count[HTML_UNKNOWN],
                      (double)b.count[HTML_UNKNOWN]);
        append_phases(out, &a, &b);
        append_number(out, "median latency", 3, " ms", a.median_ms, b.median_ms);
        append_number(out, "p99 latency", 3, " ms", a.slow_ms, b.slow_ms);
        append_number(out, "longest time without a completed request", 3, " s", a.silent, b.silent);
    }
    html_free(&reports[0]);
    html_free(&reports[1]);
    return code;
}

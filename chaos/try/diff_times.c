/* Finds the times that differ between two tries by more than their spread.
 *
 * 1. A store fails over in several rows, and it is a matter of chance in which. Their medians are
 *    compared, and the spread is the wider of the two interquartile ranges.
 * 2. The outage and the recovery of a row are single measurements, which may or may not include an
 *    election. Their spread is the longest failover and one more second. That of an outage also
 *    has the difference between the lengths of the two faults.
 * 3. No spread is below a quarter of the longer time, or below the jitter of a busy machine.
 * 4. A row with several steps is left out, because its times vary widely. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/times.h"
#include "chaos/try/diff.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/sorted.h"

struct failovers {
    size_t count;
    double median, middle_range, longest;
};

struct change {
    const char *time, *row;
    double first, second, spread;
};

const json_t *diff_find_row(const json_t *result, const char *name)
{
    const json_t *rows = json_object_get(result, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strcmp(json_text_at(json_array_get(rows, i), "fault"), name) == 0)
            return json_array_get(rows, i);
    return nullptr;
}

/* A damaged file may have any number. */
static double get_ns(const json_t *object, const char *key)
{
    return fmin(fmax(json_number_value(json_object_get(object, key)), 0), 1e17);
}

/* Returns NULL unless the row has played one step, which has had an effect. */
static const json_t *get_effect(const json_t *row)
{
    const json_t *effect = json_object_get(row, "effect");
    bool is_skipped = strcmp(json_text_at(row, "result"), "skipped") == 0;
    return json_array_size(json_object_get(effect, "steps")) == 1 && !is_skipped ? effect : nullptr;
}

static struct failovers measure_failovers(const json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    uint64_t *times = nullptr;
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *effect = get_effect(json_array_get(rows, i));
        uint64_t after_ns = (uint64_t)get_ns(json_object_get(effect, "others"), "after_ns");
        if (after_ns)
            ARRAY_APPEND(times, count, after_ns);
    }
    if (!count)
        return (struct failovers){};
    qsort(times, count, sizeof(*times), sorted_compare_uint64);
    size_t quarter = count / 4;
    uint64_t median_ns = (times[(count - 1) / 2] + times[count / 2]) / 2;
    const struct failovers failovers = {.count = count,
                                        .median = (double)median_ns,
                                        .middle_range =
                                            (double)(times[count - 1 - quarter] - times[quarter]),
                                        .longest = (double)times[count - 1]};
    free(times);
    return failovers;
}

static void add_change(struct change change, json_t *list)
{
    double least = fmax((double)TIMES_JITTER_NS, fmax(change.first, change.second) / 4);
    change.spread = fmax(change.spread, least);
    if (fabs(change.first - change.second) <= change.spread)
        return;
    json_array_append_new(list, json_pack("{s:s, s:s?, s:I, s:I, s:I}", "time", change.time, "row",
                                          change.row, "first_ns", (json_int_t)change.first,
                                          "second_ns", (json_int_t)change.second, "spread_ns",
                                          (json_int_t)change.spread));
}

/* The node that a fault hits is expected to fail in a store. */
static double find_outage_ns(const json_t *result, const json_t *effect)
{
    const json_t *outages = json_object_get(effect, "outages");
    bool is_application = json_is_true(json_object_get(result, "application"));
    double longest_ns = 0;
    for (size_t i = 0; i < json_array_size(outages); i++) {
        const json_t *outage = json_array_get(outages, i);
        bool is_total = json_is_null(json_object_get(outage, "node")) &&
                        !json_is_true(json_object_get(outage, "of_reads"));
        if (is_application ? get_ns(outage, "failed") > 0 : is_total)
            longest_ns = fmax(longest_ns, get_ns(outage, "length_ns"));
    }
    return longest_ns;
}

static bool both_have(const json_t *one, const json_t *other, const char *key)
{
    return json_object_get(one, key) && json_object_get(other, key);
}

static void compare_row(const json_t *first, const json_t *second, const char *name, double spread,
                        json_t *list)
{
    const json_t *a = get_effect(diff_find_row(first, name));
    const json_t *b = get_effect(diff_find_row(second, name));
    bool is_application = json_is_true(json_object_get(second, "application"));
    double longer_fault = fabs(get_ns(a, "length_ns") - get_ns(b, "length_ns"));
    if (both_have(a, b, "outages"))
        add_change((struct change){"outage", name, find_outage_ns(first, a),
                                   find_outage_ns(second, b), spread + longer_fault},
                   list);
    if (both_have(a, b, "back_after_ns") && !(is_application && both_have(a, b, "outages")))
        add_change((struct change){"recovery", name, get_ns(a, "back_after_ns"),
                                   get_ns(b, "back_after_ns"), spread},
                   list);
}

size_t diff_count_common_rows(const json_t *first, const json_t *second)
{
    const json_t *rows = json_object_get(first, "rows");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        count += get_effect(row) && get_effect(diff_find_row(second, json_text_at(row, "fault")));
    }
    return count;
}

json_t *diff_compare_times(const json_t *first, const json_t *second)
{
    const struct failovers a = measure_failovers(first), b = measure_failovers(second);
    const json_t *rows = json_object_get(first, "rows");
    json_t *list = json_array();
    if (a.count && b.count)
        add_change((struct change){"failover", nullptr, a.median, b.median,
                                   fmax(a.middle_range, b.middle_range)},
                   list);
    for (size_t i = 0; i < json_array_size(rows); i++)
        compare_row(first, second, json_text_at(json_array_get(rows, i), "fault"),
                    fmax(a.longest, b.longest) + (double)TIMES_PROMPT_NS, list);
    return list;
}

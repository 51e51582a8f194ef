#include "chaos/report/loss_interval.h"

#include <stdlib.h>

#include "chaos/check/data/lost_write.h"
#include "chaos/report/json_fields.h"
#include "chaos/verdict/input.h"

#define SHORTLY_NS ((int64_t)NS_PER_S)

/* The time 0 stands for any time. */
static bool has_violation(const struct report *report, uint64_t at_ns)
{
    const struct check_result *results = report->verdicts.results;
    for (size_t i = 0; results && i < report->experiment->expectation_count; i++)
        if (results[i].verdict == CHECK_FAIL && (!at_ns || results[i].violation.at_ns == at_ns))
            return true;
    return false;
}

json_t *loss_interval_encode(const struct report *report)
{
    const struct observations *observed = &report->observed;
    if (!observed->history || !observed->periods || !has_violation(report, 0))
        return NULL;
    struct lost_write lost;
    struct verdict_input input = verdict_input_create(&report->experiment->cluster, observed);
    bool is_found = lost_write_find(observed->history, &input.timeline, &lost);
    verdict_input_free(&input);
    if (!is_found || !has_violation(report, lost.estimate_ns))
        return NULL;
    uint64_t origin_ns = observed->start_ns;
    return json_pack("{s:I, s:I, s:I, s:I, s:I}", "sent_ns", (json_int_t)(lost.sent_ns - origin_ns),
                     "acknowledged_ns", (json_int_t)(lost.acknowledged_ns - origin_ns), "seen_ns",
                     (json_int_t)(lost.seen_ns - origin_ns), "missed_ns",
                     (json_int_t)(lost.missed_ns - origin_ns), "time_ns",
                     (json_int_t)(lost.estimate_ns - origin_ns));
}

static int64_t time_at(const json_t *interval, const char *key)
{
    return (int64_t)number_of(interval, key);
}

bool loss_interval_is_vague(const json_t *interval, int64_t violation_ns, int64_t suspected_ns)
{
    return interval && time_at(interval, "time_ns") == violation_ns &&
           (llabs(suspected_ns - time_at(interval, "seen_ns")) > SHORTLY_NS ||
            time_at(interval, "missed_ns") < suspected_ns || violation_ns < suspected_ns);
}

void loss_interval_append(const json_t *interval, struct text *out)
{
    text_append(out, "A write was lost at some time between %.3f s and %.3f s.",
                (double)time_at(interval, "seen_ns") / 1e9,
                (double)time_at(interval, "missed_ns") / 1e9);
}

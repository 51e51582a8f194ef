/* Finds the time at which the report opens, which is that of the first cause. */
#include <math.h>

#include "chaos/report/html/data.h"

/* Chooses as causes_find_first does. */
struct html_failure html_find_failure(const struct html_report *html)
{
    struct html_failure first = {0};
    const json_t *expectation;
    size_t i;
    /* The failure of a variation is on that variation's page. */
    if (!html_has_failed(html->verdict) ||
        *json_text_at(json_object_get(html->verdict, "variations"), "directory"))
        return first;
    json_array_foreach(json_object_get(html->verdict, "expectations"), i, expectation)
    {
        const json_t *violation = json_object_get(expectation, "violation");
        const char *node = json_text_at(violation, "node");
        double at = fmax(html_seconds(violation, "time_ns"), 0);
        if ((*node || at > 0) && !*json_text_at(violation, "follows_from") &&
            (!first.label || at < first.at))
            first = (struct html_failure){at, *node ? "failure on " : "failure", node,
                                          json_object_get(violation, "faults")};
    }
    return first;
}

double html_failure_time(const struct html_run *run)
{
    struct html_report html = {0};
    struct html_failure failure = {0};
    if (html_has_failed(json_object_get(run->journal, "verdict")) &&
        html_read(&html, run, NULL) == 0)
        failure = html_find_failure(&html);
    html_free(&html);
    return failure.label ? failure.at : NAN;
}

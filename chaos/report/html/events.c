/* Lists the events of a run in the order of their times. */
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

struct event {
    double at;
    struct text what;
    size_t order;
    const char *mark; /* an attribute for the script, or NULL */
};

static int compare_events(const void *left, const void *right)
{
    const struct event *a = left, *b = right;
    return COMPARE(a->at, b->at) ?: COMPARE(a->order, b->order);
}

static struct event *add_event(struct event **events, size_t *count, double at)
{
    ARRAY_APPEND(*events, *count, (struct event){.at = at, .order = *count});
    return &(*events)[*count - 1];
}

double html_step_time(const json_t *step)
{
    /* A step may begin without ever acting. */
    return html_seconds(step, json_is_number(json_object_get(step, "acted_ns")) ? "acted_ns"
                                                                                : "began_ns");
}

bool html_step_can_fail(const json_t *step)
{
    return json_is_true(json_object_get(step, "can_fail"));
}

static bool is_suspected(const json_t *faults, size_t index, double at)
{
    for (size_t i = 0; i < json_array_size(faults); i++) {
        const json_t *fault = json_array_get(faults, i);
        if (json_integer_value(json_object_get(fault, "step")) == (json_int_t)index &&
            html_seconds(fault, "time_ns") <= at)
            return true;
    }
    return false;
}

static struct event *collect_events(const struct html_report *html, size_t *count)
{
    struct event *events = NULL;
    const json_t *item, *suspected = html_find_failure(html).faults;
    size_t i;
    json_array_foreach(json_object_get(html->journal, "timeline"), i, item)
    {
        const char *became = json_text_at(item, "became"), *proof = json_text_at(item, "proof");
        if (!became[0])
            continue;
        struct event *event = add_event(&events, count, html_step_time(item));
        if (is_suspected(suspected, i, event->at))
            event->mark = " data-suspected";
        const char *unproved = html_step_can_fail(item) ? " (FAILED)" : " (NO EFFECT was observed)";
        if (json_is_true(json_object_get(item, "tolerated")))
            unproved = " (no effect)";
        text_append(&event->what, "%s%s%s%s", became, json_text_at(item, "evidence")[0] ? ": " : "",
                    json_text_at(item, "evidence"), strcmp(proof, "unproved") == 0 ? unproved : "");
        text_append(&event->what, "%s", strcmp(proof, "violated") == 0 ? " (FAILED)" : "");
    }
    json_array_foreach(json_object_get(html->journal, "roles"), i, item)
    {
        const char *term = json_text_at(item, "term");
        double at = html_seconds(item, "time_ns");
        if (at < 0 || !json_text_at(item, "role")[0])
            continue;
        struct event *event = add_event(&events, count, at);
        event->mark = " data-role";
        text_append(&event->what, "%s is %s%s%s", json_text_at(item, "node"),
                    json_text_at(item, "role"), term[0] ? " in term " : "", term);
    }
    json_array_foreach(json_object_get(html->journal, "exits"), i, item)
    {
        struct event *event = add_event(&events, count, html_seconds(item, "time_ns"));
        text_append(&event->what, "%s %s", json_text_at(item, "node"), json_text_at(item, "what"));
    }
    return events;
}

void html_append_events(const struct html_report *html)
{
    size_t count = 0;
    struct event *events = collect_events(html, &count);
    if (count > 0) {
        qsort(events, count, sizeof(*events), compare_events);
        text_append(html->out, "<table class=\"events\">\n");
    }
    for (size_t i = 0; i < count; i++) {
        text_append(html->out, "<tr data-at=\"%.3f\"%s><td align=\"right\">%.2f s</td><td>",
                    events[i].at, events[i].mark ?: "", events[i].at);
        html_append_between(html->out, "", text_get(&events[i].what), "</td></tr>\n");
        text_free(&events[i].what);
    }
    if (count > 0)
        text_append(html->out, "</table>\n");
    free(events);
}

/* Counts the requests of an interval by their node, their kind and their outcome. */
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/array.h"

struct request_group {
    const struct html_operation *first;
    double last; /* when the last one was sent */
    size_t count;
};

static const char *name_outcome(const struct html_operation *request)
{
    if (request->source->timed_out)
        return "timed out";
    return request->outcome == HTML_OK ? "succeeded" : "failed";
}

static bool are_alike(const struct html_operation *a, const struct html_operation *b)
{
    return a->source->function == b->source->function &&
           strcmp(a->source->node, b->source->node) == 0 &&
           strcmp(name_outcome(a), name_outcome(b)) == 0;
}

static int compare_groups(const void *left, const void *right)
{
    const struct html_operation *a = ((const struct request_group *)left)->first;
    const struct html_operation *b = ((const struct request_group *)right)->first;
    return strcmp(a->source->node, b->source->node) ?: (a > b) - (a < b);
}

static void append_group(const struct request_group *group, struct text *out)
{
    const struct history_operation *source = group->first->source;
    html_append_between(out, "<tr><td>", source->node, "</td>");
    text_append(out, "<td>%zu %s request%s %s</td><td>%.1f to %.1f s</td>", group->count,
                history_function_name(source->function), group->count == 1 ? "" : "s",
                name_outcome(group->first), group->first->begin, group->last);
    html_append_between(out, "<td>", source->timed_out ? "" : source->reason, "</td></tr>\n");
}

void html_append_window_requests(const struct html_run *run, double begin, double end,
                                 struct text *out)
{
    struct html_report html = {.out = out};
    struct request_group *groups = nullptr;
    size_t count = 0;
    int code = html_read(&html, run, &(struct error){});
    for (size_t i = 0; code == 0 && i < html.count; i++) {
        const struct request_group single = {.first = &html.operations[i]};
        if (single.first->end < begin || single.first->begin >= end)
            continue;
        size_t index = 0;
        while (index < count && !are_alike(groups[index].first, single.first))
            index++;
        if (index == count)
            ARRAY_APPEND(groups, count, single);
        groups[index].last = single.first->begin;
        groups[index].count++;
    }
    if (count) {
        qsort(groups, count, sizeof(*groups), compare_groups);
        text_append(out, "<table class=\"requests\"><tr><th>node</th><th>requests</th>"
                         "<th>sent</th><th>first response</th></tr>\n");
        for (size_t i = 0; i < count; i++)
            append_group(&groups[i], out);
        text_append(out, "</table>\n");
    }
    free(groups);
    html_free(&html);
}

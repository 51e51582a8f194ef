/* Draws the connectivity and the leaders, with one picture for each interval in which neither
 * changed. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/report/html/data.h"
#include "proxy/base/sorted.h"

enum {
    SHOWN_MAX = 12,
    STAGES_MAX = 300,
    LINKED_MAX = 16 /* Links are drawn for at most this many nodes. */
};
#define BLINK 0.06 /* seconds */
enum {
    RADIUS = 15, /* the radius of a node */
    MARGIN = 18,
    PLACE = 33 /* the arc length per node on the circle */
};

struct stage {
    double begin, end;
    const struct html_span *span;
    const json_t *cuts; /* links such as "n1->n2" */
    json_t *leaders;    /* {name: true}; owned */
};

struct lead { /* A node reported that it gained or lost leadership. */
    double at;
    const char *node;
    bool leads;
};

struct past { /* the leadership changes of a run */
    const struct html_report *html;
    struct lead *leads;
    size_t count;
};

/* ---- the state at a given time ---- */

static bool is_alive(const json_t *node)
{
    return !json_is_false(json_object_get(node, "alive"));
}

static bool is_outsider(const json_t *node)
{
    return strcmp(json_text_at(node, "member"), "no") == 0;
}

/* The journal lacks "leads" if the experiment has no `leader` line. */
static bool is_leader(const json_t *change)
{
    const json_t *leads = json_object_get(change, "leads");
    if (leads)
        return json_is_true(leads);
    const char *role = json_text_at(change, "role");
    return strcmp(role, "leader") == 0 || strcmp(role, "master") == 0 ||
           strcmp(role, "primary") == 0;
}

/* A change is recorded when a whole round of queries has ended. The verdict uses the time of the
 * node's own response, with which its span begins. The node took over before that query, so a
 * failure on it just before already shows it as a leader. */
static double find_lead_time(const struct html_report *html, const char *node, double recorded)
{
    const json_t *span;
    double at = recorded;
    size_t i;
    json_array_foreach(json_object_get(html->journal, "role_spans"), i, span)
    {
        if (strcmp(json_text_at(span, "node"), node) == 0 &&
            html_seconds(span, "begin_ns") <= recorded)
            at = is_leader(span) ? html_seconds(span, "begin_ns") : recorded;
    }
    struct html_failure failure = html_find_failure(html);
    bool is_failing = failure.node && strcmp(failure.node, node) == 0;
    return is_failing && failure.at < at && at < failure.at + BLINK ? failure.at : at;
}

static void collect_leads(struct past *past)
{
    const json_t *roles = json_object_get(past->html->journal, "roles"), *change;
    json_t *leaders = json_object();
    size_t i;
    past->leads = memory_allocate_zeroed(json_array_size(roles) + 1, sizeof(*past->leads));
    json_array_foreach(roles, i, change)
    {
        const char *node = json_text_at(change, "node");
        bool leads = is_leader(change);
        if (leads == json_is_true(json_object_get(leaders, node)))
            continue;
        json_object_set_new(leaders, node, json_boolean(leads));
        double at = html_seconds(change, "time_ns");
        past->leads[past->count++] =
            (struct lead){leads ? find_lead_time(past->html, node, at) : at, node, leads};
    }
    json_decref(leaders);
}

/* Returns the live nodes whose latest report by that time claimed leadership. */
static json_t *find_leaders(const struct past *past, const struct html_span *span, double at)
{
    json_t *leaders = json_object();
    for (size_t i = 0; i < past->count; i++) {
        const struct lead *lead = &past->leads[i];
        if (lead->at > at)
            continue;
        if (lead->leads && is_alive(json_object_get(span->nodes, lead->node)))
            json_object_set_new(leaders, lead->node, json_true());
        else
            json_object_del(leaders, lead->node);
    }
    return leaders;
}

static const json_t *find_cuts(const struct html_report *html, double at)
{
    const json_t *list = json_object_get(html->journal, "cuts"), *item, *cuts = NULL;
    size_t i;
    json_array_foreach(list, i, item)
    {
        if (html_seconds(item, "time_ns") <= at || i == 0)
            cuts = json_object_get(item, "links");
    }
    return cuts;
}

static bool has_same_links(const struct stage *a, const struct stage *b)
{
    return a->span->faulty == b->span->faulty && json_equal(a->span->nodes, b->span->nodes) &&
           (a->cuts == b->cuts || json_equal(a->cuts, b->cuts));
}

/* Sever queries the leader every 50 ms. A shorter stage shows only which node was queried
 * first. */
static bool is_blink(const struct stage *stage, const struct stage *next)
{
    return next->begin - stage->begin < BLINK && has_same_links(stage, next);
}

/* Returns the sorted times at which anything may have changed. The caller frees them. */
static double *collect_times(const struct past *past, size_t *count)
{
    const struct html_report *html = past->html;
    const json_t *cuts = json_object_get(html->journal, "cuts"), *cut;
    size_t i;
    double *times = memory_allocate_zeroed(
        html->span_count + json_array_size(cuts) + past->count + 1, sizeof(*times));
    for (*count = 0; *count < html->span_count; ++*count)
        times[*count] = html->spans[*count].begin;
    json_array_foreach(cuts, i, cut) times[(*count)++] = html_seconds(cut, "time_ns");
    for (i = 0; i < past->count; i++)
        times[(*count)++] = past->leads[i].at;
    qsort(times, *count, sizeof(*times), sorted_compare_double);
    return times;
}

static void add_stage(struct stage *stages, size_t *count, struct stage now)
{
    if (*count && is_blink(&stages[*count - 1], &now)) {
        now.begin = stages[--*count].begin;
        json_decref(stages[*count].leaders);
    }
    const struct stage *last = *count ? &stages[*count - 1] : NULL;
    if (last && has_same_links(last, &now) && json_equal(last->leaders, now.leaders))
        json_decref(now.leaders);
    else
        stages[(*count)++] = now;
}

/* Fills in the stages and returns their number. The caller releases their `leaders`. */
static size_t collect_stages(const struct html_report *html, struct stage *stages)
{
    struct past past = {.html = html};
    size_t time_count, count = 0;
    collect_leads(&past);
    double *times = collect_times(&past, &time_count);
    const struct html_span *span = html->spans, *end = html->spans + html->span_count;
    for (size_t i = 0; i < time_count && count <= STAGES_MAX && span < end; i++) {
        while (span + 1 < end && span[1].begin <= times[i])
            span++;
        if (times[i] >= span->begin && times[i] < span->end)
            add_stage(stages, &count,
                      (struct stage){.begin = times[i],
                                     .span = span,
                                     .cuts = find_cuts(html, times[i]),
                                     .leaders = find_leaders(&past, span, times[i])});
    }
    for (size_t i = 0; i < count; i++)
        stages[i].end = i + 1 < count ? stages[i + 1].begin : end[-1].end;
    free(times);
    free(past.leads);
    return count;
}

/* ---- the picture ----------------------------------------------------------------------------- */

struct scene { /* the layout of the nodes on a circle */
    const struct stage *stage;
    size_t count;
    double circle; /* its radius */
};

static double size_of(const struct scene *scene)
{
    return 2 * (scene->circle + MARGIN);
}

static void place(const struct scene *scene, size_t i, double *x, double *y)
{
    double angle = 2 * M_PI * (double)i / (double)scene->count - M_PI / 2;
    *x = scene->circle + MARGIN + (scene->count > 1 ? scene->circle * cos(angle) : 0);
    *y = scene->circle + MARGIN + (scene->count > 1 ? scene->circle * sin(angle) : 0);
}

static const char *colour_of(const json_t *node)
{
    const char *side = json_text_at(node, "side");
    if (is_outsider(node))
        return "#888";
    return !is_alive(node) ? "#888" : strcmp(side, "minority") == 0 ? "#d55e00" : "#0072b2";
}

static bool is_open(const struct stage *stage, const char *from, const char *to)
{
    char link[600];
    const json_t *cut;
    size_t i;
    snprintf(link, sizeof(link), "%s->%s", from, to);
    json_array_foreach(stage->cuts, i, cut)
    {
        if (strcmp(json_string_value(cut) ? json_string_value(cut) : "", link) == 0)
            return false;
    }
    return true;
}

/* A one-way link is drawn as half a line, at the node that can send. */
static void append_link(const struct html_report *html, const struct scene *scene, size_t from,
                        size_t to, bool there, bool back)
{
    double x1, y1, x2, y2;
    place(scene, from, &x1, &y1);
    place(scene, to, &x2, &y2);
    if (!there && !back)
        return;
    double middle_x = (x1 + x2) / 2, middle_y = (y1 + y2) / 2;
    text_append(html->out,
                "<path class=\"link\" stroke=\"#666\" stroke-width=\"2\" d=\"M%.0f %.0fL%.0f "
                "%.0f\"/>",
                there ? x1 : middle_x, there ? y1 : middle_y, back ? x2 : middle_x,
                back ? y2 : middle_y);
}

static void append_links(const struct html_report *html, const struct scene *scene)
{
    json_t *nodes = (json_t *)(uintptr_t)scene->stage->span->nodes, *a, *b;
    const char *one, *other;
    size_t i = 0;
    json_object_foreach(nodes, one, a)
    {
        size_t k = 0;
        json_object_foreach(nodes, other, b)
        {
            if (k > i && is_alive(a) && is_alive(b) && !is_outsider(a) && !is_outsider(b))
                append_link(html, scene, i, k, is_open(scene->stage, one, other),
                            is_open(scene->stage, other, one));
            k++;
        }
        i++;
    }
}

static void append_nodes(const struct html_report *html, const struct scene *scene)
{
    json_t *nodes = (json_t *)(uintptr_t)scene->stage->span->nodes, *node;
    const char *name;
    size_t i = 0;
    json_object_foreach(nodes, name, node)
    {
        double x, y;
        place(scene, i++, &x, &y);
        text_append(html->out,
                    "<circle class=\"node\" cx=\"%.0f\" cy=\"%.0f\" r=\"%d\" fill=\"%s\" "
                    "stroke=\"#222\" stroke-width=\"%d\"/><text x=\"%.0f\" y=\"%.0f\" "
                    "fill=\"#fff\" text-anchor=\"middle\">",
                    x, y, RADIUS, colour_of(node),
                    json_object_get(scene->stage->leaders, name) ? 4 : 0, x, y + 4);
        html_append_between(html->out, "", name, "</text>");
    }
}

/* Lists the matching nodes, as in "n1 and n2", and returns their number. */
static size_t append_names(struct text *out, const char *before, const struct stage *stage,
                           bool (*matches)(const struct stage *stage, const char *name))
{
    json_t *nodes = (json_t *)(uintptr_t)stage->span->nodes, *node;
    const char *name;
    size_t count = 0;
    json_object_foreach(nodes, name, node)
    {
        if (!matches(stage, name))
            continue;
        text_append(out, "%s%s", count ? " and " : out->length ? "; " : "", count ? "" : before);
        text_append(out, "%s", name);
        count++;
    }
    return count;
}

static bool is_missing(const struct stage *stage, const char *name)
{
    const json_t *node = json_object_get(stage->span->nodes, name);
    return !is_alive(node) && !is_outsider(node);
}

static bool is_outside(const struct stage *stage, const char *name)
{
    return is_outsider(json_object_get(stage->span->nodes, name));
}

static bool is_changing(const struct stage *stage, const char *name)
{
    return strcmp(json_text_at(json_object_get(stage->span->nodes, name), "member"), "uncertain") ==
           0;
}

static bool is_leading(const struct stage *stage, const char *name)
{
    return json_object_get(stage->leaders, name) != NULL;
}

/* Appends a caption such as "partitioned; unavailable: n1; n3 leads". */
static void append_caption(const struct html_report *html, const struct stage *stage)
{
    struct text what = {0};
    if (stage->span->partitioned)
        text_append(&what, stage->span->has_minority ? "partitioned" : "some links are cut");
    append_names(&what, "unavailable: ", stage, is_missing);
    append_names(&what, "joining or leaving: ", stage, is_changing);
    if (!what.length && stage->span->faulty)
        text_append(&what, "a fault is active");
    append_names(&what, "not in the cluster: ", stage, is_outside);
    size_t leaders = append_names(&what, "", stage, is_leading);
    text_append(&what, leaders == 0 ? "" : leaders == 1 ? " leads" : " lead");
    text_append(html->out, "<figcaption>%.2f to %.2f s<br><span>", stage->begin, stage->end);
    html_append_between(html->out, "", text_get(&what), "</span></figcaption>");
    text_free(&what);
}

static void append_stage(const struct html_report *html, const struct stage *stage)
{
    size_t count = json_object_size(stage->span->nodes);
    double least = count > 1 ? 50 : 5, needed = PLACE * (double)count / (2 * M_PI);
    struct scene scene = {
        .stage = stage, .count = count, .circle = needed > least ? needed : least};
    text_append(html->out,
                "<figure class=\"stage\" data-begin=\"%.3f\" data-end=\"%.3f\">"
                "<svg viewBox=\"0 0 %.0f %.0f\" width=\"%.0f\" role=\"img\" "
                "font-family=\"sans-serif\" font-size=\"12\">",
                stage->begin, stage->end, size_of(&scene), size_of(&scene), size_of(&scene));
    if (count <= LINKED_MAX)
        append_links(html, &scene);
    append_nodes(html, &scene);
    text_append(html->out, "</svg>");
    append_caption(html, stage);
    text_append(html->out, "</figure>\n");
}

void html_append_stages(const struct html_report *html)
{
    struct stage stages[STAGES_MAX + 1];
    size_t count = collect_stages(html, stages);
    if (count > 0)
        text_append(html->out,
                    "<p class=\"legend\">A line joins nodes that can reach each other. Half a line "
                    "means that only the node that it touches can send. A thick border marks a "
                    "node that claims to be the leader. Orange nodes are in the minority, and grey "
                    "nodes are down, paused or not in the cluster.</p>\n<div class=\"stages\">\n");
    for (size_t i = 0; i < count && i < STAGES_MAX; i++) {
        if (i == SHOWN_MAX)
            text_append(html->out,
                        "</div><details><summary>%zu more</summary>"
                        "<div class=\"stages\">\n",
                        count - SHOWN_MAX);
        append_stage(html, &stages[i]);
    }
    if (count > 0)
        text_append(html->out, "</div>%s\n", count > SHOWN_MAX ? "</details>" : "");
    if (count > STAGES_MAX)
        text_append(html->out,
                    "<p>Only the first %d states are drawn. The table lists all events.</p>\n",
                    STAGES_MAX);
    for (size_t i = 0; i < count; i++)
        json_decref(stages[i].leaders);
}

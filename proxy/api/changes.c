/* Theory of operation. Every element begins with its name. The two arrays are walked together, and
 * each search starts at the previous match. Arrays that differ by a few insertions and removals,
 * which is the usual case, therefore cost one step per element. */
#include "proxy/api/changes.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/clock_words.h"
#include "proxy/base/text.h"

enum { TEXT_MAX = 256 };

static_assert(offsetof(struct ruleset_node, name) == 0, "the name is first");
static_assert(offsetof(struct ruleset_route, name) == 0, "the name is first");
static_assert(offsetof(struct ruleset_partition, name) == 0, "the name is first");
static_assert(offsetof(struct ruleset_fault, name) == 0, "the name is first");
static_assert(offsetof(struct ruleset_clock, node) == 0, "the name is first");
static_assert(offsetof(struct ruleset_table, name) == 0, "the name is first");

struct array {
    const void *elements;
    size_t count, size;
};

static const void *element_at(const struct array *array, size_t i)
{
    return (const char *)array->elements + i * array->size;
}

/* Finds an element by name. The search starts at *hint, which is then moved past the match. */
static const void *find(const struct array *array, const char *name, size_t *hint)
{
    for (size_t step = 0; step < array->count; step++) {
        size_t i = (*hint + step) % array->count;
        if (strcmp(element_at(array, i), name) == 0) {
            *hint = i + 1;
            return element_at(array, i);
        }
    }
    return NULL;
}

static bool same_node(const void *a, const void *b)
{
    const struct ruleset_node *one = a, *other = b;
    if (one->kind != other->kind || one->address_count != other->address_count)
        return false;
    for (size_t i = 0; i < one->address_count; i++)
        if (strcmp(one->addresses[i], other->addresses[i]) != 0)
            return false;
    return true;
}

static bool same_route(const void *a, const void *b)
{
    const struct ruleset_route *one = a, *other = b;
    return one->protocol == other->protocol && strcmp(one->listen, other->listen) == 0 &&
           strcmp(one->upstream, other->upstream) == 0 && strcmp(one->from, other->from) == 0 &&
           strcmp(one->to, other->to) == 0 && one->enabled == other->enabled &&
           one->spread == other->spread && one->close_unreached == other->close_unreached &&
           one->follow_upstream == other->follow_upstream &&
           strcmp(one->handover, other->handover) == 0;
}

static bool same_partition(const void *a, const void *b)
{
    return ruleset_same_partition(a, b);
}

static bool same_fault(const void *a, const void *b)
{
    return ruleset_same_fault(a, b);
}

static bool same_clock(const void *a, const void *b)
{
    const struct ruleset_clock *one = a, *other = b;
    return clock_rule_same(&one->rule, &other->rule);
}

static bool same_table(const void *a, const void *b)
{
    return ruleset_same_table(a, b);
}

/* --- descriptions --- */

struct change_list {
    json_t *texts;
    size_t more; /* Counts the changes that were not listed. */
};

static void __attribute__((format(printf, 2, 3))) add_change(struct change_list *list,
                                                             const char *format, ...)
{
    char text[TEXT_MAX];
    if (json_array_size(list->texts) == API_CHANGES_MAX) {
        list->more++;
        return;
    }
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    json_array_append_new(list->texts, json_string(text));
}

/* Defines how one kind of element is compared and described. */
struct kind {
    const char *noun, *appeared, *gone;
    bool (*same)(const void *a, const void *b);
    void (*report_changed)(struct change_list *list, const void *before, const void *after);
};

static void report_difference(struct change_list *list, const struct kind *kind,
                              struct array before, struct array after)
{
    size_t hint = 0;
    for (size_t i = 0; i < before.count; i++)
        if (!find(&after, element_at(&before, i), &hint))
            add_change(list, "%s %s %s", kind->noun, (const char *)element_at(&before, i),
                       kind->gone);
    hint = 0;
    for (size_t i = 0; i < after.count; i++) {
        const void *now = element_at(&after, i);
        const void *old = find(&before, now, &hint);
        if (!old && kind->appeared)
            add_change(list, "%s %s %s", kind->noun, (const char *)now, kind->appeared);
        else if (!old || !kind->same(old, now))
            kind->report_changed(list, old, now);
    }
}

static void report_node(struct change_list *list, const void *before, const void *after)
{
    const struct ruleset_node *node = after;
    (void)before;
    add_change(list, "node %s changed", node->name);
}

static void report_route(struct change_list *list, const void *before, const void *after)
{
    const struct ruleset_route *old = before, *route = after;
    struct ruleset_route only_enabled = *old;
    only_enabled.enabled = route->enabled;
    if (old->enabled != route->enabled)
        add_change(list, "route %s %s", route->name, route->enabled ? "enabled" : "disabled");
    if (!same_route(&only_enabled, route))
        add_change(list, "route %s changed", route->name);
}

static void report_partition(struct change_list *list, const void *before, const void *after)
{
    const struct ruleset_partition *partition = after;
    (void)before;
    add_change(list, "partition %s changed", partition->name);
}

static void report_fault(struct change_list *list, const void *before, const void *after)
{
    const struct ruleset_fault *fault = after;
    (void)before;
    add_change(list, "fault %s changed", fault->name);
}

static void report_table(struct change_list *list, const void *before, const void *after)
{
    const struct ruleset_table *table = after;
    (void)before;
    add_change(list, "table %s changed", table->name);
}

static void report_clock(struct change_list *list, const void *before, const void *after)
{
    const struct ruleset_clock *clock = after;
    struct text rule = {0};
    (void)before;
    if (!clock->rule.offset_ns && clock->rule.drift_ppb)
        text_append(&rule, "0s ");
    clock_rule_format(&clock->rule, &rule);
    add_change(list, "clock %s %s", clock->node, text_get(&rule));
    text_free(&rule);
}

#define ARRAY(ruleset, elements, count)                                                            \
    (struct array)                                                                                 \
    {                                                                                              \
        (ruleset)->elements, (ruleset)->count, sizeof(*(ruleset)->elements)                        \
    }

json_t *api_describe_changes(const struct ruleset *before, const struct ruleset *after)
{
    static const struct kind nodes = {"node", "added", "removed", same_node, report_node};
    static const struct kind routes = {"route", "added", "removed", same_route, report_route};
    static const struct kind partitions = {"partition", "set", "healed", same_partition,
                                           report_partition};
    static const struct kind faults = {"fault", "set", "removed", same_fault, report_fault};
    static const struct kind clocks = {"clock", NULL, "back to true time", same_clock,
                                       report_clock};
    static const struct kind tables = {"table", "added", "removed", same_table, report_table};
    struct change_list list = {.texts = memory_must(json_array())};
    if (before->seed != after->seed)
        add_change(&list, "seed %llu", (unsigned long long)after->seed);
    if (memcmp(&before->host_ports, &after->host_ports, sizeof(after->host_ports)) != 0)
        add_change(&list, "host ports changed");
    report_difference(&list, &nodes, ARRAY(before, nodes, node_count),
                      ARRAY(after, nodes, node_count));
    report_difference(&list, &routes, ARRAY(before, routes, route_count),
                      ARRAY(after, routes, route_count));
    report_difference(&list, &partitions, ARRAY(before, partitions, partition_count),
                      ARRAY(after, partitions, partition_count));
    report_difference(&list, &faults, ARRAY(before, faults, fault_count),
                      ARRAY(after, faults, fault_count));
    report_difference(&list, &clocks, ARRAY(before, clocks, clock_count),
                      ARRAY(after, clocks, clock_count));
    report_difference(&list, &tables, ARRAY(before, tables, table_count),
                      ARRAY(after, tables, table_count));
    if (list.more > 0)
        json_array_append_new(list.texts, json_sprintf("and %zu more", list.more));
    return list.texts;
}

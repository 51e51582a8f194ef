/* Builds and copies rulesets, and finds and removes their entries.
 *
 * Theory of operation. A ruleset consists of flat arrays. Order matters only for faults, and
 * removal preserves it. Each array, including a copy, has room for the next power of two of its
 * count, so none stores a capacity. Lookups are linear scans, which suits single control calls.
 * ruleset_check and fault_plan_create need thousands, so they hash the names first. */
#include "proxy/fault/ruleset.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/memory.h"
#include "proxy/fault/ruleset/shared_values.h"
#include "proxy/fault/ruleset_parameters.h"

enum { NODES_LISTED = 6 }; /* Sizes the list of nodes in an error message. */

static void *copy_array(const void *array, size_t count, size_t size)
{
    if (count == 0)
        return NULL;
    void *copy = memory_allocate(array_capacity_for(count) * size);
    memcpy(copy, array, count * size);
    return copy;
}

void ruleset_free(struct ruleset *ruleset)
{
    for (size_t i = 0; i < ruleset->partition_count; i++)
        ruleset_partition_free(&ruleset->partitions[i]);
    for (size_t i = 0; i < ruleset->table_count; i++)
        shared_values_drop(ruleset->tables[i].values);
    for (size_t i = 0; i < ruleset->group_count; i++) {
        free(ruleset->groups[i].nodes.items);
        free(ruleset->groups[i].ranges.items);
    }
    free(ruleset->groups);
    free(ruleset->tables);
    free(ruleset->nodes);
    free(ruleset->routes);
    free(ruleset->partitions);
    free(ruleset->faults);
    free(ruleset->clocks);
    *ruleset = (struct ruleset){0};
}

void ruleset_copy(struct ruleset *to, const struct ruleset *from)
{
    *to = *from;
    to->nodes = copy_array(from->nodes, from->node_count, sizeof(*from->nodes));
    to->routes = copy_array(from->routes, from->route_count, sizeof(*from->routes));
    to->partitions = copy_array(from->partitions, from->partition_count, sizeof(*from->partitions));
    to->faults = copy_array(from->faults, from->fault_count, sizeof(*from->faults));
    to->clocks = copy_array(from->clocks, from->clock_count, sizeof(*from->clocks));
    to->tables = copy_array(from->tables, from->table_count, sizeof(*from->tables));
    to->groups = copy_array(from->groups, from->group_count, sizeof(*from->groups));
    for (size_t i = 0; i < from->group_count; i++) {
        struct ruleset_words *nodes = &to->groups[i].nodes, *ranges = &to->groups[i].ranges;
        nodes->items = copy_array(nodes->items, nodes->count, sizeof(*nodes->items));
        ranges->items = copy_array(ranges->items, ranges->count, sizeof(*ranges->items));
    }
    for (size_t i = 0; i < from->partition_count; i++)
        ruleset_partition_copy(&to->partitions[i], &from->partitions[i]);
    for (size_t i = 0; i < from->table_count; i++)
        shared_values_take(from->tables[i].values);
}

struct ruleset_node *ruleset_add_node(struct ruleset *ruleset, const struct ruleset_node *node)
{
    struct ruleset_node copy = *node; /* The original may be in the array that moves. */
    ARRAY_APPEND(ruleset->nodes, ruleset->node_count, copy);
    return &ruleset->nodes[ruleset->node_count - 1];
}

struct ruleset_route *ruleset_add_route(struct ruleset *ruleset, const struct ruleset_route *route)
{
    struct ruleset_route copy = *route; /* The original may be in the array that moves. */
    ARRAY_APPEND(ruleset->routes, ruleset->route_count, copy);
    return &ruleset->routes[ruleset->route_count - 1];
}

struct ruleset_fault *ruleset_add_fault(struct ruleset *ruleset, const struct ruleset_fault *fault)
{
    struct ruleset_fault copy = *fault; /* The original may be in the array that moves. */
    ARRAY_APPEND(ruleset->faults, ruleset->fault_count, copy);
    return &ruleset->faults[ruleset->fault_count - 1];
}

struct ruleset_partition *ruleset_add_partition(struct ruleset *ruleset,
                                                const struct ruleset_partition *partition)
{
    struct ruleset_partition copy = *partition; /* The original may be in the array that moves. */
    ARRAY_APPEND(ruleset->partitions, ruleset->partition_count, copy);
    struct ruleset_partition *added = &ruleset->partitions[ruleset->partition_count - 1];
    ruleset_partition_copy(added, &copy);
    return added;
}

struct ruleset_table *ruleset_set_table(struct ruleset *ruleset, const struct ruleset_table *table)
{
    struct ruleset_table copy = *table, *set = ruleset_find_table(ruleset, table->name);
    copy.values = shared_values_create(table->values, table->count);
    if (set) {
        shared_values_drop(set->values);
        *set = copy;
        return set;
    }
    ARRAY_APPEND(ruleset->tables, ruleset->table_count, copy);
    return &ruleset->tables[ruleset->table_count - 1];
}

void ruleset_set_clock(struct ruleset *ruleset, const struct ruleset_clock *clock)
{
    size_t i = 0;
    while (i < ruleset->clock_count && strcmp(ruleset->clocks[i].node, clock->node) != 0)
        i++;
    bool found = i < ruleset->clock_count;
    bool true_time = clock_rule_is_true(&clock->rule);
    if (found && !true_time) {
        ruleset->clocks[i] = *clock;
    } else if (found) {
        ruleset->clock_count--;
        memmove(&ruleset->clocks[i], &ruleset->clocks[i + 1],
                (ruleset->clock_count - i) * sizeof(*ruleset->clocks));
    } else if (!true_time) {
        struct ruleset_clock copy = *clock;
        ARRAY_APPEND(ruleset->clocks, ruleset->clock_count, copy);
    }
}

struct ruleset_node *ruleset_find_node(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->node_count; i++)
        if (strcmp(ruleset->nodes[i].name, name) == 0)
            return &ruleset->nodes[i];
    return NULL;
}

struct ruleset_route *ruleset_find_route(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->route_count; i++)
        if (strcmp(ruleset->routes[i].name, name) == 0)
            return &ruleset->routes[i];
    return NULL;
}

struct ruleset_fault *ruleset_find_fault(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->fault_count; i++)
        if (strcmp(ruleset->faults[i].name, name) == 0)
            return &ruleset->faults[i];
    return NULL;
}

struct ruleset_table *ruleset_find_table(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->table_count; i++)
        if (strcmp(ruleset->tables[i].name, name) == 0)
            return &ruleset->tables[i];
    return NULL;
}

struct ruleset_partition *ruleset_find_partition(const struct ruleset *ruleset, const char *name)
{
    for (size_t i = 0; i < ruleset->partition_count; i++)
        if (strcmp(ruleset->partitions[i].name, name) == 0)
            return &ruleset->partitions[i];
    return NULL;
}

const struct ruleset_clock *ruleset_find_clock(const struct ruleset *ruleset, const char *node)
{
    for (size_t i = 0; i < ruleset->clock_count; i++)
        if (strcmp(ruleset->clocks[i].node, node) == 0)
            return &ruleset->clocks[i];
    return NULL;
}

static bool same_link(const struct ruleset_link *a, const struct ruleset_link *b)
{
    return strcmp(a->from, b->from) == 0 && strcmp(a->to, b->to) == 0;
}

bool ruleset_same_fault(const struct ruleset_fault *a, const struct ruleset_fault *b)
{
    return a->type == b->type && same_link(&a->link, &b->link) && a->both_ways == b->both_ways &&
           strcmp(a->route, b->route) == 0 && a->direction == b->direction &&
           ruleset_same_reach(a, b) && a->span.for_ns == b->span.for_ns &&
           ruleset_same_parameters(a, b);
}

bool ruleset_same_table(const struct ruleset_table *a, const struct ruleset_table *b)
{
    return a->count == b->count &&
           (a->values == b->values ||
            memcmp(a->values, b->values, a->count * sizeof(*a->values)) == 0);
}

int ruleset_no_such_node(const struct ruleset *ruleset, const char *name, int code,
                         const char *place, struct error *error)
{
    char known[NODES_LISTED * RULESET_NAME_MAX] = "";
    size_t length = 0, listed = 0;
    for (; listed < ruleset->node_count && length + RULESET_NAME_MAX < sizeof(known) / 2; listed++)
        length += (size_t)snprintf(known + length, sizeof(known) - length, "%s%s",
                                   listed ? ", " : "", ruleset->nodes[listed].name);
    if (listed < ruleset->node_count)
        snprintf(known + length, sizeof(known) - length, " and %zu more",
                 ruleset->node_count - listed);
    return error_set_at(error, code, place, "there is no node '%.*s' (%s%s)", RULESET_NAME_MAX - 1,
                        name, ruleset->node_count ? "nodes: " : "there are no nodes", known);
}

/* Removes `element` from the array, and returns true from the calling function. Returns false if
 * `element` is NULL. */
#define REMOVE(array, count, element)                                                              \
    do {                                                                                           \
        if (!(element))                                                                            \
            return false;                                                                          \
        (count)--;                                                                                 \
        memmove((element), (element) + 1,                                                          \
                (size_t)((array) + (count) - (element)) * sizeof(*(array)));                       \
        return true;                                                                               \
    } while (0)

bool ruleset_remove_node(struct ruleset *ruleset, const char *name)
{
    struct ruleset_node *node = ruleset_find_node(ruleset, name);
    REMOVE(ruleset->nodes, ruleset->node_count, node);
}

bool ruleset_remove_route(struct ruleset *ruleset, const char *name)
{
    struct ruleset_route *route = ruleset_find_route(ruleset, name);
    REMOVE(ruleset->routes, ruleset->route_count, route);
}

bool ruleset_remove_fault(struct ruleset *ruleset, const char *name)
{
    struct ruleset_fault *fault = ruleset_find_fault(ruleset, name);
    REMOVE(ruleset->faults, ruleset->fault_count, fault);
}

bool ruleset_remove_table(struct ruleset *ruleset, const char *name)
{
    struct ruleset_table *table = ruleset_find_table(ruleset, name);
    if (table)
        shared_values_drop(table->values);
    REMOVE(ruleset->tables, ruleset->table_count, table);
}

bool ruleset_remove_partition(struct ruleset *ruleset, const char *name)
{
    struct ruleset_partition *partition = ruleset_find_partition(ruleset, name);
    if (partition)
        ruleset_partition_free(partition);
    REMOVE(ruleset->partitions, ruleset->partition_count, partition);
}

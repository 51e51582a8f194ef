/* Turns the nodes that a step has selected into links, into words for people, and back into a step
 * that names its nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/select.h"

enum { NAMES_MAX = RULESET_NODES_MAX + 4 }; /* the nodes, and those outside the cluster */

struct names {
    const char *items[NAMES_MAX];
    size_t count;
};

/* A group such as deployment/api keeps its name if all its nodes are selected, so that its rules
 * cover new pods and a replay needs no generated names. */
static void list_names(const struct experiment_step *step, const struct selection *selection,
                       const char (*nodes)[RULESET_NAME_MAX], size_t group, struct names *names)
{
    node_set left = selection->groups[group];
    names->count = 0;
    for (size_t m = 0; m < step->groups[group].count; m++) {
        const struct experiment_selector *member = &step->groups[group].members[m];
        if (!member->nodes || (member->nodes & ~selection->groups[group]))
            continue;
        names->items[names->count++] = member->name;
        left &= ~member->nodes;
    }
    for (size_t i = 0; i < RULESET_NODES_MAX; i++)
        if (node_set_has(left, i))
            names->items[names->count++] = nodes[i];
    for (size_t k = 0; select_outside(&step->groups[group], k); k++)
        names->items[names->count++] = select_outside(&step->groups[group], k);
}

enum { NO_GROUP = -1 };

/* Each isolated node is a group of its own, and the other nodes are one more. */
static int find_group(const struct experiment_step *step, const struct selection *selection,
                      size_t node)
{
    if (step_type_of(step->action)->operand == STEP_TAKES_NODES)
        return node_set_has(selection->groups[0], node) ? (int)node + 1 : 0;
    for (size_t g = 0; g < step->group_count; g++)
        if (node_set_has(selection->groups[g], node))
            return (int)g;
    return NO_GROUP;
}

void selection_add_cuts(const struct experiment_step *step, const struct selection *selection,
                        const struct select_view *view, struct ruleset_partition *partition)
{
    bool both_ways = step->both_ways || step_type_of(step->action)->operand == STEP_TAKES_NODES;
    struct names ends = {0};
    int groups[NAMES_MAX];
    if (step->shape) {
        shape_add_links(&selection->shape, view->nodes, partition);
        return;
    }
    for (size_t i = 0; i < view->count; i++) {
        groups[ends.count] = find_group(step, selection, i);
        ends.items[ends.count++] = view->nodes[i];
    }
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++) {
            const struct experiment_selector *member = &step->groups[g].members[m];
            if (!member->nodes && member->kind != EXPERIMENT_NODE_OUTSIDE)
                continue;
            /* A named group takes the place of its nodes, and is isolated as a whole. */
            for (node_set left = member->nodes; left; left &= left - 1)
                groups[node_set_first(left)] = NO_GROUP;
            groups[ends.count] = step->group_count == 1 ? (int)ends.count + 1 : (int)g;
            ends.items[ends.count++] = member->name;
        }
    for (size_t from = 0; from < ends.count; from++)
        for (size_t to = 0; to < ends.count; to++) {
            int one = groups[from], other = groups[to];
            if (one != NO_GROUP && other != NO_GROUP && (both_ways ? one != other : one < other))
                ruleset_partition_add_link(partition, ends.items[from], ends.items[to]);
        }
}

static size_t find(const struct names *names, const char *name)
{
    size_t i = 0;
    while (i < names->count && strcmp(names->items[i], name) != 0)
        i++;
    return i;
}

struct ruleset_link *selection_links(const struct experiment_step *step,
                                     const struct selection *selection,
                                     const char (*nodes)[RULESET_NAME_MAX], size_t *count)
{
    struct names from, to;
    list_names(step, selection, nodes, 0, &from);
    list_names(step, selection, nodes, 1, &to);
    struct ruleset_link *links = memory_allocate_zeroed(from.count * to.count, sizeof(*links));
    *count = 0;
    for (size_t i = 0; i < from.count; i++)
        for (size_t k = 0; k < to.count; k++) {
            bool loop = strcmp(from.items[i], to.items[k]) == 0 && *from.items[i] != '*' &&
                        !ruleset_group_kind_has_pods(ruleset_group_kind_of(from.items[i]));
            bool reverse_is_listed = step->both_ways && find(&from, to.items[k]) < i &&
                                     find(&to, from.items[i]) < to.count;
            if (loop || reverse_is_listed)
                continue;
            snprintf(links[*count].from, RULESET_NAME_MAX, "%s", from.items[i]);
            snprintf(links[(*count)++].to, RULESET_NAME_MAX, "%s", to.items[k]);
        }
    return links;
}

const char *selection_fault_name(const char *name, size_t index,
                                 char buffer[RULESET_FAULT_NAME_MAX])
{
    if (index)
        snprintf(buffer, RULESET_FAULT_NAME_MAX, "%s/%zu", name, index + 1);
    else
        snprintf(buffer, RULESET_FAULT_NAME_MAX, "%s", name);
    return buffer;
}

void selection_describe(const struct experiment_step *step, const struct selection *selection,
                        const char (*nodes)[RULESET_NAME_MAX], struct text *out)
{
    const char *between = step_separator(step);
    if (step->shape) {
        shape_describe(&selection->shape, nodes, out);
        return;
    }
    for (size_t g = 0; g < step->group_count; g++) {
        const struct experiment_group *group = &step->groups[g];
        struct names names = {{step_selector_word(group->members)}, 1};
        bool keeps_word = step_has_link_fault(step->action) && group->count == 1 &&
                          group->members->kind >= EXPERIMENT_NODE_REST;
        if (!keeps_word)
            list_names(step, selection, nodes, g, &names);
        for (size_t i = 0; i < names.count; i++)
            text_append(out, "%s%s",
                        i   ? ruleset_name_separator(names.items[i])
                        : g ? between
                            : "",
                        names.items[i]);
    }
}

/* Lists the row in the order of a step, which has the bridge first. */
static void list_places(const struct shape *shape, const char (*nodes)[RULESET_NAME_MAX],
                        struct names *names)
{
    size_t first = shape->kind == SHAPE_BRIDGE ? shape_first_group(shape) : 0;
    names->count = 0;
    names->items[names->count++] = nodes[shape->row[first]];
    for (size_t place = 0; place < shape->node_count; place++)
        if (place != first)
            names->items[names->count++] = nodes[shape->row[place]];
}

struct experiment_step *selection_name_step(const struct experiment_step *step,
                                            const struct selection *selection,
                                            const char (*nodes)[RULESET_NAME_MAX])
{
    struct experiment_step *named = memory_copy(step, 1, sizeof(*step));
    named->text = NULL;
    named->leader[0] = '\0';
    named->groups = memory_copy(step->groups, step->group_count, sizeof(*step->groups));
    named->command.items = memory_copy(step->command.items, step->command.count, sizeof(char *));
    for (size_t g = 0; g < step->group_count; g++) {
        struct experiment_group *group = &named->groups[g];
        struct names names;
        if (step->shape)
            list_places(&selection->shape, nodes, &names);
        else
            list_names(step, selection, nodes, g, &names);
        group->count = names.count;
        group->members = memory_allocate_zeroed(names.count, sizeof(*group->members));
        for (size_t i = 0; i < names.count; i++)
            snprintf(group->members[i].name, RULESET_NAME_MAX, "%s", names.items[i]);
    }
    const char *leader = step_mentions_leader(step) ? nodes[selection->leader] : "";
    for (size_t i = 0; i < step->command.count; i++)
        named->command.items[i] = step_name_leader(step->command.items[i], leader);
    return named;
}

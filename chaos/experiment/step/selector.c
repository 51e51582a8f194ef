/* Reads the nodes of a step: one list, the groups or the shape of a partition, or the two ends of a
 * link. All of them are made of the same lists, in which commas or spaces separate the names. Words
 * such as `leader` are resolved when the step runs (see chaos/nemesis/select.h), so this file
 * refuses only what is wrong in every run. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/step/link.h"
#include "chaos/experiment/step/syntax.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

enum { LINE_MAX_BYTES = 16384, OUTSIDE_MAX = 4 };

static void trim(const char **text, size_t *length)
{
    while (*length && isspace((unsigned char)**text))
        (*text)++, (*length)--;
    while (*length && isspace((unsigned char)(*text)[*length - 1]))
        (*length)--;
}

[[nodiscard]]
static int refuse_node(const struct reader *reader, const struct document_node *node,
                       const char *name)
{
    static const char *const sets[] = {"leader", "follower", "followers", "rest",
                                       "all",    "minority", "majority"};
    enum { SETS = sizeof(sets) / sizeof(sets[0]) };
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    const char *words[EXPERIMENT_NODES_MAX + SETS];
    size_t count = 0;
    if (cluster->kubernetes.image && strpbrk(name, "/=!("))
        return reader_refuse(reader, node,
                             "'%.60s' is not a group: write one such as deployment/api, "
                             "statefulset/db, app=db, zone/a or service/db",
                             name);
    for (size_t i = 0; i < cluster->node_count; i++)
        words[count++] = cluster->nodes[i];
    for (size_t i = 0; i < SETS; i++)
        words[count++] = sets[i];
    char list[READER_LIST_MAX];
    /* Short names such as n4 all differ by one letter, so a suggestion would be a mere guess. */
    const char *nearest = strlen(name) > 3 ? reader_nearest(name, words, count) : NULL;
    if (nearest)
        return reader_refuse(reader, node, "unknown node '%.60s': did you mean '%s'?", name,
                             nearest);
    return reader_refuse(reader, node,
                         "unknown node '%.60s': write one of %s, leader, follower, followers, "
                         "rest, all, minority, majority",
                         name, reader_node_list(reader, list));
}

[[nodiscard]]
static int read_more(const struct reader *reader, const struct document_node *node,
                     const char *word, struct experiment_selector *selector)
{
    int64_t count;
    if (units_parse_integer(word + 1, 1, EXPERIMENT_NODES_MAX, "+K", &count, NULL))
        return reader_refuse(
            reader, node,
            "'%.60s' is not a valid +K: write the number of additional nodes, such as +1", word);
    *selector =
        (struct experiment_selector){.kind = EXPERIMENT_NODE_MORE, .count = (unsigned)count};
    return 0;
}

/* The workload's `side` decides what a split or an isolation does to the clients. */
static bool is_gateway(const struct reader *reader, const struct experiment_step *step,
                       const char *word)
{
    return strcmp(word, STEP_GATEWAY) == 0 && !reader_adopts(reader) &&
           !experiment_find_nodes(&reader->experiment->cluster, word) &&
           (step_has_link_fault(step->action) ||
            step_type_of(step->action)->operand == STEP_TAKES_SIDES);
}

[[nodiscard]]
static int read_member(const struct reader *reader, const struct document_node *node,
                       const char *text, size_t length, const struct experiment_step *step,
                       struct experiment_selector *selector)
{
    char word[RULESET_NAME_MAX];
    trim(&text, &length);
    if (length == 0)
        return reader_refuse(reader, node, "a node is missing: write a name, leader or follower");
    snprintf(word, sizeof(word), "%.*s", (int)length, text);
    if (length >= sizeof(word)) /* Both functions refuse it. */
        return reader_group_length(reader, text) ? reader_add_group(reader, node, text, NULL)
                                                 : refuse_node(reader, node, word);
    if (word[0] == '+')
        return read_more(reader, node, word, selector);
    const char *name = experiment_resolve_port(&reader->experiment->cluster, word);
    length = strlen(name);
    memmove(word, name, length + 1);
    if (reader_is_group(reader, word)) {
        bool has_pods = ruleset_group_kind_has_pods(ruleset_group_kind_of(word));
        selector->kind = has_pods ? EXPERIMENT_NODE_NAMED : EXPERIMENT_NODE_OUTSIDE;
        memcpy(selector->name, word, length + 1);
        return reader_add_group(reader, node, word, has_pods ? &selector->nodes : NULL);
    }
    bool any = strcmp(word, "*") == 0;
    /* A node may be called "followers", and then the word means that node. */
    if (reader_is_outside(reader, word) || is_gateway(reader, step, word) ||
        (any && step_has_link_fault(step->action)))
        selector->kind = EXPERIMENT_NODE_OUTSIDE;
    else if (any || !reader_is_node(reader, word))
        selector->kind = step_selector_kind(any ? "all" : word);
    if (selector->kind == EXPERIMENT_NODE_NAMED && !reader_is_node(reader, word))
        return refuse_node(reader, node, word);
    if (selector->kind == EXPERIMENT_NODE_NAMED || selector->kind == EXPERIMENT_NODE_OUTSIDE)
        memcpy(selector->name, word, length + 1);
    bool role = selector->kind == EXPERIMENT_NODE_LEADER ||
                selector->kind == EXPERIMENT_NODE_FOLLOWER ||
                selector->kind == EXPERIMENT_NODE_FOLLOWERS;
    if (role && !reader->experiment->cluster.leader_line)
        return reader_refuse(
            reader, node,
            "'%s' needs the key 'leader' in the cluster: the status line that "
            "identifies a leader, such as \"role:leader\". For a command, sever wrap "
            "and sever init have --role instead",
            word);
    return 0;
}

static bool takes_remainder(const struct experiment_selector *selector)
{
    return selector->kind == EXPERIMENT_NODE_REST || selector->kind == EXPERIMENT_NODE_ALL;
}

/* Each `follower`, +K and `minority` can select other nodes, so these may be repeated. */
static bool overlap(const struct experiment_selector *a, const struct experiment_selector *b)
{
    if (takes_remainder(a) && takes_remainder(b))
        return true;
    return a->kind == b->kind && a->kind != EXPERIMENT_NODE_FOLLOWER &&
           a->kind != EXPERIMENT_NODE_MORE && a->kind != EXPERIMENT_NODE_MINORITY &&
           strcmp(a->name, b->name) == 0;
}

/* Only the two ends of a fault's link may share nodes. */
[[nodiscard]]
static int check_overlap(const struct reader *reader, const struct document_node *node,
                         const struct experiment_step *step,
                         const struct experiment_selector *member)
{
    bool parts = step->group_count > 1 || step_type_of(step->action)->operand == STEP_TAKES_GROUPS;
    size_t first = step_has_link_fault(step->action) ? step->group_count - 1 : 0;
    for (size_t i = first; i < step->group_count; i++)
        for (size_t j = 0; j < step->groups[i].count; j++)
            if (overlap(&step->groups[i].members[j], member))
                return reader_refuse(reader, node, "'%s' is in the %s twice: %s",
                                     step_selector_word(member), step_action_name(step->action),
                                     parts ? "groups can't overlap" : "write it once");
    return 0;
}

/* Returns the first separator that is not inside a name such as deployment/api, or NULL. */
static const char *find_separator(const struct reader *reader, const char *text, char separator)
{
    for (const char *at = text; *at; at++) {
        size_t length = at == text || strchr(" ,>", at[-1]) ? reader_group_length(reader, at) : 0;
        if (length)
            at += length - 1;
        else if (*at == separator)
            return at;
    }
    return NULL;
}

/* Returns the length of the first member of a list, with the spaces around it. A comma ends the
 * member, and so does a space if another name follows. */
static size_t member_length(const struct reader *reader, const char *text, size_t length)
{
    size_t end = strspn(text, " ");
    end += reader_group_length(reader, text + end);
    end += strcspn(text + end, ", ");
    end += strspn(text + end, " ");
    return end < length ? end : length;
}

/* Adds the members of a list to the step's last group. */
[[nodiscard]]
static int read_list(const struct reader *reader, const struct document_node *node,
                     const char *text, size_t length, struct experiment_step *step)
{
    struct experiment_group *group = &step->groups[step->group_count - 1];
    for (size_t begin = 0, end = 0; begin == 0 || end < length; begin = end + (text[end] == ',')) {
        end = begin + member_length(reader, text + begin, length - begin);
        struct experiment_selector member = {0};
        int result = read_member(reader, node, text + begin, end - begin, step, &member);
        if (!result)
            result = check_overlap(reader, node, step, &member);
        if (result)
            return result;
        if (group->count == EXPERIMENT_NODES_MAX + OUTSIDE_MAX)
            return reader_refuse(reader, node, "a group has more members than a cluster can have");
        group->members = memory_resize(group->members, group->count + 1, sizeof(group->members[0]));
        group->members[group->count++] = member;
    }
    return 0;
}

static void add_group(struct experiment_step *step)
{
    step->groups = memory_resize(step->groups, step->group_count + 1, sizeof(step->groups[0]));
    step->groups[step->group_count++] = (struct experiment_group){0};
}

/* Returns how many nodes the group selects at least, in a cluster of `have` nodes. */
static size_t least_size(const struct experiment_group *group, size_t have)
{
    size_t size = 0, filled = 0;
    for (size_t i = 0; i < group->count; i++) {
        const struct experiment_selector *member = &group->members[i];
        if (member->kind == EXPERIMENT_NODE_MAJORITY)
            filled = have / 2 + 1;
        else if (member->kind == EXPERIMENT_NODE_MINORITY)
            filled = filled ? filled : have > 2 ? (have - 1) / 2 : 1;
        else if (member->kind != EXPERIMENT_NODE_OUTSIDE)
            size += member->kind == EXPERIMENT_NODE_MORE ? member->count : 1;
    }
    return size > filled ? size : filled;
}

[[nodiscard]]
static int check_size(const struct reader *reader, const struct document_node *node,
                      const struct experiment_step *step)
{
    size_t wanted = 0, have = reader->experiment->cluster.node_count;
    bool any = false;
    for (size_t i = 0; i < step->group_count; i++) {
        size_t size = least_size(&step->groups[i], have);
        wanted = !step_has_link_fault(step->action) ? wanted + size : size > wanted ? size : wanted;
        for (size_t j = 0; j < step->groups[i].count; j++)
            any |= step->groups[i].members[j].name[0] == '*';
    }
    if (wanted == 0 && !any)
        return reader_refuse(
            reader, node,
            "severd sees only the traffic to and from nodes: write a node on at least one side");
    if (reader_awaits_nodes(reader))
        return 0;
    if (have < 3 && step_uses(step, EXPERIMENT_NODE_MINORITY))
        return reader_refuse(reader, node, "'minority' needs a cluster of at least three nodes");
    if (wanted > have)
        return reader_refuse(reader, node,
                             "the %s needs %zu nodes (rest is at least one) and the cluster has "
                             "%zu",
                             step_action_name(step->action), wanted, have);
    return 0;
}

/* Alone, `rest` refers to an earlier step, so there must be one that selects nodes. */
[[nodiscard]]
static int check_rest(const struct reader *reader, const struct document_node *node,
                      const struct experiment_step *step)
{
    if (step->groups[0].count > 1 || !step_uses(step, EXPERIMENT_NODE_REST))
        return 0;
    for (const struct experiment_step *other = reader->experiment->steps; other && other < step;
         other++)
        if (step_defines_rest(other))
            return 0;
    return reader_refuse(reader, node,
                         "'rest' alone means the nodes that the previous step left out, but no "
                         "earlier step selects nodes for a fault: write all");
}

int selector_read_nodes(const struct reader *reader, const struct document_node *node,
                        struct experiment_step *step)
{
    bool list = node->kind == DOCUMENT_LIST;
    int result =
        list ? reader_check_list(reader, node, "the list of nodes", 1, EXPERIMENT_NODES_MAX) : 0;
    add_group(step);
    for (size_t i = 0; !result && i < (list ? node->count : 1); i++) {
        const struct document_node *item = list ? node->items[i] : node;
        const char *text;
        result = reader_line(reader, item, "the node", LINE_MAX_BYTES, &text);
        if (!result)
            result = read_list(reader, item, text, strlen(text), step);
    }
    for (size_t i = 0; !result && i < step->groups[0].count; i++) {
        const struct experiment_selector *member = &step->groups[0].members[i];
        if (member->kind == EXPERIMENT_NODE_OUTSIDE)
            return reader_refuse(reader, node,
                                 "'%s' is outside the cluster, so it can appear only in a group or "
                                 "link, as in cut: \"rest<->%s\"",
                                 member->name, member->name);
    }
    if (!result)
        result = check_size(reader, node, step);
    return result ? result : check_rest(reader, node, step);
}

/* Returns the shape that the text begins with, sets step->both_ways, and moves *text past it. */
static enum experiment_shape take_shape(const char **text, struct experiment_step *step)
{
    const char *at = *text + strspn(*text, " ");
    step->both_ways = strncmp(at, "one-way ", strlen("one-way ")) != 0;
    at += step->both_ways ? 0 : strlen("one-way ");
    at += strspn(at, " ");
    size_t length = strcspn(at, " ");
    for (unsigned shape = EXPERIMENT_SHAPE_HALVES; shape < EXPERIMENT_SHAPES; shape++) {
        const char *name = step_shape_name((enum experiment_shape)shape);
        if (strlen(name) == length && memcmp(at, name, length) == 0) {
            *text = at + length + strspn(at + length, " ");
            return (enum experiment_shape)shape;
        }
    }
    return EXPERIMENT_SHAPE_NONE;
}

/* `text` is empty, or lists the nodes that take the first places of the shape. */
[[nodiscard]]
static int read_shape(const struct reader *reader, const struct document_node *node,
                      const char *text, struct experiment_step *step)
{
    static const size_t least[EXPERIMENT_SHAPES] = {
        [EXPERIMENT_SHAPE_HALVES] = 2, [EXPERIMENT_SHAPE_BRIDGE] = 3, [EXPERIMENT_SHAPE_RING] = 4};
    size_t have = reader->experiment->cluster.node_count;
    if (have < least[step->shape] && !reader_awaits_nodes(reader))
        return reader_refuse(reader, node, "'%s' needs at least %zu nodes, and the cluster has %zu",
                             step_shape_name(step->shape), least[step->shape], have);
    add_group(step);
    if (!*text)
        return 0;
    int result = read_list(reader, node, text, strlen(text), step);
    for (size_t i = 0; !result && i < step->groups[0].count; i++)
        if (step->groups[0].members[i].kind > EXPERIMENT_NODE_FOLLOWER ||
            step->groups[0].members[i].nodes)
            return reader_refuse(reader, node,
                                 "each place of a shape takes one node: write names, leader or "
                                 "follower, as in \"bridge follower\"");
    return result ? result : check_size(reader, node, step);
}

/* Reads groups that are separated by "/", or two groups around an arrow. */
[[nodiscard]]
static int read_separated(const struct reader *reader, const struct document_node *node,
                          const char *text, const char *separator, struct experiment_step *step)
{
    size_t limit = *separator == '/' ? EXPERIMENT_NODES_MAX : 2;
    /* Without spaces, "host/n1" is a split of two nodes. */
    bool keeps_names = *separator == '/' && strstr(text, " / ");
    step->both_ways = strcmp(separator, "->") != 0;
    for (;;) {
        if (step->group_count == limit)
            return reader_refuse(reader, node, "there are more than %zu groups: write %s", limit,
                                 limit == 2 ? "one arrow" : "at most one group for each node");
        const char *end = keeps_names ? find_separator(reader, text, '/') : strstr(text, separator);
        add_group(step);
        int result = read_list(reader, node, text, end ? (size_t)(end - text) : strlen(text), step);
        if (result || !end)
            return result ? result : check_size(reader, node, step);
        text = end + strlen(separator);
    }
}

static const char *find_arrow(const char *text)
{
    return strstr(text, "<->") ? "<->" : strstr(text, "->") ? "->" : NULL;
}

int selector_read_groups(const struct reader *reader, const struct document_node *node,
                         struct experiment_step *step)
{
    const char *text;
    if (node->kind == DOCUMENT_LIST)
        return reader_refuse(reader, node,
                             "%s is a list: write a single value, such as \"n1 / n2,n3\"",
                             step_action_name(step->action));
    int result = reader_line(reader, node, step_action_name(step->action), LINE_MAX_BYTES, &text);
    if (result)
        return result;
    const char *arrow = find_arrow(text), *slash = strchr(text, '/');
    if (arrow && find_separator(reader, text, '/'))
        return reader_refuse(reader, node,
                             "groups must be separated either by '/' or by one arrow, not by both");
    if (arrow || (slash && step_type_of(step->action)->operand == STEP_TAKES_GROUPS))
        return read_separated(reader, node, text, arrow ? arrow : "/", step);
    step->shape = slash ? EXPERIMENT_SHAPE_NONE : take_shape(&text, step);
    if (step->shape)
        return read_shape(reader, node, text, step);
    if (step_type_of(step->action)->operand == STEP_TAKES_SIDES)
        return reader_refuse(reader, node,
                             "'%.60s' is not a link: write n1->n2 (one way) or n1<->n2 (both "
                             "ways), or groups such as leader->rest",
                             text);
    return reader_refuse(reader, node,
                         "split needs at least two groups, such as \"n1,n2 / rest\", or one of the "
                         "shapes halves, bridge and ring");
}

int selector_read_link(const struct reader *reader, const struct document_node *node,
                       struct experiment_step *step)
{
    const char *text;
    int result = reader_line(reader, node, "link", LINE_MAX_BYTES, &text);
    if (result)
        return result;
    if (!find_arrow(text))
        return reader_refuse(reader, node,
                             "'%.60s' is not a link: write n1->n2 (one way) or n1<->n2 (both ways)",
                             text);
    result = read_separated(reader, node, text, find_arrow(text), step);
    if (result)
        return result;
    const struct experiment_selector *from = step->groups[0].members, *to = step->groups[1].members;
    bool alone = step->groups[0].count == 1 && step->groups[1].count == 1;
    bool one_node = from->kind <= EXPERIMENT_NODE_FOLLOWER || from->kind == EXPERIMENT_NODE_REST;
    if (alone && one_node && !reader_is_group(reader, from->name) && from->kind == to->kind &&
        strcmp(from->name, to->name) == 0)
        return reader_refuse(reader, node,
                             "both ends of the link are '%s': write two different ends (a node's "
                             "name, leader, follower or rest)",
                             step_selector_word(from));
    for (size_t g = 0; g < 2; g++)
        for (size_t m = 0; step->groups[g].count > 1 && m < step->groups[g].count; m++)
            if (step->groups[g].members[m].name[0] == '*')
                return reader_refuse(reader, node, "'*' includes every node: write it alone");
    return 0;
}

int selector_read_map(const struct reader *reader, const struct document_node *value,
                      const char *const *keys, size_t count, struct experiment_step *step)
{
    if (value->kind != DOCUMENT_MAP)
        return selector_read_nodes(reader, value, step);
    int result = reader_check_map(reader, value, step_action_name(step->action), keys, count, 1);
    return result ? result : selector_read_nodes(reader, document_get(value, "node"), step);
}

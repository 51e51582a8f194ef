/* Who a step is about: NODE, GROUP and LINK. Roles (`leader`, `follower`) are known when the step
 * runs; all that can be told from the names alone is refused here. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

static void trim(const char **text, size_t *length)
{
    while (*length && isspace((unsigned char)**text))
        (*text)++, (*length)--;
    while (*length && isspace((unsigned char)(*text)[*length - 1]))
        (*length)--;
}

static int refuse_node(const struct reader *reader, const struct document_node *node,
                       const char *name)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    const char *words[EXPERIMENT_NODES_MAX + 2];
    size_t count = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        words[count++] = cluster->nodes[i];
    words[count++] = "leader";
    words[count++] = "follower";
    char list[READER_LIST_MAX];
    /* Names such as n4 are all one letter from each other: only a slip in a word is guessed. */
    const char *nearest = strlen(name) > 3 ? reader_nearest(name, words, count) : NULL;
    if (nearest)
        return reader_refuse(reader, node, "unknown node '%.60s': did you mean '%s'?", name,
                             nearest);
    return reader_refuse(reader, node, "unknown node '%.60s': write one of %s, leader, follower",
                         name, reader_node_list(reader, list));
}

/* Of a group or a link: it may be outside of the cluster. */
static int read_end(const struct reader *reader, const struct document_node *node, const char *text,
                    size_t length, struct experiment_selector *selector)
{
    trim(&text, &length);
    char name[RULESET_NAME_MAX];
    *selector = (struct experiment_selector){0};
    if (length == 0)
        return reader_refuse(reader, node, "a node is missing: write a name, leader or follower");
    snprintf(name, sizeof(name), "%.*s", (int)(length < sizeof(name) ? length : sizeof(name)),
             text);
    bool leader = strcmp(name, "leader") == 0;
    if (leader || strcmp(name, "follower") == 0) {
        if (!reader->experiment->cluster.leader_line)
            return reader_refuse(reader, node,
                                 "'%s' needs the key 'leader' in the cluster: the status line that "
                                 "identifies a leader, such as \"role:leader\"",
                                 name);
        selector->kind = leader ? EXPERIMENT_NODE_LEADER : EXPERIMENT_NODE_FOLLOWER;
        return 0;
    }
    bool outside = reader_is_outside(reader, name);
    if (length >= sizeof(name) || !(outside || reader_is_node(reader, name)))
        return refuse_node(reader, node, name);
    selector->kind = outside ? EXPERIMENT_NODE_OUTSIDE : EXPERIMENT_NODE_NAMED;
    snprintf(selector->name, sizeof(selector->name), "%s", name);
    return 0;
}

int reader_read_selector(const struct reader *reader, const struct document_node *node,
                         const char *text, size_t length, struct experiment_selector *selector)
{
    int result = read_end(reader, node, text, length, selector);
    if (!result && selector->kind == EXPERIMENT_NODE_OUTSIDE)
        return reader_refuse(reader, node,
                             "'%s' is outside the cluster, so it can appear only in a group or "
                             "link, as in cut: \"rest<->%s\"",
                             selector->name, selector->name);
    return result;
}

static int refuse_outside(const struct reader *reader, const struct document_node *node)
{
    return reader_refuse(
        reader, node,
        "severd sees only the traffic to and from nodes: write a node on at least one side");
}

/* Reads a member of a group, which may also be "+K" or "rest". */
static int read_member(const struct reader *reader, const struct document_node *node,
                       const char *text, size_t length, struct experiment_selector *selector)
{
    trim(&text, &length);
    if (length == 4 && memcmp(text, "rest", 4) == 0) {
        *selector = (struct experiment_selector){.kind = EXPERIMENT_NODE_REST};
        return 0;
    }
    if (length == 0 || text[0] != '+')
        return read_end(reader, node, text, length, selector);
    char digits[8];
    int64_t count;
    snprintf(digits, sizeof(digits), "%.*s", (int)(length - 1 < 7 ? length - 1 : 7), text + 1);
    if (units_parse_integer(digits, 1, EXPERIMENT_NODES_MAX, "+K", &count, NULL))
        return reader_refuse(
            reader, node,
            "'%.*s' is not a valid +K: write the number of additional nodes, such as +1",
            (int)(length < 60 ? length : 60), text);
    *selector =
        (struct experiment_selector){.kind = EXPERIMENT_NODE_MORE, .count = (unsigned)count};
    return 0;
}

static const char *word_of(const struct experiment_step *step)
{
    return step->action == EXPERIMENT_CUT ? "cut" : "split";
}

static bool same_selector(const struct experiment_selector *a, const struct experiment_selector *b)
{
    return a->kind == b->kind && a->kind != EXPERIMENT_NODE_FOLLOWER &&
           a->kind != EXPERIMENT_NODE_MORE && strcmp(a->name, b->name) == 0;
}

static int check_overlap(const struct reader *reader, const struct document_node *node,
                         const struct experiment_step *step,
                         const struct experiment_selector *member)
{
    const char *name = member->kind == EXPERIMENT_NODE_LEADER ? "leader"
                       : member->kind == EXPERIMENT_NODE_REST ? "rest"
                                                              : member->name;
    for (size_t i = 0; i < step->group_count; i++)
        for (size_t j = 0; j < step->groups[i].count; j++)
            if (same_selector(&step->groups[i].members[j], member))
                return reader_refuse(reader, node, "'%s' is in the %s twice: groups can't overlap",
                                     name, word_of(step));
    return 0;
}

static int read_group(const struct reader *reader, const struct document_node *node,
                      const char *text, size_t length, struct experiment_step *step)
{
    struct experiment_group *group = &step->groups[step->group_count - 1];
    size_t begin = 0;
    for (size_t i = 0; i <= length; i++) {
        if (i < length && text[i] != ',')
            continue;
        struct experiment_selector member = {0};
        int result = read_member(reader, node, text + begin, i - begin, &member);
        if (!result)
            result = check_overlap(reader, node, step, &member);
        if (result)
            return result;
        if (group->count == EXPERIMENT_NODES_MAX)
            return reader_refuse(reader, node, "a group has more members than a cluster can have");
        group->members = memory_resize(group->members, group->count + 1, sizeof(group->members[0]));
        group->members[group->count++] = member;
        begin = i + 1;
    }
    return 0;
}

/* Are there nodes enough? `rest` stands for at least one. */
static int check_size(const struct reader *reader, const struct document_node *node,
                      const struct experiment_step *step)
{
    size_t wanted = 0, have = reader->experiment->cluster.node_count;
    for (size_t i = 0; i < step->group_count; i++)
        for (size_t j = 0; j < step->groups[i].count; j++) {
            const struct experiment_selector *member = &step->groups[i].members[j];
            wanted += member->kind == EXPERIMENT_NODE_MORE
                          ? member->count
                          : member->kind != EXPERIMENT_NODE_OUTSIDE;
        }
    if (wanted == 0)
        return refuse_outside(reader, node);
    if (wanted > have && !reader_awaits_nodes(reader))
        return reader_refuse(reader, node,
                             "the %s needs %zu nodes (rest is at least one) and the cluster has "
                             "%zu",
                             word_of(step), wanted, have);
    return 0;
}

/* What stands between the groups: "<->", "->" or "/"; NULL with a refusal when they are not parted.
 */
static const char *find_separator(const struct reader *reader, const struct document_node *node,
                                  const char *text, const struct experiment_step *step)
{
    const char *arrow = strstr(text, "<->") ? "<->" : strstr(text, "->") ? "->" : NULL;
    if (arrow && strchr(text, '/'))
        reader_refuse(reader, node,
                      "groups must be separated either by '/' or by one arrow, not by both");
    else if (arrow)
        return arrow;
    else if (step->action == EXPERIMENT_CUT)
        reader_refuse(reader, node,
                      "'%.60s' is not a link: write n1->n2 (one way) or n1<->n2 (both ways), or "
                      "groups such as leader->rest",
                      text);
    else if (strchr(text, '/'))
        return "/";
    else
        reader_refuse(reader, node, "split needs at least two groups, such as \"n1,n2 / rest\"");
    return NULL;
}

int reader_read_groups(const struct reader *reader, const struct document_node *node,
                       struct experiment_step *step)
{
    const char *text;
    int result = reader_line(reader, node, word_of(step), 8192, &text);
    if (result)
        return result;
    const char *separator = find_separator(reader, node, text, step), *end;
    if (!separator)
        return -EINVAL;
    step->both_ways = strcmp(separator, "->") != 0;
    size_t width = strlen(separator), limit = *separator == '/' ? EXPERIMENT_NODES_MAX : 2;
    step->groups = memory_allocate_zeroed(limit, sizeof(step->groups[0]));
    do {
        if (step->group_count == limit)
            return reader_refuse(reader, node, "there are more than %zu groups: write %s", limit,
                                 limit == 2 ? "one arrow" : "at most one group for each node");
        end = strstr(text, separator);
        step->group_count++;
        result = read_group(reader, node, text, end ? (size_t)(end - text) : strlen(text), step);
        text = end ? end + width : text;
    } while (!result && end);
    return result ? result : check_size(reader, node, step);
}

int reader_read_link(const struct reader *reader, const struct document_node *node,
                     struct experiment_step *step)
{
    const char *text;
    int result = reader_line(reader, node, "link", 2 * RULESET_NAME_MAX + 16, &text);
    if (result)
        return result;
    const char *arrow = strstr(text, "<->");
    step->both_ways = arrow != NULL;
    if (!arrow)
        arrow = strstr(text, "->");
    if (!arrow)
        return reader_refuse(reader, node,
                             "'%.60s' is not a link: write n1->n2 (one way) or n1<->n2 (both ways)",
                             text);
    const char *to = arrow + (step->both_ways ? 3 : 2);
    result = read_member(reader, node, text, (size_t)(arrow - text), &step->from);
    if (!result)
        result = read_member(reader, node, to, strlen(to), &step->to);
    if (result)
        return result;
    if (step->from.kind == EXPERIMENT_NODE_MORE || step->to.kind == EXPERIMENT_NODE_MORE)
        return reader_refuse(reader, node,
                             "+K works only in a split or cut: write a node, leader, follower or "
                             "rest at each end of the link");
    if (step->from.kind == EXPERIMENT_NODE_OUTSIDE && step->to.kind == EXPERIMENT_NODE_OUTSIDE)
        return refuse_outside(reader, node);
    bool same = step->from.kind == step->to.kind && strcmp(step->from.name, step->to.name) == 0;
    if (same)
        return reader_refuse(reader, node,
                             "both ends of the link are '%.*s': write two different ends (a node's "
                             "name, leader, follower or rest)",
                             (int)strcspn(text, " <-"), text);
    return 0;
}

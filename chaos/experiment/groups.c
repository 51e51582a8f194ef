/* Reads the names of groups, such as deployment/api. The first reading of a file only collects
 * them. The second one follows the adoption, and knows their nodes. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/address.h"

enum { SELECTOR_MAX = 1023 };

static size_t find(const struct experiment_named_groups *groups, const char *name)
{
    size_t i = 0;
    while (i < groups->count && strcmp(groups->names[i], name) != 0)
        i++;
    return i;
}

node_set experiment_find_nodes(const struct experiment_cluster *cluster, const char *name)
{
    size_t group = find(&cluster->groups, name);
    for (size_t i = 0; i < cluster->node_count; i++)
        if (strcmp(cluster->nodes[i], name) == 0)
            return node_set_of(i);
    return group < cluster->groups.count ? cluster->groups.nodes[group] : 0;
}

const char *experiment_find_selector(const struct experiment_cluster *cluster, const char *name)
{
    const struct experiment_words *words = &cluster->kubernetes.groups;
    for (size_t i = 0; i < words->count; i += 2)
        if (strcmp(words->items[i], name) == 0)
            return words->items[i + 1];
    return NULL;
}

int experiment_read_groups(const struct reader *reader, const struct document_node *map)
{
    struct experiment_words *words = &reader->experiment->cluster.kubernetes.groups;
    if (map->kind != DOCUMENT_MAP || map->count == 0)
        return reader_refuse(reader, map, "'groups' must be a map such as {primary: role=primary}");
    words->items = memory_allocate_zeroed(map->count, sizeof(words->items[0]));
    for (size_t i = 0; i < map->count; i += 2) {
        char name[RULESET_NAME_MAX];
        const char *selector;
        if (snprintf(name, sizeof(name), "group/%s", map->items[i]->text) >= RULESET_NAME_MAX ||
            ruleset_group_kind_of(name) != RULESET_GROUP_NAMED)
            return reader_refuse(reader, map->items[i],
                                 "a group's name must be a short word, such as primary");
        int result = reader_line(reader, map->items[i + 1], "a group", SELECTOR_MAX, &selector);
        if (result)
            return result;
        if (!ruleset_group_kind_has_pods(ruleset_group_kind_of(selector)))
            return reader_refuse(reader, map->items[i + 1],
                                 "expected pods such as app=db,role!=primary or deployment/api");
        words->items[words->count++] = memory_copy_text(name);
        words->items[words->count++] = memory_copy_text(selector);
    }
    return 0;
}

size_t reader_group_length(const struct reader *reader, const char *text)
{
    return reader->experiment->cluster.kubernetes.image ? ruleset_group_name_length(text) : 0;
}

bool reader_is_group(const struct reader *reader, const char *name)
{
    return *name && reader_group_length(reader, name) == strlen(name);
}

int reader_add_group(const struct reader *reader, const struct document_node *node,
                     const char *name, node_set *nodes)
{
    struct experiment_named_groups *groups = &reader->experiment->cluster.groups;
    size_t at = find(groups, name);
    struct address_range range;
    struct error why;
    if (at == EXPERIMENT_GROUPS_MAX)
        return reader_refuse(reader, node, "an experiment can name at most %d groups",
                             EXPERIMENT_GROUPS_MAX);
    if (strlen(name) >= RULESET_NAME_MAX)
        return reader_refuse(reader, node,
                             "a group can have at most %d characters here: give its pods a name in "
                             "cluster.kubernetes.groups, and write group/NAME",
                             RULESET_NAME_MAX - 1);
    if (ruleset_group_kind_of(name) == RULESET_GROUP_NAMED &&
        !experiment_find_selector(&reader->experiment->cluster, name))
        return reader_refuse(reader, node, "%s is not defined in cluster.kubernetes.groups", name);
    if (ruleset_group_kind_of(name) == RULESET_GROUP_RANGE &&
        address_parse_range(name, &range, &why))
        return reader_refuse(reader, node, "%s", why.message);
    if (at == groups->count)
        snprintf(groups->names[groups->count++], RULESET_NAME_MAX, "%s", name);
    if (!nodes || reader_awaits_nodes(reader))
        return 0;
    *nodes |= groups->nodes[at];
    return groups->nodes[at] ? 0
                             : reader_refuse(reader, node,
                                             "%s matches none of the cluster's pods: check its "
                                             "spelling, or add its pods to the key 'pods'",
                                             name);
}

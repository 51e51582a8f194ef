#include "proxy/kubernetes/groups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/kubernetes/resource.h"
#include "proxy/wire/reader.h"

enum { SELECTOR_MAX = 1024 };

/* --- pods --- */

/* Returns whether the comma-separated list that ends at `end` contains the value. */
static bool lists_value(const char *list, const char *end, const char *value)
{
    for (const char *at = list; value && at <= end; at += strcspn(at, ",)") + 1) {
        at += strspn(at, " ");
        if (strcspn(at, " ,)") == strlen(value) && strncmp(at, value, strlen(value)) == 0)
            return true;
    }
    return false;
}

/* The selector must be valid. As in Kubernetes, != and notin match a pod without the label. */
static bool has_labels(json_t *pod, const char *selector)
{
    while (*selector) {
        size_t key = strcspn(selector, "!= ");
        const char *test = selector + key;
        bool is_set = *test == ' ', is_negated = is_set ? test[1] == 'n' : *test == '!';
        const char *list = test + (is_set ? strcspn(test, "(") + 1 : strspn(test, "!="));
        const char *end = list + strcspn(list, is_set ? ")" : ",");
        json_t *value = json_object_getn(kube_at(pod, "pod.metadata.labels"), selector, key);
        if (lists_value(list, end, json_string_value(value)) == is_negated)
            return false;
        selector = end + strspn(end, "),");
    }
    return true;
}

static bool has_owner(json_t *pod, const char *kind, const char *name)
{
    json_t *owner = kube_named(kube_at(pod, "pod.metadata.ownerReferences"), name);
    return strcmp(kube_text(owner, "kind"), kind) == 0;
}

static bool is_in_group(json_t *pod, const char *group)
{
    char replica_set[2 * RULESET_NAME_MAX];
    const char *slash = strchr(group, '/'), *name = slash ? slash + 1 : group;
    switch (ruleset_group_kind_of(group)) {
    case RULESET_GROUP_POD:
        return strcmp(kube_text(pod, "name"), name) == 0;
    case RULESET_GROUP_DEPLOYMENT: /* A ReplicaSet is named after its Deployment and this hash. */
        snprintf(replica_set, sizeof(replica_set), "%.63s-%.63s", name,
                 kube_text(pod, "pod.metadata.labels.pod-template-hash"));
        return has_owner(pod, "ReplicaSet", replica_set);
    case RULESET_GROUP_STATEFULSET:
        return has_owner(pod, "StatefulSet", name);
    case RULESET_GROUP_DAEMONSET:
        return has_owner(pod, "DaemonSet", name);
    case RULESET_GROUP_HOST:
        return strcmp(kube_text(pod, "host"), name) == 0;
    case RULESET_GROUP_ZONE:
        return strcmp(kube_text(pod, "zone"), name) == 0;
    case RULESET_GROUP_SELECTOR:
        return has_labels(pod, group);
    default:
        return false;
    }
}

/* A Service without a selector, such as Patroni's, has the pods that its endpoints point to. */
static bool is_manual_endpoint(json_t *pod, json_t *definition)
{
    const char *name = kube_text(definition, "name"), *dot = strchr(name, '.');
    json_t *addresses = kube_at(pod, "addresses");
    if (ruleset_group_kind_of(name) != RULESET_GROUP_SERVICE ||
        (dot && strcmp(dot + 1, kube_text(pod, "pod.metadata.namespace")) != 0))
        return false;
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (kube_lists(kube_at(definition, "addresses"), json_text(json_array_get(addresses, i))))
            return true;
    return false;
}

static void add_pods(struct ruleset_members *group, json_t *definition, json_t *pods)
{
    const char *selector = kube_text(definition, "selector");
    for (size_t i = 0; i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i);
        bool is_member = selector[0]
                             ? is_in_group(pod, selector)
                             : is_in_group(pod, group->name) || is_manual_endpoint(pod, definition);
        if (is_member && !kube_text(pod, "problem")[0])
            ruleset_words_add(&group->nodes, kube_text(pod, "name"));
    }
}

/* --- addresses --- */

struct named_range {
    struct address_range range;
    char text[RULESET_NAME_MAX];
    size_t group, owner;           /* These are indexes of the ruleset's groups. */
    bool is_in[RULESET_NODES_MAX]; /* This marks the groups that contain the whole range. */
};

struct named_ranges {
    struct named_range *items;
    size_t count;
};

[[nodiscard]]
static int add_range(struct named_ranges *ranges, size_t group, const char *text,
                     struct error *error)
{
    struct named_range named = {.group = group};
    if (ranges->count == RULESET_RANGES_MAX)
        return error_set(error, -E2BIG, "the groups can have at most %d addresses and CIDRs in all",
                         RULESET_RANGES_MAX);
    if (address_parse_range(text, &named.range, error))
        return -EINVAL;
    snprintf(named.text, sizeof(named.text), "%s", text);
    ARRAY_APPEND(ranges->items, ranges->count, named);
    return 0;
}

[[nodiscard]]
static int add_ranges(struct named_ranges *ranges, size_t group, const char *name,
                      json_t *definition, struct error *error)
{
    json_t *addresses = kube_at(definition, "addresses");
    enum ruleset_group_kind kind = ruleset_group_kind_of(name);
    if (kind == RULESET_GROUP_SERVICE && !addresses && !kube_text(definition, "selector")[0])
        return error_set(error, -EINVAL,
                         "the hosts do not look up Services: use severctl --kube, or add {name: "
                         "%s, addresses: [...]} to groups",
                         name);
    int code = kind == RULESET_GROUP_RANGE ? add_range(ranges, group, name, error) : 0;
    for (size_t i = 0; !code && i < json_array_size(addresses); i++)
        code = add_range(ranges, group, json_text(json_array_get(addresses, i)), error);
    return code;
}

/* A group's own node takes its first ranges. Those that overlap other groups need another node. */
static size_t choose_owner(struct ruleset *ruleset, const struct named_ranges *ranges, size_t index)
{
    const struct named_range *named = &ranges->items[index];
    char name[RULESET_NAME_MAX];
    for (size_t i = 0; i < index; i++)
        if (memcmp(ranges->items[i].is_in, named->is_in, sizeof(named->is_in)) == 0)
            return ranges->items[i].owner;
    if (ruleset->groups[named->group].ranges.count == 0)
        return named->group;
    snprintf(name, sizeof(name), "overlap_%zu", index); /* No pod's name has an underscore. */
    const struct ruleset_members *owner = ruleset_add_group(ruleset, name);
    return (size_t)(owner - ruleset->groups);
}

static void assign_ranges(struct ruleset *ruleset, struct named_ranges *ranges)
{
    for (size_t i = 0; i < ranges->count; i++) {
        struct named_range *named = &ranges->items[i];
        for (size_t k = 0; k < ranges->count; k++)
            if (address_range_contains(&ranges->items[k].range, &named->range))
                named->is_in[ranges->items[k].group] = true;
        named->owner = choose_owner(ruleset, ranges, i);
        struct ruleset_members *world = ruleset_add_group(ruleset, "world");
        struct ruleset_members *owner = &ruleset->groups[named->owner];
        ruleset_words_add(&owner->ranges, named->text);
        ruleset_words_add(&world->nodes, owner->name);
        for (size_t group = 0; group < RULESET_NODES_MAX; group++)
            if (named->is_in[group] && group != named->owner)
                ruleset_words_add(&ruleset->groups[group].nodes, owner->name);
    }
}

static bool owns(const struct ruleset_members *group, const struct address_range *address)
{
    struct address_range range;
    for (size_t i = 0; i < group->ranges.count; i++)
        if (address_parse_range(group->ranges.items[i].text, &range, NULL) == 0 &&
            address_range_contains(&range, address))
            return true;
    return false;
}

/* A Service is skipped, because the address of one of its former pods may have been reused. */
void kube_groups_add_address(struct ruleset *ruleset, const char *pod, const char *address)
{
    struct address_range range;
    if (!ruleset_find_node(ruleset, pod) || address_parse_range(address, &range, NULL))
        return;
    for (size_t owner = 0; owner < ruleset->group_count; owner++) {
        if (!owns(&ruleset->groups[owner], &range))
            continue;
        for (size_t i = 0; i < ruleset->group_count; i++) {
            struct ruleset_members *group = &ruleset->groups[i];
            if (strcmp(group->name, "world") != 0 &&
                ruleset_group_kind_of(group->name) != RULESET_GROUP_SERVICE &&
                ruleset_end_covers(ruleset, group->name, ruleset->groups[owner].name))
                ruleset_words_add(&group->nodes, pod);
        }
    }
}

/* --- all groups --- */

[[nodiscard]]
static int declare(json_t *definition, struct ruleset *ruleset, struct error *error)
{
    static const char *const keys[] = {"name", "selector", "addresses", "headless", NULL};
    char name[RULESET_NAME_MAX] = "", selector[SELECTOR_MAX] = "";
    struct reader reader;
    reader_open(&reader, definition, keys, (const char *const[]){NULL}, error);
    reader_text(&reader, "name", true, name, sizeof(name));
    reader_text(&reader, "selector", false, selector, sizeof(selector));
    reader_array(&reader, "addresses");
    reader_bool(&reader, "headless", &(bool){false});
    if (selector[0] && !ruleset_group_kind_has_pods(ruleset_group_kind_of(selector)))
        reader_fail(&reader, "selector", "expected pods such as app=db,role!=primary or host/h1");
    if (ruleset_find_node(ruleset, name))
        reader_fail(&reader, "name", "the name '%s' is taken", name);
    if (!reader.code)
        ruleset_add_group(ruleset, name);
    return reader.code;
}

int kube_groups_declare(json_t *definitions, struct ruleset *ruleset, struct error *error)
{
    char place[ERROR_PLACE_MAX];
    /* The caller refuses a ruleset with too many nodes. */
    for (size_t i = 0; i < json_array_size(definitions) && i < RULESET_NODES_MAX; i++)
        if (declare(json_array_get(definitions, i), ruleset, error)) {
            snprintf(place, sizeof(place), "groups[%zu]", i);
            error_prefix_place(error, place);
            return -EINVAL;
        }
    return 0;
}

int kube_groups_fill(json_t *definitions, json_t *pods, struct ruleset *ruleset,
                     struct error *error)
{
    struct named_ranges ranges = {0};
    int code = 0;
    for (size_t i = 0; !code && i < ruleset->group_count; i++) {
        json_t *definition = kube_named(definitions, ruleset->groups[i].name);
        add_pods(&ruleset->groups[i], definition, pods);
        code = add_ranges(&ranges, i, ruleset->groups[i].name, definition, error);
    }
    if (!code)
        assign_ranges(ruleset, &ranges);
    for (size_t i = 0; ranges.count && i < json_array_size(pods); i++) {
        json_t *pod = json_array_get(pods, i), *addresses = kube_at(pod, "addresses");
        for (size_t k = 0; k < json_array_size(addresses); k++)
            kube_groups_add_address(ruleset, kube_text(pod, "name"),
                                    json_text(json_array_get(addresses, k)));
    }
    free(ranges.items);
    return code;
}

bool kube_groups_have_ranges(const struct ruleset *ruleset)
{
    return ruleset_find_group(ruleset, "world") != NULL;
}

bool kube_groups_have_zones(json_t *definitions, const struct ruleset *ruleset)
{
    for (size_t i = 0; i < ruleset->group_count; i++) {
        const char *name = ruleset->groups[i].name;
        const char *selector = kube_text(kube_named(definitions, name), "selector");
        if (ruleset_group_kind_of(selector[0] ? selector : name) == RULESET_GROUP_ZONE)
            return true;
    }
    return false;
}

bool kube_group_is_empty(const struct ruleset *ruleset, const char *name)
{
    const struct ruleset_members *group = ruleset_find_group(ruleset, name);
    return group && !group->nodes.count && !group->ranges.count;
}

const char *kube_groups_find_empty(const struct ruleset *ruleset)
{
    for (size_t i = 0; i < ruleset->group_count; i++)
        if (kube_group_is_empty(ruleset, ruleset->groups[i].name))
            return ruleset->groups[i].name;
    return NULL;
}

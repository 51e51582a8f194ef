/* A change of the network is one replacement of severd's ruleset, so that it is atomic. The version
 * in the ruleset keeps the changes that somebody makes with severctl at the same time. */
#include "chaos/cluster/rules.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/link.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/select.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/monotonic.h"
#include "proxy/fault/type.h"
#include "proxy/wire/codec.h"

enum { REPLACE_ATTEMPTS = 5 };

static uint64_t number(json_t *object, const char *key)
{
    json_int_t value = json_integer_value(json_object_get(object, key));
    return value > 0 ? (uint64_t)value : 0;
}

/* These are the columns of GET /v1/links/summary. */
enum column { LINK, OPEN, UNITS, DROPPED_CUT, HELD_BYTES, HELD_CONNECTIONS, SIGNIFICANT };

static const char *link_of(json_t *row)
{
    return json_string_value(json_array_get(row, LINK)) ?: "";
}

static uint64_t counter_of(json_t *row, enum column column)
{
    return (uint64_t)json_integer_value(json_array_get(row, column));
}

static struct proof_counters read_counters(json_t *row)
{
    return (struct proof_counters){
        .held_bytes = counter_of(row, HELD_BYTES),
        .held_connections = counter_of(row, HELD_CONNECTIONS),
        .dropped = counter_of(row, DROPPED_CUT),
        .significant = counter_of(row, SIGNIFICANT),
    };
}

/* The command may have healed the cut with severctl. Traffic on the open link is no proof. */
static void update_link(struct proof_link *link, json_t *state)
{
    struct proof_link change = {.before = link->now, .now = read_counters(state)};
    if (json_is_true(json_array_get(state, OPEN)) && !proof_count_effective(&change, 1))
        link->before.significant += change.now.significant - change.before.significant;
    link->now = change.now;
}

void rules_read_links(json_t *response, struct proof_link *links, size_t count, bool baseline)
{
    json_t *by_link = json_object(), *row;
    size_t k;
    json_array_foreach(json_object_get(response, "links"), k, row)
        json_object_set_nocheck(by_link, link_of(row), row);
    for (size_t i = 0; i < count; i++) {
        row = json_object_get(by_link, links[i].link);
        if (row)
            update_link(&links[i], row);
        if (baseline)
            links[i].before = links[i].now;
    }
    json_decref(by_link);
}

/* A route counts a connection before its upstream accepts or refuses it. */
struct rules_totals rules_read_totals(json_t *response, const char *service, bool on_routes)
{
    struct rules_totals totals = {0};
    json_t *state;
    size_t i;
    json_array_foreach(json_object_get(response, "links"), i, state)
    {
        struct ruleset_link link = {0};
        (void)ruleset_parse_link(json_text_at(state, "link"), &link, &(bool){0}, NULL);
        if (strcmp(link.from, service) == 0)
            totals.received_bytes = (long long)number(state, "bytes");
        if (strcmp(link.to, service) != 0)
            continue;
        totals.sent_bytes = (long long)number(state, "bytes");
        totals.connections = (long long)number(state, "connections") -
                             (on_routes ? (long long)number(state, "refused") : 0);
    }
    return totals;
}

[[nodiscard]]
static int get(struct wire_client *client, const char *path, json_t **response, struct error *error)
{
    return wire_client_request(client, "GET", path, NULL, response, error);
}

/* Broadcasts use all links of a lab, so this requests only some. A strict rule needs all of them,
 * because its proof also depends on the traffic before the cut. */
[[nodiscard]]
static int get_cut_counters(struct wire_client *client, bool is_strict, const char *only,
                            json_t **response, struct error *error)
{
    char path[WIRE_PATH_MAX] = "/v1/links/summary";
    if (!is_strict)
        wire_path_append_query(path, sizeof(path), "only", only);
    return get(client, path, response, error);
}

/* Returns the names that one end of a partition's link stands for. */
static json_t *list_names(const struct real_cluster *cluster, const struct cluster_rule *rule,
                          const char *end)
{
    size_t node = nemesis_find_node(&cluster->experiment->cluster, end);
    json_t *names = json_array();
    if (rule->cuts_clients && node < cluster->node_count)
        cluster_append_side(cluster, node, names);
    else
        json_array_append_new(names, json_string(end));
    return names;
}

struct link_list {
    struct ruleset_link *items;
    size_t count, capacity;
};

static void add_link(struct link_list *list, const char *from, const char *to)
{
    struct ruleset_link link = {0};
    memcpy(link.from, from, strnlen(from, RULESET_NAME_MAX - 1));
    memcpy(link.to, to, strnlen(to, RULESET_NAME_MAX - 1));
    ARRAY_PUSH(list->items, list->count, list->capacity, link);
}

/* Adds the links between two results of list_names, except the one between the nodes themselves. */
static void cut_sides(json_t *from, json_t *to, struct link_list *list)
{
    for (size_t m = 0; m < json_array_size(from); m++)
        for (size_t n = m == 0; n < json_array_size(to); n++)
            add_link(list, json_string_value(json_array_get(from, m)),
                     json_string_value(json_array_get(to, n)));
}

static void cut_clients_from(const struct real_cluster *cluster, const char *node,
                             struct link_list *list)
{
    for (size_t i = 0; i < cluster->client_node_count; i++) {
        char client[RULESET_NAME_MAX];
        snprintf(client, sizeof(client), "client-%zu", i + 1);
        add_link(list, client, node);
        add_link(list, node, client);
    }
}

/* Adds the links of the nodes' clients to a partition. */
static void expand_partition(const struct real_cluster *cluster, struct cluster_rule *rule)
{
    struct ruleset_partition *partition = &rule->partition;
    struct link_list added = {0};
    json_t *sides = json_array();
    for (size_t i = 0; i < partition->end_count; i++)
        json_array_append_new(sides, list_names(cluster, rule, partition->ends[i]));
    for (size_t i = 0; i < partition->link_count; i++)
        cut_sides(json_array_get(sides, partition->links[i].from),
                  json_array_get(sides, partition->links[i].to), &added);
    for (size_t node = 0; node < cluster->node_count; node++)
        if (node_set_has(rule->unreachable, node))
            cut_clients_from(cluster, cluster_node_name(cluster, node), &added);
    if (added.count)
        ruleset_partition_add_links(partition, added.items, added.count);
    free(added.items);
    json_decref(sides);
}

static bool has_gateway(const struct ruleset_link *link)
{
    return strcmp(link->from, STEP_GATEWAY) == 0 || strcmp(link->to, STEP_GATEWAY) == 0;
}

/* Adds a link, with each client in the place of the gateway. On localhost, the gateway also leads
 * to the host's other services, so its own link remains. */
static void add_client_links(const struct real_cluster *cluster, struct ruleset_link link,
                             struct link_list *list)
{
    bool leaves = strcmp(link.from, STEP_GATEWAY) == 0;
    if (!has_gateway(&link) || cluster->experiment->cluster.localhost)
        add_link(list, link.from, link.to);
    for (size_t i = 0; has_gateway(&link) && i < cluster->client_node_count; i++) {
        char client[RULESET_NAME_MAX];
        snprintf(client, sizeof(client), "client-%zu", i + 1);
        add_link(list, leaves ? client : link.from, leaves ? link.to : client);
    }
}

/* The faults of a rule differ only in their links and names. */
static void replace_links(struct cluster_rule *rule, const struct link_list *list)
{
    if (!rule->fault_count) {
        ruleset_partition_free(&rule->partition);
        rule->partition = (struct ruleset_partition){0};
        memcpy(rule->partition.name, rule->name, sizeof(rule->name));
        ruleset_partition_add_links(&rule->partition, list->items, list->count);
        return;
    }
    struct ruleset_fault fault = rule->faults[0];
    rule->faults = memory_resize(rule->faults, list->count, sizeof(fault));
    rule->fault_count = list->count;
    for (size_t i = 0; i < list->count; i++) {
        fault.link = list->items[i];
        selection_fault_name(rule->name, i, fault.name);
        rule->faults[i] = fault;
    }
}

/* A step from outside means the gateway itself, and a node may have that name too. */
[[nodiscard]]
static int expand_gateway(const struct real_cluster *cluster, struct cluster_rule *rule,
                          struct error *error)
{
    struct link_list list = {0};
    bool is_named = false;
    if (rule->is_external || experiment_find_nodes(&cluster->experiment->cluster, STEP_GATEWAY))
        return 0;
    for (size_t i = 0; i < rule->fault_count + rule->partition.link_count; i++) {
        struct ruleset_link link =
            rule->fault_count ? rule->faults[i].link : ruleset_partition_link(&rule->partition, i);
        is_named |= has_gateway(&link);
        add_client_links(cluster, link, &list);
    }
    if (is_named && list.count)
        replace_links(rule, &list);
    free(list.items);
    if (is_named && !list.count)
        return error_set(error, -EINVAL,
                         "'gateway' stands for the clients, but there are none: add a probe");
    return 0;
}

static void add_counters(struct cluster_rule *rule)
{
    rule->link_count = rule->partition.link_count;
    rule->links = memory_allocate_zeroed(rule->link_count, sizeof(*rule->links));
    for (size_t i = 0; i < rule->link_count; i++) {
        struct ruleset_link link = ruleset_partition_link(&rule->partition, i);
        ruleset_format_link(&link, false, rule->links[i].link);
    }
}

/* On a route, the kernel would otherwise refuse the connections without a trace. */
static void count_refusals(struct cluster_rule *rule)
{
    for (size_t i = 0; rule->is_strict && i < rule->fault_count; i++)
        if (rule->faults[i].type == RULESET_REJECT)
            rule->faults[i].reject.count_first = true;
}

[[nodiscard]]
static int replace_ruleset(struct wire_client *client, const struct cluster_change *change,
                           struct error *error)
{
    struct ruleset ruleset = {0};
    json_t *current = NULL, *next = NULL;
    int code = get(client, "/v1/ruleset", &current, error);
    if (code == 0)
        code = wire_decode_ruleset(current, &ruleset, error);
    if (code == 0) {
        cluster_change_apply(change, &ruleset);
        next = wire_encode_ruleset(&ruleset);
        code = wire_client_request(client, "PUT", "/v1/ruleset", next, NULL, error);
    }
    ruleset_free(&ruleset);
    json_decref(current);
    json_decref(next);
    return code;
}

/* Returns how many packets or chunks the faults of a rule have affected, and where they apply. */
[[nodiscard]]
static int count_affected(struct wire_client *client, const struct cluster_rule *rule,
                          uint64_t *affected, struct text *applied, struct error *error)
{
    json_t *response = NULL, *fault;
    size_t k;
    int code = get(client, "/v1/faults", &response, error);
    json_array_foreach(json_object_get(response, "faults"), k, fault)
    {
        const char *name = json_string_value(json_object_get(fault, "name"));
        const char *where = json_string_value(json_object_get(fault, "applied"));
        for (size_t i = 0; name && i < rule->fault_count; i++) {
            if (strcmp(name, rule->faults[i].name) != 0)
                continue;
            *affected += number(fault, rule->is_strict ? "significant" : "touched");
            text_clear(applied);
            text_append(applied, "%s", where ? where : "?");
        }
    }
    json_decref(response);
    return code;
}

/* Returns whether the rule is an idle timeout that applies to all connections. A correct program
 * never lets it expire, so traffic on the link can serve as its proof. That does not hold for a
 * timeout that is limited to some connections, because it may have applied to none. */
static bool may_be_avoided(const struct cluster_rule *rule)
{
    const struct ruleset_fault *fault = rule->faults;
    return rule->fault_count && fault->type == RULESET_IDLE_TIMEOUT &&
           ruleset_same_reach(fault, &(struct ruleset_fault){0});
}

static bool is_end(const char *end, const char *name)
{
    return strcmp(end, "*") == 0 || strcmp(end, name) == 0;
}

/* Counts the packets or chunks on the links of a rule's faults, and on the opposite links. */
[[nodiscard]]
static int count_units(struct wire_client *client, const struct cluster_rule *rule,
                       struct proof_traffic *traffic, struct error *error)
{
    json_t *response = NULL, *state;
    size_t k;
    int code = get(client, "/v1/links/summary", &response, error);
    json_array_foreach(json_object_get(response, "links"), k, state)
    {
        struct ruleset_link link;
        bool both_ways;
        if (ruleset_parse_link(link_of(state), &link, &both_ways, NULL) < 0)
            continue;
        for (size_t i = 0; i < rule->fault_count; i++) {
            const struct ruleset_link *own = &rule->faults[i].link;
            bool along = is_end(own->from, link.from) && is_end(own->to, link.to);
            bool against = is_end(own->from, link.to) && is_end(own->to, link.from);
            traffic->units[0] += along ? counter_of(state, UNITS) : 0;
            traffic->units[1] += against ? counter_of(state, UNITS) : 0;
        }
    }
    json_decref(response);
    return code;
}

/* Returns whether the fault has outlasted its timeout on links that were used in both directions,
 * or a negative errno. */
[[nodiscard]]
static int was_avoided(struct wire_client *client, const struct cluster_rule *rule,
                       struct error *error)
{
    struct proof_traffic now = {0}, before = rule->traffic_before;
    uint64_t active_ns = monotonic_now_ns() - rule->added_ns;
    if (!may_be_avoided(rule) ||
        active_ns <= fault_type_of(rule->faults->type)->quiet_ns(rule->faults))
        return 0;
    int code = count_units(client, rule, &now, error);
    return code < 0 ? code : now.units[0] > before.units[0] && now.units[1] > before.units[1];
}

/* A fault that replaces one with the same name may inherit its counter. */
static bool replaces(const struct cluster_change *change, const struct cluster_rule *rule)
{
    for (size_t i = 0; rule->fault_count && i < change->removed_count; i++) {
        if (strcmp(change->removed[i]->name, rule->name) == 0)
            return true;
    }
    return false;
}

/* The baseline of bytes and drops is taken just before the change, and that of connections just
 * after it. A connection that was open at the cut counts as held at once, which proves nothing. */
int rules_change(struct wire_client *client, const struct cluster_change *change,
                 struct error *error)
{
    json_t *before = NULL, *after = NULL;
    bool cuts = false, is_strict = false;
    for (size_t i = 0; i < change->added_count; i++) {
        add_counters(change->added[i]);
        count_refusals(change->added[i]);
        is_strict |= change->added[i]->is_strict;
        cuts |= change->added[i]->link_count > 0;
    }
    int code = cuts ? get_cut_counters(client, is_strict, "blocked", &before, error) : 0;
    for (int i = 0; !change->is_applied && i < REPLACE_ATTEMPTS && code == (i ? -ESTALE : 0); i++)
        code = replace_ruleset(client, change, error);
    if (code == 0 && cuts)
        code = get_cut_counters(client, is_strict, "held", &after, error);
    for (size_t i = 0; code == 0 && i < change->added_count; i++) {
        struct cluster_rule *rule = change->added[i];
        struct text applied = {0};
        rules_read_links(before, rule->links, rule->link_count, true);
        rules_read_links(after, rule->links, rule->link_count, false);
        for (size_t k = 0; k < rule->link_count; k++) {
            rule->links[k].before.held_connections = rule->links[k].now.held_connections;
            rule->links[k].before.significant = rule->links[k].now.significant;
        }
        if (replaces(change, rule))
            code = count_affected(client, rule, &rule->affected_before, &applied, error);
        text_free(&applied);
        rule->added_ns = monotonic_now_ns();
        if (code == 0 && may_be_avoided(rule))
            code = count_units(client, rule, &rule->traffic_before, error);
    }
    json_decref(before);
    json_decref(after);
    return code;
}

/* Measures how much traffic a rule's faults have affected. On routes, loss is counted in packets,
 * and all other faults in chunks or connections. */
[[nodiscard]]
static int measure_faults(struct wire_client *client, bool on_routes, struct cluster_rule *rule,
                          struct text *evidence, struct error *error)
{
    static const char *const units[2][2] = {{"packets", "packet"},
                                            {"chunks or connections", "chunk or connection"}};
    bool streams = on_routes && rule->faults[0].type != RULESET_LOSS;
    uint64_t affected = 0;
    struct text applied = {0};
    int code = count_affected(client, rule, &affected, &applied, error);
    affected = affected > rule->affected_before ? affected - rule->affected_before : 0;
    rule->measured = affected;
    bool avoided = false;
    if (code == 0 && !rule->is_strict && !affected && applied.length)
        avoided = (code = was_avoided(client, rule, error)) > 0;
    if (avoided)
        text_append(
            evidence,
            "the programs avoided it, and used no connection that had been idle for that long");
    else if (rule->is_strict && rule->faults->type == RULESET_IDLE_TIMEOUT)
        text_append(evidence, "%s connection outlived the timeout", affected ? "a" : "no");
    else if (rule->is_strict && affected)
        text_append(evidence, "affected %llu %s", (unsigned long long)affected,
                    units[streams][affected == 1]);
    else
        text_append(evidence, "affected %llu %s%s; the fault applies to %s",
                    (unsigned long long)affected, units[streams][affected == 1],
                    rule->is_strict ? ", not counting ACKs, FINs and traffic for closed ports" : "",
                    applied.length ? text_get(&applied) : "nothing");
    text_free(&applied);
    return code < 0 ? code : avoided ? CLUSTER_AVOIDED : affected > 0;
}

int rules_measure(struct wire_client *client, bool on_routes, struct cluster_rule *rule,
                  struct text *evidence, struct error *error)
{
    json_t *links = NULL;
    if (rule->fault_count)
        return measure_faults(client, on_routes, rule, evidence, error);
    int code = get_cut_counters(client, rule->is_strict, "blocked", &links, error);
    rules_read_links(links, rule->links, rule->link_count, false);
    json_decref(links);
    rule->measured = 0;
    for (size_t i = 0; i < rule->link_count; i++)
        rule->measured += rule->links[i].now.significant + rule->links[i].now.held_bytes;
    bool blocked = proof_count_effective(rule->links, rule->link_count) > 0;
    bool proved = rule->is_strict ? proof_is_significant(rule->links, rule->link_count) : blocked;
    if (proved && !blocked)
        text_append(evidence, "blocked a connection attempt");
    else
        proof_describe_links(rule->links, rule->link_count, evidence);
    if (blocked && !proved)
        text_append(evidence, ", but no data and no connection attempt to a live service");
    return code < 0 ? code : proved;
}

[[nodiscard]]
static int translate_rule(const struct real_cluster *cluster, struct cluster_rule *rule,
                          struct error *error)
{
    int code = 0;
    for (size_t i = 0; i < rule->partition.end_count; i++)
        code = code ?: cluster->backend->translate_end(cluster, rule->partition.ends[i], error);
    for (size_t i = 0; i < rule->fault_count; i++) {
        code = code ?: cluster->backend->translate_end(cluster, rule->faults[i].link.from, error);
        code = code ?: cluster->backend->translate_end(cluster, rule->faults[i].link.to, error);
    }
    return code;
}

/* The nemesis derives the sides from its partitions, so these get their own names back. */
[[nodiscard]]
static int change_translated(const struct real_cluster *cluster,
                             const struct cluster_change *change, struct error *error)
{
    struct ruleset_partition *saved =
        memory_allocate_zeroed(change->added_count + 1, sizeof(*saved));
    int code = 0;
    for (size_t i = 0; i < change->added_count; i++) {
        saved[i] = change->added[i]->partition;
        ruleset_partition_copy(&change->added[i]->partition, &saved[i]);
        code = code ?: translate_rule(cluster, change->added[i], error);
    }
    code = code ?: rules_change(cluster->client, change, error);
    for (size_t i = 0; i < change->added_count; i++) {
        ruleset_partition_free(&change->added[i]->partition);
        change->added[i]->partition = saved[i];
    }
    free(saved);
    return code;
}

int cluster_change_rules(struct real_cluster *cluster, const struct cluster_change *change,
                         struct error *error)
{
    const struct experiment *experiment = cluster->experiment;
    struct wire_client *client = cluster->client;
    for (size_t i = 0; i < change->added_count; i++) {
        struct cluster_rule *rule = change->added[i];
        if (expand_gateway(cluster, rule, error) < 0)
            return -EINVAL;
        expand_partition(cluster, rule);
        client = rule->is_external ? cluster->step_client : client;
        rule->is_strict = !rule->is_external &&
                          workload_type_of(experiment->workload.kind)->runs_command &&
                          fault_policy_of(experiment)->needs_every_fault;
    }
    return cluster->backend->translate_end ? change_translated(cluster, change, error)
                                           : rules_change(client, change, error);
}

int cluster_measure_rule(struct real_cluster *cluster, struct cluster_rule *rule,
                         struct text *evidence, struct error *error)
{
    bool on_routes = cluster->type->relays_streams;
    int effect = rules_measure(cluster->client, on_routes, rule, evidence, error);
    if (effect != 0 || !rule->is_ending || !cluster->backend->refresh)
        return effect;
    text_clear(evidence);
    int code = cluster->backend->refresh(cluster, error);
    return code < 0 ? code : rules_measure(cluster->client, on_routes, rule, evidence, error);
}

bool cluster_nodes_have_talked(struct real_cluster *cluster)
{
    const struct experiment_cluster *nodes = &cluster->experiment->cluster;
    json_t *response = NULL, *row;
    size_t i;
    bool have_talked = get(cluster->client, "/v1/links/summary", &response, NULL) < 0;
    json_array_foreach(json_object_get(response, "links"), i, row)
    {
        struct ruleset_link link = {0};
        (void)ruleset_parse_link(link_of(row), &link, &(bool){0}, NULL);
        have_talked |= counter_of(row, SIGNIFICANT) && strcmp(link.from, link.to) != 0 &&
                       nemesis_find_node(nodes, link.from) < nodes->node_count &&
                       nemesis_find_node(nodes, link.to) < nodes->node_count;
    }
    json_decref(response);
    return have_talked;
}

void cluster_warn_of_silence(struct real_cluster *cluster, bool was_partitioned,
                             struct text *warnings)
{
    struct text reason = {0};
    bool is_new = was_partitioned && !cluster->has_warned_of_cut && !cluster->type->relays_streams;
    if (cluster->backend->explain_silence && !cluster->has_explained_silence)
        cluster->backend->explain_silence(cluster, &reason);
    cluster->has_explained_silence |= reason.length > 0;
    cluster->has_warned_of_cut |= is_new;
    bool is_silent = (is_new || reason.length) && cluster->node_count > 1 &&
                     !cluster->type->adopts_nodes && !cluster_nodes_have_talked(cluster);
    if (is_silent && is_new)
        text_append(
            warnings,
            "the nodes never exchanged a packet, so a partition could cut only their clients%s\n",
            cluster->type->runs_in_project
                ? ". If a command has to join the servers, give it as 'once' or --once. If a "
                  "request names one server's port, write {port} instead"
            : cluster->experiment->cluster.is_stack
                ? ""
                : ". If one command starts the whole cluster, use sever wrap --localhost");
    if (is_silent && reason.length)
        text_append(warnings, "%s\n", reason.data);
    text_free(&reason);
}

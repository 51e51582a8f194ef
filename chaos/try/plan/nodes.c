/* Answers the planner's questions about the map.
 *
 * 1. A node's replicas are its group. Nodes that take the same requests can also replace each
 *    other.
 * 2. A group *only serves* if it is no known store, its nodes do not call each other, and the
 *    cluster has other nodes. Web servers and workers are examples.
 * 3. An outage is long if nothing replaces its node, or if its group only serves.
 * 4. The wait for a failover follows from the store's system file. Without one, replicas that take
 *    writes or vote on them get the whole wait, and others the time of a health check. */
#include <errno.h>
#include <string.h>

#include "chaos/draft/map.h"
#include "chaos/experiment/times.h"
#include "chaos/try/plan/internal.h"
#include "proxy/base/minmax.h"

static const uint64_t waits_ns[] = {[FAILOVER_UNKNOWN] = TIMES_HEALTH_CHECK_NS,
                                    [FAILOVER_LIKELY] = TIMES_FAILOVER_NS,
                                    [FAILOVER_UNLIKELY] = TIMES_STAGE_NS,
                                    [FAILOVER_IMPOSSIBLE] = 0};

/* ---- sets of nodes --------------------------------------------------------------------------- */

static node_set find_all(const struct cluster_facts *facts)
{
    return node_set_all(facts->node_count);
}

node_set plan_find_voters(const struct cluster_facts *facts)
{
    node_set nodes = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&nodes, i, facts->nodes[i].votes);
    return nodes;
}

node_set plan_find_requested(const struct cluster_facts *facts)
{
    node_set nodes = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&nodes, i, facts->nodes[i].gets_requests);
    return nodes;
}

/* If the write names a port of its own, the other nodes get only reads. */
static node_set find_writers(const struct cluster_facts *facts)
{
    return map_from_experiment(facts, facts->routes.write_owners) ?: plan_find_requested(facts);
}

node_set plan_find_spared(const struct cluster_facts *facts)
{
    node_set nodes = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&nodes, i, facts->nodes[i].is_spared);
    return nodes;
}

static node_set find_known_stores(const struct cluster_facts *facts)
{
    node_set nodes = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&nodes, i, facts->nodes[i].failover != FAILOVER_UNKNOWN);
    return nodes;
}

static node_set find_peers(const struct cluster_facts *facts, node_set nodes)
{
    return map_find_peers(facts->nodes, facts->node_count, nodes);
}

static node_set find_callees(const struct cluster_facts *facts, node_set nodes)
{
    return map_find_callees(facts->nodes, facts->node_count, nodes);
}

node_set plan_find_group(const struct cluster_facts *facts, size_t node)
{
    return find_peers(facts, node_set_of(node));
}

/* The result includes the node itself. */
static node_set find_replicas(const struct cluster_facts *facts, size_t node)
{
    node_set requested = facts->nodes[node].gets_requests ? plan_find_requested(facts) : 0;
    return plan_find_group(facts, node) | requested;
}

bool plan_has_roles(const struct cluster_facts *facts)
{
    return facts_find_key(facts, "cluster", "leader") != NULL;
}

/* Behind a router, the store gets no requests itself. */
node_set plan_find_leading(const struct cluster_facts *facts)
{
    node_set voters = plan_find_voters(facts), stores = find_known_stores(facts) & voters;
    node_set requested = find_peers(facts, plan_find_requested(facts) & voters);
    if (!plan_has_roles(facts))
        return 0;
    if (node_set_count(requested) > 1 || requested & stores)
        return requested;
    if (stores)
        return plan_find_group(facts, node_set_first(stores));
    return (voters & ~requested) ?: requested;
}

/* A witness such as a Sentinel cannot lead. Behind a router, no voter gets requests. */
node_set plan_find_cast(const struct cluster_facts *facts)
{
    node_set voters = plan_find_voters(facts);
    return (voters & plan_find_requested(facts)) ?: voters;
}

node_set plan_find_exposed(const struct cluster_facts *facts, enum try_fault fault)
{
    return find_all(facts) & ~(plan_stops_nodes(fault) ? plan_find_spared(facts) : 0);
}

bool plan_have_own_disks(const struct cluster_facts *facts, node_set nodes)
{
    for (; nodes; nodes &= nodes - 1)
        if (!json_object_get(facts->own_data, facts->nodes[node_set_first(nodes)].name))
            return false;
    return true;
}

void plan_append_nodes(const struct cluster_facts *facts, node_set nodes, struct text *out)
{
    for (node_set left = nodes; left; left &= left - 1)
        text_append(out, "%s%s", left == nodes ? "" : ",", facts->nodes[node_set_first(left)].name);
}

size_t plan_append_minority(const struct cluster_facts *facts, size_t first, struct text *out)
{
    node_set voters = plan_find_voters(facts);
    if (first >= node_set_count(voters))
        return 0;
    size_t size = (node_set_count(voters) - 1) / 2;
    for (size_t i = 0; i < size; i++)
        text_append(out, "%s%s", i ? "," : "",
                    facts->nodes[node_set_cycle(voters, first + i)].name);
    return size;
}

/* ---- targets --------------------------------------------------------------------------------- */

static bool is_word(const char *word, const char *text, size_t length)
{
    return strlen(word) == length && strncmp(word, text, length) == 0;
}

static node_set find_node(const struct cluster_facts *facts, const char *name, size_t length)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (is_word(facts->nodes[i].name, name, length))
            return node_set_of(i);
    return 0;
}

node_set plan_find_name(const struct cluster_facts *facts, const char *name, size_t length)
{
    node_set group = 0;
    for (size_t i = 0; length && i < facts->node_count; i++)
        node_set_put(&group, i, is_word(facts->nodes[i].group, name, length));
    return find_node(facts, name, length) ?: group;
}

node_set plan_find_selector(const struct cluster_facts *facts, const char *word, size_t length)
{
    bool is_count = length > 1 && *word == '+' && strspn(word + 1, "0123456789") == length - 1;
    if (is_word("leader", word, length))
        return plan_find_leading(facts);
    if (is_word("follower", word, length) || is_word("followers", word, length))
        return node_set_count(plan_find_leading(facts)) > 1 ? plan_find_leading(facts) : 0;
    if (is_word("minority", word, length) || is_word("majority", word, length))
        return plan_has_majority(facts) ? plan_find_voters(facts) : 0;
    return is_count ? find_all(facts) : 0;
}

typedef node_set word_reader(const struct cluster_facts *facts, const char *word, size_t length);

static node_set read_words(const struct cluster_facts *facts, const char *target, word_reader *read)
{
    node_set nodes = 0;
    for (size_t length; *(target += strspn(target, ",")); target += length) {
        length = strcspn(target, ",");
        nodes |= read(facts, target, length);
    }
    return nodes;
}

node_set plan_find_named(const struct cluster_facts *facts, const char *target)
{
    return read_words(facts, target, find_node);
}

node_set plan_find_candidates(const struct cluster_facts *facts, const char *target)
{
    if (!*target)
        return find_all(facts);
    return plan_find_named(facts, target) | read_words(facts, target, plan_find_selector);
}

/* Returns the nodes whose properties count for the target. A selector means the store. */
static node_set find_subjects(const struct cluster_facts *facts, const char *target)
{
    node_set drawn = read_words(facts, target, plan_find_selector);
    node_set store = plan_find_leading(facts) ?: plan_find_cast(facts);
    return plan_find_named(facts, target) | (drawn ? store : 0);
}

/* ---- the whole cluster ----------------------------------------------------------------------- */

bool plan_checks_writes(const struct cluster_facts *facts)
{
    return checks_find_own_expectation(checks_of(facts)) != NULL;
}

bool plan_is_thorough(const struct cluster_facts *facts)
{
    return checks_are_thorough(checks_of(facts));
}

bool plan_is_application(const struct cluster_facts *facts)
{
    return facts->node_count && find_replicas(facts, 0) != find_all(facts) &&
           !checks_find_load(facts)->has_clients;
}

bool plan_has_majority(const struct cluster_facts *facts)
{
    return node_set_count(plan_find_voters(facts)) > 2;
}

bool plan_has_standbys(const struct cluster_facts *facts)
{
    return find_peers(facts, plan_find_voters(facts)) != plan_find_voters(facts);
}

bool plan_splits_off_leader(const struct cluster_facts *facts)
{
    return plan_has_roles(facts) && plan_has_majority(facts);
}

/* ---- what a group does ----------------------------------------------------------------------- */

static bool only_serves(const struct cluster_facts *facts, node_set group)
{
    if (group == find_all(facts) || group & (find_known_stores(facts) | plan_find_leading(facts)))
        return false;
    return !(find_callees(facts, group) & group);
}

static bool is_called(const struct cluster_facts *facts, node_set group)
{
    return (find_callees(facts, find_all(facts) & ~group) & group) != 0;
}

/* No lease can depend on a store that only Sever's own clients use. */
static bool needs_long_outage(const struct cluster_facts *facts, size_t node)
{
    node_set group = plan_find_group(facts, node);
    if (node_set_count(group) == 1 || only_serves(facts, group))
        return true;
    return facts->nodes[node].failover == FAILOVER_IMPOSSIBLE && is_called(facts, group);
}

bool plan_needs_long_outage(const struct cluster_facts *facts, const char *target)
{
    return (find_subjects(facts, target) & plan_find_dependencies(facts)) != 0;
}

node_set plan_find_dependencies(const struct cluster_facts *facts)
{
    node_set nodes = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&nodes, i, needs_long_outage(facts, i));
    return nodes;
}

bool plan_hits_store(const struct cluster_facts *facts, const char *target)
{
    for (node_set left = find_subjects(facts, target); left; left &= left - 1) {
        node_set group = plan_find_group(facts, node_set_first(left));
        bool keeps_data_elsewhere = only_serves(facts, group) && find_callees(facts, group);
        if (node_set_count(group) > 1 && !keeps_data_elsewhere)
            return true;
    }
    return false;
}

bool plan_has_replicated_store(const struct cluster_facts *facts)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (plan_hits_store(facts, facts->nodes[i].name))
            return true;
    return false;
}

/* ---- failovers ------------------------------------------------------------------------------- */

/* Returns the target's nodes of which a replica is left. */
static node_set find_replaceable(const struct cluster_facts *facts, const char *target)
{
    node_set nodes = find_subjects(facts, target), named = plan_find_named(facts, target);
    for (size_t i = 0; i < facts->node_count; i++)
        if (!(find_replicas(facts, i) & ~named & ~node_set_of(i)))
            node_set_put(&nodes, i, false);
    return nodes;
}

bool plan_has_replica(const struct cluster_facts *facts, const char *target)
{
    return find_replaceable(facts, target) != 0;
}

bool plan_expects_failover(const struct cluster_facts *facts, enum try_fault fault,
                           const char *target)
{
    return (plan_row_types[fault].is_partition || plan_is_outage(fault)) &&
           plan_has_replica(facts, target);
}

/* Only their caller can turn away from one of such nodes. A Compose file may name the caller's
 * dependencies and omit those among the nodes. */
static bool are_backends(const struct cluster_facts *facts, node_set group)
{
    return only_serves(facts, group) && is_called(facts, group) &&
           !facts_find_key(facts, "cluster", "compose");
}

static enum failover_chance estimate_failover(const struct cluster_facts *facts, size_t index)
{
    const struct node_facts *node = &facts->nodes[index];
    node_set group = plan_find_group(facts, index);
    if (node->failover != FAILOVER_UNKNOWN)
        return node->failover;
    if (node_set_has(find_writers(facts), index) && node_set_count(find_writers(facts)) > 1)
        return FAILOVER_LIKELY;
    bool may_elect = node->votes && node_set_count(group & plan_find_voters(facts)) > 1;
    return may_elect && plan_checks_writes(facts) && !are_backends(facts, group) ? FAILOVER_LIKELY
                                                                                 : FAILOVER_UNKNOWN;
}

uint64_t plan_find_wait_ns(const struct cluster_facts *facts, const char *target)
{
    uint64_t wait_ns = 0;
    for (node_set left = find_replaceable(facts, target); left; left &= left - 1)
        wait_ns = max_uint64(wait_ns, waits_ns[estimate_failover(facts, node_set_first(left))]);
    return wait_ns;
}

/* ---- obstacles ------------------------------------------------------------------------------- */

const char *plan_find_obstacle(const struct cluster_facts *facts, node_set nodes,
                               enum try_fault fault)
{
    for (; nodes; nodes &= nodes - 1) {
        const struct node_facts *node = &facts->nodes[node_set_first(nodes)];
        if (plan_restarts_nodes(fault) && *node->cannot_restart)
            return node->cannot_restart;
        if (node->shares_process && plan_stops_nodes(fault) && !plan_hits_all_nodes(fault))
            return "it runs in one process with other nodes, so it cannot be stopped alone";
        if (fault == TRY_CLOCK && *node->cannot_shift_clock)
            return node->cannot_shift_clock;
    }
    return plan_loses_power(fault) ? facts->no_power : "";
}

const char *plan_find_schedule_obstacle(const struct cluster_facts *facts, enum try_fault fault)
{
    if (plan_find_cast(facts) & ~plan_find_exposed(facts, fault))
        return "this row would stop a node that --spare keeps running";
    return plan_find_obstacle(facts, plan_find_exposed(facts, fault), fault);
}

int plan_spare(struct cluster_facts *facts, const char *name, struct error *error)
{
    struct text names = {0};
    node_set nodes = plan_find_name(facts, name, strlen(name));
    for (node_set left = nodes; left; left &= left - 1)
        facts->nodes[node_set_first(left)].is_spared = true;
    if (plan_find_spared(facts) == find_all(facts))
        return error_set_at(error, -EINVAL, "--spare",
                            "every node is spared: choose the faults with --only instead");
    if (nodes)
        return 0;
    plan_append_nodes(facts, find_all(facts), &names);
    error_set_at(error, -EINVAL, "--spare", "no node is called '%.60s': choose among %s", name,
                 text_get(&names));
    text_free(&names);
    return -EINVAL;
}

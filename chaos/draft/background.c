#include "chaos/draft/background.h"

#include "chaos/draft/checks.h"
#include "chaos/draft/map.h"

static bool may_be_worker(const struct node_facts *node)
{
    if (node->gets_requests || node->is_witness || node->failover != FAILOVER_UNKNOWN)
        return false;
    return node->calls || !node->has_port;
}

node_set background_find_workers(const struct cluster_facts *facts)
{
    node_set all = node_set_all(facts->node_count), others = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&others, i, !may_be_worker(&facts->nodes[i]));
    others |= map_find_callees(facts->nodes, facts->node_count, all);
    return all & ~map_find_peers(facts->nodes, facts->node_count, others);
}

static void add_flag(struct cluster_facts *facts, const char *key)
{
    if (!json_object_get(facts->sections, "audit"))
        json_object_set_new(facts->sections, "audit", json_object());
    if (!facts_find_key(facts, "audit", key))
        json_object_set_new(json_object_get(facts->sections, "audit"), key, json_true());
}

static bool has_pasted_commands(const struct cluster_facts *facts)
{
    return json_is_true(json_object_get(facts_find_key(facts, "cluster", "client"), "calibrate"));
}

static bool may_pass_cache(const struct cluster_facts *facts)
{
    return checks_read_back(facts) && !*facts->store.name && has_pasted_commands(facts);
}

/* No worker knows the keys that a recognized store's own client writes. */
static bool may_await_worker(const struct cluster_facts *facts)
{
    if (checks_see_workers(checks_of(facts)))
        return true;
    return checks_await_effects(checks_of(facts)) &&
           (has_pasted_commands(facts) || !*facts->store.name);
}

void background_choose(struct cluster_facts *facts, bool has_late_values)
{
    if (has_late_values || (may_await_worker(facts) && background_find_workers(facts)))
        add_flag(facts, "background");
    if (may_pass_cache(facts))
        add_flag(facts, "caches");
}

bool background_is_expected(const struct cluster_facts *facts)
{
    return json_is_true(facts_find_key(facts, "audit", "background"));
}

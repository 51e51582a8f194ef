#include "chaos/draft/routes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/checks.h"
#include "chaos/draft/map.h"
#include "proxy/base/json_text.h"

/* Each node keeps its share of the load. */
static void scale_workload(const struct cluster_facts *facts, size_t before, size_t after)
{
    static const char *const keys[] = {"clients", "rate"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        json_t *value = facts_find_key(facts, "workload", keys[i]);
        json_int_t share = json_integer_value(value) / (json_int_t)before ?: 1;
        json_integer_set(value, share * (json_int_t)after);
    }
}

/* Unless `port` is NULL, it replaces the variable. */
static void move_follower(const struct cluster_facts *facts, node_set nodes, const char *port)
{
    json_t *follower = facts_find_key(facts, "audit", facts->routes.follower);
    if (!follower || !nodes)
        return;
    json_t *names = json_array();
    for (; nodes; nodes &= nodes - 1)
        json_array_append_new(names, json_string(facts->nodes[node_set_first(nodes)].name));
    json_object_set_new(follower, "nodes", names);
    if (!port)
        return;
    char *command = target_set_port(json_text_at(follower, "shell"), port);
    json_object_set_new(follower, "shell", json_string(command));
    free(command);
}

void routes_move_clients(struct cluster_facts *facts, node_set front, node_set behind)
{
    json_t *cluster = json_object_get(facts->sections, "cluster"), *probe;
    json_t *others = json_deep_copy(json_object_get(cluster, "without_clients")) ?: json_object();
    size_t before = 0;
    const char *name;
    front = map_from_experiment(facts, front);
    for (size_t i = 0; i < facts->node_count; i++) {
        struct node_facts *node = &facts->nodes[i];
        before += !json_object_get(others, node->name);
        node->gets_requests = node_set_has(front, i);
        if (node->gets_requests)
            json_object_del(others, node->name);
        else
            json_object_set_new(others, node->name,
                                json_string(node->votes ? "voting" : "non-voting"));
    }
    json_object_set_new(cluster, "without_clients", others);
    if (!json_object_size(others))
        json_object_del(cluster, "without_clients");
    scale_workload(facts, before ?: 1, node_set_count(front));
    /* A probe for a node without clients has no other place to run. */
    json_object_foreach(json_object_get(facts->sections, "probes"), name, probe)
    {
        if (json_object_get(probe, "nodes"))
            json_object_set_new(probe, "on_node", json_true());
    }
    move_follower(facts, front, NULL);
    facts->routes.behind = behind;
    facts->routes.spread_from = 0;
}

static void remove_from_probes(json_t *probes, const char *node)
{
    const char *name;
    json_t *probe;
    void *next;
    json_object_foreach_safe(probes, next, name, probe)
    {
        json_t *nodes = json_object_get(probe, "nodes");
        for (size_t i = json_array_size(nodes); i-- > 0;)
            if (strcmp(json_text(json_array_get(nodes, i)), node) == 0)
                json_array_remove(nodes, i);
        if (!json_array_size(nodes))
            json_object_del(probes, name);
    }
}

/* Returns the probe with this command. A new one is a copy of the model, without its nodes. */
static json_t *find_probe(json_t *probes, const json_t *model, const char *command)
{
    char free_name[RULESET_NAME_MAX] = "check";
    const char *name;
    json_t *probe;
    json_object_foreach(probes, name, probe)
    {
        if (strcmp(json_text_at(probe, "shell"), command) == 0)
            return probe;
    }
    for (unsigned number = 2; json_object_get(probes, free_name); number++)
        snprintf(free_name, sizeof(free_name), "check-%u", number);
    probe = json_deep_copy(model);
    json_object_set_new(probe, "shell", json_string(command));
    json_object_set_new(probe, "nodes", json_array());
    json_object_set_new(probes, free_name, probe);
    return probe;
}

void routes_move_check(struct cluster_facts *facts, node_set moved,
                       const char (*ports)[TARGET_PORT_MAX])
{
    json_t *probes = json_object_get(facts->sections, "probes");
    json_t *model = json_deep_copy(json_object_iter_value(json_object_iter(probes)));
    node_set alike = 0; /* These nodes serve on the latest port. */
    moved = map_from_experiment(facts, moved);
    for (node_set left = moved; left; left &= left - 1)
        remove_from_probes(probes, facts->nodes[node_set_first(left)].name);
    for (node_set left = moved; left; left &= left - 1) {
        struct node_facts *node = &facts->nodes[node_set_first(left)];
        const char *port =
            ports[node_set_first(map_to_experiment(facts, node_set_of(node_set_first(left))))];
        if (!*port) {
            node->gets_requests &= checks_find_load(facts)->has_clients;
            continue;
        }
        char *command = target_set_port(facts->routes.check, port);
        json_array_append_new(json_object_get(find_probe(probes, model, command), "nodes"),
                              json_string(node->name));
        if (strcmp(facts->routes.check_port, port) != 0)
            alike = 0;
        alike |= node_set_of(node_set_first(left));
        snprintf(facts->routes.check_port, sizeof(facts->routes.check_port), "%s", port);
        free(command);
    }
    if (!checks_find_load(facts)->has_clients)
        move_follower(facts, alike, facts->routes.check_port);
    json_decref(model);
}

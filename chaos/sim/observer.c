/* Like the observer of a real run, this one queries each node's role 20 times a second. It bypasses
 * the network, so it also reaches a node that is cut off. */
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/sim/world.h"
#include "chaos/verdict/input.h"
#include "proxy/base/array.h"

#define ROUND_NS (50 * NS_PER_MS)

static uint64_t round_ns(const struct sim_world *world)
{
    return world->setup->system ? SIM_CUSTOM_ROUND_NS : ROUND_NS;
}

static void record_span(struct sim_node *node, const char *role, bool is_same)
{
    struct sim_result *result = node->world->result;
    uint64_t now_ns = sim_now(node->world);
    if (is_same && result->role_spans[node->role_span].end_ns + round_ns(node->world) >= now_ns) {
        result->role_spans[node->role_span].end_ns = now_ns;
        return;
    }
    struct check_role_span span = {now_ns, now_ns, node->index,
                                   .leads =
                                       verdict_is_leader(&node->world->experiment->cluster, role)};
    snprintf(span.role, sizeof(span.role), "%s", role);
    node->role_span = result->role_span_count;
    ARRAY_APPEND(result->role_spans, result->role_span_count, span);
}

static void observe(struct sim_node *node)
{
    /* These are the role names that INFO uses. */
    static const char *const roles[] = {[SIM_FOLLOWER] = "follower",
                                        [SIM_PRE_CANDIDATE] = "candidate",
                                        [SIM_CANDIDATE] = "candidate",
                                        [SIM_LEADER] = "leader",
                                        [SIM_REPLICA] = "replica"};
    struct sim_world *world = node->world;
    struct sim_result *result = world->result;
    struct sim_view view = world->system->view(node->system, sim_now(world));
    bool is_same = node->reported_role && strcmp(node->reported_role, roles[view.role]) == 0 &&
                   node->reported_term == view.term;
    record_span(node, roles[view.role], is_same);
    if (is_same)
        return;
    node->reported_role = roles[view.role];
    node->reported_term = view.term;
    struct report_role_change now = {.at_ns = sim_now(world), .node = node->index};
    snprintf(now.role, sizeof(now.role), "%s", node->reported_role);
    if (view.role != SIM_REPLICA && (view.term || !world->setup->system)) {
        snprintf(now.term, sizeof(now.term), "%llu", (unsigned long long)view.term);
        snprintf(now.leader, sizeof(now.leader), "%s",
                 view.leader == SIM_NOBODY ? "none"
                                           : world->experiment->cluster.nodes[view.leader]);
    }
    ARRAY_APPEND(result->roles, result->role_count, now);
}

/* Sever sees only what the user's client can ask, and that a node awaits its restart. */
static void observe_custom(struct sim_node *node)
{
    static const char unavailable[] = "unavailable";
    const struct experiment_cluster *cluster = &node->world->experiment->cluster;
    if (node_set_has(cluster->unqueried, node->index))
        return;
    node->was_ready |= sim_custom_is_ready(node);
    if (node->restart.due_ns != SIM_NEVER) {
        record_span(node, unavailable, node->reported_role == unavailable);
        node->reported_role = unavailable;
    } else if (cluster->client.answers[EXPERIMENT_REQUEST_ROLE] && node->state == SIM_RUNNING &&
               sim_node_listens(node)) {
        observe(node);
        readiness_note(&node->readiness, sim_now(node->world), sim_custom_is_ready(node));
    } else {
        node->readiness.ready_since_ns = 0;
    }
}

static void on_round(void *object, uint64_t number)
{
    struct sim_world *world = object;
    (void)number;
    for (size_t i = 0; i < world->node_count; i++) {
        if (world->setup->system)
            observe_custom(&world->nodes[i]);
        else if (world->nodes[i].state == SIM_RUNNING && world->nodes[i].turns > 0)
            observe(&world->nodes[i]);
    }
    sim_events_add(&world->events, sim_now(world) + round_ns(world), on_round, world, 0);
}

void sim_observer_start(struct sim_world *world)
{
    on_round(world, 0);
}

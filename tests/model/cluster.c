#include "tests/model/cluster.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "tests/model/draw.h"

#define TICK_NS (20 * NS_PER_MS)
#define TICK_S 0.02
#define CERTAIN_PPB 1000000000U

double model_now(const struct model_cluster *cluster)
{
    return (double)sim_now(cluster->world) / 1e9;
}

static double load_time(const struct model_cluster *cluster)
{
    uint64_t start_ns = cluster->world->result->start_ns;
    return start_ns ? model_now(cluster) - (double)start_ns / 1e9 : -1;
}

double model_chance(struct model_cluster *cluster)
{
    return (double)random_below(random_next(&cluster->random), 1000000) / 1e6;
}

bool model_is_victim(const struct model_cluster *cluster, size_t node)
{
    unsigned victims = cluster->drawn->victims;
    return cluster->is_provoked &&
           (victims == THE_LEADER ? node == cluster->leader : victims >> node & 1);
}

struct moment model_moment(const struct model_cluster *cluster, size_t node)
{
    const struct model_case *drawn = cluster->drawn;
    const struct model_fault *guilty = &drawn->faults[drawn->guilty];
    const struct member *member = &cluster->members[node];
    double now_s = load_time(cluster);
    return (struct moment){.since_s = now_s - guilty->at_s - guilty->for_s,
                           .alone_s = member->alone_s,
                           .uptime_s = model_now(cluster) - member->started_s,
                           .deadline_s = drawn->deadline_s,
                           .timeout_s = drawn->load.timeout_s,
                           .left_s = drawn->duration_s - now_s,
                           .exits = member->exits,
                           .was_restarted = member->starts > 1,
                           .has_lost_peer = member->has_lost_peer,
                           .met_next_fault =
                               drawn->guilty + 1 < drawn->fault_count && now_s > guilty[1].at_s};
}

bool model_claims(const struct model_cluster *cluster, size_t node)
{
    const struct behaviour *behaviour = cluster->drawn->behaviour;
    if (cluster->members[node].leads || !behaviour->usurps || !model_is_victim(cluster, node))
        return cluster->members[node].leads;
    struct moment at = model_moment(cluster, node);
    return behaviour->usurps(&at);
}

bool model_is_detached(const struct model_cluster *cluster, size_t node)
{
    const struct behaviour *behaviour = cluster->drawn->behaviour;
    if (!cluster->drawn->system.has_replicas || node == cluster->leader)
        return false;
    if (!(cluster->members[node].group >> cluster->leader & 1))
        return true;
    if (!behaviour->detaches || !model_is_victim(cluster, node))
        return false;
    struct moment at = model_moment(cluster, node);
    return behaviour->detaches(&at);
}

/* ---- majorities ------------------------------------------------------------------------------ */

static bool is_blocked(const struct sim_world *world, size_t from, size_t to)
{
    const struct ruleset *rules = &world->network.ruleset;
    for (size_t i = 0; i < rules->fault_count; i++) {
        const struct ruleset_fault *fault = &rules->faults[i];
        if (fault->type == RULESET_LOSS && fault->loss.probability_ppb == CERTAIN_PPB &&
            strcmp(fault->link.from, world->experiment->cluster.nodes[from]) == 0 &&
            strcmp(fault->link.to, world->experiment->cluster.nodes[to]) == 0)
            return true;
    }
    return sim_link_at(&world->network, from, to)->cut;
}

static void find_groups(struct model_cluster *cluster)
{
    const struct sim_world *world = cluster->world;
    struct member *members = cluster->members;
    size_t voters = world->node_count - cluster->drawn->system.has_non_voter;
    for (size_t i = 0; i < voters; i++) {
        bool is_up = members[i].drained_s <= 0 && world->nodes[i].state == SIM_RUNNING &&
                     model_now(cluster) >= members[i].listens_s;
        unsigned group = is_up ? 1U << i : 0;
        for (size_t k = 0; is_up && k < i; k++)
            if (!is_blocked(world, i, k) && !is_blocked(world, k, i))
                group |= members[k].group;
        for (size_t k = 0; k <= i; k++)
            if (k == i || group >> k & 1)
                members[k].group = group;
    }
}

/* The survivor of a pair carries on alone. */
static bool has_majority(const struct model_cluster *cluster, size_t node)
{
    int voters = __builtin_popcount(case_voters(cluster->drawn));
    int reached = __builtin_popcount(cluster->members[node].group);
    return voters == 2 ? reached > 0 : 2 * reached > voters;
}

static void elect(struct model_cluster *cluster)
{
    const struct model_system *system = &cluster->drawn->system;
    size_t next = cluster->leader;
    for (size_t i = 0; i < system->nodes && !has_majority(cluster, next); i++)
        next = (next + 1) % system->nodes;
    cluster->leaderless_s = next == cluster->leader ? 0 : cluster->leaderless_s + TICK_S;
    if (cluster->leaderless_s < system->election_s)
        return;
    cluster->leader = next;
    cluster->leaderless_s = 0;
    cluster->term += system->reuses_terms ? 0 : 1 + system->extra_terms;
    cluster->facts.elections++;
}

static void hand_over(struct model_cluster *cluster)
{
    const struct model_system *system = &cluster->drawn->system;
    size_t next = (cluster->leader + 1) % system->nodes;
    if (system->handover_s <= 0 || !cluster->is_provoked || cluster->has_handed_over ||
        model_moment(cluster, next).since_s < system->handover_s || !has_majority(cluster, next))
        return;
    cluster->has_handed_over = true;
    cluster->leader = next;
    cluster->term++;
}

static void update_member(struct model_cluster *cluster, size_t node)
{
    struct member *member = &cluster->members[node];
    if (!model_is_detached(cluster, node))
        memcpy(cluster->copies[node], cluster->value, MODEL_VALUE_MAX);
    if (has_majority(cluster, node)) {
        member->alone_s = 0;
        member->has_joined = true;
        member->leads = node == cluster->leader;
        member->term = cluster->term;
        cluster->facts.usurped_s += !member->leads && model_claims(cluster, node) ? TICK_S : 0;
    } else if (member->group) {
        member->alone_s += TICK_S;
        member->leads &= member->alone_s < cluster->drawn->system.step_down_s;
    }
}

/* ---- following the simulation ---------------------------------------------------------------- */

/* The cluster looks for the fault itself, so a control run provokes nothing. */
static bool meets_guilty_fault(const struct model_cluster *cluster)
{
    const struct model_fault *guilty = &cluster->drawn->faults[cluster->drawn->guilty];
    const struct sim_world *world = cluster->world;
    double since_s = load_time(cluster) - guilty->at_s;
    if (since_s < 0 || (guilty->for_s > 0 && since_s > guilty->for_s))
        return false;
    if (guilty->kind >= RESTART)
        return model_now(cluster) - cluster->planned_s <= since_s + TICK_S;
    bool is_disturbed =
        world->network.ruleset.fault_count || world->network.ruleset.partition_count;
    for (size_t i = 0; i < world->node_count; i++)
        is_disturbed |= world->nodes[i].state != SIM_RUNNING;
    return is_disturbed;
}

static void on_tick(void *object, uint64_t number)
{
    struct model_cluster *cluster = object;
    struct sim_world *world = cluster->world;
    cluster->is_provoked = cluster->is_provoked || meets_guilty_fault(cluster);
    find_groups(cluster);
    elect(cluster);
    hand_over(cluster);
    for (size_t i = 0; i < world->node_count; i++)
        update_member(cluster, i);
    for (size_t i = 0;
         world->network.ruleset.partition_count && i < world->node_count * world->node_count; i++)
        cluster->facts.was_partitioned |= world->network.links[i].cut_packets > 0;
    sim_events_add(&world->events, sim_now(world) + TICK_NS, on_tick, cluster, number);
}

void model_watch_node(void *context, const struct sim_node *node)
{
    struct model_cluster *cluster = context;
    struct member *member = &cluster->members[node->index];
    if (!cluster->world)
        sim_events_add(&node->world->events, 0, on_tick, cluster, 0);
    cluster->world = node->world;
    cluster->facts.pauses += node->state == SIM_PAUSED && !member->is_paused;
    member->is_paused = node->state == SIM_PAUSED;
    for (size_t i = 0; node->state == SIM_DOWN && i < node->world->node_count; i++)
        cluster->members[i].has_lost_peer = true;
}

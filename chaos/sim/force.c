/* What is in force, and whether it shows. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/sim/timeline.h"

void sim_set_proof(struct sim_world *world, size_t index, enum nemesis_proof proof,
                   const char *evidence)
{
    struct nemesis_record *record = &world->result->records[index];
    if (proof == NEMESIS_PROVED && record->proof != proof)
        record->proved_ns = sim_now(world);
    record->proof = proof;
    free(record->evidence);
    record->evidence = memory_copy_text(evidence);
}

void sim_state_changed(struct sim_world *world)
{
    struct sim_timeline *timeline = world->timeline;
    struct periods_state *state = &timeline->state;
    if (timeline->finished)
        return;
    state->faults = 0;
    for (size_t i = 0; i < timeline->active_count; i++)
        state->faults += !timeline->actives[i].cuts;
    for (size_t i = 0; i < state->count * state->count; i++)
        state->cut[i] = world->network.links[i].cut;
    periods_change(&world->result->periods, sim_now(world), state);
    for (size_t i = 0; i < state->count; i++) {
        if (timeline->side[i] == CHECK_SIDE_MINORITY)
            timeline->minority_ns[i] = sim_now(world);
    }
    periods_state_sides(state, timeline->side);
    for (size_t i = 0; i < state->count; i++)
        state->quit[i] &= timeline->side[i] == CHECK_SIDE_MINORITY;
}

/* ---- proof ----------------------------------------------------------------------------------- */

/* Whether there is a sign, and what it is. */
static bool look_at_cuts(struct sim_world *world, struct sim_active *active, struct text *evidence)
{
    for (size_t i = 0; i < active->link_count; i++)
        active->links[i].now.dropped = world->network.links[active->at[i]].cut_packets;
    proof_describe_links(active->links, active->link_count, evidence);
    return proof_count_effective(active->links, active->link_count) > 0;
}

uint64_t sim_count_touched(struct sim_world *world, const struct sim_active *active)
{
    char name[RULESET_FAULT_NAME_MAX];
    uint64_t touched = 0;
    for (size_t i = 0; i < active->fault_count; i++)
        touched += sim_network_touched(&world->network, select_fault_name(active->name, i, name));
    return touched;
}

static bool look_at_fault(struct sim_world *world, const struct sim_active *active,
                          struct text *evidence)
{
    uint64_t touched = sim_count_touched(world, active) - active->touched;
    text_append(evidence, "affected %llu packet%s", (unsigned long long)touched,
                touched == 1 ? "" : "s");
    return touched > 0;
}

static void look_at(struct sim_world *world, struct sim_active *active, bool last)
{
    struct text evidence = {0};
    bool effective = active->cuts ? look_at_cuts(world, active, &evidence)
                                  : look_at_fault(world, active, &evidence);
    if (effective || last)
        sim_set_proof(world, active->record, effective ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                      text_get(&evidence));
    text_free(&evidence);
}

void sim_look_for_proof(struct sim_world *world)
{
    for (size_t i = 0; i < world->timeline->active_count; i++) {
        struct sim_active *active = &world->timeline->actives[i];
        if (world->result->records[active->record].proof == NEMESIS_PENDING)
            look_at(world, active, false);
    }
}

static bool matches(const struct sim_active *active, bool cuts, const char *name)
{
    return active->cuts == cuts && (!*name || strcmp(active->name, name) == 0);
}

void sim_look_last(struct sim_world *world, bool cuts, const char *name)
{
    for (size_t i = 0; i < world->timeline->active_count; i++) {
        if (matches(&world->timeline->actives[i], cuts, name))
            look_at(world, &world->timeline->actives[i], true);
    }
}

int sim_end_active(struct sim_world *world, bool cuts, const char *name, struct error *error)
{
    struct sim_timeline *timeline = world->timeline;
    struct ruleset before;
    size_t kept = 0;
    ruleset_copy(&before, &world->network.ruleset);
    for (size_t i = 0; i < timeline->active_count; i++) {
        struct sim_active *active = &timeline->actives[i];
        if (!matches(active, cuts, name)) {
            timeline->actives[kept++] = *active;
            continue;
        }
        char fault[RULESET_FAULT_NAME_MAX];
        if (cuts)
            ruleset_remove_partition(&world->network.ruleset, active->name);
        for (size_t k = 0; k < active->fault_count; k++)
            ruleset_remove_fault(&world->network.ruleset,
                                 select_fault_name(active->name, k, fault));
        free(active->links);
        free(active->at);
    }
    bool found = kept < timeline->active_count;
    timeline->active_count = kept;
    int code = sim_network_apply(&world->network, &before, error);
    if (code == 0)
        sim_state_changed(world);
    if (code == 0 && *name && !found)
        return error_set(error, -ENOENT, "there is no %s '%s'", cuts ? "partition" : "fault", name);
    return code;
}

/* ---- nodes that end by themselves ------------------------------------------------------------ */

#define EXIT_GRACE_NS NS_PER_S

/* As of a real run: to leave is one of the right things to do without a majority; it may take a
 * moment, and the heal may come first. */
static bool is_excused(const struct sim_world *world, size_t node, int status)
{
    const struct sim_timeline *timeline = world->timeline;
    uint64_t since_ns = timeline->minority_ns[node];
    bool without = timeline->side[node] == CHECK_SIDE_MINORITY ||
                   (since_ns && world->nodes[node].exited_ns <= since_ns + EXIT_GRACE_NS);
    return without && nemesis_excuses_status(&world->experiment->cluster, status);
}

static void note_exit(struct sim_world *world, struct sim_node *node)
{
    struct sim_timeline *timeline = world->timeline;
    struct sim_result *result = world->result;
    struct nemesis_exit found = {.at_ns = node->exited_ns,
                                 .node = node->index,
                                 .excused = is_excused(world, node->index, node->exit_status)};
    snprintf(found.what, sizeof(found.what), "ended by itself, exit status %d", node->exit_status);
    node->exited = false;
    if (timeline->state.restarting[node->index])
        sim_set_proof(world, timeline->restart_record[node->index], NEMESIS_UNPROVED, found.what);
    periods_state_exit(&timeline->state, node->index, timeline->side[node->index], found.excused);
    sim_state_changed(world);
    result->exits = memory_resize(result->exits, result->exit_count + 1, sizeof(*result->exits));
    result->exits[result->exit_count++] = found;
}

void sim_note_exits(struct sim_world *world)
{
    for (size_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].exited)
            note_exit(world, &world->nodes[i]);
    }
}

int sim_timeline_check_exits(struct sim_world *world, struct error *error)
{
    const struct sim_result *result = world->result;
    sim_note_exits(world);
    for (size_t i = 0; i < result->exit_count; i++) {
        const struct nemesis_exit *found = &result->exits[i];
        if (!found->excused)
            return error_set(error, -ECHILD, "no step of the timeline caused this: %s %s",
                             world->experiment->cluster.nodes[found->node], found->what);
    }
    return 0;
}

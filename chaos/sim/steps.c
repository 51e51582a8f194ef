/* One function per action of the timeline, as of a real run (chaos/player/steps.c). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/nemesis/clock_step.h"
#include "chaos/sim/timeline.h"
#include "proxy/base/units.h"

#define LEADER_PAUSE_NS (20 * NS_PER_MS)

struct scene { /* what selectors are resolved against */
    const struct experiment_step *step;
    size_t index;
    struct select_view view;
    bool usable[EXPERIMENT_NODES_MAX];
    struct random_stream stream;
    struct text became;
};

/* ---- who ------------------------------------------------------------------------------------- */

/* Of all that say they lead, the one in the highest term: an old leader that is cut off may not
 * know yet. */
static int find_leader(struct sim_world *world)
{
    const char *line = world->experiment->cluster.leader_line;
    unsigned long long best_term = 0;
    int best = SELECT_NO_LEADER;
    struct text told = {0};
    for (size_t i = 0; line && i < world->node_count; i++) {
        char term[24];
        text_clear(&told);
        if (!sim_node_report(&world->nodes[i], &told) ||
            !resp_info_has_line(text_get(&told), told.length, line))
            continue;
        resp_info_field(text_get(&told), told.length, "term", term, sizeof(term));
        unsigned long long number = strtoull(term, NULL, 10);
        if (best == SELECT_NO_LEADER || number > best_term) {
            best = (int)i;
            best_term = number;
        }
    }
    text_free(&told);
    return best;
}

static int await_leader(struct sim_world *world, int *leader, struct error *error)
{
    uint64_t within_ns = world->experiment->cluster.ready_within_ns;
    uint64_t deadline_ns = sim_now(world) + within_ns;
    char within[UNITS_TEXT_MAX];
    while ((*leader = find_leader(world)) == SELECT_NO_LEADER) {
        if (sim_now(world) >= deadline_ns)
            return error_set(error, -ENOENT, "no node became the leader within %s",
                             units_format_duration(within_ns, within));
        int code = sim_play(world, sim_now(world) + LEADER_PAUSE_NS, NULL, error);
        if (code < 0)
            return code;
    }
    return 0;
}

static int look_around(struct sim_world *world, struct scene *scene, struct error *error)
{
    int leader = SELECT_NO_LEADER;
    int code = 0;
    if (select_needs_leader(scene->step))
        code = await_leader(world, &leader, error);
    if (leader != SELECT_NO_LEADER && select_uses(scene->step, EXPERIMENT_NODE_LEADER))
        world->timeline->last.leader = leader;
    for (size_t i = 0; i < world->node_count; i++)
        scene->usable[i] = world->nodes[i].state == SIM_RUNNING;
    scene->view = (struct select_view){
        .nodes = (const char(*)[RULESET_NAME_MAX])world->experiment->cluster.nodes,
        .count = world->node_count,
        .usable = scene->usable,
        .leader = leader,
    };
    scene->stream = select_stream(world->setup->seed, scene->index);
    return code;
}

/* ---- what is in force ------------------------------------------------------------------------ */

static struct sim_active *add_active(struct sim_world *world, const struct scene *scene, bool cuts)
{
    struct sim_timeline *timeline = world->timeline;
    timeline->actives =
        memory_resize(timeline->actives, timeline->active_count + 1, sizeof(*timeline->actives));
    struct sim_active *active = &timeline->actives[timeline->active_count++];
    *active = (struct sim_active){.cuts = cuts, .record = scene->index};
    snprintf(active->name, sizeof(active->name), "%s", scene->step->name);
    world->result->records[scene->index].proof = NEMESIS_PENDING;
    return active;
}

/* From the first group to the second alone, where the step goes one way. */
static bool is_parted(const struct experiment_step *step, int from, int to)
{
    bool one_way = step->action != EXPERIMENT_ISOLATE && !step->both_ways;
    return from >= 0 && to >= 0 && (one_way ? from == 0 && to == 1 : from != to);
}

/* The links between groups, with what was lost on them before. */
static void note_links(struct sim_world *world, struct sim_active *active,
                       const struct experiment_step *step, const int *group_of)
{
    const struct sim_network *network = &world->network;
    size_t count = network->node_count * network->node_count;
    active->links = memory_allocate_zeroed(count, sizeof(*active->links));
    active->at = memory_allocate_zeroed(count, sizeof(*active->at));
    for (size_t i = 0; i < count; i++) {
        const struct sim_link *link = &network->links[i];
        if (!is_parted(step, group_of[link->from], group_of[link->to]))
            continue;
        active->links[active->link_count].before.dropped = link->cut_packets;
        active->at[active->link_count++] = i;
    }
}

static int set_partition(struct sim_world *world, struct scene *scene, const int *group_of,
                         struct error *error)
{
    struct ruleset before;
    struct ruleset_partition partition = {0};
    const struct experiment_step *step = scene->step;
    snprintf(partition.name, sizeof(partition.name), "%s", step->name);
    for (size_t from = 0; from < world->node_count; from++)
        for (size_t to = 0; to < world->node_count; to++)
            if (is_parted(step, group_of[from], group_of[to]))
                ruleset_partition_add_link(&partition, scene->view.nodes[from],
                                           scene->view.nodes[to]);
    ruleset_copy(&before, &world->network.ruleset);
    ruleset_add_partition(&world->network.ruleset, &partition);
    ruleset_partition_free(&partition);
    int code = sim_network_apply(&world->network, &before, error);
    if (code < 0)
        return code;
    note_links(world, add_active(world, scene, true), step, group_of);
    sim_state_changed(world);
    return 0;
}

static int part(struct sim_world *world, struct scene *scene, struct error *error)
{
    const struct experiment_step *step = scene->step;
    bool split = step->action == EXPERIMENT_SPLIT;
    int group_of[EXPERIMENT_NODES_MAX];
    int code = select_groups(step->groups, step->group_count, &scene->view, &scene->stream,
                             group_of, error);
    if (code < 0)
        return code;
    text_append(&scene->became, "%s ", split ? "split" : "cut");
    select_format_groups(&scene->view, group_of, step->groups, step->group_count,
                         !step->both_ways ? "->"
                         : split          ? " / "
                                          : "<->",
                         &scene->became);
    return set_partition(world, scene, group_of, error);
}

static int isolate(struct sim_world *world, struct scene *scene, struct error *error)
{
    size_t node = 0;
    int group_of[EXPERIMENT_NODES_MAX];
    int code = select_step_node(scene->step, &scene->view, &world->timeline->last, &scene->stream,
                                &node, error);
    if (code < 0)
        return code;
    for (size_t i = 0; i < world->node_count; i++)
        group_of[i] = i != node;
    text_append(&scene->became, "isolate %s", scene->view.nodes[node]);
    return set_partition(world, scene, group_of, error);
}

void sim_end_clock(struct sim_world *world, size_t node, const struct clock_rule *next)
{
    const char *why =
        clock_step_cut_short(&world->nodes[node].clock, next, (int64_t)sim_now(world));
    if (why)
        sim_set_proof(world, world->timeline->clock_record[node], NEMESIS_UNPROVED, why);
}

/* Back to true time, each of them: a step that shifted the leader's clock can't be undone by name.
 */
static void reset_clocks(struct sim_world *world)
{
    for (size_t i = 0; i < world->node_count; i++) {
        sim_end_clock(world, i, &(struct clock_rule){0});
        sim_node_set_clock(&world->nodes[i], &(struct clock_rule){0});
        world->timeline->state.shifted[i] = false;
    }
}

/* heal (partitions) and clear (faults), of one name or all; clear: all means the clocks too. */
static int end_active(struct sim_world *world, struct scene *scene, struct error *error)
{
    const char *name = scene->step->name;
    bool heals = scene->step->action == EXPERIMENT_HEAL;
    text_append(&scene->became, "%s %s", heals ? "heal" : "clear", *name ? name : "all");
    sim_look_last(world, heals, name);
    if (!heals && !*name)
        reset_clocks(world);
    return sim_end_active(world, heals, name, error);
}

/* ---- faults and clocks ----------------------------------------------------------------------- */

static int set_fault(struct sim_world *world, struct scene *scene, struct error *error)
{
    struct ruleset before;
    struct ruleset_fault fault = scene->step->fault;
    char link[RULESET_LINK_TEXT_MAX];
    int code = select_link(scene->step, &scene->view, &scene->stream, &fault.link, error);
    if (code < 0)
        return code;
    fault.both_ways = scene->step->both_ways;
    struct ruleset_link chosen = fault.link, links[EXPERIMENT_NODES_MAX];
    size_t count = select_expand_link(&world->experiment->cluster, &chosen, links);
    text_append(&scene->became, "%s on %s", ruleset_fault_type_name(fault.type),
                ruleset_format_link(&fault.link, fault.both_ways, link));
    ruleset_copy(&before, &world->network.ruleset);
    for (size_t i = 0; i < count; i++) {
        fault.link = links[i];
        select_fault_name(scene->step->name, i, fault.name);
        ruleset_add_fault(&world->network.ruleset, &fault);
    }
    code = sim_network_apply(&world->network, &before, error);
    if (code < 0)
        return code;
    struct sim_active *active = add_active(world, scene, false);
    active->link = chosen;
    active->fault_count = count;
    active->touched = sim_count_touched(world, active);
    sim_state_changed(world);
    return 0;
}

static int shift_clock(struct sim_world *world, struct scene *scene, struct error *error)
{
    const struct experiment_step *step = scene->step;
    struct periods_state *state = &world->timeline->state;
    size_t node = 0;
    int code = select_step_node(scene->step, &scene->view, &world->timeline->last, &scene->stream,
                                &node, error);
    if (code < 0)
        return code;
    clock_step_describe(scene->view.nodes[node], &step->clock, &scene->became);
    sim_end_clock(world, node, &step->clock);
    world->timeline->clock_record[node] = scene->index;
    sim_node_set_clock(&world->nodes[node], &step->clock);
    bool shifted = !clock_rule_is_true(&step->clock);
    bool changed = clock_step_moves(&step->clock) || state->shifted[node];
    state->shifted[node] = shifted;
    sim_state_changed(world);
    sim_set_proof(world, scene->index, changed ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                  changed
                      ? "the node's server uses the changed clock"
                      : "the step did not change the clock, which already showed the true time");
    return 0;
}

/* ---- processes ------------------------------------------------------------------------------- */

static int require(const struct scene *scene, const struct sim_node *node, bool allowed,
                   const char *what, struct error *error)
{
    static const char *const states[] = {"down", "running", "paused"};
    return allowed ? 0
                   : error_set(error, -EINVAL, "%s is %s, so it can't be %s",
                               scene->view.nodes[node->index], states[node->state], what);
}

static int kill_node(struct sim_world *world, struct scene *scene, size_t node, struct error *error)
{
    struct sim_node *hit = &world->nodes[node];
    int code = require(scene, hit, hit->state != SIM_DOWN, "killed", error);
    if (code == 0)
        sim_node_kill(hit);
    return code;
}

static int pause_node(struct sim_world *world, struct scene *scene, size_t node,
                      struct error *error)
{
    struct sim_node *hit = &world->nodes[node];
    int code = require(scene, hit, hit->state == SIM_RUNNING, "paused", error);
    if (code == 0)
        sim_node_pause(hit);
    return code;
}

static int resume_node(struct sim_world *world, struct scene *scene, size_t node,
                       struct error *error)
{
    struct sim_node *hit = &world->nodes[node];
    int code = require(scene, hit, hit->state == SIM_PAUSED, "resumed", error);
    if (code == 0)
        sim_node_resume(hit);
    return code;
}

static int restart_node(struct sim_world *world, struct scene *scene, size_t node,
                        struct error *error)
{
    (void)scene;
    sim_node_kill(&world->nodes[node]);
    return sim_node_start(&world->nodes[node], error);
}

static const struct {
    const char *verb, *evidence; /* NULL: it shows later */
    int (*play)(struct sim_world *world, struct scene *scene, size_t node, struct error *error);
} hits[] = {
    [EXPERIMENT_KILL] = {"kill", "killed by signal 9 (Killed)", kill_node},
    [EXPERIMENT_PAUSE] = {"pause", "the simulated node is paused", pause_node},
    [EXPERIMENT_RESUME] = {"resume", "the node is running again", resume_node},
    [EXPERIMENT_RESTART] = {"restart", NULL, restart_node},
};

static int hit_process(struct sim_world *world, struct scene *scene, struct error *error)
{
    struct sim_timeline *timeline = world->timeline;
    enum experiment_action action = scene->step->action;
    size_t node = 0;
    sim_note_exits(world); /* who is dead already is not killed by us */
    int code = select_step_node(scene->step, &scene->view, &world->timeline->last, &scene->stream,
                                &node, error);
    if (code < 0)
        return code;
    bool restart = action == EXPERIMENT_RESTART;
    if ((action == EXPERIMENT_KILL || restart) && timeline->state.restarting[node])
        sim_set_proof(world, timeline->restart_record[node], NEMESIS_UNPROVED,
                      "the node was stopped again before it responded");
    text_append(&scene->became, "%s %s", hits[action].verb, scene->view.nodes[node]);
    code = hits[action].play(world, scene, node, error);
    if (code < 0)
        return code;
    timeline->state.alive[node] = action == EXPERIMENT_RESUME;
    timeline->state.restarting[node] = restart;
    timeline->state.exit[node] = CHECK_EXIT_NONE;
    sim_state_changed(world);
    timeline->restart_record[node] = restart ? scene->index : timeline->restart_record[node];
    if (restart)
        world->result->records[scene->index].proof = NEMESIS_PENDING;
    else
        sim_set_proof(world, scene->index, NEMESIS_PROVED, hits[action].evidence);
    return 0;
}

int sim_step_play(struct sim_world *world, size_t index, struct error *error)
{
    static int (*const actions[])(struct sim_world * world, struct scene * scene,
                                  struct error * error) = {
        [EXPERIMENT_SPLIT] = part,         [EXPERIMENT_ISOLATE] = isolate,
        [EXPERIMENT_CUT] = part,           [EXPERIMENT_HEAL] = end_active,
        [EXPERIMENT_CLEAR] = end_active,   [EXPERIMENT_FAULT] = set_fault,
        [EXPERIMENT_CLOCK] = shift_clock,  [EXPERIMENT_KILL] = hit_process,
        [EXPERIMENT_PAUSE] = hit_process,  [EXPERIMENT_RESUME] = hit_process,
        [EXPERIMENT_RESTART] = hit_process};
    struct nemesis_record *record = &world->result->records[index];
    struct scene scene = {.step = &world->experiment->steps[index], .index = index};
    record->began_ns = sim_now(world);
    int code = look_around(world, &scene, error);
    sim_note_exits(world); /* before this step changes the sides */
    if (code == 0)
        code = actions[scene.step->action](world, &scene, error);
    record->became =
        memory_copy_text(scene.became.length ? text_get(&scene.became) : scene.step->text);
    record->done_ns = sim_now(world);
    text_free(&scene.became);
    return code;
}

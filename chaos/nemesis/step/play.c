/* Selects the nodes of a step and passes it to its player. schedule.c decides when. */
#include "chaos/nemesis/step/play.h"

#include <assert.h>
#include <errno.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/link.h"
#include "chaos/nemesis/roles.h"
#include "chaos/nemesis/triggers.h"
#include "chaos/nemesis/writes.h"

#define ADDRESS(NAME, name) &step_player_##name

const struct step_player *nemesis_player_of(enum experiment_action action)
{
    static const struct step_player *const players[] = {STEP_TYPE_LIST(ADDRESS)};
    return players[action];
}

/* Returns when the node last lacked a majority or got a signal, or 0 if that has never happened. */
static uint64_t find_disturbed_ns(const struct nemesis *nemesis, size_t index)
{
    const struct nemesis_node *node = &nemesis->nodes[index];
    if (node_set_has(nemesis->minority, index))
        return UINT64_MAX;
    return node->minority_ns > node->signalled_ns ? node->minority_ns : node->signalled_ns;
}

/* An old leader that was cut off, paused or restarted may not know yet that it has been replaced.
 * Without terms, its successor is the claimant that has been left alone for longer. A cluster that
 * had several leaders before the faults, such as a sharded one, has no such order among them. */
static int choose_leader(const struct nemesis *nemesis, node_set among, node_set preferred)
{
    const struct cluster_operations *cluster = nemesis->cluster;
    uint64_t best_term = 0, best_disturbed_ns = 0;
    int best = SELECT_NO_LEADER;
    for (size_t i = 0; cluster->leads && i < nemesis->state.count; i++) {
        uint64_t term = 0, disturbed_ns = find_disturbed_ns(nemesis, i);
        if (!node_set_has(among, i) || cluster->state(nemesis->context, i) != CLUSTER_RUNNING ||
            !cluster->leads(nemesis->context, i, &term))
            continue;
        bool wins_tie = nemesis->setup.has_single_leader &&
                        (node_set_has(preferred, i) || disturbed_ns < best_disturbed_ns);
        if (best == SELECT_NO_LEADER || term > best_term || (term == best_term && wins_tie)) {
            best = (int)i;
            best_term = term;
            best_disturbed_ns = node_set_has(preferred, i) ? 0 : disturbed_ns;
        }
    }
    return best;
}

int nemesis_find_leader(const struct nemesis *nemesis)
{
    return choose_leader(nemesis, node_set_all(nemesis->state.count), 0);
}

int nemesis_find_leader_among(const struct nemesis *nemesis, node_set among)
{
    return choose_leader(nemesis, among, 0);
}

int nemesis_find_leader_preferring(const struct nemesis *nemesis, size_t node)
{
    return choose_leader(nemesis, node_set_all(nemesis->state.count), node_set_of(node));
}

/* Describes the step by its selected nodes, as in "kill n1,n2" or "split n1 / n2,n3". */
static void describe(struct play *play)
{
    const struct experiment_step *step = play->step;
    const struct step_player *player = nemesis_player_of(step->action);
    if (player->introduce)
        player->introduce(step, &play->description);
    else
        text_append(&play->description, "%s ", step_action_name(step->action));
    selection_describe(step, &play->selection, play->view.nodes, &play->description);
    if (step_ends_by_name(step->action))
        text_append(&play->description, "%s", step->name[0] ? step->name : "all");
    if (step_has_link_fault(step->action))
        step_link_append_amount(step, &play->description);
    disk_fault_format(&step->disk, &play->description);
}

[[nodiscard]]
static int dispatch(struct play *play, struct error *error)
{
    const struct step_player *player = nemesis_player_of(play->step->action);
    if (player->is_supported && !player->is_supported(play->nemesis))
        return error_set(error, -EOPNOTSUPP, "this cluster does not support the step");
    return player->play(play, error);
}

[[nodiscard]]
static int select_now(const struct nemesis *nemesis, const struct nemesis_record *record,
                      int leader, struct select_memory *memory, struct play *play,
                      struct error *error)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    struct random_stream stream = select_stream(nemesis->setup.seed, record->number);
    play->view = (struct select_view){
        (const char (*)[RULESET_NAME_MAX])cluster->nodes, cluster->node_count, .leader = leader,
        .non_voters = cluster->non_voters, .unqueried = cluster->unqueried};
    for (size_t i = 0; i < cluster->node_count; i++) {
        enum cluster_node_state state = nemesis->cluster->state(nemesis->context, i);
        play->view.running |= state == CLUSTER_RUNNING ? node_set_of(i) : 0;
        play->view.paused |= state == CLUSTER_PAUSED ? node_set_of(i) : 0;
        node_set_put(&play->view.reserved, i, external_find_conflict(nemesis, record, i) != NULL);
    }
    if (nemesis->membership)
        play->view.outsiders = ~nemesis->membership->committed.voters;
    if (step_has_trigger(record->step))
        memory->meant[EXPERIMENT_NODE_WRITER] =
            record->match.seen_ns ? node_set_of(record->match.writer) : 0;
    struct select_view view = play->view;
    if (record->step->leader[0])
        view.nodes = (const char (*)[RULESET_NAME_MAX])nemesis->recorded_names;
    return select_step(record->step, &view, memory, &stream, &play->selection, error);
}

static struct select_memory recall(const struct nemesis *nemesis,
                                   const struct nemesis_record *record)
{
    return record->is_external ? nemesis->external_memory : nemesis->memory;
}

static bool acts_on_nodes(const struct experiment_step *step)
{
    return step->group_count == 1 && !step_is_partition(step->action);
}

int nemesis_select(const struct nemesis *nemesis, const struct nemesis_record *record, int leader,
                   node_set *nodes, struct error *error)
{
    struct select_memory memory = recall(nemesis, record);
    struct play play = {0};
    int code = select_now(nemesis, record, leader, &memory, &play, error);
    *nodes = code == 0 && acts_on_nodes(record->step) ? play.selection.groups[0] : 0;
    return code;
}

node_set nemesis_preview(const struct nemesis *nemesis, const struct nemesis_record *record,
                         int leader)
{
    node_set nodes = 0;
    if (acts_on_nodes(record->step))
        (void)nemesis_select(nemesis, record, leader, &nodes, NULL);
    return nodes;
}

bool nemesis_accepts(const struct nemesis *nemesis, const struct experiment_step *step, size_t node)
{
    const struct step_type *type = step_type_of(step->action);
    return type->family != STEP_PROCESS ||
           type->signal.accepts & 1U << nemesis->cluster->state(nemesis->context, node);
}

/* The named copy of a step keeps the seed that the run has chosen for it, so that a replay tears or
 * damages the same bytes, whichever other steps it has. */
static void name_step(struct play *play)
{
    assert(!play->record->named);
    struct experiment_step *named =
        selection_name_step(play->step, &play->selection, play->view.nodes);
    struct random_stream stream = select_stream(~play->nemesis->setup.seed, play->record->number);
    if (!named->disk.seed &&
        (named->disk.torn || named->disk.probability_ppb || disk_fault_damages(named->disk.kind)))
        named->disk.seed = 1 + random_below(random_next(&stream), 999999);
    nemesis_draw_aim(play, &stream, &named->disk.aim);
    named->text = play->step->text ? memory_copy_text(play->step->text) : NULL;
    play->record->named = named;
}

/* Returns the nodes that the step stops or cuts off. Of two sides, that is the smaller one. */
static node_set find_affected(const struct play *play)
{
    const node_set *groups = play->selection.groups;
    if (!step_is_partition(play->step->action))
        return step_stops_nodes(play->step->action) ? play->record->nodes : 0;
    if (play->step->group_count != 2)
        return play->record->nodes;
    size_t first = node_set_count(groups[0]), second = node_set_count(groups[1]);
    return first == second ? 0 : groups[first > second];
}

int nemesis_act(struct nemesis *nemesis, size_t record, int leader, struct error *error)
{
    struct play play = {.nemesis = nemesis,
                        .index = record,
                        .record = &nemesis->records[record],
                        .step = nemesis->records[record].step};
    struct select_memory memory = recall(nemesis, play.record);
    /* Record earlier exits first, so they are not attributed to this step. */
    nemesis_note_exits(nemesis);
    int code = select_now(nemesis, play.record, leader, &memory, &play, error);
    if (code < 0)
        return code;
    if (!play.record->owned_step)
        nemesis->memory = memory;
    else if (play.record->is_external && !play.record->is_automatic && !nemesis->adopted_ns)
        nemesis->external_memory = memory;
    play.record->played_ns = nemesis_now(nemesis);
    play.record->halted_ns = nemesis->periods.halted_ns;
    play.record->is_in_startup = nemesis->is_starting;
    if (leader != SELECT_NO_LEADER)
        play.record->leader = node_set_of((size_t)leader);
    roles_note_writer(nemesis, play.record);
    name_step(&play);
    triggers_keep_writer(nemesis, play.record, &play.selection,
                         memory.meant[EXPERIMENT_NODE_WRITER]);
    if (play.step->group_count == 1 && !play.step->shape)
        play.record->nodes = play.selection.groups[0];
    if (play.step->awaited_writes)
        writes_expect(nemesis, record, find_affected(&play));
    else if (play.step->limit_ns && !play.step->awaits_service)
        takeover_expect(nemesis, play.record, leader);
    describe(&play);
    code = dispatch(&play, error);
    triggers_describe(nemesis, play.record, &play.description);
    play.record->description = play.description.data;
    if (code == 0 && nemesis->setup.events.on_play)
        nemesis->setup.events.on_play(nemesis->setup.events.context, play.record);
    return code;
}

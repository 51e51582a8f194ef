/* Plays the steps split, isolate, cut and heal. */
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/step/play.h"

bool nemesis_has_network(const struct nemesis *nemesis)
{
    return nemesis->cluster->change_network != NULL;
}

/* Returns the nodes that clients on the majority side lose. In a split, they are beside the node
 * that keeps the most links, and beside the last one if several keep as many. */
static node_set find_unreachable(const struct play *play, const struct ruleset_partition *partition)
{
    const struct experiment_cluster *cluster = &play->nemesis->setup.experiment->cluster;
    node_set lost[EXPERIMENT_NODES_MAX] = {0};
    node_set voters = ~cluster->non_voters;
    size_t best = node_set_first(voters);
    if (play->step->action == EXPERIMENT_ISOLATE)
        return play->selection.groups[0];
    for (size_t i = 0; i < partition->link_count; i++) {
        size_t from = nemesis_find_node(cluster, partition->ends[partition->links[i].from]);
        size_t to = nemesis_find_node(cluster, partition->ends[partition->links[i].to]);
        lost[from] |= node_set_of(to);
        lost[to] |= node_set_of(from);
    }
    for (size_t node = 0; node < cluster->node_count; node++)
        if (node_set_has(voters, node) &&
            node_set_count(lost[node] & voters) <= node_set_count(lost[best] & voters))
            best = node;
    return lost[best];
}

/* Unless the file has chosen their side, probes reach their own nodes if a split leaves no majority
 * to be with, or if they have to observe the minority. */
static bool spares_probes(const struct play *play, node_set unreachable)
{
    const struct experiment *experiment = play->nemesis->setup.experiment;
    const struct periods_state *state = &play->nemesis->state;
    bool spares =
        play->step->action == EXPERIMENT_SPLIT &&
        check_side_of_group(~unreachable, state->membership, state->count) != CHECK_SIDE_MAJORITY;
    for (size_t i = 0; state->count > 1 && i < experiment->expectation_count; i++)
        spares |= experiment->expectations[i].of_probes &&
                  expectation_is_about_minority(&experiment->expectations[i]);
    return spares && experiment->probe_count && !experiment->workload.has_stated_side &&
           !workload_type_of(experiment->workload.kind)->runs_command;
}

/* A split or an isolation affects the clients as the workload's `side` says, and a cut does not. */
[[nodiscard]]
static int add_partition(struct play *play, struct error *error)
{
    struct cluster_rule *rule = nemesis_stage_rule(play->nemesis, play->index);
    (void)error;
    enum experiment_client_side side =
        step_type_of(play->step->action)->clients == STEP_CLIENTS_UNAFFECTED
            ? EXPERIMENT_WITH_ALL
            : play->nemesis->setup.experiment->workload.side;
    rule->cuts_clients = side == EXPERIMENT_WITH_NODE;
    selection_add_cuts(play->step, &play->selection, &play->view, &rule->partition);
    if (side == EXPERIMENT_WITH_MAJORITY)
        rule->unreachable = find_unreachable(play, &rule->partition);
    if (rule->unreachable && spares_probes(play, rule->unreachable))
        rule->unreachable = 0;
    return 0;
}

[[nodiscard]]
static int heal(struct play *play, struct error *error)
{
    return nemesis_stage_end(play->nemesis, play->record, true, play->step->name, error);
}

const struct step_player step_player_split = {.is_supported = nemesis_has_network,
                                              .play = add_partition};
const struct step_player step_player_isolate = {.is_supported = nemesis_has_network,
                                                .play = add_partition};
const struct step_player step_player_cut = {.is_supported = nemesis_has_network,
                                            .play = add_partition};
const struct step_player step_player_heal = {.play = heal};

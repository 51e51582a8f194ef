#include "chaos/nemesis/roles.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/internal.h"
#include "chaos/nemesis/writes.h"
#include "proxy/base/monotonic.h"

/* The active faults may rule out an election, so a step waits no longer than this for one. */
#define ELECTION_NS (3 * NS_PER_S)

/* ---- recording ------------------------------------------------------------------------------- */

static bool draws_compound(const struct experiment *experiment)
{
    return experiment->nemesis.kinds >> NEMESIS_COMPOUND & 1;
}

void roles_note_writer(const struct nemesis *nemesis, struct nemesis_record *record)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    if (experiment->cluster.leader_line || !draws_compound(experiment))
        return;
    int leader = writes_find_leader(nemesis);
    if (leader != SELECT_NO_LEADER && !record->step->leader[0] && !step_ends_fault(record->step))
        record->leader = node_set_of((size_t)leader);
}

/* A node that is down reports nothing, so its last role would seem to go on. */
static bool was_stopped(const struct observations *observed,
                        const struct report_role_change *change, uint64_t until_ns)
{
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (nemesis_acted_ns(record) > change->at_ns && nemesis_acted_ns(record) < until_ns &&
            node_set_has(record->nodes, change->node) &&
            step_can_end(EXPERIMENT_RESTART, record->step->action))
            return true;
    }
    return false;
}

/* Returns the node that last claimed to lead in the highest term, or the empty set. */
static node_set find_observed_leader(const struct experiment_cluster *cluster,
                                     const struct observations *observed, uint64_t at_ns)
{
    node_set seen = 0, leader = 0;
    uint64_t highest = 0;
    for (size_t i = observed->role_count; i-- > 0;) {
        const struct report_role_change *change = &observed->roles[i];
        if (change->at_ns > at_ns || node_set_has(seen, change->node))
            continue;
        uint64_t term = strtoull(change->term, NULL, 10);
        seen |= node_set_of(change->node);
        if (experiment_is_leader_role(cluster, change->role) && (!leader || term > highest) &&
            !was_stopped(observed, change, at_ns)) {
            leader = node_set_of(change->node);
            highest = term;
        }
    }
    return leader;
}

/* Returns whether the user has chosen the step's nodes by their names. */
static bool means_its_names(const struct nemesis_record *record)
{
    return !record->owned_step && !record->step->leader[0] &&
           step_uses(record->step, EXPERIMENT_NODE_NAMED);
}

/* Other names could hit a node that the user has spared, or has stopped by name. */
static bool may_trade_names(const struct observations *observed, const struct experiment *replay)
{
    bool has_chosen = fault_policy_of(replay)->seed_draws_faults;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (means_its_names(record) && step_lasts(record->step))
            return false;
        has_chosen |= record->is_external && !record->is_not_replayed; /* It has seen who led. */
    }
    if (replay->nemesis.never_paused & ~replay->cluster.unqueried)
        return false;
    if (!replay->cluster.leader_line)
        return draws_compound(replay);
    return has_chosen && replay->cluster.node_count > 1 && !replay->nemesis.spared;
}

/* A step that must follow a log line or another step at once has no time to ask who leads. */
static void record_leader(const struct observations *observed, const struct nemesis_record *record,
                          const struct experiment *replay, struct experiment_step *step)
{
    bool is_drawn = record->owned_step && !step->awaited_writes;
    node_set leader = is_drawn && step->limit_ns ? record->nodes : record->leader;
    if (!leader && is_drawn && replay->cluster.leader_line && !record->is_in_startup &&
        !step_ends_fault(step) && !step_has_trigger(step) &&
        (step == replay->steps || step[-1].at_ns < step->at_ns))
        leader = find_observed_leader(&replay->cluster, observed, record->played_ns);
    snprintf(step->leader, sizeof(step->leader), "%s",
             leader ? replay->cluster.nodes[node_set_first(leader)] : STEP_NO_LEADER);
}

static struct experiment_step *find_copy(const struct experiment *replay,
                                         const struct experiment_step *named)
{
    for (size_t i = 0; named && i < replay->step_count; i++)
        if (named->group_count
                ? replay->steps[i].groups == named->groups
                : named->command.count && replay->steps[i].command.items == named->command.items)
            return &replay->steps[i];
    return NULL;
}

void roles_record(const struct observations *observed, struct experiment *replay)
{
    bool trades = may_trade_names(observed, replay), has_roles = false;
    for (size_t i = 0; i < observed->record_count; i++)
        has_roles |= observed->records[i].leader != 0;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        struct experiment_step *step = find_copy(replay, record->named);
        if (!step)
            continue;
        step->command = record->step->command;
        if (trades && step->group_count && !means_its_names(record) && !step->when.node[0]) {
            record_leader(observed, record, replay, step);
        } else if (has_roles && !record->owned_step &&
                   (!replay->nemesis.is_random || step_changes_network(step->action))) {
            step->groups = record->step->groups;
            memcpy(step->when.node, record->step->when.node, sizeof(step->when.node));
            memcpy(step->leader, record->step->leader, sizeof(step->leader));
        }
    }
}

/* ---- replaying ------------------------------------------------------------------------------- */

static bool has_lasting_skew(const struct nemesis *nemesis, size_t node)
{
    return node_set_has(nemesis->state.shifted, node) &&
           !nemesis->records[nemesis->nodes[node].clock_record].step->for_ns;
}

/* The later steps must find their nodes in the recorded state, and must not harm more of them. */
static bool are_interchangeable(const struct nemesis *nemesis, size_t a, size_t b)
{
    const struct nemesis_node *x = &nemesis->nodes[a], *y = &nemesis->nodes[b];
    return nemesis->side[a] == nemesis->side[b] && x->disk == y->disk &&
           x->is_damaged == y->is_damaged && !x->unconfirmed && !y->unconfirmed &&
           nemesis->state.membership[a] == nemesis->state.membership[b] &&
           has_lasting_skew(nemesis, a) == has_lasting_skew(nemesis, b) &&
           !(nemesis->state.incomplete & (node_set_of(a) | node_set_of(b)));
}

bool roles_follow(struct nemesis *nemesis, struct nemesis_record *record)
{
    size_t node = 0;
    if (!record->step->leader[0])
        return true;
    while (node < nemesis->state.count &&
           strcmp(nemesis->recorded_names[node], record->step->leader) != 0)
        node++;
    if (node == nemesis->state.count ||
        nemesis->cluster->state(nemesis->context, node) != CLUSTER_RUNNING)
        return true;
    bool has_roles = nemesis->setup.experiment->cluster.leader_line;
    int leader =
        has_roles ? nemesis_find_leader_preferring(nemesis, node) : writes_find_leader(nemesis);
    bool may_wait =
        has_roles && !writes_find_adjoining(nemesis->records, (size_t)(record - nemesis->records));
    if (leader == SELECT_NO_LEADER)
        return !may_wait || nemesis_now(nemesis) >= record->began_ns + ELECTION_NS;
    record->leader = node_set_of((size_t)leader);
    if (are_interchangeable(nemesis, node, (size_t)leader)) {
        memmove(nemesis->recorded_names[node], nemesis->recorded_names[leader], RULESET_NAME_MAX);
        memcpy(nemesis->recorded_names[leader], record->step->leader, RULESET_NAME_MAX);
    }
    return true;
}

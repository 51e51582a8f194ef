/* Plans the rows that interrupt work halfway (chaos/nemesis/halfway.h), and writes their steps.
 *
 * 1. A *caller* is a group that calls other groups, which are its *dependencies*. One of its nodes
 *    crashes, and is frozen once for each dependency.
 * 2. Each dependency loses its replies. If a check is asked for by an option of its own, so
 *    does a server that only the clients call.
 * 3. *Peers* are a group that calls itself. Their leader, or else up to three of them in turn, lose
 *    their replies, are frozen and are unplugged. All nodes also crash and lose power together.
 * 4. A claim of consensus adds heavy loss.
 * 5. No row stops a spared node, but such a node still loses its replies.
 * 6. If the time is short, the schedules are preferred in their order, and first turns to others.
 *
 * The first cluster's steps are written before the rehearsal has shown all calls. The partners of a
 * victim are therefore all nodes that are not known to be the wrong ones. */
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/map.h"
#include "chaos/experiment/times.h"
#include "chaos/try/plan/internal.h"
#include "proxy/base/json_text.h"
#include "proxy/base/minmax.h"
#include "proxy/base/units.h"

#define RECOVERY_NS (2 * NS_PER_S)
enum {
    FIRST_RANK = 1 + 2 * PLAN_TURNS_MAX, /* The pauses and kills of each group come first. */
    FIRST_SERIES = 1 + 2 * EXPERIMENT_NODES_MAX
};

/* ---- the map --------------------------------------------------------------------------------- */

static node_set find_callees(const struct cluster_facts *facts, node_set nodes)
{
    return map_find_callees(facts->nodes, facts->node_count, nodes);
}

static node_set find_callers(const struct cluster_facts *facts, node_set group)
{
    node_set callers = 0;
    for (size_t i = 0; i < facts->node_count; i++)
        node_set_put(&callers, i, (facts->nodes[i].calls & group) != 0);
    return callers & ~group;
}

static bool are_peers(const struct cluster_facts *facts, node_set group)
{
    return node_set_count(group) > 1 && find_callees(facts, group) & group;
}

/* If the workload has no lease, or one that cannot be read, this returns 0. */
static uint64_t find_lease_ns(const struct cluster_facts *facts)
{
    uint64_t lease_ns = 0;
    const char *lease = json_text(facts_find_key(facts, "workload", "lease"));
    return units_parse_duration(lease, &lease_ns, NULL) == 0 ? lease_ns : 0;
}

/* After a lease has expired, another owner needs some time to get the lock. */
static uint64_t choose_pause_ns(const struct plan_input *input)
{
    if (input->for_ns && input->only_count)
        return input->for_ns;
    return max_uint64(TIMES_OUTAGE_NS, find_lease_ns(input->facts) + TIMES_EFFECT_NS);
}

/* ---- the rows -------------------------------------------------------------------------------- */

struct planning {
    const struct plan_input *input;
    const struct cluster_facts *facts;
    struct plan *plan;
    enum try_fault fault;
    const struct row_type *type;
};

node_set plan_find_victims(const struct cluster_facts *facts, enum try_fault fault)
{
    bool needs_no_stop = plan_row_types[fault].targets == TARGETS_CALLEES;
    return needs_no_stop ? node_set_all(facts->node_count) : plan_find_exposed(facts, fault);
}

static size_t count_playable(const struct plan *plan)
{
    size_t count = 0;
    for (size_t i = 0; i < plan->row_count; i++)
        count += plan_find_halfway(plan->rows[i].fault) && !plan->rows[i].reason.length;
    return count;
}

static void leave_out(struct plan_row *row, const char *reason)
{
    row->is_left_out = true;
    text_append(&row->reason, "%s; --only '", reason);
    plan_append_name(row->fault, text_get(&row->target), &row->reason);
    text_append(&row->reason, "' plays this row");
}

static struct plan_row *add_row(struct planning *self, const char *target, node_set victims,
                                unsigned turn)
{
    struct plan_row *row = plan_insert(
        self->plan, self->plan->row_count, self->fault, target,
        plan_find_obstacle(self->facts, victims & ~plan_find_spared(self->facts), self->fault));
    row->is_added = true;
    row->rank = FIRST_RANK + turn * TRY_FAULTS + self->fault;
    if (row->reason.length)
        return row;
    if (self->type->harm == HARM_PAUSE && !self->input->only_count &&
        choose_pause_ns(self->input) > TIMES_BUDGET_NS)
        leave_out(row, "a pause that outlasts the lease would take over two minutes");
    else if (count_playable(self->plan) > PLAN_HALFWAY_ROWS_MAX)
        leave_out(row, "the table has too many rows of this kind");
    return row;
}

/* `suffix` follows the victim in the target. */
static void add_turns(struct planning *self, node_set group, const char *suffix, unsigned most)
{
    const struct cluster_facts *facts = self->facts;
    enum try_fault fault = self->fault;
    node_set left =
        (group & plan_find_exposed(facts, fault)) ?: group & plan_find_victims(facts, fault);
    bool hits_leader = most > 1 && left == group && plan_find_leading(facts) == group;
    struct text target = {0};
    for (unsigned turn = 0; left && turn < most; turn++) {
        size_t node = plan_choose_next(facts, left);
        node_set victims = hits_leader ? group : node_set_of(node);
        text_clear(&target);
        text_append(&target, "%s%s", hits_leader ? "leader" : facts->nodes[node].name, suffix);
        struct plan_row *row = add_row(self, text_get(&target), victims, turn);
        if (most > 1 && !hits_leader)
            row->series = FIRST_SERIES + (unsigned)node_set_first(group) * TRY_FAULTS + fault;
        left &= ~victims;
    }
    text_free(&target);
}

static void add_freezes(struct planning *self, node_set group, node_set dependencies)
{
    struct text suffix = {0};
    while (dependencies) {
        node_set awaited = plan_find_group(self->facts, node_set_first(dependencies));
        text_clear(&suffix);
        text_append(&suffix, PLAN_AWAITING);
        plan_append_nodes(self->facts, awaited, &suffix);
        add_turns(self, group, text_get(&suffix), 1);
        dependencies &= ~awaited;
    }
    text_free(&suffix);
}

/* Some calls show only under load, but --only must find its rows before that. */
static node_set find_dependencies(const struct planning *self, node_set group)
{
    node_set all = node_set_all(self->facts->node_count);
    bool guesses = self->input->only_count && !find_callees(self->facts, all) &&
                   group & plan_find_requested(self->facts);
    return (guesses ? all : find_callees(self->facts, group)) & ~group;
}

static bool has_peers(const struct planning *self, node_set group)
{
    bool guesses = self->input->only_count && node_set_count(group) > 1 &&
                   plan_hits_store(self->facts, self->facts->nodes[node_set_first(group)].name);
    return guesses || are_peers(self->facts, group);
}

static bool is_dependency(const struct planning *self, node_set group)
{
    for (size_t i = 0; i < self->facts->node_count; i++)
        if (find_dependencies(self, plan_find_group(self->facts, i)) & group)
            return true;
    return plan_is_thorough(self->facts) && group & plan_find_requested(self->facts);
}

static void add_for_group(struct planning *self, node_set group)
{
    bool is_peers = has_peers(self, group);
    node_set dependencies = find_dependencies(self, group);
    enum row_targets targets = self->type->targets;
    if (targets == TARGETS_CALLERS && dependencies)
        add_turns(self, group, "", is_peers ? PLAN_TURNS_MAX : 1);
    if (targets == TARGETS_CALLEES && (is_peers || is_dependency(self, group)))
        add_turns(self, group, "", is_peers ? PLAN_TURNS_MAX : 1);
    if (targets == TARGETS_AWAITING && is_peers)
        add_turns(self, group, PLAN_AWAITING PLAN_PEERS, PLAN_TURNS_MAX);
    if (targets == TARGETS_AWAITING)
        add_freezes(self, group, dependencies);
    if (targets == TARGETS_PEERS && is_peers)
        add_turns(self, group, "", PLAN_TURNS_MAX);
}

/* A caller with files of its own may log its decisions there. */
static bool may_coordinate(const struct planning *self, size_t node)
{
    const struct node_facts *caller = &self->facts->nodes[node];
    return plan_loses_power(self->fault) && plan_is_thorough(self->facts) && caller->calls &&
           *caller->data;
}

static void add_for_all(struct planning *self)
{
    const struct cluster_facts *facts = self->facts;
    bool is_wanted = false;
    for (size_t i = 0; i < facts->node_count; i++)
        is_wanted |= has_peers(self, plan_find_group(facts, i)) || may_coordinate(self, i);
    if (self->type->needs_consensus)
        is_wanted &= self->input->claims_consensus || self->input->only_count;
    if (self->type->harms_all) /* Only an operator could begin a second round. */
        is_wanted &= !*facts->after_total_outage;
    if (plan_loses_power(self->fault)) /* A spared node may share the disk. */
        is_wanted &= !plan_find_spared(facts);
    if (is_wanted)
        add_row(self, "", plan_find_exposed(facts, self->fault), 0);
}

/* A witness, such as a Sentinel, does no work for the clients. */
static void add_for_groups(struct planning *self)
{
    node_set left = node_set_all(self->facts->node_count);
    while (left) {
        size_t first = node_set_first(left);
        node_set group = plan_find_group(self->facts, first);
        if (!self->facts->nodes[first].is_witness)
            add_for_group(self, group);
        left &= ~group;
    }
}

void plan_add_halfway_rows(const struct plan_input *input, struct plan *plan, enum try_fault fault)
{
    struct planning self = {input, input->facts, plan, fault, &plan_row_types[fault]};
    if (self.type->targets == TARGETS_ALL_PEERS)
        add_for_all(&self);
    else
        add_for_groups(&self);
}

/* ---- the steps ------------------------------------------------------------------------------- */

/* A pause is long, so only a thorough try repeats it, unless a lease makes it longer still. */
static struct halfway_schedule choose_schedule(const struct plan_input *input, enum try_fault fault)
{
    struct halfway_schedule schedule = *plan_find_halfway(fault);
    if (halfway_has_stage(&schedule, HALFWAY_PAUSE) &&
        (!plan_is_thorough(input->facts) || choose_pause_ns(input) > TIMES_OUTAGE_NS))
        schedule.rounds = 1;
    return schedule;
}

uint64_t plan_estimate_halfway_ns(const struct plan_input *input, enum try_fault fault)
{
    const struct halfway_schedule schedule = choose_schedule(input, fault);
    return halfway_find_length_ns(&schedule, choose_pause_ns(input)) + RECOVERY_NS;
}

/* A dependency may be a caller too. Its own requests must still arrive, or it would never reply. */
static node_set find_partners(const struct cluster_facts *facts, enum try_fault fault,
                              node_set victims, const char *awaited)
{
    node_set group = map_find_peers(facts->nodes, facts->node_count, victims);
    node_set rest = node_set_all(facts->node_count) & ~victims;
    if (awaited && strcmp(awaited, PLAN_PEERS) == 0)
        return (group & rest) ?: rest;
    if (awaited)
        return (plan_find_named(facts, awaited) & rest) ?: rest;
    if (plan_row_types[fault].targets != TARGETS_CALLEES)
        return rest;
    node_set callers = find_callers(facts, group);
    node_set dependencies = find_callees(facts, group) & ~group & ~callers;
    bool may_have_peers = node_set_count(group) > 1 && !dependencies;
    if (!callers && !may_have_peers && !are_peers(facts, group) &&
        victims & plan_find_requested(facts))
        return 0;
    return rest & ~dependencies;
}

/* Returns the nodes of which the steps may hit any. */
static node_set find_cast(const struct cluster_facts *facts, enum try_fault fault,
                          const char *target, struct halfway_setting *setting)
{
    const char *mark = strstr(target, PLAN_AWAITING);
    char *victims = memory_must(strndup(target, mark ? (size_t)(mark - target) : strlen(target)));
    node_set candidates = plan_find_candidates(facts, victims) & plan_find_victims(facts, fault);
    setting->omits_kill = (candidates & plan_find_spared(facts)) != 0;
    setting->follows_leader = *victims && !plan_find_named(facts, victims);
    setting->victims =
        setting->follows_leader ? node_set_of(plan_choose_next(facts, candidates)) : candidates;
    setting->partners =
        find_partners(facts, fault, setting->victims, mark ? mark + strlen(PLAN_AWAITING) : NULL);
    for (size_t i = 0; i < facts->node_count; i++)
        setting->names[i] = facts->nodes[i].name;
    free(victims);
    return candidates;
}

void plan_add_halfway_steps(const struct plan_input *input, enum try_fault fault,
                            const char *target, struct try_timeline *timeline)
{
    const struct halfway_schedule schedule = choose_schedule(input, fault);
    struct experiment_step *steps = memory_allocate_zeroed(HALFWAY_STEPS_MAX, sizeof(*steps));
    struct halfway_setting setting = {.at_ns = timeline->next_ns ?: TRY_BASELINE_NS,
                                      .pause_ns = choose_pause_ns(input),
                                      .series = ++timeline->series};
    node_set candidates = find_cast(input->facts, fault, target, &setting);
    size_t count = halfway_make_steps(&schedule, &setting, steps);
    text_append(&timeline->steps, "  # ");
    plan_append_name(fault, target, &timeline->steps);
    text_append(&timeline->steps, "\n");
    plan_append_steps(steps, count, &timeline->steps);
    free(steps);
    timeline->next_ns =
        setting.at_ns + halfway_find_length_ns(&schedule, setting.pause_ns) + TRY_GAP_NS;
    timeline->loses_power |= plan_loses_power(fault);
    timeline->needs_readers |= plan_row_types[fault].setup == SETUP_READERS;
    if (halfway_has_stage(&schedule, HALFWAY_PAUSE))
        timeline->dependencies |= candidates;
}

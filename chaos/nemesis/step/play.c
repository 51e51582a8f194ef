/* What each step of the timeline does. schedule.c decides when. */
#include <errno.h>
#include <stdlib.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/internal.h"
#include "proxy/base/clock_words.h"
#include "proxy/base/units.h"

/* One step while it is played. */
struct play {
    struct nemesis *nemesis;
    size_t index;
    struct nemesis_record *record;
    const struct experiment_step *step;
    struct select_view view;
    struct selection selection;
    struct text became;
};

/* An old leader that is cut off may not know yet that it has been replaced. */
int nemesis_find_leader(const struct nemesis *nemesis)
{
    const struct cluster_operations *cluster = nemesis->cluster;
    uint64_t best_term = 0;
    int best = SELECT_NO_LEADER;
    for (size_t i = 0; cluster->leads && i < nemesis->state.count; i++) {
        uint64_t term = 0;
        if (cluster->state(nemesis->context, i) == CLUSTER_RUNNING &&
            cluster->leads(nemesis->context, i, &term) &&
            (best == SELECT_NO_LEADER || term > best_term)) {
            best = (int)i;
            best_term = term;
        }
    }
    return best;
}

/* Describes the step by its selected nodes, as in "kill n1,n2" or "split n1 / n2,n3". */
static void describe(struct play *play)
{
    const struct experiment_step *step = play->step;
    if (step->action == EXPERIMENT_FAULT)
        text_append(&play->became, "%s on ", ruleset_fault_type_name(step->fault.type));
    else if (step->action == EXPERIMENT_RUN)
        text_append(&play->became, "run %s on %s", step->command.items[0],
                    step->group_count ? "" : "the host");
    else if (step->action == EXPERIMENT_DISK)
        text_append(&play->became, "disk %s on ",
                    step->disk.kind ? disk_fault_name(step->disk.kind) : "healthy again");
    else
        text_append(&play->became, "%s ", step_action_name(step->action));
    selection_describe(step, &play->selection, play->view.nodes, &play->became);
    if (step->action == EXPERIMENT_RESTART && step->command.count)
        text_append(&play->became, " with a new command");
    if (step->wipes)
        text_append(&play->became, " with an empty directory");
    disk_fault_format(&step->disk, &play->became);
}

/* ---- partitions and faults ------------------------------------------------------------------- */

/* Returns the nodes that clients on the majority side lose. In a split, they are beside the node
 * that keeps the most links, and beside the last one if several keep as many. */
static uint64_t find_unreachable(const struct play *play, const struct ruleset_partition *partition)
{
    const struct experiment_cluster *cluster = &play->nemesis->setup.experiment->cluster;
    uint64_t lost[EXPERIMENT_NODES_MAX] = {0};
    size_t best = 0;
    if (play->step->action == EXPERIMENT_ISOLATE)
        return (uint64_t)play->selection.groups[0];
    for (size_t i = 0; i < partition->link_count; i++) {
        size_t from = cluster_find_node(cluster, partition->ends[partition->links[i].from]);
        size_t to = cluster_find_node(cluster, partition->ends[partition->links[i].to]);
        lost[from] |= UINT64_C(1) << to;
        lost[to] |= UINT64_C(1) << from;
    }
    for (size_t node = 0; node < cluster->node_count; node++)
        best = select_size(lost[node]) <= select_size(lost[best]) ? node : best;
    return lost[best];
}

/* A split or an isolation affects the clients as the workload's `side` says, and a cut does not. */
static int add_partition(struct play *play, struct error *error)
{
    struct cluster_rule *rule = nemesis_stage_rule(play->nemesis, play->index);
    (void)error;
    enum experiment_client_side side = play->step->action == EXPERIMENT_CUT
                                           ? EXPERIMENT_WITH_ALL
                                           : play->nemesis->setup.experiment->workload.side;
    rule->cuts_clients = side == EXPERIMENT_WITH_NODE;
    selection_add_cuts(play->step, &play->selection, &play->view, &rule->partition);
    if (side == EXPERIMENT_WITH_MAJORITY)
        rule->unreachable = find_unreachable(play, &rule->partition);
    return 0;
}

static int add_fault(struct play *play, struct error *error)
{
    const struct experiment_step *step = play->step;
    struct cluster_rule *rule = nemesis_stage_rule(play->nemesis, play->index);
    struct ruleset_link *links =
        selection_links(step, &play->selection, play->view.nodes, &rule->fault_count);
    (void)error;
    rule->faults = memory_allocate_zeroed(rule->fault_count, sizeof(*rule->faults));
    for (size_t i = 0; i < rule->fault_count; i++) {
        rule->faults[i] = step->fault;
        rule->faults[i].link = links[i];
        rule->faults[i].both_ways = step->both_ways;
        select_fault_name(step->name, i, rule->faults[i].name);
    }
    free(links);
    return 0;
}

/* ---- clocks ---------------------------------------------------------------------------------- */

void nemesis_note_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule)
{
    struct clock_shift *clock = &nemesis->nodes[node].clock;
    int64_t now_ns = (int64_t)nemesis_now(nemesis);
    bool waits = clock->rule.step_ns && now_ns - clock->since_ns < clock->rule.after_ns;
    if (waits && !clock_rule_same(&clock->rule, rule))
        nemesis_set_proof(nemesis, nemesis->nodes[node].clock_record, NEMESIS_UNPROVED,
                          "the fault ended before the clock had stepped: make 'after' shorter");
    clock_shift_set(clock, rule, now_ns);
}

static int set_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule,
                     struct error *error)
{
    uint64_t asked_ns = nemesis_now(nemesis);
    int code = nemesis->cluster->set_clock(nemesis->context, node, rule, error);
    if (code < 0)
        return code;
    nemesis_note_clock(nemesis, node, rule);
    nemesis->state.shifted[node] = !clock_rule_is_true(rule);
    nemesis_state_changed(nemesis, nemesis->state.shifted[node] ? nemesis_now(nemesis) : asked_ns);
    return 0;
}

/* A rule that has only an offset and a drift names both, even if they are zero. */
static void describe_clock(const struct clock_rule *rule, struct text *became)
{
    char offset[UNITS_TEXT_MAX], drift[UNITS_TEXT_MAX];
    text_append(became, " ");
    if (rule->strobe_ns || rule->step_ns || rule->slew_ppb || rule->has_date)
        clock_rule_format(rule, became);
    else
        text_append(became, "%s drift %s", units_format_offset(rule->offset_ns, offset),
                    units_format_drift(rule->drift_ppb, drift));
}

/* The step is proved if it changes every clock. The evidence is that of the first node on which it
 * fails, or else of the last node. A slew alone does not move a clock that shows the true time. */
static int shift_clocks(struct play *play, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    const struct clock_rule *rule = &play->step->clock;
    bool moves = !clock_rule_same(rule, &(struct clock_rule){.slew_ppb = rule->slew_ppb});
    bool proved = true;
    struct text evidence = {0};
    int code = 0;
    describe_clock(rule, &play->became);
    for (size_t i = 0; code == 0 && i < play->view.count; i++) {
        bool changes = moves || nemesis->state.shifted[i];
        if (!play->record->nodes[i])
            continue;
        code = set_clock(nemesis, i, rule, error);
        nemesis->nodes[i].clock_record = play->index;
        if (code < 0 || !proved)
            continue;
        text_clear(&evidence);
        if (!changes)
            text_append(&evidence,
                        "the step did not change the clock, which already showed the true time");
        proved = changes &&
                 nemesis->cluster->uses_clock(nemesis->context, i, play->step, true, &evidence);
    }
    if (code == 0)
        nemesis_set_proof(nemesis, play->index, proved ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    text_free(&evidence);
    return code;
}

/* An automatic end needs no proof, because the node may be down. */
static int reset_clocks(struct play *play, struct error *error)
{
    int code = 0;
    text_append(&play->became, " back to the true time");
    for (size_t i = 0; code == 0 && i < play->view.count; i++)
        code = play->record->nodes[i] ? set_clock(play->nemesis, i, &play->step->clock, error) : 0;
    return code;
}

static int change_disks(struct play *play, struct error *error)
{
    const struct disk_fault *fault = &play->record->named->disk;
    int code = 0;
    for (size_t i = 0; code == 0 && i < play->view.count; i++)
        if (play->record->nodes[i])
            code = disk_fault_lasts(fault->kind)
                       ? nemesis_set_disk(play->nemesis, play->index, i, fault, error)
                       : nemesis_damage_disk(play->nemesis, play->index, i, *fault, error);
    return code;
}

/* Plays `heal` and `clear`. Clock and disk faults have no names, so `clear: all` ends them, too. */
static int end_rules(struct play *play, struct error *error)
{
    static const struct clock_rule true_time;
    struct nemesis *nemesis = play->nemesis;
    const char *name = play->step->name;
    bool heals = play->step->action == EXPERIMENT_HEAL;
    text_append(&play->became, "%s", *name ? name : "all");
    int code = nemesis_stage_end(nemesis, heals, name, error);
    for (size_t i = 0; code == 0 && !heals && !*name && i < play->view.count; i++) {
        if (!clock_rule_same(&nemesis->nodes[i].clock.rule, &true_time))
            code = set_clock(nemesis, i, &true_time, error);
        if (code == 0 && nemesis->nodes[i].disk)
            code = nemesis_set_disk(nemesis, play->index, i, &play->step->disk, error);
    }
    return code;
}

/* ---- processes ------------------------------------------------------------------------------- */

enum { DOWN = 1 << CLUSTER_DOWN, RUNNING = 1 << CLUSTER_RUNNING, PAUSED = 1 << CLUSTER_PAUSED };

static const struct {
    const char *participle;
    unsigned states; /* in which a node accepts it */
    bool stops;      /* The node does not serve afterwards. */
} signals[] = {
    [EXPERIMENT_KILL] = {"killed", RUNNING | PAUSED, true},
    [EXPERIMENT_POWER_OFF] = {"powered off", DOWN | RUNNING | PAUSED, true},
    [EXPERIMENT_STOP] = {"stopped", RUNNING, true},
    [EXPERIMENT_PAUSE] = {"paused", RUNNING, true},
    [EXPERIMENT_RESUME] = {"resumed", PAUSED, false},
    [EXPERIMENT_RESTART] = {"restarted", DOWN | RUNNING | PAUSED, false},
};

/* Signalling or starting a process takes long only if the machine is overloaded. */
static void note_slow_signal(struct nemesis *nemesis, uint64_t asked_ns)
{
    if (!nemesis->setup.cluster.signals_are_slow)
        nemesis_note_stall(nemesis, asked_ns);
}

/* Until a slow signal is confirmed, its node counts for its side but may have stopped. */
static bool is_stopping_slowly(const struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (!nemesis->nodes[i].unconfirmed)
            continue;
        enum experiment_action action =
            nemesis->records[nemesis->nodes[i].process_record].step->action;
        if (action == EXPERIMENT_STOP ||
            (signals[action].stops && nemesis->setup.cluster.signals_are_slow))
            return true;
    }
    return false;
}

/* Returns the step as the cluster has to see it. Only the named copy of a step has its seed. */
static const struct experiment_step *signalled_step(const struct nemesis_record *record)
{
    return record->step->action == EXPERIMENT_POWER_OFF ? record->named : record->step;
}

static int send_signal(struct play *play, struct error *error)
{
    static const char *const states[] = {"down", "running", "paused"};
    struct nemesis *nemesis = play->nemesis;
    enum experiment_action action = play->step->action;
    for (size_t i = 0; i < play->view.count; i++) {
        enum cluster_node_state state = nemesis->cluster->state(nemesis->context, i);
        struct nemesis_node *node = &nemesis->nodes[i];
        if (!play->record->nodes[i])
            continue;
        if (!(signals[action].states & 1U << state))
            return error_set(error, -EINVAL, "%s is %s, so it can't be %s", play->view.nodes[i],
                             states[state], signals[action].participle);
        if (nemesis->state.restarting[i])
            nemesis_set_proof(nemesis, node->process_record, NEMESIS_UNPROVED,
                              "the node was stopped again before it responded");
        nemesis->state.restarting[i] = false;
        node->process_record = play->index;
        node->unconfirmed = true;
        node->had_disk_error &= action != EXPERIMENT_RESTART;
        node->signalled_ns = nemesis_now(nemesis);
    }
    nemesis->state.changing = is_stopping_slowly(nemesis);
    if (nemesis->state.changing)
        periods_change(&nemesis->periods, nemesis_now(nemesis), &nemesis->state);
    uint64_t asked_ns = nemesis_now(nemesis);
    int code = nemesis->cluster->signal(nemesis->context, signalled_step(play->record),
                                        play->record->nodes, error);
    note_slow_signal(nemesis, asked_ns);
    return code;
}

/* The evidence of a step lists that of each of its nodes. */
static void note_outcome(struct nemesis *nemesis, size_t node,
                         const struct cluster_outcome *outcome)
{
    size_t index = nemesis->nodes[node].process_record;
    struct nemesis_record *record = &nemesis->records[index];
    enum experiment_action action = record->step->action;
    uint64_t effect_ns = outcome->effect_ns ? outcome->effect_ns : nemesis_now(nemesis);
    record->effect_ns = effect_ns > record->effect_ns ? effect_ns : record->effect_ns;
    nemesis->nodes[node].unconfirmed = false;
    nemesis->state.alive[node] = action == EXPERIMENT_RESUME;
    nemesis->state.restarting[node] = action == EXPERIMENT_RESTART;
    nemesis->state.exit[node] = CHECK_EXIT_NONE;
    nemesis->state.changing = is_stopping_slowly(nemesis);
    if (outcome->earliest_ns > nemesis->nodes[node].signalled_ns)
        nemesis->nodes[node].signalled_ns = outcome->earliest_ns;
    /* The containers of one step share one period of change, which ends with the last of them. */
    if (!nemesis->state.changing || !nemesis->setup.cluster.signals_are_slow)
        nemesis_state_changed(nemesis, signals[action].stops ? effect_ns
                                                             : nemesis->nodes[node].signalled_ns);
    if (action == EXPERIMENT_RESTART) {
        record->proof = record->proof == NEMESIS_UNPROVED ? NEMESIS_UNPROVED : NEMESIS_PENDING;
        return;
    }
    bool failed = outcome->failed || record->proof == NEMESIS_UNPROVED;
    nemesis_add_evidence(nemesis, index, failed ? NEMESIS_UNPROVED : NEMESIS_PROVED,
                         text_get(&outcome->evidence));
}

int nemesis_confirm(struct nemesis *nemesis, size_t record, struct error *error)
{
    int result = 0;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        struct cluster_outcome outcome = {0};
        if (!nemesis->nodes[i].unconfirmed || nemesis->nodes[i].process_record != record)
            continue;
        uint64_t asked_ns = nemesis_now(nemesis);
        int code = nemesis->cluster->confirm(
            nemesis->context, signalled_step(&nemesis->records[record]), i, &outcome, error);
        if (nemesis->records[record].step->action == EXPERIMENT_RESTART)
            note_slow_signal(nemesis, asked_ns);
        if (code == 0)
            note_outcome(nemesis, i, &outcome);
        text_free(&outcome.evidence);
        if (code < 0 && code != -EAGAIN)
            return code;
        result = code < 0 ? code : result;
    }
    return result;
}

/* A member that forgot its votes and its log would break any protocol. Shrinking may have dropped
 * the node's removal, so in a replay such a step only has no effect. */
static int wipe(struct play *play, struct error *error)
{
    for (size_t i = 0; i < play->view.count; i++) {
        if (!play->record->nodes[i] || play->nemesis->state.membership[i] == CHECK_NO_MEMBER)
            continue;
        if (!play->nemesis->setup.experiment->random_faults)
            return error_set(error, -EINVAL,
                             "%s may still be a member, so it can't be wiped: remove it first",
                             play->view.nodes[i]);
        nemesis_set_proof(play->nemesis, play->index, NEMESIS_UNPROVED, "a member is never wiped");
        return 0;
    }
    return send_signal(play, error);
}

static int send_requests(struct play *play, struct error *error)
{
    return nemesis_start_requests(play->nemesis, play->index, error);
}

static int run_command(struct play *play, struct error *error)
{
    return nemesis_start_commands(play->nemesis, play->index, play->view.leader, error);
}

/* ---- all steps ------------------------------------------------------------------------------- */

static int dispatch(struct play *play, struct error *error)
{
    const struct cluster_operations *cluster = play->nemesis->cluster;
    int (*action)(struct play *, struct error *) = NULL;
    switch (play->step->action) {
    case EXPERIMENT_SPLIT:
    case EXPERIMENT_CUT:
    case EXPERIMENT_ISOLATE:
        action = cluster->change_network ? add_partition : NULL;
        break;
    case EXPERIMENT_FAULT:
        action = cluster->change_network ? add_fault : NULL;
        break;
    case EXPERIMENT_HEAL:
    case EXPERIMENT_CLEAR:
        action = end_rules;
        break;
    case EXPERIMENT_CLOCK:
        action = cluster->set_clock ? shift_clocks : NULL;
        action = play->record->is_automatic ? reset_clocks : action;
        break;
    case EXPERIMENT_RUN:
        action = cluster->start_command ? run_command : NULL;
        break;
    case EXPERIMENT_DISK:
        action = cluster->set_disk ? change_disks : NULL;
        break;
    case EXPERIMENT_POWER_OFF:
        action = cluster->set_disk ? send_signal : NULL;
        break;
    case EXPERIMENT_KILL:
    case EXPERIMENT_STOP:
    case EXPERIMENT_PAUSE:
    case EXPERIMENT_RESUME:
    case EXPERIMENT_RESTART:
        action = !cluster->signal ? NULL : play->step->wipes ? wipe : send_signal;
        break;
    case EXPERIMENT_ADD:
    case EXPERIMENT_REMOVE:
    case EXPERIMENT_TRANSFER:
    case EXPERIMENT_SNAPSHOT:
        action = play->nemesis->membership ? send_requests : NULL;
        break;
    }
    return action ? action(play, error)
                  : error_set(error, -EOPNOTSUPP, "this cluster does not support the step");
}

static int select_now(const struct nemesis *nemesis, const struct nemesis_record *record,
                      int leader, struct select_memory *memory, struct play *play,
                      struct error *error)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    struct random_stream stream = select_stream(nemesis->setup.seed, record->number);
    play->view = (struct select_view){(const char(*)[RULESET_NAME_MAX])cluster->nodes,
                                      cluster->node_count, .leader = leader};
    for (size_t i = 0; i < cluster->node_count; i++) {
        enum cluster_node_state state = nemesis->cluster->state(nemesis->context, i);
        play->view.running |= state == CLUSTER_RUNNING ? select_bit(i) : 0;
        play->view.paused |= state == CLUSTER_PAUSED ? select_bit(i) : 0;
    }
    if (nemesis->membership)
        play->view.outsiders = ~nemesis->membership->committed.voters;
    return select_step(record->step, &play->view, memory, &stream, &play->selection, error);
}

node_set nemesis_preview(const struct nemesis *nemesis, const struct nemesis_record *record,
                         int leader)
{
    struct select_memory memory = nemesis->memory;
    struct play play = {0};
    if (record->step->group_count != 1 || step_is_partition(record->step->action) ||
        select_now(nemesis, record, leader, &memory, &play, NULL) < 0)
        return 0;
    return play.selection.groups[0];
}

/* The named copy of a step keeps the seed that the run has chosen for it, so that a replay tears or
 * damages the same bytes, whichever other steps it has. */
static void name_step(struct play *play)
{
    struct experiment_step *named =
        selection_name_step(play->step, &play->selection, play->view.nodes);
    struct random_stream stream = select_stream(~play->nemesis->setup.seed, play->record->number);
    if (!named->disk.seed && (named->disk.torn || disk_fault_damages(named->disk.kind)))
        named->disk.seed = 1 + random_below(random_next(&stream), 999999);
    named->text = play->step->text ? memory_copy_text(play->step->text) : NULL;
    play->record->named = named;
}

int nemesis_act(struct nemesis *nemesis, size_t record, int leader, struct error *error)
{
    struct play play = {.nemesis = nemesis,
                        .index = record,
                        .record = &nemesis->records[record],
                        .step = nemesis->records[record].step};
    struct select_memory memory = nemesis->memory;
    nemesis_note_exits(nemesis); /* A step must not take the credit for an earlier exit. */
    int code = select_now(nemesis, play.record, leader, &memory, &play, error);
    if (code < 0)
        return code;
    if (!play.record->owned_step)
        nemesis->memory = memory;
    play.record->played_ns = nemesis_now(nemesis);
    name_step(&play);
    for (size_t i = 0; play.step->group_count == 1 && !play.step->shape && i < play.view.count; i++)
        play.record->nodes[i] = select_has(play.selection.groups[0], i);
    describe(&play);
    code = dispatch(&play, error);
    play.record->became = play.became.data;
    return code;
}

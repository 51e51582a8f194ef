/* The partitions and faults of a run. Steps stage their changes here, and nemesis_commit hands them
 * to the cluster as one change. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/link.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/internal.h"
#include "chaos/nemesis/spans.h"

const struct cluster_rule *nemesis_rule(const struct nemesis *nemesis, size_t index, size_t *record)
{
    if (index >= nemesis->rule_count)
        return NULL;
    *record = nemesis->rules[index].record;
    return &nemesis->rules[index].rule;
}

/* Returns whether there is any link between the two sets. */
static bool mark_cuts(struct periods_state *state, node_set sources, node_set targets, bool is_loss)
{
    bool has_link = false;
    for (; sources; sources &= sources - 1) {
        size_t from = node_set_first(sources);
        for (node_set left = targets & ~node_set_of(from); left; left &= left - 1) {
            size_t to = node_set_first(left);
            bool *is_cut = &state->cut[from * state->count + to];
            if (!is_loss || !*is_cut)
                node_set_put(&state->lossy[from], to, is_loss);
            has_link = *is_cut = true;
        }
    }
    return has_link;
}

static bool is_total_loss(const struct ruleset_fault *fault)
{
    bool is_selective = fault->route[0] || fault->spared_ppb || fault->first_connections ||
                        fault->connection || fault->point.request || fault->point.at_byte ||
                        fault->point.once || fault->open_now || fault->after_ns || fault->match[0];
    return !is_selective && fault->type == RULESET_LOSS &&
           fault->loss.model == RULESET_LOSS_RANDOM &&
           fault->loss.probability_ppb == RULESET_PROBABILITY_MAX;
}

/* In a rule for the gateway, an end without nodes is a client. */
static void mark_lost_clients(struct periods_state *state, node_set from, node_set to)
{
    if (!from || !to)
        state->unreachable |= from | to;
}

/* The end `*` of a link stands for the clients as well as for all nodes. */
static void mark_total_loss(struct nemesis *nemesis, const struct ruleset_fault *fault,
                            bool has_clients)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    struct periods_state *state = &nemesis->state;
    bool from_all = strcmp(fault->link.from, "*") == 0, to_all = strcmp(fault->link.to, "*") == 0;
    node_set all = node_set_all(state->count);
    node_set from = from_all ? all : all & experiment_find_nodes(cluster, fault->link.from);
    node_set to = to_all ? all : all & experiment_find_nodes(cluster, fault->link.to);
    mark_cuts(state, from, to, true);
    if (fault->both_ways)
        mark_cuts(state, to, from, true);
    if (has_clients)
        mark_lost_clients(state, from, to);
    if (!nemesis->setup.spares_clients)
        state->unreachable |= (from_all ? to : 0) | (to_all ? from : 0);
}

/* A link is open only while no partition or total loss cuts it. A cut to the outside world does not
 * divide the cluster, so it is counted with the link faults, such as delays. */
void nemesis_derive_cuts(struct nemesis *nemesis)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    struct periods_state *state = &nemesis->state;
    memset(state->cut, 0, state->count * state->count);
    memset(state->lossy, 0, sizeof(state->lossy));
    state->faults = state->initial_faults = state->delays = 0;
    state->delay_ns = 0;
    state->unreachable = 0;
    state->has_only_losses = true;
    for (size_t i = 0; i < nemesis->rule_count; i++) {
        const struct ruleset_partition *partition = &nemesis->rules[i].rule.partition;
        bool divides = false;
        if (nemesis->rules[i].stage != RULE_ACTIVE)
            continue;
        const struct experiment_step *step = nemesis->records[nemesis->rules[i].record].step;
        bool has_clients = !nemesis->rules[i].rule.is_external && step_link_has_gateway(step);
        node_set *nodes = memory_allocate_zeroed(partition->end_count, sizeof(*nodes));
        for (size_t k = 0; k < partition->end_count; k++)
            nodes[k] = experiment_find_nodes(cluster, partition->ends[k]);
        for (size_t k = 0; k < partition->link_count; k++)
            divides |= mark_cuts(state, nodes[partition->links[k].from],
                                 nodes[partition->links[k].to], false);
        for (size_t k = 0; has_clients && k < partition->link_count; k++)
            mark_lost_clients(state, nodes[partition->links[k].from],
                              nodes[partition->links[k].to]);
        free(nodes);
        state->faults += !divides;
        state->has_only_losses &= !divides;
        state->unreachable |= nemesis->rules[i].rule.unreachable;
        for (size_t k = 0; k < nemesis->rules[i].rule.fault_count; k++)
            if (is_total_loss(&nemesis->rules[i].rule.faults[k]))
                mark_total_loss(nemesis, &nemesis->rules[i].rule.faults[k], has_clients);
        state->delays += spans_longest_delay_ns(step) > 0;
        state->delay_ns += spans_longest_delay_ns(step);
        state->initial_faults += nemesis->rules[i].rule.fault_count && !step_has_trigger(step) &&
                                 !nemesis->rules[i].rule.is_external &&
                                 step->at_ns <= nemesis->setup.experiment->startup_ns;
    }
}

/* A rule is unproved if its final measurement shows no effect. */
int nemesis_measure(struct nemesis *nemesis, struct nemesis_rule *rule, bool last,
                    struct error *error)
{
    assert(rule->stage != RULE_STAGED);
    struct text evidence = {0};
    uint64_t requested_ns = nemesis_now(nemesis);
    rule->rule.is_ending = last;
    int effect = nemesis->cluster->measure(nemesis->context, &rule->rule, &evidence, error);
    nemesis_note_stall(nemesis, requested_ns);
    bool is_stopping = nemesis->setup.stop && *nemesis->setup.stop;
    if (effect == 0)
        nemesis->records[rule->record].idle_ns = requested_ns;
    if (effect >= 0 && (last || (effect == CLUSTER_AVOIDED ? is_stopping : effect > 0)))
        nemesis_set_proof(nemesis, rule->record, effect ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    text_free(&evidence);
    return effect < 0 ? effect : 0;
}

int nemesis_look_for_proof(struct nemesis *nemesis, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < nemesis->rule_count; i++) {
        if (nemesis->records[nemesis->rules[i].record].proof == NEMESIS_PENDING)
            code = nemesis_measure(nemesis, &nemesis->rules[i], false, error);
    }
    return code;
}

struct cluster_rule *nemesis_stage_rule(struct nemesis *nemesis, size_t record)
{
    assert(step_changes_network(nemesis->records[record].step->action));
    nemesis->rules =
        memory_resize(nemesis->rules, nemesis->rule_count + 1, sizeof(*nemesis->rules));
    struct nemesis_rule *staged = &nemesis->rules[nemesis->rule_count++];
    const char *name = nemesis->records[record].step->name;
    *staged = (struct nemesis_rule){.record = record, .stage = RULE_STAGED};
    staged->rule.is_external = nemesis->records[record].is_external;
    snprintf(staged->rule.name, RULESET_NAME_MAX, "%s", name);
    snprintf(staged->rule.partition.name, RULESET_NAME_MAX, "%s", name);
    return &staged->rule;
}

void nemesis_unstage(struct nemesis *nemesis, size_t record)
{
    struct nemesis_rule *last =
        nemesis->rule_count ? &nemesis->rules[nemesis->rule_count - 1] : NULL;
    if (!last || last->record != record || last->stage != RULE_STAGED)
        return;
    cluster_rule_free(&last->rule);
    nemesis->rule_count--;
}

static bool matches(const struct nemesis_rule *rule, const struct nemesis_record *end,
                    bool partitions, const char *name)
{
    return (!end || end->is_external == rule->rule.is_external) &&
           (rule->rule.fault_count == 0) == partitions &&
           (!*name || strcmp(rule->rule.name, name) == 0);
}

int nemesis_stage_end(struct nemesis *nemesis, const struct nemesis_record *end, bool partitions,
                      const char *name, struct error *error)
{
    bool found = !*name, staged = false;
    for (size_t i = 0; i < nemesis->rule_count; i++)
        staged |= nemesis->rules[i].stage == RULE_STAGED &&
                  matches(&nemesis->rules[i], end, partitions, name);
    /* A rule that ends at the instant of its beginning is still applied, and shows no effect. */
    int code = staged ? nemesis_commit(nemesis, error) : 0;
    if (code < 0)
        return code;
    for (size_t i = 0; i < nemesis->rule_count; i++) {
        struct nemesis_rule *rule = &nemesis->rules[i];
        if (rule->stage != RULE_ACTIVE || !matches(rule, end, partitions, name))
            continue;
        code = nemesis_measure(nemesis, rule, true, error);
        if (code < 0)
            return code;
        rule->stage = RULE_ENDING;
        found = true;
    }
    return found ? 0
                 : error_set(error, -ENOENT, "there is no %s '%s'",
                             partitions ? "partition" : "fault", name);
}

/* Removed rules end when the change is requested, and added ones begin when it is confirmed. */
static void note_change(struct nemesis *nemesis, const struct cluster_change *change,
                        uint64_t requested_ns)
{
    size_t kept = 0;
    if (change->removed_count) {
        bool was_changing = nemesis->state.changing;
        nemesis->state.changing |= change->added_count > 0;
        nemesis_state_changed(nemesis, requested_ns);
        nemesis->state.changing = was_changing;
    }
    for (size_t i = 0; i < nemesis->rule_count; i++) {
        struct nemesis_rule *rule = &nemesis->rules[i];
        if (rule->stage == RULE_ENDING) {
            cluster_rule_free(&rule->rule);
            continue;
        }
        if (rule->stage == RULE_STAGED)
            nemesis->records[rule->record].proof = NEMESIS_PENDING;
        rule->stage = RULE_ACTIVE;
        nemesis->rules[kept++] = *rule;
    }
    nemesis->rule_count = kept;
    nemesis_state_changed(nemesis, nemesis->adopted_ns ?: nemesis_now(nemesis));
}

int nemesis_commit(struct nemesis *nemesis, struct error *error)
{
    struct cluster_rule **rules =
        memory_allocate_zeroed(2 * nemesis->rule_count + 1, sizeof(struct cluster_rule *));
    struct cluster_change change = {.removed = rules,
                                    .added = rules + nemesis->rule_count,
                                    .is_applied = nemesis->adopted_ns != 0};
    for (size_t i = 0; i < nemesis->rule_count; i++) {
        if (nemesis->rules[i].stage == RULE_ENDING)
            change.removed[change.removed_count++] = &nemesis->rules[i].rule;
        else if (nemesis->rules[i].stage == RULE_STAGED)
            change.added[change.added_count++] = &nemesis->rules[i].rule;
    }
    int code = 0;
    if (change.removed_count || change.added_count) {
        uint64_t requested_ns = nemesis_now(nemesis);
        code = nemesis->cluster->change_network(nemesis->context, &change, error);
        nemesis_note_stall(nemesis, requested_ns);
        if (code == 0)
            note_change(nemesis, &change, nemesis->adopted_ns ?: requested_ns);
    }
    free(rules);
    return code;
}

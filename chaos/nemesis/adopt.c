/* Turns the partitions, faults and clocks that others have set into steps that have been played.
 * The nemesis then proves and reports them like any other. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/link.h"
#include "chaos/nemesis/external.h"
#include "chaos/nemesis/step/play.h"
#include "proxy/base/array.h"

static void add_member(const struct nemesis *nemesis, struct experiment_group *group,
                       const char *name)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    bool is_node = nemesis_find_node(cluster, name) < cluster->node_count;
    struct experiment_selector member = {.kind = is_node ? EXPERIMENT_NODE_NAMED
                                                         : EXPERIMENT_NODE_OUTSIDE};
    snprintf(member.name, sizeof(member.name), "%s", name);
    ARRAY_APPEND(group->members, group->count, member);
}

static void add_single(const struct nemesis *nemesis, struct experiment_step *step,
                       const char *name)
{
    struct experiment_group group = {0};
    add_member(nemesis, &group, name);
    ARRAY_APPEND(step->groups, step->group_count, group);
}

static struct experiment_step *copy_step(const struct experiment_step *step)
{
    struct experiment_step *copy = memory_copy(step, 1, sizeof(*step));
    copy->text = memory_copy_text(step->text);
    copy->groups = step->group_count
                       ? memory_copy(step->groups, step->group_count, sizeof(*step->groups))
                       : NULL;
    for (size_t i = 0; i < step->group_count; i++)
        copy->groups[i].members = memory_copy(step->groups[i].members, step->groups[i].count,
                                              sizeof(*step->groups[i].members));
    return copy;
}

/* Moves a step to the heap, and gives it its text. */
static struct experiment_step *finish_step(const struct experiment_step *step)
{
    struct experiment_step *owned = memory_copy(step, 1, sizeof(*step));
    struct text text = {0};
    step_format_action(step, &text);
    owned->text = text.data;
    return owned;
}

/* Takes a record out of the queue as if its step had been played at that time. */
static size_t take_as_played(struct nemesis *nemesis, size_t index, uint64_t at_ns)
{
    struct text description = {0};
    struct nemesis_record *record = &nemesis->records[index = nemesis_take(nemesis, index)];
    const struct experiment_step *step = record->step;
    at_ns = at_ns > nemesis->setup.start_ns ? at_ns : nemesis->setup.start_ns;
    record->named = copy_step(step);
    record->began_ns = record->played_ns = record->done_ns = at_ns;
    record->halted_ns = nemesis->periods.halted_ns;
    record->origin_ns = nemesis->origin_ns;
    if (step_has_link_fault(step->action))
        nemesis_player_of(step->action)->introduce(step, &description);
    else
        text_append(&description, "%s ", step_action_name(step->action));
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++)
            text_append(&description, "%s%s",
                        m   ? ","
                        : g ? step_separator(step)
                            : "",
                        step->groups[g].members[m].name);
    text_append(&description, "%s", step->group_count ? "" : step->name);
    if (step_has_link_fault(step->action))
        step_link_append_amount(step, &description);
    record->description = description.data;
    return index;
}

/* Commits what has been staged for a record, without changing the cluster. */
static void conclude(struct nemesis *nemesis, size_t index)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    struct error error = {0};
    nemesis->adopted_ns = nemesis->records[index].done_ns;
    if (nemesis_commit(nemesis, &error) < 0)
        external_refuse(nemesis, index, &error);
    nemesis->adopted_ns = 0;
    if (events->on_step)
        events->on_step(events->context, &nemesis->records[index]);
}

static size_t add_played(struct nemesis *nemesis, const struct experiment_step *step,
                         uint64_t at_ns)
{
    struct nemesis_record record = external_make_record(nemesis, finish_step(step));
    return take_as_played(nemesis, nemesis_enqueue(nemesis, record), at_ns);
}

/* ---- partitions ------------------------------------------------------------------------------ */

/* The bits of these sets are indexes into the partition's `ends`. */
struct cuts {
    const struct ruleset_partition *partition;
    node_set lost[RULESET_NODES_MAX]; /* the ends that each end cannot reach */
    node_set all;
};

static void add_ends(const struct nemesis *nemesis, const struct cuts *cuts, node_set ends,
                     struct experiment_step *step)
{
    struct experiment_group group = {0};
    for (; ends; ends &= ends - 1)
        add_member(nemesis, &group, cuts->partition->ends[node_set_first(ends)]);
    ARRAY_APPEND(step->groups, step->group_count, group);
}

/* Returns the ends that have lost the same ones as this end. */
static node_set find_alike(const struct cuts *cuts, size_t end)
{
    node_set alike = 0;
    for (size_t i = 0; i < cuts->partition->end_count; i++)
        node_set_put(&alike, i, cuts->lost[i] == cuts->lost[end]);
    return alike;
}

static bool is_split(const struct cuts *cuts)
{
    for (size_t i = 0; i < cuts->partition->end_count; i++)
        if ((find_alike(cuts, i) | cuts->lost[i]) != cuts->all)
            return false;
    return true;
}

/* Two groups that leave other nodes alone are a cut, and one node against all is an isolation. */
static void describe_split(const struct nemesis *nemesis, const struct cuts *cuts,
                           struct experiment_step *step)
{
    node_set first = find_alike(cuts, 0), second = cuts->all & ~first;
    bool has_two = find_alike(cuts, node_set_first(second)) == second;
    bool is_whole = cuts->partition->end_count >= nemesis->state.count;
    step->both_ways = true;
    for (node_set left = cuts->all; left; left &= ~find_alike(cuts, node_set_first(left)))
        add_ends(nemesis, cuts, find_alike(cuts, node_set_first(left)), step);
    is_whole &= !step_uses(step, EXPERIMENT_NODE_OUTSIDE);
    step->action =
        has_two && (!is_whole || nemesis->state.count == 2) ? EXPERIMENT_CUT : EXPERIMENT_SPLIT;
    if (!has_two || !is_whole || (node_set_count(first) == 1) == (node_set_count(second) == 1))
        return;
    experiment_free_step(step);
    *step = (struct experiment_step){.action = EXPERIMENT_ISOLATE};
    add_ends(nemesis, cuts, node_set_count(first) == 1 ? first : second, step);
}

/* The rule gets the links from `sources`, and the partition's name, by which it is healed. */
static void add_part(struct nemesis *nemesis, const struct cuts *cuts, node_set sources,
                     struct experiment_step *step, uint64_t at_ns)
{
    const struct ruleset_partition *partition = cuts->partition;
    struct ruleset_link *links = memory_allocate_zeroed(partition->link_count, sizeof(*links));
    size_t count = 0, index = add_played(nemesis, step, at_ns);
    struct cluster_rule *rule = nemesis_stage_rule(nemesis, index);
    memcpy(rule->name, partition->name, sizeof(rule->name));
    memcpy(rule->partition.name, partition->name, sizeof(rule->partition.name));
    for (size_t i = 0; i < partition->link_count; i++)
        if (node_set_has(sources, partition->links[i].from))
            links[count++] = ruleset_partition_link(partition, i);
    ruleset_partition_add_links(&rule->partition, links, count);
    free(links);
    if (step->group_count == 1)
        nemesis->records[index].nodes =
            experiment_find_nodes(&nemesis->setup.experiment->cluster, step->groups->members->name);
    conclude(nemesis, index);
}

/* Any set of links can be written as one-way cuts. */
void external_note_partition(struct nemesis *nemesis, const struct ruleset_partition *partition,
                             uint64_t at_ns)
{
    struct cuts cuts = {.partition = partition};
    node_set sources = 0;
    if (partition->end_count > RULESET_NODES_MAX)
        return; /* A ruleset cannot have more nodes. */
    for (size_t i = 0; i < partition->link_count; i++) {
        cuts.lost[partition->links[i].from] |= node_set_of(partition->links[i].to);
        sources |= node_set_of(partition->links[i].from);
    }
    cuts.all = node_set_all(partition->end_count);
    for (size_t number = 1; sources; number++) {
        struct experiment_step step = {.action = EXPERIMENT_CUT};
        node_set part = is_split(&cuts) ? sources : find_alike(&cuts, node_set_first(sources));
        if (is_split(&cuts)) {
            describe_split(nemesis, &cuts, &step);
        } else {
            add_ends(nemesis, &cuts, part, &step);
            add_ends(nemesis, &cuts, cuts.lost[node_set_first(part)], &step);
        }
        if (number == 1)
            memcpy(step.name, partition->name, sizeof(step.name));
        else
            snprintf(step.name, sizeof(step.name), "%.40s/%zu", partition->name, number);
        add_part(nemesis, &cuts, part, &step, at_ns);
        sources &= ~part;
    }
}

static void end_rule(struct nemesis *nemesis, size_t rule, uint64_t at_ns)
{
    size_t end =
        nemesis_plan_end(nemesis, nemesis->rules[rule].record, nemesis_timeline_ns(nemesis));
    nemesis->rules[rule].stage = RULE_ENDING;
    conclude(nemesis, take_as_played(nemesis, end, at_ns));
}

void external_note_heal(struct nemesis *nemesis, const char *name, uint64_t at_ns)
{
    for (size_t i = nemesis->rule_count; i-- > 0;) {
        struct nemesis_rule *rule = &nemesis->rules[i];
        if (rule->rule.fault_count || strcmp(rule->rule.name, name) != 0)
            continue;
        (void)nemesis_measure(nemesis, rule, true, &(struct error){0});
        end_rule(nemesis, i, at_ns);
    }
}

/* ---- faults and clocks ----------------------------------------------------------------------- */

void external_note_fault(struct nemesis *nemesis, const struct ruleset_fault *fault, uint64_t at_ns)
{
    struct experiment_step step = {
        .action = EXPERIMENT_FAULT, .fault = *fault, .both_ways = fault->both_ways};
    snprintf(step.name, sizeof(step.name), "%.*s", RULESET_NAME_MAX - 1, fault->name);
    add_single(nemesis, &step, fault->route[0] ? "route" : fault->link.from);
    add_single(nemesis, &step, fault->route[0] ? fault->route : fault->link.to);
    size_t index = add_played(nemesis, &step, at_ns);
    struct cluster_rule *rule = nemesis_stage_rule(nemesis, index);
    rule->faults = memory_copy(fault, 1, sizeof(*fault));
    rule->fault_count = 1;
    conclude(nemesis, index);
}

/* Its counter has vanished with the fault, so the rule cannot be measured any more. */
static void remove_fault(struct nemesis *nemesis, size_t index, size_t fault, uint64_t affected,
                         uint64_t at_ns)
{
    struct cluster_rule *rule = &nemesis->rules[index].rule;
    size_t record = nemesis->rules[index].record;
    bool is_last = rule->fault_count == 1;
    struct text evidence = {0};
    text_append(&evidence, "affected %" PRIu64 " packet%s", affected, affected == 1 ? "" : "s");
    if (affected || (is_last && nemesis->records[record].proof == NEMESIS_PENDING))
        nemesis_set_proof(nemesis, record, affected ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    text_free(&evidence);
    if (is_last)
        end_rule(nemesis, index, at_ns);
    else
        rule->faults[fault] = rule->faults[--rule->fault_count];
}

void external_note_removal(struct nemesis *nemesis, const char *name, uint64_t affected,
                           uint64_t at_ns)
{
    for (size_t i = 0; i < nemesis->rule_count; i++)
        for (size_t k = 0; k < nemesis->rules[i].rule.fault_count; k++)
            if (strcmp(nemesis->rules[i].rule.faults[k].name, name) == 0) {
                remove_fault(nemesis, i, k, affected, at_ns);
                return;
            }
}

void external_note_clock(struct nemesis *nemesis, const struct ruleset_clock *clock)
{
    struct experiment_step step = {.action = EXPERIMENT_CLOCK, .clock = clock->rule};
    if (nemesis_find_node(&nemesis->setup.experiment->cluster, clock->node) == nemesis->state.count)
        return; /* A client's clock is no fault of the cluster. */
    add_single(nemesis, &step, clock->node);
    nemesis->adopted_ns = nemesis_now(nemesis);
    nemesis_begin_now(nemesis, external_make_record(nemesis, finish_step(&step)), SELECT_NO_LEADER);
    nemesis->adopted_ns = 0;
}

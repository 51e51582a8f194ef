/* Decides how long a row lasts, and writes its steps.
 *
 * 1. --for is the length of each partition, and of each outage that --only has selected.
 * 2. Otherwise a long outage (nodes.c) takes 10 s, and any other fault the time of its type.
 * 3. If a replica may take over, the fault goes on until the cluster has reacted. --for is then
 *    the limit. */
#include <string.h>

#include "chaos/check/liveness/steady.h"
#include "chaos/experiment/times.h"
#include "chaos/try/plan/internal.h"
#include "proxy/base/minmax.h"
#include "proxy/base/units.h"

#define REST_MAX_NS (30 * NS_PER_S)
#define SHORT_PARTITION_NS (2 * NS_PER_S)
#define USUAL_RECOVERY_NS (1500 * NS_PER_MS)
#define USUAL_WRITE_NS (25 * NS_PER_MS)

static uint64_t choose_length_ns(const struct plan_input *input, enum try_fault fault,
                                 const char *target, const struct try_timeline *timeline)
{
    const struct row_type *type = &plan_row_types[fault];
    if (input->for_ns && (type->is_partition || (plan_is_outage(fault) && input->only_count)))
        return input->for_ns;
    if (type->is_partition && fault != TRY_ISOLATE && timeline->follows_isolations)
        return SHORT_PARTITION_NS;
    if (plan_is_outage(fault) && plan_needs_long_outage(input->facts, target))
        return TIMES_OUTAGE_NS;
    return type->seconds * NS_PER_S;
}

uint64_t plan_estimate_ns(const struct plan_input *input, enum try_fault fault, const char *target)
{
    const struct compound_schedule *schedule = plan_find_schedule(fault);
    if (plan_find_halfway(fault))
        return plan_estimate_halfway_ns(input, fault);
    if (!schedule)
        return choose_length_ns(input, fault, target, &(struct try_timeline){0}) +
               USUAL_RECOVERY_NS;
    return (schedule->elections + schedule->restarts) * USUAL_RECOVERY_NS +
           compound_count_writes(schedule) * USUAL_WRITE_NS;
}

/* Returns the longest time that the step may last, or 0 if its length is fixed. */
static uint64_t choose_limit_ns(const struct plan_input *input, enum try_fault kind,
                                const char *target, const struct try_timeline *timeline)
{
    const struct steady_fault fault = {.limit_ns = input->for_ns
                                                       ?: plan_find_wait_ns(input->facts, target)};
    if (!plan_expects_failover(input->facts, kind, target) || !fault.limit_ns)
        return 0;
    if (!timeline->reactions)
        return fault.limit_ns;
    return steady_find_wait_ns(&fault, timeline->reactions) / NS_PER_S * NS_PER_S;
}

/* A step that also selects a finished job would count as one without an effect. */
static void append_all_nodes(const struct cluster_facts *facts, enum try_fault fault,
                             struct text *out)
{
    if (!json_array_size(facts_find_key(facts, "cluster", "jobs")) && !plan_find_spared(facts)) {
        text_append(out, "all");
        return;
    }
    text_append(out, "\"");
    plan_append_nodes(facts, plan_find_exposed(facts, fault), out);
    text_append(out, "\"");
}

/* Notes which keys of the cluster the step needs. */
static void note_needs(const struct cluster_facts *facts, enum try_fault fault, const char *target,
                       struct try_timeline *timeline)
{
    node_set nodes = plan_find_candidates(facts, target) & plan_find_exposed(facts, fault);
    timeline->loses_power |= plan_loses_power(fault);
    if (plan_loses_power(fault) && (!plan_hits_all_nodes(fault) || plan_find_spared(facts)))
        timeline->has_own_disks |= plan_have_own_disks(facts, nodes);
    timeline->runs_scripts |= plan_row_types[fault].setup == SETUP_SCRIPTS;
    if (plan_is_outage(fault))
        timeline->dependencies |= nodes & plan_find_dependencies(facts);
}

void plan_append_steps(struct experiment_step *steps, size_t count, struct text *out)
{
    for (size_t i = 0; i < count; i++) {
        text_append(out, "  - ");
        step_format(&steps[i], out);
        text_append(out, "\n");
        experiment_free_step(&steps[i]);
    }
}

static void add_simple_step(const struct plan_input *input, enum try_fault fault,
                            const char *target, struct try_timeline *timeline)
{
    const struct row_type *type = &plan_row_types[fault];
    struct text *out = &timeline->steps, all = {0};
    char duration[UNITS_TEXT_MAX];
    uint64_t at_ns = (timeline->next_ns ?: TRY_BASELINE_NS) + timeline->rest_ns;
    uint64_t for_ns = choose_length_ns(input, fault, target, timeline);
    uint64_t limit_ns = choose_limit_ns(input, fault, target, timeline);
    bool is_extended = type->is_partition && timeline->partition_ns > for_ns;
    uint64_t extension_ns = is_extended ? timeline->partition_ns - for_ns : 0;
    for_ns += extension_ns;
    timeline->rest_ns = min_uint64(extension_ns, REST_MAX_NS);
    append_all_nodes(input->facts, fault, &all);
    for (size_t i = 0; i < ROW_STEPS_MAX && type->steps[i]; i++) {
        text_append(out, "  - {at: %s, ", units_format_duration(at_ns, duration));
        plan_append_pattern(type->steps[i], *target ? target : all.data, out);
        text_append(out, ", for: %s", units_format_duration(for_ns, duration));
        if (for_ns < limit_ns)
            text_append(out, ", until: steady, limit: %s",
                        units_format_duration(limit_ns, duration));
        text_append(out, "}\n");
    }
    text_free(&all);
    timeline->next_ns = at_ns + for_ns + TRY_GAP_NS;
    note_needs(input->facts, fault, target, timeline);
}

void plan_add_step(const struct plan_input *input, enum try_fault fault, const char *target,
                   struct try_timeline *timeline)
{
    if (plan_find_halfway(fault))
        plan_add_halfway_steps(input, fault, target, timeline);
    else
        add_simple_step(input, fault, target, timeline);
}

static bool is_usual_split(const struct cluster_facts *facts, enum try_fault fault,
                           const char *target)
{
    struct text minority = {0};
    plan_append_minority(facts, 0, &minority);
    bool is_usual = fault == TRY_SPLIT && strcmp(text_get(&minority), target) == 0;
    text_free(&minority);
    return is_usual;
}

static void add_each_split(const struct plan_input *input, struct try_timeline *timeline)
{
    struct text minority = {0};
    for (size_t i = 0; plan_append_minority(input->facts, i, &minority); i++) {
        plan_add_step(input, TRY_SPLIT, text_get(&minority), timeline);
        text_clear(&minority);
    }
    text_free(&minority);
}

void plan_add_steps_for_any_leader(const struct plan_input *input, enum try_fault fault,
                                   const char *target, struct try_timeline *timeline)
{
    const struct cluster_facts *facts = input->facts;
    node_set named = plan_find_named(facts, target);
    bool is_one_name = named && !strpbrk(target, ", ");
    bool follows_role = plan_has_roles(facts) && fault != TRY_ISOLATE;
    if (!follows_role && is_usual_split(facts, fault, target)) {
        add_each_split(input, timeline);
        return;
    }
    if (follows_role || !is_one_name) {
        plan_add_step(input, fault, target, timeline);
        return;
    }
    node_set left = plan_find_group(facts, node_set_first(named)) & plan_find_exposed(facts, fault);
    for (; left; left &= left - 1)
        if (!*plan_find_obstacle(facts, node_set_of(node_set_first(left)), fault))
            plan_add_step(input, fault, facts->nodes[node_set_first(left)].name, timeline);
}

/* Plays external steps. adopt.c records external changes, and forget.c bounds the records. */
#include "chaos/nemesis/external.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/external.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/step/play.h"

struct nemesis_record external_make_record(struct nemesis *nemesis, struct experiment_step *step)
{
    const struct experiment_workload *workload = &nemesis->setup.experiment->workload;
    step->at_ns = nemesis_timeline_ns(nemesis);
    return (struct nemesis_record){.step = step,
                                   .owned_step = step,
                                   .number = SIZE_MAX - nemesis->external_count++,
                                   .is_external = true,
                                   .is_not_replayed =
                                       workload_type_of(workload->kind)->runs_command};
}

const struct nemesis_record *external_find_stop(const struct nemesis *nemesis, size_t node)
{
    size_t record;
    return nemesis_player_of(EXPERIMENT_RESTART)->find_fault(nemesis, node, &record)
               ? &nemesis->records[record]
               : NULL;
}

const struct nemesis_record *external_find_disk_fault(const struct nemesis *nemesis, size_t node)
{
    return nemesis->nodes[node].disk ? &nemesis->records[nemesis->nodes[node].disk_record] : NULL;
}

int external_find_leader(const struct nemesis *nemesis, node_set among)
{
    return nemesis_find_leader_among(nemesis, among & ~nemesis_find_minority(nemesis));
}

/* ---- checking a step ------------------------------------------------------------------------- */

static const struct nemesis_rule *find_rule(const struct nemesis *nemesis, const char *name)
{
    for (size_t i = 0; i < nemesis->rule_count; i++)
        if (strcmp(nemesis->rules[i].rule.name, name) == 0)
            return &nemesis->rules[i];
    return NULL;
}

/* The name is only checked if the step has one. Otherwise it gets one as severd would choose it. */
[[nodiscard]]
static int check_name(const struct nemesis *nemesis, struct experiment_step *step,
                      struct error *error)
{
    bool is_fault = step_has_link_fault(step->action);
    const struct nemesis_rule *rule = find_rule(nemesis, step->name);
    if (step_ends_by_name(step->action) && step->name[0] &&
        (!rule || !nemesis_may_end(nemesis, rule->record, true) ||
         !step_can_end(step->action, nemesis->records[rule->record].step->action)))
        return error_set(error, -EINVAL, "this step cannot end '%s'%s", step->name,
                         rule ? "" : ", which is not active");
    if (!is_fault && !step_is_partition(step->action))
        return 0;
    if (rule)
        return error_set(error, -EEXIST, "'%s' is already active: choose another name", step->name);
    for (size_t number = 1; !step->name[0] || find_rule(nemesis, step->name); number++)
        snprintf(step->name, sizeof(step->name), "%s-%zu",
                 is_fault ? ruleset_fault_type_name(step->fault.type)
                          : step_action_name(step->action),
                 number);
    return 0;
}

const struct nemesis_record *external_find_conflict(const struct nemesis *nemesis,
                                                    const struct nemesis_record *record,
                                                    size_t node)
{
    enum experiment_action action = record->step->action;
    const struct nemesis_record *fault = NULL;
    size_t index;
    if (!nemesis->external_count && !record->is_external)
        return NULL;
    if (step_is_setting(action) && nemesis_player_of(action)->find_fault(nemesis, node, &index))
        fault = &nemesis->records[index];
    else if (step_type_of(action)->family == STEP_PROCESS || step_stops_nodes(action) ||
             disk_fault_damages(record->step->disk.kind))
        fault = external_find_stop(nemesis, node);
    return fault && fault->is_external != record->is_external ? fault : NULL;
}

[[nodiscard]]
static int check_node(const struct nemesis *nemesis, const struct nemesis_record *record,
                      size_t node, struct error *error)
{
    const struct experiment_step *step = record->step;
    static const char *const states[] = {"down", "running", "paused"};
    const char *name = nemesis->setup.experiment->cluster.nodes[node];
    const struct nemesis_record *other = external_find_conflict(nemesis, record, node);
    enum cluster_node_state state = nemesis->cluster->state(nemesis->context, node);
    if (nemesis->nodes[node].unconfirmed || node_set_has(nemesis->aimed, node))
        return error_set(error, -EAGAIN, "an earlier step on %s is not complete", name);
    if (other)
        return error_set(error, -EAGAIN, "%s is under a fault of the experiment: %s", name,
                         other->description);
    if (!nemesis_accepts(nemesis, step, node))
        return error_set(error, -EEXIST, "%s is %s, so it cannot be %s", name, states[state],
                         step_type_of(step->action)->signal.participle);
    if (disk_fault_damages(step->disk.kind) && state != CLUSTER_DOWN)
        return error_set(error, -EEXIST, "%s is %s: first run severctl power-off %s", name,
                         states[state], name);
    return 0;
}

int external_play(struct nemesis *nemesis, struct experiment_step *step, size_t *index,
                  struct error *error)
{
    struct nemesis_record record = external_make_record(nemesis, step);
    struct error cause = {0};
    node_set nodes = 0;
    nemesis_note_exits(nemesis);
    bool needs_leader = select_needs_leader(step, &nemesis->external_memory);
    int leader = needs_leader ? nemesis_find_leader(nemesis) : SELECT_NO_LEADER;
    if (needs_leader && leader == SELECT_NO_LEADER)
        return error_set(error, -EAGAIN, "no node is the leader");
    if (nemesis_select(nemesis, &record, leader, &nodes, &cause) < 0)
        return error_set(error, -EINVAL, "%s", cause.message);
    int code = 0;
    for (size_t i = 0; code == 0 && i < nemesis->state.count; i++)
        code = node_set_has(nodes, i) ? check_node(nemesis, &record, i, error) : 0;
    code = code ?: check_name(nemesis, step, error);
    if (code == 0)
        *index = nemesis_begin_now(nemesis, record, leader);
    return code;
}

static struct experiment_step *make_restart(const char *name)
{
    struct experiment_selector member = {0};
    struct text text = {0};
    snprintf(member.name, sizeof(member.name), "%s", name);
    text_append(&text, "restart: %s", name);
    const struct experiment_group group = {.members = memory_copy(&member, 1, sizeof(member)),
                                           .count = 1};
    const struct experiment_step step = {.action = EXPERIMENT_RESTART,
                                         .text = text.data,
                                         .groups = memory_copy(&group, 1, sizeof(group)),
                                         .group_count = 1};
    return memory_copy(&step, 1, sizeof(step));
}

bool external_note_return(struct nemesis *nemesis, size_t node)
{
    const struct nemesis_record *stop = external_find_stop(nemesis, node);
    if (nemesis->nodes[node].unconfirmed)
        return false;
    struct experiment_step *step = make_restart(nemesis->setup.experiment->cluster.nodes[node]);
    struct nemesis_record record = external_make_record(nemesis, step);
    record.is_external = !stop || stop->is_external;
    record.is_not_replayed = true; /* The launcher will do this again. */
    nemesis_begin_now(nemesis, record, SELECT_NO_LEADER);
    return true;
}

static bool may_be_active(const struct nemesis_record *record)
{
    return record->is_external && !record->is_automatic && !record->is_refused &&
           step_lasts(record->step) && step_type_of(record->step->action)->ended_by;
}

/* Returns the number of ends that it has begun. */
static size_t begin_ends(struct nemesis *nemesis, bool starts_nodes)
{
    size_t count = 0;
    for (size_t i = 0, played = nemesis->played; i < played; i++) {
        if (!may_be_active(&nemesis->records[i]))
            continue;
        struct nemesis_record end = nemesis_make_end(nemesis, i, nemesis_timeline_ns(nemesis));
        if (step_starts_nodes(end.step->action) == starts_nodes &&
            nemesis_update_end(nemesis, &end)) {
            nemesis_begin_now(nemesis, end, SELECT_NO_LEADER);
            count++;
        } else {
            nemesis_free_record(&end);
        }
    }
    return count;
}

bool external_is_complete(const struct nemesis *nemesis)
{
    for (size_t i = nemesis->completed; i < nemesis->played; i++)
        if (nemesis->records[i].is_external && !nemesis->records[i].done_ns)
            return false;
    return true;
}

/* The restarts come last, so that a node does not start with a full disk. */
size_t external_end_faults(struct nemesis *nemesis, size_t *first)
{
    *first = nemesis->played;
    nemesis_note_exits(nemesis);
    size_t count = begin_ends(nemesis, false);
    const struct experiment_localhost *localhost = nemesis->setup.experiment->cluster.localhost;
    if (localhost && localhost->is_suite) /* The suite could not stop a server that we start. */
        return count;
    return count + begin_ends(nemesis, true);
}

void external_refuse(struct nemesis *nemesis, size_t index, const struct error *error)
{
    struct nemesis_record *record = &nemesis->records[index];
    record->is_refused = record->is_not_replayed = true;
    record->proof = NEMESIS_UNPROVED;
    free(record->evidence);
    record->evidence = memory_copy_text(error->message);
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (nemesis->nodes[i].process_record == index)
            nemesis->nodes[i].unconfirmed = false;
    nemesis_unstage(nemesis, index);
}

bool external_has_ended(const struct nemesis *nemesis, size_t index)
{
    for (size_t i = index + 1; i < nemesis->record_count; i++)
        if (nemesis->records[i].is_automatic && nemesis->records[i].fault == index &&
            !nemesis->records[i].done_ns)
            return false;
    return true;
}

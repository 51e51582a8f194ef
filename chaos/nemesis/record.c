/* Rules about the records of a run that need no other state. */
#include "chaos/nemesis/record.h"

#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/nemesis/cluster.h"

const char *nemesis_proof_name(enum nemesis_proof proof)
{
    static const char *const names[] = {"not needed", "pending", "proved", "unproved", "violated"};
    return names[proof];
}

uint64_t nemesis_acted_ns(const struct nemesis_record *record)
{
    return record->aim_end_ns ? 0 : record->aimed_ns ?: record->played_ns;
}

const char *nemesis_proof_word(const struct nemesis_record *record)
{
    enum experiment_action action = record->step->action;
    if (record->is_skipped)
        return "NOT TRIGGERED";
    if (record->is_interrupted && record->proof == NEMESIS_PROVED)
        return "was interrupted";
    if (record->proof != NEMESIS_UNPROVED && record->proof != NEMESIS_VIOLATED)
        return step_type_of(action)->family == STEP_COMMAND ? "succeeded" : "took effect";
    return step_type_of(action)->on_failure == STEP_BLOCKS_PASS || step_starts_nodes(action)
               ? "FAILED"
               : "NO EFFECT";
}

/* The listed kinds are required. Without a list, partitions, kills and power losses show that
 * faults reach the network, the processes and the files. A split shows nothing, because it may have
 * stopped only clients. */
struct nemesis_tally nemesis_count_kinds(const struct experiment_nemesis *options,
                                         const struct nemesis_record *records, size_t count)
{
    unsigned usual =
        options->kinds & (1U << NEMESIS_PARTITION | 1U << NEMESIS_KILL | 1U << NEMESIS_POWER_OFF);
    struct nemesis_tally tally = {.missing = options->kinds};
    if (usual && !options->kinds_are_listed)
        tally.missing = usual;
    for (size_t i = 0; i < count; i++) {
        const struct experiment_step *step = records[i].owned_step;
        enum nemesis_kind kind = step ? experiment_nemesis_kind_of(step) : NEMESIS_KINDS;
        if (kind == NEMESIS_KINDS || records[i].is_automatic || records[i].is_external ||
            records[i].is_in_startup)
            continue;
        tally.injected[kind]++;
        if (records[i].writes.state == WRITES_ARRIVED && records[i].proof == NEMESIS_PROVED)
            tally.missing &= ~(1U << kind);
        if ((records[i].proof == NEMESIS_PROVED ||
             (records[i].proof == NEMESIS_PENDING && records[i].awaits_load)) &&
            step_type_of(step->action)->clients != STEP_CLIENTS_FOLLOW_SIDE)
            tally.missing &= ~(1U << kind);
    }
    return tally;
}

bool nemesis_trigger_had_effect(const char *pattern, const struct nemesis_record *records,
                                size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (records[i].owned_step && records[i].proof == NEMESIS_PROVED &&
            strcmp(records[i].step->when.pattern, pattern) == 0)
            return true;
    return false;
}

static uint64_t took_ns(const struct nemesis_record *record)
{
    return record->proved_ns - record->played_ns;
}

struct nemesis_attempts nemesis_find_attempts(const char *name,
                                              const struct nemesis_record *records, size_t count)
{
    struct nemesis_attempts attempts = {0};
    node_set succeeded = 0;
    for (size_t i = 0; i < count; i++) {
        const struct nemesis_record *record = &records[i];
        succeeded = step_can_lose_data(record->step) ? 0 : succeeded;
        if (!step_is_named_command(record->step) || strcmp(record->step->name, name) != 0)
            continue;
        attempts.count++;
        node_set nodes = record->nodes ?: node_set_of(CLUSTER_HOST);
        attempts.has_stopped_working |= record->proof == NEMESIS_UNPROVED && (nodes & succeeded);
        if (record->proof == NEMESIS_PROVED && !record->is_interrupted) {
            attempts.has_worked_again |= (nodes & succeeded) != 0;
            attempts.first_success = attempts.first_success ?: record;
            succeeded |= nodes;
        }
        attempts.is_running |= record->commands != 0;
        if (record->is_interrupted || record->proof == NEMESIS_UNPROVED)
            attempts.failure = record;
        else if (record->proof == NEMESIS_PROVED &&
                 (!attempts.success || took_ns(record) < took_ns(attempts.success)))
            attempts.success = record;
    }
    return attempts;
}

const struct nemesis_record *nemesis_find_lasting_failure(const struct nemesis_record *records,
                                                          size_t count, bool is_repeatable)
{
    for (size_t i = 0; i < count; i++)
        if (records[i].is_lasting_failure &&
            nemesis_find_attempts(records[i].step->name, records, count).has_worked_again ==
                is_repeatable)
            return &records[i];
    return NULL;
}

bool nemesis_disturbed_startup(const struct nemesis_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (records[i].is_in_startup && records[i].proof == NEMESIS_PROVED &&
            step_type_of(records[i].step->action)->family != STEP_COMMAND)
            return true;
    return false;
}

bool nemesis_excuses_status(const struct experiment_cluster *cluster, size_t node, int exit_status)
{
    if (exit_status < 0)
        return false;
    bool has_quorum =
        !cluster->is_stack || (cluster->leader_line && !cluster->has_recognized_leader);
    return (exit_status == 0 && has_quorum) || cluster->minority_exits[exit_status] ||
           restart_policy_expects(experiment_restart_of(cluster, node), exit_status) ||
           (has_quorum && exit_status == system_type_of(cluster->system)->leaves_with);
}

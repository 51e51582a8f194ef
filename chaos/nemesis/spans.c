#include "chaos/nemesis/spans.h"

#include <string.h>

#include "chaos/experiment/step/step.h"
#include "proxy/base/array.h"

bool spans_is_fault(const struct nemesis_record *record)
{
    const struct experiment_step *step = record->step;
    return !record->is_automatic && !record->is_skipped && !record->is_in_startup &&
           !record->is_refused && step_type_of(step->action)->family != STEP_COMMAND &&
           (!step_ends_fault(step) || step_starts_nodes(step->action));
}

bool spans_has_own_fault(const struct nemesis_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (records[i].is_not_replayed && spans_is_fault(&records[i]))
            return true;
    return false;
}

uint64_t spans_find_end(const struct nemesis_record *records, size_t count, size_t index,
                        size_t node)
{
    const struct experiment_step *fault = records[index].step;
    for (size_t i = index + 1; i < count && records[i].done_ns; i++) {
        const struct nemesis_record *later = &records[i];
        enum experiment_action action = later->step->action;
        const char *process = later->step->process;
        bool ends = node_set_has(later->nodes, node) &&
                    (!*process || strcmp(process, fault->process) == 0) &&
                    (step_is_setting(fault->action)
                         ? action == fault->action
                         : step_ends_fault(later->step) && !step_is_setting(action));
        if (step_changes_network(action))
            ends =
                later->is_automatic ? later->fault == index : step_is_ended_by(fault, later->step);
        else if (step_changes_network(fault->action))
            ends = false;
        if (ends && later->is_external == records[index].is_external)
            return later->done_ns;
    }
    return HISTORY_NEVER;
}

/* Returns when the node next responded, or from_ns if it was alive then. */
static uint64_t find_return(const struct periods *periods, size_t node, uint64_t from_ns)
{
    for (size_t i = 0; i < periods->count; i++)
        if (periods->items[i].end_ns > from_ns && node_set_has(periods->items[i].alive, node))
            return periods->items[i].begin_ns > from_ns ? periods->items[i].begin_ns : from_ns;
    return HISTORY_NEVER;
}

/* Only a uniform jitter has an upper bound. */
uint64_t spans_longest_delay_ns(const struct experiment_step *step)
{
    const struct ruleset_fault *fault = &step->fault;
    if (!step_has_link_fault(step->action) || fault->type != RULESET_LATENCY ||
        (fault->latency.jitter_ns && fault->latency.distribution != RULESET_UNIFORM))
        return 0;
    return fault->latency.delay_ns + fault->latency.jitter_ns;
}

static struct check_fault find_span(const struct nemesis_record *records, size_t count,
                                    size_t index, const struct periods *periods)
{
    const struct nemesis_record *record = &records[index];
    const struct experiment_step *step = record->step;
    struct check_fault fault = {.begin_ns = record->done_ns,
                                .idle_ns = record->idle_ns,
                                .delay_ns = spans_longest_delay_ns(step),
                                .line = step->line,
                                .awaits_writes = step->awaited_writes > 0};
    if (step_replaces_pods(step->action))
        fault.begin_ns = record->played_ns;
    if (!step_lasts(step) || step_changes_network(step->action)) {
        fault.end_ns = step_lasts(step) ? spans_find_end(records, count, index, 0) : HISTORY_NEVER;
        return fault;
    }
    fault.stops_nodes = !step_is_setting(step->action);
    for (size_t node = 0; node < RULESET_NODES_MAX; node++) {
        if (!node_set_has(record->nodes, node))
            continue;
        uint64_t end_ns = spans_find_end(records, count, index, node);
        if (fault.stops_nodes)
            end_ns = find_return(periods, node, end_ns);
        fault.end_ns = end_ns > fault.end_ns ? end_ns : fault.end_ns;
    }
    return fault;
}

void spans_find(const struct nemesis_record *records, size_t count, struct periods *periods)
{
    for (size_t i = 0; i < count; i++) {
        if (!records[i].done_ns || records[i].is_external || !spans_is_fault(&records[i]))
            continue;
        struct check_fault fault = find_span(records, count, i, periods);
        /* The restart of a stopped node only ends a fault. */
        bool ends_fault = false;
        for (size_t k = 0; step_ends_fault(records[i].step) && k < periods->fault_count; k++)
            ends_fault |=
                periods->faults[k].stops_nodes && periods->faults[k].end_ns >= fault.begin_ns;
        if (fault.end_ns && !ends_fault)
            ARRAY_APPEND(periods->faults, periods->fault_count, fault);
    }
}

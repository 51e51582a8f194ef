#include "chaos/nemesis/suspects.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/text.h"

bool suspects_is_fault(const struct experiment_step *step)
{
    return step_type_of(step->action)->family == STEP_COMMAND
               ? step_is_named_command(step) && !step->is_final
               : !step_ends_fault(step) || step->changes_address;
}

static bool may_share_node(const struct experiment_group *a, const struct experiment_group *b)
{
    for (size_t i = 0; i < a->count; i++)
        for (size_t k = 0; k < b->count; k++)
            if (a->members[i].kind != EXPERIMENT_NODE_NAMED ||
                b->members[k].kind != EXPERIMENT_NODE_NAMED ||
                ruleset_group_kind_of(a->members[i].name) ||
                ruleset_group_kind_of(b->members[k].name) ||
                strcmp(a->members[i].name, b->members[k].name) == 0)
                return true;
    return false;
}

size_t suspects_find_owner(const struct experiment *experiment, size_t index)
{
    const struct experiment_step *end = &experiment->steps[index];
    for (size_t i = index; step_ends_fault(end) && i-- > 0;) {
        const struct experiment_step *fault = &experiment->steps[i];
        if (!step_lasts(fault) || (fault->for_ns && fault->at_ns + fault->for_ns <= end->at_ns))
            continue;
        if (step_ends_by_name(end->action) ? step_is_ended_by(fault, end)
                                           : step_can_end(end->action, fault->action) &&
                                                 may_share_node(fault->groups, end->groups))
            return i;
    }
    return index;
}

static int compare_suspects(const void *first, const void *second)
{
    const struct suspect *a = first, *b = second;
    if (a->is_unlikely != b->is_unlikely)
        return a->is_unlikely - b->is_unlikely;
    if (a->distance_ns != b->distance_ns)
        return a->distance_ns < b->distance_ns ? -1 : 1;
    return (a->step < b->step) - (a->step > b->step);
}

struct suspect *suspects_rank(const struct experiment *experiment,
                              const struct suspect_clues *clues, bool includes_commands,
                              size_t *count)
{
    struct suspect *ranked = memory_allocate_zeroed(experiment->step_count + 1, sizeof(*ranked));
    uint64_t failure_ns = clues->failure_ns ? clues->failure_ns : experiment->duration_ns;
    size_t faults = 0, next_fact = 0;
    for (size_t i = 0; i < experiment->step_count; i++)
        faults += suspects_is_fault(&experiment->steps[i]);
    *count = 0;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        struct suspect_facts facts = {0};
        /* The numbers differ if the journal does not mark its faults, or the replay was edited. */
        if (faults == clues->fact_count && suspects_is_fault(step))
            facts = clues->facts[next_fact++];
        if (suspects_find_owner(experiment, i) != i ||
            (!includes_commands && !step_is_named_command(step) &&
             step_type_of(step->action)->family == STEP_COMMAND))
            continue;
        uint64_t end_ns =
            step_lasts(step) && !step->for_ns ? failure_ns : step->at_ns + step->for_ns;
        ranked[(*count)++] = (struct suspect){
            .step = i,
            .distance_ns = end_ns < failure_ns ? failure_ns - end_ns : 0,
            .is_unlikely = facts.had_no_effect || facts.is_late || step->at_ns > failure_ns,
            .names_nodes = facts.names_nodes};
    }
    qsort(ranked, *count, sizeof(*ranked), compare_suspects);
    return ranked;
}

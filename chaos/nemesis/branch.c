#include "chaos/nemesis/branch.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/nemesis/internal.h"
#include "chaos/nemesis/suspects.h"

size_t branch_find(const struct experiment_recording *recording)
{
    size_t faults = 0;
    for (size_t i = 0; i < recording->step_count; i++)
        if (suspects_is_fault(&recording->steps[i]) && ++faults && recording->steps[i].is_omitted)
            return faults;
    return 0;
}

static bool is_fault(const struct nemesis_record *record)
{
    return !record->is_automatic && !record->is_external && suspects_is_fault(record->step);
}

/* Returns the index of the first fault from `index` on, or the number of steps. */
static size_t find_fault(const struct experiment_recording *recording, size_t index)
{
    while (index < recording->step_count && !suspects_is_fault(&recording->steps[index]))
        index++;
    return index;
}

static bool is_as_recorded(const struct nemesis_record *record, const struct experiment_step *step)
{
    const struct experiment_step *named = record->named;
    if (record->step->action != step->action)
        return false;
    if (!named || !record->owned_step || !step_stops_nodes(step->action))
        return true;
    bool same = named->groups->count == step->groups->count;
    for (size_t i = 0; same && i < step->groups->count; i++)
        same = strcmp(step_selector_word(&named->groups->members[i]),
                      step_selector_word(&step->groups->members[i])) == 0;
    return same;
}

/* Finds the recorded step for the first one of the queue, unless the run has had other faults. */
static bool find_place(const struct nemesis *nemesis, const struct experiment_recording *recording,
                       size_t *place)
{
    for (size_t i = 0, next = 0; i <= nemesis->played; i++) {
        if (!is_fault(&nemesis->records[i]))
            continue;
        *place = find_fault(recording, next);
        if (*place == recording->step_count ||
            !is_as_recorded(&nemesis->records[i], &recording->steps[*place]))
            return false;
        next = *place + 1;
    }
    return true;
}

/* The recorded times include the postponements, so they are converted to those of this timeline. */
static void replace_queue(struct nemesis *nemesis, const struct experiment_recording *recording,
                          size_t place)
{
    uint64_t now_ns = nemesis->records[nemesis->played].step->at_ns;
    uint64_t recorded_ns = recording->steps[place].at_ns;
    size_t kept = nemesis->played;
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        if (nemesis->records[i].is_external)
            nemesis->records[kept++] = nemesis->records[i];
        else
            nemesis_free_record(&nemesis->records[i]);
    }
    nemesis->record_count = kept;
    nemesis->step_count = place;
    for (size_t i = 0, index = 0; i < nemesis->played; i++) {
        if (!is_fault(&nemesis->records[i]))
            continue;
        index = find_fault(recording, index);
        const struct experiment_step *step = &recording->steps[index++];
        uint64_t end_ns = step->at_ns + step->for_ns;
        if (step->for_ns) /* The end of a fault that is already over is discarded later. */
            nemesis_plan_end(nemesis, i,
                             now_ns + (end_ns > recorded_ns ? end_ns - recorded_ns : 0));
    }
    for (size_t i = place; i < recording->step_count && !recording->steps[i].is_final; i++) {
        recording->steps[i].at_ns = now_ns + (recording->steps[i].at_ns - recorded_ns);
        nemesis_enqueue(nemesis, (struct nemesis_record){.step = &recording->steps[i]});
    }
}

static uint64_t find_duration_ns(const struct nemesis *nemesis,
                                 const struct experiment_recording *recording, size_t place)
{
    uint64_t duration_ns = nemesis->setup.experiment->duration_ns;
    if (recording->duration_ns >= duration_ns)
        return duration_ns;
    return nemesis->records[nemesis->played].step->at_ns + recording->duration_ns -
           recording->steps[place].at_ns;
}

bool branch_take(struct nemesis *nemesis)
{
    struct nemesis_branch *branch = &nemesis->setup.branch;
    size_t faults = 0, place = 0;
    for (size_t i = 0; branch->fault && i <= nemesis->played; i++)
        faults += is_fault(&nemesis->records[i]);
    if (!branch->fault || faults != branch->fault)
        return false;
    branch->fault = 0;
    struct experiment_recording recording = branch->load(branch->context);
    if (!find_place(nemesis, &recording, &place))
        return false;
    uint64_t duration_ns = find_duration_ns(nemesis, &recording, place);
    replace_queue(nemesis, &recording, place);
    memcpy(nemesis->recorded_names, nemesis->setup.experiment->cluster.nodes,
           nemesis->state.count * RULESET_NAME_MAX);
    free(nemesis->generator);
    nemesis->generator = NULL;
    branch->on_taken(branch->context, duration_ns);
    return true;
}

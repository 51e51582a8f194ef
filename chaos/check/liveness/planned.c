#include "chaos/check/liveness/planned.h"

#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"
#include "proxy/base/array.h"

bool planned_has_leader_changed(const struct check_timeline *timeline, uint64_t from_ns,
                                uint64_t until_ns)
{
    node_set leaders = 0;
    bool has_changed = false;
    for (size_t i = 0; i < timeline->role_span_count; i++) {
        const struct check_role_span *span = &timeline->role_spans[i];
        if (span->begin_ns <= from_ns)
            node_set_put(&leaders, span->node, span->leads);
        else if (span->begin_ns < until_ns)
            has_changed |= span->leads != node_set_has(leaders, span->node);
    }
    return has_changed && node_set_count(leaders) == 1;
}

/* Ends the last marked period at `at_ns`, and turns its last nanosecond into a fault. */
static void append_mark(struct check_timeline *timeline, uint64_t at_ns, enum check_planned kind,
                        node_set stopped)
{
    struct check_period *last = &timeline->marked[timeline->marked_count - 1];
    struct check_period mark = *last;
    last->end_ns = mark.begin_ns = at_ns - 1;
    mark.end_ns = at_ns;
    mark.planned = kind;
    mark.faulty = true;
    mark.only_restarting = mark.only_initial = false;
    mark.alive &= ~stopped;
    mark.majority &= ~stopped;
    ARRAY_APPEND(timeline->marked, timeline->marked_count, mark);
}

void planned_mark(struct check_timeline *timeline, const uint64_t *handovers_ns, size_t count)
{
    /* A link fault that lasts for the whole run is the background of the planned steps. */
    const struct progress_faults faults = {
        .lasting = timeline->periods[timeline->count - 1].initial_faults};
    for (size_t i = 0; i < timeline->count; i++) {
        struct check_period rest = timeline->periods[i];
        ARRAY_APPEND(timeline->marked, timeline->marked_count, rest);
        if (!progress_is_quiet(&faults, &rest))
            continue;
        for (size_t k = 0; k < count; k++) {
            if (handovers_ns[k] <= rest.begin_ns || handovers_ns[k] >= rest.end_ns)
                continue;
            append_mark(timeline, handovers_ns[k], CHECK_PLANNED_HANDOVER, 0);
            rest.begin_ns = handovers_ns[k];
            ARRAY_APPEND(timeline->marked, timeline->marked_count, rest);
        }
        node_set restarted =
            i + 1 < timeline->count ? rest.alive & timeline->periods[i + 1].restarting : 0;
        if (restarted)
            append_mark(timeline, rest.end_ns, CHECK_PLANNED_RESTART, restarted);
    }
}

bool planned_is_judged(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return type->demand == DEMAND_RECOVERY || type->demand == DEMAND_EVENTUAL_SERVICE;
}

const char *planned_name_at(const struct check_timeline *timeline, uint64_t at_ns,
                            const char *otherwise)
{
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (period->planned != CHECK_UNPLANNED && period->end_ns == at_ns)
            return period->planned == CHECK_PLANNED_RESTART ? "restart" : "handover";
    }
    return otherwise;
}

#include "chaos/nemesis/handovers.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/planned.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define LAST_REPORT_NS NS_PER_S /* A role that was reported this recently still holds. */

static bool may_move_leader(const struct nemesis_record *record)
{
    bool was_played = record->played_ns && !record->is_skipped && !record->is_refused;
    return was_played && !step_is_check(record->step->action);
}

/* A change of the leader belongs to the last step before it. */
static bool is_handover(const struct nemesis *nemesis, const struct check_timeline *timeline,
                        size_t index)
{
    const struct nemesis_record *record = &nemesis->records[index];
    if (!may_move_leader(record) || step_type_of(record->step->action)->family != STEP_COMMAND)
        return false;
    size_t next = index + 1;
    while (next < nemesis->played && !may_move_leader(&nemesis->records[next]))
        next++;
    uint64_t until_ns = next < nemesis->played ? nemesis->records[next].played_ns : HISTORY_NEVER;
    return planned_has_leader_changed(timeline, record->played_ns, until_ns);
}

static bool needs_marks(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (planned_is_judged(&experiment->expectations[i]))
            return true;
    return false;
}

static void mark_periods(struct nemesis *nemesis, const struct check_role_span *spans, size_t count)
{
    struct periods *periods = &nemesis->periods;
    struct check_timeline timeline = {
        .periods = periods->items,
        .count = periods->count,
        .role_spans = spans,
        .role_span_count = count,
        .disturbed_startup = nemesis_disturbed_startup(nemesis->records, nemesis->record_count)};
    assert(nemesis->finished && !periods->marked);
    for (size_t i = 0; i < count; i++)
        if (spans[i].leads && spans[i].end_ns + LAST_REPORT_NS >= periods->items->begin_ns)
            periods->leaders |= node_set_of(spans[i].node);
    if (!needs_marks(nemesis->setup.experiment))
        return;
    uint64_t *handovers_ns = NULL;
    size_t handover_count = 0;
    for (size_t i = 0; i < nemesis->played; i++)
        if (is_handover(nemesis, &timeline, i))
            ARRAY_APPEND(handovers_ns, handover_count, nemesis->records[i].played_ns);
    planned_mark(&timeline, handovers_ns, handover_count);
    periods->marked = timeline.marked;
    periods->marked_count = timeline.marked_count;
    free(handovers_ns);
}

/* A built-in driver reports roles even if the file has no key `leader`. */
void handovers_note_roles(struct nemesis *nemesis, const struct check_role_span *spans,
                          size_t count)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    const char *usual = cluster->leader_line ? NULL : system_type_of(cluster->system)->leader_line;
    struct check_role_span *copy = memory_copy(spans, count, sizeof(*spans));
    for (size_t i = 0; usual && i < count; i++)
        copy[i].leads = strcmp(copy[i].role, usual + strlen("role:")) == 0;
    mark_periods(nemesis, copy, count);
    free(copy);
}

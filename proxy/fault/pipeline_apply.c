/* Replaces a pipeline's chain while units are in flight.
 *
 * Theory of operation. The entries of the new chain claim the stages of the old one from left to
 * right. A claimed stage takes the new parameters and keeps its units. A stage releases its units
 * if it is unclaimed, was skipped before it was claimed, or no longer acts on this flow. Stages
 * release from last to first, so that the oldest units leave first. An obsolete stage is removed
 * once it is empty, so that later units bypass it. Finally, the claimed stages, the skipped ones
 * (now empty) and the new ones are arranged in the order of the new chain.
 *
 * A fault that has dropped bytes of a stream leaves a gap in it. Removing that fault ends the
 * connection, because the receiver would otherwise see a stream that was never sent. */
#include "proxy/fault/pipeline.h"

#include <assert.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/fault/pipeline_internal.h"
#include "proxy/fault/reach.h"
#include "proxy/fault/stage/stage.h"

/* Holds the stages that were removed from the old chain. */
struct removed {
    struct fault_stage stages[FAULT_CHAIN_MAX]; /* the emptied stages, in reverse order */
    bool acted[FAULT_CHAIN_MAX];
    bool still_acts[FAULT_CHAIN_MAX]; /* The stage still acts, elsewhere in the new chain. */
    size_t count;
};

static bool is_stage_of(const struct fault_stage *stage, const struct fault_entry *entry)
{
    return stage->fault_slot == entry->slot && stage->generation == entry->generation &&
           stage->type == entry->spec->type;
}

/* Returns the index of the entry's stage, searching from `from`, or stage_count if there is
 * none. */
static size_t find_stage(const struct fault_pipeline *pipeline, const struct fault_entry *entry,
                         size_t from)
{
    size_t i = from;
    while (i < pipeline->stage_count && !is_stage_of(&pipeline->stages[i], entry))
        i++;
    return i;
}

/* Returns whether the stage would act on a unit that arrives now. */
static bool is_acting(const struct fault_stage *stage, uint64_t now_ns)
{
    return stage->acts && !stage->idle && stage->from_ns <= now_ns;
}

/* Makes the fault's draw for this flow, and counts the connection. Faults that act before the first
 * byte are left to admission.c. A link that carries packets is not a connection, and is not
 * counted. */
static struct fault_reach draw_reach(const struct fault_pipeline *pipeline,
                                     const struct fault_stage *stage,
                                     const struct fault_entry *entry)
{
    const struct fault_flow *flow = &pipeline->flow;
    const struct fault_type *type = fault_type_of(stage->type);
    bool before = type->of_connections && (flow->medium == FAULT_STREAM || !type->on_datagrams);
    if (before || flow->connections)
        return (struct fault_reach){.number = FAULT_REACH_UNCOUNTED};
    return fault_reach_meet(entry, flow, stage->key);
}

/* Returns the time before which units bypass the stage. */
static uint64_t start_of(const struct fault_stage *stage, const struct fault_flow *flow)
{
    if (stage->point.phase != FAULT_POINT_BEGUN)
        return FAULT_NEVER;
    return stage->spec->after_ns && !stage->per_connection
               ? stage_time_add(flow->begun_ns, stage->spec->after_ns)
               : 0;
}

/* Gives an existing or zeroed stage the parameters of its entry. */
static void configure(const struct fault_pipeline *pipeline, struct fault_stage *stage,
                      const struct fault_entry *entry, uint64_t now_ns)
{
    const struct stage_operations *type = stage_operations_of(entry->spec->type);
    const struct fault_flow *flow = &pipeline->flow;
    bool is_new = !stage->spec, was_idle = is_new || stage->idle;
    if (!is_new && type->change)
        type->change(stage, pipeline, entry, now_ns);
    stage->type = entry->spec->type;
    stage->fault_slot = entry->slot;
    stage->generation = entry->generation;
    stage->downstream = entry->direction == RULESET_DOWNSTREAM;
    stage->spec = entry->spec;
    stage->table = entry->table;
    stage->table_edition = entry->table_edition;
    stage->key = random_key_fold(entry->key, flow->ordinal);
    stage->fault_key = entry->fault_key;
    if (is_new)
        stage->reach = draw_reach(pipeline, stage, entry);
    if (!stage->per_connection)
        stage->tracked_ns = now_ns;
    stage->per_connection = pipeline_is_per_connection(pipeline, entry->spec);
    stage->acts = stage_acts(stage, pipeline) || (stage->per_connection && type->push_segment);
    stage->idle = !stage->per_connection && fault_reach_spares(&stage->reach, entry->spec);
    stage->met_ns = was_idle ? now_ns : stage->met_ns;
    if (is_new && flow->medium == FAULT_STREAM && ruleset_fault_has_point(entry->spec))
        stage->point.phase = FAULT_POINT_WAITING;
    stage->from_ns = start_of(stage, flow);
    if (is_new && type->begin)
        type->begin(stage, pipeline);
    bool has_alarm = type->alarm && is_acting(stage, FAULT_NEVER - 1) && !pipeline->ended &&
                     !stage->per_connection;
    stage->alarm_ns = has_alarm ? type->alarm(stage) : FAULT_NEVER;
}

/* Handles a fault that has stopped acting on this flow. */
static void deactivate(struct fault_pipeline *pipeline, const struct fault_stage *stage)
{
    const struct stage_operations *type = stage_operations_of(stage->type);
    if (type->leaves_gap && type->leaves_gap(stage))
        pipeline_end(pipeline, stage);
}

/* Matches the entries to existing stages. Sets stays[i] if stage i was claimed, and also off[i] if
 * it has stopped acting. */
static void claim(struct fault_pipeline *pipeline, const struct fault_entry *entries, size_t count,
                  bool *stays, bool *off, uint64_t now_ns)
{
    for (size_t e = 0, next = 0; e < count; e++) {
        size_t i = find_stage(pipeline, &entries[e], next);
        if (i == pipeline->stage_count)
            continue;
        struct fault_stage *stage = &pipeline->stages[i];
        bool acted = is_acting(stage, now_ns);
        configure(pipeline, stage, &entries[e], now_ns);
        stays[i] = true;
        off[i] = acted && !is_acting(stage, now_ns);
        next = i + 1;
    }
}

static void release_obsolete(struct fault_pipeline *pipeline, const bool *stays, const bool *off,
                             struct removed *removed, uint64_t now_ns)
{
    for (size_t i = pipeline->stage_count; i-- > 0;) {
        struct fault_stage *stage = &pipeline->stages[i];
        if (stays[i] && !off[i])
            continue;
        pipeline_flush(pipeline, i, now_ns);
        stage->last_due_ns = 0;
        if (stays[i]) {
            deactivate(pipeline, stage);
            continue;
        }
        removed->acted[removed->count] = is_acting(stage, now_ns);
        removed->stages[removed->count++] = *stage;
        pipeline->stage_count--;
        memmove(stage, stage + 1, (pipeline->stage_count - i) * sizeof(*stage));
    }
}

/* Inserts the new and the moved stages between the claimed ones, which are already in order. */
static void complete(struct fault_pipeline *pipeline, const struct fault_entry *entries,
                     size_t count, struct removed *removed, uint64_t now_ns)
{
    struct fault_stage old[FAULT_CHAIN_MAX];
    size_t old_count = pipeline->stage_count, taken = 0;
    memcpy(old, pipeline->stages, old_count * sizeof(old[0]));
    for (size_t e = 0; e < count; e++) {
        struct fault_stage *stage = &pipeline->stages[e];
        if (taken < old_count && is_stage_of(&old[taken], &entries[e])) {
            *stage = old[taken++];
            continue;
        }
        size_t i = 0;
        while (i < removed->count && !is_stage_of(&removed->stages[i], &entries[e]))
            i++;
        *stage = i < removed->count ? removed->stages[i] : (struct fault_stage){0};
        configure(pipeline, stage, &entries[e], now_ns);
        if (i < removed->count)
            removed->still_acts[i] = is_acting(stage, now_ns);
    }
    assert(taken == old_count);
    pipeline->stage_count = count;
}

void fault_pipeline_apply(struct fault_pipeline *pipeline, const struct fault_entry *entries,
                          size_t count, uint64_t now_ns)
{
    assert(count <= FAULT_CHAIN_MAX);
    bool stays[FAULT_CHAIN_MAX] = {false}, off[FAULT_CHAIN_MAX] = {false};
    struct removed removed;
    removed.count = 0;
    memset(removed.still_acts, 0, sizeof(removed.still_acts));
    now_ns = pipeline_advance(pipeline, now_ns);
    fault_pipeline_run(pipeline, now_ns);
    claim(pipeline, entries, count, stays, off, now_ns);
    release_obsolete(pipeline, stays, off, &removed, now_ns);
    complete(pipeline, entries, count, &removed, now_ns);
    for (size_t i = 0; i < removed.count; i++)
        if (removed.acted[i] && !removed.still_acts[i])
            deactivate(pipeline, &removed.stages[i]);
    fault_pipeline_run(pipeline, now_ns);
}

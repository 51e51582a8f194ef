/* Runs the queues of the stages. Each stage's own file decides what happens to a unit (stage.h).
 *
 * Theory of operation. A unit moves from stage to stage at its logical time `at_ns`. Before a stage
 * processes it, that stage releases everything that was due by then. Each stage therefore sees
 * arrivals and departures in logical order, and a queue limit works the same on a late timer as on
 * a punctual one. Release and forward call each other, but only towards the end of the chain, so
 * FAULT_CHAIN_MAX bounds the recursion.
 *
 * push first runs what is due, so a new unit never overtakes one for which the loop was late. Due
 * times in a queue's list never decrease, so its head is due next and order is preserved. Only
 * units that may be reordered are in the queue's heap (queue.h).
 *
 * A stage may also have an alarm, which ends the connection at a set time even if no unit
 * arrives. */
#include "proxy/fault/pipeline.h"

#include <assert.h>
#include <stdio.h>

#include "proxy/base/random.h"
#include "proxy/fault/pipeline_internal.h"
#include "proxy/fault/queue.h"
#include "proxy/fault/stage/stage.h"

const char *fault_cause_name(enum fault_cause cause)
{
    static const char *const names[FAULT_CAUSES] = {[FAULT_CAUSE_CUT] = "cut",
                                                    [FAULT_CAUSE_LOSS] = "loss",
                                                    [FAULT_CAUSE_QUEUE] = "queue",
                                                    [FAULT_CAUSE_REJECT] = "reject",
                                                    [FAULT_CAUSE_DISCARD] = "discard"};
    return (unsigned)cause < FAULT_CAUSES ? names[cause] : "unknown";
}

void pipeline_touch(struct fault_pipeline *pipeline, const struct fault_stage *stage)
{
    if (pipeline->sink.touched)
        pipeline->sink.touched(pipeline->sink.context, stage->fault_slot);
}

static void pipeline_note_significant(struct fault_pipeline *pipeline,
                                      const struct fault_stage *stage)
{
    if (pipeline->sink.significant)
        pipeline->sink.significant(pipeline->sink.context, stage->fault_slot);
}

void pipeline_note_expiry(struct fault_pipeline *pipeline, const struct fault_stage *stage)
{
    if (!pipeline->sink.is_closed || !pipeline->sink.is_closed(pipeline->sink.context))
        pipeline_note_significant(pipeline, stage);
}

void pipeline_end(struct fault_pipeline *pipeline, const struct fault_stage *stage)
{
    if (pipeline->ended)
        return;
    pipeline->ended = true;
    if (pipeline->sink.end)
        pipeline->sink.end(pipeline->sink.context, stage_operations_of(stage->type)->end,
                           stage->fault_slot);
}

static void release(struct fault_pipeline *pipeline, size_t index, uint64_t until_ns);
static void forward(struct fault_pipeline *pipeline, size_t index, struct fault_unit *unit);

bool pipeline_matches(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                      const struct fault_unit *unit)
{
    const struct fault_sink *sink = &pipeline->sink;
    if (!stage->spec->match[0])
        return true;
    return sink->matches && sink->matches(sink->context, unit, stage->spec, stage->fault_slot);
}

enum stage_verdict pipeline_push_stage(const struct fault_pipeline *pipeline,
                                       struct fault_stage *stage, struct fault_unit *unit,
                                       struct stage_outcome *outcome)
{
    enum stage_verdict verdict =
        stage_operations_of(stage->type)->push(stage, pipeline, unit, outcome);
    stage->sequence++;
    return verdict;
}

/* Returns the stage's verdict on the unit, which is STAGE_PASS if the fault does not apply. */
static enum stage_verdict decide(const struct fault_pipeline *pipeline, struct fault_stage *stage,
                                 struct fault_unit *unit, struct stage_outcome *outcome)
{
    if (stage->per_connection)
        return pipeline_push_per_connection(pipeline, stage, unit, outcome);
    bool names_datagram =
        ruleset_fault_has_point(stage->spec) && pipeline->flow.medium == FAULT_DATAGRAM;
    return pipeline_matches(pipeline, stage, unit) &&
                   (!names_datagram || pipeline_selects_datagram(pipeline, stage))
               ? pipeline_push_stage(pipeline, stage, unit, outcome)
               : STAGE_PASS;
}

static void drop(struct fault_pipeline *pipeline, const struct fault_stage *stage,
                 struct fault_unit *unit, enum fault_cause cause)
{
    assert(cause < FAULT_CAUSES && !unit->end);
    assert(pipeline->flow.medium == FAULT_DATAGRAM || cause == FAULT_CAUSE_DISCARD);
    pipeline->sink.drop(pipeline->sink.context, unit, cause, stage->fault_slot);
}

/* Forwards the unit from stage `index`, and then its copy, which waits in the queue meanwhile. */
static void forward_both(struct fault_pipeline *pipeline, size_t index, struct fault_unit *unit,
                         struct fault_unit *copy)
{
    uint64_t at_ns = unit->at_ns;
    copy->due_ns = at_ns;
    queue_append(&pipeline->stages[index].queue, copy);
    forward(pipeline, index + 1, unit);
    release(pipeline, index, at_ns);
}

/* Carries out the stage's verdict. Returns true if the unit goes on to the next stage. */
static bool apply_verdict(struct fault_pipeline *pipeline, size_t index, struct fault_unit *unit,
                          enum stage_verdict verdict, const struct stage_outcome *outcome)
{
    struct fault_stage *stage = &pipeline->stages[index];
    if (verdict == STAGE_PASS || verdict == STAGE_TOUCH) {
        assert(pipeline->flow.medium == FAULT_DATAGRAM || !stage->queue.units);
        return true;
    }
    switch (verdict) {
    case STAGE_HOLD:
        assert(unit->due_ns > unit->at_ns);
        queue_append(&stage->queue, unit);
        break;
    case STAGE_HOLD_LOOSE:
        assert(unit->due_ns > unit->at_ns && pipeline->flow.medium == FAULT_DATAGRAM);
        queue_insert(&stage->queue, unit);
        break;
    case STAGE_COPY:
        forward_both(pipeline, index, unit, outcome->copy);
        break;
    case STAGE_END:
        drop(pipeline, stage, unit, FAULT_CAUSE_DISCARD);
        pipeline_end(pipeline, stage);
        break;
    default:
        drop(pipeline, stage, unit, outcome->cause);
    }
    return false;
}

/* Passes the unit through the stages from `index` on, until one holds or drops it. */
static void forward(struct fault_pipeline *pipeline, size_t index, struct fault_unit *unit)
{
    for (size_t i = index; i < pipeline->stage_count; i++) {
        struct fault_stage *stage = &pipeline->stages[i];
        struct stage_outcome outcome = {.cause = FAULT_CAUSES};
        release(pipeline, i, unit->at_ns);
        if (stage->point.phase == FAULT_POINT_REACHED)
            pipeline_begin_at_point(pipeline, stage, unit->at_ns);
        if (!stage->acts || stage->idle || unit->at_ns < stage->from_ns)
            continue;
        enum stage_verdict verdict = decide(pipeline, stage, unit, &outcome);
        if (verdict != STAGE_PASS)
            pipeline_touch(pipeline, stage);
        if (outcome.is_significant || (verdict != STAGE_PASS && !unit->end && !unit->is_control))
            pipeline_note_significant(pipeline, stage);
        if (!apply_verdict(pipeline, i, unit, verdict, &outcome))
            return;
    }
    pipeline->sink.deliver(pipeline->sink.context, unit);
}

/* Fires the alarm of stage `index` if it is due, and forwards the held units that are due by
 * until_ns. A stage that has an alarm holds no unit with a finite due time. */
static void release(struct fault_pipeline *pipeline, size_t index, uint64_t until_ns)
{
    struct fault_stage *stage = &pipeline->stages[index];
    const struct fault_unit *next;
    assert(until_ns < FAULT_NEVER);
    if (stage->alarm_ns <= until_ns) {
        stage->alarm_ns = FAULT_NEVER;
        pipeline_touch(pipeline, stage);
        pipeline_note_expiry(pipeline, stage);
        pipeline_end(pipeline, stage);
    }
    while ((next = queue_peek(&stage->queue)) && next->due_ns <= until_ns) {
        struct fault_unit *unit = queue_pop(&stage->queue);
        unit->at_ns = unit->due_ns;
        forward(pipeline, index + 1, unit);
    }
}

void fault_pipeline_init(struct fault_pipeline *pipeline, const struct fault_flow *flow,
                         const struct fault_sink *sink)
{
    *pipeline = (struct fault_pipeline){.flow = *flow, .sink = *sink};
}

const struct ruleset_fault *fault_pipeline_fault(const struct fault_pipeline *pipeline,
                                                 uint16_t fault_slot)
{
    size_t i = 0;
    while (i < pipeline->stage_count && pipeline->stages[i].fault_slot != fault_slot)
        i++;
    assert(i < pipeline->stage_count);
    return pipeline->stages[i].spec;
}

bool fault_pipeline_is_needed(const struct fault_pipeline *pipeline)
{
    for (size_t i = 0; i < pipeline->stage_count; i++)
        if (pipeline->stages[i].acts && !pipeline->stages[i].idle)
            return true;
    return false;
}

uint64_t pipeline_advance(struct fault_pipeline *pipeline, uint64_t now_ns)
{
    if (now_ns > pipeline->latest_ns)
        pipeline->latest_ns = now_ns;
    return pipeline->latest_ns;
}

void fault_pipeline_push(struct fault_pipeline *pipeline, struct fault_unit *unit, uint64_t now_ns)
{
    assert(unit->bytes > 0);
    now_ns = pipeline_advance(pipeline, now_ns);
    unit->at_ns = now_ns;
    unit->next = NULL;
    if (pipeline->stage_count > 0)
        fault_pipeline_run(pipeline, now_ns);
    pipeline->pushed++;
    forward(pipeline, 0, unit);
}

uint64_t fault_pipeline_next_due(const struct fault_pipeline *pipeline)
{
    uint64_t next_ns = FAULT_NEVER;
    for (size_t i = 0; i < pipeline->stage_count; i++) {
        const struct fault_stage *stage = &pipeline->stages[i];
        const struct fault_unit *next = queue_peek(&stage->queue);
        if (next && next->due_ns < next_ns)
            next_ns = next->due_ns;
        if (stage->alarm_ns < next_ns)
            next_ns = stage->alarm_ns;
    }
    return next_ns;
}

void fault_pipeline_run(struct fault_pipeline *pipeline, uint64_t now_ns)
{
    now_ns = pipeline_advance(pipeline, now_ns);
    for (size_t i = 0; i < pipeline->stage_count; i++)
        release(pipeline, i, now_ns);
}

void pipeline_flush(struct fault_pipeline *pipeline, size_t index, uint64_t now_ns)
{
    struct fault_queue *queue = &pipeline->stages[index].queue;
    while (queue->units) {
        struct fault_unit *unit = queue_pop(queue);
        unit->at_ns = now_ns;
        forward(pipeline, index + 1, unit);
    }
}

void fault_pipeline_clear(struct fault_pipeline *pipeline, enum fault_cause cause)
{
    for (size_t i = pipeline->stage_count; i-- > 0;) {
        struct fault_stage *stage = &pipeline->stages[i];
        while (stage->queue.units)
            pipeline->sink.drop(pipeline->sink.context, queue_pop(&stage->queue), cause,
                                stage->fault_slot);
    }
}

uint64_t fault_pipeline_held_bytes(const struct fault_pipeline *pipeline)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < pipeline->stage_count; i++)
        bytes += pipeline->stages[i].queue.bytes;
    return bytes;
}

uint32_t fault_pipeline_next_chunk(const struct fault_pipeline *pipeline, uint32_t limit)
{
    uint64_t chunk = limit;
    for (size_t i = 0; i < pipeline->stage_count; i++) {
        const struct fault_stage *stage = &pipeline->stages[i];
        const struct stage_operations *type = stage_operations_of(stage->type);
        if (!stage->acts || stage->idle)
            continue;
        uint64_t wanted = type->chunk ? type->chunk(stage, pipeline) : UINT64_MAX;
        uint64_t before = pipeline_bytes_before_point(pipeline, stage);
        chunk = before < chunk ? before : chunk;
        chunk = wanted < chunk ? wanted : chunk;
    }
    return chunk > 0 ? (uint32_t)chunk : 1;
}

bool fault_pipeline_is_full(const struct fault_pipeline *pipeline)
{
    for (size_t i = 0; i < pipeline->stage_count; i++) {
        const struct fault_stage *stage = &pipeline->stages[i];
        const struct stage_operations *type = stage_operations_of(stage->type);
        if (type->queue_limit && stage->queue.bytes >= type->queue_limit(stage))
            return true;
    }
    return false;
}

bool fault_pipeline_report(const struct fault_pipeline *pipeline, bool cut, uint64_t *reported,
                           char summary[FAULT_SUMMARY_MAX])
{
    size_t length = (size_t)snprintf(summary, FAULT_SUMMARY_MAX, "%s", cut ? "a partition" : "");
    for (size_t i = 0; pipeline && i < pipeline->stage_count && length < FAULT_SUMMARY_MAX; i++) {
        const struct fault_stage *stage = &pipeline->stages[i];
        if (stage->acts && !stage->idle)
            length += (size_t)snprintf(summary + length, FAULT_SUMMARY_MAX - length, "%s%s",
                                       length ? ", " : "", stage->spec->name);
    }
    uint64_t before = *reported;
    *reported = length ? random_key_fold_text(0, summary) : 0;
    if (!length)
        snprintf(summary, FAULT_SUMMARY_MAX, "nothing");
    return *reported != before;
}

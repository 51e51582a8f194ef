/* The slow_close fault delays only the end of a stream. A reset stays behind a FIN, because both
 * have the same delay, even if that delay changes while they wait. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    (void)pipeline;
    outcome->is_significant = unit->end && stage->spec->slow_close.delay_ns;
    if (!unit->end)
        return STAGE_PASS;
    unit->due_ns = stage_time_add(unit->at_ns, stage->spec->slow_close.delay_ns);
    return unit->due_ns > unit->at_ns ? STAGE_HOLD : STAGE_PASS;
}

static void change(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                   const struct fault_entry *after, uint64_t now_ns)
{
    uint64_t delay_ns = after->spec->slow_close.delay_ns;
    (void)pipeline;
    if (delay_ns == stage->spec->slow_close.delay_ns)
        return;
    for (struct fault_unit *unit = stage->queue.head; unit; unit = unit->next) {
        uint64_t due_ns = stage_time_add(unit->at_ns, delay_ns);
        unit->due_ns = due_ns > now_ns ? due_ns : now_ns;
    }
}

static const struct stage_operations stage = {.on_streams = true, .push = push, .change = change};

static const struct ruleset_parameter parameters[] = {
    DURATION("delay_ns", slow_close.delay_ns, true, "a delay"),
};

const struct fault_type fault_type_slow_close = {
    .name = "slow_close",
    .on_streams = true,
    PARAMETERS(parameters),
    .verb = {.word = "slow-close",
             .arguments = "LINK DURATION",
             .summary = "delay the closing of connections",
             .details = "The FIN is forwarded DURATION after the last byte.",
             .example = "severctl slow-close n1 n2 2s",
             .required = 1,
             .values = {{.key = "delay_ns"}}},
    .stage = &stage,
};

/* The duplicate fault sends a copy directly after a selected datagram. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct ruleset_fault *spec = stage->spec;
    const struct fault_sink *sink = &pipeline->sink;
    if (!stage_draw_hits(stage, spec->duplicate.probability_ppb, spec->duplicate.correlation_ppb) ||
        !sink->copy)
        return STAGE_PASS;
    outcome->copy = sink->copy(sink->context, unit);
    if (!outcome->copy)
        return STAGE_PASS;
    outcome->copy->bytes = unit->bytes;
    outcome->copy->segments = unit->segments;
    outcome->copy->repair = unit->repair;
    return STAGE_COPY;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push};

static const struct ruleset_parameter parameters[] = {
    PROBABILITY(duplicate.probability_ppb),
    CORRELATION(duplicate.correlation_ppb),
};

const struct fault_type fault_type_duplicate = {
    .name = "duplicate",
    .on_datagrams = true,
    PARAMETERS(parameters),
    .verb = {.word = "duplicate",
             .arguments = "LINK PERCENT",
             .summary = "deliver packets twice",
             .details = "This fault applies to UDP routes and labs, but not to TCP routes.",
             .example = "severctl duplicate n1 n2 1%",
             .required = 1,
             .values = {{.key = "probability", .usual = "20%"}}},
    .stage = &stage,
};

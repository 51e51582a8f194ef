/* The reorder fault holds a selected datagram while others pass. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct ruleset_fault *spec = stage->spec;
    (void)pipeline;
    (void)outcome;
    if (!stage_draw_hits(stage, spec->reorder.probability_ppb, spec->reorder.correlation_ppb))
        return STAGE_PASS;
    unit->due_ns = stage_time_add(unit->at_ns, spec->reorder.delay_ns);
    return unit->due_ns > unit->at_ns ? STAGE_HOLD_LOOSE : STAGE_PASS;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push};

static const struct ruleset_parameter parameters[] = {
    PROBABILITY(reorder.probability_ppb),
    CORRELATION(reorder.correlation_ppb),
    {"delay_ns", RULESET_PARAMETER_NS, AT(reorder.delay_ns), 1, RULESET_DELAY_NS_MAX, true, 0,
     "the delay for reordering must be above 0 and at most one hour"},
};

const struct fault_type fault_type_reorder = {
    .name = "reorder",
    .on_datagrams = true,
    PARAMETERS(parameters),
    .verb = {.word = "reorder",
             .arguments = "LINK PERCENT DURATION",
             .summary = "delay some packets so that others overtake them",
             .details = "PERCENT of the packets are delayed by DURATION. This fault applies to UDP "
                        "routes and labs.",
             .example = "severctl reorder n1 n2 5% 20ms",
             .required = 2,
             .values = {{.key = "probability", .usual = "20%"},
                        {.key = "delay_ns", .usual = "200ms"}}},
    .stage = &stage,
};

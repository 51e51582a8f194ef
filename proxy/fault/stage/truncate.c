/* The truncate fault keeps only the first bytes of a selected datagram. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct ruleset_fault *spec = stage->spec;
    (void)pipeline;
    (void)outcome;
    if (!stage_draw_hits(stage, spec->truncate.probability_ppb, 0) ||
        unit->bytes <= spec->truncate.bytes)
        return STAGE_PASS;
    unit->bytes = (uint32_t)spec->truncate.bytes;
    unit->repair |= spec->truncate.repair;
    return STAGE_TOUCH;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push};

static const struct ruleset_parameter parameters[] = {
    PROBABILITY(truncate.probability_ppb),
    {"bytes", RULESET_PARAMETER_BYTES, AT(truncate.bytes), 0, 65535, true, 0,
     "the truncated size must be between 0 and 65535 bytes"},
    FLAG("repair", truncate.repair),
};

const struct fault_type fault_type_truncate = {
    .name = "truncate",
    .on_datagrams = true,
    PARAMETERS(parameters),
    .verb = {.word = "truncate",
             .arguments = "LINK PERCENT SIZE",
             .summary = "truncate packets",
             .details = "PERCENT of the packets are cut to at most SIZE bytes. This fault applies "
                        "to UDP routes and labs. In a lab, repair=true recomputes the packets' "
                        "lengths and checksums.",
             .example = "severctl truncate n1 n2 5% 100B",
             .required = 2,
             .values = {{.key = "probability", .usual = "20%"}, {.key = "bytes", .usual = "10B"}}},
    .stage = &stage,
};

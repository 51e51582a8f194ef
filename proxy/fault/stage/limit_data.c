/* The limit_data fault passes a number of bytes and then closes the connection. Whatever the source
 * sends until the close is dropped. If no byte may pass, the first byte that arrives ends the
 * connection at once. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

enum { PASSED_BYTES, REACHED }; /* indexes of fault_stage.own */

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    (void)pipeline;
    uint64_t limit = stage->spec->limit_data.bytes;
    if (unit->end)
        return STAGE_PASS;
    if (stage->own[REACHED]) {
        outcome->cause = FAULT_CAUSE_DISCARD;
        return STAGE_DROP;
    }
    if (stage->own[PASSED_BYTES] >= limit) {
        stage->own[REACHED] = true;
        return STAGE_END;
    }
    stage->own[REACHED] = unit->bytes >= limit - stage->own[PASSED_BYTES];
    if (stage->own[REACHED]) {
        unit->bytes = (uint32_t)(limit - stage->own[PASSED_BYTES]);
        unit->last = true;
    }
    stage->own[PASSED_BYTES] += unit->bytes;
    return stage->own[REACHED] ? STAGE_TOUCH : STAGE_PASS;
}

static const struct stage_operations stage = {
    .on_streams = true, .push = push, .end = FAULT_END_CLOSE};

static const struct ruleset_parameter parameters[] = {
    {"bytes", RULESET_PARAMETER_BYTES, AT(limit_data.bytes), 0, RULESET_LIMIT_MAX, true, 0,
     "the limit must be at most 2^62 bytes"},
};

const struct fault_type fault_type_limit_data = {
    .name = "limit_data",
    .on_streams = true,
    PARAMETERS(parameters),
    .verb = {.word = "limit",
             .arguments = "LINK SIZE",
             .summary = "close connections after a number of bytes",
             .details = "Bytes are counted separately for each direction of each connection.",
             .example = "severctl limit 'n1->n2' 1MiB",
             .required = 1,
             .values = {{.key = "bytes"}}},
    .stage = &stage,
};

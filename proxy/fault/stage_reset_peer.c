/* Reset_peer: as a timeout (stage_timeout.c), but the connection is reset. */
#include "proxy/fault/parameter_rows.h"
#include "proxy/fault/stage.h"

static uint64_t reset_alarm(const struct fault_stage *stage)
{
    return stage_time_add(stage_acts_since(stage), stage->spec->reset_peer.timeout_ns);
}

static bool has_dropped(const struct fault_stage *stage)
{
    return stage->sequence > 0;
}

static const struct stage_operations stage = {.on_streams = true,
                                              .push = stage_silence,
                                              .alarm = reset_alarm,
                                              .leaves_gap = has_dropped,
                                              .end = FAULT_END_RESET};

static const struct ruleset_parameter parameters[] = {
    DURATION("timeout_ns", reset_peer.timeout_ns, false, "a timeout"),
};

const struct fault_type fault_type_reset_peer = {
    .name = "reset_peer",
    .on_streams = true,
    PARAMETERS(parameters),
    .verb = {.word = "reset",
             .arguments = "LINK [DURATION]",
             .summary = "reset connections (TCP RST)",
             .details =
                 "A connection is reset at once, or DURATION after the fault first applies to it.",
             .example = "severctl reset n1 n2 500ms",
             .values = {{.key = "timeout_ns"}}},
    .stage = &stage,
};

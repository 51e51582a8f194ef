/* Timeout: data is dropped from when the fault met the connection, and some time later, whether any
 * came or not, the connection is closed. */
#include "proxy/fault/parameter_rows.h"
#include "proxy/fault/stage.h"

static uint64_t timeout_alarm(const struct fault_stage *stage)
{
    uint64_t timeout_ns = stage->spec->timeout.timeout_ns;
    return timeout_ns ? stage_time_add(stage_acts_since(stage), timeout_ns) : FAULT_NEVER;
}

/* Removing a timeout closes what it was on, as Toxiproxy's users know it. */
static bool always(const struct fault_stage *stage)
{
    (void)stage;
    return true;
}

static const struct stage_operations stage = {.on_streams = true,
                                              .push = stage_silence,
                                              .alarm = timeout_alarm,
                                              .leaves_gap = always,
                                              .end = FAULT_END_CLOSE};

static const struct ruleset_parameter parameters[] = {
    DURATION("timeout_ns", timeout.timeout_ns, true, "a timeout"),
};

const struct fault_type fault_type_timeout = {
    .name = "timeout",
    .on_streams = true,
    PARAMETERS(parameters),
    .verb = {.word = "timeout",
             .arguments = "LINK DURATION",
             .summary = "drop all data, then close the connection",
             .details =
                 "A connection is closed DURATION after the fault first applies to it, or when the "
                 "fault is removed. With 0, it stays open until the fault is removed.",
             .example = "severctl timeout n1 n2 5s",
             .required = 1,
             .values = {{.key = "timeout_ns"}}},
    .stage = &stage,
};

/* The reject fault refuses a selected datagram, and notifies its sender where possible. On streams
 * it refuses new connections before they carry any data (admission.c). */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    (void)pipeline;
    (void)unit;
    if (!stage_draw_hits(stage, stage->spec->reject.probability_ppb, 0))
        return STAGE_PASS;
    outcome->cause = FAULT_CAUSE_REJECT;
    return STAGE_DROP;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push};

static const struct ruleset_parameter parameters[] = {
    PROBABILITY(reject.probability_ppb),
    {"with", RULESET_PARAMETER_REPLY, AT(reject.with), 0, RULESET_REPLIES - 1, false, 0,
     "the reply must be refused, host-unreachable or network-unreachable"},
    FLAG("count_first", reject.count_first),
};

const struct fault_type fault_type_reject = {
    .name = "reject",
    .on_streams = true,
    .on_datagrams = true,
    .of_connections = true,
    PARAMETERS(parameters),
    .verb = {.word = "reject",
             .arguments = "LINK [PERCENT]",
             .summary = "refuse new connections and datagrams",
             .details = "The fault refuses all of them, or PERCENT of them. A connection gets a "
                        "TCP reset, and a datagram gets an ICMP error if possible. In a lab, the "
                        "fault applies to every packet, so it also ends open connections. To "
                        "refuse only new ones, add match 'tcp[tcpflags] & tcp-syn != 0'. Add "
                        "with=host-unreachable or with=network-unreachable to send that ICMP error "
                        "instead, except on TCP routes.",
             .example = "severctl reject n1 n2 50%",
             .values = {{.key = "probability", .otherwise = "100%", .usual = "100%"}}},
    .stage = &stage,
};

/* The mtu fault acts like a router whose next link has a smaller MTU (RFC 1191, RFC 8201).
 *
 * A packet that is too large and must not be fragmented is dropped as `reject`, and the packet
 * plane answers it with an ICMP error. A black hole drops it as `loss`, which gets no answer. An
 * IPv4 packet that may be fragmented passes whole, because its receiver would reassemble it
 * anyway. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

enum { MTU_MIN = 68 /* RFC 791 */, MTU_MAX = 65535 };

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct fault_sink *sink = &pipeline->sink;
    /* A unit has several segments only if it entered the pipeline before this fault was set. */
    if (unit->bytes <= stage->spec->mtu.bytes || unit->segments > 1 || !sink->classify)
        return STAGE_PASS;
    enum fault_ip ip = sink->classify(sink->context, unit);
    if (ip == FAULT_IP_OTHER || unit->bytes <= fault_path_mtu(stage->spec, ip == FAULT_IPV6))
        return STAGE_PASS;
    outcome->cause = stage->spec->mtu.black_hole ? FAULT_CAUSE_LOSS : FAULT_CAUSE_REJECT;
    return STAGE_DROP;
}

static const struct stage_operations stage = {.on_datagrams = true, .push = push};

static const struct ruleset_parameter parameters[] = {
    {"bytes", RULESET_PARAMETER_BYTES, AT(mtu.bytes), MTU_MIN, MTU_MAX, true, 0,
     "an MTU must be between 68 and 65535 bytes"},
    FLAG("black_hole", mtu.black_hole),
};

const struct fault_type fault_type_mtu = {
    .name = "mtu",
    .on_packets = true,
    PARAMETERS(parameters),
    .verb = {.word = "mtu",
             .arguments = "LINK SIZE",
             .summary = "lower the path MTU",
             .details = "A larger packet is dropped, and its sender gets the ICMP error \"packet "
                        "too big\". With black_hole, the sender gets no error. This fault applies "
                        "to labs and adopted nodes.",
             .example = "severctl mtu n1 n2 1280",
             .required = 1,
             .values = {{.key = "bytes"}}},
    .stage = &stage,
};

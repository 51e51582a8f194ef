/* The ntp fault rewrites a time server's responses as if its clock were off (RFC 5905, 7.3).
 *
 * It shifts the reference, receive and transmit timestamps, but not the origin timestamp, by which
 * the client recognizes the response. Timestamps are 32.32-bit seconds that wrap with their era.
 * Responses are recognized by their content, because a route may listen on any port. */
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

enum { OFFSET, DRIFT }; /* indexes of ruleset_fault.own */

enum { STRATUM = 1, REFERENCE = 16, RECEIVE = 32, TRANSMIT = 40, HEADER_BYTES = 48 };
enum { MODE_SERVER = 4, VERSION_MAX = 4, STRATUM_MAX = 15 };
/* Limits the difference between the receive and transmit timestamps. In interleaved mode, it can be
 * a whole poll interval. */
#define APART_MAX (UINT64_C(2048) << 32)

static uint64_t get_time(const unsigned char *bytes)
{
    uint64_t stamp = 0;
    for (int i = 0; i < 8; i++)
        stamp = stamp << 8 | bytes[i];
    return stamp;
}

/* A timestamp of zero means "not set", and stays zero. */
static void shift_time(unsigned char *bytes, uint64_t shift)
{
    uint64_t stamp = get_time(bytes);
    for (int i = 0; stamp && i < 8; i++)
        bytes[i] = (unsigned char)((stamp + shift) >> (56 - 8 * i));
}

static bool is_response(const unsigned char *bytes, uint32_t length)
{
    if (length < HEADER_BYTES || length % 4 != 0)
        return false;
    unsigned mode = bytes[0] & 7u, version = bytes[0] >> 3 & 7u;
    uint64_t sent = get_time(bytes + TRANSMIT);
    return mode == MODE_SERVER && version >= 1 && version <= VERSION_MAX && bytes[STRATUM] >= 1 &&
           bytes[STRATUM] <= STRATUM_MAX && sent != 0 &&
           sent - get_time(bytes + RECEIVE) + APART_MAX <= 2 * APART_MAX;
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    const struct fault_sink *sink = &pipeline->sink;
    uint32_t length = 0;
    unsigned char *bytes = sink->payload ? sink->payload(sink->context, unit, &length) : NULL;
    (void)outcome;
    if (!bytes || !is_response(bytes, length))
        return STAGE_PASS;
    int64_t gained_ns =
        clock_gain((int64_t)(unit->at_ns - stage->since_ns), stage->spec->own[DRIFT].drift_ppb);
    __int128 ahead_ns = clock_add(stage->spec->own[OFFSET].offset_ns, gained_ns);
    uint64_t shift = (uint64_t)(ahead_ns * (INT64_C(1) << 32) / CLOCK_NS_PER_S);
    if (shift == 0)
        return STAGE_PASS;
    shift_time(bytes + REFERENCE, shift);
    shift_time(bytes + RECEIVE, shift);
    shift_time(bytes + TRANSMIT, shift);
    unit->repair = true;
    return STAGE_TOUCH;
}

static const struct stage_operations stage = {
    .on_datagrams = true, .begin = stage_note_since, .push = push};

/* A client would interpret a time more than 68 years ahead as being in the past. */
#define OFFSET_NS_MAX (UINT64_C(68) * 365 * 86400000000000)

static const struct ruleset_parameter parameters[] = {
    {"offset_ns", RULESET_PARAMETER_OFFSET, AT(own[OFFSET].offset_ns), -OFFSET_NS_MAX,
     OFFSET_NS_MAX, false, 0, "the offset must be within 68 years in either direction"},
    {"drift_ppb", RULESET_PARAMETER_DRIFT, AT(own[DRIFT].drift_ppb), -(uint64_t)CLOCK_DRIFT_PPB_MAX,
     CLOCK_DRIFT_PPB_MAX, false, 0, "the drift must be between -10^9 and 10^9 ppb"},
};

const struct fault_type fault_type_ntp = {
    .name = "ntp",
    .on_datagrams = true,
    PARAMETERS(parameters),
    .verb = {.word = "ntp",
             .arguments = "LINK OFFSET [DRIFT]",
             .summary = "shift the time in NTP responses",
             .details = "This fault applies to UDP routes and labs. The drift accumulates from the "
                        "moment the fault is set. Other datagrams pass unchanged.",
             .example = "severctl ntp n1 n2 +2.5s 100ppm",
             .required = 1,
             .values = {{.key = "offset_ns"}, {.key = "drift_ppb"}}},
    .stage = &stage,
};

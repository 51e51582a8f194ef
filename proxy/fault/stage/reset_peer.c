/* Reset_peer works like a timeout (stage/timeout.c), but it resets the connection.
 *
 * With wait_for_data, which Toxiproxy's toxic sets, the timer starts only when data or the end of
 * the stream arrives. On the downstream direction, the server therefore executes a request, and
 * only its response is lost. The stage's since_ns is the arrival of the first unit.
 *
 * With silent, the connection acknowledges nothing until the reset, as if its cable were cut. On a
 * stream, the plane cuts the flow once fault_pipeline_check_idle reports it. */
#include "proxy/fault/pipeline_internal.h"
#include "proxy/fault/stage/parameter_rows.h"
#include "proxy/fault/stage/stage.h"

enum { HAS_CUT = 1 }; /* an index of fault_stage.own that does not overlap since_ns */

static uint64_t reset_alarm(const struct fault_stage *stage)
{
    uint64_t timeout_ns = stage->spec->reset_peer.timeout_ns;
    if (!stage->spec->reset_peer.wait_for_data)
        return stage_time_add(stage_acts_since(stage), timeout_ns);
    return stage->sequence > 0 ? stage_time_add(stage->since_ns, timeout_ns) : FAULT_NEVER;
}

static enum stage_verdict push(struct fault_stage *stage, const struct fault_pipeline *pipeline,
                               struct fault_unit *unit, struct stage_outcome *outcome)
{
    if (stage->sequence == 0) {
        stage->since_ns = unit->at_ns;
        if (stage->spec->reset_peer.wait_for_data && !pipeline->ended)
            stage->alarm_ns = stage_time_add(unit->at_ns, stage->spec->reset_peer.timeout_ns);
    }
    return stage_silence(stage, pipeline, unit, outcome);
}

bool pipeline_is_silenced(struct fault_pipeline *pipeline, struct fault_stage *stage,
                          uint64_t now_ns, uint64_t *next_ns)
{
    if (!ruleset_fault_is_silent(stage->spec) || !stage->acts || stage->idle || pipeline->ended)
        return false;
    if (now_ns < stage->from_ns) {
        *next_ns = stage->from_ns < *next_ns ? stage->from_ns : *next_ns;
        return false;
    }
    if (!stage->own[HAS_CUT]) {
        pipeline_touch(pipeline, stage);
        pipeline_note_expiry(pipeline, stage);
    }
    stage->own[HAS_CUT] = true;
    return true;
}

/* Returns whether the segment may be the ACK that completes a handshake. */
static bool is_first_after_syn(const struct stage_segment *segment)
{
    return segment->connection && segment->kind != FAULT_PACKET_SYN &&
           !atomic_exchange(&segment->connection->active_ns, 1);
}

/* Lets the handshake and RSTs pass. Until the reset is due, it holds data and lets acknowledgements
 * of the opposite direction pass. A packet that it marks leaves as a reset. With wait_for_data,
 * the time counts from each packet with data or a FIN, so the first of them causes the reset. With
 * silent, nothing but the handshake passes before the reset. */
static enum stage_verdict push_segment(const struct fault_stage *stage, struct fault_unit *unit,
                                       const struct stage_segment *segment,
                                       struct stage_outcome *outcome)
{
    enum fault_packet_kind kind = segment->kind;
    bool waits = stage->spec->reset_peer.wait_for_data;
    uint64_t due_ns =
        stage_time_add(waits ? unit->at_ns : segment->from_ns, stage->spec->reset_peer.timeout_ns);
    bool is_due = due_ns <= unit->at_ns;
    bool is_silent = stage->spec->reset_peer.silent && !is_due;
    if (is_silent && !is_first_after_syn(segment) && kind == FAULT_PACKET_ACK) {
        outcome->cause = FAULT_CAUSE_CUT;
        return STAGE_DROP;
    }
    if (kind == FAULT_PACKET_SYN || (kind == FAULT_PACKET_RST && !is_silent) ||
        (kind == FAULT_PACKET_ACK && (waits || !is_due)))
        return STAGE_PASS;
    if (kind == FAULT_PACKET_RST) {
        unit->due_ns = due_ns;
        return STAGE_HOLD_LOOSE;
    }
    outcome->is_significant = kind != FAULT_PACKET_FIN;
    unit->resets = true;
    unit->reset_by = stage->fault_slot;
    unit->due_ns = due_ns;
    return is_due ? STAGE_TOUCH : STAGE_HOLD_LOOSE;
}

static bool has_dropped(const struct fault_stage *stage)
{
    return stage->sequence > 0 || stage->own[HAS_CUT];
}

static const char *check(const struct ruleset_fault *fault, const char **key)
{
    if (!fault->reset_peer.silent ||
        (fault->reset_peer.timeout_ns && !fault->reset_peer.wait_for_data))
        return NULL;
    *key = "silent";
    return "silent needs a time until the reset, and cannot be combined with wait_for_data";
}

static const struct stage_operations stage = {.on_streams = true,
                                              .push = push,
                                              .push_segment = push_segment,
                                              .alarm = reset_alarm,
                                              .leaves_gap = has_dropped,
                                              .end = FAULT_END_RESET};

static const struct ruleset_parameter parameters[] = {
    DURATION("timeout_ns", reset_peer.timeout_ns, false, "a timeout"),
    FLAG("wait_for_data", reset_peer.wait_for_data),
    FLAG("silent", reset_peer.silent),
};

const struct fault_type fault_type_reset_peer = {
    .name = "reset_peer",
    .on_streams = true,
    .on_segments = true,
    PARAMETERS(parameters),
    .check = check,
    .verb = {.word = "reset",
             .arguments = "LINK [DURATION]",
             .summary = "reset connections (TCP RST)",
             .details =
                 "A connection is reset at once, or DURATION after the fault first applies to it. "
                 "With wait_for_data, the time counts from the first data, which is discarded. "
                 "With silent, nothing is acknowledged until then. "
                 "With request=N or at_byte=N, the fault begins at that point of a new connection. "
                 "With once alone, it affects only the next request, also on an open connection.",
             .example = "severctl reset n1 n2 500ms",
             .values = {{.key = "timeout_ns"}}},
    .stage = &stage,
};

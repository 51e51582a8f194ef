/* The idle_timeout fault models a NAT or firewall that forgets idle TCP connections.
 *
 * On a link that carries packets, each connection's entry (connections.h) holds the time of its
 * last segment. A segment that comes too late marks the entry as forgotten, and only a new
 * handshake clears that mark.
 *
 * The keep-alives of a stream never reach a pipeline, because the kernel answers them. Chunks
 * therefore bypass this stage, and the stream plane reports the time of the last traffic to
 * fault_pipeline_check_idle instead. */
#include "proxy/fault/pipeline_internal.h"
#include "proxy/fault/stage/parameter_rows.h"

enum { TIMEOUT, RESET };      /* indexes of ruleset_fault.own */
enum { FORGOTTEN, OUTLIVED }; /* indexes of fault_stage.own */

enum { CHECKS_PER_TIMEOUT = 8 };
#define CHECK_INTERVAL_NS_MAX UINT64_C(1000000000)
#define TIMEOUT_NS_MIN UINT64_C(1000000)

/* Returns when a connection expires. Idle time before from_ns does not count. */
static uint64_t expiry_ns(const struct fault_stage *stage, uint64_t from_ns, uint64_t active_ns)
{
    return stage_time_add(active_ns > from_ns ? active_ns : from_ns, stage->spec->own[TIMEOUT].ns);
}

static enum stage_verdict push_segment(const struct fault_stage *stage, struct fault_unit *unit,
                                       const struct stage_segment *segment,
                                       struct stage_outcome *outcome)
{
    if (!segment->connection)
        return STAGE_PASS;
    outcome->is_significant =
        segment->kind != FAULT_PACKET_SYN && unit->at_ns >= expiry_ns(stage, segment->from_ns, 0);
    /* The value FAULT_NEVER marks a forgotten connection. */
    _Atomic uint64_t *active = &segment->connection->active_ns;
    uint64_t active_ns = atomic_load_explicit(active, memory_order_relaxed);
    bool passes =
        segment->kind == FAULT_PACKET_SYN ||
        (active_ns != FAULT_NEVER && unit->at_ns < expiry_ns(stage, segment->from_ns, active_ns));
    /* The worker of the opposite direction may have seen a later segment. */
    if (!passes || active_ns == FAULT_NEVER || unit->at_ns > active_ns)
        atomic_store_explicit(active, passes ? unit->at_ns : FAULT_NEVER, memory_order_relaxed);
    if (passes)
        return STAGE_PASS;
    if (!stage->spec->own[RESET].flag) {
        outcome->cause = FAULT_CAUSE_CUT;
        return STAGE_DROP;
    }
    if (segment->kind == FAULT_PACKET_RST)
        return STAGE_PASS;
    unit->resets = true;
    unit->reset_by = stage->fault_slot;
    return STAGE_TOUCH;
}

/* Returns when the caller should next look for traffic on a connection that expires at due_ns. */
static uint64_t next_check_ns(const struct fault_stage *stage, uint64_t due_ns, uint64_t now_ns)
{
    uint64_t interval_ns = stage->spec->own[TIMEOUT].ns / CHECKS_PER_TIMEOUT;
    if (interval_ns > CHECK_INTERVAL_NS_MAX)
        interval_ns = CHECK_INTERVAL_NS_MAX;
    return due_ns - now_ns < interval_ns ? due_ns : now_ns + interval_ns;
}

bool fault_pipeline_check_idle(struct fault_pipeline *pipeline, uint64_t active_ns, uint64_t now_ns,
                               uint64_t *next_ns)
{
    bool forgotten = false;
    for (size_t i = 0; i < pipeline->stage_count; i++) {
        struct fault_stage *stage = &pipeline->stages[i];
        forgotten |= pipeline_is_silenced(pipeline, stage, now_ns, next_ns);
        if (stage->type != RULESET_IDLE_TIMEOUT || stage->idle || stage->spec->match[0])
            continue;
        if (!stage->own[OUTLIVED] && now_ns >= expiry_ns(stage, stage_acts_since(stage), 0)) {
            stage->own[OUTLIVED] = true;
            pipeline_note_expiry(pipeline, stage);
        }
        uint64_t due_ns = expiry_ns(stage, stage_acts_since(stage), active_ns);
        if (!stage->own[FORGOTTEN] && now_ns < due_ns) {
            uint64_t check_ns = next_check_ns(stage, due_ns, now_ns);
            *next_ns = check_ns < *next_ns ? check_ns : *next_ns;
            continue;
        }
        if (!stage->own[FORGOTTEN])
            pipeline_touch(pipeline, stage);
        stage->own[FORGOTTEN] = true;
        if (stage->spec->own[RESET].flag)
            pipeline_end(pipeline, stage);
        else
            forgotten = true;
    }
    return forgotten;
}

static uint64_t quiet_ns(const struct ruleset_fault *fault)
{
    return fault->own[TIMEOUT].ns;
}

static const struct stage_operations stage = {
    .push_segment = push_segment, .tracks_all = true, .end = FAULT_END_RESET};

static const struct ruleset_parameter parameters[] = {
    {"timeout_ns", RULESET_PARAMETER_NS, AT(own[TIMEOUT].ns), TIMEOUT_NS_MIN, RULESET_DELAY_NS_MAX,
     true, 0, "an idle timeout must be between 1ms and one hour"},
    FLAG("reset", own[RESET].flag),
};

const struct fault_type fault_type_idle_timeout = {
    .name = "idle_timeout",
    .on_streams = true,
    .on_segments = true,
    PARAMETERS(parameters),
    .quiet_ns = quiet_ns,
    .verb = {.word = "idle-timeout",
             .arguments = "LINK DURATION",
             .summary = "forget idle TCP connections, as a NAT does",
             .details = "After DURATION without traffic, nothing of a connection passes any more, "
                        "and neither peer notices. With reset, both peers get a TCP reset instead. "
                        "TCP keep-alives count as traffic, and new connections work.",
             .example = "severctl idle-timeout n1 n2 30s",
             .required = 1,
             .values = {{.key = "timeout_ns"}}},
    .stage = &stage,
};

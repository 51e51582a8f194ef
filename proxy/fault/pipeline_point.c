/* Makes a fault begin at a point of a connection: a request, or a byte that the client sends.
 *
 * Theory of operation. A request is what the client sends before the server answers. Once a
 * connection has reached the point, the fault begins with the next unit in its own direction.
 * Towards the server that is the request itself, and towards the client it is the reply. Only
 * connections that began after the fault was set are counted, because counting all others in
 * advance would slow down traffic without faults. With from_now, the fault instead counts the
 * requests that all connections send after it was set, and affects the one that sends the n-th.
 *
 * On a stream, the plane reports each read of either direction to fault_pipeline_observe. A stage
 * waits with a from_ns of FAULT_NEVER. Earlier stages may still hold older units when the point is
 * reached, so the stage lets that many pass before it begins.
 *
 * On a link that carries packets, a stage sees only one direction, which is enough for TCP. A
 * segment with new data begins a request, or the reply to one, if it acknowledges more than the
 * previous such segment did. A retransmission has no new data, and so never counts.
 *
 * Datagrams are numbered in each direction of a session, and the fault affects only one. */
#include "proxy/fault/pipeline_internal.h"

#define LOAD(field) atomic_load_explicit(&(field), memory_order_relaxed)
#define STORE(field, value) atomic_store_explicit(&(field), value, memory_order_relaxed)

static bool is_reached(const struct ruleset_point *point, uint64_t requests, uint64_t client_bytes)
{
    return point->request ? requests >= point->request : client_bytes >= point->at_byte;
}

/* Returns false if the fault acts only once, and another connection reached the point first. */
static bool claim(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                  uint32_t number)
{
    uint32_t owner = 0;
    if (!stage->spec->point.once || ruleset_fault_counts_from_now(stage->spec))
        return true;
    struct fault_state *state = &pipeline->flow.states->by_slot[stage->fault_slot];
    return atomic_compare_exchange_strong(&state->owner, &owner, number + 1) || owner == number + 1;
}

/* A stored fault may have the fingerprint of a prepared statement together with its name. */
static bool has_fingerprint(const unsigned char *data, size_t length, uint32_t fingerprint)
{
    return fingerprint == fault_request_fingerprint(data, length, true) ||
           fingerprint == fault_request_fingerprint(data, length, false) ||
           fingerprint == fault_request_size_fingerprint(length);
}

/* Counts a request for a fault with from_now, and returns whether it is the one that it awaits. */
static bool is_awaited(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                       const unsigned char *data, size_t length)
{
    const struct ruleset_point *point = &stage->spec->point;
    if (!pipeline->flow.states ||
        (point->fingerprint && !has_fingerprint(data, length, point->fingerprint)))
        return false;
    struct fault_state *state = &pipeline->flow.states->by_slot[stage->fault_slot];
    return atomic_fetch_add(&state->requests, 1) + 1 == (point->request ?: 1);
}

/* ---- routes ---------------------------------------------------------------------------------- */

bool fault_counts_requests(const struct ruleset_fault *spec)
{
    return ruleset_fault_has_point(spec) || stage_operations_of(spec->type)->observe;
}

/* A fault on both directions counts a request only upstream, which sees each read first. */
static bool reaches_point(const struct fault_pipeline *pipeline, struct fault_stage *stage,
                          const struct fault_read *read, bool begins_request)
{
    const struct fault_pipeline *upstream = stage->downstream ? pipeline->flow.opposite : NULL;
    if (!ruleset_fault_counts_from_now(stage->spec))
        return is_reached(&stage->spec->point, pipeline->progress.requests,
                          pipeline->progress.client_bytes);
    if (!read->is_from_client || stage->idle || (stage->point.has_request && !begins_request))
        return false;
    stage->point.has_request = true;
    for (size_t i = 0; upstream && i < upstream->stage_count; i++)
        if (upstream->stages[i].fault_slot == stage->fault_slot && !upstream->stages[i].idle)
            return upstream->stages[i].point.phase != FAULT_POINT_WAITING;
    return is_awaited(pipeline, stage, read->data, read->length);
}

void fault_pipeline_observe_end(const struct fault_pipeline *pipeline)
{
    for (size_t i = 0; i < pipeline->stage_count; i++) {
        const struct fault_stage *stage = &pipeline->stages[i];
        const struct stage_operations *type = stage_operations_of(stage->type);
        if (type->observe_end && !stage->idle)
            type->observe_end(stage, pipeline);
    }
}

void fault_pipeline_observe(struct fault_pipeline *pipeline, const struct fault_read *read)
{
    struct fault_progress *progress = &pipeline->progress;
    bool begins_request = !progress->awaits_reply;
    if (read->is_from_client) {
        progress->requests += !progress->awaits_reply;
        progress->client_bytes += read->length;
    }
    progress->awaits_reply = read->is_from_client;
    for (size_t i = 0; i < pipeline->stage_count; i++) {
        struct fault_stage *stage = &pipeline->stages[i];
        const struct stage_operations *type = stage_operations_of(stage->type);
        if (type->observe && !stage->idle && !stage->spec->match[0])
            type->observe(stage, pipeline, read);
        if (stage->point.phase != FAULT_POINT_WAITING ||
            !reaches_point(pipeline, stage, read, begins_request))
            continue;
        stage->point.phase = FAULT_POINT_REACHED;
        for (size_t earlier = 0; earlier < i; earlier++)
            stage->point.units += pipeline->stages[earlier].queue.units;
    }
}

uint64_t pipeline_bytes_before_point(const struct fault_pipeline *pipeline,
                                     const struct fault_stage *stage)
{
    uint64_t next = pipeline->progress.client_bytes + 1, at_byte = stage->spec->point.at_byte;
    return at_byte > next && !stage->downstream ? at_byte - next : UINT64_MAX;
}

void pipeline_begin_at_point(const struct fault_pipeline *pipeline, struct fault_stage *stage,
                             uint64_t at_ns)
{
    const struct stage_operations *type = stage_operations_of(stage->type);
    if (stage->point.units > 0) {
        stage->point.units--;
        return;
    }
    if (!stage->acts || stage->idle || !claim(pipeline, stage, stage->reach.number)) {
        stage->point.phase = FAULT_POINT_MISSED;
        return;
    }
    stage->point.phase = FAULT_POINT_BEGUN;
    stage->from_ns = 0;
    stage->met_ns = at_ns;
    if (type->begin)
        type->begin(stage, pipeline);
    if (type->alarm && !pipeline->ended)
        stage->alarm_ns = type->alarm(stage);
}

bool pipeline_selects_datagram(const struct fault_pipeline *pipeline, struct fault_stage *stage)
{
    if (ruleset_fault_counts_from_now(stage->spec))
        return is_awaited(pipeline, stage, NULL, 0);
    return ++stage->point.units == stage->spec->point.request &&
           claim(pipeline, stage, stage->reach.number);
}

/* ---- links that carry packets ---------------------------------------------------------------- */

/* Compares two TCP sequence numbers, which wrap around. */
static bool is_after(uint32_t a, uint32_t b)
{
    return a != b && a - b < UINT32_C(1) << 31;
}

/* Without the handshake, the end that sends the first data is taken for the client. */
static void guess_role(struct fault_connection *connection, const struct fault_packet *packet)
{
    struct fault_sender *sender = &connection->senders[packet->side];
    bool has_client = LOAD(connection->senders[!packet->side].role) == FAULT_ROLE_CLIENT;
    if (!packet->has_data || LOAD(sender->role) != FAULT_ROLE_UNKNOWN)
        return;
    STORE(sender->role, has_client ? FAULT_ROLE_SERVER : FAULT_ROLE_CLIENT);
    STORE(sender->data_end, packet->data_end - 1);
    STORE(sender->acknowledged, packet->acknowledged - 1);
}

/* Returns whether the segment has new data that is at or beyond the point, or that answers it. */
static bool count_segment(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                          struct fault_connection *connection, const struct fault_packet *packet)
{
    bool counts_from_now = ruleset_fault_counts_from_now(stage->spec);
    if (counts_from_now)
        guess_role(connection, packet);
    struct fault_sender *sender = &connection->senders[packet->side];
    uint32_t role = LOAD(sender->role), acknowledged = packet->acknowledged;
    if (packet->kind == FAULT_PACKET_SYN && role == FAULT_ROLE_UNKNOWN) {
        STORE(sender->role, packet->accepts ? FAULT_ROLE_SERVER : FAULT_ROLE_CLIENT);
        STORE(sender->data_end, packet->data_end);
        STORE(sender->acknowledged, packet->handshake + 1);
    }
    if (role == FAULT_ROLE_UNKNOWN || !packet->has_data ||
        !is_after(packet->data_end, LOAD(sender->data_end)))
        return false;
    bool is_client = role == FAULT_ROLE_CLIENT;
    uint32_t requests = LOAD(sender->requests);
    acknowledged -= fault_connections_acknowledges_fin(pipeline->flow.connections, packet);
    bool begins_turn = (is_client && !requests) || acknowledged != LOAD(sender->acknowledged);
    requests += begins_turn;
    STORE(sender->requests, requests);
    STORE(sender->data_end, packet->data_end);
    STORE(sender->acknowledged, acknowledged);
    if (counts_from_now)
        return begins_turn && (is_client || !stage->spec->both_ways) &&
               is_awaited(pipeline, stage, packet->data, packet->data_bytes);
    uint32_t client_end = is_client ? packet->data_end : acknowledged;
    return is_reached(&stage->spec->point, requests, client_end - LOAD(connection->handshake) - 1);
}

void pipeline_count_segment(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                            struct fault_connection *connection, const struct fault_packet *packet,
                            uint64_t at_ns)
{
    if (LOAD(connection->reached_ns) == FAULT_NEVER &&
        count_segment(pipeline, stage, connection, packet))
        STORE(connection->reached_ns, at_ns);
}

bool pipeline_selects_packet(const struct fault_pipeline *pipeline, const struct fault_stage *stage,
                             struct fault_connection *connection, const struct fault_packet *packet)
{
    _Atomic uint32_t *datagrams = &connection->senders[packet->side].requests;
    uint32_t request = stage->spec->point.request;
    if (packet->kind == FAULT_PACKET_SESSION && ruleset_fault_counts_from_now(stage->spec))
        return is_awaited(pipeline, stage, NULL, 0);
    bool is_selected =
        packet->kind == FAULT_PACKET_SESSION
            ? LOAD(*datagrams) < request && atomic_fetch_add(datagrams, 1) + 1 == request
            : LOAD(connection->reached_ns) != FAULT_NEVER;
    return is_selected && claim(pipeline, stage, LOAD(connection->number));
}

/* A flow carries one direction of a connection: source socket -> [pipeline] -> ready queue -> sink.
 *
 * Theory of operation. Without faults (not piped), data is read into the plane's scratch buffer and
 * written at once. Only what the sink did not accept becomes chunks on the ready queue, and reading
 * stops until they are written. With faults, data is read into chunks that pass through the
 * pipeline, which moves them to the ready queue when they are due. Reading continues while memory
 * allows (read.c). A chain whose faults all spare this flow is bypassed.
 *
 * A fault that drops data eventually ends the connection. Until then, no data that follows the gap
 * may be delivered, so chunks are numbered. (When several faults are removed at once, a later stage
 * may be gone before an earlier one releases its chunks.)
 *
 * FIN and RST are chunks too, so that they stay behind the bytes in the pipeline. A reset that is
 * due follows the bytes that the sink accepts immediately, and does not wait for a blocked sink.
 * Like all other chunks, it waits while the link is cut.
 *
 * Any call into a pipeline may ask to end the connection. That only sets connection->ending. The
 * stream_flow_pump that follows each such call ends it, or the timer does after
 * stream_flow_apply. */
#include <assert.h>

#include "proxy/io/socket.h"
#include "proxy/stream/internal.h"

#define FIRST_REQUEST_NS (250 * NS_PER_MS)

/* Returns whether a fault has dropped earlier data, in which case this chunk must not be
 * delivered. */
static bool is_behind_gap(const struct stream_flow *flow, const struct stream_chunk *chunk)
{
    return chunk->kind == STREAM_DATA && flow->gap > 0 && chunk->number > flow->gap;
}

static void sink_deliver(void *context, struct fault_unit *unit)
{
    struct stream_flow *flow = context;
    struct stream_chunk *chunk = stream_chunk_of(unit);
    if (chunk->kind == STREAM_RESET) {
        flow->reset_due = true;
        return;
    }
    if (flow->stopped || is_behind_gap(flow, chunk)) {
        stream_chunk_drop(flow, chunk, FAULT_CAUSE_DISCARD);
        return;
    }
    if (chunk->kind == STREAM_FIN)
        flow->fin_due = true;
    else if (unit->bytes < chunk->length)
        stream_chunk_truncate(flow, chunk, unit->bytes);
    if (unit->last)
        flow->stopped = true;
    stream_ready_append(flow, chunk);
}

static void sink_drop(void *context, struct fault_unit *unit, enum fault_cause cause,
                      uint16_t fault_slot)
{
    struct stream_flow *flow = context;
    struct stream_chunk *chunk = stream_chunk_of(unit);
    (void)fault_slot;
    if (chunk->kind == STREAM_DATA && (flow->gap == 0 || chunk->number < flow->gap))
        flow->gap = chunk->number;
    stream_chunk_drop(flow, chunk, cause);
}

static bool sink_is_closed(void *context)
{
    const struct stream_flow *flow = context;
    return flow->connection->flows[STREAM_UP].ended;
}

static void sink_significant(void *context, uint16_t fault_slot)
{
    struct stream_flow *flow = context;
    if (fault_slot < RULESET_FAULTS_MAX)
        relaxed_add(&flow->connection->plane->counters->significant[fault_slot],
                    !flow->connection->lacks_server);
}

static void sink_touched(void *context, uint16_t fault_slot)
{
    struct stream_flow *flow = context;
    if (fault_slot < RULESET_FAULTS_MAX)
        relaxed_add(&flow->connection->plane->counters->touched[fault_slot], 1);
}

static bool sink_flip(void *context, struct fault_unit *unit, uint64_t bit)
{
    (void)context;
    struct stream_chunk *chunk = stream_chunk_of(unit);
    assert(bit / 8 < chunk->length);
    if (chunk->kind != STREAM_DATA)
        return false;
    stream_chunk_data(chunk)[bit / 8] ^= (unsigned char)(1u << bit % 8);
    return true;
}

/* Records that a fault wants to end the connection. A reset takes precedence over a close. */
static void sink_end(void *context, enum fault_end how, uint16_t fault_slot)
{
    struct stream_connection *connection = ((struct stream_flow *)context)->connection;
    if (connection->ending == STREAM_NOT_ENDING)
        stream_report(connection, "fault '%s' is ending it",
                      fault_plan_fault_name(connection->plane->plan, fault_slot));
    if (how == FAULT_END_RESET)
        connection->ending = STREAM_TO_RESET;
    else if (connection->ending == STREAM_NOT_ENDING)
        connection->ending = STREAM_TO_CLOSE;
}

/* Initialises the pipelines of both directions, and links each to the other. */
static void flow_init_pipelines(struct stream_connection *connection)
{
    for (int i = 0; i < STREAM_FLOWS; i++) {
        struct stream_flow *flow = &connection->flows[i];
        struct fault_sink sink = {.deliver = sink_deliver,
                                  .drop = sink_drop,
                                  .touched = sink_touched,
                                  .significant = sink_significant,
                                  .is_closed = sink_is_closed,
                                  .flip = sink_flip,
                                  .end = sink_end,
                                  .context = flow};
        struct fault_flow description = stream_connection_describe(connection);
        description.opposite = connection->flows[!i].pipeline;
        fault_pipeline_init(flow->pipeline, &description, &sink);
    }
    connection->pipelines_ready = true;
}

static void flow_set_loss(struct stream_flow *flow)
{
    flow->loss_ppb = 0;
    flow->loss_change_ns = FAULT_NEVER;
    if (flow->chained)
        flow->loss_ppb =
            fault_pipeline_loss_ppb(flow->pipeline, loop_now_ns(flow->connection->plane->loop),
                                    &flow->loss_slot, &flow->loss_change_ns);
}

/* Runs when chunks are due, more can be written, the connection must end, the loss rate changes, or
 * a new plan affects the flow. */
static void flow_on_timer(struct loop_timer *timer)
{
    struct stream_flow *flow = loop_container(timer, struct stream_flow, timer);
    struct stream_connection *connection = flow->connection;
    if (flow->log_pending)
        stream_flow_report(flow);
    stream_flow_count_held(flow);
    stream_flow_check_slow(flow);
    if (flow->loss_change_ns <= loop_now_ns(connection->plane->loop)) {
        flow_set_loss(flow);
        stream_end_filter(flow->source);
    }
    if (flow->piped)
        fault_pipeline_run(flow->pipeline, loop_now_ns(connection->plane->loop));
    if (!stream_flow_pump(flow))
        return;
    if (connection->state == STREAM_HELD) {
        stream_connection_dial(connection);
        if (connection->state != STREAM_HELD)
            return;
    }
    stream_connection_update(connection);
}

void stream_flow_init(struct stream_flow *flow, struct stream_connection *connection, uint8_t way,
                      struct stream_end *source, struct stream_end *sink)
{
    struct stream_plane *plane = connection->plane;
    size_t index = (size_t)(connection - plane->connections);
    size_t slot = (size_t)(connection->listener - plane->listeners);
    *flow = (struct stream_flow){
        .connection = connection,
        .source = source,
        .sink = sink,
        .route = &plane->counters->routes[slot],
        .way = way,
        .pipeline = &plane->pipelines[2 * index + way],
        .timer = {.fn = flow_on_timer},
        .from = ROUTE_NO_NODE,
        .to = ROUTE_NO_NODE,
        .loss_slot = FAULT_NO_ROUTE,
        .loss_change_ns = FAULT_NEVER,
        .fin = {.kind = STREAM_FIN, .unit = {.bytes = 1, .segments = 1, .end = true}},
        .reset = {.kind = STREAM_RESET, .unit = {.bytes = 1, .segments = 1, .end = true}},
    };
    source->in = sink->out = flow;
}

void stream_flow_update_cut(struct stream_flow *flow)
{
    struct stream_plane *plane = flow->connection->plane;
    bool cut = fault_plan_is_cut(plane->plan, flow->from, flow->to) ||
               (flow->forgotten && flow->connection->state != STREAM_CLOSING);
    if (cut && !flow->cut) {
        relaxed_add(&flow->counters->held_connections, 1);
        relaxed_add(&flow->counters->held_bytes, flow->queued_bytes);
        flow->pending_seen = 0; /* The timer counts the socket's unread bytes. */
    }
    if (cut != flow->cut)
        loop_timer_set(plane->loop, &flow->timer, loop_now_ns(plane->loop));
    flow->cut = cut;
}

void stream_flow_count_held(struct stream_flow *flow)
{
    if (!flow->cut || flow->source->fd < 0)
        return;
    unsigned pending = socket_pending_bytes(flow->source->fd);
    if (pending > flow->pending_seen && !flow->connection->lacks_server)
        relaxed_add(&flow->counters->held_bytes, pending - flow->pending_seen);
    flow->pending_seen = pending;
    stream_flow_keep(flow);
}

static void flow_set_chain(struct stream_flow *flow, const struct fault_entry *entries,
                           size_t count)
{
    struct loop *loop = flow->connection->plane->loop;
    if (count == 0 && !flow->chained)
        return;
    if (!flow->connection->pipelines_ready)
        flow_init_pipelines(flow->connection);
    fault_pipeline_apply(flow->pipeline, entries, count, loop_now_ns(loop));
    for (size_t i = 0; i < count; i++)
        flow->connection->counts_requests |= fault_counts_requests(entries[i].spec);
    flow->chained = count > 0;
    flow->piped =
        fault_pipeline_is_needed(flow->pipeline) || fault_pipeline_held_bytes(flow->pipeline) > 0;
    loop_timer_set(loop, &flow->timer, loop_now_ns(loop));
}

void stream_flow_apply(struct stream_flow *flow, uint16_t from, uint16_t to)
{
    struct stream_connection *connection = flow->connection;
    const struct stream_plane *plane = connection->plane;
    struct fault_entry entries[FAULT_CHAIN_MAX];
    bool up = flow->way == STREAM_UP;
    flow->from = from;
    flow->to = to;
    flow->log_pending = log_shows(LOG_LEVEL_DEBUG); /* The timer logs, to keep the change fast. */
    flow->counters = fault_counters_link(plane->counters, from, to);
    flow->delivered = connection->is_handed_over && !fault_plan_is_direct(plane->plan, from, to)
                          ? fault_counters_link(plane->counters, ROUTE_NO_NODE, ROUTE_NO_NODE)
                          : flow->counters;
    stream_flow_update_cut(flow);
    if (connection->state == STREAM_CLOSING)
        return; /* Its pipelines are already empty. */
    size_t count = fault_plan_chain(plane->plan, from, to, connection->listener->spec->slot,
                                    up ? RULESET_UPSTREAM : RULESET_DOWNSTREAM, entries);
    if (up)
        stream_connection_review(connection, entries, count);
    flow_set_chain(flow, entries, count);
    flow_set_loss(flow);
}

static bool sink_is_open(const struct stream_flow *flow)
{
    enum stream_state state = flow->connection->state;
    return (state == STREAM_OPEN || state == STREAM_CLOSING) && flow->sink->fd >= 0;
}

bool stream_flow_wants_read(const struct stream_flow *flow)
{
    const struct stream_connection *connection = flow->connection;
    if (flow->cut || flow->ended || flow->source->fd < 0)
        return false;
    if (connection->state == STREAM_CLOSING)
        return true;
    if (flow->starved || flow->stopped || flow->sink->broken || connection->ending ||
        !sink_is_open(flow))
        return false;
    if (flow->piped)
        return flow->charge < connection->plane->flow_bytes_max &&
               !fault_pipeline_is_full(flow->pipeline);
    return !flow->blocked && !flow->ready_head;
}

bool stream_flow_wants_write(const struct stream_flow *flow)
{
    return flow->blocked && !flow->cut && sink_is_open(flow);
}

void stream_flow_push_end(struct stream_flow *flow, enum stream_chunk_kind kind)
{
    struct stream_chunk *chunk = kind == STREAM_FIN ? &flow->fin : &flow->reset;
    flow->ended = true;
    if (kind == STREAM_FIN)
        stream_report(flow->connection, "%s sent FIN", stream_end_name(flow->source));
    stream_flow_release_copies(flow);
    if (flow->piped)
        fault_pipeline_push(flow->pipeline, &chunk->unit,
                            loop_arrival_ns(flow->connection->plane->loop));
    else
        sink_deliver(flow, &chunk->unit);
}

void stream_flow_discard(struct stream_flow *flow, enum fault_cause cause)
{
    stream_plane_leave_starved(flow->connection->plane, flow);
    stream_flow_release_copies(flow);
    if (flow->connection->pipelines_ready)
        fault_pipeline_clear(flow->pipeline, cause);
    while (flow->ready_head) {
        struct stream_chunk *chunk = flow->ready_head;
        stream_ready_pop(flow);
        stream_chunk_drop(flow, chunk, cause);
    }
    loop_timer_cancel(&flow->timer);
    assert(flow->charge == 0 && flow->queued_bytes == 0);
}

/* Returns when the flow's timer must fire next, or FAULT_NEVER. */
static uint64_t flow_next_due(struct stream_flow *flow, bool more)
{
    uint64_t now_ns = loop_now_ns(flow->connection->plane->loop);
    if (flow->blocked && !flow->piped && flow->slow_ns == 0)
        flow->slow_ns = now_ns + STREAM_SLOW_NS;
    uint64_t due_ns = flow->piped ? fault_pipeline_next_due(flow->pipeline) : FAULT_NEVER;
    due_ns = flow->loss_change_ns < due_ns ? flow->loss_change_ns : due_ns;
    due_ns = now_ns < flow->slow_ns && flow->slow_ns < due_ns ? flow->slow_ns : due_ns;
    return more && now_ns < due_ns ? now_ns : due_ns;
}

/* A reset right after the handshake could make the client's connect() fail. The client would then
 * silently try its server's next address. On a handover route, the reset of a new connection
 * therefore waits briefly for the first request. */
static bool awaits_first_request(const struct stream_connection *connection)
{
    const struct stream_plane *plane = connection->plane;
    return connection->is_handed_over &&
           connection->begun_version == fault_plan_version(plane->plan) &&
           loop_now_ns(plane->loop) < connection->begun_ns + FIRST_REQUEST_NS &&
           !connection->has_request &&
           socket_pending_bytes(connection->ends[STREAM_CLIENT].fd) == 0;
}

bool stream_flow_pump(struct stream_flow *flow)
{
    struct stream_connection *connection = flow->connection;
    bool more = false;
    if (connection->ending == STREAM_TO_RESET && connection->state != STREAM_CLOSING) {
        struct loop *loop = connection->plane->loop;
        if (awaits_first_request(connection))
            loop_timer_set(loop, &flow->timer, loop_now_ns(loop) + NS_PER_MS);
        else
            stream_connection_close(connection); /* No FIN may be sent before the reset. */
        return true;
    }
    if (!flow->cut && sink_is_open(flow)) {
        if ((!flow->blocked || flow->reset_due) && !stream_flow_write(flow, &more))
            return false;
        if (flow->reset_due && !more) {
            stream_end_close(flow->sink, true);
            return stream_connection_settle(connection);
        }
    }
    if (connection->ending && connection->state != STREAM_CLOSING) {
        stream_connection_close(connection);
        return true;
    }
    uint64_t due_ns = flow_next_due(flow, more);
    flow->timer.precise = flow->piped;
    if (due_ns == FAULT_NEVER)
        loop_timer_cancel(&flow->timer);
    else if (!flow->timer.loop || flow->timer.due_ns != due_ns)
        loop_timer_set(connection->plane->loop, &flow->timer, due_ns);
    return true;
}

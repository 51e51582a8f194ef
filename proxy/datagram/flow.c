/* Theory of operation. A flow carries one direction of a session. Without faults, a batch is sent
 * directly from the buffers that received it. With faults, each datagram is copied into a pool
 * block and pushed into the pipeline, which delivers or drops it. Datagrams that the kernel merged
 * are split first, so that loss and order are those of real datagrams. What the pipeline delivers
 * during one callback is sent as a batch before the callback returns.
 *
 * Each arriving datagram, and each duplicate that a fault makes, is counted once, as delivered or
 * as dropped with a cause.
 *
 * A pool block has room for IP and UDP headers in front, which filter expressions need. */
#include <assert.h>
#include <string.h>

#include "proxy/datagram/internal.h"

/* Returns the datagram's current length. Stages truncate it by lowering unit.bytes. */
static uint32_t unit_length(const struct datagram_unit *unit)
{
    return unit->unit.bytes < unit->length ? unit->unit.bytes : unit->length;
}

static struct datagram_unit *unit_of(struct fault_unit *unit)
{
    return loop_container(unit, struct datagram_unit, unit);
}

static void count_drop(struct datagram_flow *flow, enum fault_cause cause, uint64_t datagrams)
{
    relaxed_add(&flow->counters->dropped[cause], datagrams);
}

static struct fault_route_counters *route_counters(struct datagram_flow *flow)
{
    return &flow->session->plane->counters->routes[flow->session->route_slot];
}

static struct address upstream_of(const struct datagram_session *session, uint16_t port)
{
    struct address upstream = session->upstream;
    if (port)
        address_set_port(&upstream, port);
    return upstream;
}

static uint64_t count_datagrams(const struct datagram_view *views, unsigned count)
{
    uint64_t datagrams = 0;
    for (unsigned i = 0; i < count; i++)
        datagrams += datagram_view_count(&views[i]);
    return datagrams;
}

static void keep_copies(struct datagram_flow *flow, const struct datagram_view *views,
                        unsigned count);

/* Sends through the upstream socket, the listener or a relay port. Only a relay port is connected
 * to its destination, so the others need an address. */
static void flow_send(struct datagram_flow *flow, uint16_t port, const struct datagram_view *views,
                      unsigned count)
{
    struct datagram_session *session = flow->session;
    struct datagram_sent sent;
    struct address upstream = upstream_of(session, port);
    struct datagram_target target = {
        .fd = session->watch.fd, .to = &upstream, .single = &flow->single};
    if (!flow->upstream && port) {
        target.fd = datagram_relay_port_acquire(session, port);
        target.to = NULL;
    } else if (!flow->upstream) {
        target.fd = session->listener->spec->fd;
        target.to = &session->peer;
        target.from = &session->local;
    }
    if (target.fd < 0) {
        count_drop(flow, FAULT_CAUSE_QUEUE, count_datagrams(views, count));
        return;
    }
    datagram_send(session->plane, &target, views, count, &sent);
    relaxed_add(&flow->counters->units, sent.units);
    relaxed_add(&flow->counters->bytes, sent.bytes);
    relaxed_add(&flow->counters->refused, sent.refused);
    relaxed_add(&route_counters(flow)->sent[!flow->upstream], sent.bytes);
    count_drop(flow, FAULT_CAUSE_QUEUE, sent.dropped);
    datagram_session_touch(session);
    if (flow->upstream && session->trial.keeps)
        keep_copies(flow, views, count);
    if (flow->upstream && sent.refused > 0)
        datagram_upstream_refused(session);
}

/* Allocates a unit for `length` bytes and charges it to the flow. Returns NULL if the flow has
 * reached its limit or the pool is empty. */
static struct datagram_unit *unit_take(struct datagram_flow *flow, uint32_t length)
{
    struct datagram_plane *plane = flow->session->plane;
    uint64_t share = (pool_limit_bytes(plane->pool) - pool_used_bytes(plane->pool)) / 8;
    if (flow->charge >= share || flow->charge >= plane->flow_bytes_max)
        return NULL;
    struct datagram_unit *unit =
        pool_take(plane->pool, sizeof(*unit) + IP_HEADER_ROOM + length + FAULT_GROWTH_MAX);
    if (!unit)
        return NULL;
    flow->charge += pool_bytes_of(plane->pool, unit);
    *unit = (struct datagram_unit){.unit = {.bytes = length ? length : 1, .segments = 1},
                                   .bytes = (unsigned char *)(unit + 1) + IP_HEADER_ROOM,
                                   .length = length};
    return unit;
}

static void unit_release(struct datagram_flow *flow, struct datagram_unit *unit)
{
    struct pool *pool = flow->session->plane->pool;
    flow->charge -= pool_bytes_of(pool, unit);
    pool_give(pool, unit);
}

/* Saves copies of the datagrams, while there is room, so that they can be resent to the upstream's
 * next address. */
static void keep_copies(struct datagram_flow *flow, const struct datagram_view *views,
                        unsigned count)
{
    struct datagram_trial *trial = &flow->session->trial;
    datagram_upstream_await_refusal(flow->session);
    for (const struct datagram_view *view = views; view < views + count; view++)
        for (uint64_t i = 0; i < datagram_view_count(view); i++) {
            uint32_t offset = (uint32_t)i * view->segment, length = view->length - offset;
            length = length < view->segment ? length : view->segment;
            struct datagram_unit *copy =
                trial->copy_count < DATAGRAM_WAITING_MAX ? unit_take(flow, length) : NULL;
            if (!copy)
                return;
            memcpy(copy->bytes, view->bytes + offset, length);
            trial->copies[trial->copy_count++] = copy;
        }
}

void datagram_flow_send_copies(struct datagram_flow *flow)
{
    struct datagram_session *session = flow->session;
    struct datagram_view views[DATAGRAM_WAITING_MAX];
    struct datagram_target target = {
        .fd = session->watch.fd, .to = &session->upstream, .single = &flow->single};
    struct datagram_sent sent;
    unsigned count = session->trial.copy_count;
    if (count == 0)
        return;
    for (unsigned i = 0; i < count; i++) {
        const struct datagram_unit *copy = session->trial.copies[i];
        views[i] = (struct datagram_view){copy->bytes, copy->length, copy->unit.bytes, 0};
    }
    datagram_send(session->plane, &target, views, count, &sent);
    datagram_upstream_await_refusal(session);
    if (sent.refused > 0)
        datagram_upstream_refused(session);
}

void datagram_flow_release_copies(struct datagram_flow *flow)
{
    struct datagram_trial *trial = &flow->session->trial;
    while (trial->copy_count > 0)
        unit_release(flow, trial->copies[--trial->copy_count]);
}

/* Sends the units that the pipeline has delivered. Consecutive ones for the same port form a
 * batch. */
static void flow_flush(struct datagram_flow *flow)
{
    struct datagram_plane *plane = flow->session->plane;
    struct datagram_view views[DATAGRAM_BATCH];
    unsigned count = plane->leaving_count;
    plane->leaving_count = 0;
    for (unsigned begin = 0, end; begin < count; begin = end) {
        uint16_t port = plane->leaving[begin]->port;
        for (end = begin; end < count && plane->leaving[end]->port == port; end++) {
            uint32_t length = unit_length(plane->leaving[end]);
            views[end] =
                (struct datagram_view){plane->leaving[end]->bytes, length, length ? length : 1, 0};
        }
        flow_send(flow, port, views + begin, end - begin);
    }
    for (unsigned i = 0; i < count; i++)
        unit_release(flow, plane->leaving[i]);
}

/* Finds the source and destination addresses of a received datagram. Returns false if they are
 * unknown. */
static bool sender_of(struct datagram_flow *flow, uint16_t port, struct address *source,
                      struct address *destination)
{
    const struct datagram_session *session = flow->session;
    int fd = session->watch.fd;
    *source = flow->upstream ? session->peer : upstream_of(session, port);
    if (flow->upstream && !port) {
        *destination = session->local.length ? session->local : session->listener->bound;
        address_set_port(destination, address_port(&session->listener->bound));
        return true;
    }
    if (flow->upstream)
        fd = datagram_relay_port_find(session, port);
    destination->length = sizeof(destination->storage);
    return getsockname(fd, (struct sockaddr *)&destination->storage, &destination->length) == 0;
}

/* Sends an ICMP error to the sender of a datagram that this fault has rejected. */
static void notify_sender(struct datagram_flow *flow, const struct datagram_unit *unit,
                          const struct ruleset_fault *spec)
{
    static const enum unreachable_what replies[RULESET_REPLIES] = {
        [RULESET_REPLY_REFUSED] = UNREACHABLE_PORT,
        [RULESET_REPLY_HOST_UNREACHABLE] = UNREACHABLE_HOST,
        [RULESET_REPLY_NETWORK_UNREACHABLE] = UNREACHABLE_NETWORK};
    enum unreachable_what what =
        spec->type == RULESET_REJECT ? replies[spec->reject.with] : UNREACHABLE_PORT;
    struct datagram_session *session = flow->session;
    struct datagram_plane *plane = session->plane;
    struct address source, destination;
    if (!unreachable_works(&plane->unreachable) ||
        !sender_of(flow, unit->port, &source, &destination))
        return;
    if (reply_limit_allow(&session->listener->limit, REPLY_LIMIT_BURST, loop_now_ns(plane->loop)))
        unreachable_send(&plane->unreachable, &source, &destination, unit->length, what);
    else
        relaxed_add(&route_counters(flow)->untold, 1);
}

void datagram_flow_report_refusal(struct datagram_flow *flow)
{
    struct datagram_session *session = flow->session;
    struct datagram_plane *plane = session->plane;
    struct address source, destination;
    if (session->listener->spec->follow_upstream && !session->flows[DATAGRAM_DOWN].cut &&
        unreachable_works(&plane->unreachable) && sender_of(flow, 0, &source, &destination) &&
        reply_limit_allow(&session->listener->limit, REPLY_LIMIT_BURST, loop_now_ns(plane->loop)))
        unreachable_send(&plane->unreachable, &source, &destination, 0, UNREACHABLE_PORT);
}

/* --- pipeline callbacks --- */

static void sink_deliver(void *context, struct fault_unit *fault_unit)
{
    struct datagram_flow *flow = context;
    struct datagram_plane *plane = flow->session->plane;
    struct datagram_unit *unit = unit_of(fault_unit);
    if (flow->cut) {
        count_drop(flow, FAULT_CAUSE_CUT, 1);
        unit_release(flow, unit);
        return;
    }
    assert(plane->leaving_count < DATAGRAM_BATCH);
    plane->leaving[plane->leaving_count++] = unit;
    if (plane->leaving_count == DATAGRAM_BATCH)
        flow_flush(flow);
}

static void sink_drop(void *context, struct fault_unit *fault_unit, enum fault_cause cause,
                      uint16_t fault_slot)
{
    struct datagram_flow *flow = context;
    struct datagram_unit *unit = unit_of(fault_unit);
    count_drop(flow, cause, 1);
    if (cause == FAULT_CAUSE_REJECT)
        notify_sender(flow, unit, fault_pipeline_fault(flow->pipeline, fault_slot));
    unit_release(flow, unit);
}

static void sink_significant(void *context, uint16_t fault_slot)
{
    struct datagram_flow *flow = context;
    if (fault_slot < RULESET_FAULTS_MAX)
        relaxed_add(&flow->session->plane->counters->significant[fault_slot], 1);
}

static void sink_touched(void *context, uint16_t fault_slot)
{
    struct datagram_flow *flow = context;
    if (fault_slot < RULESET_FAULTS_MAX)
        relaxed_add(&flow->session->plane->counters->touched[fault_slot], 1);
}

static bool sink_flip(void *context, struct fault_unit *fault_unit, uint64_t bit)
{
    struct datagram_unit *unit = unit_of(fault_unit);
    (void)context;
    if (bit / 8 < unit->length)
        unit->bytes[bit / 8] ^= (unsigned char)(1u << (bit % 8));
    return true;
}

static unsigned char *sink_payload(void *context, struct fault_unit *fault_unit, uint32_t *length)
{
    struct datagram_unit *unit = unit_of(fault_unit);
    (void)context;
    *length = unit_length(unit);
    return unit->bytes;
}

static unsigned char *sink_resize(void *context, struct fault_unit *fault_unit, uint32_t length)
{
    const struct datagram_flow *flow = context;
    struct datagram_unit *unit = unit_of(fault_unit);
    if (sizeof(*unit) + IP_HEADER_ROOM + length > pool_bytes_of(flow->session->plane->pool, unit))
        return NULL;
    unit->length = unit->unit.bytes = length;
    return unit->bytes;
}

static struct fault_unit *sink_copy(void *context, const struct fault_unit *fault_unit)
{
    struct datagram_flow *flow = context;
    const struct datagram_unit *unit =
        (const struct datagram_unit *)(const void *)fault_unit; /* It is the first member. */
    uint32_t length = unit_length(unit);
    struct datagram_unit *copy = unit_take(flow, length);
    if (!copy) {
        count_drop(flow, FAULT_CAUSE_QUEUE, 1);
        return NULL;
    }
    copy->unit = unit->unit;
    copy->unit.next = NULL;
    copy->port = unit->port;
    memcpy(copy->bytes, unit->bytes, length);
    return &copy->unit;
}

static bool sink_matches(void *context, const struct fault_unit *fault_unit,
                         const struct ruleset_fault *spec, uint16_t fault_slot)
{
    struct datagram_flow *flow = context;
    struct datagram_session *session = flow->session;
    const struct match_program *program = match_set_find(session->plane->matches, fault_slot);
    const struct datagram_unit *unit = (const struct datagram_unit *)(const void *)fault_unit;
    struct address upstream = upstream_of(session, unit->port);
    (void)spec;
    return program && match_datagram(program, flow->upstream ? &session->peer : &upstream,
                                     flow->upstream ? &upstream : &session->peer, unit->bytes,
                                     unit_length(unit));
}

static void flow_arm(struct datagram_flow *flow)
{
    uint64_t due_ns = flow->piped ? fault_pipeline_next_due(flow->pipeline) : FAULT_NEVER;
    if (due_ns == FAULT_NEVER)
        loop_timer_cancel(&flow->timer);
    else if (!flow->timer.loop || flow->timer.due_ns != due_ns)
        loop_timer_set(flow->session->plane->loop, &flow->timer, due_ns);
}

/* Finishes a callback. It sends the delivered units, updates the timer, and bypasses the pipeline
 * if that is no longer needed. */
static void flow_settle(struct datagram_flow *flow)
{
    flow_flush(flow);
    if (flow->pipeline_ready)
        flow->piped = fault_pipeline_is_needed(flow->pipeline) ||
                      fault_pipeline_held_bytes(flow->pipeline) > 0;
    flow_arm(flow);
}

static void flow_on_timer(struct loop_timer *timer)
{
    struct datagram_flow *flow = loop_container(timer, struct datagram_flow, timer);
    fault_pipeline_run(flow->pipeline, loop_now_ns(flow->session->plane->loop));
    flow_settle(flow);
}

void datagram_flow_init(struct datagram_flow *flow, struct datagram_session *session, bool upstream,
                        struct fault_pipeline *pipeline)
{
    *flow = (struct datagram_flow){.session = session,
                                   .upstream = upstream,
                                   .pipeline = pipeline,
                                   .timer = {.fn = flow_on_timer, .precise = true}};
}

void datagram_flow_start(struct datagram_flow *flow)
{
    const struct datagram_session *session = flow->session;
    const struct datagram_flow *other =
        &session->flows[flow->upstream ? DATAGRAM_DOWN : DATAGRAM_UP];
    struct fault_sink sink = {.deliver = sink_deliver,
                              .drop = sink_drop,
                              .touched = sink_touched,
                              .significant = sink_significant,
                              .flip = sink_flip,
                              .payload = sink_payload,
                              .resize = sink_resize,
                              .copy = sink_copy,
                              .matches = sink_matches,
                              .context = flow};
    struct fault_flow description = {.medium = FAULT_DATAGRAM,
                                     .ordinal = session->ordinal,
                                     .begun_ns = session->begun_ns,
                                     .begun_version = session->begun_version,
                                     .states = session->plane->states,
                                     .opposite = other->pipeline};
    fault_pipeline_init(flow->pipeline, &description, &sink);
    flow->pipeline_ready = true;
}

/* Dequeues the oldest datagram that waits for the upstream's address, or returns NULL. */
static struct datagram_unit *waiting_pop(struct datagram_session *session)
{
    struct fault_unit *unit = session->waiting;
    if (!unit)
        return NULL;
    session->waiting = unit->next;
    session->waiting_count--;
    if (!session->waiting)
        session->waiting_end = &session->waiting;
    return unit_of(unit);
}

void datagram_flow_drop_waiting(struct datagram_flow *flow, enum fault_cause cause)
{
    struct datagram_unit *unit;
    while ((unit = waiting_pop(flow->session))) {
        count_drop(flow, cause, 1);
        unit_release(flow, unit);
    }
}

void datagram_flow_apply(struct datagram_flow *flow, uint16_t from, uint16_t to,
                         const struct fault_entry *entries, size_t count)
{
    struct datagram_plane *plane = flow->session->plane;
    bool cut = fault_plan_is_cut(plane->plan, from, to);
    if (flow->cut && !cut)
        flow->healed_ns = plane->last_healed_ns;
    flow->cut = cut;
    flow->counters = fault_counters_link(plane->counters, from, to);
    if (flow->cut && flow->upstream) {
        datagram_flow_drop_waiting(flow, FAULT_CAUSE_CUT);
        datagram_flow_release_copies(flow);
    }
    if (!flow->pipeline_ready)
        return;
    fault_pipeline_apply(flow->pipeline, entries, count, loop_now_ns(plane->loop));
    flow_settle(flow);
}

/* Copies the bytes into a new unit. If memory runs out, it counts a drop and returns NULL. */
static struct datagram_unit *unit_make(struct datagram_flow *flow, uint16_t port,
                                       const unsigned char *bytes, uint32_t length)
{
    struct datagram_unit *unit = unit_take(flow, length);
    if (!unit) {
        count_drop(flow, FAULT_CAUSE_QUEUE, 1);
        return NULL;
    }
    memcpy(unit->bytes, bytes, length);
    unit->port = port;
    return unit;
}

static void unit_push(struct datagram_flow *flow, struct datagram_unit *unit)
{
    fault_pipeline_push(flow->pipeline, &unit->unit, loop_arrival_ns(flow->session->plane->loop));
}

static void unit_wait(struct datagram_flow *flow, struct datagram_unit *unit)
{
    struct datagram_session *session = flow->session;
    unit->unit.next = NULL;
    *session->waiting_end = &unit->unit;
    session->waiting_end = &unit->unit.next;
    session->waiting_count++;
}

/* Splits the view into datagrams, and pushes each into the pipeline or, with `waits`, into the
 * waiting queue. */
static void flow_hold(struct datagram_flow *flow, uint16_t port, const struct datagram_view *view,
                      bool waits)
{
    uint32_t offset = 0;
    do {
        uint32_t length = view->length - offset;
        length = length < view->segment ? length : view->segment;
        bool full = waits && flow->session->waiting_count == DATAGRAM_WAITING_MAX;
        struct datagram_unit *unit = NULL;
        if (full)
            count_drop(flow, FAULT_CAUSE_QUEUE, 1);
        else
            unit = unit_make(flow, port, view->bytes + offset, length);
        if (unit && waits)
            unit_wait(flow, unit);
        else if (unit)
            unit_push(flow, unit);
        offset += length;
    } while (offset < view->length);
}

/* Drops the views that arrived during a cut, even if it has since healed. Returns how many
 * remain. */
static unsigned drop_cut(struct datagram_flow *flow, struct datagram_view *views, unsigned count)
{
    unsigned left = 0;
    for (unsigned i = 0; i < count; i++) {
        if (flow->cut || views[i].arrived_ns < flow->healed_ns)
            count_drop(flow, FAULT_CAUSE_CUT, datagram_view_count(&views[i]));
        else
            views[left++] = views[i];
    }
    return left;
}

void datagram_flow_take(struct datagram_flow *flow, uint16_t port, struct datagram_view *views,
                        unsigned count)
{
    struct datagram_session *session = flow->session;
    datagram_session_touch(session);
    relaxed_add(&flow->counters->significant, count);
    relaxed_add(&flow->counters->data, count);
    count = drop_cut(flow, views, count);
    if (count > 0 && !session->watch.loop)
        datagram_upstream_resolve(session);
    bool waits = !session->watch.loop;
    if (!flow->piped && !waits) {
        if (count > 0)
            flow_send(flow, port, views, count);
        return;
    }
    for (unsigned i = 0; i < count; i++)
        flow_hold(flow, port, &views[i], waits);
    if (waits && !session->waiter.lookup) /* The lookup has failed at once. */
        datagram_flow_drop_waiting(flow, FAULT_CAUSE_QUEUE);
    flow_settle(flow);
}

void datagram_flow_resume(struct datagram_flow *flow)
{
    struct datagram_unit *unit;
    while ((unit = waiting_pop(flow->session))) {
        if (flow->piped)
            unit_push(flow, unit);
        else
            sink_deliver(flow, &unit->unit);
    }
    flow_settle(flow);
}

bool datagram_flow_is_busy(const struct datagram_flow *flow)
{
    return flow->piped && fault_pipeline_next_due(flow->pipeline) != FAULT_NEVER;
}

void datagram_flow_discard(struct datagram_flow *flow)
{
    if (flow->upstream)
        datagram_flow_drop_waiting(flow, FAULT_CAUSE_QUEUE);
    if (flow->pipeline_ready)
        fault_pipeline_clear(flow->pipeline, FAULT_CAUSE_QUEUE);
    loop_timer_cancel(&flow->timer);
    assert(flow->charge == 0);
}

/* Ends a connection on behalf of a fault.
 *
 * Theory of operation. The pipelines' contents are dropped and counted as discarded. Each direction
 * then finishes separately, so that a direction whose link is cut waits until it heals.
 *
 * RESET also drops the ready chunks, and closes each socket with RST.
 *
 * CLOSE writes the ready chunks and then sends FIN. A socket sends RST if it is closed with unread
 * bytes, or if bytes arrive after the close. A peer that has sent too much would then see
 * ECONNRESET instead of the end of the stream. Each socket is therefore drained until its peer's
 * FIN arrives. A peer that sends no FIN, or never reads, is abandoned after STREAM_LINGER_NS. */
#include <assert.h>
#include <errno.h>
#include <sys/socket.h>

#include "proxy/stream/internal.h"

static void flow_close(struct stream_flow *flow, bool reset)
{
    struct stream_plane *plane = flow->connection->plane;
    flow->piped = false;
    if (flow->forgotten) { /* The fault that has cut the flow must not hold back its own reset. */
        stream_flow_update_cut(flow);
        stream_end_filter(flow->source);
    }
    stream_plane_leave_starved(plane, flow);
    stream_flow_release_copies(flow);
    if (reset) {
        stream_flow_discard(flow, FAULT_CAUSE_DISCARD);
        flow->reset_due = true;
    } else {
        if (flow->connection->pipelines_ready)
            fault_pipeline_clear(flow->pipeline, FAULT_CAUSE_DISCARD);
        if (!flow->fin_due)
            stream_ready_append(flow, &flow->fin);
        flow->fin_due = true;
    }
    loop_timer_set(plane->loop, &flow->timer, loop_now_ns(plane->loop));
}

static void set_linger(struct stream_connection *connection)
{
    struct loop *loop = connection->plane->loop;
    loop_timer_set(loop, &connection->timer, loop_now_ns(loop) + STREAM_LINGER_NS);
}

void stream_connection_close(struct stream_connection *connection)
{
    struct stream_flow *flows = connection->flows;
    assert(connection->ending && connection->state != STREAM_CLOSING);
    if (flows[STREAM_UP].reset_due || flows[STREAM_DOWN].reset_due)
        connection->ending = STREAM_TO_RESET; /* A cut has held back a peer's own reset. */
    if (connection->state != STREAM_OPEN) {
        stream_connection_stop_dialling(connection);
        stream_end_close(&connection->ends[STREAM_SERVER], true);
        flows[STREAM_DOWN].ended = true;
    }
    stream_connection_enter(connection, STREAM_CLOSING);
    for (int i = 0; i < STREAM_FLOWS; i++)
        flow_close(&flows[i], connection->ending == STREAM_TO_RESET);
    set_linger(connection);
}

bool stream_connection_settle(struct stream_connection *connection)
{
    const struct stream_flow *flows = connection->flows;
    struct stream_end *ends = connection->ends;
    bool finished = flows[STREAM_UP].fin_sent && flows[STREAM_DOWN].fin_sent;
    for (int i = 0; connection->state == STREAM_CLOSING && i < STREAM_ENDS; i++)
        if (ends[i].in->ended && ends[i].out->fin_sent)
            stream_end_close(&ends[i], false);
    if (connection->state == STREAM_CLOSING)
        finished = false; /* Wait for the peers to finish sending. */
    if (!finished && (ends[STREAM_CLIENT].fd >= 0 || ends[STREAM_SERVER].fd >= 0))
        return true;
    stream_connection_end(connection, false, "both sides have closed");
    return false;
}

bool stream_flow_drain(struct stream_flow *flow)
{
    struct stream_plane *plane = flow->connection->plane;
    ssize_t received = recv(flow->source->fd, plane->scratch, sizeof(plane->scratch), MSG_DONTWAIT);
    if (received > 0) {
        relaxed_add(&flow->route->received[flow->way], (uint64_t)received);
        stream_flow_count_dropped(flow, (uint64_t)received, FAULT_CAUSE_DISCARD);
    } else if (received == 0) {
        flow->ended = true;
    } else if (!stream_would_block(-errno)) {
        return stream_end_reset(flow->source);
    }
    return stream_connection_settle(flow->connection);
}

void stream_connection_stop_lingering(struct stream_connection *connection)
{
    for (int i = 0; i < STREAM_FLOWS; i++)
        if (connection->flows[i].cut && connection->flows[i].sink->fd >= 0) {
            set_linger(connection); /* The cut still holds back the FIN or RST. */
            return;
        }
    stream_connection_end(connection, false, "the peers did not close in time");
}

/* Tracks the states of a connection, and logs its events by its number at --log-level debug.
 *
 *   FREE -> HELD -> DIALLING -> OPEN -> FREE
 *             \________\_________\-> CLOSING -> FREE
 *
 * A connection stays HELD only while the link is cut or an accept_delay fault applies. Reject
 * faults are checked when it leaves that state (admission.c). Nothing is read from the client in
 * HELD and DIALLING, so its bytes and FIN wait in the kernel. A cut returns DIALLING to HELD, and a
 * failed dial ends the client's connection. OPEN ends when both directions have delivered their
 * FIN, or when a reset has reached the other side. Until a delayed reset does, the connection has
 * one socket (the other end's fd is -1), and the flow towards the lost socket discards its data. A
 * fault ends a connection through CLOSING (close.c), which may last until the link heals or for
 * STREAM_LINGER_NS. */
#include <assert.h>

#include "proxy/base/monotonic.h"
#include "proxy/stream/internal.h"

#define TO(state) (1u << (state))

static const unsigned next_states[] = {
    [STREAM_FREE] = TO(STREAM_HELD),
    [STREAM_HELD] = TO(STREAM_DIALLING) | TO(STREAM_CLOSING) | TO(STREAM_FREE),
    [STREAM_DIALLING] = TO(STREAM_HELD) | TO(STREAM_OPEN) | TO(STREAM_CLOSING) | TO(STREAM_FREE),
    [STREAM_OPEN] = TO(STREAM_CLOSING) | TO(STREAM_FREE),
    [STREAM_CLOSING] = TO(STREAM_FREE),
};

static void report_arrival(const struct stream_connection *connection)
{
    const struct route_spec *spec = connection->listener->spec;
    char peer[ADDRESS_TEXT_MAX], place[FAULT_PLACE_MAX];
    stream_report(
        connection, "accepted from %s on %s", address_format(&connection->peer, peer),
        fault_plan_place(connection->plane->plan, spec->slot, connection->node, spec->to, place));
}

static void report_dial(const struct stream_connection *connection)
{
    const struct route_spec *spec = connection->listener->spec;
    char upstream[ADDRESS_TEXT_MAX];
    if (spec->upstream.length > 0)
        stream_report(connection, "connecting to %s", address_format(&spec->upstream, upstream));
    else
        stream_report(connection, "connecting to %s:%u", spec->upstream_name, spec->upstream_port);
}

static void report_state(const struct stream_connection *connection, enum stream_state before)
{
    uint64_t age_ns = loop_now_ns(connection->plane->loop) - connection->begun_ns;
    switch (connection->state) {
    case STREAM_HELD:
        if (before == STREAM_FREE)
            report_arrival(connection);
        else
            stream_report(connection, "is held: a partition began before its upstream accepted");
        break;
    case STREAM_DIALLING:
        report_dial(connection);
        break;
    case STREAM_OPEN:
        stream_report(connection, "is open");
        break;
    case STREAM_CLOSING:
        stream_report(connection, "is %s by a fault",
                      connection->ending == STREAM_TO_RESET ? "reset" : "closed");
        break;
    case STREAM_FREE:
        stream_report(connection, "ended after %.3f s: %s", (double)age_ns / NS_PER_S,
                      connection->why);
        break;
    }
}

void stream_connection_enter(struct stream_connection *connection, enum stream_state state)
{
    enum stream_state before = connection->state;
    assert(next_states[before] & TO(state));
    connection->state = state;
    if (log_shows(LOG_LEVEL_DEBUG))
        report_state(connection, before);
}

const char *stream_end_name(const struct stream_end *end)
{
    return end == &end->connection->ends[STREAM_CLIENT] ? "client" : "server";
}

void stream_flow_report(struct stream_flow *flow)
{
    const struct stream_connection *connection = flow->connection;
    char faults[FAULT_SUMMARY_MAX];
    flow->log_pending = false;
    if (connection->state != STREAM_CLOSING && /* A closing connection's pipelines are stale. */
        fault_pipeline_report(connection->pipelines_ready ? flow->pipeline : NULL, flow->cut,
                              &flow->logged, faults))
        stream_report(connection, "%s to %s is affected by %s", stream_end_name(flow->source),
                      stream_end_name(flow->sink), faults);
}

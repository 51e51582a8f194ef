/* Applies idle timeouts to the connections of TCP routes.
 *
 * Theory of operation. Reading data updates a connection's active_ns. Keep-alives carry no data,
 * and the kernel answers them, so a timer also polls how many segments each socket has received.
 * The pipelines decide when the timer runs and when a connection expires. A flow that its pipeline
 * has forgotten is cut, as in a partition, until the fault is removed. So is one that a
 * silent reset has reached. */
#include "proxy/io/socket.h"
#include "proxy/stream/internal.h"

/* Returns whether a segment has arrived since the last call. The replies to severd's own probes
 * would keep the connection alive, so this stops them. */
static bool has_received(struct stream_end *end)
{
    if (end->fd < 0 || !end->tcp)
        return false;
    stream_end_stop_probing(end);
    uint32_t before = end->segments_seen;
    end->segments_seen = socket_segments_received(end->fd);
    return end->segments_seen != before;
}

static void check_flow(struct stream_flow *flow, uint64_t now_ns, uint64_t *next_ns)
{
    struct stream_connection *connection = flow->connection;
    bool forgotten = flow->chained && fault_pipeline_check_idle(
                                          flow->pipeline, connection->active_ns, now_ns, next_ns);
    if (connection->ending)
        loop_timer_set(connection->plane->loop, &flow->timer, now_ns);
    if (forgotten == flow->forgotten)
        return;
    if (forgotten)
        stream_report(connection, "an idle timeout or a silent reset drops what the %s sends",
                      stream_end_name(flow->source));
    flow->forgotten = forgotten;
    stream_flow_update_cut(flow);
    stream_end_filter(flow->source);
}

static void idle_on_timer(struct loop_timer *timer)
{
    struct stream_connection *connection =
        loop_container(timer, struct stream_connection, idle_timer);
    struct loop *loop = connection->plane->loop;
    uint64_t now_ns = loop_now_ns(loop), next_ns = FAULT_NEVER;
    if (connection->state == STREAM_CLOSING)
        return; /* Its pipelines may refer to a plan that is gone. */
    for (int i = 0; i < STREAM_ENDS; i++)
        if (connection->state != STREAM_OPEN || has_received(&connection->ends[i]))
            connection->active_ns = now_ns;
    for (int i = 0; i < STREAM_FLOWS; i++)
        check_flow(&connection->flows[i], now_ns, &next_ns);
    if (next_ns != FAULT_NEVER)
        loop_timer_set(loop, timer, next_ns);
}

static bool needs_check(const struct stream_flow *flow)
{
    for (size_t i = 0; flow->chained && i < flow->pipeline->stage_count; i++)
        if (flow->pipeline->stages[i].type == RULESET_IDLE_TIMEOUT ||
            ruleset_fault_is_silent(flow->pipeline->stages[i].spec))
            return true;
    return flow->forgotten;
}

void stream_connection_watch_idle(struct stream_connection *connection)
{
    struct loop *loop = connection->plane->loop;
    if (connection->state == STREAM_CLOSING)
        return; /* Its pipelines may refer to a plan that is gone. */
    if (!needs_check(&connection->flows[STREAM_UP]) &&
        !needs_check(&connection->flows[STREAM_DOWN]))
        return;
    connection->idle_timer.fn = idle_on_timer;
    loop_timer_set(loop, &connection->idle_timer, loop_now_ns(loop));
}

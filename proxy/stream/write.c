/* Writes from the ready queue to the sink.
 *
 * One system call gathers a bounded number of chunks. A chunk that the slicer marked is written by
 * its own call with MSG_EOR, so that TCP merges it with neither earlier nor later data and sends it
 * as a separate segment.
 *
 * One pass is bounded in bytes and calls, and the rest is written in the next turn. Data that the
 * sink did not accept waits until epoll reports it writable (stream_flow_pump). Retrying at each
 * delivery from the pipeline would fail as often as it succeeds, and would make small writes. */
#include <assert.h>
#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "proxy/stream/internal.h"

bool stream_would_block(ssize_t result)
{
    return result == -EAGAIN || result == -EINTR || result == -ENOBUFS;
}

static void ready_done(struct stream_flow *flow, struct stream_chunk *chunk)
{
    if (chunk->length > 0) /* A data limit may have truncated it to nothing. */
        relaxed_add(&flow->delivered->units, 1);
    if (chunk->unit.last && flow->connection->ending == STREAM_NOT_ENDING)
        flow->connection->ending = STREAM_TO_CLOSE;
    stream_ready_pop(flow);
    stream_chunk_release(flow, chunk);
}

/* Removes the sent bytes and any empty chunks from the ready queue. */
static void ready_consume(struct stream_flow *flow, size_t sent)
{
    relaxed_add(&flow->delivered->bytes, sent);
    relaxed_add(&flow->route->sent[flow->way], sent);
    while (flow->ready_head && flow->ready_head->kind == STREAM_DATA) {
        struct stream_chunk *chunk = flow->ready_head;
        size_t step = chunk->length - chunk->offset;
        if (step > sent)
            step = sent;
        chunk->offset += (uint32_t)step;
        flow->queued_bytes -= step;
        sent -= step;
        if (chunk->offset < chunk->length)
            break;
        ready_done(flow, chunk);
    }
    assert(sent == 0);
}

/* Makes one write from the ready queue, which must start with data. Returns the bytes sent, or
 * -errno. */
[[nodiscard]]
static ssize_t ready_send(struct stream_flow *flow, size_t *offered)
{
    struct iovec vectors[STREAM_WRITE_VECTORS];
    struct msghdr message = {.msg_iov = vectors};
    struct stream_chunk *chunk = flow->ready_head;
    int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (chunk->unit.alone ? MSG_EOR : 0);
    *offered = 0;
    do {
        vectors[message.msg_iovlen].iov_base = stream_chunk_data(chunk) + chunk->offset;
        vectors[message.msg_iovlen++].iov_len = chunk->length - chunk->offset;
        *offered += chunk->length - chunk->offset;
        if (chunk->unit.alone)
            break;
        chunk = stream_ready_next(chunk);
    } while (chunk && chunk->kind == STREAM_DATA && !chunk->unit.alone &&
             message.msg_iovlen < STREAM_WRITE_VECTORS);
    ssize_t sent = sendmsg(flow->sink->fd, &message, flags);
    return sent < 0 ? -errno : sent;
}

/* Sends the FIN at the head of the ready queue. */
static bool flow_finish(struct stream_flow *flow)
{
    const struct stream_flow *opposite = flow->sink->in;
    stream_ready_pop(flow);
    flow->fin_sent = true;
    if (!opposite->ended || !opposite->fin_sent) /* Otherwise the socket is closed at once. */
        shutdown(flow->sink->fd, SHUT_WR);
    stream_report(flow->connection, "forwarded FIN to the %s", stream_end_name(flow->sink));
    return stream_connection_settle(flow->connection);
}

bool stream_flow_write(struct stream_flow *flow, bool *more)
{
    size_t written = 0;
    assert(!flow->cut && flow->sink->fd >= 0);
    flow->blocked = false;
    for (int calls = 0; flow->ready_head; calls++) {
        size_t offered;
        if (flow->ready_head->kind == STREAM_FIN)
            return flow_finish(flow);
        if (written >= STREAM_WRITE_BUDGET || calls == STREAM_WRITE_CALLS) {
            *more = true;
            break;
        }
        ssize_t sent = ready_send(flow, &offered);
        if (sent < 0 && !stream_would_block(sent))
            return stream_end_broken(flow->sink);
        if (sent >= 0)
            ready_consume(flow, (size_t)sent);
        if (sent < 0 || (size_t)sent < offered) {
            flow->blocked = true;
            break;
        }
        written += (size_t)sent;
    }
    return true;
}

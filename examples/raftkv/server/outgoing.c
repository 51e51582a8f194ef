/* The connections that this node dials: its messages, and acknowledgements back.
 *
 * Theory of operation
 *
 *   DOWN --redial timer--> CONNECTING --writable--> UP --error, end, silence--> DOWN
 *
 * Raft copes with loss but not with old news by the minute: a connection on which frames are out
 * and nothing gets on for two election timeouts is closed with all that is queued, and dialled
 * again; so is, after one, a connection that does not come about. So nothing is queued while there
 * is no connection, and the queue of a slow one is bounded: beyond it the oldest whole frames are
 * dropped. Dialling backs off exponentially with jitter, from 10 ms to 200 ms, so that a healed
 * network is found at once and a dead node is not hammered.
 *
 * Over a slow link a large message takes seconds, and heartbeats, votes and answers must not wait
 * for it. So it goes in parts of 16 KiB, between which these quick ones have their turn. What is in
 * the kernel, or in the queue of a router, can't be overtaken; so parts go in bursts, each after
 * the last one has arrived, of a size that takes about a heartbeat: it doubles while they are
 * quicker, and is halved when they aren't. Each part is acknowledged, so a slow message is no
 * silence, and the Raft core is told. (etcd has a second connection for that; here two
 * streams share one, and who talks to whom stays one connection for each direction.) */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "examples/raftkv/node/frame.h"
#include "examples/raftkv/server/peer.h"
#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/io/socket.h"

enum { REDIAL_FIRST_MS = 10, REDIAL_MAX_MS = 200, BURST_FIRST = 2, BURST_MAX = 256 };

struct queued_frame {
    struct queued_frame *next;
    struct bytes bytes;
};

static void dial(struct outgoing *outgoing);

/* Without the frame's memory when the caller has taken that. */
static void pop_frame(struct frame_queue *queue)
{
    struct queued_frame *frame = queue->first;
    queue->first = frame->next;
    if (!queue->first)
        queue->last = NULL;
    queue->bytes -= bytes_length(&frame->bytes);
    bytes_free(&frame->bytes);
    free(frame);
}

static uint64_t now_of(const struct outgoing *outgoing)
{
    return loop_now_ns(outgoing->peers->server->loop);
}

void outgoing_close(struct outgoing *outgoing)
{
    if (outgoing->watch.loop) {
        int fd = outgoing->watch.fd;
        loop_watch_remove(&outgoing->watch);
        close(fd);
    }
    while (outgoing->quick.first)
        pop_frame(&outgoing->quick);
    while (outgoing->ordered.first)
        pop_frame(&outgoing->ordered);
    bytes_free(&outgoing->wire);
    bytes_free(&outgoing->in);
    outgoing->begun = outgoing->cut = outgoing->takes_parts = false;
    outgoing->state = NODE_LINK_DOWN;
}

/* Closes what there is and dials later. */
static void redial(struct outgoing *outgoing, const char *why)
{
    struct peers *peers = outgoing->peers;
    struct server *server = peers->server;
    if (outgoing->state == NODE_LINK_UP) /* once, not at every try while a peer is silent */
        log_write(outgoing->redials ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO,
                  "%s: connection to %s closed: %s", server->options->common.id,
                  node_name(&server->node, outgoing->node), why);
    outgoing_close(outgoing);
    uint64_t delay_ms = REDIAL_MAX_MS;
    if (outgoing->redials < 5)
        delay_ms = (uint64_t)REDIAL_FIRST_MS << outgoing->redials;
    if (delay_ms > REDIAL_MAX_MS)
        delay_ms = REDIAL_MAX_MS;
    outgoing->redials++;
    uint64_t delay_ns = delay_ms * NS_PER_MS;
    uint64_t jitter_ns = random_below(random_next(&peers->random), delay_ns / 2);
    loop_timer_set(server->loop, &outgoing->timer, now_of(outgoing) + delay_ns - jitter_ns);
}

/* A SYN that was lost to a cut is repeated by the kernel after a second: dialling again is sooner.
 */
static uint64_t patience_ns(const struct outgoing *outgoing)
{
    uint64_t timeout = outgoing->peers->server->options->election_timeout_ns;
    return outgoing->state == NODE_LINK_CONNECTING ? timeout : 2 * timeout;
}

static void outgoing_timer(struct loop_timer *timer)
{
    struct outgoing *outgoing = loop_container(timer, struct outgoing, timer);
    if (outgoing->state == NODE_LINK_DOWN) {
        dial(outgoing);
        return;
    }
    uint64_t now = now_of(outgoing);
    bool owes = outgoing->state == NODE_LINK_CONNECTING || outgoing->sent > outgoing->acknowledged;
    uint64_t limit = outgoing->progress_ns + patience_ns(outgoing);
    if (owes && now >= limit) {
        redial(outgoing, "the peer did not acknowledge any data");
        return;
    }
    uint64_t next = owes ? limit : now + patience_ns(outgoing) / 4;
    loop_timer_set(outgoing->peers->server->loop, &outgoing->timer, next);
}

/* Whether a part may go now, as one of a burst. */
static bool may_send_part(struct outgoing *outgoing)
{
    struct burst *burst = &outgoing->burst;
    uint64_t now = now_of(outgoing), heartbeat = outgoing->peers->server->options->heartbeat_ns;
    if (burst->last > outgoing->acknowledged)
        return burst->left > 0;
    uint64_t took = burst->end_ns - burst->begin_ns;
    if (burst->last == 0 || now - burst->end_ns > 2 * heartbeat)
        burst->size = BURST_FIRST; /* what the way was like then says little */
    else if (took > outgoing->idle_ns + heartbeat)
        burst->size -= burst->size / 2;
    else if (burst->size < BURST_MAX)
        burst->size *= 2;
    burst->left = burst->size;
    burst->begin_ns = now;
    return true;
}

static void write_part(struct outgoing *outgoing, struct bytes *message)
{
    size_t length = bytes_length(message);
    size_t part = length < FRAME_PART_MAX ? length : FRAME_PART_MAX;
    frame_write_part(&outgoing->wire, bytes_get(message), part);
    bytes_consume(message, part);
    outgoing->ordered.bytes -= part;
    outgoing->cut = part < length;
    outgoing->burst.left--;
    outgoing->burst.last = outgoing->sent + 1;
}

/* Fills wire with the next frame. False: there is none now. */
static bool take_next(struct outgoing *outgoing)
{
    struct frame_queue *queue = outgoing->quick.first ? &outgoing->quick : &outgoing->ordered;
    if (!queue->first)
        return false;
    struct bytes *bytes = &queue->first->bytes;
    bool large = outgoing->takes_parts && bytes_length(bytes) > FRAME_PART_MAX;
    if (queue == &outgoing->ordered && (outgoing->cut || large)) {
        if (!may_send_part(outgoing))
            return false;
        write_part(outgoing, bytes);
    } else {
        queue->bytes -= bytes_length(bytes);
        bytes_free(&outgoing->wire);
        outgoing->wire = *bytes;
        *bytes = (struct bytes){0};
    }
    if (bytes_length(bytes) == 0)
        pop_frame(queue);
    if (outgoing->sent++ == outgoing->acknowledged) {
        outgoing->progress_ns = outgoing->lone_ns = now_of(outgoing);
        outgoing->lone = outgoing->sent;
    }
    return true;
}

static void write_frames(struct outgoing *outgoing)
{
    while (bytes_length(&outgoing->wire) || take_next(outgoing)) {
        ssize_t sent = send(outgoing->watch.fd, bytes_get(&outgoing->wire),
                            bytes_length(&outgoing->wire), MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR)
            continue;
        if (sent < 0 && errno == EAGAIN)
            break;
        if (sent < 0) {
            redial(outgoing, strerror(errno));
            return;
        }
        if (outgoing->begun) /* the rest of a large frame, to a peer that takes no parts */
            outgoing->progress_ns = now_of(outgoing);
        bytes_consume(&outgoing->wire, (size_t)sent);
        outgoing->begun = bytes_length(&outgoing->wire) > 0;
    }
    loop_watch_modify(&outgoing->watch, EPOLLIN | (bytes_length(&outgoing->wire) ? EPOLLOUT : 0u));
}

static void note_acknowledged(struct outgoing *outgoing, uint64_t received)
{
    uint64_t now = now_of(outgoing);
    struct burst *burst = &outgoing->burst;
    if (burst->last > outgoing->acknowledged) {
        node_note_part(&outgoing->peers->server->node, outgoing->node);
        burst->end_ns = now;
    }
    if (outgoing->lone && received >= outgoing->lone) {
        outgoing->idle_ns = now - outgoing->lone_ns;
        outgoing->lone = 0;
    }
    outgoing->acknowledged = received;
    outgoing->progress_ns = now;
    outgoing->redials = 0;
}

static void read_acknowledgements(struct outgoing *outgoing)
{
    static struct frame frame; /* one thread */
    uint8_t *room = bytes_reserve(&outgoing->in, PEER_READ_CHUNK);
    ssize_t got = recv(outgoing->watch.fd, room, PEER_READ_CHUNK, 0);
    if (got <= 0) {
        if (got == 0 || (errno != EAGAIN && errno != EINTR))
            redial(outgoing, got ? strerror(errno) : "the other side closed it");
        return;
    }
    bytes_commit(&outgoing->in, (size_t)got);
    for (;;) {
        size_t used;
        const char *problem = "it sent an unexpected frame";
        int code = frame_read(bytes_get(&outgoing->in), bytes_length(&outgoing->in), &frame, &used,
                              &problem);
        if (code == 0)
            return;
        bool fits = code > 0 && frame.kind == FRAME_ACK && frame.received <= outgoing->sent;
        if (code > 0)
            raft_message_release(&frame.message);
        if (!fits) {
            redial(outgoing, problem);
            return;
        }
        bytes_consume(&outgoing->in, used);
        outgoing->takes_parts = outgoing->takes_parts || frame.received == 0;
        if (frame.received > outgoing->acknowledged)
            note_acknowledged(outgoing, frame.received);
    }
}

static void queue_frame(struct outgoing *outgoing, struct frame_queue *queue,
                        struct queued_frame *frame)
{
    frame->next = NULL;
    if (queue->last)
        queue->last->next = frame;
    else
        queue->first = frame;
    queue->last = frame;
    queue->bytes += bytes_length(&frame->bytes);
    while (queue->bytes > PEER_QUEUE_MAX) {
        struct queued_frame *keep =
            outgoing->cut && queue == &outgoing->ordered ? queue->first : NULL;
        struct queued_frame *oldest = keep ? keep->next : queue->first;
        if (!oldest || oldest == frame)
            return;
        if (keep)
            keep->next = oldest->next;
        else
            queue->first = oldest->next;
        queue->bytes -= bytes_length(&oldest->bytes);
        bytes_free(&oldest->bytes);
        free(oldest);
    }
}

static void outgoing_connected(struct outgoing *outgoing)
{
    struct server *server = outgoing->peers->server;
    outgoing->state = NODE_LINK_UP;
    outgoing->progress_ns = now_of(outgoing);
    socket_set_nodelay(outgoing->watch.fd);
    log_debug("%s: connected to %s", server->options->common.id,
              node_name(&server->node, outgoing->node));
    struct queued_frame *hello = memory_allocate_zeroed(1, sizeof(*hello));
    frame_write_hello(&hello->bytes, server->options->common.id, server->node.cluster);
    queue_frame(outgoing, &outgoing->quick, hello);
    write_frames(outgoing);
}

static void outgoing_ready(struct loop_watch *watch, uint32_t events)
{
    struct outgoing *outgoing = loop_container(watch, struct outgoing, watch);
    if (outgoing->state == NODE_LINK_CONNECTING) {
        int code = socket_take_error(watch->fd);
        if (code)
            redial(outgoing, strerror(-code));
        else
            outgoing_connected(outgoing);
        return;
    }
    if (events & (EPOLLIN | EPOLLERR | EPOLLHUP))
        read_acknowledgements(outgoing);
    if (outgoing->state == NODE_LINK_UP) /* there is room, or the next burst may go */
        write_frames(outgoing);
}

static void dial(struct outgoing *outgoing)
{
    struct peers *peers = outgoing->peers;
    struct server *server = peers->server;
    const struct address *address = &server->options->common.nodes[outgoing->node].address;
    int fd = socket_connect(address, &peers->source, NULL);
    if (fd < 0) {
        redial(outgoing, strerror(-fd));
        return;
    }
    if (loop_watch_add(server->loop, &outgoing->watch, fd, EPOLLOUT, outgoing_ready)) {
        close(fd);
        redial(outgoing, "the socket can't be polled");
        return;
    }
    outgoing->state = NODE_LINK_CONNECTING;
    outgoing->sent = outgoing->acknowledged = outgoing->lone = 0;
    outgoing->burst = (struct burst){0};
    outgoing->progress_ns = now_of(outgoing);
    loop_timer_set(server->loop, &outgoing->timer, now_of(outgoing) + patience_ns(outgoing));
}

bool peers_send(struct server *server, const struct raft_message *message)
{
    struct outgoing *outgoing = &server->peers->outgoing[message->to];
    if (outgoing->state != NODE_LINK_UP)
        return false;
    struct queued_frame *frame = memory_allocate_zeroed(1, sizeof(*frame));
    frame_write_message(&frame->bytes, message);
    bool idle = bytes_length(&outgoing->wire) == 0;
    queue_frame(outgoing, message->in_order ? &outgoing->ordered : &outgoing->quick, frame);
    if (idle)
        write_frames(outgoing);
    return true;
}

void outgoing_open(struct peers *peers, uint8_t node)
{
    struct outgoing *outgoing = &peers->outgoing[node];
    outgoing->peers = peers;
    outgoing->node = node;
    outgoing->timer.fn = outgoing_timer;
    loop_timer_set(peers->server->loop, &outgoing->timer, 0);
}

/* Sends Raft messages to the other nodes and receives theirs.
 *
 * Raft tolerates lost messages, so nothing is queued while a connection is down. The queue of a
 * slow connection is bounded, and its oldest whole frames are dropped first.
 *
 * A large message can take seconds on a slow link, and heartbeats, votes and responses must not
 * wait for it. So it is sent in parts of 16 KiB, and these quick messages go between the parts.
 * Nothing can overtake data that is already in the kernel or in a router. Parts are therefore
 * sent in bursts, each after the previous one has been acknowledged. The burst size doubles
 * while a burst takes less than a heartbeat interval, and is halved otherwise. Every part is
 * acknowledged, so the Raft core can tell a slow peer from a silent one. (etcd uses a second
 * connection for the same purpose.) */
#include <stdlib.h>

#include "examples/raftkv/node/message.h"
#include "examples/raftkv/server/server.h"
#include "proxy/base/text.h"

enum { BURST_FIRST = 2, BURST_MAX = 256 };

struct queued_frame {
    struct queued_frame *next;
    struct bytes bytes;
};

static struct outgoing *outgoing_of(const struct dialer *dialer)
{
    return &((struct server *)dialer->peers->context)->outgoing[dialer->node];
}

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

static void note_closed(struct dialer *dialer)
{
    struct node *node = &((struct server *)dialer->peers->context)->node;
    struct outgoing *outgoing = outgoing_of(dialer);
    if (dialer->state == NODE_LINK_UP)
        node_step(node, (struct raft_event){.type = RAFT_EVENT_DISCONNECTED, .node = dialer->node},
                  &node->actions);
    while (outgoing->quick.first)
        pop_frame(&outgoing->quick);
    while (outgoing->ordered.first)
        pop_frame(&outgoing->ordered);
}

/* The HELLO frame gives the first measurement of the round-trip time. */
static void note_connected(struct dialer *dialer)
{
    *outgoing_of(dialer) = (struct outgoing){.lone = dialer->sent, .lone_ns = dialer->progress_ns};
}

/* Decides whether a part may be sent now, and adjusts the burst size when a new burst begins. */
static bool may_send_part(struct dialer *dialer)
{
    struct outgoing *outgoing = outgoing_of(dialer);
    const struct server *server = dialer->peers->context;
    struct burst *burst = &outgoing->burst;
    uint64_t now = loop_now_ns(server->loop), heartbeat = server->options->heartbeat_ns;
    if (burst->last > dialer->acknowledged)
        return burst->left > 0;
    uint64_t took = burst->end_ns - burst->begin_ns;
    if (burst->last == 0 || now - burst->end_ns > 2 * heartbeat)
        burst->size = BURST_FIRST; /* An old measurement says little about the link. */
    else if (took > outgoing->idle_ns + heartbeat)
        burst->size -= burst->size / 2;
    else if (burst->size < BURST_MAX)
        burst->size *= 2;
    burst->left = burst->size;
    burst->begin_ns = now;
    return true;
}

static void write_part(struct dialer *dialer, struct bytes *message)
{
    struct outgoing *outgoing = outgoing_of(dialer);
    size_t length = bytes_length(message);
    size_t part = length < FRAME_PART_MAX ? length : FRAME_PART_MAX;
    frame_write_part(&dialer->out, bytes_get(message), part);
    bytes_consume(message, part);
    outgoing->ordered.bytes -= part;
    outgoing->cut = part < length;
    outgoing->burst.left--;
    outgoing->burst.last = dialer->sent + 1;
}

/* Gives the dialer the next frame. Returns false if none may be sent now. */
static bool take_next(struct dialer *dialer)
{
    struct outgoing *outgoing = outgoing_of(dialer);
    struct frame_queue *queue = outgoing->quick.first ? &outgoing->quick : &outgoing->ordered;
    if (!queue->first)
        return false;
    struct bytes *bytes = &queue->first->bytes;
    bool large = dialer->takes_parts && bytes_length(bytes) > FRAME_PART_MAX;
    if (queue == &outgoing->ordered && (outgoing->cut || large)) {
        if (!may_send_part(dialer))
            return false;
        write_part(dialer, bytes);
    } else {
        queue->bytes -= bytes_length(bytes);
        bytes_free(&dialer->out);
        dialer->out = *bytes;
        *bytes = (struct bytes){0};
    }
    if (bytes_length(bytes) == 0)
        pop_frame(queue);
    if (dialer_count_frame(dialer)) {
        outgoing->lone_ns = dialer->progress_ns;
        outgoing->lone = dialer->sent;
    }
    return true;
}

static void note_acknowledged(struct dialer *dialer, uint64_t received)
{
    struct server *server = dialer->peers->context;
    struct outgoing *outgoing = outgoing_of(dialer);
    uint64_t now = loop_now_ns(server->loop);
    if (outgoing->burst.last > dialer->acknowledged) {
        node_note_part(&server->node, dialer->node);
        outgoing->burst.end_ns = now;
    }
    if (outgoing->lone && received >= outgoing->lone) {
        outgoing->idle_ns = now - outgoing->lone_ns;
        outgoing->lone = 0;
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

bool peers_send(struct server *server, const struct raft_message *message)
{
    struct dialer *dialer = &server->peers.dialers[message->to];
    struct outgoing *outgoing = &server->outgoing[message->to];
    if (!links_use(server, message->to))
        return false;
    struct queued_frame *frame = memory_allocate_zeroed(1, sizeof(*frame));
    message_write_frame(&frame->bytes, message);
    queue_frame(outgoing, message->in_order ? &outgoing->ordered : &outgoing->quick, frame);
    if (bytes_length(&dialer->out) == 0)
        dialer_write(dialer);
    return true;
}

size_t peers_room(const struct server *server, uint8_t node)
{
    size_t queued = server->outgoing[node].ordered.bytes + server->outgoing[node].quick.bytes;
    bool up = server->peers.dialers[node].state == NODE_LINK_UP;
    return up && queued < PEER_QUEUE_PROPOSALS ? PEER_QUEUE_PROPOSALS - queued : 0;
}

/* ------------------------------------------------------------------------------ receiving --- */

static void warn_of(struct incoming *incoming, const char *problem)
{
    const struct server *server = incoming->peers->context;
    log_warn("%s: connection from %s closed: %s", server->options->common.id,
             node_name(&server->node, incoming->node), problem);
}

static bool take_message(struct incoming *incoming, const struct frame *frame)
{
    struct server *server = incoming->peers->context;
    struct raft_message message;
    const char *problem = message_read_frame(frame, &message);
    if (problem)
        warn_of(incoming, problem);
    else
        node_receive(&server->node, incoming->node, &message);
    raft_message_release(&message);
    return !problem;
}

/* The payloads of PART frames form a second stream of MESSAGE frames. */
static bool take_frame(struct incoming *incoming, const struct frame *frame)
{
    struct server *server = incoming->peers->context;
    struct bytes *parts = &incoming->parts;
    if (!links_is_current(incoming))
        return false;
    if (frame->kind != FRAME_PART)
        return take_message(incoming, frame);
    node_note_part(&server->node, incoming->node);
    bytes_append(parts, frame->payload, frame->length);
    for (size_t used;; bytes_consume(parts, used)) {
        struct frame whole;
        const char *problem;
        int code = frame_read(bytes_get(parts), bytes_length(parts), &whole, &used, &problem);
        if (code < 0)
            warn_of(incoming, problem);
        if (code <= 0 || !take_message(incoming, &whole))
            return code == 0;
    }
}

/* Any node of the cluster may connect, even if this one has not heard of it (thesis 4.1). */
static uint8_t identify(struct peers *peers, const char *name)
{
    return raft_meet(((struct server *)peers->context)->node.raft, name, NULL);
}

/* A node that connects is probably reachable again, so the dialer skips the rest of its delay. */
static void dial_back(struct incoming *incoming)
{
    struct server *server = incoming->peers->context;
    struct dialer *dialer = &server->peers.dialers[incoming->node];
    if (dialer->state == NODE_LINK_DOWN && server->dialled[incoming->node].name[0])
        loop_timer_set(server->loop, &dialer->timer, 0);
}

const struct peers_handler peers_handler = {.take = take_frame,
                                            .refuse = warn_of,
                                            .connected = note_connected,
                                            .identify = identify,
                                            .greeted = dial_back,
                                            .acknowledged = note_acknowledged,
                                            .refill = take_next,
                                            .closed = note_closed,
                                            .announces_parts = true};

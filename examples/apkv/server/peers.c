/* Connections between nodes.
 *
 * Theory of operation
 *
 * Each node dials each other node: that connection carries its messages, and acknowledgements come
 * back on it. So who talks to whom is known from the dialled route, and from the source address,
 * which is --bind. The frames are raftkv's (server/frame.h): HELLO first, then PARTs, which are cut
 * from one stream of messages, each after its length as u32.
 *
 * A connection that is cut goes on trying by itself, with longer and longer pauses. So one on which
 * frames are out and none is acknowledged for two gossip intervals is closed with all that is
 * queued, and dialled again, every 10 to 200 ms: what was lost is found by comparing, which begins
 * at once on a new connection. For the same reason a message is dropped when too much is queued. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "examples/apkv/server/apkv.h"
#include "examples/raftkv/node/frame.h"
#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"
#include "proxy/io/socket.h"

enum {
    READ_CHUNK = 64 * 1024,
    PART_BYTES = 4096, /* small: each is a sign of life on a slow link */
    LENGTH_BYTES = 4,
    REDIAL_FIRST_MS = 10,
    REDIAL_MAX_MS = 200
};

enum outgoing_state { DOWN, CONNECTING, UP };

/* A connection that this node dials. */
struct outgoing {
    struct apkv *apkv;
    uint8_t peer;
    enum outgoing_state state;
    struct loop_watch watch;
    struct loop_timer timer; /* redial, or the check for silence */
    struct bytes out, in;
    uint64_t queued, acknowledged; /* frames of this connection */
    uint64_t progress_ns;          /* when nothing was out, or something got on */
    uint32_t redials;              /* since the last acknowledgement */
};

struct apkv_peers {
    struct address source; /* --bind, any port */
    struct outgoing outgoing[REPLICA_PEERS_MAX];
    struct random_stream random;
    uint64_t warned_ns; /* of a message that made no sense */
};

static const char *peer_name(const struct apkv *apkv, uint8_t peer)
{
    return peer == INCOMING_NOBODY ? "an unknown node" : apkv->options->peers[peer].name;
}

/* ------------------------------------------------------------------------------- outgoing --- */

/* given_up: the kernel, too, is to forget what it has to send. It would arrive after the cut, and
 * before what is newer. */
static void close_outgoing(struct outgoing *outgoing, bool given_up)
{
    if (outgoing->watch.loop) {
        int fd = outgoing->watch.fd;
        loop_watch_remove(&outgoing->watch);
        if (given_up)
            socket_close_reset(fd);
        else
            close(fd);
    }
    bytes_free(&outgoing->out);
    bytes_free(&outgoing->in);
    outgoing->state = DOWN;
}

/* Closes what there is and dials later. */
static void redial(struct outgoing *outgoing, const char *why)
{
    struct apkv *apkv = outgoing->apkv;
    if (outgoing->state == UP) /* once, not at every try while a peer is silent */
        log_write(outgoing->redials ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO,
                  "%s: connection to %s closed: %s", apkv->options->common.id,
                  peer_name(apkv, outgoing->peer), why);
    close_outgoing(outgoing, true);
    uint64_t delay_ms = REDIAL_MAX_MS;
    if (outgoing->redials < 5 && (uint64_t)REDIAL_FIRST_MS << outgoing->redials < delay_ms)
        delay_ms = (uint64_t)REDIAL_FIRST_MS << outgoing->redials;
    outgoing->redials++;
    uint64_t delay_ns = delay_ms * NS_PER_MS;
    uint64_t jitter_ns = random_below(random_next(&apkv->peers->random), delay_ns / 2);
    loop_timer_set(apkv->loop, &outgoing->timer, loop_now_ns(apkv->loop) + delay_ns - jitter_ns);
}

static void write_out(struct outgoing *outgoing)
{
    while (bytes_length(&outgoing->out)) {
        ssize_t sent = send(outgoing->watch.fd, bytes_get(&outgoing->out),
                            bytes_length(&outgoing->out), MSG_NOSIGNAL);
        if (sent > 0) {
            outgoing->apkv->sent_bytes += (uint64_t)sent;
            bytes_consume(&outgoing->out, (size_t)sent);
        } else if (errno == EAGAIN) {
            break;
        } else if (errno != EINTR) {
            redial(outgoing, strerror(errno));
            return;
        }
    }
    loop_watch_modify(&outgoing->watch, EPOLLIN | (bytes_length(&outgoing->out) ? EPOLLOUT : 0u));
}

/* Before a frame is added. */
static void note_frame(struct outgoing *outgoing)
{
    if (outgoing->queued++ == outgoing->acknowledged)
        outgoing->progress_ns = loop_now_ns(outgoing->apkv->loop);
}

void apkv_peers_send(struct apkv *apkv, const struct replica_message *message)
{
    struct outgoing *outgoing = &apkv->peers->outgoing[message->peer];
    size_t length = bytes_length(&message->bytes);
    if (outgoing->state != UP || bytes_length(&outgoing->out) > APKV_PEER_QUEUE_MAX)
        return;
    struct bytes stream = {0};
    bytes_append_number(&stream, length, LENGTH_BYTES);
    bytes_append(&stream, bytes_get(&message->bytes), length);
    while (bytes_length(&stream)) {
        size_t part = bytes_length(&stream) < PART_BYTES ? bytes_length(&stream) : PART_BYTES;
        note_frame(outgoing);
        frame_write_part(&outgoing->out, bytes_get(&stream), part);
        bytes_consume(&stream, part);
    }
    bytes_free(&stream);
    write_out(outgoing);
}

static void outgoing_connected(struct outgoing *outgoing)
{
    struct apkv *apkv = outgoing->apkv;
    outgoing->state = UP;
    outgoing->queued = outgoing->acknowledged = 0;
    socket_set_nodelay(outgoing->watch.fd);
    log_debug("%s: connected to %s", apkv->options->common.id, peer_name(apkv, outgoing->peer));
    note_frame(outgoing);
    frame_write_hello(&outgoing->out, apkv->options->common.id, "apkv");
    write_out(outgoing);
    replica_meet(apkv->replica, outgoing->peer);
}

static void read_acknowledgements(struct outgoing *outgoing)
{
    static struct frame frame; /* one thread */
    uint8_t *room = bytes_reserve(&outgoing->in, READ_CHUNK);
    ssize_t got = recv(outgoing->watch.fd, room, READ_CHUNK, 0);
    if (got <= 0) {
        if (got == 0 || (errno != EAGAIN && errno != EINTR))
            redial(outgoing, got ? strerror(errno) : "the other side closed it");
        return;
    }
    outgoing->apkv->received_bytes += (uint64_t)got;
    bytes_commit(&outgoing->in, (size_t)got);
    for (;;) {
        size_t used;
        const char *problem = "it sent an unexpected frame";
        int code = frame_read(bytes_get(&outgoing->in), bytes_length(&outgoing->in), &frame, &used,
                              &problem);
        if (code == 0)
            return;
        bool fits = code > 0 && frame.kind == FRAME_ACK && frame.received <= outgoing->queued;
        if (code > 0)
            raft_message_release(&frame.message);
        if (!fits) {
            redial(outgoing, problem);
            return;
        }
        bytes_consume(&outgoing->in, used);
        outgoing->acknowledged = frame.received;
        outgoing->progress_ns = loop_now_ns(outgoing->apkv->loop);
        outgoing->redials = 0;
    }
}

static void outgoing_ready(struct loop_watch *watch, uint32_t events)
{
    struct outgoing *outgoing = loop_container(watch, struct outgoing, watch);
    if (outgoing->state == CONNECTING) {
        int code = socket_take_error(watch->fd);
        if (code)
            redial(outgoing, strerror(-code));
        else
            outgoing_connected(outgoing);
        return;
    }
    if (events & (EPOLLIN | EPOLLERR | EPOLLHUP))
        read_acknowledgements(outgoing);
    if (outgoing->state == UP && events & EPOLLOUT)
        write_out(outgoing);
}

/* The kernel repeats a SYN that was lost to a cut after a second: dialling again is sooner. */
static uint64_t patience_ns(const struct outgoing *outgoing)
{
    uint64_t gossip_ns = outgoing->apkv->options->gossip_ns;
    return outgoing->state == CONNECTING ? gossip_ns : 2 * gossip_ns;
}

static void dial(struct outgoing *outgoing)
{
    struct apkv *apkv = outgoing->apkv;
    const struct address *address = &apkv->options->peers[outgoing->peer].address;
    int fd = socket_connect(address, &apkv->peers->source, NULL);
    if (fd < 0) {
        redial(outgoing, strerror(-fd));
        return;
    }
    if (loop_watch_add(apkv->loop, &outgoing->watch, fd, EPOLLOUT, outgoing_ready)) {
        close(fd);
        redial(outgoing, "the socket can't be polled");
        return;
    }
    outgoing->state = CONNECTING;
    outgoing->progress_ns = loop_now_ns(apkv->loop);
    loop_timer_set(apkv->loop, &outgoing->timer, outgoing->progress_ns + patience_ns(outgoing));
}

static void outgoing_timer(struct loop_timer *timer)
{
    struct outgoing *outgoing = loop_container(timer, struct outgoing, timer);
    struct loop *loop = outgoing->apkv->loop;
    if (outgoing->state == DOWN) {
        dial(outgoing);
        return;
    }
    uint64_t now = loop_now_ns(loop), patience = patience_ns(outgoing);
    bool owes = outgoing->state == CONNECTING || outgoing->queued > outgoing->acknowledged;
    if (owes && now >= outgoing->progress_ns + patience)
        redial(outgoing, "the peer did not acknowledge any data");
    else
        loop_timer_set(loop, timer, owes ? outgoing->progress_ns + patience : now + patience / 4);
}

/* ------------------------------------------------------------------------------- incoming --- */

static struct apkv *apkv_of(const struct incoming *incoming)
{
    return loop_container(incoming->list, struct apkv, incoming);
}

/* False: to be closed. The same of the next ones. */
static bool take_hello(struct incoming *incoming, const struct frame *frame)
{
    struct apkv *apkv = apkv_of(incoming);
    const struct apkv_options *options = apkv->options;
    const char *problem = NULL;
    uint8_t peer = 0;
    while (peer < options->peer_count && strcmp(options->peers[peer].name, frame->name) != 0)
        peer++;
    if (frame->kind != FRAME_HELLO)
        problem = "it did not begin with a handshake";
    else if (frame->version != FRAME_VERSION || strcmp(frame->cluster, "apkv") != 0)
        problem = "it does not speak this version of apkv's protocol";
    else if (peer == options->peer_count)
        problem = "its name is not in --peers";
    if (problem) {
        log_warn("%s: connection from a node refused: %s", options->common.id, problem);
        return false;
    }
    incoming_greet(incoming, peer);
    replica_meet(apkv->replica, peer);
    return true;
}

static void refuse_message(struct incoming *incoming, const char *problem)
{
    struct apkv *apkv = apkv_of(incoming);
    uint64_t now = loop_now_ns(apkv->loop), *warned_ns = &apkv->peers->warned_ns;
    apkv->refused_messages++;
    if (*warned_ns && now - *warned_ns < NS_PER_S)
        return;
    *warned_ns = now;
    log_warn("%s: message from %s dropped: %s (%llu so far)", apkv->options->common.id,
             peer_name(apkv, incoming->node), problem, (unsigned long long)apkv->refused_messages);
}

static bool take_messages(struct incoming *incoming)
{
    struct apkv *apkv = apkv_of(incoming);
    struct bytes *stream = &incoming->parts;
    while (bytes_length(stream) >= LENGTH_BYTES) {
        size_t length = bytes_read_number(bytes_get(stream), LENGTH_BYTES);
        if (length > REPLICA_MESSAGE_MAX) {
            refuse_message(incoming, "it is too long");
            return false;
        }
        if (bytes_length(stream) < LENGTH_BYTES + length)
            return true;
        const char *problem =
            replica_receive(apkv->replica, incoming->node, bytes_get(stream) + LENGTH_BYTES, length,
                            loop_now_ns(apkv->loop), &apkv->output);
        if (problem)
            refuse_message(incoming, problem);
        bytes_consume(stream, LENGTH_BYTES + length);
    }
    return true;
}

static bool take_frame(struct incoming *incoming, struct frame *frame)
{
    if (incoming->node == INCOMING_NOBODY)
        return take_hello(incoming, frame);
    if (frame->kind != FRAME_PART) {
        refuse_message(incoming, "it sent an unexpected frame");
        return false;
    }
    bytes_append(&incoming->parts, frame->part, frame->part_length);
    return take_messages(incoming);
}

/* ----------------------------------------------------------------------------------- both --- */

int apkv_peers_open(struct apkv *apkv, struct error *error)
{
    struct apkv_peers *peers = memory_allocate_zeroed(1, sizeof(*peers));
    apkv->peers = peers;
    peers->source = apkv->options->common.peer_address;
    address_set_port(&peers->source, 0);
    peers->random.key = apkv->identity;
    if (apkv->options->peer_count == 0)
        return 0;
    apkv->incoming = (struct incoming_list){
        .take = take_frame, .refuse = refuse_message, .hello_ns = apkv->options->gossip_ns};
    int code =
        incoming_listen(&apkv->incoming, apkv->loop, &apkv->options->common.peer_address, error);
    for (uint8_t i = 0; !code && i < apkv->options->peer_count; i++) {
        struct outgoing *outgoing = &peers->outgoing[i];
        outgoing->apkv = apkv;
        outgoing->peer = i;
        outgoing->timer.fn = outgoing_timer;
        loop_timer_set(apkv->loop, &outgoing->timer, 0);
    }
    return code;
}

void apkv_peers_close(struct apkv *apkv)
{
    struct apkv_peers *peers = apkv->peers;
    if (!peers)
        return;
    for (unsigned i = 0; i < REPLICA_PEERS_MAX; i++) {
        loop_timer_cancel(&peers->outgoing[i].timer);
        close_outgoing(&peers->outgoing[i], false);
    }
    incoming_close_all(&apkv->incoming);
    free(peers);
    apkv->peers = NULL;
}

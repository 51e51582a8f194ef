/* Accepts connections from other nodes. A connection that does not send HELLO in time is closed.
 * When there are too many, the oldest such connection is closed, so unrelated clients cannot
 * lock out the peers. */
#include "examples/common/net/peers.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/text.h"
#include "proxy/io/socket.h"

static void close_incoming(struct incoming *incoming)
{
    struct peers *peers = incoming->peers;
    if (peers->first == incoming)
        peers->first = incoming->next;
    else
        incoming->previous->next = incoming->next;
    if (incoming->next)
        incoming->next->previous = incoming->previous;
    peers->incoming_count--;
    int fd = incoming->watch.fd;
    loop_timer_cancel(&incoming->hello);
    loop_watch_remove(&incoming->watch);
    close(fd);
    bytes_free(&incoming->in);
    bytes_free(&incoming->parts);
    free(incoming);
}

static void hello_is_late(struct loop_timer *timer)
{
    close_incoming(loop_container(timer, struct incoming, hello));
}

/* If the list is full, this closes the oldest connection that has not sent HELLO. */
static void drop_silent(struct peers *peers)
{
    struct incoming *oldest = NULL;
    for (struct incoming *each = peers->first; each; each = each->next)
        oldest = each->node == INCOMING_UNKNOWN ? each : oldest;
    if (peers->incoming_count >= INCOMING_MAX && oldest)
        close_incoming(oldest);
}

static uint8_t find_node(struct peers *peers, const char *name)
{
    if (strcmp(name, peers->options->id) == 0)
        return INCOMING_UNKNOWN;
    if (peers->handler->identify)
        return peers->handler->identify(peers, name);
    for (uint8_t node = 0; node < peers->node_count; node++)
        if (strcmp(peers->nodes[node].name, name) == 0)
            return node;
    return INCOMING_UNKNOWN;
}

/* Checks the first frame. Returns false if the connection must be closed. */
static bool take_hello(struct incoming *incoming, const struct frame *frame)
{
    struct peers *peers = incoming->peers;
    struct node_option *greeting = &incoming->greeting;
    const char *problem = NULL;
    uint8_t node = INCOMING_UNKNOWN;
    if (frame->kind != FRAME_HELLO)
        problem = "it did not begin with a handshake";
    else if (frame->version != FRAME_VERSION)
        problem = "it speaks another protocol version";
    else if (strcmp(frame->cluster, peers->cluster) != 0)
        problem = "it belongs to another cluster";
    else if (nodes_parse_name(frame->name, strlen(frame->name), greeting->name, "", NULL) ||
             (frame->address[0] && address_parse(frame->address, &greeting->address, NULL)))
        problem = "its name or address is invalid";
    else if ((node = find_node(peers, frame->name)) == INCOMING_UNKNOWN)
        problem = "its name is not in --peers";
    if (problem) {
        log_warn("%s: connection from a node refused: %s", peers->options->id, problem);
        return false;
    }
    for (struct incoming *other = peers->first, *next; other; other = next) {
        next = other->next;
        if (other != incoming && other->node == node)
            close_incoming(other); /* The node has dialled again, so this connection is stale. */
    }
    incoming->node = node;
    loop_timer_cancel(&incoming->hello);
    if (peers->handler->greeted)
        peers->handler->greeted(incoming);
    return true;
}

/* Returns false if the connection must be closed. */
static bool take_frames(struct incoming *incoming)
{
    const struct peers_handler *handler = incoming->peers->handler;
    for (size_t used;; bytes_consume(&incoming->in, used)) {
        struct frame frame;
        const char *problem;
        int code = frame_read(bytes_get(&incoming->in), bytes_length(&incoming->in), &frame, &used,
                              &problem);
        if (code < 0)
            handler->refuse(incoming, problem);
        if (code <= 0)
            return code == 0;
        incoming->received++;
        if (!(incoming->node == INCOMING_UNKNOWN ? take_hello : handler->take)(incoming, &frame))
            return false;
    }
}

static bool acknowledge(const struct incoming *incoming, bool first)
{
    struct bytes out = {0};
    if (first && incoming->peers->handler->announces_parts)
        frame_write_ack(&out, 0);
    frame_write_ack(&out, incoming->received);
    ssize_t sent = send(incoming->watch.fd, bytes_get(&out), bytes_length(&out), MSG_NOSIGNAL);
    bool whole = sent == (ssize_t)bytes_length(&out);
    if (whole)
        incoming->peers->sent_bytes += (uint64_t)sent;
    bytes_free(&out);
    return whole || (sent < 0 && errno == EAGAIN); /* A later ACK will cover these frames. */
}

static void incoming_ready(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    struct incoming *incoming = loop_container(watch, struct incoming, watch);
    uint64_t before = incoming->received;
    ssize_t got = net_receive(watch->fd, &incoming->in);
    if (got == -EAGAIN)
        return;
    incoming->peers->received_bytes += got > 0 ? (uint64_t)got : 0;
    if (got <= 0 || !take_frames(incoming) ||
        (incoming->received > before && !acknowledge(incoming, before == 0)))
        close_incoming(incoming);
}

static void add_incoming(struct peers *peers, int fd)
{
    struct loop *loop = peers->loop;
    struct incoming *incoming = memory_allocate_zeroed(1, sizeof(*incoming));
    incoming->peers = peers;
    incoming->node = INCOMING_UNKNOWN;
    incoming->hello.fn = hello_is_late;
    if (loop_watch_add(loop, &incoming->watch, fd, EPOLLIN, incoming_ready)) {
        free(incoming);
        close(fd);
        return;
    }
    socket_set_nodelay(fd);
    loop_timer_set(loop, &incoming->hello, loop_now_ns(loop) + peers->timeout_ns);
    incoming->next = peers->first;
    if (incoming->next)
        incoming->next->previous = incoming;
    peers->first = incoming;
    peers->incoming_count++;
}

static void accept_peer(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    struct peers *peers = loop_container(watch, struct peers, listener.watch);
    for (int fd; (fd = listener_accept(&peers->listener)) >= 0;) {
        drop_silent(peers);
        add_incoming(peers, fd);
    }
}

int peers_listen(struct peers *peers, struct error *error)
{
    if (peers->listener.watch.loop)
        return 0;
    return listener_open(&peers->listener, peers->loop, &peers->options->peer_address, accept_peer,
                         error);
}

int peers_open(struct peers *peers, struct error *error)
{
    bool alone = true;
    for (uint8_t i = 0; i < peers->node_count; i++) {
        if (strcmp(peers->nodes[i].name, peers->options->id) != 0) {
            dialer_open(peers, i);
            alone = false;
        }
    }
    return alone ? 0 : peers_listen(peers, error);
}

void peers_close(struct peers *peers)
{
    for (unsigned i = 0; i < PEERS_MAX; i++)
        dialer_close(&peers->dialers[i], false);
    for (struct incoming *each = peers->first, *next; each; each = next) {
        next = each->next;
        close_incoming(each);
    }
    listener_close(&peers->listener);
}

/* Sends gossip messages to the other nodes and receives theirs. Each message is preceded by its
 * length as a u32, and the resulting stream is split into PART frames.
 *
 * A message is dropped if its connection is down or has too much queued. Anti-entropy repairs
 * the loss, and it starts as soon as a new connection is established. */
#include "examples/apkv/server/apkv.h"
#include "proxy/base/monotonic.h"

enum {
    PART_BYTES = 4096, /* Parts are small, because each one shows progress on a slow link. */
    LENGTH_BYTES = 4
};

void apkv_peers_send(struct apkv *apkv, const struct replica_message *message)
{
    struct dialer *dialer = &apkv->peers.dialers[message->peer];
    size_t length = bytes_length(&message->bytes);
    if (dialer->state != NODE_LINK_UP || bytes_length(&dialer->out) > APKV_PEER_QUEUE_MAX)
        return;
    struct bytes stream = {0};
    bytes_append_number(&stream, length, LENGTH_BYTES);
    bytes_append(&stream, bytes_get(&message->bytes), length);
    while (bytes_length(&stream)) {
        size_t part = bytes_length(&stream) < PART_BYTES ? bytes_length(&stream) : PART_BYTES;
        dialer_count_frame(dialer);
        frame_write_part(&dialer->out, bytes_get(&stream), part);
        bytes_consume(&stream, part);
    }
    bytes_free(&stream);
    dialer_write(dialer);
}

static void meet_outgoing(struct dialer *dialer)
{
    replica_meet(((struct apkv *)dialer->peers->context)->replica, dialer->node);
}

static void meet_incoming(struct incoming *incoming)
{
    replica_meet(((struct apkv *)incoming->peers->context)->replica, incoming->node);
}

static void refuse_message(struct incoming *incoming, const char *problem)
{
    struct apkv *apkv = incoming->peers->context;
    uint64_t now = loop_now_ns(apkv->loop), *warned_ns = &apkv->warned_ns;
    apkv->refused_messages++;
    if (*warned_ns && now - *warned_ns < NS_PER_S)
        return;
    *warned_ns = now;
    log_warn("%s: message from %s dropped: %s (%llu so far)", apkv->options->common.id,
             incoming->node == INCOMING_UNKNOWN ? "an unknown node"
                                                : apkv->options->peers[incoming->node].name,
             problem, (unsigned long long)apkv->refused_messages);
}

static bool take_messages(struct incoming *incoming)
{
    struct apkv *apkv = incoming->peers->context;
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

static bool take_frame(struct incoming *incoming, const struct frame *frame)
{
    if (frame->kind != FRAME_PART) {
        refuse_message(incoming, "it sent an unexpected frame");
        return false;
    }
    bytes_append(&incoming->parts, frame->payload, frame->length);
    return take_messages(incoming);
}

int apkv_peers_open(struct apkv *apkv, struct error *error)
{
    static const struct peers_handler handler = {.take = take_frame,
                                                 .refuse = refuse_message,
                                                 .connected = meet_outgoing,
                                                 .greeted = meet_incoming,
                                                 .resets = true};
    apkv->peers = (struct peers){.handler = &handler,
                                 .context = apkv,
                                 .loop = apkv->loop,
                                 .options = &apkv->options->common,
                                 .cluster = "apkv",
                                 .nodes = apkv->options->peers,
                                 .node_count = apkv->options->peer_count,
                                 .timeout_ns = apkv->options->gossip_ns,
                                 .random.key = apkv->identity};
    return peers_open(&apkv->peers, error);
}

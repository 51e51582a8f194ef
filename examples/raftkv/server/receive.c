/* What other nodes say to this one. */
#include <string.h>

#include "examples/raftkv/server/peer.h"

static struct server *server_of(const struct incoming *incoming)
{
    return loop_container(incoming->list, struct peers, incoming)->server;
}

static bool take_hello(struct incoming *incoming, const struct frame *frame)
{
    struct server *server = server_of(incoming);
    const char *problem = NULL;
    uint8_t node = 0;
    while (node < server->options->common.node_count &&
           strcmp(server->options->common.nodes[node].name, frame->name) != 0)
        node++;
    if (frame->kind != FRAME_HELLO)
        problem = "it did not begin with a handshake";
    else if (frame->version != FRAME_VERSION)
        problem = "it speaks another protocol version";
    else if (strcmp(frame->cluster, server->node.cluster) != 0)
        problem = "it belongs to another cluster";
    else if (node == server->options->common.node_count || node == server->options->self)
        problem = "its name is not in --peers";
    if (problem) {
        log_warn("%s: connection from a node refused: %s", server->options->common.id, problem);
        return false;
    }
    incoming_greet(incoming, node);
    return true;
}

static void warn_of(struct incoming *incoming, const char *problem)
{
    const struct server *server = server_of(incoming);
    log_warn("%s: connection from %s closed: %s", server->options->common.id,
             node_name(&server->node, incoming->node), problem);
}

/* False: to be closed. The same of the next two. */
static bool take_message(struct incoming *incoming, struct frame *frame)
{
    if (frame->kind != FRAME_MESSAGE) {
        warn_of(incoming, "it sent an unexpected frame");
        return false;
    }
    node_receive(&server_of(incoming)->node, incoming->node, &frame->message);
    return true;
}

static bool take_part(struct incoming *incoming, const struct frame *part)
{
    struct frame whole;
    size_t used;
    const char *problem;
    node_note_part(&server_of(incoming)->node, incoming->node);
    bytes_append(&incoming->parts, part->part, part->part_length);
    for (;;) {
        int code = frame_read(bytes_get(&incoming->parts), bytes_length(&incoming->parts), &whole,
                              &used, &problem);
        if (code < 0)
            warn_of(incoming, problem);
        if (code <= 0)
            return code == 0;
        bool good = take_message(incoming, &whole);
        raft_message_release(&whole.message);
        if (!good)
            return false;
        bytes_consume(&incoming->parts, used);
    }
}

static bool take_frame(struct incoming *incoming, struct frame *frame)
{
    if (incoming->node == INCOMING_NOBODY)
        return take_hello(incoming, frame);
    return frame->kind == FRAME_PART ? take_part(incoming, frame) : take_message(incoming, frame);
}

int peers_listen(struct peers *peers, struct error *error)
{
    const struct raftkv_options *options = peers->server->options;
    peers->incoming = (struct incoming_list){.take = take_frame,
                                             .refuse = warn_of,
                                             .hello_ns = options->election_timeout_ns,
                                             .tells_parts = true};
    return incoming_listen(&peers->incoming, peers->server->loop, &options->common.peer_address,
                           error);
}

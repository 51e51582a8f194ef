/* Declares the raftkv server, which runs one node in a single-threaded event loop. */
#ifndef RAFTKV_SERVER_SERVER_H
#define RAFTKV_SERVER_SERVER_H

#include <signal.h>

#include "examples/common/net/connection.h"
#include "examples/common/net/peers.h"
#include "examples/raftkv/node/storage.h"
#include "examples/raftkv/server/writer.h"

enum {
    CLIENTS_MAX = 16384,       /* The open file limit can lower this. */
    PEER_QUEUE_MAX = 16 << 20, /* Beyond this many bytes, a queue drops its oldest messages. */
    PEER_QUEUE_PROPOSALS = PEER_QUEUE_MAX / 2, /* Beyond this, proposals wait as requests. */
    /* These are kept for peers, the standard streams, the loop, the store and the listeners. */
    DESCRIPTORS_RESERVED = INCOMING_MAX + RAFT_NODES_MAX + 20,
};

struct frame_queue {
    struct queued_frame *first, *last;
    size_t bytes;
};

/* A burst is a group of parts that are sent without waiting for an acknowledgement. */
struct burst {
    uint32_t size, left;
    uint64_t last; /* This is the frame number of the last part that was sent, or 0. */
    uint64_t begin_ns, end_ns;
};

/* The messages that wait to be sent to one node. */
struct outgoing {
    struct frame_queue quick, ordered; /* Quick messages are sent first. */
    bool cut;                          /* Some parts of the first ordered message have been sent. */
    uint64_t lone, lone_ns; /* These identify a frame that was sent on an idle link, if any. */
    uint64_t idle_ns;       /* This is the round-trip time of the last such frame. */
    struct burst burst;
};

struct server {
    const struct raftkv_options *options;
    struct node node;
    struct loop *loop;
    struct storage storage;
    struct writer writer;
    volatile sig_atomic_t stop; /* The first signal sets it to 1, and the second to 2. */
    struct connection_list clients;
    struct peers peers;
    struct outgoing outgoing[PEERS_MAX];
    struct node_option dialled[PEERS_MAX]; /* The name is empty if the node is not dialled. */
    uint64_t used_ns[PEERS_MAX];           /* the time of the last message for each node */
    struct loop_timer links_timer;
};

/* Opens the node, its store and its sockets. After a failure, nothing remains open. */
[[nodiscard]]
int server_open(struct server *server, const struct raftkv_options *options, struct error *error);
/* Runs until the node has ended or a second signal has arrived. Returns the exit status. */
int server_run(struct server *server);
void server_close(struct server *server);

extern const struct connection_handler clients_handler;
/* Sends responses and resumes waiting commands. Returns true if there is more to do at once. */
bool clients_flush(struct server *server);

extern const struct peers_handler peers_handler;
/* These implement `send` and `room` of the node's outlet (node.h). */
bool peers_send(struct server *server, const struct raft_message *message);
size_t peers_room(const struct server *server, uint8_t node);

/* Listens for the other nodes, and from then on keeps the connections that the node needs. */
[[nodiscard]]
int links_open(struct server *server, uint64_t seed, struct error *error);
/* Notes that there is a message for a node. Returns whether its connection is up. */
bool links_use(struct server *server, uint8_t node);
/* Returns false if the number of the connection's node has since been given to another name. */
bool links_is_current(const struct incoming *incoming);

#endif

/* Declares the apkv server, which runs one event loop in one thread. */
#ifndef APKV_SERVER_APKV_H
#define APKV_SERVER_APKV_H

#include <signal.h>

#include "examples/apkv/core/options.h"
#include "examples/apkv/core/turn.h"
#include "examples/apkv/server/journal.h"
#include "examples/common/net/connection.h"
#include "examples/common/net/peers.h"

enum {
    APKV_CLIENTS_MAX = 4096,          /* The open file limit can lower this. */
    APKV_CLIENT_OUTPUT_MAX = 1 << 20, /* A client with more unsent bytes is not read from. */
    APKV_PEER_QUEUE_MAX = 8 << 20,    /* Messages to a peer with more queued bytes are dropped. */
    /* These are kept for peer connections in both directions, the standard streams, the loop, the
     * journals and the listeners, with a few to spare. */
    APKV_DESCRIPTORS_RESERVED = INCOMING_MAX + REPLICA_PEERS_MAX + 24,
    APKV_EXIT_FAILED = 1,
    APKV_EXIT_USAGE = 2
};

struct apkv {
    const struct apkv_options *options;
    struct loop *loop;
    struct replica *replica;
    struct replica_output output;
    struct replica_turn turn;
    struct journal *journal;
    uint64_t identity;
    uint64_t started_ns;
    bool renewing;              /* whether the journal is being compacted */
    volatile sig_atomic_t stop; /* Signal handlers also set this. */
    int exit_code;

    struct connection_list clients;
    uint64_t next_client_id;
    uint64_t commands_processed;

    struct peers peers;
    uint64_t refused_messages, warned_ns; /* Invalid messages are logged at most once a second. */
};

/* Opens the journal, the sockets and the replica. After a failure, nothing remains open. */
[[nodiscard]]
int apkv_open(struct apkv *apkv, const struct apkv_options *options, struct error *error);
/* Runs until apkv->stop; returns the exit status. */
int apkv_run(struct apkv *apkv);
void apkv_close(struct apkv *apkv);

extern const struct connection_handler apkv_clients_handler;
void apkv_describe(void *context, struct bytes *text); /* Appends the text of INFO. */

[[nodiscard]]
int apkv_peers_open(struct apkv *apkv, struct error *error);
/* Queues a message, or drops it when there is no connection or too much is queued. */
void apkv_peers_send(struct apkv *apkv, const struct replica_message *message);

#endif

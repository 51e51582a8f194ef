/* The server: what main.c starts, and what its files share. One thread, one loop. */
#ifndef APKV_SERVER_APKV_H
#define APKV_SERVER_APKV_H

#include <signal.h>

#include "examples/apkv/core/options.h"
#include "examples/apkv/core/turn.h"
#include "examples/apkv/server/journal.h"
#include "examples/raftkv/server/incoming.h"
#include "examples/raftkv/server/listener.h"
#include "proxy/io/loop.h"

enum {
    APKV_CLIENTS_MAX = 4096,          /* fewer when the limit of descriptors is low */
    APKV_CLIENTS_MIN = 8,             /* with fewer descriptors the server does not start */
    APKV_CLIENT_OUTPUT_MAX = 1 << 20, /* unsent answers of one client: it is not read beyond */
    APKV_PEER_QUEUE_MAX = 8 << 20,    /* bytes waiting for one peer: messages are dropped beyond */
    /* Descriptors that clients must leave: peers both ways, standard streams, loop, journals,
     * listeners, and some to spare. */
    APKV_DESCRIPTORS_RESERVED = INCOMING_MAX + REPLICA_PEERS_MAX + 24,
    APKV_EXIT_FAILED = 1,
    APKV_EXIT_USAGE = 2
};

struct apkv_peers;
struct client;

struct apkv {
    const struct apkv_options *options;
    struct loop *loop;
    struct replica *replica;
    struct replica_output output;
    struct replica_turn turn;
    struct journal *journal;
    uint64_t identity;
    uint64_t started_ns;
    bool renewing;              /* the journal */
    volatile sig_atomic_t stop; /* set by signals too */
    int exit_code;

    struct listener client_listener;
    struct client *first_client;
    uint32_t client_count, clients_max;
    uint64_t next_client_id;
    uint64_t commands_processed;

    struct apkv_peers *peers;
    struct incoming_list incoming;       /* what peers have dialled */
    uint64_t sent_bytes, received_bytes; /* on what this node has dialled, since the start */
    uint64_t refused_messages;           /* of peers, that made no sense */
};

/* Opens journal, sockets and core. On failure what was opened is closed. */
int apkv_open(struct apkv *apkv, const struct apkv_options *options, struct error *error);
/* Runs until apkv->stop; returns the exit status. */
int apkv_run(struct apkv *apkv);
void apkv_close(struct apkv *apkv);

/* -------------------------------------------------------------------------------- clients --- */

int apkv_clients_listen(struct apkv *apkv, struct error *error);
void apkv_clients_close(struct apkv *apkv);
/* Sends answers: what they promise is durable. True when there is more to do at once. */
bool apkv_clients_flush(struct apkv *apkv);

/* What a client has said of itself. */
struct apkv_session {
    uint64_t id;
    unsigned protocol; /* RESP 2 or 3 */
    char name[256];
    bool quits; /* to be closed after the answer */
};

/* Answers a command that is not about data: false when it is none. */
bool apkv_response(struct apkv *apkv, struct apkv_session *session,
                   const struct resp_command *command, struct bytes *reply);

/* ---------------------------------------------------------------------------------- peers --- */

int apkv_peers_open(struct apkv *apkv, struct error *error);
void apkv_peers_close(struct apkv *apkv);
/* Queues a message, or drops it when there is no connection or too much is queued. */
void apkv_peers_send(struct apkv *apkv, const struct replica_message *message);

#endif

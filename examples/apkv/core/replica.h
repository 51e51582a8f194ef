/* A replica is an always-available store, written as a pure state machine. Its inputs are
 * commands, messages and the time. Its outputs are responses, messages and changes to persist.
 *
 * It uses no clock, file, socket or randomness, so the same code runs in the server and in the
 * simulator. Use it as follows.
 *
 *   1. Call replica_create with an identity that has never been used, and then replica_load for
 *      everything that was persisted.
 *   2. Pass each input to replica_execute or replica_receive, with the same struct replica_output.
 *   3. Call replica_tick at the end of a turn, and at replica_next_due_ns.
 *   4. Send the messages. They may be lost, delayed, duplicated or reordered.
 *   5. Persist `changes`. If `promised` is set, this turn's responses must wait until they are
 *      durable. Otherwise the write can be delayed, because the sending peer still has the data.
 *
 * A restarted node is a new replica. It continues from the persisted state, which may be an old
 * copy, but counts under its new identity. So it never reuses a count that a peer has already
 * seen, whatever has happened to the data directory. */
#ifndef APKV_CORE_REPLICA_H
#define APKV_CORE_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "examples/common/bytes.h"
#include "examples/common/resp.h"

enum {
    REPLICA_PEERS_MAX = 8,
    REPLICA_RANGES = 16,            /* of keys by their hashes, whose agreement is told */
    REPLICA_MESSAGE_MAX = 8 << 20,  /* bytes of one message */
    REPLICA_CELLS_MAX = 1 << 24,    /* keys, members and fields, deleted ones included ... */
    REPLICA_RESPONSE_MAX = 64 << 20 /* bytes of the answer to one command */
};
#define REPLICA_BYTES_MAX (UINT64_C(2) << 30) /* ... and what they take: then writes are refused */

enum replica_clock {
    REPLICA_CLOCK_HYBRID, /* a write is later than all that its replica has seen */
    REPLICA_CLOCK_WALL,   /* a write is as late as the clock on the wall says */
    REPLICA_CLOCK_VECTOR  /* the same as hybrid, by counting what it has seen */
};

struct replica_config {
    uint64_t identity;  /* not 0; random, drawn at each start */
    uint8_t peer_count; /* numbered from 0 */
    uint64_t gossip_ns; /* between two comparisons with a peer */
    enum replica_clock clock;
};

struct replica_time {
    uint64_t now_ns;  /* never goes back */
    uint64_t wall_ns; /* since 1970; may do what it likes */
};

struct replica_message {
    uint8_t peer;
    struct bytes bytes;
};

/* Zero-initialise; the calls add; replica_output_clear empties. */
struct replica_output {
    struct bytes changes; /* items, for replica_load */
    bool promised;        /* a client of this turn was answered that it is done */
    struct replica_message *messages;
    size_t message_count, message_capacity;
};

void replica_output_clear(struct replica_output *output); /* keeps the memory of the lists */
void replica_output_free(struct replica_output *output);

struct replica;

struct replica *replica_create(const struct replica_config *config, uint64_t now_ns);
void replica_destroy(struct replica *replica); /* NULL is fine */

/* What was written down, in any order and repeated at will. -EBADMSG when it makes no sense. */
int replica_load(struct replica *replica, const uint8_t *changes, size_t length);

/* Runs a command on data and appends its answer: false when it is none. protocol: RESP 2 or 3. */
bool replica_execute(struct replica *replica, const struct resp_command *command, unsigned protocol,
                     struct replica_time time, struct bytes *reply, struct replica_output *output);

/* Takes a message of a peer. NULL, or what is wrong with it (static text): what came before the
 * mistake counts. */
const char *replica_receive(struct replica *replica, uint8_t peer, const uint8_t *message,
                            size_t length, uint64_t now_ns, struct replica_output *output);
/* A connection with this peer is new: what was under way is lost, and it is time to compare. */
void replica_meet(struct replica *replica, uint8_t peer);
void replica_tick(struct replica *replica, uint64_t now_ns, struct replica_output *output);
uint64_t replica_next_due_ns(const struct replica *replica);

/* Everything that is known, in portions, to write it down anew: appends about `bytes` of changes
 * and moves *place, which begins as NULL; false when that was all. What changes meanwhile may be
 * missing: it has to be written down besides. */
bool replica_save(const struct replica *replica, const void **place, size_t bytes,
                  struct bytes *changes);

enum replica_peer_state { REPLICA_SILENT, REPLICA_DIFFERS, REPLICA_EQUAL };

struct replica_status {
    enum replica_peer_state peers[REPLICA_PEERS_MAX];
    uint8_t reached;                          /* peers that were heard of late */
    uint8_t equal;                            /* of them, those with the same digests */
    uint64_t agreed_since_ns[REPLICA_RANGES]; /* all that are reached; 0: they don't */
    uint64_t digest;
    size_t keys, cells, bytes;
    uint64_t repaired; /* items that a comparison with a peer has brought */
};

/* As of the last tick. */
struct replica_status replica_get_status(const struct replica *replica, uint64_t now_ns);

#endif

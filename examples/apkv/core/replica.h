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
    REPLICA_RANGES = 16,            /* Agreement is reported for this many ranges of key hashes. */
    REPLICA_MESSAGE_MAX = 8 << 20,  /* bytes of one message */
    REPLICA_CELLS_MAX = 1 << 24,    /* keys, members and fields, including tombstones */
    REPLICA_RESPONSE_MAX = 64 << 20 /* bytes of one response */
};
/* Writes that can add data are refused at this memory use, and at REPLICA_CELLS_MAX. */
#define REPLICA_BYTES_MAX (UINT64_C(2) << 30)

enum replica_clock {
    REPLICA_CLOCK_HYBRID, /* A write is newer than everything that its replica has seen. */
    REPLICA_CLOCK_WALL,   /* A write's timestamp is the wall-clock time. */
    REPLICA_CLOCK_VECTOR  /* This gives the hybrid clock's guarantee by counting writes. */
};

struct replica_config {
    uint64_t identity;  /* a nonzero random number, which is new for each start */
    uint8_t peer_count; /* Peers are numbered from 0. */
    uint64_t gossip_ns; /* the interval between comparisons with a peer */
    enum replica_clock clock;
};

struct replica_time {
    uint64_t now_ns;  /* monotonic time */
    uint64_t wall_ns; /* Unix time, which may jump in either direction */
};

struct replica_message {
    uint8_t peer;
    struct bytes bytes;
};

/* Collects the output of a turn. Initialize it to zero, and empty it with replica_output_clear. */
struct replica_output {
    struct bytes changes; /* the items to persist, which replica_load reads back */
    bool promised;        /* A response in this turn acknowledges a write. */
    struct replica_message *messages;
    size_t message_count, message_capacity;
};

void replica_output_clear(struct replica_output *output); /* It keeps the lists' memory. */
void replica_output_free(struct replica_output *output);

struct replica;

struct replica *replica_create(const struct replica_config *config, uint64_t now_ns);
void replica_destroy(struct replica *replica); /* It accepts NULL. */

/* Loads persisted changes, which may be reordered or repeated. Returns -EBADMSG if they are
 * invalid. */
[[nodiscard]]
int replica_load(struct replica *replica, const uint8_t *changes, size_t length);

/* Runs a data command and appends its response in RESP version `protocol` (2 or 3). Returns false
 * for any other command. */
bool replica_execute(struct replica *replica, const struct resp_command *command, unsigned protocol,
                     struct replica_time time, struct bytes *reply, struct replica_output *output);

/* Handles a message from a peer. Returns NULL, or static text that describes why it is invalid.
 * Items before the invalid part stay merged. */
const char *replica_receive(struct replica *replica, uint8_t peer, const uint8_t *message,
                            size_t length, uint64_t now_ns, struct replica_output *output);
/* Call this for a new connection to a peer. It abandons the outstanding request and starts a new
 * comparison. */
void replica_meet(struct replica *replica, uint8_t peer);
void replica_tick(struct replica *replica, uint64_t now_ns, struct replica_output *output);
uint64_t replica_next_due_ns(const struct replica *replica);

/* Saves the whole state in portions, for compaction. Each call appends about `bytes` of changes and
 * advances *place, which starts as NULL. Returns false after the last portion. Changes made in the
 * meantime may be missing, so the caller must persist those too. */
bool replica_save(const struct replica *replica, const void **place, size_t bytes,
                  struct bytes *changes);

enum replica_peer_state { REPLICA_SILENT, REPLICA_DIFFERS, REPLICA_EQUAL };

struct replica_status {
    enum replica_peer_state peers[REPLICA_PEERS_MAX];
    uint8_t reached; /* the number of peers that have sent a message recently */
    uint8_t equal;   /* how many of those have our digest */
    /* For each range, all reachable peers have agreed since this time. It is 0 while they
     * differ. */
    uint64_t agreed_since_ns[REPLICA_RANGES];
    uint64_t digest;
    size_t keys, cells, bytes;
    uint64_t repaired; /* the number of items that anti-entropy has fetched */
};

/* Returns the status as of the last tick. */
struct replica_status replica_get_status(const struct replica *replica, uint64_t now_ns);

#endif

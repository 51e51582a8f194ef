/* Defines the state of a replica. This header is internal to the core. */
#ifndef APKV_CORE_REPLICA_STATE_H
#define APKV_CORE_REPLICA_STATE_H

#include "examples/apkv/core/replica.h"
#include "examples/apkv/core/table.h"

enum {
    WALK_NODES = 256,         /* One request covers at most this many nodes of the digest tree. */
    WALK_MAX = 8192,          /* At most this many nodes can be pending. */
    PORTION_BYTES = 256 << 10 /* No more items are added to a message of this size. */
};

/* A walk compares the digest tree with a peer's. It has at most one outstanding request. */
struct walk {
    uint32_t *nodes; /* a stack of WALK_MAX pending nodes, each with its level in the top byte */
    uint32_t count;
    uint32_t requested; /* how many nodes from the top the outstanding request covers, or 0 */
    uint32_t request;   /* that request's number */
    bool repaired;      /* whether the walk has changed the table */
    uint64_t begun_ns, requested_ns, timeout_ns;
};

struct peer {
    uint64_t heard_ns;               /* the time of its last message, or 0 */
    uint64_t digest;                 /* the last digest that it reported for its whole table */
    uint64_t ranges[REPLICA_RANGES]; /* its digest of each range */
    bool greet;                      /* whether to send it our digest at the next tick */
    struct walk walk;
};

struct replica {
    struct replica_config config;
    struct table table;
    uint64_t last_stamp;
    struct bytes news; /* the items from this turn's commands, to be sent to all peers */
    struct peer peers[REPLICA_PEERS_MAX];
    uint64_t next_gossip_ns;
    uint64_t agreed_since_ns[REPLICA_RANGES];
    uint64_t repaired;
};

/* Merges an item. If that changes the table, it queues the item to be persisted and returns
 * true. */
bool replica_merge(struct replica *replica, const struct item *item, struct replica_output *output);
/* Merges a client's change, and queues it to be sent to the peers at the end of the turn. */
void replica_change(struct replica *replica, const struct item *item,
                    struct replica_output *output);
/* Returns the timestamp for a new write. */
uint64_t replica_stamp(struct replica *replica, uint64_t wall_ns, struct replica_output *output);
/* Appends the vector clock, if one is in use. It must precede all other items of a message. */
void replica_write_clock(const struct replica *replica, struct bytes *out);

/* Returns whether the table has reached its limit of cells or bytes. */
bool replica_is_full(const struct replica *replica);

/* Adds an empty message, which the caller must fill before it adds another. */
struct bytes *replica_send(struct replica_output *output, uint8_t peer);

/* Sends new changes to the peers, starts comparisons that are due, and expires old requests. */
void gossip_tick(struct replica *replica, uint64_t now_ns, struct replica_output *output);
bool gossip_is_reached(const struct replica *replica, const struct peer *peer, uint64_t now_ns);

#endif

/* Defines the state of a replica. This header is internal to the core. */
#ifndef APKV_CORE_REPLICA_STATE_H
#define APKV_CORE_REPLICA_STATE_H

#include "examples/apkv/core/replica.h"
#include "examples/apkv/core/table.h"

enum {
    WALK_NODES = 256,         /* of the tree of digests, asked about at once */
    WALK_MAX = 8192,          /* that wait to be asked about */
    PORTION_BYTES = 256 << 10 /* a message of items ends after passing this */
};

/* A comparison with a peer: one request is out at a time. */
struct walk {
    uint32_t *nodes; /* WALK_MAX; level in the highest byte; the next ones are the last */
    uint32_t count;
    uint32_t asked;   /* of them, the last ones: the request that is out; 0: none is */
    uint32_t request; /* its number */
    bool repaired;    /* it has brought something */
    uint64_t begun_ns, asked_ns, patience_ns;
};

struct peer {
    uint64_t heard_ns;               /* 0: never */
    uint64_t digest;                 /* of its whole table, as it said last */
    uint64_t ranges[REPLICA_RANGES]; /* the same of each range */
    bool greet;                      /* it is told our digest at the next tick */
    struct walk walk;
};

struct replica {
    struct replica_config config;
    struct table table;
    uint64_t last_stamp;
    struct bytes news; /* items of this turn's commands, for all peers */
    struct peer peers[REPLICA_PEERS_MAX];
    uint64_t next_gossip_ns;
    uint64_t agreed_since_ns[REPLICA_RANGES];
    uint64_t repaired;
};

/* Merges an item into the table; what changes something is to be written down. */
bool replica_merge(struct replica *replica, const struct item *item, struct replica_output *output);
/* The same for what a client wants; the peers hear of it at the end of the turn. */
void replica_change(struct replica *replica, const struct item *item,
                    struct replica_output *output);
/* The time of a new write. */
uint64_t replica_stamp(struct replica *replica, uint64_t wall_ns, struct replica_output *output);
/* What has to go ahead of all items in a message: nothing, or the vector clock. */
void replica_write_clock(const struct replica *replica, struct bytes *out);

/* Whether so many writes are there that no more can be taken. */
bool replica_is_full(const struct replica *replica);

/* Begins a message: to be filled by the caller at once. */
struct bytes *replica_send(struct replica_output *output, uint8_t peer);

/* Tells the peers what is new, compares with them when it is time, and gives up requests. */
void gossip_tick(struct replica *replica, uint64_t now_ns, struct replica_output *output);
bool gossip_is_reached(const struct replica *replica, const struct peer *peer, uint64_t now_ns);

#endif

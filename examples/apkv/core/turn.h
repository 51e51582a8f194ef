/* Ends a replica's turn, in both the server and the simulator (steps 3 to 5 in replica.h).
 *
 * Messages are sent before the changes are durable, because no client has been acknowledged yet.
 * Changes are synced at once if a client waits for them. Changes from peers can wait for a
 * second, because the peers still have them. */
#ifndef APKV_CORE_TURN_H
#define APKV_CORE_TURN_H

#include "examples/apkv/core/replica.h"
#include "proxy/base/error.h"

struct replica_turn {
    void *context;
    void (*send)(void *context, const struct replica_message *message);
    /* To the journal. Returns how many of its bytes are not synced. */
    size_t (*add)(void *context, const struct bytes *changes);
    int (*sync)(void *context, struct error *error);
    uint64_t unsynced_ns; /* since when something waits to be synced; 0: nothing does */
};

/* Empties *output. 0: clients may be answered now; else what `sync` returned. last: the node is
 * about to stop, so nothing can wait. */
int replica_end_turn(struct replica *replica, struct replica_turn *turn,
                     struct replica_output *output, uint64_t now_ns, bool last,
                     struct error *error);
/* When it wants a turn without input. */
uint64_t replica_next_turn_ns(const struct replica *replica, const struct replica_turn *turn);

#endif

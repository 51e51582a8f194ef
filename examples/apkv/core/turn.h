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
    /* Adds changes to the journal, and returns its number of unsynced bytes. */
    size_t (*add)(void *context, const struct bytes *changes);
    int (*sync)(void *context, struct error *error);
    uint64_t unsynced_ns; /* the time of the oldest unsynced change, or 0 */
};

/* Ends the turn and empties *output. Returns 0 if responses may now be sent, or the error from
 * `sync`. Set `last` if the node is about to stop, so that everything is synced. */
[[nodiscard]]
int replica_end_turn(struct replica *replica, struct replica_turn *turn,
                     struct replica_output *output, uint64_t now_ns, bool last,
                     struct error *error);
/* Returns when the replica needs its next turn if there is no input. */
uint64_t replica_next_turn_ns(const struct replica *replica, const struct replica_turn *turn);

#endif

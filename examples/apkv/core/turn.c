/* Sends the messages of a turn, and decides when its changes are synced. */
#include "examples/apkv/core/turn.h"

#include "proxy/base/monotonic.h"

enum { UNSYNCED_BYTES_MAX = 16 << 20 };
#define UNSYNCED_NS_MAX NS_PER_S

int replica_end_turn(struct replica *replica, struct replica_turn *turn,
                     struct replica_output *output, uint64_t now_ns, bool last, struct error *error)
{
    replica_tick(replica, now_ns, output);
    for (size_t i = 0; i < output->message_count; i++)
        turn->send(turn->context, &output->messages[i]);
    size_t waiting = turn->add(turn->context, &output->changes);
    bool urgent = last || output->promised || waiting > UNSYNCED_BYTES_MAX;
    replica_output_clear(output);
    if (!turn->unsynced_ns)
        turn->unsynced_ns = now_ns;
    if (waiting && !urgent && now_ns - turn->unsynced_ns < UNSYNCED_NS_MAX)
        return 0;
    turn->unsynced_ns = 0; /* The journal may already have synced by itself. */
    return waiting ? turn->sync(turn->context, error) : 0;
}

uint64_t replica_next_turn_ns(const struct replica *replica, const struct replica_turn *turn)
{
    uint64_t due_ns = replica_next_due_ns(replica), sync_ns = turn->unsynced_ns + UNSYNCED_NS_MAX;
    return turn->unsynced_ns && sync_ns < due_ns ? sync_ns : due_ns;
}

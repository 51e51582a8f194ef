/* Defines the quorum for elections, commitment, reads and leases. It is a majority of the voters in
 * the latest membership. The node itself counts only if it is one of them (thesis 4.2.2). */
#include "examples/raftkv/core/raft_state.h"

unsigned raft_quorum(const struct raft *raft)
{
    unsigned half = raft->voter_count / 2u;
    if (raft_has_bug(raft, RAFT_BUG_HALF_QUORUM) && half > 0)
        return half;
    return half + 1;
}

/* Returns the highest value that a quorum has reached. `own` is the leader's value. */
uint64_t raft_quorum_value(const struct raft *raft, uint64_t own,
                           uint64_t (*value)(const struct raft_progress *progress))
{
    uint64_t sorted[RAFT_NODES_MAX] = {0};
    for (unsigned i = 0; i < raft->counted_count; i++) {
        uint8_t node = raft->counted[i];
        uint64_t next = node == raft->config.self ? own : value(&raft->progress[node]);
        unsigned place = i;
        for (; place > 0 && sorted[place - 1] < next; place--)
            sorted[place] = sorted[place - 1];
        sorted[place] = next;
    }
    return sorted[raft_quorum(raft) - 1];
}

/* Defines the quorum size for elections, commitment, reads and leases. */
#include "examples/raftkv/core/raft_state.h"

unsigned raft_quorum(const struct raft *raft)
{
    unsigned half = raft->config.node_count / 2u;
    if (raft_has_bug(raft, RAFT_BUG_HALF_QUORUM) && half > 0)
        return half;
    return half + 1;
}

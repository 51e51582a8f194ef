/* Implements lease reads (thesis 6.4.1). A leader serves reads without contacting its followers
 * for as long as the clocks show that no other leader can have been elected.
 *
 * The leader timestamps each AppendEntries. A follower that accepts one promises not to vote,
 * even for itself, for an election timeout T by its own clock. If no clock drifts by more than
 * d, this lasts at least T / (1 + d) of real time, in which the leader's clock advances by at
 * least T (1 - d) / (1 + d). The follower responds with the timestamp plus that amount, which is
 * the end of the lease by the leader's clock. While a quorum's leases are valid, every quorum
 * includes either a node that will not vote, or the leader, which steps down before it votes.
 *
 *   - Clock offsets are harmless, because readings of different clocks are never compared.
 *   - Delays and pauses are harmless, because a lease starts when the message is sent, and every
 *     read checks the clock.
 *   - Promises are not persisted, so a starting node assumes that it has just made one.
 *   - A node without lease reads, or of an older version, responds with 0 and grants no lease.
 *   - A leadership transfer overrides promises, so the leader first gives up its lease.
 *
 * Leases and promises use the wall clock, because Sever can make that clock drift. A production
 * server would use a monotonic clock. Check-quorum waits for the end of the lease, because the
 * correct monotonic clock would otherwise hide the effect of a slow wall clock. */
#include "examples/raftkv/core/raft_state.h"

#define PPB_ONE UINT64_C(1000000000)

/* A clock that is set back by an hour must not prolong promises and leases by an hour. */
void raft_lease_set_clock(struct raft *raft, uint64_t wall_ns)
{
    if (wall_ns < raft->promised_wall_ns)
        raft->promised_wall_ns = wall_ns;
    for (uint8_t i = 0; wall_ns < raft->wall_ns && i < raft->peer_count; i++)
        raft->progress[i].lease_end_wall_ns = 0;
    raft->wall_ns = wall_ns;
}

/* Promises not to vote, in response to a message with this timestamp. It returns the end of the
 * leader's lease, or 0 if it makes no promise. */
uint64_t raft_lease_promise(struct raft *raft, uint64_t stamp_ns)
{
    const struct raft_config *config = &raft->config;
    if (!config->lease_reads || stamp_ns == 0)
        return 0;
    raft->promised_wall_ns = raft->wall_ns;
    uint64_t timeout_us = config->election_timeout_ns / 1000; /* Nanoseconds would overflow. */
    uint64_t lease_us = timeout_us * (PPB_ONE - config->drift_ppb) / (PPB_ONE + config->drift_ppb);
    return stamp_ns + lease_us * 1000;
}

bool raft_lease_forbids_vote(const struct raft *raft)
{
    return raft->config.lease_reads &&
           raft->wall_ns - raft->promised_wall_ns < raft->config.election_timeout_ns;
}

static uint64_t lease_end_of(const struct raft_progress *progress)
{
    return progress->lease_end_wall_ns;
}

bool raft_lease_holds(const struct raft *raft)
{
    if (!raft->config.lease_reads || raft->role != RAFT_LEADER || raft->lease_revoked)
        return false;
    return raft->wall_ns < raft_quorum_value(raft, UINT64_MAX, lease_end_of);
}

/* Implements leadership transfer (thesis 3.10).
 *
 * The leader stops accepting proposals, waits until its whole log is committed and its successor
 * has it, and sends TimeoutNow. The successor campaigns at once, without pre-votes, and marks its
 * vote requests so that nodes which still hear the old leader do not ignore them (4.2.3). If the
 * leader still leads after an election timeout, it aborts the transfer and accepts proposals again.
 *
 * Marked requests also override the promises on which a lease rests. TimeoutNow can be delayed for
 * any length of time, so a leader that has sent it uses no lease for the rest of its term.
 *
 * A leader that has committed its own removal hands over likewise, and steps down (4.2.2). */
#include <string.h>

#include "examples/raftkv/core/raft_state.h"

/* Returns the named voter, or for "" the one with the longest log, if it is able to take over. */
static uint8_t choose_successor(const struct raft *raft, const char *name, uint64_t now_ns)
{
    uint8_t best = RAFT_NONE;
    for (uint8_t i = 0; i < raft->peer_count; i++) {
        const struct raft_progress *progress = &raft->progress[i];
        bool able =
            raft->peers[i].voter && progress->upgraded && raft_is_responsive(raft, i, now_ns);
        if (!able || (name[0] && strcmp(name, raft->peers[i].name) != 0))
            continue;
        if (best == RAFT_NONE || progress->match_index > raft->progress[best].match_index ||
            (progress->match_index == raft->progress[best].match_index &&
             progress->acked_ns > raft->progress[best].acked_ns))
            best = i;
    }
    return best;
}

enum raft_change_result raft_begin_transfer(struct raft *raft, const char *name, uint64_t now_ns)
{
    if (raft->successor != RAFT_NONE) {
        bool same = !name[0] || strcmp(name, raft->peers[raft->successor].name) == 0;
        return same ? RAFT_CHANGE_PENDING : RAFT_CHANGE_BUSY;
    }
    if (name[0] && strcmp(name, raft->peers[raft->config.self].name) == 0)
        return RAFT_CHANGE_DONE;
    raft->successor = choose_successor(raft, name, now_ns);
    if (raft->successor == RAFT_NONE) /* A new leader may not have heard its followers yet. */
        return raft->commit_index < raft->term_start_index ? RAFT_CHANGE_BUSY
                                                           : RAFT_CHANGE_NO_SUCCESSOR;
    raft->transfer_end_ns = now_ns + raft->config.election_timeout_ns;
    raft->handover_due_ns = now_ns;
    return RAFT_CHANGE_PENDING;
}

/* Returns whether the transfer needs more time. */
static bool hand_over(struct raft *raft, bool removed, uint64_t now_ns,
                      struct raft_actions *actions)
{
    if (raft->successor == RAFT_NONE || now_ns >= raft->transfer_end_ns)
        return false;
    if (now_ns < raft->handover_due_ns || raft->commit_index < raft->log.last ||
        raft->progress[raft->successor].match_index < raft->log.last)
        return true;
    raft->lease_revoked = true;
    raft->handover_due_ns = now_ns + raft->config.heartbeat_ns;
    raft_add_message(raft, actions, RAFT_MESSAGE_TIMEOUT_NOW, raft->successor)->in_order = true;
    return !removed; /* A removed leader will not hear of the election. */
}

void raft_advance_transfer(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    bool removed = raft->standing != RAFT_VOTER && raft_membership_is_committed(raft);
    if (removed)
        raft_begin_transfer(raft, "", now_ns);
    if (hand_over(raft, removed, now_ns, actions))
        return;
    raft->successor = RAFT_NONE;
    if (removed)
        raft_become_follower(raft, raft->term, RAFT_NONE, RAFT_CAUSE_REMOVED, now_ns, actions);
}

/* Implements linearizable reads with ReadIndex (thesis 6.4).
 *
 * A read is linearizable if the leader was still the leader after the read arrived, and the
 * state machine has applied everything that was committed at that time. So the leader (1) waits
 * until an entry of its own term is committed, because only then does it know the commit index,
 * (2) records the commit index, (3) starts a new heartbeat round, and (4) grants the index when
 * a quorum has responded to that round or a later one. Reads of one batch share a round. A
 * follower sends READ_INDEX to its leader, and applies entries up to the granted index itself. A
 * leader that holds a lease (raft_lease.c) skips steps 3 and 4.
 *
 * A request is valid only in its term. The leader refuses requests from older terms, and the
 * follower accepts responses only from its current leader in the current term. A delayed
 * response therefore cannot be mistaken for the response to a later request. */

#include "examples/raftkv/core/raft_state.h"

static void answer(struct raft *raft, const struct raft_pending_read *read, bool granted,
                   struct raft_actions *actions)
{
    if (read->from == raft->config.self) {
        raft_add_read(actions, read->request, granted, read->index);
        return;
    }
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_READ_INDEX_REPLY, read->from);
    reply->request = read->request;
    reply->success = granted;
    reply->index = read->index;
}

static bool knows_commit(const struct raft *raft)
{
    return raft->commit_index >= raft->term_start_index ||
           raft_has_bug(raft, RAFT_BUG_EARLY_READ_INDEX);
}

void raft_read_begin(struct raft *raft, uint8_t from, uint64_t request,
                     struct raft_actions *actions)
{
    struct raft_pending_read read = {.from = from, .request = request};
    bool is_leader = raft->role == RAFT_LEADER;
    bool leased = raft_lease_holds(raft) && knows_commit(raft);
    if (leased || (is_leader && raft_has_bug(raft, RAFT_BUG_LOCAL_READS))) {
        read.index = raft->commit_index;
        answer(raft, &read, true, actions);
    } else if (is_leader && raft->read_count < RAFT_READS_MAX) {
        raft->reads = raft_grow(raft->reads, &raft->read_capacity, raft->read_count + 1,
                                sizeof(*raft->reads));
        raft->reads[raft->read_count++] = read;
    } else if (from == raft->config.self && !is_leader && raft->leader != RAFT_NONE) {
        struct raft_message *message =
            raft_add_message(raft, actions, RAFT_MESSAGE_READ_INDEX, raft->leader);
        message->request = request;
    } else {
        answer(raft, &read, false, actions);
    }
}

void raft_receive_read_index(struct raft *raft, const struct raft_message *message,
                             struct raft_actions *actions)
{
    struct raft_pending_read read = {.from = message->from, .request = message->request};
    if (message->term == raft->term)
        raft_read_begin(raft, message->from, message->request, actions);
    else
        answer(raft, &read, false, actions);
}

void raft_receive_read_index_reply(const struct raft *raft, const struct raft_message *message,
                                   struct raft_actions *actions)
{
    if (message->term == raft->term && message->from == raft->leader)
        raft_add_read(actions, message->request, message->success, message->index);
}

/* Gives each new read the commit index, and the next heartbeat round to confirm it. */
void raft_reads_start_round(struct raft *raft)
{
    bool started = false;
    for (size_t i = raft->read_count; i > 0 && knows_commit(raft); i--) {
        struct raft_pending_read *read = &raft->reads[i - 1];
        if (read->round)
            break; /* All older reads have a round too. */
        if (!started)
            raft->round++;
        started = true;
        read->index = raft->commit_index;
        read->round = raft->round;
    }
}

static uint64_t acked_round_of(const struct raft_progress *progress)
{
    return progress->acked_round;
}

/* Grants the reads whose round a quorum has responded to. */
void raft_reads_advance(struct raft *raft, struct raft_actions *actions)
{
    if (raft->read_count == 0)
        return;
    uint64_t confirmed = raft_quorum_value(raft, raft->round, acked_round_of);
    size_t done = 0;
    for (; done < raft->read_count; done++) {
        const struct raft_pending_read *read = &raft->reads[done];
        if (read->round == 0 || read->round > confirmed)
            break;
        answer(raft, read, true, actions);
    }
    for (size_t i = done; i < raft->read_count && done > 0; i++)
        raft->reads[i - done] = raft->reads[i];
    raft->read_count -= done;
}

void raft_reads_refuse(struct raft *raft, struct raft_actions *actions)
{
    for (size_t i = 0; i < raft->read_count; i++)
        answer(raft, &raft->reads[i], false, actions);
    raft->read_count = 0;
}

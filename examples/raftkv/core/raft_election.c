/* Implements leader election.
 *
 *   follower -> pre-candidate -> candidate -> leader, and any role -> follower
 *
 * A follower becomes a pre-candidate when it has not heard from its leader for a randomized
 * election timeout, which is 1 to 2 times the configured one (paper 5.2). It asks whether it
 * would be elected, without changing any term (thesis 9.6). A voter agrees if the
 * pre-candidate's log is at least as up to date as its own (paper 5.4.1), and it has not heard
 * from a leader within the election timeout (thesis 4.2.3). An isolated node therefore cannot
 * disrupt a working cluster when it returns. With a quorum of pre-votes the node becomes a
 * candidate. It starts a new term and votes for itself, and both are durable before its requests
 * are sent.
 *
 * Requests are repeated at every heartbeat to the nodes that have not responded, so a lost
 * message costs a heartbeat and not an election. Votes are stored as one flag per node, so a
 * duplicate response counts once. A candidate asks only the voters in its latest membership, but
 * every node responds, because it may not know yet that it is a voter (thesis 4.1). */
#include <assert.h>

#include "examples/raftkv/core/raft_state.h"

/* Returns a repeatable random number that differs between nodes, by SplitMix64's finalizer. */
static uint64_t draw(struct raft *raft)
{
    uint64_t x = raft->config.seed + (raft->config.self + 1u) * UINT64_C(0xd1b54a32d192ed03) +
                 ++raft->timeout_draws * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
    return x ^ (x >> 31);
}

void raft_reset_election_timer(struct raft *raft, uint64_t now_ns)
{
    uint64_t timeout = raft->config.election_timeout_ns;
    raft->election_due_ns = now_ns + timeout + draw(raft) % timeout;
}

/* If the connection to the leader closes, its process has probably died. The follower then cuts
 * the random part of its timeout to a quarter. It still waits for a whole election timeout, because
 * the other voters would refuse it before that. The leader's next message undoes the change. */
void raft_suspect(struct raft *raft, uint8_t node)
{
    uint64_t timeout = raft->config.election_timeout_ns;
    uint64_t earliest_ns = raft->leader_heard_ns + timeout;
    if (raft->role == RAFT_LEADER && node < raft->peer_count)
        raft->peers[node].heard = false; /* A removal must not rely on this node. */
    if (raft->role == RAFT_FOLLOWER && raft->leader == node &&
        raft->election_due_ns > earliest_ns + timeout / 4)
        raft->election_due_ns = earliest_ns + draw(raft) % timeout / 4;
}

void raft_become_follower(struct raft *raft, uint64_t term, uint8_t leader, enum raft_cause cause,
                          uint64_t now_ns, struct raft_actions *actions)
{
    assert(term >= raft->term);
    enum raft_role before = raft->role;
    bool changed = term != raft->term || before != RAFT_FOLLOWER || leader != raft->leader;
    if (term > raft->term || raft_has_bug(raft, RAFT_BUG_VOTE_CLEARED)) {
        if (term != raft->term || raft->vote != RAFT_NONE) {
            raft->term = term;
            raft->vote = RAFT_NONE;
            raft_persist_hard_state(raft, actions);
        }
    }
    raft->role = RAFT_FOLLOWER;
    raft->leader = leader;
    raft->successor = RAFT_NONE;
    if (before == RAFT_LEADER)
        raft_reads_refuse(raft, actions);
    if (before != RAFT_FOLLOWER || leader != RAFT_NONE)
        raft_reset_election_timer(raft, now_ns);
    if (leader != RAFT_NONE)
        raft->leader_heard_ns = now_ns;
    if (changed)
        raft_add_transition(raft, actions, before, cause);
}

static unsigned count_votes(const struct raft *raft)
{
    unsigned votes = 0;
    for (uint8_t i = 0; i < raft->counted_count; i++)
        votes += raft->counted[i] == raft->config.self ? 1 : raft->peers[raft->counted[i]].votes;
    return votes;
}

/* Sends a request to each voter that has not responded in this campaign. */
void raft_request_votes(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    bool real = raft->role == RAFT_CANDIDATE;
    for (uint8_t i = 0; i < raft->counted_count; i++) {
        uint8_t to = raft->counted[i];
        if (to == raft->config.self || raft->peers[to].answered)
            continue;
        struct raft_message *message =
            raft_add_message(raft, actions, real ? RAFT_MESSAGE_VOTE : RAFT_MESSAGE_PRE_VOTE, to);
        message->transfer = raft->is_successor;
        message->term = real ? raft->term : raft->term + 1;
        message->index = raft->log.last;
        message->log_term = raft_log_term(&raft->log, raft->log.last);
    }
    raft->heartbeat_due_ns = now_ns + raft->config.heartbeat_ns;
}

static void start_campaign(struct raft *raft, enum raft_role role, enum raft_cause cause,
                           uint64_t now_ns, struct raft_actions *actions)
{
    enum raft_role before = raft->role;
    raft->role = role;
    raft->leader = RAFT_NONE;
    raft->is_successor = cause == RAFT_CAUSE_TRANSFER;
    for (uint8_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].votes = 0;
        raft->peers[i].answered = false;
    }
    if (role == RAFT_CANDIDATE) {
        raft->term++;
        raft->vote = raft->config.self;
        raft_persist_hard_state(raft, actions);
    }
    raft_reset_election_timer(raft, now_ns);
    if (before != role)
        raft_add_transition(raft, actions, before, cause);
    raft_request_votes(raft, now_ns, actions);
}

/* Advances as far as the votes allow. The only voter of a cluster becomes leader at once. */
static void count_and_advance(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    if (raft->role == RAFT_PRE_CANDIDATE && count_votes(raft) >= raft_quorum(raft))
        start_campaign(raft, RAFT_CANDIDATE, RAFT_CAUSE_WON, now_ns, actions);
    if (raft->role == RAFT_CANDIDATE && count_votes(raft) >= raft_quorum(raft)) {
        raft->role = RAFT_LEADER;
        raft->leader = raft->config.self;
        raft_add_transition(raft, actions, RAFT_CANDIDATE, RAFT_CAUSE_WON);
        raft_start_leading(raft, now_ns, actions);
    }
}

/* Handles an election timeout. A node that may not campaign only forgets its leader. */
void raft_campaign(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    assert(raft->role != RAFT_LEADER);
    if (!raft_may_campaign(raft)) {
        raft_become_follower(raft, raft->term, RAFT_NONE, RAFT_CAUSE_TIMEOUT, now_ns, actions);
        raft_reset_election_timer(raft, now_ns);
        return;
    }
    if (raft_lease_forbids_vote(raft)) {
        raft->election_due_ns = now_ns + raft->config.heartbeat_ns;
        return;
    }
    bool direct = raft_has_bug(raft, RAFT_BUG_NO_PRE_VOTE);
    start_campaign(raft, direct ? RAFT_CANDIDATE : RAFT_PRE_CANDIDATE, RAFT_CAUSE_TIMEOUT, now_ns,
                   actions);
    count_and_advance(raft, now_ns, actions);
}

void raft_campaign_as_successor(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    start_campaign(raft, RAFT_CANDIDATE, RAFT_CAUSE_TRANSFER, now_ns, actions);
    count_and_advance(raft, now_ns, actions);
}

/* The log with the later last term is more up to date, and then the longer one (paper 5.4.1). */
static bool is_up_to_date(const struct raft *raft, const struct raft_message *message)
{
    if (raft_has_bug(raft, RAFT_BUG_NO_UP_TO_DATE_CHECK))
        return true;
    uint64_t last_term = raft_log_term(&raft->log, raft->log.last);
    if (message->log_term != last_term)
        return message->log_term > last_term;
    return message->index >= raft->log.last;
}

bool raft_hears_leader(const struct raft *raft, uint64_t now_ns)
{
    if (raft->leader == RAFT_NONE)
        return false;
    return raft->leader == raft->config.self ||
           now_ns - raft->leader_heard_ns < raft->config.election_timeout_ns;
}

void raft_receive_pre_vote(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                           struct raft_actions *actions)
{
    bool granted = message->term > raft->term && !raft_hears_leader(raft, now_ns) &&
                   !raft_lease_forbids_vote(raft) && is_up_to_date(raft, message);
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_PRE_VOTE_REPLY, message->from);
    reply->success = granted;
    if (granted)
        reply->term = message->term;
}

void raft_receive_vote(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                       struct raft_actions *actions)
{
    if (raft_lease_forbids_vote(raft) && !message->transfer)
        return; /* Without a response, the candidate will ask again. */
    bool free_to_vote = raft->vote == RAFT_NONE || raft->vote == message->from;
    bool granted = message->term == raft->term && raft->role == RAFT_FOLLOWER && free_to_vote &&
                   is_up_to_date(raft, message);
    if (granted) {
        if (raft->vote != message->from) {
            raft->vote = message->from;
            if (!raft_has_bug(raft, RAFT_BUG_VOTE_NOT_PERSISTED))
                raft_persist_hard_state(raft, actions);
        }
        raft_reset_election_timer(raft, now_ns);
    }
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_VOTE_REPLY, message->from);
    reply->success = granted;
}

/* Handles the replies to both pre-votes and votes. */
void raft_receive_vote_reply(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                             struct raft_actions *actions)
{
    bool real = message->type == RAFT_MESSAGE_VOTE_REPLY;
    struct raft_peer *peer = &raft->peers[message->from];
    if (raft->role != (real ? RAFT_CANDIDATE : RAFT_PRE_CANDIDATE) || peer->replaced)
        return;
    uint64_t asked = real ? raft->term : raft->term + 1;
    bool current = message->term == asked || raft_has_bug(raft, RAFT_BUG_STALE_REPLY);
    if (!message->success) {
        peer->answered = peer->answered || message->term == raft->term;
        return;
    }
    if (!current)
        return;
    peer->answered = true;
    peer->votes = raft_has_bug(raft, RAFT_BUG_VOTE_COUNTED_TWICE) ? peer->votes + 1 : 1;
    count_and_advance(raft, now_ns, actions);
}

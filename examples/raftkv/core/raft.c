/* Implements the step function, which handles each event according to the node's role.
 *
 * A message's term is checked first (paper 5.1). A newer term makes the node a follower. A
 * message with an older term gets a response with the current one, so that its sender catches
 * up. Pre-votes are the exception, because they refer to a term that does not exist yet.
 * RAFT_EVENT_TICK runs the timers that are due and, on a leader, creates the AppendEntries
 * messages of the batch. Elections, replication and reads have their own files. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/core/raft_state.h"

int raft_create(struct raft **raft, const struct raft_config *config, uint64_t now_ns)
{
    if (config->node_count == 0 || config->node_count > RAFT_NODES_MAX ||
        config->self >= config->node_count || config->heartbeat_ns == 0 ||
        config->heartbeat_ns > config->election_timeout_ns / 2 ||
        config->drift_ppb > RAFT_DRIFT_PPB_MAX)
        return -EINVAL;
    size_t capacity = 0;
    struct raft *created = raft_grow(NULL, &capacity, 1, sizeof(*created));
    memset(created, 0, sizeof(*created));
    created->config = *config;
    created->vote = RAFT_NONE;
    created->leader = RAFT_NONE;
    created->promised_wall_ns = UINT64_MAX; /* becomes the time of its first step */
    raft_reset_election_timer(created, now_ns);
    *raft = created;
    return 0;
}

void raft_destroy(struct raft *raft)
{
    if (!raft)
        return;
    raft_log_free(&raft->log);
    free(raft->reads);
    free(raft);
}

void raft_load_hard_state(struct raft *raft, uint64_t term, uint8_t vote)
{
    if (raft_has_bug(raft, RAFT_BUG_TERM_NOT_PERSISTED))
        return;
    raft->term = term;
    raft->vote = vote < raft->config.node_count ? vote : RAFT_NONE;
}

int raft_load_entry(struct raft *raft, uint64_t index, const struct raft_entry *entry)
{
    if (index == 0 || index > raft->log.count + 1 ||
        entry->term < raft_log_term(&raft->log, index - 1))
        return -EINVAL;
    raft_log_truncate(&raft->log, index);
    raft_log_append(&raft->log, entry);
    if (entry->term > raft->term) {
        raft->term = entry->term;
        raft->vote = RAFT_NONE;
    }
    return 0;
}

uint64_t raft_commit_index(const struct raft *raft)
{
    return raft->commit_index;
}

uint64_t raft_last_index(const struct raft *raft)
{
    return raft->log.count;
}

const struct raft_entry *raft_get_entry(const struct raft *raft, uint64_t index)
{
    return index >= 1 && index <= raft->log.count ? &raft->log.entries[index - 1] : NULL;
}

const char *raft_role_name(enum raft_role role)
{
    switch (role) {
    case RAFT_LEADER:
        return "leader";
    case RAFT_FOLLOWER:
        return "follower";
    case RAFT_PRE_CANDIDATE:
    case RAFT_CANDIDATE:
        return "candidate";
    }
    return "unknown";
}

/* A candidate asks everybody every heartbeat, so silence tells; a follower that misses its leader
 * has heard nobody else and can't tell before it has asked. */
static uint8_t count_reachable(const struct raft *raft, uint64_t now_ns)
{
    uint8_t count = 1;
    uint64_t timeout = raft->config.election_timeout_ns;
    uint64_t memory = raft->leader != RAFT_NONE ? 2 * timeout : timeout;
    for (uint8_t i = 0; i < raft->config.node_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (i == raft->config.self)
            continue;
        if (raft->role == RAFT_LEADER)
            count = (uint8_t)(count + (now_ns < peer->acked_ns + timeout));
        else
            count = (uint8_t)(count + (peer->heard && now_ns < peer->heard_ns + memory));
    }
    return count;
}

struct raft_status raft_get_status(const struct raft *raft, uint64_t now_ns)
{
    struct raft_status status = {
        .role = raft->role,
        .term = raft->term,
        .vote = raft->vote,
        .leader = raft->leader,
        .commit_index = raft->commit_index,
        .last_index = raft->log.count,
        .last_term = raft_log_term(&raft->log, raft->log.count),
    };
    bool follows = raft->role == RAFT_FOLLOWER && raft->leader != RAFT_NONE;
    if (follows && now_ns - raft->leader_heard_ns < raft->config.election_timeout_ns) {
        status.quorum = true;
        return status;
    }
    if (follows)
        status.leader = RAFT_NONE;
    status.reachable = count_reachable(raft, now_ns);
    status.lease = raft_lease_holds(raft);
    status.quorum = status.lease || status.reachable >= raft_quorum(raft);
    return status;
}

static void propose(struct raft *raft, const struct raft_event *event, struct raft_actions *actions)
{
    struct raft_proposal proposal = {.request = event->request};
    if (raft->role == RAFT_LEADER && raft_log_is_full(&raft->log)) {
        proposal.result = RAFT_PROPOSAL_FULL;
    } else if (raft->role == RAFT_LEADER) {
        raft_append_command(raft, event->payload, actions);
        proposal.result = RAFT_PROPOSAL_APPENDED;
        proposal.index = raft->log.count;
        proposal.term = raft->term;
    } else if (raft->leader != RAFT_NONE) {
        proposal.result = RAFT_PROPOSAL_FORWARDED;
        struct raft_message *message =
            raft_add_message(raft, actions, RAFT_MESSAGE_PROPOSE, raft->leader);
        size_t capacity = 0;
        message->request = event->request;
        message->in_order = true;
        message->entries = raft_grow(NULL, &capacity, 1, sizeof(*message->entries));
        message->entry_count = 1;
        message->entries[0] = (struct raft_entry){.type = RAFT_ENTRY_COMMAND,
                                                  .payload = raft_payload_hold(event->payload)};
    } else {
        proposal.result = RAFT_PROPOSAL_NO_LEADER;
    }
    raft_add_proposal(actions, &proposal);
}

static void receive_propose(struct raft *raft, const struct raft_message *message,
                            struct raft_actions *actions)
{
    if (message->entry_count != 1 || message->entries[0].type != RAFT_ENTRY_COMMAND)
        return;
    bool accepted = raft->role == RAFT_LEADER && !raft_log_is_full(&raft->log);
    if (accepted)
        raft_append_command(raft, message->entries[0].payload, actions);
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_PROPOSE_REPLY, message->from);
    reply->request = message->request;
    reply->success = accepted;
    reply->index = accepted ? raft->log.count : 0;
    reply->log_term = accepted ? raft->term : 0;
}

static void receive_propose_reply(const struct raft_message *message, struct raft_actions *actions)
{
    struct raft_proposal proposal = {
        .request = message->request,
        .result = message->success ? RAFT_PROPOSAL_APPENDED : RAFT_PROPOSAL_NO_LEADER,
        .index = message->index,
        .term = message->log_term,
    };
    raft_add_proposal(actions, &proposal);
}

/* Paper 5.1. False: the message is to be ignored. */
static bool settle_term(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                        struct raft_actions *actions)
{
    if (message->term <= raft->term)
        return true;
    bool future_term = message->type == RAFT_MESSAGE_PRE_VOTE ||
                       (message->type == RAFT_MESSAGE_PRE_VOTE_REPLY && message->success);
    if (future_term)
        return true;
    if (raft->role == RAFT_LEADER && raft_has_bug(raft, RAFT_BUG_NO_STEP_DOWN))
        return false;
    uint8_t leader = message->type == RAFT_MESSAGE_APPEND ? message->from : RAFT_NONE;
    raft_become_follower(raft, message->term, leader, RAFT_CAUSE_HIGHER_TERM, now_ns, actions);
    return true;
}

static void receive(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                    struct raft_actions *actions)
{
    if (message->from >= raft->config.node_count || message->from == raft->config.self ||
        message->to != raft->config.self)
        return;
    raft->peers[message->from].heard = true;
    raft->peers[message->from].heard_ns = now_ns;
    if (!settle_term(raft, message, now_ns, actions))
        return;
    switch (message->type) {
    case RAFT_MESSAGE_PRE_VOTE:
        raft_receive_pre_vote(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_VOTE:
        raft_receive_vote(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_PRE_VOTE_REPLY:
    case RAFT_MESSAGE_VOTE_REPLY:
        raft_receive_vote_reply(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_APPEND:
        if (message->term == raft->term)
            raft_become_follower(raft, message->term, message->from, RAFT_CAUSE_LEADER_FOUND,
                                 now_ns, actions);
        raft_receive_append(raft, message, actions);
        break;
    case RAFT_MESSAGE_APPEND_REPLY:
        raft_receive_append_reply(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_READ_INDEX:
        raft_receive_read_index(raft, message, actions);
        break;
    case RAFT_MESSAGE_READ_INDEX_REPLY:
        raft_receive_read_index_reply(raft, message, actions);
        break;
    case RAFT_MESSAGE_PROPOSE:
        receive_propose(raft, message, actions);
        break;
    case RAFT_MESSAGE_PROPOSE_REPLY:
        receive_propose_reply(message, actions);
        break;
    case RAFT_MESSAGE_TYPE_COUNT:
        break;
    }
}

/* A sign of life keeps a leader and its followers together, as a heartbeat and its answer do, and
 * says nothing else. */
static void note_alive(struct raft *raft, uint8_t node, uint64_t now_ns)
{
    if (node >= raft->config.node_count || node == raft->config.self)
        return;
    raft->peers[node].heard = true;
    raft->peers[node].heard_ns = now_ns;
    if (raft->role == RAFT_LEADER) {
        raft->peers[node].acked_ns = now_ns;
    } else if (raft->role == RAFT_FOLLOWER && raft->leader == node) {
        raft->leader_heard_ns = now_ns;
        raft_reset_election_timer(raft, now_ns);
    }
}

static bool checks_quorum(const struct raft *raft)
{
    return !raft_has_bug(raft, RAFT_BUG_NO_CHECK_QUORUM) && !raft_lease_holds(raft);
}

static void tick_leader(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    bool lost = now_ns >= raft_quorum_due_ns(raft);
    if (lost && checks_quorum(raft))
        raft_become_follower(raft, raft->term, RAFT_NONE, RAFT_CAUSE_NO_QUORUM, now_ns, actions);
    else
        raft_replicate(raft, now_ns, actions);
}

static void tick(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    if (raft->role != RAFT_LEADER && now_ns >= raft->election_due_ns)
        raft_campaign(raft, now_ns, actions);
    else if (raft->role == RAFT_PRE_CANDIDATE || raft->role == RAFT_CANDIDATE)
        if (now_ns >= raft->heartbeat_due_ns)
            raft_repeat_requests(raft, now_ns, actions);
    if (raft->role == RAFT_LEADER)
        tick_leader(raft, now_ns, actions);
}

void raft_step(struct raft *raft, const struct raft_event *event, uint64_t now_ns,
               struct raft_actions *actions)
{
    if (raft->config.lease_reads)
        raft_lease_set_clock(raft, event->wall_ns);
    switch (event->type) {
    case RAFT_EVENT_TICK:
        tick(raft, now_ns, actions);
        break;
    case RAFT_EVENT_RECEIVE:
        receive(raft, event->message, now_ns, actions);
        break;
    case RAFT_EVENT_PROPOSE:
        propose(raft, event, actions);
        break;
    case RAFT_EVENT_READ:
        raft_read_begin(raft, raft->config.self, event->request, actions);
        break;
    case RAFT_EVENT_ALIVE:
        note_alive(raft, event->node, now_ns);
        break;
    }
    assert(raft->commit_index <= raft->log.count);
}

uint64_t raft_next_due_ns(const struct raft *raft)
{
    uint64_t due = raft->election_due_ns;
    if (raft->role == RAFT_LEADER)
        due = checks_quorum(raft) ? raft_quorum_due_ns(raft) : UINT64_MAX;
    if (raft->role != RAFT_FOLLOWER && raft->heartbeat_due_ns < due)
        due = raft->heartbeat_due_ns;
    return due;
}

/* Implements the step function, which handles each event according to the node's role.
 *
 * A message's term is checked first (paper 5.1). A newer term makes the node a follower. A
 * message with an older term gets a response with the current one, so that its sender catches
 * up. Pre-votes are the exception, because they refer to a term that does not exist yet.
 * RAFT_EVENT_TICK runs the timers that are due and, on a leader, creates the AppendEntries
 * messages of the batch. Each feature of Raft has a file of its own. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/core/raft_state.h"

static bool is_valid(const struct raft_config *config)
{
    if (config->node_count == 0 || config->node_count > RAFT_NODES_MAX ||
        config->self >= config->node_count + config->upgraded)
        return false;
    for (uint8_t i = 0; config->upgraded && (i < config->node_count || i == config->self); i++) {
        const char *name = config->names[i];
        if (!name || !name[0] || strlen(name) > RAFT_NAME_MAX ||
            (i > 0 && i < config->node_count && strcmp(config->names[i - 1], name) >= 0))
            return false;
    }
    return config->heartbeat_ns > 0 && config->heartbeat_ns <= config->election_timeout_ns / 2 &&
           config->drift_ppb <= RAFT_DRIFT_PPB_MAX && config->chunk_bytes <= RAFT_PAYLOAD_MAX;
}

int raft_create(struct raft **raft, const struct raft_config *config, uint64_t now_ns)
{
    if (!is_valid(config))
        return -EINVAL;
    struct raft *created = raft_allocate(NULL, sizeof(*created));
    memset(created, 0, sizeof(*created));
    created->config = *config;
    created->vote = RAFT_NONE;
    created->leader = RAFT_NONE;
    created->promised_wall_ns = UINT64_MAX; /* The first step lowers this to its own time. */
    created->successor = RAFT_NONE;
    created->peer_count = (uint8_t)(config->node_count + (config->self == config->node_count));
    for (uint8_t i = 0; i < created->peer_count && config->names[i]; i++)
        strncat(created->peers[i].name, config->names[i], RAFT_NAME_MAX);
    raft_adopt_membership(created, NULL);
    raft_reset_election_timer(created, now_ns);
    *raft = created;
    return 0;
}

void raft_destroy(struct raft *raft)
{
    if (!raft)
        return;
    raft_log_free(&raft->log);
    raft_payload_release(raft->snapshot.membership);
    free(raft->reads);
    free(raft);
}

void raft_load_incarnation(struct raft *raft, uint64_t incarnation)
{
    struct raft_payload *latest = raft_encode_membership_at(raft, raft->log.last);
    raft->incarnation = incarnation;
    raft_adopt_membership(raft, latest);
    raft_payload_release(latest);
}

void raft_load_hard_state(struct raft *raft, uint64_t term, uint8_t vote)
{
    if (raft_has_bug(raft, RAFT_BUG_TERM_NOT_PERSISTED))
        return;
    raft->term = term;
    raft->vote = vote < raft->config.node_count || vote == RAFT_SOMEBODY ? vote : RAFT_NONE;
}

int raft_load_entry(struct raft *raft, uint64_t index, const struct raft_entry *entry)
{
    if (index > 0 && index <= raft->snapshot.index) {
        raft_drop_entries(raft, raft->snapshot.index + 1);
        return 0;
    }
    if (index == 0 || index > raft->log.last + 1 ||
        entry->term < raft_log_term(&raft->log, index - 1) || !raft_entry_is_valid(entry, index))
        return -EINVAL;
    raft_drop_entries(raft, index);
    raft_append_entry(raft, entry);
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

uint64_t raft_first_index(const struct raft *raft)
{
    return raft->log.base + 1;
}

uint64_t raft_last_index(const struct raft *raft)
{
    return raft->log.last;
}

const struct raft_entry *raft_get_entry(const struct raft *raft, uint64_t index)
{
    bool held = index > raft->log.base && index <= raft->log.last;
    return held ? raft_log_entry(&raft->log, index) : NULL;
}

uint64_t raft_term_at(const struct raft *raft, uint64_t index)
{
    bool known = index >= raft->log.base && index <= raft->log.last;
    return known ? raft_log_term(&raft->log, index) : 0;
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

/* Counts the voters that this node has heard recently. A follower that has just lost its leader has
 * had no reason to hear the others, so it remembers them for longer, until it has asked them. */
static uint8_t count_reachable(const struct raft *raft, uint64_t now_ns)
{
    uint8_t count = 0;
    uint64_t timeout = raft->config.election_timeout_ns;
    uint64_t memory = raft->leader != RAFT_NONE ? 2 * timeout : timeout;
    for (uint8_t i = 0; i < raft->counted_count; i++) {
        uint8_t node = raft->counted[i];
        const struct raft_peer *peer = &raft->peers[node];
        if (node == raft->config.self)
            count = (uint8_t)(count + (raft->standing != RAFT_OUTSIDER));
        else if (raft->role == RAFT_LEADER)
            count = (uint8_t)(count + raft_is_responsive(raft, node, now_ns));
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
        .standing = raft->standing,
        .transferring = raft->successor != RAFT_NONE,
        .vote = raft_stored_vote(raft),
        .leader = raft->leader,
        .commit_index = raft->commit_index,
        .last_index = raft->log.last,
        .last_term = raft_log_term(&raft->log, raft->log.last),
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

/* A leader that is handing over must let its successor catch up. */
static bool takes_proposals(const struct raft *raft)
{
    return raft->role == RAFT_LEADER && raft->successor == RAFT_NONE;
}

static void propose(struct raft *raft, const struct raft_event *event, struct raft_actions *actions)
{
    struct raft_proposal proposal = {.request = event->request};
    if (raft->role == RAFT_LEADER && raft_log_is_full(&raft->log)) {
        proposal.result = RAFT_PROPOSAL_FULL;
    } else if (takes_proposals(raft)) {
        raft_append_own(raft, RAFT_ENTRY_COMMAND, event->payload, actions);
        proposal.result = RAFT_PROPOSAL_APPENDED;
        proposal.index = raft->log.last;
        proposal.term = raft->term;
    } else if (raft->role != RAFT_LEADER && raft->leader != RAFT_NONE) {
        proposal.result = RAFT_PROPOSAL_FORWARDED;
        struct raft_message *message =
            raft_add_message(raft, actions, RAFT_MESSAGE_PROPOSE, raft->leader);
        message->request = event->request;
        message->in_order = true;
        raft_attach_payload(message, raft_payload_hold(event->payload));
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
    bool accepted = takes_proposals(raft) && !raft_log_is_full(&raft->log);
    if (accepted)
        raft_append_own(raft, RAFT_ENTRY_COMMAND, message->entries[0].payload, actions);
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_PROPOSE_REPLY, message->from);
    reply->request = message->request;
    reply->success = accepted;
    reply->index = accepted ? raft->log.last : 0;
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

static bool is_from_leader(const struct raft_message *message)
{
    return message->type == RAFT_MESSAGE_APPEND || message->type == RAFT_MESSAGE_SNAPSHOT;
}

/* Returns whether to ignore a non-member's message, whose term could depose a working leader
 * (thesis 4.2.3). Messages from a leader or its successor are always accepted, because this node's
 * membership may be out of date. */
static bool is_disruptive(const struct raft *raft, const struct raft_message *message,
                          uint64_t now_ns)
{
    bool from_successor = message->type == RAFT_MESSAGE_VOTE && message->transfer;
    return !raft->peers[message->from].member && raft_hears_leader(raft, now_ns) &&
           !is_from_leader(message) && !from_successor;
}

/* Adopts a newer term (paper 5.1). It returns false if the message must be ignored. */
static bool settle_term(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                        struct raft_actions *actions)
{
    if (message->term <= raft->term)
        return true;
    bool future_term = message->type == RAFT_MESSAGE_PRE_VOTE ||
                       (message->type == RAFT_MESSAGE_PRE_VOTE_REPLY && message->success);
    if (future_term)
        return true;
    if (is_disruptive(raft, message, now_ns))
        return false;
    if (raft->role == RAFT_LEADER && raft_has_bug(raft, RAFT_BUG_NO_STEP_DOWN))
        return false;
    uint8_t leader = is_from_leader(message) ? message->from : RAFT_NONE;
    raft_become_follower(raft, message->term, leader, RAFT_CAUSE_HIGHER_TERM, now_ns, actions);
    return true;
}

static void dispatch(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                     struct raft_actions *actions)
{
    switch (message->type) {
    case RAFT_MESSAGE_PRE_VOTE:
        raft_receive_pre_vote(raft, message, now_ns, actions);
        raft_inform_outsider(raft, message->from, now_ns);
        break;
    case RAFT_MESSAGE_VOTE:
        raft_receive_vote(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_PRE_VOTE_REPLY:
    case RAFT_MESSAGE_VOTE_REPLY:
        raft_receive_vote_reply(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_APPEND:
        raft_receive_append(raft, message, actions);
        break;
    case RAFT_MESSAGE_APPEND_REPLY:
        raft_receive_append_reply(raft, message, now_ns);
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
    case RAFT_MESSAGE_SNAPSHOT:
        raft_receive_snapshot(raft, message, actions);
        break;
    case RAFT_MESSAGE_SNAPSHOT_REPLY:
        raft_receive_snapshot_reply(raft, message, now_ns);
        break;
    case RAFT_MESSAGE_CHANGE:
        raft_receive_change(raft, message, now_ns, actions);
        break;
    case RAFT_MESSAGE_CHANGE_REPLY:
        if (message->code < RAFT_CHANGE_RESULT_COUNT)
            raft_add_change(actions, message->request, (enum raft_change_result)message->code);
        break;
    case RAFT_MESSAGE_TIMEOUT_NOW:
        if (message->term == raft->term && raft->role != RAFT_LEADER &&
            raft->standing == RAFT_VOTER)
            raft_campaign_as_successor(raft, now_ns, actions);
        break;
    case RAFT_MESSAGE_TYPE_COUNT:
        break;
    }
}

/* The sender need not be a member, because this node's membership may be outdated (thesis 4.1). */
static void receive(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                    struct raft_actions *actions)
{
    if (message->from >= raft->peer_count || message->from == raft->config.self ||
        message->to != raft->config.self)
        return;
    struct raft_peer *peer = &raft->peers[message->from];
    peer->replaced = peer->voter && message->incarnation != peer->incarnation;
    peer->heard = !peer->replaced;
    peer->heard_ns = now_ns;
    if (!settle_term(raft, message, now_ns, actions))
        return;
    if (is_from_leader(message) && message->term == raft->term)
        raft_become_follower(raft, message->term, message->from, RAFT_CAUSE_LEADER_FOUND, now_ns,
                             actions);
    dispatch(raft, message, now_ns, actions);
    if (message->type == RAFT_MESSAGE_PROPOSE || message->type == RAFT_MESSAGE_READ_INDEX)
        raft->progress[message->from].awaited_commit = raft->log.last;
}

/* A sign of life resets the same timers as a heartbeat or its reply, and has no other effect. */
static void note_alive(struct raft *raft, uint8_t node, uint64_t now_ns)
{
    if (node >= raft->peer_count || node == raft->config.self)
        return;
    raft->peers[node].heard = !raft->peers[node].replaced;
    raft->peers[node].heard_ns = now_ns;
    if (raft->role == RAFT_LEADER && !raft->peers[node].replaced) {
        raft->progress[node].acked_ns = now_ns;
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
    if (lost && checks_quorum(raft)) {
        raft_become_follower(raft, raft->term, RAFT_NONE, RAFT_CAUSE_NO_QUORUM, now_ns, actions);
        return;
    }
    raft_replicate(raft, now_ns, actions);
    raft_advance_transfer(raft, now_ns, actions);
}

static void tick(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    if (raft->role != RAFT_LEADER && now_ns >= raft->election_due_ns)
        raft_campaign(raft, now_ns, actions);
    else if (raft->role == RAFT_PRE_CANDIDATE || raft->role == RAFT_CANDIDATE)
        if (now_ns >= raft->heartbeat_due_ns)
            raft_request_votes(raft, now_ns, actions);
    if (raft->role == RAFT_LEADER)
        tick_leader(raft, now_ns, actions);
    raft_log_release_some(&raft->log);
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
    case RAFT_EVENT_DISCONNECTED:
        raft_suspect(raft, event->node);
        break;
    case RAFT_EVENT_CHANGE:
        raft_request_change(raft, event, now_ns, actions);
        break;
    case RAFT_EVENT_SNAPSHOT_RECEIVED:
        raft_install_snapshot(raft, event->snapshot, actions);
        break;
    }
    assert(raft->commit_index <= raft->log.last);
}

uint64_t raft_next_due_ns(const struct raft *raft)
{
    uint64_t due = raft->election_due_ns;
    if (raft->role == RAFT_LEADER)
        due = checks_quorum(raft) ? raft_quorum_due_ns(raft) : UINT64_MAX;
    if (raft->role != RAFT_FOLLOWER && raft->heartbeat_due_ns < due)
        due = raft->heartbeat_due_ns;
    if (raft->role == RAFT_LEADER && raft->commit_due_ns && raft->commit_due_ns < due)
        due = raft->commit_due_ns;
    return due;
}

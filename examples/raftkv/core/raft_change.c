/* Implements membership changes, one server at a time (thesis, chapter 4).
 *
 * If two memberships differ by one voter, any majority of one overlaps any majority of the other,
 * so they cannot elect two leaders. The leader therefore changes the membership with a single
 * entry, and may_change ensures that no two memberships in use differ by more than that.
 *
 * A new node begins as a learner, which receives entries but is not counted (4.2.1). It catches up
 * in rounds, each of which ends when it has the entries that the leader had at the round's start.
 * After a round that took less than an election timeout, the leader promotes it. The thesis gives
 * up after ten rounds. Here a learner stays until it catches up or is removed.
 *
 * A request describes a goal, so it is safe to repeat. A follower forwards it together with the
 * index of its own membership, so that a delayed copy cannot undo a later change. */
#include <string.h>

#include "examples/raftkv/core/raft_state.h"

/* Returns whether the leader may begin a membership change. The previous change must be committed.
 * So must an entry of this term, because an earlier leader may have left a competing change on
 * another node. That node could otherwise still be elected, by a majority that does not overlap
 * ours (Ongaro's correction on raft-dev, July 2015). */
static bool may_change(const struct raft *raft)
{
    if (!raft_membership_is_committed(raft) && !raft_has_bug(raft, RAFT_BUG_TWO_CHANGES_AT_ONCE))
        return false;
    if (raft->commit_index < raft->term_start_index &&
        !raft_has_bug(raft, RAFT_BUG_CONFIG_TOO_EARLY))
        return false;
    return raft->standing == RAFT_VOTER && raft->successor == RAFT_NONE;
}

static void append_membership(struct raft *raft, struct raft_membership *next,
                              struct raft_actions *actions)
{
    next->index = raft->log.last + 1;
    struct raft_payload *payload = raft_encode_membership(next);
    raft_append_own(raft, RAFT_ENTRY_MEMBERSHIP, payload, actions);
    raft_payload_release(payload);
}

/* Returns the member with that name, or NULL. `place` is where it is or would be. */
static struct raft_member *find_member(struct raft_membership *membership, const char *name,
                                       size_t *place)
{
    for (*place = 0; *place < membership->count; ++*place) {
        int order = strcmp(membership->members[*place].name, name);
        if (order >= 0)
            return order == 0 ? &membership->members[*place] : NULL;
    }
    return NULL;
}

/* Returns whether a node has recently responded to this leader as the incarnation that it knows. */
static bool is_present(const struct raft *raft, uint8_t node, uint64_t now_ns)
{
    return node == raft->config.self ||
           (raft->progress[node].upgraded && raft_is_responsive(raft, node, now_ns));
}

/* A voter that has lost its disk and returned as another incarnation becomes a learner again. A
 * silent voter may be such a node, so the request is not done until it responds. */
static enum raft_change_result add_member(struct raft *raft, const struct raft_change *change,
                                          bool allowed, uint64_t now_ns,
                                          struct raft_actions *actions)
{
    struct raft_membership next = raft->membership;
    size_t place;
    const struct raft_member *old = find_member(&next, change->name, &place);
    bool same_address = old && (!old->address[0] || strcmp(old->address, change->address) == 0);
    if (old && old->voter && !raft->peers[old->node].replaced) {
        if (!same_address)
            return RAFT_CHANGE_OTHER_ADDRESS;
        bool done = raft_membership_is_committed(raft) && is_present(raft, old->node, now_ns);
        return done ? RAFT_CHANGE_DONE : RAFT_CHANGE_PENDING;
    }
    if (same_address && !old->voter)
        return RAFT_CHANGE_PENDING;
    if (!old && next.count == RAFT_NODES_MAX)
        return RAFT_CHANGE_FULL;
    if (!allowed)
        return RAFT_CHANGE_BUSY;
    struct raft_member *member = &next.members[place];
    if (!old)
        memmove(member + 1, member, (next.count++ - place) * sizeof(*member));
    *member = (struct raft_member){.voter = false};
    memcpy(member->name, change->name, sizeof(member->name));
    memcpy(member->address, change->address, sizeof(member->address));
    append_membership(raft, &next, actions);
    raft_reset_progress(raft, raft->membership.members[place].node, now_ns);
    return RAFT_CHANGE_PENDING;
}

/* A removed node receives entries for a little longer, so that it learns of its removal. */
static void begin_farewell(struct raft *raft, uint8_t node, uint64_t now_ns)
{
    raft->progress[node].farewell_ns = now_ns + 2 * raft->config.election_timeout_ns;
}

/* A node that missed its own removal keeps requesting pre-votes, so the leader sends it entries
 * again. */
void raft_inform_outsider(struct raft *raft, uint8_t node, uint64_t now_ns)
{
    if (raft->role == RAFT_LEADER && !raft_is_follower(raft, node, now_ns)) {
        raft_reset_progress(raft, node, now_ns);
        begin_farewell(raft, node, now_ns);
    }
}

/* A removal applies as soon as it is appended, and only the remaining voters can commit or undo it.
 * Returns RAFT_CHANGE_PENDING if a majority of them is known to run. Raft's safety does not depend
 * on this check. It is off with planted bugs, because it would hide some of their failures. */
static enum raft_change_result check_remaining_voters(const struct raft *raft, uint8_t removed,
                                                      uint64_t now_ns)
{
    unsigned majority = (raft->voter_count - 1u) / 2 + 1, running = 0, undecided = 0;
    for (uint8_t i = 0; i < raft->peer_count; i++) {
        if (!raft->peers[i].voter || i == removed)
            continue;
        if (i == raft->config.self || (is_present(raft, i, now_ns) && raft->peers[i].heard))
            running++;
        else /* It has until its timeout to respond to a new leader, or to reconnect. */
            undecided += raft_is_responsive(raft, i, now_ns);
    }
    if (running >= majority || raft->config.bugs)
        return RAFT_CHANGE_PENDING;
    return running + undecided >= majority ? RAFT_CHANGE_BUSY : RAFT_CHANGE_NO_MAJORITY;
}

/* `absent` is a founder that need not be upgraded, or RAFT_NONE. */
static bool are_founders_upgraded(const struct raft *raft, uint8_t absent)
{
    for (uint8_t i = 0; i < raft->config.node_count; i++)
        if (i != raft->config.self && !raft->progress[i].upgraded && i != absent)
            return false;
    return raft->config.upgraded;
}

/* A leader that removes itself keeps leading until that is committed. See raft_transfer.c.
 *
 * The first membership entry may already lack a founder, since that is a change of one voter like
 * any other. If the founder returns with a version that cannot read the entry, its log stays too
 * old to win an election. */
static enum raft_change_result remove_member(struct raft *raft, const char *name, bool current,
                                             uint64_t now_ns, struct raft_actions *actions)
{
    struct raft_membership next = raft->membership;
    size_t place;
    struct raft_member *member = find_member(&next, name, &place);
    if (!member && !current) /* The requester needs all memberships to recognize the name. */
        return RAFT_CHANGE_PENDING;
    if (!member)
        return raft_membership_is_committed(raft) ? RAFT_CHANGE_DONE : RAFT_CHANGE_PENDING;
    uint8_t absent = raft_is_responsive(raft, member->node, now_ns) ? RAFT_NONE : member->node;
    if (!raft_is_upgraded(raft) && (next.index || !are_founders_upgraded(raft, absent)))
        return RAFT_CHANGE_NOT_UPGRADED;
    if (member->voter && raft->voter_count == 1)
        return RAFT_CHANGE_LAST_VOTER;
    if (!current || !may_change(raft))
        return RAFT_CHANGE_BUSY;
    enum raft_change_result result = check_remaining_voters(raft, member->node, now_ns);
    if (member->voter && result != RAFT_CHANGE_PENDING)
        return result;
    begin_farewell(raft, member->node, now_ns);
    memmove(member, member + 1, (--next.count - place) * sizeof(*member));
    append_membership(raft, &next, actions);
    return RAFT_CHANGE_PENDING;
}

/* `current` says that the requester knew the latest membership. */
static enum raft_change_result decide(struct raft *raft, const struct raft_change *change,
                                      bool current, uint64_t now_ns, struct raft_actions *actions)
{
    if (change->kind == RAFT_TRANSFER)
        return raft_begin_transfer(raft, change->name, now_ns);
    if (change->kind == RAFT_REMOVE)
        return remove_member(raft, change->name, current, now_ns, actions);
    if (!raft_is_upgraded(raft))
        return RAFT_CHANGE_NOT_UPGRADED;
    return add_member(raft, change, current && may_change(raft), now_ns, actions);
}

void raft_request_change(struct raft *raft, const struct raft_event *event, uint64_t now_ns,
                         struct raft_actions *actions)
{
    const struct raft_change *change = event->change;
    const struct raft_peer *self = &raft->peers[raft->config.self];
    enum raft_change_result result = RAFT_CHANGE_BUSY;
    if (raft->role == RAFT_LEADER) {
        result = decide(raft, change, true, now_ns, actions);
    } else if (raft->membership.index == 0 &&
               !(change->kind == RAFT_REMOVE && raft->leader_removes_founders)) {
        result = RAFT_CHANGE_NOT_UPGRADED;
    } else if (change->kind == RAFT_REMOVE && strcmp(change->name, self->name) == 0 &&
               !self->member && raft_membership_is_committed(raft)) {
        result = RAFT_CHANGE_DONE; /* A removed node has no leader that it could ask. */
    } else if (raft->leader != RAFT_NONE) {
        struct raft_message *message =
            raft_add_message(raft, actions, RAFT_MESSAGE_CHANGE, raft->leader);
        message->request = event->request;
        message->index = raft->membership.index;
        message->code = change->kind;
        raft_attach_payload(message, raft_encode_change(change));
        result = RAFT_CHANGE_FORWARDED;
    }
    raft_add_change(actions, event->request, result);
}

void raft_receive_change(struct raft *raft, const struct raft_message *message, uint64_t now_ns,
                         struct raft_actions *actions)
{
    struct raft_change change = {0};
    enum raft_change_result result = RAFT_CHANGE_BUSY;
    if (!raft_decode_change(message, &change))
        return;
    if (raft->role == RAFT_LEADER && message->term == raft->term)
        result = decide(raft, &change, message->index == raft->membership.index, now_ns, actions);
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_CHANGE_REPLY, message->from);
    reply->request = message->request;
    reply->code = result;
}

/* Returns whether a learner has just finished a round quickly, and if so begins the next. */
static bool has_caught_up(struct raft *raft, uint8_t node, uint64_t now_ns)
{
    struct raft_progress *progress = &raft->progress[node];
    if (progress->match_index < progress->catch_up_index)
        return false;
    bool quick = now_ns - progress->catch_up_ns < raft->config.election_timeout_ns;
    progress->catch_up_index = raft->log.last;
    progress->catch_up_ns = now_ns;
    return quick && raft_is_responsive(raft, node, now_ns);
}

/* Makes the changes that need no request, and returns whether it has appended an entry. The first
 * membership entry only lists the founders. An older version could not read it, so it marks the
 * point from which all members support snapshots and changes. */
bool raft_advance_membership(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    const struct raft_membership *latest = &raft->membership;
    for (uint8_t i = 0; i < latest->count; i++) {
        uint8_t node = latest->members[i].node;
        if (latest->members[i].voter || !has_caught_up(raft, node, now_ns) || !may_change(raft))
            continue;
        struct raft_membership next = *latest;
        next.members[i].voter = true;
        next.members[i].incarnation = raft->peers[node].incarnation;
        append_membership(raft, &next, actions);
        return true;
    }
    if (latest->index > 0 || !are_founders_upgraded(raft, RAFT_NONE) || !may_change(raft))
        return false;
    struct raft_membership first = *latest;
    append_membership(raft, &first, actions);
    return true;
}

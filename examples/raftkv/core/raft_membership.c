/* Keeps track of the members of the cluster (thesis 4.1). raft_change.c decides on changes.
 *
 * A node always uses the latest membership in its log, whether or not it is committed. If a new
 * leader overwrites that entry, the node falls back to the one before, then to the membership in
 * its snapshot, and finally to the founders. Every change of the log therefore passes through
 * raft_append_entry or raft_drop_entries.
 *
 * Entries identify members by name. Within one node, each name has a small number. */
#include <assert.h>
#include <string.h>

#include "examples/raftkv/core/raft_state.h"

static void copy_text(char *to, size_t most, const char *text)
{
    size_t length = strnlen(text, most);
    memmove(to, text, length);
    to[length] = '\0';
}

/* Returns a new number, or else the dispensable one that has been unused for longest. */
static uint8_t take_number(struct raft *raft)
{
    if (raft->peer_count < RAFT_NUMBERS_MAX)
        return raft->peer_count++;
    uint8_t oldest = RAFT_NONE;
    for (uint8_t i = raft->config.node_count; i < raft->peer_count; i++) {
        bool needed =
            raft->peers[i].member || i == raft->config.self || i == raft->leader || i == raft->vote;
        if (!needed && (oldest == RAFT_NONE || raft->peers[i].met < raft->peers[oldest].met))
            oldest = i;
    }
    assert(oldest != RAFT_NONE);
    raft->peers[oldest] = (struct raft_peer){0};
    raft->progress[oldest] = (struct raft_progress){0};
    return oldest;
}

uint8_t raft_meet(struct raft *raft, const char *name, const char *address)
{
    uint8_t node = 0;
    while (node < raft->peer_count && strcmp(raft->peers[node].name, name) != 0)
        node++;
    if (node == raft->peer_count) {
        node = take_number(raft);
        copy_text(raft->peers[node].name, RAFT_NAME_MAX, name);
    }
    struct raft_peer *peer = &raft->peers[node];
    if (address && !peer->member)
        copy_text(peer->address, RAFT_ADDRESS_MAX, address);
    peer->met = ++raft->meetings;
    return node;
}

const char *raft_node_name(const struct raft *raft, uint8_t node)
{
    return node < raft->peer_count ? raft->peers[node].name : "";
}

const char *raft_node_address(const struct raft *raft, uint8_t node)
{
    return node < raft->peer_count ? raft->peers[node].address : "";
}

/* Returns the encoded membership that holds at an index, or NULL for the founders. */
static struct raft_payload *find_membership(const struct raft *raft, uint64_t index)
{
    if (index > raft->membership.index)
        index = raft->membership.index;
    for (; index > raft->snapshot.index; index--)
        if (raft_log_entry(&raft->log, index)->type == RAFT_ENTRY_MEMBERSHIP)
            return raft_log_entry(&raft->log, index)->payload;
    return raft->snapshot.membership;
}

struct raft_payload *raft_encode_membership_at(const struct raft *raft, uint64_t index)
{
    return raft_payload_hold(find_membership(raft, index));
}

static void read_membership(struct raft *raft, const struct raft_payload *payload,
                            struct raft_membership *membership)
{
    if (raft_decode_membership(payload, membership)) {
        for (uint8_t i = 0; i < membership->count; i++)
            membership->members[i].node = raft_meet(raft, membership->members[i].name, NULL);
        return;
    }
    assert(!payload);
    *membership = (struct raft_membership){.count = raft->config.node_count};
    for (uint8_t i = 0; i < membership->count; i++) {
        membership->members[i] = (struct raft_member){.voter = true, .node = i};
        copy_text(membership->members[i].name, RAFT_NAME_MAX, raft->peers[i].name);
    }
}

/* A voter with this node's name but another incarnation is a different node. */
static enum raft_standing find_standing(const struct raft *raft,
                                        const struct raft_membership *membership)
{
    for (uint8_t i = 0; i < membership->count; i++) {
        const struct raft_member *member = &membership->members[i];
        if (member->node == raft->config.self && !member->voter)
            return RAFT_LEARNER;
        if (member->node == raft->config.self && member->incarnation == raft->incarnation)
            return RAFT_VOTER;
    }
    return RAFT_OUTSIDER;
}

/* Makes a valid membership the latest one. NULL stands for the founders. */
void raft_adopt_membership(struct raft *raft, const struct raft_payload *payload)
{
    struct raft_membership latest, previous;
    read_membership(raft, payload, &latest);
    read_membership(raft, find_membership(raft, latest.index ? latest.index - 1 : 0), &previous);
    raft->membership = latest;
    raft->standing = find_standing(raft, &latest);
    raft->changed = previous.index > 0;
    raft->was_voter = find_standing(raft, &previous) == RAFT_VOTER;
    raft->voter_count = raft->counted_count = 0;
    for (uint8_t i = 0; i < raft->peer_count; i++)
        raft->peers[i].member = raft->peers[i].voter = false;
    for (uint8_t i = 0; i < latest.count; i++) {
        const struct raft_member *member = &latest.members[i];
        struct raft_peer *peer = &raft->peers[member->node];
        copy_text(peer->address, RAFT_ADDRESS_MAX, member->address);
        peer->member = true;
        peer->voter = member->voter;
        if (member->voter) {
            peer->incarnation = member->incarnation;
            raft->voter_count++;
        }
        if (member->voter || raft_has_bug(raft, RAFT_BUG_LEARNER_COUNTED))
            raft->counted[raft->counted_count++] = member->node;
    }
}

void raft_append_entry(struct raft *raft, const struct raft_entry *entry)
{
    raft_log_append(&raft->log, entry);
    if (entry->type == RAFT_ENTRY_MEMBERSHIP)
        raft_adopt_membership(raft, entry->payload);
}

/* Drops the entries from `first` on, and any membership among them. */
void raft_drop_entries(struct raft *raft, uint64_t first)
{
    raft_log_truncate(&raft->log, first);
    if (raft->membership.index >= first)
        raft_adopt_membership(raft, find_membership(raft, first - 1));
}

const struct raft_membership *raft_get_membership(const struct raft *raft)
{
    return &raft->membership;
}

bool raft_membership_is_committed(const struct raft *raft)
{
    return raft->membership.index <= raft->commit_index;
}

/* A second membership entry proves that the first is committed. */
bool raft_is_upgraded(const struct raft *raft)
{
    return raft->membership.index > 0 && (raft->changed || raft_membership_is_committed(raft));
}

/* A removed voter must campaign until its removal is committed (thesis 4.2.2). If it is the only
 * node with that entry, the others may need its vote and cannot get it, as their logs are older. */
bool raft_may_campaign(const struct raft *raft)
{
    return raft->standing == RAFT_VOTER || (raft->was_voter && !raft_membership_is_committed(raft));
}

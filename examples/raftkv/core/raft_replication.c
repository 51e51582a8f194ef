/* Implements log replication and commitment.
 *
 * The leader keeps a next index and a match index for each follower (paper, figure 2). After an
 * election the next index is a guess, so the leader probes the follower with one AppendEntries
 * at a time. Each rejection moves the next index back to the follower's conflict hint (end of
 * paper 5.3). After a match, entries are pipelined: the next index advances as they are sent, up
 * to RAFT_WINDOW_ENTRIES beyond the match index. If a message is lost, the follower lacks the
 * previous index of the next heartbeat and rejects it, and probing starts again. Probes may be
 * repeated often, so they carry no large entries. A follower that rejects the match index itself
 * has lost its log, so that index moves back too. The commit index never does.
 *
 * On a slow link, a large entry can take longer than an election timeout. While much data is in
 * flight to a follower, heartbeats and read rounds are sent as separate messages. Their previous
 * index is the match index, which is valid whether or not the entries have arrived, so they may
 * overtake the entries. The heartbeat that detects a loss is sent in order, after the entries.
 *
 * raft_replicate creates messages once per batch of steps, if there are new entries, a higher
 * commit index, a read round to confirm, or a heartbeat that is due.
 *
 * The leader commits the highest index that a quorum has, but only if that entry is from the
 * current term (paper 5.4.2, figure 8). It counts its own whole log, because its actions make
 * entries durable before it applies them or announces that they are committed. */
#include <assert.h>

#include "examples/raftkv/core/raft_state.h"

enum {
    APPENDS_PER_TURN = 8,
    PROBE_BYTES_MAX = 4096,
    MUCH_BYTES = 64 << 10 /* At 10 Mbit/s, this takes longer than a heartbeat interval. */
};

/* ------------------------------------------------------------------- the leader's requests --- */

void raft_probe_from(struct raft_progress *progress, uint64_t next_index)
{
    progress->next_index = next_index;
    progress->probing = true;
    progress->probe_sent = false;
    progress->out_bytes = 0;
}

/* Forgets all that the leader knew about a node. */
void raft_reset_progress(struct raft *raft, uint8_t node, uint64_t now_ns)
{
    raft->progress[node] = (struct raft_progress){.match_index = 0,
                                                  .acked_ns = now_ns,
                                                  .catch_up_index = raft->log.last,
                                                  .catch_up_ns = now_ns};
    raft_probe_from(&raft->progress[node], raft->log.last + 1);
    raft->peers[node].replaced = false;
}

void raft_start_leading(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    for (uint8_t i = 0; i < raft->peer_count; i++)
        raft_reset_progress(raft, i, now_ns);
    raft->lease_revoked = false;
    raft->round = 0;
    raft->heartbeat_due_ns = now_ns;
    raft_append_own(raft, RAFT_ENTRY_NOOP, NULL, actions);
    raft->term_start_index = raft->log.last;
}

/* Appends an entry of the leader's own term. */
void raft_append_own(struct raft *raft, enum raft_entry_type type, struct raft_payload *payload,
                     struct raft_actions *actions)
{
    assert(raft->role == RAFT_LEADER);
    raft_append_entry(raft, &(struct raft_entry){raft->term, type, payload});
    raft_persist_entries(actions, raft->log.last);
}

static uint64_t match_of(const struct raft_progress *peer)
{
    return peer->match_index;
}

static uint64_t acked_ns_of(const struct raft_progress *peer)
{
    return peer->acked_ns;
}

/* Returns when the leader loses its quorum (thesis 6.2), or UINT64_MAX if it needs no other
 * voter. */
uint64_t raft_quorum_due_ns(const struct raft *raft)
{
    uint64_t oldest = raft_quorum_value(raft, UINT64_MAX, acked_ns_of);
    return oldest == UINT64_MAX ? UINT64_MAX : oldest + raft->config.election_timeout_ns;
}

static void advance_commit(struct raft *raft)
{
    uint64_t index = raft_quorum_value(raft, raft->log.last, match_of);
    if (index <= raft->commit_index)
        return;
    if (raft_log_term(&raft->log, index) == raft->term ||
        raft_has_bug(raft, RAFT_BUG_COMMIT_OLD_TERM))
        raft->commit_index = index;
}

/* Adds a message that also serves as a heartbeat. It confirms reads and renews the lease. */
struct raft_message *raft_add_heartbeat(struct raft *raft, struct raft_actions *actions,
                                        enum raft_message_type type, uint8_t to)
{
    struct raft_message *message = raft_add_message(raft, actions, type, to);
    message->round = raft->round;
    message->request = raft->wall_ns;
    raft->progress[to].sent_round = raft->round;
    return message;
}

/* Adds an AppendEntries that has no entries yet. */
static struct raft_message *add_append(struct raft *raft, uint8_t to, uint64_t previous,
                                       struct raft_actions *actions)
{
    struct raft_message *message = raft_add_heartbeat(raft, actions, RAFT_MESSAGE_APPEND, to);
    message->index = previous;
    message->log_term = raft_log_term(&raft->log, previous);
    message->commit = raft->commit_index;
    message->removes_founders = raft->config.upgraded && raft->membership.index == 0;
    return message;
}

/* Returns whether the entry at `index` fits into a message that already has so many bytes. */
static bool has_room(const struct raft *raft, const struct raft_progress *peer,
                     const struct raft_message *message, uint64_t bytes, uint64_t index)
{
    if (index > raft->log.last || message->entry_count == RAFT_APPEND_ENTRIES_MAX)
        return false;
    return peer->probing ? bytes + raft_log_bytes(&raft->log, index) <= PROBE_BYTES_MAX
                         : bytes < RAFT_APPEND_BYTES_MAX;
}

/* Sends one AppendEntries, with as many entries as fit into it. */
static void send_append(struct raft *raft, uint8_t to, bool with_entries,
                        struct raft_actions *actions)
{
    struct raft_progress *peer = &raft->progress[to];
    struct raft_message *message = add_append(raft, to, peer->next_index - 1, actions);
    message->in_order = true;
    uint64_t bytes = 0, index = peer->next_index;
    size_t capacity = 0;
    while (with_entries && has_room(raft, peer, message, bytes, index)) {
        const struct raft_entry *entry = raft_log_entry(&raft->log, index);
        message->entries = raft_grow(message->entries, &capacity, message->entry_count + 1,
                                     sizeof(*message->entries));
        message->entries[message->entry_count++] = *entry;
        raft_payload_hold(entry->payload);
        bytes += raft_log_bytes(&raft->log, index++);
    }
    if (peer->probing) {
        peer->probe_sent = true;
    } else {
        peer->next_index = index;
        peer->out_bytes += bytes;
    }
    peer->sent_commit = raft->commit_index;
}

static bool may_send_entries(const struct raft *raft, const struct raft_progress *peer)
{
    if (peer->next_index > raft->log.last)
        return false;
    if (peer->probing)
        return !peer->probe_sent;
    return peer->next_index <= peer->match_index + RAFT_WINDOW_ENTRIES &&
           peer->out_bytes < RAFT_WINDOW_BYTES;
}

/* A message that only announces the commit index would delay the next write, whose AppendEntries
 * carries that index anyway. So the leader waits a moment, unless the follower needs it now. */
static bool must_announce_commit(const struct raft *raft, const struct raft_progress *peer)
{
    return raft->commit_index > peer->sent_commit &&
           (raft->commit_due_ns == 0 || peer->awaited_commit > peer->sent_commit ||
            raft_get_membership(raft)->index > peer->sent_commit);
}

static void replicate_to(struct raft *raft, uint8_t to, bool heartbeat, uint64_t now_ns,
                         struct raft_actions *actions)
{
    struct raft_progress *peer = &raft->progress[to];
    bool asks = raft->round > peer->sent_round;
    if (peer->next_index <= raft->log.base) {
        raft_send_snapshot(raft, to, heartbeat || asks, now_ns, actions);
        return;
    }
    peer->snapshot.index = 0;
    unsigned sent = 0;
    if (heartbeat)
        peer->probe_sent = false;
    for (; sent < APPENDS_PER_TURN && may_send_entries(raft, peer); sent++)
        send_append(raft, to, true, actions);
    bool much = peer->out_bytes > MUCH_BYTES;
    bool news = asks || (peer->probing ? !peer->probe_sent : must_announce_commit(raft, peer));
    if (much && (heartbeat || asks))
        add_append(raft, to, peer->match_index, actions);
    if (sent == 0 && (heartbeat || (news && !much)))
        send_append(raft, to, false, actions);
}

void raft_replicate(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    assert(raft->role == RAFT_LEADER);
    uint64_t committed = raft->commit_index;
    advance_commit(raft);
    if (raft_advance_membership(raft, now_ns, actions))
        advance_commit(raft);
    if (raft->commit_index > committed)
        raft->commit_due_ns = now_ns + raft->config.commit_delay_ns;
    if (raft->commit_due_ns <= now_ns)
        raft->commit_due_ns = 0;
    raft_reads_advance(raft, actions);
    raft_reads_start_round(raft);
    bool heartbeat = now_ns >= raft->heartbeat_due_ns;
    if (heartbeat)
        raft->heartbeat_due_ns = now_ns + raft->config.heartbeat_ns;
    for (uint8_t i = 0; i < raft->peer_count; i++) {
        if (raft_is_follower(raft, i, now_ns))
            replicate_to(raft, i, heartbeat, now_ns, actions);
        else
            raft->progress[i].snapshot.index = 0;
    }
    raft_reads_advance(raft, actions); /* The only voter of a cluster needs no response. */
}

/* ---------------------------------------------------------------------------- the follower --- */

/* Returns where the log may begin to differ from the leader's. That is the first entry of the
 * conflicting term, or the end of a log that is too short. */
static uint64_t find_conflict(const struct raft *raft, uint64_t previous)
{
    if (previous > raft->log.last)
        return raft->log.last + 1;
    uint64_t term = raft_log_term(&raft->log, previous);
    uint64_t index = previous;
    while (index > raft->commit_index + 1 && raft_log_term(&raft->log, index - 1) == term)
        index--;
    return index;
}

static void truncate_log(struct raft *raft, uint64_t first, struct raft_actions *actions)
{
    if (first <= raft->commit_index) { /* Only a planted bug leads here. */
        raft->commit_index = first - 1;
        if (actions->overwritten_first == 0 || first < actions->overwritten_first)
            actions->overwritten_first = first;
    }
    raft_drop_entries(raft, first);
    raft_persist_entries(actions, first);
}

/* These are steps 3 and 4 of AppendEntries in the paper's figure 2. Matching entries stay, because
 * a delayed message must not shorten the log. From the first conflict on, the leader's entries
 * replace the follower's. Entries that the snapshot covers are committed, so they must match. */
static void store_entries(struct raft *raft, const struct raft_message *message,
                          struct raft_actions *actions)
{
    if (raft_has_bug(raft, RAFT_BUG_TRUNCATE_ALWAYS) && message->index < raft->log.last &&
        message->index >= raft->snapshot.index)
        truncate_log(raft, message->index + 1, actions);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];
        uint64_t index = message->index + 1 + i;
        if (index <= raft->log.last) {
            if (index <= raft->snapshot.index || raft_log_term(&raft->log, index) == entry->term ||
                raft_has_bug(raft, RAFT_BUG_NO_TRUNCATE))
                continue;
            truncate_log(raft, index, actions);
        }
        raft_append_entry(raft, entry);
        raft_persist_entries(actions, index);
    }
}

/* This is the consistency check of AppendEntries (paper 5.3). */
static bool has_previous(const struct raft *raft, const struct raft_message *message)
{
    if (message->index < raft->snapshot.index)
        return true;
    return message->index <= raft->log.last &&
           (raft_log_term(&raft->log, message->index) == message->log_term ||
            raft_has_bug(raft, RAFT_BUG_NO_PREV_TERM_CHECK));
}

/* Adds the reply to a message from raft_add_heartbeat. */
struct raft_message *raft_add_reply(struct raft *raft, struct raft_actions *actions,
                                    enum raft_message_type type, const struct raft_message *request)
{
    struct raft_message *reply = raft_add_message(raft, actions, type, request->from);
    reply->upgraded = raft->config.upgraded;
    if (request->term == raft->term) {
        reply->round = request->round;
        reply->request = raft_lease_promise(raft, request->request);
    }
    return reply;
}

void raft_receive_append(struct raft *raft, const struct raft_message *message,
                         struct raft_actions *actions)
{
    for (uint32_t i = 0; i < message->entry_count; i++)
        if (!raft_entry_is_valid(&message->entries[i], message->index + 1 + i))
            return;
    bool current = message->term == raft->term;
    bool matches = current && has_previous(raft, message);
    uint64_t last_new = message->index + message->entry_count;
    if (current)
        raft->leader_removes_founders = message->removes_founders > 0;
    if (matches) {
        store_entries(raft, message, actions);
        uint64_t checked =
            raft_has_bug(raft, RAFT_BUG_COMMIT_BEYOND_MATCH) ? raft->log.last : last_new;
        uint64_t commit = message->commit < checked ? message->commit : checked;
        if (commit > raft->commit_index)
            raft->commit_index = commit;
    }
    struct raft_message *reply = raft_add_reply(raft, actions, RAFT_MESSAGE_APPEND_REPLY, message);
    reply->success = matches;
    reply->index = matches ? last_new : message->index;
    if (current && !matches)
        reply->conflict = find_conflict(raft, message->index);
}

/* ------------------------------------------------------------------ the leader's responses --- */

/* Notes a reply as a response to a heartbeat, and returns false if it must be ignored. Nothing that
 * one incarnation of a node has acknowledged may be credited to another. */
bool raft_note_reply(struct raft *raft, const struct raft_message *message, uint64_t now_ns)
{
    struct raft_peer *sender = &raft->peers[message->from];
    struct raft_progress *peer = &raft->progress[message->from];
    bool current = message->term == raft->term || raft_has_bug(raft, RAFT_BUG_STALE_REPLY);
    if (raft->role != RAFT_LEADER || !current || sender->replaced ||
        !raft_is_follower(raft, message->from, now_ns))
        return false;
    if (sender->incarnation != message->incarnation) {
        sender->incarnation = message->incarnation;
        raft_reset_progress(raft, message->from, now_ns);
    }
    peer->acked_ns = now_ns;
    peer->upgraded = message->upgraded > 0;
    if (!peer->upgraded && !sender->member)
        peer->farewell_ns = 0; /* Its version could not read the entry that removes it. */
    peer->lease_end_wall_ns = message->request;
    if (message->round > peer->acked_round && message->round <= raft->round)
        peer->acked_round = message->round;
    return true;
}

/* Notes that the follower's log matches up to `match`. Probing ends when the guess is confirmed. */
static void note_match(const struct raft *raft, struct raft_progress *peer, uint64_t match)
{
    for (uint64_t index = peer->match_index + 1; !peer->probing && index <= match; index++)
        if (index < peer->next_index)
            peer->out_bytes -= raft_log_bytes(&raft->log, index);
    if (match > peer->match_index)
        peer->match_index = match;
    if (peer->next_index <= peer->match_index)
        peer->next_index = peer->match_index + 1;
    if (peer->next_index == peer->match_index + 1 && peer->match_index >= raft->log.base)
        peer->probing = false;
}

void raft_receive_append_reply(struct raft *raft, const struct raft_message *message,
                               uint64_t now_ns)
{
    struct raft_progress *peer = &raft->progress[message->from];
    if (!raft_note_reply(raft, message, now_ns))
        return;
    if (!message->success) {
        bool stale = message->index == 0 || message->index < peer->match_index ||
                     message->index > raft->log.last ||
                     (peer->probing && message->index != peer->next_index - 1);
        if (stale || message->conflict == 0)
            return;
        uint64_t next = message->conflict < message->index ? message->conflict : message->index;
        if (message->index == peer->match_index) /* The follower has lost entries. */
            peer->match_index = next - 1;
        raft_probe_from(peer, next > peer->match_index ? next : peer->match_index + 1);
        return;
    }
    uint64_t match = message->index;
    if (raft_has_bug(raft, RAFT_BUG_MATCH_OPTIMISTIC))
        match = peer->probing ? raft->log.last : peer->next_index - 1;
    if (match > raft->log.last)
        return; /* This leader has sent no such entry. */
    note_match(raft, peer, match);
}

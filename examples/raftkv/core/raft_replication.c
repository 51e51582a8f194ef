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
 * entries durable before any message that depends on them is sent. */
#include <assert.h>

#include "examples/raftkv/core/raft_state.h"

enum {
    APPENDS_PER_TURN = 8,
    PROBE_BYTES_MAX = 4096,
    MUCH_BYTES = 64 << 10 /* on its way: longer than a heartbeat at 10 Mbit/s */
};

void raft_start_leading(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    assert(raft->role == RAFT_LEADER);
    for (uint8_t i = 0; i < raft->config.node_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        peer->next_index = raft->log.count + 1;
        peer->match_index = 0;
        peer->probing = true;
        peer->probe_sent = false;
        peer->out_bytes = 0;
        peer->sent_commit = 0;
        peer->sent_round = 0;
        peer->acked_round = 0;
        peer->acked_ns = now_ns;
    }
    raft_lease_drop(raft);
    raft->round = 0;
    raft->heartbeat_due_ns = now_ns;
    struct raft_entry entry = {.term = raft->term, .type = RAFT_ENTRY_NOOP};
    raft_log_append(&raft->log, &entry);
    raft->term_start_index = raft->log.count;
    raft_persist_entries(actions, raft->log.count);
}

void raft_append_command(struct raft *raft, struct raft_payload *payload,
                         struct raft_actions *actions)
{
    assert(raft->role == RAFT_LEADER);
    struct raft_entry entry = {.term = raft->term, .type = RAFT_ENTRY_COMMAND, .payload = payload};
    raft_log_append(&raft->log, &entry);
    raft_persist_entries(actions, raft->log.count);
}

/* The value that at least a quorum of nodes reaches: the quorum-th largest. own: this node's. */
static uint64_t quorum_value(const struct raft *raft, uint64_t own,
                             uint64_t (*value)(const struct raft_peer *peer))
{
    uint64_t sorted[RAFT_NODES_MAX];
    unsigned count = 0;
    for (uint8_t i = 0; i < raft->config.node_count; i++) {
        uint64_t v = i == raft->config.self ? own : value(&raft->peers[i]);
        unsigned place = count++;
        for (; place > 0 && sorted[place - 1] < v; place--)
            sorted[place] = sorted[place - 1];
        sorted[place] = v;
    }
    return sorted[raft_quorum(raft) - 1];
}

static uint64_t match_of(const struct raft_peer *peer)
{
    return peer->match_index;
}

static uint64_t acked_ns_of(const struct raft_peer *peer)
{
    return peer->acked_ns;
}

uint64_t raft_quorum_due_ns(const struct raft *raft)
{
    uint64_t oldest = quorum_value(raft, UINT64_MAX, acked_ns_of);
    return oldest == UINT64_MAX ? UINT64_MAX : oldest + raft->config.election_timeout_ns;
}

static void advance_commit(struct raft *raft)
{
    uint64_t index = quorum_value(raft, raft->log.count, match_of);
    if (index <= raft->commit_index)
        return;
    if (raft_log_term(&raft->log, index) == raft->term ||
        raft_has_bug(raft, RAFT_BUG_COMMIT_OLD_TERM))
        raft->commit_index = index;
}

/* An AppendEntries to node `to`, without entries so far. */
static struct raft_message *add_append(struct raft *raft, uint8_t to, uint64_t previous,
                                       struct raft_actions *actions)
{
    struct raft_message *message = raft_add_message(raft, actions, RAFT_MESSAGE_APPEND, to);
    message->index = previous;
    message->log_term = raft_log_term(&raft->log, previous);
    message->commit = raft->commit_index;
    message->round = raft->round;
    message->request = raft->wall_ns;
    raft->peers[to].sent_round = raft->round;
    return message;
}

/* Whether entry index goes into a message that has so many bytes. */
static bool has_room(const struct raft *raft, const struct raft_peer *peer,
                     const struct raft_message *message, uint64_t bytes, uint64_t index)
{
    if (index > raft->log.count || message->entry_count == RAFT_APPEND_ENTRIES_MAX)
        return false;
    return peer->probing ? bytes + raft_log_bytes(&raft->log, index) <= PROBE_BYTES_MAX
                         : bytes < RAFT_APPEND_BYTES_MAX;
}

/* One AppendEntries to node `to`, with as many entries as one message may take. */
static void send_append(struct raft *raft, uint8_t to, bool with_entries,
                        struct raft_actions *actions)
{
    struct raft_peer *peer = &raft->peers[to];
    struct raft_message *message = add_append(raft, to, peer->next_index - 1, actions);
    message->in_order = true;
    uint64_t bytes = 0, index = peer->next_index;
    size_t capacity = 0;
    while (with_entries && has_room(raft, peer, message, bytes, index)) {
        struct raft_entry *entry = &raft->log.entries[index - 1];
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

static bool may_send_entries(const struct raft *raft, const struct raft_peer *peer)
{
    if (peer->next_index > raft->log.count)
        return false;
    if (peer->probing)
        return !peer->probe_sent;
    return peer->next_index <= peer->match_index + RAFT_WINDOW_ENTRIES &&
           peer->out_bytes < RAFT_WINDOW_BYTES;
}

static void replicate_to(struct raft *raft, uint8_t to, bool heartbeat,
                         struct raft_actions *actions)
{
    struct raft_peer *peer = &raft->peers[to];
    bool asks = raft->round > peer->sent_round;
    unsigned sent = 0;
    if (heartbeat)
        peer->probe_sent = false;
    for (; sent < APPENDS_PER_TURN && may_send_entries(raft, peer); sent++)
        send_append(raft, to, true, actions);
    bool much = peer->out_bytes > MUCH_BYTES;
    bool news = asks || (raft->commit_index > peer->sent_commit && !peer->probing);
    if (much && (heartbeat || asks))
        add_append(raft, to, peer->match_index, actions);
    if (sent == 0 && (heartbeat || (news && !much)))
        send_append(raft, to, false, actions);
}

void raft_replicate(struct raft *raft, uint64_t now_ns, struct raft_actions *actions)
{
    assert(raft->role == RAFT_LEADER);
    advance_commit(raft);
    raft_reads_advance(raft, actions);
    raft_reads_start_round(raft);
    bool heartbeat = now_ns >= raft->heartbeat_due_ns;
    if (heartbeat)
        raft->heartbeat_due_ns = now_ns + raft->config.heartbeat_ns;
    for (uint8_t i = 0; i < raft->config.node_count; i++)
        if (i != raft->config.self)
            replicate_to(raft, i, heartbeat, actions);
    raft_reads_advance(raft, actions); /* a cluster of one needs no answer */
}

/* Where the follower's log may begin to differ: the first entry of the conflicting term, or the
 * end.
 */
static uint64_t find_conflict(const struct raft *raft, uint64_t previous)
{
    if (previous > raft->log.count)
        return raft->log.count + 1;
    uint64_t term = raft_log_term(&raft->log, previous);
    uint64_t index = previous;
    while (index > raft->commit_index + 1 && raft_log_term(&raft->log, index - 1) == term)
        index--;
    return index;
}

static void truncate_log(struct raft *raft, uint64_t first, struct raft_actions *actions)
{
    if (first <= raft->commit_index) { /* only a defect gets here */
        raft->commit_index = first - 1;
        if (actions->overwritten_first == 0 || first < actions->overwritten_first)
            actions->overwritten_first = first;
    }
    raft_log_truncate(&raft->log, first);
    raft_persist_entries(actions, first);
}

/* Paper, figure 2, AppendEntries steps 3 and 4: an entry that is there stays (an old message must
 * not cut a longer log); from the first one that differs on, the leader's replace ours. */
static void store_entries(struct raft *raft, const struct raft_message *message,
                          struct raft_actions *actions)
{
    if (raft_has_bug(raft, RAFT_BUG_TRUNCATE_ALWAYS) && message->index < raft->log.count)
        truncate_log(raft, message->index + 1, actions);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];
        uint64_t index = message->index + 1 + i;
        if (index <= raft->log.count) {
            if (raft_log_term(&raft->log, index) == entry->term ||
                raft_has_bug(raft, RAFT_BUG_NO_TRUNCATE))
                continue;
            truncate_log(raft, index, actions);
        }
        raft_log_append(&raft->log, entry);
        raft_persist_entries(actions, index);
    }
}

void raft_receive_append(struct raft *raft, const struct raft_message *message,
                         struct raft_actions *actions)
{
    bool current = message->term == raft->term;
    bool matches = false;
    uint64_t last_new = message->index + message->entry_count;
    if (current) {
        matches = message->index <= raft->log.count &&
                  (raft_log_term(&raft->log, message->index) == message->log_term ||
                   raft_has_bug(raft, RAFT_BUG_NO_PREV_TERM_CHECK));
    }
    if (matches) {
        store_entries(raft, message, actions);
        uint64_t checked =
            raft_has_bug(raft, RAFT_BUG_COMMIT_BEYOND_MATCH) ? raft->log.count : last_new;
        uint64_t commit = message->commit < checked ? message->commit : checked;
        if (commit > raft->commit_index)
            raft->commit_index = commit;
    }
    struct raft_message *reply =
        raft_add_message(raft, actions, RAFT_MESSAGE_APPEND_REPLY, message->from);
    reply->success = matches;
    reply->index = matches ? last_new : message->index;
    reply->round = current ? message->round : 0;
    reply->request = current ? raft_lease_promise(raft, message->request) : 0;
    if (current && !matches)
        reply->conflict = find_conflict(raft, message->index);
}

/* The follower has the log up to match. A guess of next has come true when the two meet. */
static void note_match(const struct raft *raft, struct raft_peer *peer, uint64_t match)
{
    for (uint64_t index = peer->match_index + 1; !peer->probing && index <= match; index++)
        if (index < peer->next_index)
            peer->out_bytes -= raft_log_bytes(&raft->log, index);
    if (match > peer->match_index)
        peer->match_index = match;
    if (peer->next_index <= peer->match_index)
        peer->next_index = peer->match_index + 1;
    if (peer->next_index == peer->match_index + 1)
        peer->probing = false;
}

void raft_receive_append_reply(struct raft *raft, const struct raft_message *message,
                               uint64_t now_ns, struct raft_actions *actions)
{
    (void)actions;
    bool current = message->term == raft->term || raft_has_bug(raft, RAFT_BUG_STALE_REPLY);
    if (raft->role != RAFT_LEADER || !current)
        return;
    struct raft_peer *peer = &raft->peers[message->from];
    peer->acked_ns = now_ns;
    peer->lease_end_wall_ns = message->request;
    if (message->round > peer->acked_round && message->round <= raft->round)
        peer->acked_round = message->round;
    if (!message->success) {
        bool stale = message->index == 0 || message->index < peer->match_index ||
                     message->index > raft->log.count ||
                     (peer->probing && message->index != peer->next_index - 1);
        if (stale || message->conflict == 0)
            return;
        uint64_t next = message->conflict < message->index ? message->conflict : message->index;
        if (message->index == peer->match_index)
            peer->match_index = next - 1; /* it begins anew; a late answer costs a second sending */
        peer->next_index = next > peer->match_index ? next : peer->match_index + 1;
        peer->probing = true;
        peer->probe_sent = false;
        peer->out_bytes = 0;
        return;
    }
    uint64_t match = message->index;
    if (raft_has_bug(raft, RAFT_BUG_MATCH_OPTIMISTIC))
        match = peer->probing ? raft->log.count : peer->next_index - 1;
    if (match > raft->log.count)
        return; /* not an answer to anything this leader sent */
    note_match(raft, peer, match);
}

/* Implements log compaction and InstallSnapshot (thesis 5.1 and figure 5.3).
 *
 * Each node takes snapshots of its state machine independently, and raft_compact then discards the
 * entries that they cover. If a follower needs a discarded entry, the leader sends its snapshot.
 *
 * The leader begins with a probe, which is a message without a chunk. The follower responds with
 * the offset that it needs next, and the leader keeps a few chunks in flight from there. The
 * follower accepts only the chunk at that offset. It ignores duplicates and rejects a message that
 * leaves a gap, which makes the leader probe again. Probes also serve as heartbeats. A follower
 * whose disk falls behind acknowledges less than it has received, which pauses the transfer.
 *
 * A follower that has installed the snapshot, or whose log already has its last entry, responds as
 * it would to AppendEntries: its log matches the leader's up to the snapshot's index. */
#include <assert.h>
#include <errno.h>

#include "examples/raftkv/core/raft_state.h"

enum {
    WINDOW_CHUNKS = 8,
    ENTRY_OVERHEAD_BYTES = 64,
    KEPT_BYTES_MIN = 2 * RAFT_WINDOW_BYTES,
};

/* --------------------------------------------------------------------------- compaction --- */

static void set_snapshot(struct raft *raft, const struct raft_snapshot *snapshot)
{
    raft_payload_hold(snapshot->membership);
    raft_payload_release(raft->snapshot.membership);
    raft->snapshot = *snapshot;
}

/* Returns the highest index that one follower no longer needs. If later entries were discarded, the
 * follower might need a new snapshot each time it had installed one. Entries are kept only while
 * sending them is cheaper than sending the new snapshot, and while they leave room in the log. */
static uint64_t dispensable_index(const struct raft *raft, uint8_t node, uint64_t now_ns)
{
    const struct raft_progress *progress = &raft->progress[node];
    uint64_t has = progress->probing ? progress->next_index - 1 : progress->match_index;
    if (progress->snapshot.index)
        has = progress->snapshot.index;
    if (has < raft->log.base || !raft_is_responsive(raft, node, now_ns))
        return UINT64_MAX;
    uint64_t bytes = 0;
    for (uint64_t index = has + 1; index <= raft->snapshot.index; index++)
        bytes += raft_log_bytes(&raft->log, index) + ENTRY_OVERHEAD_BYTES;
    bool is_cheaper = bytes <= raft->snapshot.size || bytes <= KEPT_BYTES_MIN;
    return is_cheaper && bytes <= RAFT_LOG_BYTES_MAX / 8 ? has : UINT64_MAX;
}

bool raft_compact(struct raft *raft, const struct raft_snapshot *snapshot, uint64_t tail,
                  uint64_t now_ns)
{
    if (snapshot->index <= raft->snapshot.index || snapshot->index > raft->commit_index)
        return false;
    assert(snapshot->membership && snapshot->size > 0);
    set_snapshot(raft, snapshot);
    uint64_t base = snapshot->index > tail ? snapshot->index - tail : 0;
    for (uint8_t i = 0; raft->role == RAFT_LEADER && i < raft->peer_count; i++) {
        uint64_t most =
            raft_is_follower(raft, i, now_ns) ? dispensable_index(raft, i, now_ns) : base;
        base = most < base ? most : base;
    }
    if (base > raft->log.base)
        raft_log_compact(&raft->log, base, raft_log_term(&raft->log, base));
    for (uint8_t i = 0; i < raft->peer_count; i++) {
        struct raft_progress *progress = &raft->progress[i];
        if (!progress->probing && progress->match_index < raft->log.base)
            raft_probe_from(progress, progress->match_index + 1);
    }
    return true;
}

const struct raft_snapshot *raft_get_snapshot(const struct raft *raft)
{
    return &raft->snapshot;
}

bool raft_needs_snapshot(const struct raft *raft, uint64_t index)
{
    for (uint8_t i = 0; raft->role == RAFT_LEADER && i < raft->peer_count; i++)
        if (index > 0 && raft->progress[i].snapshot.index == index)
            return true;
    return index == raft->snapshot.index;
}

/* --------------------------------------------------------------------------- the leader --- */

static struct raft_message *add_probe(struct raft *raft, uint8_t to, uint64_t offset,
                                      struct raft_actions *actions)
{
    const struct raft_outgoing_snapshot *outgoing = &raft->progress[to].snapshot;
    struct raft_message *message = raft_add_heartbeat(raft, actions, RAFT_MESSAGE_SNAPSHOT, to);
    message->index = outgoing->index;
    message->log_term = outgoing->term;
    message->size = outgoing->size;
    message->offset = offset;
    message->in_order = offset == outgoing->sent;
    return message;
}

/* A transfer that makes progress keeps its snapshot, so that a slow follower can finish. */
void raft_send_snapshot(struct raft *raft, uint8_t to, bool heartbeat, uint64_t now_ns,
                        struct raft_actions *actions)
{
    struct raft_outgoing_snapshot *outgoing = &raft->progress[to].snapshot;
    const struct raft_snapshot *newest = &raft->snapshot;
    bool continues = outgoing->sent > 0 && outgoing->index > raft->progress[to].match_index &&
                     raft_is_responsive(raft, to, now_ns);
    if (outgoing->index != newest->index && !continues)
        *outgoing = (struct raft_outgoing_snapshot){
            .index = newest->index, .term = newest->term, .size = newest->size, .probing = true};
    uint64_t chunk = raft->config.chunk_bytes ? raft->config.chunk_bytes : RAFT_CHUNK_BYTES;
    while (!outgoing->probing && outgoing->sent < outgoing->size &&
           outgoing->sent - outgoing->acked < WINDOW_CHUNKS * chunk) {
        uint64_t left = outgoing->size - outgoing->sent, length = left < chunk ? left : chunk;
        raft_attach_payload(add_probe(raft, to, outgoing->sent, actions),
                            raft_payload_create(NULL, (size_t)length));
        outgoing->sent += length;
    }
    /* The first probe may overtake the chunks. The second follows them, and detects a loss. */
    if (heartbeat && outgoing->acked < outgoing->sent)
        add_probe(raft, to, outgoing->acked, actions);
    if (heartbeat || (outgoing->probing && !outgoing->probe_sent)) {
        add_probe(raft, to, outgoing->sent, actions);
        outgoing->probe_sent = true;
    }
}

void raft_receive_snapshot_reply(struct raft *raft, const struct raft_message *message,
                                 uint64_t now_ns)
{
    struct raft_outgoing_snapshot *outgoing = &raft->progress[message->from].snapshot;
    if (!raft_note_reply(raft, message, now_ns) || message->index != outgoing->index ||
        message->offset > outgoing->size)
        return;
    if (!message->success && (!outgoing->probing || message->offset != outgoing->sent)) {
        outgoing->acked = outgoing->sent = message->offset;
        outgoing->probing = true;
        outgoing->probe_sent = false;
    } else if (message->success && message->offset >= outgoing->acked) {
        outgoing->acked = message->offset;
        outgoing->sent = outgoing->sent > message->offset ? outgoing->sent : message->offset;
        outgoing->probing = false;
    }
}

/* ------------------------------------------------------------------------- the follower --- */

static bool log_has(const struct raft *raft, uint64_t index, uint64_t term)
{
    return index >= raft->log.base && index <= raft->log.last &&
           raft_log_term(&raft->log, index) == term;
}

/* A delayed snapshot must not take the state machine back to an earlier state. */
static bool is_stale(const struct raft *raft, uint64_t index)
{
    if (raft_has_bug(raft, RAFT_BUG_SNAPSHOT_DISCARDS_SUFFIX))
        return index <= raft->snapshot.index;
    return index <= raft->commit_index && !raft_has_bug(raft, RAFT_BUG_OLD_SNAPSHOT);
}

/* Entries after a snapshot that matches the log may have been acknowledged, and must stay. */
static bool keeps_log(const struct raft *raft, uint64_t index, uint64_t term)
{
    return log_has(raft, index, term) && !raft_has_bug(raft, RAFT_BUG_SNAPSHOT_DISCARDS_SUFFIX);
}

/* Returns the offset that is needed next. Two leaders may encode the same state differently, so
 * chunks belong together only if they come from the same term. */
static uint64_t store_chunk(struct raft *raft, const struct raft_message *message,
                            struct raft_actions *actions)
{
    struct raft_incoming_snapshot *incoming = &raft->incoming;
    const struct raft_payload *chunk = message->entry_count ? message->entries[0].payload : NULL;
    bool fits = chunk && chunk->length > 0 && chunk->length <= message->size - message->offset;
    bool newer = message->term > incoming->leader_term || message->index > incoming->index;
    if (fits && newer && message->offset == 0)
        *incoming = (struct raft_incoming_snapshot){
            .leader_term = message->term, .index = message->index, .size = message->size};
    if (message->term != incoming->leader_term || message->index != incoming->index ||
        message->size != incoming->size)
        return 0;
    if (fits && message->offset == incoming->received) {
        raft_add_chunk(actions, message);
        incoming->received += chunk->length;
    }
    return incoming->received;
}

void raft_receive_snapshot(struct raft *raft, const struct raft_message *message,
                           struct raft_actions *actions)
{
    if (message->offset > message->size)
        return;
    bool current = message->term == raft->term;
    bool has_entries =
        message->index > raft->commit_index && keeps_log(raft, message->index, message->log_term);
    if (current && has_entries)
        raft->commit_index = message->index;
    bool needless = current && (has_entries || is_stale(raft, message->index));
    struct raft_message *reply = raft_add_reply(
        raft, actions, needless ? RAFT_MESSAGE_APPEND_REPLY : RAFT_MESSAGE_SNAPSHOT_REPLY, message);
    reply->index = message->index;
    if (current && !needless)
        reply->offset = store_chunk(raft, message, actions);
    reply->success = needless || (current && reply->offset >= message->offset);
    if (reply->success && reply->offset > raft->incoming.stored + RAFT_BACKLOG_BYTES)
        reply->offset = raft->incoming.stored + RAFT_BACKLOG_BYTES;
}

void raft_note_chunks_stored(struct raft *raft, uint64_t offset)
{
    raft->incoming.stored = offset;
}

static bool is_valid(const struct raft_snapshot *snapshot)
{
    struct raft_membership membership;
    return snapshot->size > 0 && raft_decode_membership(snapshot->membership, &membership) &&
           membership.index <= snapshot->index;
}

/* Makes a snapshot the beginning of the log, and keeps any entries that follow it. */
static void restore(struct raft *raft, const struct raft_snapshot *snapshot)
{
    set_snapshot(raft, snapshot);
    raft_log_compact(&raft->log, snapshot->index, snapshot->term);
    raft->commit_index = snapshot->index;
    if (raft->membership.index <= snapshot->index || raft->membership.index > raft->log.last)
        raft_adopt_membership(raft, snapshot->membership);
}

int raft_load_snapshot(struct raft *raft, const struct raft_snapshot *snapshot)
{
    if (raft->log.last > 0 || !is_valid(snapshot))
        return -EINVAL;
    restore(raft, snapshot);
    if (snapshot->term > raft->term) {
        raft->term = snapshot->term;
        raft->vote = RAFT_NONE;
    }
    return 0;
}

/* The log may have changed since the first chunk arrived, so everything is checked again. */
void raft_install_snapshot(struct raft *raft, const struct raft_snapshot *snapshot,
                           struct raft_actions *actions)
{
    const struct raft_incoming_snapshot incoming = raft->incoming;
    raft->incoming = (struct raft_incoming_snapshot){0};
    if (!snapshot || snapshot->index != incoming.index || incoming.received != snapshot->size ||
        !is_valid(snapshot) || raft->role != RAFT_FOLLOWER || is_stale(raft, snapshot->index))
        return;
    if (!keeps_log(raft, snapshot->index, snapshot->term)) {
        raft_log_truncate(&raft->log, snapshot->index + 1);
        raft_persist_entries(actions, snapshot->index);
    }
    restore(raft, snapshot);
    actions->install = true;
    if (raft->leader == RAFT_NONE)
        return;
    const struct raft_message request = {.from = raft->leader, .term = raft->term};
    struct raft_message *reply = raft_add_reply(raft, actions, RAFT_MESSAGE_APPEND_REPLY, &request);
    reply->index = snapshot->index;
    reply->success = true;
}

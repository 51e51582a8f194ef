/* Client sessions (section 6.3 of Ongaro's dissertation).
 *
 * A client that gets no response can't know whether its write was committed. If it sends the write
 * again, the log may hold it twice. So the client opens a session, numbers its writes, and gives a
 * retry the number of the original. For each session, the table keeps the highest number that was
 * applied, and the reply. An entry with that same number gets the stored reply and changes nothing.
 * An entry with a lower number is a delayed copy that the client no longer waits for, and is
 * refused.
 *
 * Duplicates are detected when an entry is applied, not when it is proposed, because the original
 * may still be uncommitted then. Sessions are opened through the log too, and the ID of a session
 * is the index of that entry. All nodes therefore have the same table, and a retry may go to any of
 * them. For the same reason, the table must be part of a snapshot.
 *
 * When the table is full, the session that was used least recently expires. That depends on log
 * indexes and not on a clock, so all nodes agree on it. A write of an unknown session is refused,
 * because it might be a duplicate. */
#include "examples/raftkv/node/sessions.h"

#include <inttypes.h>
#include <stdlib.h>

#include "examples/raftkv/core/raft.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

enum {
    COMMAND_BYTES = 17, /* operation u8, ID u64, sequence number u64 */
    ENTRY_BYTES = 29,   /* In a snapshot, the numbers of a sessions_entry precede its reply. */
};

struct sessions_entry {
    uint64_t id;
    uint64_t used_index; /* The last log entry that named this session. */
    uint64_t sequence;   /* The number of its last write, or 0 before the first. */
    uint8_t operation;   /* The kv_operation of that write. */
    uint32_t reply_length;
    uint8_t *reply;
};

static struct sessions_entry *find(const struct sessions *sessions, uint64_t id)
{
    size_t at = SORTED_SEARCH(i, 0, sessions->count, sessions->entries[i].id < id);
    return at < sessions->count && sessions->entries[at].id == id ? &sessions->entries[at] : NULL;
}

static void set_reply(struct sessions *sessions, struct sessions_entry *entry, const uint8_t *reply,
                      size_t length)
{
    sessions->large_bytes -= entry->reply_length > SESSIONS_SMALL_REPLY ? entry->reply_length : 0;
    sessions->large_bytes += length > SESSIONS_SMALL_REPLY ? length : 0;
    if (length != entry->reply_length) {
        free(entry->reply);
        entry->reply = length ? memory_allocate(length) : NULL;
        entry->reply_length = (uint32_t)length;
    }
    if (length)
        memcpy(entry->reply, reply, length);
}

static void drop(struct sessions *sessions, struct sessions_entry *entry)
{
    set_reply(sessions, entry, NULL, 0);
    sessions->count--;
    memmove(entry, entry + 1,
            (size_t)(sessions->entries + sessions->count - entry) * sizeof(*entry));
}

/* Drops the least recently used of the sessions whose reply has at least this length. */
static void expire(struct sessions *sessions, size_t reply_length)
{
    struct sessions_entry *oldest = NULL;
    for (size_t i = 0; i < sessions->count; i++) {
        struct sessions_entry *entry = &sessions->entries[i];
        if (entry->reply_length >= reply_length &&
            (!oldest || entry->used_index < oldest->used_index))
            oldest = entry;
    }
    assert(oldest);
    drop(sessions, oldest);
}

void sessions_clear(struct sessions *sessions)
{
    for (size_t i = 0; i < sessions->count; i++)
        free(sessions->entries[i].reply);
    free(sessions->entries);
    *sessions = (struct sessions){0};
}

void sessions_encode_command(struct bytes *out, enum sessions_operation operation, uint64_t id,
                             uint64_t sequence)
{
    bytes_append_number(out, operation, 1);
    bytes_append_number(out, id, 8);
    bytes_append_number(out, sequence, 8);
}

static void write_once(struct sessions *sessions, struct sessions_entry *entry, struct kv *kv,
                       uint32_t bugs, struct resp_argument command, struct bytes *reply)
{
    uint64_t sequence = bytes_read_number(command.bytes + 9, 8);
    const uint8_t *write = command.bytes + COMMAND_BYTES;
    bool is_retry = sequence == entry->sequence && !(bugs & 1u << RAFT_BUG_RETRY_APPLIED_TWICE);
    if (sequence < entry->sequence) {
        resp_write_error(reply,
                         "OUTDATED session %" PRIu64 " has already reached write %" PRIu64
                         ": this attempt had no effect",
                         entry->id, entry->sequence);
    } else if (is_retry && write[0] != entry->operation) {
        resp_write_error(reply,
                         "ERR write %" PRIu64 " of this session was a different command: give "
                         "each new write a higher sequence number",
                         sequence);
    } else if (is_retry) {
        bytes_append(reply, entry->reply, entry->reply_length);
    } else {
        size_t before = bytes_length(reply);
        kv_apply(kv, write, command.length - COMMAND_BYTES, reply);
        entry->sequence = sequence;
        entry->operation = write[0];
        set_reply(sessions, entry, bytes_get(reply) + before, bytes_length(reply) - before);
        while (sessions->large_bytes > SESSIONS_LARGE_BYTES)
            expire(sessions, SESSIONS_SMALL_REPLY + 1);
    }
}

void sessions_apply(struct sessions *sessions, struct kv *kv, uint32_t bugs, uint64_t index,
                    struct resp_argument command, struct bytes *reply)
{
    unsigned operation = command.length >= COMMAND_BYTES ? command.bytes[0] : 0;
    if (operation < SESSIONS_OPEN || operation > SESSIONS_ONCE ||
        (operation == SESSIONS_ONCE) != (command.length > COMMAND_BYTES)) {
        kv_apply(kv, command.bytes, command.length, reply);
        return;
    }
    uint64_t id = bytes_read_number(command.bytes + 1, 8);
    struct sessions_entry *entry = find(sessions, id);
    if (operation == SESSIONS_OPEN) {
        if (sessions->count == SESSIONS_MAX)
            expire(sessions, 0);
        ARRAY_PUSH(sessions->entries, sessions->count, sessions->capacity,
                   (struct sessions_entry){.id = index, .used_index = index});
        resp_write_integer(reply, (int64_t)index);
    } else if (operation == SESSIONS_CLOSE) {
        resp_write_integer(reply, entry != NULL);
        if (entry)
            drop(sessions, entry);
    } else if (entry) {
        entry->used_index = index;
        write_once(sessions, entry, kv, bugs, command, reply);
    } else {
        resp_write_error(reply,
                         "NOSESSION session %" PRIu64 " has expired or never existed: this attempt "
                         "had no effect; continue with SESSION OPEN",
                         id);
    }
}

void sessions_encode(const struct sessions *sessions, uint32_t bugs, struct bytes *out)
{
    if (bugs & 1u << RAFT_BUG_SNAPSHOT_WITHOUT_SESSIONS)
        return;
    for (size_t i = 0; i < sessions->count; i++) {
        const struct sessions_entry *entry = &sessions->entries[i];
        bytes_append_number(out, entry->id, 8);
        bytes_append_number(out, entry->used_index, 8);
        bytes_append_number(out, entry->sequence, 8);
        bytes_append_number(out, entry->operation, 1);
        bytes_append_number(out, entry->reply_length, 4);
        bytes_append(out, entry->reply, entry->reply_length);
    }
}

bool sessions_decode(struct sessions *sessions, const uint8_t *bytes, size_t length)
{
    size_t at = 0;
    sessions_clear(sessions);
    while (length - at >= ENTRY_BYTES && sessions->count < SESSIONS_MAX) {
        struct sessions_entry entry = {.id = bytes_read_number(bytes + at, 8),
                                       .used_index = bytes_read_number(bytes + at + 8, 8),
                                       .sequence = bytes_read_number(bytes + at + 16, 8),
                                       .operation = bytes[at + 24]};
        uint64_t reply_length = bytes_read_number(bytes + at + 25, 4);
        bool is_sorted = !sessions->count || sessions->entries[sessions->count - 1].id < entry.id;
        if (!is_sorted || reply_length > length - at - ENTRY_BYTES ||
            (reply_length == 0) != (entry.sequence == 0))
            break;
        set_reply(sessions, &entry, bytes + at + ENTRY_BYTES, (size_t)reply_length);
        ARRAY_PUSH(sessions->entries, sessions->count, sessions->capacity, entry);
        at += ENTRY_BYTES + (size_t)reply_length;
    }
    if (at == length && sessions->large_bytes <= SESSIONS_LARGE_BYTES)
        return true;
    sessions_clear(sessions);
    return false;
}

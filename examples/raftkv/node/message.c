/* Encodes Raft messages, and decodes and validates them.
 *
 *   message  type u8, success u8, then term, index, log_term, commit, conflict, round and request
 *            as u64, entry count u32, entries, and the incarnation as u64 unless it is 0
 *   entry    term u64, type u8, length u32, payload
 *
 * Earlier versions close the connection if a message has a type, an entry type or an incarnation
 * that they do not know. These occur only after all members have been upgraded. */
#include "examples/raftkv/node/message.h"

#include "proxy/base/text.h"

/* This bound keeps arithmetic on terms and indexes far from overflow. */
#define NUMBER_MAX (UINT64_C(1) << 56)

void message_write_frame(struct bytes *out, const struct raft_message *message)
{
    size_t header = frame_begin(out, FRAME_MESSAGE);
    bytes_append_number(out, message->type, 1);
    bytes_append_number(out, message->success, 1);
    bytes_append_number(out, message->term, 8);
    bytes_append_number(out, message->index, 8);
    bytes_append_number(out, message->log_term, 8);
    bytes_append_number(out, message->commit, 8);
    bytes_append_number(out, message->conflict, 8);
    bytes_append_number(out, message->round, 8);
    bytes_append_number(out, message->request, 8);
    bytes_append_number(out, message->entry_count, 4);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        const struct raft_entry *entry = &message->entries[i];
        uint32_t length = entry->payload ? entry->payload->length : 0;
        bytes_append_number(out, entry->term, 8);
        bytes_append_number(out, entry->type, 1);
        bytes_append_number(out, length, 4);
        if (length)
            bytes_append(out, entry->payload->bytes, length);
    }
    if (message->incarnation)
        bytes_append_number(out, message->incarnation, 8);
    frame_end(out, header);
}

/* The terms of the entries must not decrease, or exceed the term of the message. */
static bool read_entries(struct frame_reader *reader, struct raft_message *message, uint32_t count)
{
    bool appends = message->type == RAFT_MESSAGE_APPEND;
    uint64_t term = appends ? message->log_term : 0;
    if (count > RAFT_APPEND_ENTRIES_MAX || count > reader->left / 13)
        return false;
    message->entries = count ? memory_allocate_zeroed(count, sizeof(*message->entries)) : NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct raft_entry entry = {.term = frame_take_number(reader, 8)};
        unsigned type = (unsigned)frame_take_number(reader, 1);
        uint32_t length = (uint32_t)frame_take_number(reader, 4);
        if (length > RAFT_PAYLOAD_MAX || type > RAFT_ENTRY_MEMBERSHIP ||
            (!appends && type != RAFT_ENTRY_COMMAND) || entry.term < term ||
            entry.term > message->term || (type == RAFT_ENTRY_NOOP && length))
            return false;
        const uint8_t *bytes = frame_take(reader, length);
        if (!bytes)
            return false;
        entry.type = (enum raft_entry_type)type;
        if (entry.type != RAFT_ENTRY_NOOP)
            entry.payload = raft_payload_create(bytes, length);
        term = entry.term;
        message->entries[message->entry_count++] = entry;
    }
    return true;
}

static bool read_message(struct frame_reader *reader, struct raft_message *message)
{
    unsigned type = (unsigned)frame_take_number(reader, 1);
    unsigned success = (unsigned)frame_take_number(reader, 1);
    message->type = (enum raft_message_type)type;
    message->success = success;
    message->term = frame_take_number(reader, 8);
    message->index = frame_take_number(reader, 8);
    message->log_term = frame_take_number(reader, 8);
    message->commit = frame_take_number(reader, 8);
    message->conflict = frame_take_number(reader, 8);
    message->round = frame_take_number(reader, 8);
    message->request = frame_take_number(reader, 8);
    uint32_t count = (uint32_t)frame_take_number(reader, 4);
    if (reader->failed || type >= RAFT_MESSAGE_TYPE_COUNT || success > 1 ||
        message->term > NUMBER_MAX || message->index > NUMBER_MAX || message->commit > NUMBER_MAX ||
        message->conflict > NUMBER_MAX || message->log_term > message->term)
        return false;
    bool needs_one = type == RAFT_MESSAGE_PROPOSE || type == RAFT_MESSAGE_CHANGE;
    bool allows_one = needs_one || type == RAFT_MESSAGE_SNAPSHOT;
    if (type != RAFT_MESSAGE_APPEND && (count < needs_one || count > allows_one))
        return false;
    if (!read_entries(reader, message, count))
        return false;
    if (reader->left == 0)
        return true;
    message->incarnation = frame_take_number(reader, 8);
    return message->incarnation != 0;
}

const char *message_read_frame(const struct frame *frame, struct raft_message *message)
{
    *message = (struct raft_message){0};
    if (frame->kind != FRAME_MESSAGE)
        return "it sent an unexpected frame";
    struct frame_reader reader = {.at = frame->payload, .left = frame->length};
    if (read_message(&reader, message) && !reader.failed && reader.left == 0)
        return NULL;
    raft_message_release(message);
    return "a frame is malformed";
}

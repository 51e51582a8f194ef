/* Encodes the payloads that the core itself reads. Numbers are little-endian, and a text is its
 * length in one byte, followed by its characters.
 *
 *   membership   index (8 bytes), count (1), and that many members, sorted by name
 *   member       name, address, voter (1), incarnation (8)
 *   change       name, address */
#include <string.h>

#include "examples/raftkv/core/raft_state.h"

struct reader {
    const struct raft_payload *payload;
    size_t at;
    bool failed;
};

static uint8_t *put_number(uint8_t *at, uint64_t number, unsigned bytes)
{
    for (unsigned i = 0; i < bytes; i++)
        *at++ = (uint8_t)(number >> 8 * i);
    return at;
}

static uint8_t *put_text(uint8_t *at, const char *text)
{
    at = put_number(at, strlen(text), 1);
    while (*text)
        *at++ = (uint8_t)*text++;
    return at;
}

static uint64_t take_number(struct reader *reader, unsigned bytes, uint64_t least, uint64_t most)
{
    uint64_t number = 0;
    reader->failed |= !reader->payload || reader->at + bytes > reader->payload->length;
    for (unsigned i = 0; i < bytes && !reader->failed; i++)
        number |= (uint64_t)reader->payload->bytes[reader->at++] << 8 * i;
    reader->failed |= number < least || number > most;
    return reader->failed ? 0 : number;
}

/* Names and addresses consist of visible ASCII characters. */
static void take_text(struct reader *reader, char *text, size_t least, size_t most)
{
    for (uint64_t length = take_number(reader, 1, least, most); length > 0; length--)
        *text++ = (char)take_number(reader, 1, '!', '~');
    *text = '\0';
}

struct raft_payload *raft_encode_membership(const struct raft_membership *membership)
{
    uint8_t bytes[sizeof(*membership)];
    uint8_t *at = put_number(put_number(bytes, membership->index, 8), membership->count, 1);
    for (uint8_t i = 0; i < membership->count; i++) {
        const struct raft_member *member = &membership->members[i];
        at = put_text(put_text(at, member->name), member->address);
        at = put_number(put_number(at, member->voter, 1), member->incarnation, 8);
    }
    return raft_payload_create(bytes, (size_t)(at - bytes));
}

bool raft_decode_membership(const struct raft_payload *payload, struct raft_membership *membership)
{
    struct reader reader = {.payload = payload};
    bool has_voter = false;
    membership->index = take_number(&reader, 8, 1, UINT64_MAX);
    membership->count = (uint8_t)take_number(&reader, 1, 1, RAFT_NODES_MAX);
    for (uint8_t i = 0; i < membership->count; i++) {
        struct raft_member *member = &membership->members[i];
        take_text(&reader, member->name, 1, RAFT_NAME_MAX);
        take_text(&reader, member->address, 0, RAFT_ADDRESS_MAX);
        member->voter = take_number(&reader, 1, 0, 1);
        member->incarnation = take_number(&reader, 8, 0, UINT64_MAX);
        member->node = RAFT_NONE;
        has_voter |= member->voter;
        reader.failed |= i > 0 && strcmp(member[-1].name, member->name) >= 0;
    }
    return !reader.failed && reader.at == payload->length && has_voter;
}

bool raft_entry_is_valid(const struct raft_entry *entry, uint64_t index)
{
    struct raft_membership membership;
    return entry->type != RAFT_ENTRY_MEMBERSHIP ||
           (raft_decode_membership(entry->payload, &membership) && membership.index == index);
}

struct raft_payload *raft_encode_change(const struct raft_change *change)
{
    uint8_t bytes[sizeof(*change)];
    const uint8_t *end = put_text(put_text(bytes, change->name), change->address);
    return raft_payload_create(bytes, (size_t)(end - bytes));
}

bool raft_decode_change(const struct raft_message *message, struct raft_change *change)
{
    if (message->entry_count != 1 || message->code > RAFT_TRANSFER)
        return false;
    struct reader reader = {.payload = message->entries[0].payload};
    change->kind = (enum raft_change_kind)message->code;
    take_text(&reader, change->name, change->kind != RAFT_TRANSFER, RAFT_NAME_MAX);
    take_text(&reader, change->address, 0, RAFT_ADDRESS_MAX);
    return !reader.failed && reader.at == reader.payload->length;
}

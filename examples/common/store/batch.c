/* Encodes, checks and replays batches. */
#include "examples/common/store/batch.h"

#include <errno.h>

#include "proxy/base/crc32c.h"

enum {
    BATCH_MAGIC = 0x42766b52,
    ITEM_HARD_STATE = 1,
    ITEM_TRUNCATION,
    ITEM_ENTRY,
    ITEM_CHECKPOINT
};
enum { KIND_NOOP, KIND_COMMAND, KIND_MEMBERSHIP };

static void put(uint8_t *at, uint64_t value, unsigned bytes)
{
    for (unsigned i = 0; i < bytes; i++)
        at[i] = (uint8_t)(value >> (8 * i));
}

static uint64_t get(const uint8_t *at, unsigned bytes)
{
    uint64_t value = 0;
    for (unsigned i = 0; i < bytes; i++)
        value |= (uint64_t)at[i] << (8 * i);
    return value;
}

void batch_add_hard_state(struct text *body, uint64_t term, uint8_t vote)
{
    uint8_t item[10] = {ITEM_HARD_STATE};
    put(item + 1, term, 8);
    item[9] = vote;
    text_append_bytes(body, item, sizeof(item));
}

void batch_add_truncation(struct text *body, uint64_t first)
{
    uint8_t item[9] = {ITEM_TRUNCATION};
    put(item + 1, first, 8);
    text_append_bytes(body, item, sizeof(item));
}

void batch_add_entry(struct text *body, uint64_t index, const struct store_entry *entry)
{
    uint8_t item[22] = {ITEM_ENTRY};
    put(item + 1, index, 8);
    put(item + 9, entry->term, 8);
    item[17] = entry->is_membership ? KIND_MEMBERSHIP : entry->bytes ? KIND_COMMAND : KIND_NOOP;
    put(item + 18, entry->length, 4);
    text_append_bytes(body, item, sizeof(item));
    if (entry->length)
        text_append_bytes(body, entry->bytes, entry->length);
}

void batch_add_checkpoint(struct text *body, uint64_t snapshot_index, uint64_t last_index)
{
    uint8_t item[17] = {ITEM_CHECKPOINT};
    put(item + 1, snapshot_index, 8);
    put(item + 9, last_index, 8);
    text_append_bytes(body, item, sizeof(item));
}

/* Returns the checksum of the length and the sequence, which continues over the body. */
static uint32_t begin_checksum(uint32_t salt, const uint8_t *header)
{
    return crc32c(salt, header + 4, 12);
}

void batch_make_header(uint8_t *header, uint32_t salt, uint64_t sequence, const void *body,
                       size_t length)
{
    put(header, BATCH_MAGIC, 4);
    put(header + 4, length, 4);
    put(header + 8, sequence, 8);
    put(header + 16, crc32c(begin_checksum(salt, header), body, length), 4);
}

bool batch_read_header(const uint8_t *bytes, size_t available, uint32_t salt,
                       struct batch_header *header)
{
    if (available < BATCH_HEADER_BYTES || get(bytes, 4) != BATCH_MAGIC)
        return false;
    *header = (struct batch_header){
        .body = get(bytes + 4, 4),
        .sequence = get(bytes + 8, 8),
        .begun = begin_checksum(salt, bytes),
        .checksum = (uint32_t)get(bytes + 16, 4),
    };
    return header->body > 0 && header->body <= BATCH_BODY_MAX &&
           header->body <= available - BATCH_HEADER_BYTES;
}

bool batch_is_intact(const uint8_t *bytes, size_t available, uint32_t salt,
                     struct batch_header *header)
{
    return batch_read_header(bytes, available, salt, header) &&
           crc32c(header->begun, bytes + BATCH_HEADER_BYTES, header->body) == header->checksum;
}

[[nodiscard]]
static int play_entry(const uint8_t *at, size_t available, struct replay *replay, size_t *used)
{
    uint32_t length = (uint32_t)get(at + 18, 4);
    if (at[17] > KIND_MEMBERSHIP || length > available - 22 || length > STORE_ENTRY_MAX)
        return -EBADMSG;
    const struct store_entry entry = {get(at + 9, 8), at[17] == KIND_NOOP ? NULL : at + 22, length,
                                      at[17] == KIND_MEMBERSHIP};
    *used = 22 + length;
    return replay_entry(replay, get(at + 1, 8), &entry);
}

int batch_play(const uint8_t *body, size_t length, struct replay *replay)
{
    int code = 0;
    for (size_t at = 0, used = 0; at < length && !code; at += used) {
        const uint8_t *item = body + at;
        size_t available = length - at;
        if (item[0] == ITEM_HARD_STATE && available >= 10) {
            used = 10;
            replay->has_hard_state = true;
            replay->term = get(item + 1, 8);
            replay->vote = item[9];
        } else if (item[0] == ITEM_TRUNCATION && available >= 9) {
            used = 9;
            code = replay_truncation(replay, get(item + 1, 8));
        } else if (item[0] == ITEM_CHECKPOINT && available >= 17) {
            used = 17;
            replay_checkpoint(replay, get(item + 1, 8), get(item + 9, 8));
        } else if (item[0] == ITEM_ENTRY && available >= 22) {
            code = play_entry(item, available, replay, &used);
        } else {
            code = -EBADMSG;
        }
    }
    return code;
}

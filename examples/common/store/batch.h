/* Encodes and decodes the batches of the log. This header is internal to the store.
 *
 *   header  magic u32 "RkvB", body length u32, sequence u64, CRC32C u32 of (length, sequence, body)
 *   body    items: type u8, then
 *             hard state  term u64, vote u8
 *             truncation  first u64: removes the entries from this index on
 *             entry       index u64, term u64, kind u8, length u32, bytes
 *             checkpoint  index u64, last u64: the log continues the snapshot with this index,
 *                         and ends at `last`
 *
 * Numbers are little-endian, and the sequence counts batches from 1. The checksum starts from
 * the file's random salt, so a client cannot forge a batch inside a stored value. */
#ifndef COMMON_STORE_BATCH_H
#define COMMON_STORE_BATCH_H

#include <stdbool.h>

#include "examples/common/store/replay.h"
#include "proxy/base/text.h"

enum { BATCH_HEADER_BYTES = 20, BATCH_BODY_MAX = 1 << 30 };

/* Appends items to a body. */
void batch_add_hard_state(struct text *body, uint64_t term, uint8_t vote);
void batch_add_truncation(struct text *body, uint64_t first);
void batch_add_entry(struct text *body, uint64_t index, const struct store_entry *entry);
void batch_add_checkpoint(struct text *body, uint64_t snapshot_index, uint64_t last_index);
/* Fills header (BATCH_HEADER_BYTES) for body. */
void batch_make_header(uint8_t *header, uint32_t salt, uint64_t sequence, const void *body,
                       size_t length);

struct batch_header {
    size_t body; /* the length of the body in bytes */
    uint64_t sequence;
    uint32_t begun;    /* This is the checksum of the header, which continues over the body. */
    uint32_t checksum; /* This is the expected result. */
};

/* Returns true if a plausible header begins at `bytes`, and its whole body is available. */
bool batch_read_header(const uint8_t *bytes, size_t available, uint32_t salt,
                       struct batch_header *header);
/* Does the same, and also verifies the checksum. */
bool batch_is_intact(const uint8_t *bytes, size_t available, uint32_t salt,
                     struct batch_header *header);
/* Replays the body of an intact batch. Returns -EBADMSG at the first invalid item. */
[[nodiscard]]
int batch_play(const uint8_t *body, size_t length, struct replay *replay);

#endif

/* Encodes and parses the file that holds a snapshot. Followers receive the same bytes. */
#ifndef RAFTKV_NODE_SNAPSHOT_FILE_H
#define RAFTKV_NODE_SNAPSHOT_FILE_H

#include "examples/raftkv/core/raft.h"
#include "examples/raftkv/node/sessions.h"

enum { SNAPSHOT_END_BYTES = 9 };

/* Appends everything that comes before the keys, and tells `kv` to append those to `out` as
 * kv_save_more or a write reaches them. */
void snapshot_file_begin(struct bytes *out, const struct raft_snapshot *snapshot, struct kv *kv,
                         const struct sessions *sessions, uint32_t bugs);
/* Appends the end of the file. `checksum` is the CRC32C of all earlier bytes. */
void snapshot_file_end(struct bytes *out, uint32_t checksum);
/* Returns whether these SNAPSHOT_END_BYTES are the end of a file with that checksum. */
bool snapshot_file_is_end(const uint8_t *bytes, uint32_t checksum);

/* A reader builds a state machine from a file that arrives in pieces. It starts zeroed. */
struct snapshot_reader {
    struct raft_snapshot snapshot;
    struct kv *kv;
    struct sessions sessions;
    struct bytes pending; /* This is the beginning of the next record. */
    uint32_t checksum;
    uint8_t last_type;
};

/* Parses the next piece. Returns false if the file is invalid. */
bool snapshot_reader_add(struct snapshot_reader *reader, const uint8_t *bytes, size_t length);
/* Returns whether the file has ended with the right checksum. Trust nothing before that. */
bool snapshot_reader_is_complete(const struct snapshot_reader *reader);
/* Frees what the reader holds, and zeroes it. */
void snapshot_reader_clear(struct snapshot_reader *reader);

#endif

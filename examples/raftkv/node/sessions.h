/* The session table makes a retried write take effect exactly once. It is part of the replicated
 * state machine, and sessions.c explains how it works. */
#ifndef RAFTKV_NODE_SESSIONS_H
#define RAFTKV_NODE_SESSIONS_H

#include "examples/raftkv/node/kv.h"

/* All nodes must expire the same sessions, so these limits may never change. */
enum {
    SESSIONS_MAX = 16384,
    SESSIONS_SMALL_REPLY = 128,     /* Only an EXEC has a reply of more bytes than this. */
    SESSIONS_LARGE_BYTES = 8 << 20, /* This limits the sum of all larger replies. */
};

/* These numbers are in logs, in the place of a kv_operation. */
enum sessions_operation { SESSIONS_OPEN = 128, SESSIONS_CLOSE, SESSIONS_ONCE };

/* A zeroed table is empty. */
struct sessions {
    struct sessions_entry *entries; /* They are sorted by ID. */
    size_t count, capacity;
    size_t large_bytes;
};

/* Frees the table and leaves it empty. */
void sessions_clear(struct sessions *sessions);

/* Appends a command for the log. SESSIONS_ONCE must be followed by a command of kv_encode. */
void sessions_encode_command(struct bytes *out, enum sessions_operation operation, uint64_t id,
                             uint64_t sequence);
/* Applies the command of the log entry at `index`, and appends its reply in RESP2. A command that
 * has nothing to do with sessions goes straight to kv_apply. `bugs` are the planted ones. */
void sessions_apply(struct sessions *sessions, struct kv *kv, uint32_t bugs, uint64_t index,
                    struct resp_argument command, struct bytes *reply);

/* Appends the table to a snapshot. It takes 29 bytes and the last reply for each session. */
void sessions_encode(const struct sessions *sessions, uint32_t bugs, struct bytes *out);
/* Replaces the table with what sessions_encode wrote. If the bytes are invalid, it returns false
 * and leaves the table empty. */
bool sessions_decode(struct sessions *sessions, const uint8_t *bytes, size_t length);

#endif

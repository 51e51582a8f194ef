/* The store is the durable log of a node. Its directory has two files.
 *
 *   identity   The format, node and cluster, as text. A node with another name is refused. This
 *              file is created last, so a directory that has it but no log has lost acknowledged
 *              data, and is refused too.
 *   log        12 bytes of magic, a random salt of 4 bytes, the CRC32C u32 of both, and then
 *              batches. The file is append-only, and is locked while it is open.
 *
 * A batch holds the hard state, truncations and entries of one turn. It has one CRC32C and is
 * stored with one write and one fdatasync. A crash can therefore damage only the last batch,
 * which was never acknowledged and is truncated at startup. A damaged batch that is followed by
 * an intact one means corruption, and the store refuses to open.
 *
 * After a failed write or fdatasync the state of the disk is unknown, because the kernel drops
 * the dirty pages. The caller must exit and must not retry. The failed batch is truncated, and
 * the next start rewrites the last batch that it finds before relying on it. */
#ifndef COMMON_STORE_STORE_H
#define COMMON_STORE_STORE_H

#include <stdint.h>

#include "examples/common/store/files.h"

enum { STORE_ENTRY_MAX = 4 << 20 };

struct store;

struct store_entry {
    uint64_t term;
    const uint8_t *bytes; /* This is NULL for a no-op, which is stored as kind 0 instead of 1. */
    uint32_t length;
};

/* What is in the log, in the order it was written. Each returns 0 or a negative errno, which ends
 * the opening. */
struct store_visitor {
    void *context;
    int (*hard_state)(void *context, uint64_t term, uint8_t vote);
    /* Replaces whatever was there from index on. The payload is borrowed. */
    int (*entry)(void *context, uint64_t index, const struct store_entry *entry);
    bool accepts_torn_tail; /* This turns on a planted bug. */
};

struct store_report {
    uint64_t batches;    /* good ones read */
    uint64_t torn_at;    /* file offset where a torn tail was cut off; 0 when there was none */
    uint64_t torn_bytes; /* its length */
};

/* Opens or creates directory (one level, mode 0700) for this node of this cluster, and plays the
 * log to visitor; when it returns, all of that is on the disk. node, cluster: one-line text,
 * compared for identity. *report may be NULL. Errors: -EBUSY another process has it; -EPERM it
 * belongs to another node or cluster; -ENOENT its log is gone; -EBADMSG corruption, the message
 * names the file and offset; -errno of the system. */
int store_open(const char *directory, const char *node, const char *cluster,
               const struct store_visitor *visitor, struct store **store,
               struct store_report *report, struct error *error);
/* Does the same in a directory that is already open. The store closes it, even if this fails. */
int store_open_in(const struct store_files *files, const char *node, const char *cluster,
                  const struct store_visitor *visitor, struct store **store,
                  struct store_report *report, struct error *error);
void store_close(struct store *store); /* what was not synced is lost. NULL is fine */

/* Add to the batch in memory; nothing is written before store_sync. */
void store_add_hard_state(struct store *store, uint64_t term, uint8_t vote);
/* Entries from first on are gone; nothing to do when there are none. */
void store_add_truncation(struct store *store, uint64_t first);
/* index is one past the last one that is stored or added. */
void store_add_entry(struct store *store, uint64_t index, const struct store_entry *entry);

/* Writes the batch and waits until it is on the disk; nothing to do when it is empty. A negative
 * errno is final (see above). */
int store_sync(struct store *store, struct error *error);
/* Writes the batch without syncing it. Only a planted bug relies on that. */
int store_write(struct store *store, struct error *error);

#endif

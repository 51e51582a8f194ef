/* The store is the durable log of a node. Its directory is locked while it is open.
 *
 *   identity   The format, node and cluster, as text. A node with another name is refused. This
 *              file is created last, so a directory that has it but no log has lost acknowledged
 *              data, and is refused too.
 *   log        12 bytes of magic, a random salt of 4 bytes, the CRC32C u32 of both, and then
 *              batches, which are only appended. Zeros may follow the last one.
 *   log.2      A second file of the same kind. The two take turns.
 *   snapshot   The state up to some index. The store does not interpret it.
 *
 * Format 1 has only the first two files. The store migrates to format 2 just before it needs it,
 * by adding an empty log.2 and then replacing the identity. No data is copied.
 *
 * A batch holds the hard state, truncations and entries of one turn. It has one CRC32C and is
 * stored with one write and one fdatasync. A crash can therefore damage only the last batch,
 * which was never acknowledged and is truncated at startup. A damaged batch that is followed by
 * an intact one means corruption, and the store refuses to open.
 *
 * After a failed write or fdatasync the state of the disk is unknown, because the kernel drops
 * the dirty pages. The caller must exit and must not retry. The failed batch is truncated, and
 * the next start rewrites the last batch that it finds before relying on it.
 *
 * The log is compacted without copying entries.
 *
 *   1. store_rotate sends new batches to the other, empty log file.
 *   2. The caller stores a snapshot that covers all entries of the older file (job.h).
 *   3. store_checkpoint records in the log that this snapshot exists.
 *   4. The job from store_begin_recycling empties the older file. */
#ifndef COMMON_STORE_STORE_H
#define COMMON_STORE_STORE_H

#include <stdint.h>

#include "examples/common/store/job.h"

enum { STORE_ENTRY_MAX = 4 << 20 };

#define STORE_ADVICE "Restore the directory, or replace the node with RAFT REMOVE and RAFT ADD"

struct store;

struct store_entry {
    uint64_t term;
    const uint8_t *bytes; /* This is NULL for a no-op. */
    uint32_t length;
    bool is_membership; /* Such an entry needs format 2. */
};

/* A position names an entry, such as the last one that a snapshot covers. */
struct store_position {
    uint64_t index, term;
};

/* A visitor receives the snapshot, the latest hard state and the entries after the snapshot, in
 * this order. All bytes are borrowed. A function that returns a negative errno ends the opening. */
struct store_visitor {
    void *context;
    int (*hard_state)(void *context, uint64_t term, uint8_t vote);
    int (*entry)(void *context, uint64_t index, const struct store_entry *entry);
    /* This may be NULL if the caller never stores a snapshot. */
    int (*snapshot)(void *context, const uint8_t *bytes, size_t size,
                    struct store_position *position, struct error *error);
    uint64_t incarnation;   /* A new directory records this. It has format 2 unless this is 0. */
    bool accepts_torn_tail; /* This turns on a planted bug. */
};

struct store_report {
    uint64_t batches;     /* the number of intact batches that were read */
    uint64_t torn_at;     /* A torn write was truncated at this offset, unless it is 0. */
    uint64_t torn_bytes;  /* This was its length. */
    uint64_t incarnation; /* the incarnation that the directory records */
};

/* Opens or creates the directory (one level, mode 0700) for this node of this cluster, and passes
 * its content to the visitor. That content is durable when the function returns. `node` and
 * `cluster` are single lines that must outlive the store, and `report` may be NULL. The errors are
 * -EBUSY if another process has the directory, -EPERM if it belongs to another node or cluster,
 * -ENOENT if a log file is missing, -EBADMSG for corruption, and those of the system. */
[[nodiscard]]
int store_open(const char *directory, const char *node, const char *cluster,
               const struct store_visitor *visitor, struct store **store,
               struct store_report *report, struct error *error);
/* Does the same in a directory that is already open. The store closes it, even if this fails. */
[[nodiscard]]
int store_open_in(const struct store_files *files, const char *node, const char *cluster,
                  const struct store_visitor *visitor, struct store **store,
                  struct store_report *report, struct error *error);
/* Closes the store, which may be NULL. Changes that were not synced are lost. */
void store_close(struct store *store);

/* These functions add to the batch in memory. Nothing is written before store_sync. */
void store_add_hard_state(struct store *store, uint64_t term, uint8_t vote);
/* Removes the entries from `first` on, if there are any. */
void store_add_truncation(struct store *store, uint64_t first);
/* `index` must follow the last entry that was stored or added. */
void store_add_entry(struct store *store, uint64_t index, const struct store_entry *entry);

/* Writes the batch, if there is one, and waits until it is durable. A failure is final. */
[[nodiscard]]
int store_sync(struct store *store, struct error *error);
/* Writes the batch without syncing it. Only a planted bug relies on that. */
[[nodiscard]]
int store_write(struct store *store, struct error *error);

/* Migrates the directory to format 2 if necessary. Call it before storing a snapshot. */
[[nodiscard]]
int store_migrate(struct store *store, struct error *error);
/* Returns the size of both log files together. */
uint64_t store_log_bytes(const struct store *store);
/* Begins a compaction, unless one has begun. */
[[nodiscard]]
int store_rotate(struct store *store, struct error *error);
/* Returns true if a compaction has begun, with the index that a snapshot must cover to end it. */
bool store_is_rotated(const struct store *store, uint64_t *index);
/* Records durably that the snapshot with this index is durable, and that the log continues it up to
 * `last_index`. If the two are equal, all entries are discarded. */
[[nodiscard]]
int store_checkpoint(struct store *store, uint64_t index, uint64_t last_index, struct error *error);
/* If a checkpoint covers the older log file, fills in a job to empty it and returns true. */
bool store_begin_recycling(const struct store *store, struct store_job *job);
/* Call this when that job has succeeded. */
void store_end_recycling(struct store *store);

#endif

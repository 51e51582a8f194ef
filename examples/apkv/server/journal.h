/* The journal stores every change of the replica in the durable log of examples/common/store.
 *
 * Each DIR/journal-N is one log. When it has grown to several times the size of the data, a new
 * log is started. New changes go there, and the existing data is copied to it in portions. Then
 * the old log is deleted. Merging tolerates reordering and duplicates, so a node reads all logs
 * that it finds at startup, and a crash never needs a repair. */
#ifndef APKV_SERVER_JOURNAL_H
#define APKV_SERVER_JOURNAL_H

#include "examples/apkv/core/replica.h"
#include "proxy/base/error.h"

struct journal;

/* Opens or creates the node's directory, and loads its content into the replica. Returns -EBUSY if
 * another process has it open, -EPERM if it belongs to another node, or -EBADMSG if it is
 * damaged. */
[[nodiscard]]
int journal_open(const char *directory, const char *node, struct replica *replica,
                 struct journal **journal, struct error *error);
/* Closes the journal, which may be NULL. Unsynced changes are lost. */
void journal_close(struct journal *journal);

/* Buffers the replica's changes in memory. */
void journal_add(struct journal *journal, const struct bytes *changes);
size_t journal_waiting_bytes(const struct journal *journal); /* Counts the unsynced bytes. */
/* Makes all added changes durable. The caller must exit if this fails. */
[[nodiscard]]
int journal_sync(struct journal *journal, struct error *error);
/* Starts a compaction if one is due, or copies the next portion. Call it once in each turn. It sets
 * *more while there is more to copy. The caller must exit if this fails. */
[[nodiscard]]
int journal_renew(struct journal *journal, const struct replica *replica, bool *more,
                  struct error *error);

#endif

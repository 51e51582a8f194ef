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

/* Opens or creates directory for the node of this name, and gives replica all that is there.
 * Errors: -EBUSY another process has it; -EPERM it is another node's; -EBADMSG it is damaged. */
int journal_open(const char *directory, const char *node, struct replica *replica,
                 struct journal **journal, struct error *error);
void journal_close(struct journal *journal); /* what was not synced is lost. NULL is fine */

/* Adds changes of the replica in memory. */
void journal_add(struct journal *journal, const struct bytes *changes);
size_t journal_waiting_bytes(const struct journal *journal); /* added and not synced */
/* Makes all of it durable. A failure is final: exit. */
int journal_sync(struct journal *journal, struct error *error);
/* Begins the next log when that is worth it, or copies a portion to it: to be called once in a
 * turn. True in *more while there is more to copy. A failure is final, too. */
int journal_renew(struct journal *journal, const struct replica *replica, bool *more,
                  struct error *error);

#endif

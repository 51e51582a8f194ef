/* The journal of a disk that covers a directory of the user (chaos/disk/fuse/store.h).
 *
 * It describes two trees: the original one that the disk has imported, and the durable one that the
 * node has made of it. A record is a struct journal_record in the machine's byte order, followed by
 * a text and its NUL. A later record replaces an earlier one about the same file or name. Records
 * count only if a commit follows them, so the writer may be killed at any time.
 *
 * A later release must be able to recover this format. A change needs a new JOURNAL_MAGIC. */
#ifndef SEVER_CHAOS_DISK_JOURNAL_H
#define SEVER_CHAOS_DISK_JOURNAL_H

#include <stdbool.h>

#include "proxy/base/text.h"

enum { JOURNAL_MAGIC = 0x314a5653, JOURNAL_ROOT = 1 };

enum journal_kind {
    JOURNAL_ORIGINAL, /* The file `number` had this name in `directory`, and this status. */
    JOURNAL_NAME,     /* This name in `directory` refers to `number`, or to nothing if that is 0. */
    JOURNAL_FILE,     /* The file `number` has this status. The text is a symbolic link's target. */
    JOURNAL_COMMIT,   /* `number` has the flags below, and status.inode is that of the store. */
};

enum {
    JOURNAL_IS_FINAL = 1,    /* The disk has ended in order, so no name or time is missing. */
    JOURNAL_IS_DETACHED = 2, /* The user has replaced the whole directory. */
};

struct journal_status {
    uint64_t inode, size, links;
    int64_t accessed_ns, modified_ns;
    int64_t changed_ns; /* This is 0 if it cannot show a change. */
    uint32_t mode, uid, gid, device;
};

struct journal_record {
    uint32_t magic, kind;
    uint64_t directory, number; /* The root's original name is in the directory 0. */
    struct journal_status status;
};

struct journal_entry {
    struct journal_record record;
    const char *text;
};

struct journal {
    struct journal_entry *entries;
    size_t count;
    struct journal_record commit; /* This is the last commit. */
};

struct journal_range {
    const struct journal_entry *first;
    size_t count;
};

void journal_append(struct text *out, struct journal_record record, const char *text);

/* The result points into `bytes`, and the caller frees journal->entries even after a failure.
 * Returns -EINVAL for anything but a prefix of a journal that has at least one commit. */
[[nodiscard]]
int journal_parse(const char *bytes, size_t length, struct journal *journal);

/* Returns the original or durable names of a directory, in the order of strcmp. */
struct journal_range journal_list(const struct journal *journal, enum journal_kind kind,
                                  uint64_t directory);
/* These return NULL if there is no such entry. Every durable name has its file. */
const struct journal_entry *journal_find_name(const struct journal *journal, enum journal_kind kind,
                                              uint64_t directory, const char *name);
const struct journal_entry *journal_find_file(const struct journal *journal, uint64_t number);

#endif

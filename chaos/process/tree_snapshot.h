/* Remembers what a directory tree was like, so that a private view of it can be put back into that
 * state (private_view.h).
 *
 * A snapshot is taken before every run that may need it, so it has to be cheap. It lists the
 * directories breadth first, and keeps the contents of small files in memory, until it reaches its
 * limits. It does not look into other file systems, and it ignores version control,
 * node_modules and sever-results. */
#ifndef SEVER_CHAOS_PROCESS_TREE_SNAPSHOT_H
#define SEVER_CHAOS_PROCESS_TREE_SNAPSHOT_H

#include <stdbool.h>
#include <sys/stat.h>

#include "proxy/base/text.h"

struct tree_snapshot_entry {
    char *path; /* It is relative to the root, whose own path is ".". */
    mode_t mode;
    off_t size;
    struct timespec modified;
    bool is_known;       /* The snapshot has this file's content, or this directory's entries. */
    struct text content; /* For a symbolic link, this is its target. */
    size_t first, count; /* The entries of a directory are adjacent, and sorted by name. */
};

struct tree_snapshot {
    struct tree_snapshot_entry *entries;
    size_t count;
    int64_t taken_ns; /* This is a time of the wall clock. */
};

struct tree_snapshot_limits {
    size_t entries, bytes;
    const char *skipped; /* This absolute path of a directory is not looked into. It may be NULL. */
};

/* `root` is absolute and has no symbolic links. What cannot be read stays unknown. */
struct tree_snapshot tree_snapshot_take(const char *root, struct tree_snapshot_limits limits);
/* Removes what is new below the open directory, and writes back what has changed or is missing.
 * Returns false if a difference remains. It must never be called on the user's own files. */
bool tree_snapshot_restore(const struct tree_snapshot *snapshot, int root_fd);
/* Returns whether something may have changed below a directory that the snapshot has not listed.
 * `root` and `skipped` are those with which it was taken. */
bool tree_snapshot_misses_change(const struct tree_snapshot *snapshot, const char *root,
                                 const char *skipped);
/* Returns whether a known file or link contains the text. */
bool tree_snapshot_mentions(const struct tree_snapshot *snapshot, const char *text);
void tree_snapshot_free(struct tree_snapshot *snapshot);

#endif

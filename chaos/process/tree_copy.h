/* Copies a directory tree of limited size. */
#ifndef SEVER_CHAOS_PROCESS_TREE_COPY_H
#define SEVER_CHAOS_PROCESS_TREE_COPY_H

#include <stdbool.h>
#include <stdint.h>

struct tree_size {
    uint64_t entries, bytes;
};

extern const struct tree_size tree_copy_max;

/* Measures a file or a tree without the contents of `skipped`. Returns false as soon as the size
 * exceeds the limit. */
bool tree_fits(const char *path, const char *skipped, struct tree_size limit,
               struct tree_size *size);

/* Copies the directories, regular files and symbolic links below `from` into the new directory
 * `to`, with their permissions and times. It leaves out what the caller may not read, and the
 * contents of the directory `skipped`. Returns 0 or -errno, which is -EFBIG for too large a
 * tree. Only root can keep the owners. */
[[nodiscard]]
int tree_copy(const char *from, const char *to, const char *skipped, bool keeps_owners);
/* Works like tree_copy, but `to` may exist, and keeps the files that it has. */
[[nodiscard]]
int tree_merge(const char *from, const char *to);

#endif

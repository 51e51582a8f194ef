/* Works inside a directory tree without leaving it through a symbolic link or a mount. Mounts are
 * compared by ID, because a bind mount can have the same device number as its parent. */
#ifndef SEVER_BASE_FILE_TREE_H
#define SEVER_BASE_FILE_TREE_H

#include <stdbool.h>

/* Opens `path`, which is relative to the directory `root` and has no "..", with O_PATH. A symbolic
 * link at its end is opened itself, unless `flags` is O_DIRECTORY instead of 0. Returns the
 * descriptor or -errno, which is -EXDEV for a mount and -ENOTDIR for a link on the way. */
[[nodiscard]]
int file_tree_open(int root, const char *path, int flags);

/* Deletes as much as it can inside the directory `path` below `root`. Mounts and their contents are
 * kept. Returns 0 if the directory is now empty, and the first -errno otherwise. */
[[nodiscard]]
int file_tree_empty(int root, const char *path);

/* Describes an error code of these functions. */
const char *file_tree_describe_error(int code);

/* Returns whether the path is the directory or lies below it. Neither has symbolic links. */
bool file_tree_is_within(const char *path, const char *directory);

#endif

/* Covers a file of the host with a read-only file in memory. The caller must have one thread, and a
 * mount namespace from which mounts do not propagate.
 *
 * The kernel removes a cover when the host replaces the file below it. A symbolic link is therefore
 * covered itself, so that it does not matter what happens to its target. */
#ifndef SEVER_BASE_COVER_H
#define SEVER_BASE_COVER_H

#include "proxy/base/error.h"

/* Pass this instead of a pidfd to choose the caller's own mount namespace. Any other namespace
 * changes the caller's working directory to the root. */
enum { COVER_HERE = -1 };

/* Covers `path` in the mount namespace of the process `pidfd`. Unless `writable` is NULL, it
 * receives a descriptor through which the content can be changed. Returns 0 or -errno. */
[[nodiscard]]
int cover_file(const char *path, const char *content, int pidfd, int *writable,
               struct error *error);
/* Covers `path` in that namespace with the file that the caller sees there. */
[[nodiscard]]
int cover_share(const char *path, int pidfd, struct error *error);

#endif

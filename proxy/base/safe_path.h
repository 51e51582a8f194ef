/* Opens directories and files that only their owner can change. A path is refused if another user
 * can write to it or has replaced it with a link.
 *
 * A path counts as writable by others if "other" or its group has write permission. The exception
 * is a group with the owner's ID, because most systems give each user a private group. */
#ifndef SEVER_PROXY_BASE_SAFE_PATH_H
#define SEVER_PROXY_BASE_SAFE_PATH_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* Opens a directory that this user owns and nobody else can write to. It must not be a link. Open
 * its contents beneath the descriptor. `parent` is as for openat. Returns the descriptor, or -errno
 * (-EPERM if another user owns it) with the name as the place. */
[[nodiscard]]
int safe_path_open_directory(int parent, const char *name, struct error *error);

/* Does the same for a directory that the user named, and creates it if necessary (setting *made).
 * Links in the path are followed if they belong to the user or to root. */
[[nodiscard]]
int safe_path_make_directory(const char *path, bool *made, struct error *error);

/* Opens an existing directory that the user has named, to read from it with safe_path_open_beneath.
 * It may belong to anyone. Links in the path are followed only if they are this user's or root's.
 * Returns the descriptor, or -errno with the path as place. */
[[nodiscard]]
int safe_path_find_directory(const char *path, struct error *error);

/* Opens a regular file below a directory for reading. `name` is relative and may have several
 * components. No link is followed, ".." is refused, and a FIFO or a device is not opened. An entry
 * that does not belong to the directory's owner must be readable by everyone, so the owner cannot
 * reach someone else's private file through a hard link or a renamed directory. Returns the
 * descriptor, or -errno (-EPERM for a refusal) with "SHOWN/NAME" as place. */
[[nodiscard]]
int safe_path_open_beneath(int directory, const char *shown, const char *name, struct error *error);

/* Returns whether only this user and root can rename the directory, a directory above it, or an
 * entry that this user creates in it. Only then is it safe to use such an entry by its path. */
bool safe_path_is_stable(const char *path);

/* Opens an untrusted path for reading. It must be a regular file that belongs to this user or root,
 * has one hard link, and is not writable by others. The last component must not be a symbolic link.
 * Returns the descriptor, or -errno (-EPERM for an unsuitable file) with the path as the error's
 * place. */
[[nodiscard]]
int safe_path_open_file(const char *path, struct error *error);

#endif

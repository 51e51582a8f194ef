/* Folders and files that only their owner can change. What another user can write, or has put a
 * link in place of, is refused instead of trusted.
 *
 * Others can write where "others" may, and where the group may, unless the group has the owner's
 * number: most systems give each user a group of his own. */
#ifndef SEVER_PROXY_BASE_SAFE_PATH_H
#define SEVER_PROXY_BASE_SAFE_PATH_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* Opens a folder of this user's own that nobody else can write to. It must not be a link itself;
 * what is in it is to be opened beneath the descriptor. parent: as openat's. The descriptor, or
 * -errno (-EPERM when it isn't his) with the name as place. */
int safe_path_open_directory(int parent, const char *name, struct error *error);

/* The same for a folder that the user has named, which is made if it isn't there (*made tells).
 * Links on the way to it are followed when they are his own or root's. */
int safe_path_make_directory(const char *path, bool *made, struct error *error);

/* Opens an existing directory that the user has named, to read from it with safe_path_open_beneath.
 * It may belong to anyone. Links in the path are followed only if they are this user's or root's.
 * Returns the descriptor, or -errno with the path as place. */
int safe_path_find_directory(const char *path, struct error *error);

/* Opens a regular file below a directory for reading. `name` is relative and may have several
 * components. No link is followed, ".." is refused, and a FIFO or a device is not opened. An entry
 * that does not belong to the directory's owner must be readable by everyone, so the owner cannot
 * reach someone else's private file through a hard link or a renamed directory. Returns the
 * descriptor, or -errno (-EPERM for a refusal) with "SHOWN/NAME" as place. */
int safe_path_open_beneath(int folder, const char *shown, const char *name, struct error *error);

/* Returns whether only this user and root can rename the directory, a directory above it, or an
 * entry that this user creates in it. Only then is it safe to use such an entry by its path. */
bool safe_path_path_is_stable(const char *path);

/* Opens for reading a file that somebody else has named: a regular one, this user's own or root's,
 * that nobody else can write to or has under another name. path: without a link at its end. The
 * descriptor, or -errno (-EPERM when it isn't such a file) with the path as place. */
int safe_path_open_file(const char *path, struct error *error);

#endif

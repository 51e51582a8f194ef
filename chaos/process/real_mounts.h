/* Remembers the mounts that this process had before its private view (private_view.h) began. Paths
 * are absolute and have no symbolic links. */
#ifndef SEVER_CHAOS_PROCESS_REAL_MOUNTS_H
#define SEVER_CHAOS_PROCESS_REAL_MOUNTS_H

#include <stdbool.h>
#include <stddef.h>

enum real_mount_kind {
    REAL_MOUNT_LOCAL,
    REAL_MOUNT_OVERLAY,
    REAL_MOUNT_FIXED,     /* No program can create a socket in it, as in /proc or a disk image. */
    REAL_MOUNT_REMOTE,    /* A server or a FUSE daemon provides it. */
    REAL_MOUNT_AUTOMATIC, /* A look inside mounts another file system. */
};

struct real_mount {
    char *path;
    enum real_mount_kind kind;
    bool may_block; /* Nothing may look at it or below it. */
};

/* Reads the kernel's table. With `tests_remote`, a remote file system that responds within a second
 * does not count as blocking. The caller has one thread. Returns 0 or -errno. */
[[nodiscard]]
int real_mounts_read(bool tests_remote);
/* Returns NULL after the last one. Of several mounts at one path, only the topmost is listed. */
const struct real_mount *real_mounts_at(size_t index);
const struct real_mount *real_mounts_find(const char *path);
/* Returns whether there is a mount below the path, but outside `except`, which may be NULL. */
bool real_mounts_exist_below(const char *path, const char *except);
/* Returns whether the way from `outer` to `inner` passes a mount, apart from those two. */
bool real_mounts_exist_between(const char *outer, const char *inner);
/* Returns whether the path is at or below a mount that may block. */
bool real_mounts_may_block(const char *path);

#endif

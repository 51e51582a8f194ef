/* Manages the run directory, which holds the clock pages. */
#ifndef SEVER_DAEMON_DIRECTORY_H
#define SEVER_DAEMON_DIRECTORY_H

#include <limits.h>
#include <stdbool.h>

#include "proxy/base/error.h"

struct directory {
    /* The path is absolute, because processes with other working directories use it. */
    char path[PATH_MAX];
    bool made; /* severd created the directory, so directory_close removes it. */
    int lock_fd;
};

/* Opens the run directory, and locks it until directory_close. The directory `given` is created if
 * necessary, but its parent must exist.
 *
 * If `given` is NULL, a temporary directory is created in /tmp, or in /dev/shm if /tmp is
 * read-only. Other users can traverse it but not list it. Temporary directories that this user's
 * killed severd processes left there are removed.
 *
 * Returns -EBUSY if another process holds the lock, -EPERM if another user owns the directory or
 * can write to it, or another -errno. The error's location is "--run-dir". */
[[nodiscard]]
int directory_open(struct directory *directory, const char *given, struct error *error);
/* Unlocks the directory, and removes it if severd created it and it is empty. Does nothing if it is
 * already closed or directory_open failed. */
void directory_close(struct directory *directory);

#endif

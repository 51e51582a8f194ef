/* Runs sever-disk without sever, for its tests and its benchmark. The server uses the directory
 * "host" below the working directory, and its file system appears at "disk". */
#ifndef SEVER_TESTS_LIB_DISK_MOUNT_H
#define SEVER_TESTS_LIB_DISK_MOUNT_H

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/disk/control.h"

struct disk_mount {
    pid_t server;
    int control;
};

/* Enters a mount namespace. Returns false, with errno, unless this is root and has /dev/fuse. */
bool disk_mount_prepare(void);

/* Returns whether the server has become ready. It ends with the caller at the latest. */
bool disk_mount_start(struct disk_mount *disk, const char *program, const char *names,
                      const char *memory);

/* Returns the server's wait status. */
int disk_mount_stop(struct disk_mount *disk);

#endif

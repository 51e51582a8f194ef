/* What the files of sever-disk share. chaos/disk/control.h describes the program. */
#ifndef SEVER_CHAOS_DISK_FUSE_SERVER_H
#define SEVER_CHAOS_DISK_FUSE_SERVER_H

#define FUSE_USE_VERSION 35
#include <fuse_lowlevel.h>

#include "chaos/disk/control.h"

enum { SERVER_WRITE_MAX = 256 << 10 };

/* The session's user data must be the disk. */
extern const struct fuse_lowlevel_ops server_operations;
extern struct disk_usage server_usage;
struct stat server_status(const struct disk_file *file);
int64_t server_nanoseconds(struct timespec moment);

/* Creates a disk from the working directory. Prints the reason and returns NULL if it cannot. */
struct disk *host_import(const struct disk_options *options);
/* Replaces the imported files with the disk's, whose contents must be durable, and frees the disk.
 * Returns -errno if the host has failed at any time, which has been printed, and 0 otherwise. */
int host_export(struct disk *disk);

#endif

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
/* While this is true, a sync fails with EINTR, unless it is part of a write with O_DSYNC. */
extern bool server_abandons_syncs;
extern bool server_is_losing_power; /* See DISK_EXPECT_POWER_LOSS. */
struct stat server_status(const struct disk_file *file);
int64_t server_nanoseconds(struct timespec moment);
struct timespec server_timespec(int64_t ns);

struct fuse_in_header;
/* Returns DISK_NO_OPERATION for a request that has no effect on what a power loss leaves. */
enum disk_operation aim_classify(const struct fuse_in_header *header);
/* Replaces the aim of the next fault. An aim of all zeros holds no request. */
void aim_set(const struct disk_aim *wanted);
/* Counts a new request if it is a sync. Returns the class of the latest sync. */
const char *aim_count_sync(const struct disk *disk, const struct fuse_in_header *header);
/* Returns whether a request must wait for the fault. */
bool aim_holds(const struct fuse_in_header *header, const char *sync_class);

/* Notes a file in server_usage if it is data outside the volumes. Set synced_ns first. */
void stray_note_sync(const struct disk *disk, const struct disk_file *file);

/* Sets the excluded paths before the import. The list ends with NULL, and is not copied. */
void host_exclude(char *const *paths);
bool host_excludes(const char *path); /* The path is relative, with or without "./". */
/* Creates a disk from the working directory. Prints the reason and returns NULL if it cannot. */
struct disk *host_import(const struct disk_options *options, bool is_journaled);
/* Replaces the imported files with the disk's, whose contents must be durable, and frees the disk.
 * Returns -errno if the host has failed at any time, which has been printed, and 0 otherwise. */
[[nodiscard]]
int host_export(struct disk *disk);

/* Prints a line for the user. */
void host_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints that an action has failed with errno, remembers that, and returns -errno. */
[[nodiscard]]
int host_report(const char *action, const char *path);
/* Sets errno if it returns false. */
bool host_copy_sparsely(int from, int to, off_t size);
bool host_is_same_file(int directory, const char *name, int other_directory, const char *other);

#endif

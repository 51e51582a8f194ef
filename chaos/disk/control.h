/* The control protocol of the FUSE server, sever-disk.
 *
 *     sever-disk ext4|posix MEMORY_BYTES [first-model] [layered|journaled] [./EXCLUDED...]
 *
 * The server's working directory is the one that the mount covers, and its contents count as
 * durable. Descriptor 0 is the mounted /dev/fuse, and descriptor 1 is a SOCK_SEQPACKET socket. The
 * server answers each request on it with one response, and sends a first response by itself when it
 * has read the directory. After a power loss it leaves what survived in the directory, responds,
 * sends a struct disk_trace without its unused entries, and exits. At the end of its input, on
 * SIGTERM, or when the file system is unmounted, it leaves everything there and exits. It exits
 * with status 1 and a message if it fails.
 *
 * An excluded path appears as an empty directory or a FIFO, and its original is left alone.
 *
 * `journaled` is for a directory of the user. Such a disk keeps the changes that others make there,
 * and can be recovered after SIGKILL (chaos/disk/fuse/store.h). */
#ifndef SEVER_CHAOS_DISK_CONTROL_H
#define SEVER_CHAOS_DISK_CONTROL_H

#include "chaos/disk/model.h"
#include "chaos/disk/sync_class.h"
#include "chaos/disk/trace.h"

/* This subdirectory exists until the server has left all files in its working directory. */
#define DISK_STORE ".sever-disk"
/* This one has the files that could not be put into place. The node sees neither of the two. */
#define DISK_CONFLICTS ".sever-conflicts"
/* A layered disk leaves the marks of overlayfs in forms that any file system accepts. A whiteout is
 * a sticky FIFO, an opaque directory has the set-user-ID bit, and a renamed directory contains this
 * link, whose target is its redirect. */
#define DISK_REDIRECT ".sever-redirect"

/* This ioctl, _IO('S', 0x59), syncs the whole file system. It works on any file or directory. */
enum { DISK_IOCTL_SYNC = 0x5359 };

enum { DISK_MARKED_MAX = 16 };

struct disk_interval {
    int64_t first_ns, last_ns;
};

struct disk_request {
    enum {
        DISK_INJECT, /* Applies `fault` with disk_inject, and marks the file that it damages. */
        DISK_MARK,   /* Marks the files and directories that were last modified `during` a time. */
        DISK_COUNT,  /* Only returns effect.counters and `usage`, as every response does. */
        /* Carries out all delayed operations at once. A killed process cannot exit before that. */
        DISK_HURRY,
        /* Stops the disk at the operation of fault.aim, until a power loss or DISK_HURRY. An aim
         * that has not stopped the disk yet outlasts DISK_HURRY, and an empty aim cancels it. */
        DISK_AIM,
        DISK_SETTLE, /* Makes everything durable. No fault affects this, and it is not counted. */
        /* Works like DISK_HURRY, but the waiting syncs have no effect, unless they are part of a
         * write with O_SYNC or O_DSYNC. */
        DISK_ABANDON,
        /* A power loss is about to kill the processes, and it does interrupt such writes. */
        DISK_EXPECT_POWER_LOSS,
        DISK_INHERIT, /* Takes over `syncs` from the server before a power loss. */
    } command;
    struct disk_fault fault;
    uint64_t mark; /* The client chooses this bit, and learns when a file with it is read. */
    struct disk_interval during;
    struct sync_counts syncs;
};

/* How the program has used this server. Like all times here, `synced_ns` is a wall-clock time. */
struct disk_usage {
    uint64_t read_marks;   /* These are the marks of the files that it has read or listed. */
    uint64_t opened_marks; /* These are the marks of the empty files that it has opened to read. */
    int64_t synced_ns;     /* when it last asked for a sync */
    /* In a layered disk, this data file outside the volumes is the latest that it has synced. */
    char stray_path[DISK_PATH_MAX];
    int64_t stray_ns;
    /* For each kind of fault, this is the time of the last operation that it would affect. */
    int64_t exposed_ns[DISK_FAULT_KINDS];
    struct disk_progress progress; /* of DISK_AIM */
    struct sync_counts syncs;
};

struct disk_response {
    int code; /* 0 or -errno */
    struct disk_effect effect;
    struct disk_usage usage;
    /* For DISK_MARK, these are the modification times of files that already had the mark and
     * were modified after the interval. */
    int64_t modified_ns[DISK_MARKED_MAX];
    size_t modified_count;
};

#endif

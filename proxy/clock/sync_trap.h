/* Carries out sync(2) and syncfs(2) for a node's disk.
 *
 * The kernel does not pass these two calls to a FUSE file system, so a program that relies on them
 * would wrongly lose data in a power loss. A seccomp filter reports them instead. A process can
 * have only one such listener, so this shares the filter and the process of the clock tracer. */
#ifndef SEVER_CLOCK_SYNC_TRAP_H
#define SEVER_CLOCK_SYNC_TRAP_H

#include <linux/seccomp.h>
#include <sys/ioctl.h>

/* This request on the root directory of a disk makes all of its files durable. */
#define SYNC_TRAP_IOCTL _IO('S', 0x59)

/* Syncs the disk at this path and completes the reported call. A child does this, because the disk
 * may be slow, and the caller must reap it. This function allocates nothing. */
void sync_trap_respond(int listener, const struct seccomp_notif *call, const char *disk);

#endif

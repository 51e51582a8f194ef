/* Wraps system calls that some supported kernels lack, or that the seccomp profiles of some
 * containers do not allow yet. */
#ifndef SEVER_BASE_KERNEL_H
#define SEVER_BASE_KERNEL_H

#include <stdbool.h>
#include <sys/types.h>

/* Whether this errno of a new system call says that there is no such call. A kernel says ENOSYS; a
 * container's profile that was written before the call often says EPERM. So only for calls that
 * have no use for EPERM themselves. */
bool kernel_lacks(int code);

/* glibc uses new calls such as clone3 by itself, and falls back to old ones only on ENOSYS. If a
 * seccomp profile fails them with EPERM, this makes them fail with ENOSYS for this process and its
 * descendants, which without CAP_SYS_ADMIN also disables set-user-ID. Call it before any thread
 * starts. */
void kernel_let_libc_fall_back(void);

/* Whether this is Linux major.minor or newer. */
bool kernel_is_from(int major, int minor);

/* Closes *fd unless it is negative, and sets it to -1. */
void kernel_close(int *fd);

/* Closes all descriptors from `first` (> 0) on, or has execve close them. 0 or -errno. Allocates
 * nothing, so that a child may call it between fork and execve. */
int kernel_close_from(int first);
int kernel_close_from_at_exec(int first);

/* A descriptor of the process (pidfd), or -1 and errno. glibc has the call from 2.36 on. */
int kernel_open_process(pid_t pid);

#endif

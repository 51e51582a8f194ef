/* Wraps system calls that some supported kernels lack, or that the seccomp profiles of some
 * containers do not allow yet. */
#ifndef SEVER_BASE_KERNEL_H
#define SEVER_BASE_KERNEL_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns whether this errno means that a system call is unavailable. An old kernel returns ENOSYS,
 * and a seccomp profile that predates the call often returns EPERM. Use this only for calls that
 * never return EPERM themselves. */
bool kernel_lacks(int code);

/* glibc uses new calls such as clone3 by itself, and falls back to old ones only on ENOSYS. If a
 * seccomp profile fails them with EPERM, this makes them fail with ENOSYS for this process and its
 * descendants, which without CAP_SYS_ADMIN also disables set-user-ID. Call it before any thread
 * starts. */
void kernel_let_libc_fall_back(void);

/* Returns whether the running kernel is Linux major.minor or newer. */
bool kernel_is_from(int major, int minor);

/* Closes *fd unless it is negative, and sets it to -1. */
void kernel_close(int *fd);

/* These close all descriptors from `first` (> 0) upwards, either now or at execve. They return 0 or
 * -errno. They allocate nothing, so a child may call them between fork and execve. */
[[nodiscard]]
int kernel_close_from(int first);
[[nodiscard]]
int kernel_close_from_at_exec(int first);

/* Returns a pidfd for the process, or -1 with errno set. glibc has no wrapper before 2.36. */
int kernel_open_process(pid_t pid);

#endif

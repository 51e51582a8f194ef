#include "proxy/base/kernel.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <linux/close_range.h>
#include <linux/filter.h>
#include <linux/seccomp.h>

bool kernel_is_from(int major, int minor)
{
    struct utsname name;
    int here = 0, below = 0;
    return uname(&name) == 0 && sscanf(name.release, "%d.%d", &here, &below) == 2 &&
           (here > major || (here == major && below >= minor));
}

bool kernel_lacks(int code)
{
    return code == ENOSYS || code == EPERM;
}

/* Adds a seccomp filter that fails the system call with ENOSYS. This overrides the errno of any
 * earlier filter. */
static void fail_with_enosys(unsigned call)
{
    struct sock_filter instructions[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = sizeof(instructions) / sizeof(instructions[0]),
                                 .filter = instructions};
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) && errno == EACCES &&
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0)
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
}

void kernel_let_libc_fall_back(void)
{
    /* These system call numbers are the same on every architecture. */
    enum { CLONE3 = 435, FACCESSAT2 = 439, FCHMODAT2 = 452 };
    static const unsigned calls[] = {CLONE3, FACCESSAT2, FCHMODAT2};
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++)
        /* A permitted call fails with EINVAL for these arguments, so EPERM comes from seccomp. */
        if (syscall(calls[i], -1L, 0L, -1L, -1L) < 0 && errno == EPERM)
            fail_with_enosys(calls[i]);
}

/* The kernel lists descriptors in numeric order, so closing one does not disturb the listing. */
[[nodiscard]]
static int close_one_by_one(int first, bool at_exec)
{
    _Alignas(struct dirent64) char entries[4096];
    int directory = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ssize_t got = directory < 0 ? -1 : getdents64(directory, entries, sizeof(entries));
    for (; got > 0; got = getdents64(directory, entries, sizeof(entries)))
        for (ssize_t at = 0; at < got;) {
            const struct dirent64 *entry = (const void *)(entries + at);
            int fd = (int)strtol(entry->d_name, NULL, 10); /* "." and ".." yield 0. */
            at += entry->d_reclen;
            if (fd < first || fd == directory)
                continue;
            if (at_exec)
                fcntl(fd, F_SETFD, FD_CLOEXEC);
            else
                close(fd);
        }
    int result = got < 0 ? -errno : 0;
    if (directory >= 0)
        close(directory);
    return result;
}

[[nodiscard]]
static int close_descriptors(int first, bool at_exec)
{
    if (close_range((unsigned)first, ~0U, at_exec ? CLOSE_RANGE_CLOEXEC : 0) == 0)
        return 0;
    /* Some kernels have close_range but not yet CLOSE_RANGE_CLOEXEC. */
    bool lacks_flag = at_exec && errno == EINVAL;
    return kernel_lacks(errno) || lacks_flag ? close_one_by_one(first, at_exec) : -errno;
}

void kernel_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

int kernel_close_from(int first)
{
    return close_descriptors(first, false);
}

int kernel_close_from_at_exec(int first)
{
    return close_descriptors(first, true);
}

int kernel_open_process(pid_t pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

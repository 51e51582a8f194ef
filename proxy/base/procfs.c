#include "proxy/base/procfs.h"

#include <errno.h>
#include <stddef.h>
#include <sys/mount.h>

enum { RESTRICTED = MS_NOSUID | MS_NODEV | MS_NOEXEC };

int procfs_mount(void)
{
    static const char *const own[] = {
        "/proc/sys/net",           "/proc/sys/fs/mqueue",     "/proc/sys/kernel/sem",
        "/proc/sys/kernel/shmall", "/proc/sys/kernel/shmmax", "/proc/sys/kernel/shmmni",
        "/proc/sys/kernel/msgmax", "/proc/sys/kernel/msgmnb", "/proc/sys/kernel/msgmni"};
    static const char *const shared[] = {"/proc/sys", "/proc/bus", "/proc/fs", "/proc/irq",
                                         "/proc/sysrq-trigger"};
    if (mount("proc", "/proc", "proc", RESTRICTED, NULL))
        return errno == EPERM ? 0 : -errno;
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        if (mount(own[i], own[i], NULL, MS_BIND, NULL) && errno != ENOENT)
            return -errno;
    for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++)
        if ((mount(shared[i], shared[i], NULL, MS_BIND | MS_REC, NULL) ||
             mount(NULL, shared[i], NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | RESTRICTED, NULL)) &&
            errno != ENOENT)
            return -errno;
    return 1;
}

#include "proxy/clock/sync_trap.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Flushes the disk. syncfs writes back the pages that were changed through a shared mapping. */
[[nodiscard]]
static int flush(const char *disk)
{
    int fd = open(disk, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    syncfs(fd);
    int code = ioctl(fd, SYNC_TRAP_IOCTL) < 0 ? -errno : 0;
    close(fd);
    return code;
}

/* Every syncfs flushes the disk, because the directories around it would be on the same file system
 * without Sever. A syncfs is then passed on to the kernel. A sync is not, because it would wait for
 * the unrelated files of the whole machine. */
void sync_trap_respond(int listener, const struct seccomp_notif *call, const char *disk)
{
    struct seccomp_notif_resp response = {.id = call->id};
    bool is_syncfs = call->data.nr == SYS_syncfs;
    long child = syscall(SYS_clone, SIGCHLD, NULL, NULL, NULL, NULL);
    if (child > 0)
        return;
    int code = flush(disk);
    response.error = is_syncfs ? code : 0;
    response.flags = is_syncfs && code == 0 ? (unsigned)SECCOMP_USER_NOTIF_FLAG_CONTINUE : 0;
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
    if (child == 0)
        _exit(0);
}

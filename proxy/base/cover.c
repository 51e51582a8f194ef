/* Theory of operation. A file can be bind-mounted only while its file system is mounted. A tmpfs is
 * therefore mounted briefly over /proc, which every system has. The cover keeps the tmpfs alive. */
#include "proxy/base/cover.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/kernel.h"

#define STAGE "/proc"
#define STAGED STAGE "/cover"

enum { RESTRICTED = MS_NOSUID | MS_NODEV | MS_NOEXEC };
/* These are OPEN_TREE_CLONE and MOVE_MOUNT_F_EMPTY_PATH, which glibc has only since 2.36. */
enum { TREE_CLONE = 1, FROM_DESCRIPTOR = 4 };

static int clone_mount(const char *path)
{
    return (int)syscall(SYS_open_tree, AT_FDCWD, path, TREE_CLONE | O_CLOEXEC);
}

[[nodiscard]]
static int make_read_only(const char *path)
{
    return mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | RESTRICTED, NULL) ? -errno
                                                                                        : 0;
}

[[nodiscard]]
static int attach_here(int tree, const char *path)
{
    return syscall(SYS_move_mount, tree, "", AT_FDCWD, path, FROM_DESCRIPTOR)
               ? -errno
               : make_read_only(path);
}

[[nodiscard]]
static int attach_in(int pidfd, int tree, const char *path)
{
    int home = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC), code;
    if (home < 0 || unshare(CLONE_FS) || setns(pidfd, CLONE_NEWNS)) {
        code = -errno;
    } else {
        code = attach_here(tree, path);
        if (setns(home, CLONE_NEWNS))
            abort();
    }
    kernel_close(&home);
    return code;
}

[[nodiscard]]
static int explain(int code, const char *path, struct error *error)
{
    if (code == -ENOENT)
        return error_set(
            error, code,
            "%s does not exist, so the lab cannot mount its own over it: create an empty one",
            path);
    return code ? error_set(error, code, "cannot mount over %s: %s", path, strerror(-code)) : 0;
}

[[nodiscard]]
static int stage_file(const char *content, int *fd)
{
    size_t length = strlen(content);
    *fd = open(STAGED, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (*fd < 0 || fchmod(*fd, 0644)) /* This overrides the umask. */
        return -errno;
    return write(*fd, content, length) == (ssize_t)length ? 0 : -ENOSPC;
}

/* Some security profiles allow only mount(2), which follows a symbolic link. */
[[nodiscard]]
static int attach_staged(int tree, const char *path)
{
    if (attach_here(tree, path) == 0)
        return 0;
    return mount(STAGED, path, NULL, MS_BIND, NULL) ? -errno : make_read_only(path);
}

int cover_file(const char *path, const char *content, int pidfd, int *writable, struct error *error)
{
    if (mount("tmpfs", STAGE, "tmpfs", RESTRICTED, "size=1m,mode=755"))
        return error_set(error, -errno, "cannot mount a tmpfs: %s", strerror(errno));
    int fd = -1, code = stage_file(content, &fd);
    int tree = clone_mount(STAGED);
    if (code == 0 && pidfd == COVER_HERE)
        code = attach_staged(tree, path);
    if (umount2(STAGE, MNT_DETACH) && code == 0)
        code = -errno;
    if (code == 0 && pidfd != COVER_HERE)
        code = attach_in(pidfd, tree, path);
    if (code == 0 && writable)
        *writable = fd;
    else
        kernel_close(&fd);
    kernel_close(&tree);
    return explain(code, path, error);
}

int cover_share(const char *path, int pidfd, struct error *error)
{
    int tree = clone_mount(path);
    int code = tree < 0 ? -errno : attach_in(pidfd, tree, path);
    kernel_close(&tree);
    return explain(code, path, error);
}

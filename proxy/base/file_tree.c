/* Everything here works on descriptors, because a directory of another user could become a link
 * between two calls. */
#include "proxy/base/file_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"
#include "proxy/base/memory.h"

enum { DEPTH_MAX = 256 };

/* Returns the descriptor's mount ID, or -1 if it is unknown. It reads /proc, because statx reports
 * the ID only since Linux 5.8. */
static long mount_id(int fd)
{
    char path[48], info[256];
    snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
    const char *field = strstr(kernel_file_read(path, info, sizeof(info)), "mnt_id:");
    return field ? strtol(field + strlen("mnt_id:"), NULL, 10) : -1;
}

[[nodiscard]]
static int open_by_components(int root, const char *path, int flags)
{
    int fd = openat(root, ".", O_PATH | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    long mount = mount_id(fd);
    while (*path) {
        char name[NAME_MAX + 2];
        int length = (int)strcspn(path, "/"), parent = fd;
        snprintf(name, sizeof(name), "%.*s", length, path);
        path += length + (path[length] == '/');
        fd = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC | flags);
        fd = fd < 0 ? -errno : fd;
        close(parent);
        if (fd < 0)
            return fd;
    }
    if (mount >= 0 && mount_id(fd) == mount)
        return fd;
    close(fd);
    return -EXDEV;
}

/* openat2 needs Linux 5.6, and a seccomp profile may refuse it with any error. The slow way
 * therefore decides after every failure. */
int file_tree_open(int root, const char *path, int flags)
{
    struct open_how how = {.flags = (unsigned)flags | O_PATH | O_NOFOLLOW | O_CLOEXEC,
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
    int fd = (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
    return fd >= 0 ? fd : open_by_components(root, path, flags);
}

/* The kernel protects only the mount points of the caller's own namespace from deletion. */
static bool is_mount(int directory, const char *name)
{
    int fd = file_tree_open(directory, name, 0);
    if (fd >= 0)
        close(fd);
    return fd == -EXDEV;
}

/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DEPTH_MAX. */
[[nodiscard]]
static int empty(int root, const char *path, int depth)
{
    int found = depth == DEPTH_MAX ? -ENAMETOOLONG : file_tree_open(root, path, O_DIRECTORY);
    if (found < 0)
        return found;
    int fd = openat(found, ".", O_RDONLY | O_CLOEXEC), first = fd < 0 ? -errno : 0;
    close(found);
    if (fd < 0)
        return first;
    DIR *directory = memory_must(fdopendir(fd));
    for (const struct dirent *entry; (entry = readdir(directory));) {
        const char *name = entry->d_name;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
            continue;
        if (is_mount(fd, name)) {
            first = first ? first : -EXDEV;
            continue;
        }
        if (unlinkat(fd, name, 0) == 0)
            continue;
        int code = errno == EISDIR ? empty(fd, name, depth + 1) : -errno;
        if (unlinkat(fd, name, AT_REMOVEDIR) < 0 && first == 0)
            first = code ? code : -errno;
    }
    closedir(directory);
    return first;
}

int file_tree_empty(int root, const char *path)
{
    return empty(root, path, 0);
}

const char *file_tree_describe_error(int code)
{
    if (code == -EXDEV || code == -EBUSY)
        return "it is or contains a mount point, and Sever does not change mounted files";
    return code == -ENOTDIR ? "a symbolic link or a file has replaced a directory"
                            : strerror(-code);
}

bool file_tree_is_within(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/');
}

#include "chaos/process/private_run.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "chaos/process/private_view.h"
#include "chaos/process/view_layers.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"

enum { DEPTH_MAX = 6, COPIED_BYTES_MAX = 1 << 16, DESCRIPTOR_PATH_MAX = 32 };

struct copy {
    const struct private_view *view;
    private_run_socket_fn *on_socket;
    void *context;
    dev_t device; /* that of the original /run */
};

struct original {
    const char *path;
    int fd, parent_fd; /* They have O_PATH. */
    struct stat status;
    unsigned depth;
};

static const char *format_descriptor(int fd, char path[DESCRIPTOR_PATH_MAX])
{
    snprintf(path, DESCRIPTOR_PATH_MAX, "/proc/self/fd/%d", fd);
    return path;
}

int private_run_bind(int fd, const char *path)
{
    char source[DESCRIPTOR_PATH_MAX];
    return mount(format_descriptor(fd, source), path, NULL, MS_BIND | MS_REC, NULL) ? -errno : 0;
}

/* A user namespace must keep the flags that a mount has. A file that cannot be mounted, because it
 * has vanished or its mount is unbindable, stays empty. */
[[nodiscard]]
static int bind_read_only(const struct original *original)
{
    struct statfs system;
    if (fstatfs(original->fd, &system) < 0 || private_run_bind(original->fd, original->path) < 0)
        return 0;
    unsigned long flags = (unsigned long)system.f_flags & (MS_NOSUID | MS_NODEV | MS_NOEXEC);
    flags |= MS_REMOUNT | MS_BIND | MS_RDONLY;
    return mount(NULL, original->path, NULL, flags, NULL) < 0 ? -errno : 0;
}

/* An ordinary user's namespace has no IDs for other owners, so that user keeps the copy. */
[[nodiscard]]
static int copy_access(const struct original *original)
{
    const struct stat *status = &original->status;
    if (chown(original->path, status->st_uid, status->st_gid) < 0 && errno != EINVAL &&
        errno != EPERM)
        return -errno;
    return chmod(original->path, status->st_mode & ALLPERMS) < 0 ? -errno : 0;
}

static bool is_pid_or_lock(const char *path)
{
    const char *name = strrchr(path, '/') + 1, *dot = strrchr(name, '.');
    const char *ending = dot ? dot + 1 : name;
    return strcmp(ending, "pid") == 0 || strcmp(ending, "lock") == 0 ||
           file_tree_is_within(path, "/run/lock");
}

[[nodiscard]]
static int copy_file(const struct original *original)
{
    char source[DESCRIPTOR_PATH_MAX];
    int from = open(format_descriptor(original->fd, source), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (from < 0) /* The cluster could not read it either. */
        return 0;
    int to = open(original->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int code = to < 0 ? -errno : copy_access(original);
    off_t size = original->status.st_size;
    bool is_plain = size <= COPIED_BYTES_MAX && !(original->status.st_mode & (S_ISUID | S_ISGID));
    if (code == 0 && size > 0 && (!is_plain || sendfile(to, from, NULL, (size_t)size) < 0))
        code = bind_read_only(original);
    kernel_close(&to);
    close(from);
    return code;
}

[[nodiscard]]
static int copy_link(const struct original *original)
{
    char target[PATH_MAX] = "";
    if (readlinkat(original->fd, "", target, sizeof(target) - 1) < 0)
        return -errno;
    return symlink(target, original->path) < 0 ? -errno : 0;
}

static bool is_disk(const struct copy *copy, const struct original *original)
{
    struct statfs system;
    return original->status.st_dev != copy->device &&
           (fstatfs(original->fd, &system) < 0 || system.f_type != TMPFS_MAGIC);
}

static bool belongs_to_view(const struct private_view *view, const char *path)
{
    return private_view_find_root(path) || view_layers_find(path) ||
           strcmp(path, view->results) == 0 || (view->cache && strcmp(path, view->cache) == 0);
}

[[nodiscard]]
static int copy_entries(const struct copy *copy, const struct original *parent);

/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DEPTH_MAX. */
[[nodiscard]]
static int copy_entry(const struct copy *copy, const struct original *original)
{
    switch (original->status.st_mode & S_IFMT) {
    case S_IFSOCK:
        copy->on_socket(copy->context, original->path, original->fd);
        return 0;
    case S_IFLNK:
        return copy_link(original);
    case S_IFREG:
        return is_pid_or_lock(original->path) ? 0 : copy_file(original);
    case S_IFDIR:
        if (mkdir(original->path, 0700) < 0)
            return -errno;
        if (belongs_to_view(copy->view, original->path))
            return private_run_bind(original->fd, original->path);
        if (original->depth == DEPTH_MAX || is_disk(copy, original))
            return view_layers_cover_entry(original->parent_fd, original->path);
        return copy_entries(copy, original);
    default: /* A FIFO leads to one of the host's programs. */
        return 0;
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DEPTH_MAX. */
static int copy_entries(const struct copy *copy, const struct original *parent)
{
    char source[DESCRIPTOR_PATH_MAX];
    DIR *directory = opendir(format_descriptor(parent->fd, source));
    int code = 0;
    for (const struct dirent *entry; code == 0 && directory && (entry = readdir(directory));) {
        struct text path = {0};
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        text_append(&path, "%s/%s", parent->path, entry->d_name);
        struct original child = {
            .path = text_get(&path), .parent_fd = parent->fd, .depth = parent->depth + 1};
        child.fd = openat(parent->fd, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (child.fd >= 0 && fstat(child.fd, &child.status) == 0)
            code = copy_entry(copy, &child);
        kernel_close(&child.fd);
        text_free(&path);
    }
    if (directory)
        closedir(directory);
    return code ?: copy_access(parent);
}

int private_run_enter(const struct private_view *view, private_run_socket_fn *on_socket,
                      void *context)
{
    struct original top = {.path = "/run", .fd = open("/run", O_PATH | O_DIRECTORY | O_CLOEXEC)};
    int code = 0;
    if (top.fd < 0 || fstat(top.fd, &top.status) < 0 ||
        mount("tmpfs", top.path, "tmpfs", MS_NOSUID | MS_NODEV, NULL) < 0)
        code = -errno;
    const struct copy copy = {view, on_socket, context, top.status.st_dev};
    code = code ?: copy_entries(&copy, &top);
    kernel_close(&top.fd);
    return code;
}

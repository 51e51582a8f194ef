#include "chaos/cluster/local/saved_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text.h"

enum { LINK_BYTES = 32 };

struct saved_file {
    const char *parent; /* the `path` of its directory */
    char *path;         /* such as "./lock/file" */
    struct stat status;
    struct text content; /* the bytes of a file, or the target of a symbolic link */
};

/* Returns a path that leads to the file of an O_PATH descriptor, even if it has been replaced. */
static const char *link_to(int fd, char buffer[LINK_BYTES])
{
    snprintf(buffer, LINK_BYTES, "/proc/self/fd/%d", fd);
    return buffer;
}

[[nodiscard]]
static int read_file(struct saved_file *file, int found)
{
    char bytes[PATH_MAX], link[LINK_BYTES];
    ssize_t length = fstat(found, &file->status);
    if (S_ISLNK(file->status.st_mode) && (length = readlinkat(found, "", bytes, sizeof(bytes))) > 0)
        text_append_bytes(&file->content, bytes, (size_t)length);
    if (!S_ISREG(file->status.st_mode))
        return length < 0 ? -errno : 0;
    int fd = open(link_to(found, link), O_RDONLY | O_CLOEXEC);
    while (fd >= 0 && (length = read(fd, bytes, sizeof(bytes))) > 0)
        text_append_bytes(&file->content, bytes, (size_t)length);
    int code = fd < 0 || length < 0 ? -errno : 0;
    kernel_close(&fd);
    return code;
}

[[nodiscard]]
static int read_directory(struct saved_files *saved, int root, const char *parent)
{
    char link[LINK_BYTES];
    int fd = file_tree_open(root, parent, O_DIRECTORY);
    if (fd < 0)
        return fd;
    DIR *directory = opendir(link_to(fd, link));
    int code = directory ? 0 : -errno;
    close(fd);
    if (!directory)
        return code;
    for (const struct dirent *entry; code == 0 && (entry = readdir(directory));) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        int found = file_tree_open(dirfd(directory), entry->d_name, 0);
        if (found == -EXDEV || found == -ENOENT)
            continue;
        struct text path = {0};
        text_append(&path, "%s/%s", parent, entry->d_name);
        struct saved_file file = {.parent = parent, .path = path.data};
        code = found < 0 ? found : read_file(&file, found);
        ARRAY_APPEND(saved->items, saved->count, file);
        kernel_close(&found);
    }
    closedir(directory);
    return code;
}

int saved_files_read(struct saved_files *saved, int root)
{
    int code = read_directory(saved, root, ".");
    for (size_t i = 0; code == 0 && i < saved->count; i++)
        if (S_ISDIR(saved->items[i].status.st_mode))
            code = read_directory(saved, root, saved->items[i].path);
    return code;
}

/* A directory still exists if it leads to a mount. */
[[nodiscard]]
static int create(const struct saved_file *file, int parent)
{
    const char *name = file->path + strlen(file->parent) + 1, *bytes = text_get(&file->content);
    mode_t type = file->status.st_mode & S_IFMT;
    if (type == S_IFDIR)
        return mkdirat(parent, name, 0700) < 0 && errno != EEXIST ? -errno : 0;
    if (type == S_IFLNK)
        return symlinkat(bytes, parent, name) < 0 ? -errno : 0;
    if (type != S_IFREG)
        return mknodat(parent, name, type, file->status.st_rdev) < 0 ? -errno : 0;
    int fd = openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t length = fd < 0 ? -1 : write(fd, bytes, file->content.length);
    int code = length < 0 ? -errno : (size_t)length < file->content.length ? -ENOSPC : 0;
    kernel_close(&fd);
    return code;
}

[[nodiscard]]
static int set_attributes(const struct stat *status, int fd)
{
    char link[LINK_BYTES];
    if (fchownat(fd, "", status->st_uid, status->st_gid, AT_EMPTY_PATH) < 0)
        return -errno;
    if (S_ISLNK(status->st_mode))
        return 0;
    const struct timespec times[] = {status->st_atim, status->st_mtim};
    return chmod(link_to(fd, link), status->st_mode & 07777) < 0 ||
                   utimensat(AT_FDCWD, link, times, 0) < 0
               ? -errno
               : 0;
}

int saved_files_restore(const struct saved_files *saved, int root)
{
    int code = file_tree_empty(root, ".");
    code = code == -EXDEV ? 0 : code;
    for (size_t i = 0; code == 0 && i < saved->count; i++) {
        int parent = file_tree_open(root, saved->items[i].parent, O_DIRECTORY);
        code = parent < 0 ? parent : create(&saved->items[i], parent);
        kernel_close(&parent);
    }
    for (size_t i = saved->count; code == 0 && i-- > 0;) {
        int fd = file_tree_open(root, saved->items[i].path, 0);
        code = fd < 0 ? fd : set_attributes(&saved->items[i].status, fd);
        kernel_close(&fd);
    }
    return code;
}

void saved_files_free(struct saved_files *saved)
{
    for (size_t i = 0; i < saved->count; i++) {
        free(saved->items[i].path);
        text_free(&saved->items[i].content);
    }
    free(saved->items);
}

#include "chaos/image/owners.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"

enum { DEPTH_MAX = 256 };

struct record {
    uid_t user;
    gid_t group;
    mode_t mode;
    const char *path; /* None of its parents is a symbolic link in the image. */
};

/* Advances to the next record. A zeroed record stands before the first. */
static bool read_next(const struct text *owners, struct record *record)
{
    const char *at = record->path ? record->path + strlen(record->path) + 1 : text_get(owners);
    char *end = NULL;
    if (at >= text_get(owners) + owners->length)
        return false;
    record->user = (uid_t)strtoul(at, &end, 10);
    record->group = (gid_t)strtoul(end, &end, 10);
    record->mode = (mode_t)strtoul(end, &end, 8);
    record->path = end + (*end == ' ');
    return true;
}

[[nodiscard]]
static int apply(int root, const struct record *record)
{
    struct stat now;
    mode_t mode = record->mode;
    if (fstatat(root, record->path, &now, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if ((now.st_uid != record->user || now.st_gid != record->group) &&
        fchownat(root, record->path, record->user, record->group, AT_SYMLINK_NOFOLLOW) < 0) {
        if (errno != EINVAL)
            return -errno;
        mode &= ~(mode_t)(S_ISUID | S_ISGID); /* The file stays root's. */
    }
    if (now.st_mode == mode || S_ISLNK(now.st_mode))
        return 0;
    return fchmodat(root, record->path, mode & 07777, 0) < 0 ? -errno : 0;
}

int image_restore_owners(const struct image *image, int overlay_fd)
{
    int code = 0;
    for (struct record record = {0}; code == 0 && read_next(&image->owners, &record);)
        code = apply(overlay_fd, &record);
    return code;
}

/* An overlay shows the mode and times of the topmost directory, so the layer must repeat them. */
[[nodiscard]]
static int copy_parents(int from, int to, const char *file)
{
    char *path = memory_copy_text(file);
    int code = 0;
    for (char *slash = path; code == 0 && (slash = strchr(slash, '/')); *slash++ = '/') {
        struct stat status;
        *slash = '\0';
        if (fstatat(from, path, &status, 0) < 0 ||
            (mkdirat(to, path, 0700) == 0 && fchmodat(to, path, status.st_mode & 01777, 0) < 0) ||
            utimensat(to, path, (struct timespec[]){status.st_mtim, status.st_mtim}, 0) < 0)
            code = -errno;
    }
    free(path);
    return code;
}

[[nodiscard]]
static int copy_file(int from_root, int to_root, const char *path)
{
    struct stat status;
    int from = openat(from_root, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    int to = openat(to_root, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t result = from < 0 || to < 0 || fstat(from, &status) < 0 ? -1 : 1;
    while (result > 0)
        result = sendfile(to, from, NULL, 1 << 30);
    if (result == 0)
        result = futimens(to, (struct timespec[]){status.st_mtim, status.st_mtim});
    int code = result < 0 ? -errno : 0;
    kernel_close(&from);
    kernel_close(&to);
    return code;
}

int image_owners_make_layer(const struct image *image, const char *path, struct error *error)
{
    int from = open(image->root, O_PATH | O_CLOEXEC);
    int to = mkdir(path, 0755) < 0 ? -1 : open(path, O_PATH | O_CLOEXEC);
    int code = from < 0 || to < 0 ? -errno : 0;
    for (struct record record = {0}; code == 0 && read_next(&image->owners, &record);) {
        if (!S_ISREG(record.mode))
            continue;
        code = copy_parents(from, to, record.path);
        code = code ?: copy_file(from, to, record.path);
        code = code ?: apply(to, &record);
        code = code ?: copy_parents(from, to, record.path); /* Their times have changed. */
    }
    kernel_close(&from);
    kernel_close(&to);
    return code < 0 ? error_set(error, code, "cannot copy the image's files to %s: %s", path,
                                strerror(-code))
                    : 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): The depth is limited by DEPTH_MAX. */
static void reclaim(int fd, int depth)
{
    struct stat status;
    char path[32];
    if (fstat(fd, &status) < 0 ||
        ((status.st_uid != geteuid() || status.st_gid != getegid()) &&
         fchownat(fd, "", geteuid(), getegid(), AT_EMPTY_PATH) < 0 && status.st_uid != geteuid()))
        return;
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    mode_t mode = status.st_mode & 07777;
    if (S_ISREG(status.st_mode) && (mode & 06400) != 0400)
        chmod(path, (mode & 0777) | 0400);
    if (!S_ISDIR(status.st_mode) || depth == DEPTH_MAX)
        return;
    if ((mode & 0700) != 0700)
        chmod(path, mode | 0700);
    DIR *directory = opendir(path);
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory));) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        int child = file_tree_open(fd, entry->d_name, 0);
        if (child >= 0)
            reclaim(child, depth + 1);
        kernel_close(&child);
    }
    closedir(directory);
}

void image_owners_reclaim(int directory_fd)
{
    reclaim(directory_fd, 0);
}

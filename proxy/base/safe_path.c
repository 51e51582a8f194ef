#include "proxy/base/safe_path.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/kernel.h"

enum { LINKS_MAX = 40 }; /* the kernel's own limit */

static bool others_can_write(const struct stat *status)
{
    return status->st_mode & S_IWOTH ||
           (status->st_mode & S_IWGRP && status->st_gid != status->st_uid);
}

/* Returns whether this user or root owns the file. Root's ID is taken from the owner of "/",
 * because it differs in a user namespace. */
static bool is_own_or_roots(const struct stat *status)
{
    struct stat root;
    return status->st_uid == geteuid() || (stat("/", &root) == 0 && status->st_uid == root.st_uid);
}

int safe_path_open_directory(int parent, const char *name, struct error *error)
{
    struct stat status;
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status)) {
        int code = errno;
        kernel_close(&fd);
        return error_set_at(error, -code, name, "%s",
                            code == ENOTDIR ? "it is a symbolic link or not a directory"
                                            : strerror(code));
    }
    if (status.st_uid == geteuid() && !others_can_write(&status))
        return fd;
    close(fd);
    if (status.st_uid != geteuid())
        return error_set_at(error, -EPERM, name,
                            "it belongs to user %u: choose a directory that you own",
                            status.st_uid);
    return error_set_at(error, -EPERM, name,
                        "other users can write to it: run chmod go-w, or choose another directory");
}

/* Prepends a symbolic link's target to the rest of the path. */
[[nodiscard]]
static int follow(int link, char rest[PATH_MAX])
{
    struct stat status;
    char target[PATH_MAX];
    if (fstat(link, &status))
        return -errno;
    if (!is_own_or_roots(&status))
        return -EPERM;
    ssize_t length = readlinkat(link, "", target, sizeof(target));
    if (length < 0)
        return -errno;
    size_t room = sizeof(target) - (size_t)length;
    if (strlen(rest) + 2 > room)
        return -ENAMETOOLONG;
    snprintf(target + length, room, *rest ? "/%s" : "%s", rest);
    memcpy(rest, target, strlen(target) + 1);
    return 0;
}

/* Moves the first component of `rest` into `name`. For an absolute path, that component is "/". */
[[nodiscard]]
static int take_name(char rest[PATH_MAX], char name[NAME_MAX + 1])
{
    size_t length = *rest == '/' ? 1 : strcspn(rest, "/");
    if (length > NAME_MAX)
        return -ENAMETOOLONG;
    memcpy(name, rest, length);
    name[length] = '\0';
    length += strspn(rest + length, "/");
    memmove(rest, rest + length, strlen(rest + length) + 1);
    return 0;
}

/* Opens one path component without following a symbolic link. If `made` is not NULL, a missing last
 * component is created as a directory. */
[[nodiscard]]
static int open_step(int at, const char *name, bool last, bool *made)
{
    const int flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
    int next = openat(at, name, flags);
    if (next >= 0 || errno != ENOENT || !last || !made)
        return next < 0 ? -errno : next;
    *made = mkdirat(at, name, 0755) == 0;
    if (*made || errno == EEXIST)
        next = openat(at, name, flags);
    return next < 0 ? -errno : next;
}

/* Opens the path one component at a time, so that a link cannot be replaced after it was
 * checked. */
[[nodiscard]]
static int walk(const char *path, bool *made)
{
    char rest[PATH_MAX], name[NAME_MAX + 1];
    struct stat status;
    if (!*path || strlen(path) >= sizeof(rest))
        return *path ? -ENAMETOOLONG : -ENOENT;
    memcpy(rest, path, strlen(path) + 1);
    int at = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC), code = at < 0 ? -errno : 0;
    for (int links = 0; !code && *rest;) {
        code = take_name(rest, name);
        int next = code ? code : open_step(at, name, !*rest, made);
        if (next < 0 || fstat(next, &status)) {
            code = next < 0 ? next : -errno;
        } else if (S_ISLNK(status.st_mode)) {
            code = ++links > LINKS_MAX ? -ELOOP : follow(next, rest);
        } else {
            int before = at;
            at = next;
            next = before;
        }
        kernel_close(&next);
    }
    if (code && at >= 0)
        close(at);
    return code ? code : at;
}

[[nodiscard]]
static int refuse_path(int code, const char *path, struct error *error)
{
    return error_set_at(
        error, code, path, "%s",
        code == -EPERM
            ? "the path contains another user's symbolic link: give the directory's real path"
            : strerror(-code));
}

int safe_path_make_directory(const char *path, bool *made, struct error *error)
{
    struct error cause = {0};
    *made = false;
    int at = walk(path, made);
    if (at < 0)
        return refuse_path(at, path, error);
    int directory = safe_path_open_directory(at, ".", &cause);
    close(at);
    return directory < 0 ? error_set_at(error, directory, path, "%s", cause.message) : directory;
}

int safe_path_find_directory(const char *path, struct error *error)
{
    struct stat status;
    int at = walk(path, NULL);
    if (at < 0)
        return refuse_path(at, path, error);
    if (fstat(at, &status) == 0 && S_ISDIR(status.st_mode))
        return at;
    close(at);
    return refuse_path(-ENOTDIR, path, error);
}

/* Returns why an entry below a directory of `owner` is refused, or NULL. */
static const char *find_objection(const struct stat *entry, bool last, uid_t owner)
{
    if (S_ISLNK(entry->st_mode))
        return "is a symbolic link, and Sever follows none inside a run directory";
    if (last ? !S_ISREG(entry->st_mode) : !S_ISDIR(entry->st_mode))
        return last ? "is not a regular file" : "is not a directory";
    if (entry->st_uid != owner && !(entry->st_mode & (last ? S_IROTH : S_IXOTH)))
        return "is private to a user who does not own the run directory";
    return NULL;
}

/* Examines the entry before it is opened, because opening a device can have effects, and again
 * afterwards, because it may have been replaced in between. */
[[nodiscard]]
static int open_entry(int at, const char *name, bool last, uid_t owner, const char **objection)
{
    struct stat entry;
    if (fstatat(at, name, &entry, AT_SYMLINK_NOFOLLOW))
        return -errno;
    bool leaves = strcmp(name, "..") == 0 || strcmp(name, "/") == 0;
    *objection = leaves ? "leads out of the run directory" : find_objection(&entry, last, owner);
    if (*objection)
        return -EPERM;
    int fd = openat(at, name,
                    O_NOFOLLOW | O_CLOEXEC | (last ? O_RDONLY | O_NONBLOCK | O_NOCTTY : O_PATH));
    if (fd < 0)
        return -errno;
    if (fstat(fd, &entry) == 0 && !(*objection = find_objection(&entry, last, owner)))
        return fd;
    close(fd);
    return -EPERM;
}

int safe_path_open_beneath(int directory, const char *shown, const char *name, struct error *error)
{
    char rest[PATH_MAX], step[NAME_MAX + 1], place[ERROR_PLACE_MAX];
    const char *objection = NULL;
    struct stat top;
    int at = fstat(directory, &top) ? -errno : *name ? directory : -ENOENT;
    if (snprintf(rest, sizeof(rest), "%s", name) >= (int)sizeof(rest))
        at = -ENAMETOOLONG;
    while (at >= 0 && *rest) {
        int code = take_name(rest, step);
        int next = code ? code : open_entry(at, step, !*rest, top.st_uid, &objection);
        if (at != directory)
            close(at);
        at = next;
    }
    if (at >= 0)
        return at;
    bool has_slash = !*shown || shown[strlen(shown) - 1] == '/';
    snprintf(place, sizeof(place), "%s%s%s", shown, has_slash ? "" : "/", name);
    return objection ? error_set_at(error, at, place, "'%s' %s", step, objection)
                     : error_set_at(error, at, place, "%s", strerror(-at));
}

bool safe_path_is_stable(const char *path)
{
    char real[PATH_MAX];
    struct stat status;
    if (!realpath(path, real))
        return false;
    for (;;) {
        if (lstat(real, &status) || !is_own_or_roots(&status) ||
            (others_can_write(&status) && !(status.st_mode & S_ISVTX)))
            return false;
        if (strcmp(real, "/") == 0)
            return true;
        char *slash = strrchr(real, '/');
        slash[slash == real] = '\0';
    }
}

int safe_path_open_file(const char *path, struct error *error)
{
    struct stat status = {0};
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int code = fd < 0 || fstat(fd, &status) ? -errno : 0;
    if (!code && (!S_ISREG(status.st_mode) || status.st_nlink != 1 || !is_own_or_roots(&status) ||
                  others_can_write(&status)))
        code = -EPERM;
    if (!code)
        return fd;
    kernel_close(&fd);
    return error_set_at(
        error, code, path, "%s",
        code == -EPERM   ? "it must be a regular file with one link that only you or root can write"
        : code == -ELOOP ? "it is a symbolic link"
                         : strerror(-code));
}

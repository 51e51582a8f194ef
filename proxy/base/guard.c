#include "proxy/base/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINKS_MAX = 40 }; /* the kernel's own limit */

static bool others_can_write(const struct stat *status)
{
    return status->st_mode & S_IWOTH ||
           (status->st_mode & S_IWGRP && status->st_gid != status->st_uid);
}

/* Root is who has the root folder: in a user namespace its number is another. */
static bool is_own_or_roots(const struct stat *status)
{
    struct stat root;
    return status->st_uid == geteuid() || (stat("/", &root) == 0 && status->st_uid == root.st_uid);
}

int guard_open_folder(int parent, const char *name, struct error *error)
{
    struct stat status;
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status)) {
        int code = errno;
        if (fd >= 0)
            close(fd);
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

/* Puts what a link leads to in front of the rest of the way. */
static int follow(int link, char rest[PATH_MAX])
{
    struct stat status;
    char way[PATH_MAX];
    if (fstat(link, &status))
        return -errno;
    if (!is_own_or_roots(&status))
        return -EPERM;
    ssize_t length = readlinkat(link, "", way, sizeof(way));
    if (length < 0)
        return -errno;
    size_t room = sizeof(way) - (size_t)length;
    if (strlen(rest) + 2 > room)
        return -ENAMETOOLONG;
    snprintf(way + length, room, *rest ? "/%s" : "%s", rest);
    memcpy(rest, way, strlen(way) + 1);
    return 0;
}

/* Takes the first name of the rest: "/" when it begins with that. */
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

/* Opens what has the name, the link itself if it is one. The last one is made if it isn't there. */
static int open_step(int at, const char *name, bool last, bool *made)
{
    const int flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
    int next = openat(at, name, flags);
    if (next >= 0 || errno != ENOENT || !last)
        return next < 0 ? -errno : next;
    *made = mkdirat(at, name, 0755) == 0;
    if (*made || errno == EEXIST)
        next = openat(at, name, flags);
    return next < 0 ? -errno : next;
}

/* Goes there step by step, so that nobody can exchange a link once it was looked at. */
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
        if (next >= 0)
            close(next);
    }
    if (code && at >= 0)
        close(at);
    return code ? code : at;
}

int guard_make_folder(const char *path, bool *made, struct error *error)
{
    struct error cause = {0};
    *made = false;
    int at = walk(path, made);
    if (at < 0)
        return error_set_at(
            error, at, path, "%s",
            at == -EPERM
                ? "the path contains another user's symbolic link: give the directory's real path"
                : strerror(-at));
    int folder = guard_open_folder(at, ".", &cause);
    close(at);
    return folder < 0 ? error_set_at(error, folder, path, "%s", cause.message) : folder;
}

int guard_open_file(const char *path, struct error *error)
{
    struct stat status = {0};
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int code = fd < 0 || fstat(fd, &status) ? -errno : 0;
    if (!code && (!S_ISREG(status.st_mode) || status.st_nlink != 1 || !is_own_or_roots(&status) ||
                  others_can_write(&status)))
        code = -EPERM;
    if (!code)
        return fd;
    if (fd >= 0)
        close(fd);
    return error_set_at(
        error, code, path, "%s",
        code == -EPERM   ? "it must be a regular file with one link that only you or root can write"
        : code == -ELOOP ? "it is a symbolic link"
                         : strerror(-code));
}

/* Theory of operation. Each directory is a tmpfs, so nothing is left behind or shared between
 * nodes. Paths that must stay visible are opened before the tmpfs covers them, and are then mounted
 * again inside it. */
#include "proxy/lab/directories.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SHARED_MAX = DIRECTORIES_BYTES_MAX / 2 }; /* A line takes at least two bytes. */

/* Copies the next path and advances *list. Returns false at the end of the list. */
static bool next_path(const char **list, char path[PATH_MAX])
{
    size_t length = strcspn(*list, "\n");
    if (length == 0 || length >= PATH_MAX)
        return false;
    memcpy(path, *list, length);
    path[length] = '\0';
    *list += length + ((*list)[length] == '\n');
    return true;
}

static bool is_in(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

[[nodiscard]]
static int fail(const char *path, struct error *error)
{
    int code = -errno;
    return error_set_at(error, code, "private", "%.300s: %s", path, strerror(-code));
}

[[nodiscard]]
static int check(const char *path, struct error *error)
{
    static const char *const needed[] = {"/proc", "/sys", "/dev/null", "/etc/hosts"};
    struct stat status;
    char real[PATH_MAX];
    if (path[0] != '/')
        return error_set_at(error, -EINVAL, "private", "%.300s is not an absolute path", path);
    if (!realpath(path, real) || stat(real, &status))
        return fail(path, error);
    if (!S_ISDIR(status.st_mode)) {
        errno = ENOTDIR;
        return fail(path, error);
    }
    bool refused = strcmp(real, "/") == 0 || is_in(real, "/proc") || is_in(real, "/sys");
    for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++)
        refused = refused || is_in(needed[i], real);
    if (refused)
        return error_set_at(
            error, -EINVAL, "private",
            "%.300s cannot be private, because a node needs its contents: choose a subdirectory",
            path);
    return 0;
}

int directories_check(const struct directories *directories, struct error *error)
{
    char path[PATH_MAX];
    int result = 0;
    for (const char *list = directories->own; result == 0 && next_path(&list, path);)
        result = check(path, error);
    return result;
}

/* Creates a directory with the original's mode and, if possible, its owner. An ordinary user's lab
 * maps only that user's ID. */
static int make_like(int parent, const char *name, const struct stat *like)
{
    if (mkdirat(parent, name, 0700))
        return -1;
    if (fchownat(parent, name, like->st_uid, like->st_gid, 0) && errno != EINVAL && errno != EPERM)
        return -1;
    return fchmodat(parent, name, like->st_mode & 07777, 0);
}

/* Creates an empty copy of each subdirectory of one directory. */
static int copy_directories(int from, int to)
{
    int code = 0;
    DIR *directory = fdopendir(from);
    const struct dirent *entry;
    if (!directory)
        return -1;
    while (code == 0 && (entry = readdir(directory))) {
        struct stat status;
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            fstatat(from, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISDIR(status.st_mode))
            code = make_like(to, entry->d_name, &status);
    }
    closedir(directory);
    return code;
}

/* Mounts an empty directory over this one. `was` is a descriptor of the original. */
static int cover(const char *path, int was)
{
    struct stat status;
    if (fstat(was, &status) || mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV, NULL) ||
        (chown(path, status.st_uid, status.st_gid) && errno != EINVAL && errno != EPERM) ||
        chmod(path, status.st_mode & 07777))
        return -1;
    if (strcmp(path, "/run") != 0)
        return 0;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int code = fd < 0 ? -1 : copy_directories(dup(was), fd);
    if (fd >= 0)
        close(fd);
    return code;
}

/* Mounts the open directory at its path, and creates any missing parts of that path. */
static int show_again(int fd, char *path)
{
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        int code = mkdir(path, 0755);
        *slash = '/';
        if (code && errno != EEXIST)
            return -1;
    }
    if (mkdir(path, 0755) && errno != EEXIST)
        return -1;
    return fchdir(fd) || mount(".", path, NULL, MS_BIND | MS_REC, NULL) || chdir("/") ? -1 : 0;
}

[[nodiscard]]
static int make(const char *path, const char *shared, struct error *error)
{
    char real[PATH_MAX], inside[PATH_MAX], real_inside[PATH_MAX];
    int fds[SHARED_MAX], count = 0;
    int was = realpath(path, real) ? open(real, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (was < 0)
        return fail(path, error);
    for (const char *list = shared; next_path(&list, inside);)
        fds[count++] = realpath(inside, real_inside) && is_in(real_inside, real)
                           ? open(inside, O_PATH | O_CLOEXEC)
                           : -1;
    int code = cover(real, was) ? fail(path, error) : 0;
    for (int i = 0; i < count && next_path(&shared, inside); i++) {
        if (fds[i] < 0)
            continue;
        if (code == 0 && show_again(fds[i], inside))
            code = fail(inside, error);
        close(fds[i]);
    }
    close(was);
    return code;
}

int directories_make(const struct directories *directories, struct error *error)
{
    char path[PATH_MAX];
    int result = 0;
    umask(022);
    for (const char *list = directories->own; result == 0 && next_path(&list, path);)
        result = make(path, directories->shared, error);
    return result;
}

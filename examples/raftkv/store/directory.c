#include "examples/raftkv/store/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/text.h"

enum { IDENTITY_MAX = 4096 };

static int fail(struct error *error, int code, const char *what, const char *path)
{
    return error_set(error, code, "%s %s: %s", what, path, strerror(-code));
}

static int write_whole(int fd, const void *bytes, size_t length)
{
    ssize_t wrote = write(fd, bytes, length);
    if (wrote < 0)
        return -errno;
    return (size_t)wrote == length ? 0 : -ENOSPC;
}

/* A name that is in the folder, but not certainly on the disk, must not be met by the next start:
 * it would take it for durable. */
int directory_create_file(const struct folder *folder, const char *name, const void *bytes,
                          size_t length)
{
    char temporary[64];
    snprintf(temporary, sizeof(temporary), "%s.new", name);
    int fd = openat(folder->fd, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    int code = write_whole(fd, bytes, length);
    if (!code && fsync(fd))
        code = -errno;
    close(fd);
    if (!code && renameat(folder->fd, temporary, folder->fd, name))
        code = -errno;
    if (code) {
        unlinkat(folder->fd, temporary, 0);
    } else if (fsync(folder->fd)) {
        code = -errno;
        unlinkat(folder->fd, name, 0);
    }
    return code;
}

/* One that may be entered but not read was made by somebody else, who answers for it. */
static int sync_parent(const char *path, bool made)
{
    char *copy = memory_copy_text(path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int code = fd < 0 || fsync(fd) ? -errno : 0;
    free(copy);
    if (fd >= 0)
        close(fd);
    return made || code == -EIO ? code : 0;
}

static void write_identity(const struct folder *folder, struct text *text)
{
    text_append(text, "raftkv 1\nnode %s\ncluster %s\n", folder->node, folder->cluster);
}

static int check_identity(struct folder *folder, struct error *error)
{
    char found[IDENTITY_MAX];
    int fd = openat(folder->fd, "identity", O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return 0;
    if (fd < 0)
        return fail(error, -errno, "can't open the identity in", folder->path);
    ssize_t got = read(fd, found, sizeof(found));
    int code = got < 0 ? -errno : 0;
    close(fd);
    if (code)
        return fail(error, code, "can't read the identity in", folder->path);
    struct text wanted = {0};
    write_identity(folder, &wanted);
    folder->identified =
        (size_t)got == wanted.length && memcmp(found, text_get(&wanted), wanted.length) == 0;
    text_free(&wanted);
    if (folder->identified)
        return 0;
    return error_set(error, -EPERM,
                     "%s belongs to another node or cluster (see %s/identity): this is node %s of "
                     "cluster %s",
                     folder->path, folder->path, folder->node, folder->cluster);
}

int directory_open(struct folder *folder, struct error *error)
{
    bool made = mkdir(folder->path, 0700) == 0;
    int code = made || errno == EEXIST ? sync_parent(folder->path, made) : -errno;
    if (code && made)
        rmdir(folder->path);
    if (code)
        return fail(error, code, "can't create", folder->path);
    folder->fd = open(folder->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder->fd < 0)
        return fail(error, -errno, "can't open", folder->path);
    if (flock(folder->fd, LOCK_EX | LOCK_NB))
        return errno == EWOULDBLOCK
                   ? error_set(error, -EBUSY, "%s is in use by another process", folder->path)
                   : fail(error, -errno, "can't lock", folder->path);
    if (fsync(folder->fd))
        return fail(error, -errno, "can't sync", folder->path);
    return check_identity(folder, error);
}

int directory_identify(struct folder *folder, struct error *error)
{
    struct text text = {0};
    write_identity(folder, &text);
    int code = directory_create_file(folder, "identity", text_get(&text), text.length);
    text_free(&text);
    if (code)
        return fail(error, code, "can't write the identity in", folder->path);
    folder->identified = true;
    return 0;
}

/* Locks the data directory, and creates its files atomically. */
#include "examples/common/store/directory.h"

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

/* A file whose name could not be synced is removed, or the next start would think it durable. */
int directory_create_file(const struct store_directory *directory, const char *name,
                          const void *bytes, size_t length)
{
    char temporary[64];
    snprintf(temporary, sizeof(temporary), "%s.new", name);
    int fd = openat(directory->fd, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    int code = write_whole(fd, bytes, length);
    if (!code && fsync(fd))
        code = -errno;
    close(fd);
    if (!code && renameat(directory->fd, temporary, directory->fd, name))
        code = -errno;
    if (code) {
        unlinkat(directory->fd, temporary, 0);
    } else if (fsync(directory->fd)) {
        code = -errno;
        unlinkat(directory->fd, name, 0);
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

static void write_identity(const struct store_directory *directory, struct text *text)
{
    text_append(text, "raftkv 1\nnode %s\ncluster %s\n", directory->node, directory->cluster);
}

static int check_identity(struct store_directory *directory, struct error *error)
{
    char found[IDENTITY_MAX];
    int fd = openat(directory->fd, "identity", O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return 0;
    if (fd < 0)
        return fail(error, -errno, "can't open the identity in", directory->path);
    ssize_t got = read(fd, found, sizeof(found));
    int code = got < 0 ? -errno : 0;
    close(fd);
    if (code)
        return fail(error, code, "can't read the identity in", directory->path);
    struct text wanted = {0};
    write_identity(directory, &wanted);
    directory->identified =
        (size_t)got == wanted.length && memcmp(found, text_get(&wanted), wanted.length) == 0;
    text_free(&wanted);
    if (directory->identified)
        return 0;
    return error_set(error, -EPERM,
                     "%s belongs to another node or cluster (see %s/identity): this is node %s of "
                     "cluster %s",
                     directory->path, directory->path, directory->node, directory->cluster);
}

int directory_open(struct store_directory *directory, struct error *error)
{
    bool made = mkdir(directory->path, 0700) == 0;
    int code = made || errno == EEXIST ? sync_parent(directory->path, made) : -errno;
    if (code && made)
        rmdir(directory->path);
    if (code)
        return fail(error, code, "can't create", directory->path);
    directory->fd = open(directory->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory->fd < 0)
        return fail(error, -errno, "can't open", directory->path);
    if (flock(directory->fd, LOCK_EX | LOCK_NB))
        return errno == EWOULDBLOCK
                   ? error_set(error, -EBUSY, "%s is in use by another process", directory->path)
                   : fail(error, -errno, "can't lock", directory->path);
    if (fsync(directory->fd))
        return fail(error, -errno, "can't sync", directory->path);
    return check_identity(directory, error);
}

int directory_identify(struct store_directory *directory, struct error *error)
{
    struct text text = {0};
    write_identity(directory, &text);
    int code = directory_create_file(directory, "identity", text_get(&text), text.length);
    text_free(&text);
    if (code)
        return fail(error, code, "can't write the identity in", directory->path);
    directory->identified = true;
    return 0;
}

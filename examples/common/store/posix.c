/* Implements the files of a store with system calls. No other file of the store makes any. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "examples/common/store/directory.h"
#include "examples/common/store/store.h"
#include "proxy/base/text.h"

[[nodiscard]]
static int result_of(int result)
{
    return result < 0 ? -errno : result;
}

[[nodiscard]]
static int open_file(const struct store_files *files, const char *name, bool create)
{
    int flags = O_RDWR | O_CLOEXEC | (create ? O_CREAT | O_TRUNC : 0);
    return result_of(openat(files->directory, name, flags, 0600));
}

static void close_file(const struct store_files *files, int file)
{
    (void)files;
    close(file);
}

static void unmap_file(uint8_t *bytes, size_t size)
{
    if (bytes)
        munmap(bytes, size);
}

[[nodiscard]]
static int map_file(const struct store_files *files, int file, uint8_t **bytes, size_t *size)
{
    struct stat status;
    (void)files;
    if (fstat(file, &status))
        return -errno;
    *size = (size_t)status.st_size;
    *bytes = *size ? mmap(NULL, *size, PROT_READ, MAP_PRIVATE, file, 0) : NULL;
    if (*bytes == MAP_FAILED)
        return -errno;
    /* A read error would otherwise raise SIGBUS later. Linux before 5.14 fails with EINVAL. */
    if (!*bytes || madvise(*bytes, *size, MADV_POPULATE_READ) == 0 || errno == EINVAL)
        return 0;
    unmap_file(*bytes, *size);
    return -EIO;
}

[[nodiscard]]
static int read_file(const struct store_files *files, int file, void *bytes, size_t length,
                     size_t offset)
{
    (void)files;
    ssize_t got = pread(file, bytes, length, (off_t)offset);
    return got < 0 ? -errno : (size_t)got == length ? 0 : -EIO;
}

[[nodiscard]]
static int write_file(const struct store_files *files, int file, const void *bytes, size_t length,
                      size_t offset)
{
    (void)files;
    for (size_t done = 0; done < length;) {
        ssize_t wrote =
            pwrite(file, (const char *)bytes + done, length - done, (off_t)(offset + done));
        if (wrote < 0 && errno != EINTR)
            return -errno;
        done += wrote < 0 ? 0 : (size_t)wrote;
    }
    return 0;
}

[[nodiscard]]
static int truncate_file(const struct store_files *files, int file, size_t size)
{
    (void)files;
    return result_of(ftruncate(file, (off_t)size));
}

[[nodiscard]]
static int sync_file(const struct store_files *files, int file, bool data_only)
{
    (void)files;
    return result_of(data_only ? fdatasync(file) : fsync(file));
}

[[nodiscard]]
static int rename_file(const struct store_files *files, const char *from, const char *to)
{
    return result_of(renameat(files->directory, from, files->directory, to));
}

[[nodiscard]]
static int remove_file(const struct store_files *files, const char *name)
{
    return result_of(unlinkat(files->directory, name, 0));
}

static bool has_room(const struct store_files *files, size_t bytes)
{
    struct statvfs status;
    if (fstatvfs(files->directory, &status) || status.f_blocks == 0)
        return true;
    return (uint64_t)(geteuid() ? status.f_bavail : status.f_bfree) * status.f_frsize >= bytes;
}

/* If somebody else made the directory, its parent need not be readable. */
[[nodiscard]]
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

int store_files_open(struct store_files *files, const char *path, struct error *error)
{
    static const struct store_file_operations operations = {
        open_file,     close_file, map_file,    unmap_file,  read_file, write_file,
        truncate_file, sync_file,  rename_file, remove_file, has_room};
    *files = (struct store_files){.operations = &operations, .path = path};
    if (getrandom(&files->salt, sizeof(files->salt), 0) != (ssize_t)sizeof(files->salt))
        return store_fail(error, -errno, "can't get random numbers for", path);
    bool made = mkdir(path, 0700) == 0;
    int code = made || errno == EEXIST ? sync_parent(path, made) : -errno;
    if (code && made)
        rmdir(path);
    if (code)
        return store_fail(error, code, "can't create", path);
    files->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (files->directory < 0)
        return store_fail(error, -errno, "can't open", path);
    code = result_of(flock(files->directory, LOCK_EX | LOCK_NB));
    if (code == 0)
        return 0;
    close(files->directory);
    return code == -EWOULDBLOCK ? error_set(error, -EBUSY, "%s is in use by another process", path)
                                : store_fail(error, code, "can't lock", path);
}

int store_open(const char *directory, const char *node, const char *cluster,
               const struct store_visitor *visitor, struct store **store,
               struct store_report *report, struct error *error)
{
    struct store_files files;
    int code = store_files_open(&files, directory, error);
    return code ? code : store_open_in(&files, node, cluster, visitor, store, report, error);
}

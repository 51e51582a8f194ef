/* The contents of a store's files. Each file stays open, as far as the limit of descriptors allows,
 * so that the node keeps its data if the user deletes the store with the rest of the directory. */
#include "chaos/disk/fuse/store.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "chaos/disk/fuse/server.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"

#define COPY "copy"
/* Each power loss imports the directory again, so only small files are copied without a limit. */
enum { SMALL_BYTES = 64 << 10, COPIED_BYTES_MAX = 256 << 20, SPARE_DESCRIPTORS = 32 };

static struct stored_file {
    enum { STORED_NOTHING, STORED_LINK, STORED_COPY, STORED_CHANGED } state;
    int fd; /* This is -1 while the file is closed. */
} *files;
static size_t file_count;
static int store = -1;
static rlim_t descriptors_max;
static off_t copied_bytes;

struct store_name store_name_of(uint64_t number, const char *suffix)
{
    struct store_name name;
    snprintf(name.text, sizeof(name.text), "%" PRIu64 "%s", number, suffix);
    return name;
}

void store_files_use(int directory)
{
    struct rlimit limit = {0};
    getrlimit(RLIMIT_NOFILE, &limit);
    bool is_raised = !setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max});
    descriptors_max = is_raised ? limit.rlim_max : limit.rlim_cur;
    store = directory;
}

static struct stored_file *file_at(uint64_t number)
{
    while (file_count <= number)
        ARRAY_APPEND(files, file_count, (struct stored_file){STORED_NOTHING, -1});
    return &files[number];
}

static struct store_name current_name(uint64_t number)
{
    return store_name_of(number, file_at(number)->state == STORED_CHANGED ? "" : STORE_ORIGINAL);
}

/* Like the other static functions here, this sets errno if it fails. */
static bool open_file(uint64_t number)
{
    struct stored_file *file = file_at(number);
    if (file->fd < 0)
        file->fd = openat(store, current_name(number).text,
                          (file->state == STORED_LINK ? O_RDONLY : O_RDWR) | O_NOFOLLOW);
    return file->fd >= 0;
}

static void close_if_scarce(struct stored_file *file)
{
    if (file->fd >= 0 && (rlim_t)file->fd + SPARE_DESCRIPTORS >= descriptors_max)
        kernel_close(&file->fd);
}

static bool is_in_store(uint64_t number)
{
    struct stat opened, named;
    if (fstat(file_at(number)->fd, &opened) ||
        fstatat(store, current_name(number).text, &named, AT_SYMLINK_NOFOLLOW))
        return false;
    return opened.st_ino == named.st_ino && opened.st_dev == named.st_dev;
}

/* The node cannot see these attributes, which include ACLs, but its file must not lose them. */
static void copy_extended_attributes(int from, int to)
{
    static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    ssize_t length = flistxattr(from, names, sizeof(names));
    for (ssize_t at = 0; at < length; at += (ssize_t)strlen(names + at) + 1) {
        ssize_t size = fgetxattr(from, names + at, value, sizeof(value));
        if (size >= 0)
            fsetxattr(to, names + at, value, (size_t)size, 0);
    }
}

static bool copy_file(int from, int to)
{
    struct stat status;
    copy_extended_attributes(from, to);
    return !fstat(from, &status) && host_copy_sparsely(from, to, status.st_size);
}

/* Gives the name a copy of the open file, or an empty file if none is open. The name never refers
 * to a partial copy. While the store is deleted, new files are kept in memory. */
static bool replace_by_copy(struct stored_file *file, const char *name)
{
    int fd = openat(store, COPY, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
    if (fd < 0 && errno == ENOENT)
        fd = memfd_create(name, 0);
    if (fd < 0)
        return false;
    bool is_copied = file->fd < 0 || copy_file(file->fd, fd);
    if (!is_copied || (renameat(store, COPY, store, name) && errno != ENOENT)) {
        int cause = errno;
        unlinkat(store, COPY, 0);
        close(fd);
        errno = cause;
        return false;
    }
    kernel_close(&file->fd);
    file->fd = fd;
    return true;
}

int store_files_import(uint64_t number, const char *path, struct stat *status)
{
    struct stored_file *file = file_at(number);
    struct store_name name = store_name_of(number, STORE_ORIGINAL);
    off_t cost = status->st_size <= SMALL_BYTES ? 0 : status->st_size;
    file->fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    bool may_copy = file->fd >= 0 && copied_bytes + cost <= COPIED_BYTES_MAX;
    if (may_copy && replace_by_copy(file, name.text)) {
        file->state = STORED_COPY;
        copied_bytes += cost;
    } else if (!linkat(AT_FDCWD, path, store, name.text, 0) &&
               !fstatat(store, name.text, status, AT_SYMLINK_NOFOLLOW)) {
        file->state = STORED_LINK;
    } else {
        return host_report("link", path);
    }
    close_if_scarce(file);
    return 0;
}

/* A write must reach neither the user's file, nor a backup that has links into the store. */
static bool prepare_change(uint64_t number, bool needs_contents)
{
    struct stored_file *file = file_at(number);
    struct stat status = {0};
    if (file->state != STORED_NOTHING && (!open_file(number) || fstat(file->fd, &status)))
        return false;
    bool is_private = status.st_nlink <= 1;
    if (file->state == STORED_CHANGED && is_private)
        return true;
    struct store_name name = store_name_of(number, "");
    if (file->state == STORED_COPY && is_private && is_in_store(number)) {
        if (renameat(store, current_name(number).text, store, name.text))
            return false;
    } else {
        if (!needs_contents)
            kernel_close(&file->fd);
        if (!replace_by_copy(file, name.text))
            return false;
    }
    file->state = STORED_CHANGED;
    return true;
}

[[nodiscard]]
static int conclude(uint64_t number, bool is_done, const char *action)
{
    int code = is_done ? 0 : host_report(action, "a file in " DISK_STORE);
    close_if_scarce(file_at(number));
    return code;
}

/* The user may have truncated a linked file. The merge reports that change. */
int store_files_read(uint64_t number, void *bytes, size_t length, uint64_t offset)
{
    ssize_t count = open_file(number) ? pread(files[number].fd, bytes, length, (off_t)offset) : -1;
    int code = conclude(number, count >= 0, "read");
    return code == 0 && (size_t)count < length ? -EIO : code;
}

int store_files_write(uint64_t number, const void *bytes, size_t length, uint64_t offset)
{
    if (!prepare_change(number, true))
        return conclude(number, false, "copy");
    errno = ENOSPC;
    ssize_t count = pwrite(files[number].fd, bytes, length, (off_t)offset);
    return conclude(number, count == (ssize_t)length, "write");
}

int store_files_resize(uint64_t number, uint64_t size)
{
    bool is_done = prepare_change(number, size > 0) && !ftruncate(files[number].fd, (off_t)size);
    return conclude(number, is_done, "resize");
}

/* An original stays, because removing a link would change the status of the user's file. */
void store_files_remove(uint64_t number)
{
    struct stored_file *file = file_at(number);
    if (file->state == STORED_CHANGED)
        unlinkat(store, current_name(number).text, 0);
    kernel_close(&file->fd);
    file->state = STORED_NOTHING;
}

int store_files_close(void)
{
    int code = 0;
    for (size_t i = 0; i < file_count; i++) {
        if (files[i].state == STORED_NOTHING)
            continue;
        if (open_file(i)) {
            if (!is_in_store(i) && !replace_by_copy(&files[i], current_name(i).text))
                code = host_report("restore", "a file in " DISK_STORE);
        } else if (files[i].state == STORED_CHANGED) {
            (void)host_report("restore",
                              "a file in " DISK_STORE); /* The others can still be merged. */
        }
        kernel_close(&files[i].fd);
    }
    free(files);
    files = NULL;
    file_count = 0;
    return code;
}

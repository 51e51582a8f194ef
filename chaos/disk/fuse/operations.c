/* Translates the kernel's requests into calls of the model.
 *
 * The kernel does whatever has no handler here. It checks permissions, keeps locks, and turns
 * O_DSYNC and msync into fsync requests. Stores to a shared mapping arrive only when the kernel
 * writes them back. A power loss discards the others too, but during slow-fsync its evidence does
 * not count them. Punching a hole writes zeros.
 *
 * The server has passed all 8,798 tests of pjdfstest (commit 85a8aea), and 45,000 operations of fsx
 * from xfstests (commit 63a29724) with buffered, mapped and direct I/O. These suites are not part
 * of `make test`. */
#include "chaos/disk/fuse/server.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "chaos/disk/fuse/store.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define CACHE_SECONDS 1e6 /* Every change comes through the kernel, or is announced to it. */
#define SIZE_LIMIT ((off_t)1 << 40)

/* After the requests of a write with O_DSYNC, the same thread sends an fsync request that does not
 * state its range. These are the writes whose fsync has not come yet.
 *
 * On a local file system, that sync is part of the system call, and no signal separates the two.
 * FUSE drops the request of a killed thread, so the server syncs when the file is closed. */
static struct synchronous_write {
    pid_t thread;
    fuse_ino_t number;
    uint64_t handle; /* This identifies the open file. */
    uint64_t offset, end;
} *synchronous_writes;
static size_t synchronous_count;

static struct disk *disk_of(fuse_req_t request)
{
    return fuse_req_userdata(request);
}

static struct disk_file *file_of(fuse_req_t request, fuse_ino_t number)
{
    return disk_of(request)->files[number];
}

struct timespec server_timespec(int64_t ns)
{
    int64_t second = NS_PER_S, rest = (ns % second + second) % second;
    return (struct timespec){(ns - rest) / second, rest};
}

int64_t server_nanoseconds(struct timespec moment)
{
    int64_t limit = INT64_MAX / (int64_t)NS_PER_S - 1, seconds = moment.tv_sec;
    seconds = seconds > limit ? limit : seconds < -limit ? -limit : seconds;
    return seconds * (int64_t)NS_PER_S + moment.tv_nsec;
}

struct stat server_status(const struct disk_file *file)
{
    size_t links = file->links + (file->links && S_ISDIR(file->mode)) + file->subdirectory_count;
    return (struct stat){
        .st_ino = file->number,
        .st_mode = file->mode,
        .st_nlink = (nlink_t)links,
        .st_uid = file->uid,
        .st_gid = file->gid,
        .st_rdev = file->device,
        .st_size = (off_t)(S_ISLNK(file->mode) && file->target ? strlen(file->target) : file->size),
        .st_blksize = DISK_PAGE,
        .st_blocks = (blkcnt_t)(file->reserved_size + 511) / 512,
        .st_atim = server_timespec(file->accessed_ns),
        .st_mtim = server_timespec(file->modified_ns),
        .st_ctim = server_timespec(file->changed_ns)};
}

static void mark_modified(struct disk_file *file)
{
    file->modified_ns = file->changed_ns = wall_now_ns();
}

static void mark_changed(struct disk_file *file)
{
    if (file)
        file->changed_ns = wall_now_ns();
}

/* The kernel holds the file until it sends `forget`. It also caches that a name is missing. */
static void reply_entry(fuse_req_t request, int code, struct disk_file *file)
{
    struct fuse_entry_param entry = {.attr_timeout = CACHE_SECONDS, .entry_timeout = CACHE_SECONDS};
    if (code) {
        fuse_reply_err(request, -code);
        return;
    }
    if (file) {
        entry.ino = file->number;
        entry.attr = server_status(file);
        file->holds++;
    }
    fuse_reply_entry(request, &entry);
}

/* Fails the request and returns true if the file is on a read-only disk. */
static bool refuse_change(fuse_req_t request, const struct disk_file *file)
{
    if (!disk_affects(disk_of(request), DISK_READ_ONLY, file))
        return false;
    fuse_reply_err(request, EROFS);
    return true;
}

static void on_init(void *disk, struct fuse_conn_info *connection)
{
    (void)disk;
    /* With asynchronous direct I/O, the kernel would send no fsync for O_DSYNC. */
    connection->want &= ~(unsigned)(FUSE_CAP_ASYNC_DIO | FUSE_CAP_ATOMIC_O_TRUNC |
                                    FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_HANDLE_KILLPRIV);
    connection->max_write = SERVER_WRITE_MAX;
    connection->max_background = 1024; /* Delayed readahead must not block that of other files. */
}

static void on_lookup(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    reply_entry(request, strlen(name) > NAME_MAX ? -ENAMETOOLONG : 0,
                disk_lookup(file_of(request, parent), name));
}

static void on_forget(fuse_req_t request, fuse_ino_t number, uint64_t count)
{
    disk_release(disk_of(request), file_of(request, number), count);
    fuse_reply_none(request);
}

static void on_getattr(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    (void)info;
    struct stat status = server_status(file_of(request, number));
    fuse_reply_attr(request, &status, CACHE_SECONDS);
}

static void on_setattr(fuse_req_t request, fuse_ino_t number, struct stat *wanted, int which,
                       struct fuse_file_info *info)
{
    struct disk_file *file = file_of(request, number);
    if (refuse_change(request, file))
        return;
    if (which & FUSE_SET_ATTR_SIZE && wanted->st_size > SIZE_LIMIT) {
        fuse_reply_err(request, EFBIG);
        return;
    }
    if (which & FUSE_SET_ATTR_SIZE) {
        disk_resize(disk_of(request), file, (uint64_t)wanted->st_size);
        mark_modified(file);
    }
    if (which & FUSE_SET_ATTR_MODE)
        file->mode = (file->mode & S_IFMT) | (wanted->st_mode & 07777);
    if (which & FUSE_SET_ATTR_UID)
        file->uid = wanted->st_uid;
    if (which & FUSE_SET_ATTR_GID)
        file->gid = wanted->st_gid;
    if (which & FUSE_SET_ATTR_ATIME)
        file->accessed_ns = server_nanoseconds(wanted->st_atim);
    if (which & FUSE_SET_ATTR_MTIME)
        file->modified_ns = server_nanoseconds(wanted->st_mtim);
    mark_changed(file);
    if (which & (FUSE_SET_ATTR_MODE | FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID))
        store_note_attributes(disk_of(request), file);
    on_getattr(request, number, info);
}

static void make(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode, dev_t device,
                 const char *target)
{
    struct disk_file *directory = file_of(request, parent), *file = NULL;
    int code = disk_make(disk_of(request), directory, name, mode, &file);
    if (!code) {
        file->uid = fuse_req_ctx(request)->uid;
        file->gid = directory->mode & S_ISGID ? directory->gid : fuse_req_ctx(request)->gid;
        file->mode |= S_ISDIR(mode) ? directory->mode & S_ISGID : 0;
        file->device = (uint32_t)device;
        file->target = target ? memory_copy_text(target) : NULL;
        mark_modified(directory);
        file->accessed_ns = file->modified_ns = file->changed_ns = directory->changed_ns;
    }
    reply_entry(request, code, file);
}

static void on_mknod(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode,
                     dev_t device)
{
    make(request, parent, name, mode, device, NULL);
}

static void on_mkdir(fuse_req_t request, fuse_ino_t parent, const char *name, mode_t mode)
{
    make(request, parent, name, S_IFDIR | mode, 0, NULL);
}

static void on_symlink(fuse_req_t request, const char *target, fuse_ino_t parent, const char *name)
{
    make(request, parent, name, S_IFLNK | 0777, 0, target);
}

static void on_readlink(fuse_req_t request, fuse_ino_t number)
{
    fuse_reply_readlink(request, file_of(request, number)->target);
}

static void on_link(fuse_req_t request, fuse_ino_t number, fuse_ino_t parent, const char *name)
{
    struct disk_file *file = file_of(request, number), *directory = file_of(request, parent);
    mark_modified(directory);
    mark_changed(file);
    reply_entry(request, disk_link(disk_of(request), directory, name, file), file);
}

static void on_unlink(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    struct disk_file *directory = file_of(request, parent), *file = disk_lookup(directory, name);
    int code = disk_unlink(disk_of(request), directory, name);
    if (!code) {
        mark_modified(directory);
        mark_changed(file); /* The kernel still holds it. */
    }
    fuse_reply_err(request, -code);
}

/* overlayfs copies a file of the image to LAYER/work/work, and then moves it into place. To the
 * program that name has always existed, so it has no reason to sync it. */
static bool is_copy_up(const struct disk *disk, const struct disk_file *from,
                       const struct disk_file *file)
{
    const struct disk_file *work = disk->files[from->parent];
    const struct disk_file *layer = work ? disk->files[work->parent] : NULL;
    return disk->options.is_layered && layer && layer->parent == disk->root->number &&
           strcmp(work->name, "work") == 0 && !S_ISCHR(file->mode);
}

static void on_rename(fuse_req_t request, fuse_ino_t old_parent, const char *old_name,
                      fuse_ino_t new_parent, const char *new_name, unsigned flags)
{
    struct disk_file *from = file_of(request, old_parent), *to = file_of(request, new_parent);
    struct disk_file *other = disk_lookup(to, new_name);
    struct disk *disk = disk_of(request);
    int code = flags & RENAME_WHITEOUT && !disk->options.is_layered
                   ? -EINVAL
                   : disk_rename(disk, from, old_name, to, new_name, flags & RENAME_EXCHANGE);
    if (!code && flags & RENAME_WHITEOUT)
        disk_leave_whiteout(disk, from, old_name, S_IFCHR);
    if (!code && !other && is_copy_up(disk, from, disk_lookup(to, new_name)))
        disk_commit_new_name(disk, to, new_name);
    if (!code) {
        mark_modified(from);
        mark_modified(to);
        mark_changed(disk_lookup(to, new_name));
        mark_changed(other);
    }
    fuse_reply_err(request, -code);
}

/* Without keep_cache, every open would write back and drop the pages that other processes use. */
static void on_open(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    static uint64_t handles;
    struct disk_file *file = file_of(request, number);
    const struct disk *disk = disk_of(request);
    char path[DISK_PATH_MAX];
    if ((info->flags & O_ACCMODE) != O_RDONLY && refuse_change(request, file))
        return;
    file->is_stale |= disk->fault.kind == DISK_READ_ERROR &&
                      disk_fault_matches(&disk->fault, disk_path(disk, file, path));
    info->fh = ++handles;
    info->keep_cache = !file->is_stale && disk->fault.kind != DISK_SLOW_READ;
    file->is_stale = false;
#if FUSE_VERSION >= FUSE_MAKE_VERSION(3, 11)
    info->noflush = true; /* On a local disk, close does not write mapped pages or report errors. */
#endif
    if (!file->size && (info->flags & O_ACCMODE) != O_WRONLY)
        server_usage.opened_marks |= file->marks;
    fuse_reply_open(request, info);
}

/* Returns the sync's result. */
static int trace_sync(fuse_req_t request, const struct disk_file *file, int code)
{
    disk_trace_sync(disk_of(request), file,
                    code == -EINTR ? FATE_INTERRUPTED
                    : code         ? FATE_FAILED
                                   : FATE_COMPLETED);
    return code;
}

static void on_release(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct disk_file *file = file_of(request, number);
    for (size_t i = synchronous_count; i-- > 0;) {
        struct synchronous_write range = synchronous_writes[i];
        if (range.handle != info->fh)
            continue;
        synchronous_writes[i] = synchronous_writes[--synchronous_count];
        if (file && !server_is_losing_power)
            trace_sync(request, file,
                       disk_sync_range(disk_of(request), file, range.offset, range.end));
    }
    if (file) /* The kernel's `forget` can overtake this request. */
        disk_close(disk_of(request), file);
    fuse_reply_err(request, 0);
}

/* After a failed readahead, the kernel asks again for the one page that the program needs. That
 * request must fail too, or the program would see only the square of the probability. */
static bool fails_to_read(struct disk *disk, fuse_ino_t number, uint64_t offset, size_t length)
{
    enum { FAILURES_MAX = 16 };
    static struct failure {
        fuse_ino_t number;
        uint64_t offset, end;
    } failures[FAILURES_MAX];
    static size_t count;
    if (disk->fault.kind != DISK_READ_ERROR || !disk->counters.affected)
        count = 0;
    for (size_t i = 0; i < count && i < FAILURES_MAX && length <= DISK_PAGE; i++)
        if (failures[i].number == number && offset >= failures[i].offset &&
            offset < failures[i].end) {
            failures[i].number = 0;
            return true;
        }
    if (!disk_affects(disk, DISK_READ_ERROR, disk->files[number]))
        return false;
    failures[count++ % FAILURES_MAX] = (struct failure){number, offset, offset + length};
    return true;
}

static void on_read(fuse_req_t request, fuse_ino_t number, size_t length, off_t offset,
                    struct fuse_file_info *info)
{
    struct disk *disk = disk_of(request);
    if (info->flags & O_DIRECT ? disk_affects(disk, DISK_READ_ERROR, file_of(request, number))
                               : fails_to_read(disk, number, (uint64_t)offset, length)) {
        fuse_reply_err(request, EIO);
        return;
    }
    char *bytes = memory_allocate(length);
    int64_t count = disk_read(disk, file_of(request, number), bytes, length, (uint64_t)offset);
    if (count < 0)
        fuse_reply_err(request, (int)-count);
    else
        fuse_reply_buf(request, bytes, (size_t)count);
    free(bytes);
}

/* Removes and returns the calling thread's write to this file. Its end is 0 if there is none. */
static struct synchronous_write take_write(fuse_req_t request, fuse_ino_t number)
{
    pid_t thread = fuse_req_ctx(request)->pid;
    for (size_t i = 0; i < synchronous_count; i++) {
        struct synchronous_write found = synchronous_writes[i];
        if (found.thread == thread && found.number == number) {
            synchronous_writes[i] = synchronous_writes[--synchronous_count];
            return found;
        }
    }
    return (struct synchronous_write){.thread = thread, .number = number, .offset = UINT64_MAX};
}

static void note_write(fuse_req_t request, fuse_ino_t number, uint64_t handle, uint64_t offset,
                       uint64_t end)
{
    struct synchronous_write range = take_write(request, number);
    range.handle = handle;
    range.offset = offset < range.offset ? offset : range.offset;
    range.end = end > range.end ? end : range.end;
    /* A thread in an unrelated PID namespace has no ID, and syncs the whole file. */
    if (range.thread)
        ARRAY_APPEND(synchronous_writes, synchronous_count, range);
}

static void on_write(fuse_req_t request, fuse_ino_t number, const char *bytes, size_t length,
                     off_t offset, struct fuse_file_info *info)
{
    struct disk_file *file = file_of(request, number);
    int code = offset > SIZE_LIMIT - (off_t)length
                   ? -EFBIG
                   : disk_write(disk_of(request), file, bytes, length, (uint64_t)offset);
    if (code) {
        /* The kernel has already copied the bytes into its cache, and Linux 7.3 leaves them there.
         * A restarted server would recover from data that no sync can make durable. */
        file->is_stale |= !info->writepage;
        fuse_reply_err(request, -code);
        return;
    }
    mark_modified(file);
    if (info->flags & O_DSYNC && !info->writepage)
        note_write(request, number, info->fh, (uint64_t)offset, (uint64_t)offset + length);
    fuse_reply_write(request, length);
}

static void on_fallocate(fuse_req_t request, fuse_ino_t number, int mode, off_t start, off_t length,
                         struct fuse_file_info *info)
{
    (void)info;
    struct disk *disk = disk_of(request);
    struct disk_file *file = file_of(request, number);
    uint64_t offset = (uint64_t)start, end = offset + (uint64_t)length;
    int code = 0, zeroing = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE;
    if (refuse_change(request, file))
        return;
    if (mode & ~(FALLOC_FL_KEEP_SIZE | zeroing))
        code = -EOPNOTSUPP;
    else if (!(mode & FALLOC_FL_PUNCH_HOLE))
        code = end > SIZE_LIMIT ? -EFBIG : disk_reserve(disk, file, end);
    if (!code && mode & zeroing && offset < file->size)
        code = disk_write(disk, file, NULL, (end < file->size ? end : file->size) - offset, offset);
    if (!code && !(mode & FALLOC_FL_KEEP_SIZE) && end > file->size)
        disk_resize(disk, file, end);
    if (!code)
        mark_modified(file);
    fuse_reply_err(request, -code);
}

static void on_fsync(fuse_req_t request, fuse_ino_t number, int data_only,
                     struct fuse_file_info *info)
{
    (void)data_only, (void)info;
    struct synchronous_write range = take_write(request, number);
    struct disk_file *file = file_of(request, number);
    int code = range.end ? disk_sync_range(disk_of(request), file, range.offset, range.end)
               : server_abandons_syncs ? -EINTR
                                       : disk_sync(disk_of(request), file);
    fuse_reply_err(request, -trace_sync(request, file, code));
}

static void on_ioctl(fuse_req_t request, fuse_ino_t number, unsigned command, void *argument,
                     struct fuse_file_info *info, unsigned flags, const void *input,
                     size_t input_size, size_t output_size)
{
    (void)number, (void)argument, (void)info, (void)flags;
    (void)input, (void)input_size, (void)output_size;
    int code = -ENOTTY;
    if (command == DISK_IOCTL_SYNC)
        code = trace_sync(request, NULL,
                          server_abandons_syncs ? -EINTR : disk_sync(disk_of(request), NULL));
    if (code)
        fuse_reply_err(request, -code);
    else
        fuse_reply_ioctl(request, 0, NULL, 0);
}

static void on_readdir(fuse_req_t request, fuse_ino_t number, size_t room, off_t offset,
                       struct fuse_file_info *info)
{
    (void)info;
    struct disk_file *directory = file_of(request, number);
    struct disk_file *parent = file_of(request, directory->parent);
    const struct disk_entry dots[] = {
        {.name = (char[]){"."}, .file = directory},
        {.name = (char[]){".."}, .file = parent ? parent : directory}};
    char *bytes = memory_allocate(room);
    size_t used = 0;
    for (size_t i = (size_t)offset; i < directory->entry_count + 2; i++) {
        const struct disk_entry *entry = i < 2 ? &dots[i] : &directory->entries[i - 2];
        if (!entry->file)
            continue;
        struct stat status = {.st_ino = entry->file->number, .st_mode = entry->file->mode};
        size_t size = fuse_add_direntry(request, bytes + used, room - used, entry->name, &status,
                                        (off_t)i + 1);
        if (size > room - used)
            break;
        used += size;
    }
    fuse_reply_buf(request, bytes, used);
    free(bytes);
}

static void on_statfs(fuse_req_t request, fuse_ino_t number)
{
    const struct disk_fault *fault = &disk_of(request)->fault;
    struct statvfs status = {0};
    statvfs(".", &status);
    (void)number;
    if (fault->kind == DISK_FULL && !fault->path[0]) /* This is not a failed operation. */
        status.f_bfree = status.f_bavail = 0;
    fuse_reply_statfs(request, &status);
}

/* Returns the name of one of overlayfs's attributes without its prefix, and otherwise NULL. */
static const char *find_overlay_name(const char *name)
{
    static const char *const prefixes[] = {"user.overlay.", "trusted.overlay."};
    for (size_t i = 0; i < 2; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return name + strlen(prefixes[i]);
    return NULL;
}

/* Extended attributes exist only for overlayfs, which needs just two of them to be stored. A
 * renamed directory keeps its redirect in `target`. After ENOSYS, the kernel stops asking for
 * attributes before each write. */
static void on_getxattr(fuse_req_t request, fuse_ino_t number, const char *name, size_t size)
{
    const struct disk_file *file = file_of(request, number);
    const char *own = find_overlay_name(name) ?: "", *value = NULL;
    if (strcmp(own, "opaque") == 0 && file->is_opaque)
        value = "y";
    else if (strcmp(own, "redirect") == 0 && S_ISDIR(file->mode))
        value = file->target;
    if (!value)
        fuse_reply_err(request, disk_of(request)->options.is_layered ? ENODATA : ENOSYS);
    else if (!size)
        fuse_reply_xattr(request, strlen(value));
    else if (size < strlen(value))
        fuse_reply_err(request, ERANGE);
    else
        fuse_reply_buf(request, value, strlen(value));
}

static void on_setxattr(fuse_req_t request, fuse_ino_t number, const char *name, const char *value,
                        size_t size, int flags)
{
    (void)flags;
    struct disk_file *file = file_of(request, number);
    const char *own = disk_of(request)->options.is_layered ? find_overlay_name(name) : NULL;
    if (own && strcmp(own, "opaque") == 0)
        file->is_opaque = size == 1 && value[0] == 'y';
    if (own && strcmp(own, "redirect") == 0 && S_ISDIR(file->mode)) {
        free(file->target);
        file->target = memory_must(strndup(value, size));
    }
    fuse_reply_err(request, own ? 0 : EOPNOTSUPP);
}

const struct fuse_lowlevel_ops server_operations = {.init = on_init,
                                                    .lookup = on_lookup,
                                                    .forget = on_forget,
                                                    .getattr = on_getattr,
                                                    .setattr = on_setattr,
                                                    .mknod = on_mknod,
                                                    .mkdir = on_mkdir,
                                                    .symlink = on_symlink,
                                                    .readlink = on_readlink,
                                                    .link = on_link,
                                                    .unlink = on_unlink,
                                                    .rmdir = on_unlink,
                                                    .rename = on_rename,
                                                    .open = on_open,
                                                    .release = on_release,
                                                    .read = on_read,
                                                    .write = on_write,
                                                    .fallocate = on_fallocate,
                                                    .fsync = on_fsync,
                                                    .fsyncdir = on_fsync,
                                                    .ioctl = on_ioctl,
                                                    .readdir = on_readdir,
                                                    .getxattr = on_getxattr,
                                                    .setxattr = on_setxattr,
                                                    .statfs = on_statfs};

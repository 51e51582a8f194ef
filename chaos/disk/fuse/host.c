/* Keeps the durable contents in the working directory, in a subdirectory with one file for each
 * inode. Hard links carry files in and out, so nothing is copied and sparse files stay sparse.
 *
 * Nothing outside the directory may change. A file that also has a name elsewhere is therefore
 * replaced by a copy first, and a path that leads into a mount or through a link is refused.
 *
 * Each power loss exports and imports every file, and system calls are expensive in virtual time.
 * An ordinary file therefore takes as few of them as possible.
 *
 * A journaled disk shares only the import with this. store.h describes the rest. */
#include "chaos/disk/fuse/server.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "chaos/disk/fuse/store.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/plain.h"

enum { OPEN_MAX = 256 };

static struct {
    uint64_t number; /* 0 if the slot is unused */
    int fd;
    int access; /* O_RDONLY or O_RDWR */
} open_files[OPEN_MAX];
static char **imported; /* These paths are in the order of their import. */
static size_t imported_count;
static int failure;               /* A real I/O error must not be mistaken for an injected one. */
static struct hash_table numbers; /* It maps the host's inode numbers to the disk's. */
static struct hash_table names;   /* It counts the imported names of each file of the disk. */

static char *const *excluded;

void host_exclude(char *const *paths)
{
    excluded = paths;
}

bool host_excludes(const char *path)
{
    if (strncmp(path, "./", 2) == 0)
        path += 2;
    for (char *const *at = excluded; *at; at++)
        if (strcmp(*at + 2, path) == 0)
            return true;
    return false;
}

/* The result is valid until the next call. */
static const char *stored_path(uint64_t number)
{
    static char path[sizeof(DISK_STORE) + TEXT_DECIMAL_MAX];
    snprintf(path, sizeof(path), DISK_STORE "/%" PRIu64, number);
    return path;
}

void host_warn(const char *format, ...)
{
    struct text message = {0}, line = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&message, format, arguments);
    va_end(arguments);
    plain_append_line(&line, "%s", text_get(&message));
    fputs(text_get(&line), stderr);
    text_free(&message);
    text_free(&line);
}

bool host_is_same_file(int directory, const char *name, int other_directory, const char *other)
{
    struct stat first, second;
    if (fstatat(directory, name, &first, AT_SYMLINK_NOFOLLOW) ||
        fstatat(other_directory, other, &second, AT_SYMLINK_NOFOLLOW))
        return false;
    return first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

int host_report(const char *action, const char *path)
{
    failure = -errno;
    host_warn("sever-disk: cannot %s %s: %s", action, path, file_tree_describe_error(failure));
    return failure;
}

static void close_slot(size_t slot)
{
    if (open_files[slot].number)
        close(open_files[slot].fd);
    open_files[slot].number = 0;
}

/* A stored file may be a link to a client's program, which cannot run while it is open for
 * writing. */
static int open_stored(uint64_t number, int access)
{
    size_t slot = number % OPEN_MAX;
    if (open_files[slot].number != number ||
        (access == O_RDWR && open_files[slot].access != O_RDWR)) {
        close_slot(slot);
        open_files[slot].fd = open(stored_path(number), access | O_CREAT | O_NOFOLLOW, 0600);
        open_files[slot].access = access;
        open_files[slot].number = open_files[slot].fd < 0 ? 0 : number;
    }
    return open_files[slot].fd;
}

/* Sets errno if it returns false. `flags` is as for file_tree_open. */
static bool is_inside(const char *path, int flags)
{
    int fd = file_tree_open(AT_FDCWD, path, flags);
    if (fd < 0)
        errno = -fd;
    return fd >= 0 && close(fd) == 0;
}

bool host_copy_sparsely(int from, int to, off_t size)
{
    for (off_t at = 0; (at = lseek(from, at, SEEK_DATA)) >= 0;) {
        off_t end = lseek(from, at, SEEK_HOLE);
        if (end < 0 || lseek(to, at, SEEK_SET) < 0 ||
            sendfile(to, from, &at, (size_t)(end - at)) < 0)
            return false;
    }
    return errno == ENXIO && ftruncate(to, size) == 0;
}

static bool is_private(uint64_t number, const struct stat *status)
{
    return (int64_t)status->st_nlink <= 1 + hash_table_get(&names, (int64_t)number, 0);
}

/* Replaces a stored file by a copy if it has hard links besides its imported names. Such a link can
 * appear at any time, for example when a step makes a backup. Sets errno if it returns false. */
static bool make_private(uint64_t number)
{
    struct stat status;
    size_t slot = number % OPEN_MAX;
    if (open_files[slot].number == number ? fstat(open_files[slot].fd, &status)
                                          : lstat(stored_path(number), &status))
        return errno == ENOENT;
    if (is_private(number, &status))
        return true;
    close_slot(slot);
    int from = open(stored_path(number), O_RDONLY | O_NOFOLLOW);
    int to = from < 0 ? -1 : open(DISK_STORE "/copy", O_WRONLY | O_CREAT | O_EXCL, 0600);
    bool done = to >= 0 && host_copy_sparsely(from, to, status.st_size) &&
                !rename(DISK_STORE "/copy", stored_path(number));
    int cause = errno;
    unlink(DISK_STORE "/copy");
    kernel_close(&from);
    kernel_close(&to);
    errno = cause;
    return done;
}

/* Makes every stored file private, and gives an ordinary user the permission to change it. */
[[nodiscard]]
static int claim_files(const struct disk *disk)
{
    uid_t user = geteuid();
    for (size_t i = 0; i < disk->file_count; i++) {
        struct stat status;
        if (!disk->files[i] || !S_ISREG(disk->files[i]->mode))
            continue;
        if (!lstat(stored_path(i), &status) && is_private(i, &status) &&
            (user == 0 || status.st_uid == user) && (status.st_mode & 0600) == 0600)
            continue;
        if (!make_private(i))
            return host_report("copy", stored_path(i));
        if (access(stored_path(i), R_OK | W_OK))
            chmod(stored_path(i), disk->files[i]->mode | 0600);
    }
    return 0;
}

[[nodiscard]]
static int read_stored(uint64_t number, void *bytes, size_t length, uint64_t offset)
{
    int fd = open_stored(number, O_RDONLY);
    errno = fd < 0 ? errno : EIO; /* A short read means that somebody else has changed the file. */
    bool done = fd >= 0 && pread(fd, bytes, length, (off_t)offset) == (ssize_t)length;
    return done ? 0 : host_report("read", stored_path(number));
}

[[nodiscard]]
static int write_stored(uint64_t number, const void *bytes, size_t length, uint64_t offset)
{
    int fd = make_private(number) ? open_stored(number, O_RDWR) : -1;
    errno = fd < 0 ? errno : ENOSPC;
    bool done = fd >= 0 && pwrite(fd, bytes, length, (off_t)offset) == (ssize_t)length;
    return done ? 0 : host_report("write", stored_path(number));
}

[[nodiscard]]
static int resize_stored(uint64_t number, uint64_t size)
{
    int fd = make_private(number) ? open_stored(number, O_RDWR) : -1;
    return fd >= 0 && !ftruncate(fd, (off_t)size) ? 0 : host_report("resize", stored_path(number));
}

static void remove_stored(uint64_t number)
{
    if (open_files[number % OPEN_MAX].number == number)
        close_slot(number % OPEN_MAX);
    unlink(stored_path(number));
}

static const struct disk_medium medium = {
    .read = read_stored, .write = write_stored, .resize = resize_stored, .remove = remove_stored};

static bool has_journal(const struct disk *disk)
{
    return disk->medium == &store_medium;
}

/* Gives the store one name of a file, and with its first name also its contents. */
[[nodiscard]]
static int store_original(uint64_t directory, const char *path, const struct disk_file *file,
                          struct stat status)
{
    bool has_other_names = status.st_nlink > 1;
    int code = 0;
    if (S_ISREG(status.st_mode) && file->links == 1)
        code = store_files_import(file->number, path, &status);
    struct journal_status original = store_status_of(&status);
    if (has_other_names) /* Replacing one name changes the ctime of the others. */
        original.changed_ns = 0;
    store_note_original(directory, directory ? basename(path) : "root", file->number, &original);
    return code;
}

/* The host's file system may refuse the marks of overlayfs. A whiteout is therefore stored as a
 * sticky FIFO, and an opaque directory has the set-user-ID bit. Linux gives neither a meaning. */
static void encode_overlay_marks(struct disk_file *file)
{
    if (S_ISCHR(file->mode) && file->device == 0)
        file->mode = S_IFIFO | S_ISVTX;
    else if (S_ISDIR(file->mode))
        file->mode = (file->mode & ~(uint32_t)S_ISUID) | (file->is_opaque ? S_ISUID : 0);
}

static void decode_overlay_marks(struct disk_file *file)
{
    file->is_opaque = S_ISDIR(file->mode) && file->mode & S_ISUID;
    if (file->mode == (S_IFIFO | S_ISVTX))
        file->mode = S_IFCHR;
    else if (file->is_opaque)
        file->mode &= ~(uint32_t)S_ISUID;
}

[[nodiscard]]
static int import_redirect(struct disk_file *directory, const char *path)
{
    char target[PATH_MAX] = "";
    if (readlink(path, target, sizeof(target) - 1) < 0)
        return host_report("read", path);
    directory->target = memory_copy_text(target);
    return 0;
}

static bool export_redirect(const struct disk_file *directory, const char *parent)
{
    struct text path = {0};
    text_append(&path, "%s/" DISK_REDIRECT, parent);
    bool is_done = symlink(directory->target, path.data) == 0 || !host_report("create", path.data);
    text_free(&path);
    return is_done;
}

[[nodiscard]]
static int import_file(struct disk *disk, struct disk_file *file, const char *path,
                       struct stat status);

/* The journal takes a placeholder for an original that never changes, so the merge ignores it. */
[[nodiscard]]
static int import_placeholder(struct disk *disk, struct disk_file *directory, const char *name,
                              struct stat status)
{
    struct disk_file *file;
    status.st_mode = S_ISDIR(status.st_mode) ? status.st_mode : S_IFIFO;
    int code = disk_make(disk, directory, name, status.st_mode, &file);
    if (code)
        return code;
    file->uid = status.st_uid = geteuid();
    file->gid = status.st_gid = getegid();
    file->modified_ns = server_nanoseconds(status.st_mtim);
    file->changed_ns = server_nanoseconds(status.st_ctim);
    disk_adopt(file, 0);
    return has_journal(disk) ? store_original(directory->number, name, file, status) : 0;
}

[[nodiscard]]
static int import_name(struct disk *disk, struct disk_file *directory, const char *parent,
                       const char *name)
{
    struct text path = {0};
    struct stat status;
    struct disk_file *file;
    text_append(&path, "%s/%s", parent, name);
    ARRAY_APPEND(imported, imported_count, path.data);
    /* The parent has been checked, and `link` itself refuses a file that is a mount. */
    if (lstat(path.data, &status))
        return host_report("import", path.data);
    if (host_excludes(path.data))
        return import_placeholder(disk, directory, name, status);
    bool will_link = S_ISREG(status.st_mode) && status.st_nlink == 1 && !has_journal(disk);
    if (!will_link && !is_inside(path.data, 0))
        return host_report("import", path.data);
    if (disk->options.is_layered && strcmp(name, DISK_REDIRECT) == 0 && S_ISLNK(status.st_mode))
        return import_redirect(directory, path.data);
    int64_t *number = hash_table_at(&numbers, (int64_t)status.st_ino, 0);
    if (*number && !S_ISDIR(status.st_mode) && status.st_nlink > 1) {
        ++*hash_table_at(&names, *number, 0);
        int code = disk_link(disk, directory, name, disk->files[*number]);
        if (code || !has_journal(disk))
            return code;
        return store_original(directory->number, path.data, disk->files[*number], status);
    }
    int code = disk_make(disk, directory, name, status.st_mode, &file);
    if (code)
        return code;
    *number = S_ISDIR(status.st_mode) ? 0 : (int64_t)file->number;
    *hash_table_at(&names, (int64_t)file->number, 0) = 1;
    return import_file(disk, file, path.data, status);
}

static int import_file(struct disk *disk, struct disk_file *file, const char *path,
                       struct stat status)
{
    char target[PATH_MAX] = "";
    if (S_ISLNK(status.st_mode) && readlink(path, target, sizeof(target) - 1) < 0)
        return host_report("read", path);
    file->mode = status.st_mode;
    if (disk->options.is_layered)
        decode_overlay_marks(file);
    file->uid = status.st_uid;
    file->gid = status.st_gid;
    file->device = (uint32_t)status.st_rdev;
    file->accessed_ns = server_nanoseconds(status.st_atim);
    file->modified_ns = server_nanoseconds(status.st_mtim);
    file->changed_ns = server_nanoseconds(status.st_ctim);
    file->target = target[0] ? memory_copy_text(target) : NULL;
    disk_adopt(file, S_ISREG(file->mode) ? (uint64_t)status.st_size : 0);
    if (has_journal(disk)) {
        int code = store_original(file->parent, path, file, status);
        if (code || !S_ISDIR(file->mode))
            return code;
    }
    /* An ordinary user needs these permissions here, whatever the mount shows. */
    if (S_ISDIR(file->mode) && access(path, has_journal(disk) ? R_OK : R_OK | W_OK))
        chmod(path, file->mode | 0700);
    if (!S_ISDIR(file->mode))
        return S_ISREG(file->mode) && link(path, stored_path(file->number))
                   ? host_report("link", path)
                   : 0;

    struct dirent **entries; /* They are sorted so that a seed always chooses the same file. */
    int count = scandir(path, &entries, NULL, alphasort), code = 0;
    if (count < 0)
        return host_report("read", path);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (!code && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 &&
            (file != disk->root || !store_reserves_name(name)))
            code = import_name(disk, file, path, name);
        free(entries[i]);
    }
    free(entries);
    return code;
}

/* Creates or removes the store, and sets errno if it returns false. The directory keeps its
 * modification time, because a new one would suggest that the node had written data there. */
static bool set_store(bool exists)
{
    struct stat before;
    if (stat(".", &before) || (exists ? mkdir(DISK_STORE, 0700) : rmdir(DISK_STORE)))
        return false;
    utimensat(AT_FDCWD, ".", (struct timespec[]){before.st_atim, before.st_mtim}, 0);
    return true;
}

/* A disk without a journal saves the system calls of a recovery unless it finds a store. */
[[nodiscard]]
static int claim_directory(bool is_journaled)
{
    if (!is_journaled && set_store(true))
        return 0;
    int code = recover_directory();
    if (code == 0 && !set_store(true))
        code = host_report("create", DISK_STORE);
    return code;
}

struct disk *host_import(const struct disk_options *options, bool is_journaled)
{
    if (claim_directory(is_journaled))
        return NULL;
    struct disk *disk = disk_create(options, is_journaled ? &store_medium : &medium);
    struct stat status;
    int code = stat(".", &status) ? host_report("read", ".") : 0;
    if (code == 0 && is_journaled)
        code = store_begin();
    code = code ?: import_file(disk, disk->root, ".", status);
    hash_table_free(&numbers);
    if (code == 0 && !is_journaled)
        code = claim_files(disk);
    if (code || disk_sync(disk, NULL)) {
        if (is_journaled)
            store_abandon();
        disk_free(disk);
        set_store(false);
        return NULL;
    }
    disk->counters = (struct disk_counters){0};
    return disk;
}

/* Creates a file that is not a directory. All of its names are links to the stored one. */
static bool export_leaf(const struct disk_file *file, const char *path)
{
    const char *stored = stored_path(file->number);
    if (!link(stored, path))
        return true;
    if ((file->target ? symlink(file->target, stored) : mknod(stored, file->mode, file->device)) &&
        errno != EEXIST)
        return false;
    unlink(path);
    return !link(stored, path);
}

static void export_attributes(const struct disk_file *file, const char *path)
{
    struct stat found = {0}, wanted = server_status(file);
    if (lstat(path, &found) || found.st_uid != file->uid || found.st_gid != file->gid ||
        found.st_mode != file->mode) {
        /* An ordinary user cannot give files away, and then keeps them without set-ID bits. */
        mode_t allowed = lchown(path, file->uid, file->gid) ? 01777 : 07777;
        if (!S_ISLNK(file->mode))
            chmod(path, file->mode & allowed);
    }
    if (server_nanoseconds(found.st_atim) != file->accessed_ns ||
        server_nanoseconds(found.st_mtim) != file->modified_ns)
        utimensat(AT_FDCWD, path, (struct timespec[]){wanted.st_atim, wanted.st_mtim},
                  AT_SYMLINK_NOFOLLOW);
}

static bool export_file(const struct disk_file *file, const char *path)
{
    if (host_excludes(path))
        return true;
    if (S_ISDIR(file->mode)
            ? (mkdir(path, 0700) && errno != EEXIST) || !is_inside(path, O_DIRECTORY)
            : !export_leaf(file, path))
        return !host_report("create", path);
    bool complete = !S_ISDIR(file->mode) || !file->target || export_redirect(file, path);
    for (size_t i = 0; i < file->entry_count; i++) {
        if (!file->entries[i].file)
            continue;
        struct text child = {0};
        text_append(&child, "%s/%s", path, file->entries[i].name);
        complete &= export_file(file->entries[i].file, child.data);
        text_free(&child);
    }
    export_attributes(file, path);
    return complete;
}

int host_export(struct disk *disk)
{
    /* Files that others have added to the directory in the meantime stay. */
    while (imported_count) {
        imported_count--;
        const char *path = imported[imported_count];
        if (!has_journal(disk) && !host_excludes(path) && is_inside(path, 0))
            remove(path);
        free(imported[imported_count]);
    }
    free(imported);
    hash_table_free(&names); /* Any link that remains is not ours. */
    for (size_t i = 0; disk->options.is_layered && i < disk->file_count; i++)
        if (disk->files[i])
            encode_overlay_marks(disk->files[i]);
    int code = 0;
    if (has_journal(disk))
        code = store_finish(disk);
    else if (claim_files(disk) || !export_file(disk->root, "."))
        disk->medium = NULL; /* The stored files may be the only copies, so they stay. */
    disk_free(disk);
    set_store(false);
    return code ?: failure;
}

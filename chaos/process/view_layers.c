/* An overlay does not show the mounts below its directory, and in a user namespace the kernel
 * refuses it if there are any. A directory is therefore covered by the first rule that applies:
 *
 *  1. It gets an overlay, and each mount below it is then covered by itself.
 *  2. If we may write to it, a directory in memory replaces it. Small entries are copied there, so
 *     that they can be removed and renamed. Each other entry is covered by itself.
 *  3. It becomes read-only, and each of its subdirectories is covered by itself.
 *
 * Rules 2 and 3 apply only to the caller's directory and on the way to a mount. Whatever remains
 * becomes read-only. So does a remote file system, because a look inside could block.
 *
 * A read-only mount does not prevent a connection to a socket, but an overlay and a directory in
 * memory do. If the view hides sockets, rules 1 and 2 therefore apply to read-only directories too,
 * and rule 1 applies to each remote file system that responds. */
#include "chaos/process/view_layers.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "chaos/process/machine.h"
#include "chaos/process/real_mounts.h"
#include "chaos/process/tree_copy.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/subordinate.h"

#define MEMORY "layers"
enum { MOUNT_SET_ATTRIBUTES = 442, RECURSIVELY = 0x8000 }; /* Older headers lack these. */
enum { NAME_BYTES = 48, FULL_BELOW_BYTES = 1 << 20 };
enum { MEMORY_PERCENT = 75 };        /* The files may take this share of the available memory. */
enum { REBUILT_ENTRIES_MAX = 5000 }; /* Each entry of a read-only directory needs a mount. */

/* Every run pays for the copies, so they are limited for each entry, and for each covered tree. */
static const struct tree_size entry_copy_max = {1000, 64 << 20},
                              total_copy_max = {20000, 256 << 20};

static struct {
    int memory;
    bool hides_sockets;
    const char *options; /* for the overlays */
    int64_t copied_ns;   /* No copy of a file is newer than this. */
    unsigned last_number;
    struct tree_size copy_budget;
    struct view_layers_limits limits;
    struct text exposed;
    struct layer {
        char *path;
        unsigned number;
        bool has_copies;
    } *layers;
    size_t layer_count;
} self = {.memory = -1};

struct name {
    char text[NAME_BYTES];
};

static struct name name_descriptor(int fd)
{
    struct name name;
    snprintf(name.text, sizeof(name.text), "/proc/self/fd/%d", fd);
    return name;
}

static struct name name_layer(unsigned number)
{
    struct name name;
    snprintf(name.text, sizeof(name.text), MEMORY "/%u", number);
    return name;
}

static bool is_below(const char *path, const char *directory)
{
    return file_tree_is_within(path, directory) && path[strlen(directory)];
}

static bool may_access(int fd, int mode)
{
    return access(name_descriptor(fd).text, mode) == 0;
}

static bool is_read_only(int fd)
{
    struct statvfs status;
    return fstatvfs(fd, &status) == 0 && status.f_flag & ST_RDONLY;
}

/* If the files took all available memory, the kernel would kill a server, which looks like a crash.
 * A full file system is recognized instead (view_limits.h). */
static int mount_memory(void)
{
    char options[32];
    snprintf(options, sizeof(options), "size=%" PRIu64,
             machine_read("").available_bytes / 100 * MEMORY_PERCENT);
    return mkdir(MEMORY, 0700) < 0 ? -1 : mount("tmpfs", MEMORY, "tmpfs", 0, options);
}

/* Without extended attributes, an overlay cannot replace a directory. In a user namespace it needs
 * those of users, which tmpfs has only since Linux 6.6, and which rule out redirects. */
int view_layers_begin(bool hides_sockets)
{
    self.hides_sockets = hides_sockets;
    if (mount_memory() < 0)
        return -errno;
    self.copied_ns = wall_now_ns();
    self.limits.lacks_redirects = setxattr(MEMORY, "trusted.sever", "1", 1, 0) < 0;
    if (!self.limits.lacks_redirects)
        self.options = ",redirect_dir=on";
    else
        self.options = setxattr(MEMORY, "user.sever", "1", 1, 0) == 0 ? ",userxattr" : "";
    self.memory = open(MEMORY, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return self.memory < 0 ? -errno : 0;
}

bool view_layers_can_replace(void)
{
    return *self.options;
}

/* ---- single mounts --------------------------------------------------------------------------- */

int view_layers_bind(int fd, const char *path, unsigned long flags)
{
    return mount(name_descriptor(fd).text, path, NULL, MS_BIND | flags, NULL) < 0 ? -errno : 0;
}

/* A remount has to repeat the other restrictions. */
[[nodiscard]]
static int remount_read_only(const char *path)
{
    struct statvfs status;
    if (statvfs(path, &status) < 0)
        return errno == EACCES ? 0 : -errno;
    unsigned long kept = status.f_flag & (MS_NOSUID | MS_NODEV | MS_NOEXEC);
    return mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | kept, NULL) < 0 ? -errno : 0;
}

/* Before Linux 5.12, the mounts below it stay writable. */
[[nodiscard]]
static int bind_read_only(int original, const char *path)
{
    const uint64_t attributes[4] = {MS_RDONLY};
    int code = view_layers_bind(original, path, MS_REC);
    if (code < 0 ||
        syscall(MOUNT_SET_ATTRIBUTES, (long)AT_FDCWD, path, (long)(RECURSIVELY | AT_NO_AUTOMOUNT),
                attributes, sizeof(attributes)) == 0)
        return code;
    return remount_read_only(path);
}

/* An owner who has no ID in our user namespace is replaced by us. */
[[nodiscard]]
static int make_directory_like(int original, const char *path)
{
    struct stat status;
    if (fstat(original, &status) < 0 || mkdir(path, 0700) < 0)
        return -errno;
    if (chmod(path, status.st_mode & ALLPERMS) < 0)
        return -errno;
    return chown(path, status.st_uid, status.st_gid) == 0 || errno == EINVAL ? 0 : -errno;
}

static bool may_be_unmapped(const struct stat *status)
{
    return status->st_uid == SUBORDINATE_UNMAPPED_ID || status->st_gid == SUBORDINATE_UNMAPPED_ID;
}

/* Creates a directory and its ancestors in the upper layer, with the access that we have to them.
 * Unless `is_needed` is set, it begins at the last one whose owner is unmapped. */
static void copy_up(int lower, int upper, const char *path, bool is_needed)
{
    struct stat status;
    if (faccessat(upper, path, F_OK, 0) == 0 || faccessat(lower, path, X_OK, 0) < 0 ||
        fstatat(lower, path, &status, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISDIR(status.st_mode))
        return;
    is_needed |= may_be_unmapped(&status);
    char *copy = memory_copy_text(path);
    copy_up(lower, upper, dirname(copy), is_needed);
    free(copy);
    mode_t denied = faccessat(lower, path, W_OK, 0) < 0 ? S_IWUSR : 0;
    if (is_needed && mkdirat(upper, path, 0700) == 0)
        fchmodat(upper, path, status.st_mode & ALLPERMS & ~denied, 0);
}

/* An overlay cannot copy up a directory whose owner has no ID in our user namespace, so every write
 * below it would fail with EOVERFLOW. */
static void copy_up_unmapped(const struct text *wanted, const char *path, int lower,
                             const char *upper_path)
{
    int upper = open(upper_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (size_t at = 0; upper >= 0 && at < wanted->length; at += strlen(wanted->data + at) + 1)
        if (is_below(wanted->data + at, path))
            copy_up(lower, upper, wanted->data + at + strlen(path) + 1, false);
    kernel_close(&upper);
}

/* Returns the number of the upper layer, or 0 if the overlay is refused. */
static unsigned mount_overlay(const struct text *writable, int original, const char *path)
{
    char options[5 * NAME_BYTES];
    unsigned number = ++self.last_number;
    struct name upper = name_layer(number), work = name_layer(++self.last_number);
    if (make_directory_like(original, upper.text) < 0 || mkdir(work.text, 0700) < 0)
        return 0;
    if (subordinate_is_in_namespace())
        copy_up_unmapped(writable, path, original, upper.text);
    snprintf(options, sizeof(options), "lowerdir=%s,upperdir=%s,workdir=%s%s",
             name_descriptor(original).text, upper.text, work.text, self.options);
    return mount("overlay", path, "overlay", 0, options) == 0 ? number : 0;
}

bool view_layers_can_overlay(int original)
{
    struct name target = name_layer(++self.last_number);
    if (mkdir(target.text, 0700) < 0 || !mount_overlay(&(struct text){0}, original, target.text))
        return false;
    umount2(target.text, MNT_DETACH);
    return true;
}

static void note_layer(const char *path, unsigned number, bool has_copies)
{
    self.limits.has_layers = true;
    ARRAY_APPEND(self.layers, self.layer_count,
                 (struct layer){memory_copy_text(path), number, has_copies});
}

/* ---- trees ----------------------------------------------------------------------------------- */

/* This is a real file or directory below one that is covered already. */
struct entry {
    int parent;
    const char *name; /* It is relative to the parent. */
    const char *path;
};

static bool is_separate(const struct view_layers_plan *plan, const char *path)
{
    const struct text *list = &plan->separate;
    for (size_t at = 0; at < list->length; at += strlen(list->data + at) + 1)
        if (strcmp(list->data + at, path) == 0)
            return true;
    return false;
}

static bool contains_separate(const struct view_layers_plan *plan, const char *path)
{
    const struct text *list = &plan->separate;
    for (size_t at = 0; at < list->length; at += strlen(list->data + at) + 1)
        if (file_tree_is_within(list->data + at, path))
            return true;
    return false;
}

static bool copy_if_small(const struct entry *entry, const char *to)
{
    struct text from = {0};
    struct tree_size size, limit = entry_copy_max, *budget = &self.copy_budget;
    if (budget->entries < limit.entries)
        limit.entries = budget->entries;
    if (budget->bytes < limit.bytes)
        limit.bytes = budget->bytes;
    text_append(&from, "%s/%s", name_descriptor(entry->parent).text, entry->name);
    bool is_copied =
        tree_fits(from.data, "", limit, &size) && tree_copy(from.data, to, "", true) == 0;
    if (is_copied) {
        budget->entries -= size.entries;
        budget->bytes -= size.bytes;
    }
    self.copied_ns = wall_now_ns(); /* Another program may have just written to the original. */
    text_free(&from);
    return is_copied;
}

[[nodiscard]]
static int cover_file(const struct entry *entry, int original)
{
    struct name copy = name_layer(++self.last_number);
    bool is_writable = may_access(original, R_OK | W_OK);
    if (is_writable && copy_if_small(entry, copy.text))
        return mount(copy.text, entry->path, NULL, MS_BIND, NULL) < 0 ? -errno : 0;
    self.limits.has_read_only |= is_writable;
    return bind_read_only(original, entry->path);
}

[[nodiscard]]
static int cover_directory(const struct view_layers_plan *plan, int original, const char *path,
                           bool may_split);
[[nodiscard]]
static int cover_mounts(const struct view_layers_plan *plan, int original, const char *path);

/* NOLINTBEGIN(misc-no-recursion): The depth is that of the deepest mount. */

/* The file systems that an automounter has mounted already can be covered without waking it. */
[[nodiscard]]
static int cover_blocking_mount(const struct view_layers_plan *plan, const struct real_mount *real,
                                int original)
{
    self.limits.has_read_only = true;
    int code = bind_read_only(original, real->path);
    if (code == 0 && self.hides_sockets && real->kind == REAL_MOUNT_AUTOMATIC)
        code = cover_mounts(plan, original, real->path);
    return code;
}

[[nodiscard]]
static int cover_by_type(const struct view_layers_plan *plan, const struct entry *entry, int fd)
{
    struct stat status = {0};
    fstat(fd, &status);
    if (S_ISDIR(status.st_mode) && may_access(fd, X_OK))
        return cover_directory(plan, fd, entry->path, real_mounts_exist_below(entry->path, NULL));
    if (S_ISREG(status.st_mode))
        return cover_file(entry, fd);
    bool is_channel = S_ISSOCK(status.st_mode) || S_ISFIFO(status.st_mode);
    if (S_ISLNK(status.st_mode) || (is_channel && self.hides_sockets))
        return 0;
    return bind_read_only(fd, entry->path);
}

/* The parent's cover protects an entry that we cannot reach, or that vanishes meanwhile. */
[[nodiscard]]
static int cover_entry(const struct view_layers_plan *plan, const struct entry *entry)
{
    const struct real_mount *real = real_mounts_find(entry->path);
    if (is_separate(plan, entry->path))
        return 0;
    int fd = openat(entry->parent, entry->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == EMFILE ? -EMFILE : 0;
    int code = real && real->may_block ? cover_blocking_mount(plan, real, fd)
                                       : cover_by_type(plan, entry, fd);
    close(fd);
    return code == -ENOENT ? 0 : code;
}

static int cover_mounts(const struct view_layers_plan *plan, int original, const char *path)
{
    const struct real_mount *real;
    int code = 0;
    for (size_t i = 0; code == 0 && (real = real_mounts_at(i)); i++) {
        const char *point = real->path;
        if (is_below(point, path) && !real_mounts_exist_between(path, point))
            code = cover_entry(plan, &(struct entry){original, point + strlen(path) + 1, point});
    }
    return code;
}

[[nodiscard]]
static int copy_link(const struct entry *entry)
{
    char target[PATH_MAX] = "";
    if (readlinkat(entry->parent, entry->name, target, sizeof(target) - 1) < 0)
        return errno == ENOENT ? 0 : -errno;
    return symlink(target, entry->path) < 0 ? -errno : 0;
}

/* A file gets an old time, so that it does not count as one that the cluster has written. */
[[nodiscard]]
static int make_mount_point(const char *path, mode_t type)
{
    static const struct timespec long_ago[2] = {0};
    if (S_ISDIR(type))
        return mkdir(path, 0755) < 0 ? -errno : 0;
    if (mknod(path, S_IFREG | 0600, 0) < 0)
        return -errno;
    return utimensat(AT_FDCWD, path, long_ago, 0) < 0 ? -errno : 0;
}

/* Adds an entry to a directory in memory. As under an overlay, a socket or FIFO is a new one. */
[[nodiscard]]
static int rebuild_entry(const struct view_layers_plan *plan, const struct entry *entry,
                         mode_t type)
{
    if (S_ISLNK(type))
        return copy_link(entry);
    bool is_plain = !real_mounts_find(entry->path) && !real_mounts_exist_below(entry->path, NULL) &&
                    !contains_separate(plan, entry->path);
    bool is_data = S_ISDIR(type) || S_ISREG(type);
    if (is_plain && (S_ISSOCK(type) || S_ISFIFO(type)))
        return mknod(entry->path, type | 0600, 0) < 0 ? -errno : 0;
    if (is_plain && is_data && faccessat(entry->parent, entry->name, R_OK | W_OK, 0) == 0) {
        if (copy_if_small(entry, entry->path))
            return 0;
        self.limits.has_mount_points = true;
    }
    int code = make_mount_point(entry->path, type);
    return code < 0 && code != -EEXIST ? code : cover_entry(plan, entry);
}

[[nodiscard]]
static int cover_if_changeable(const struct view_layers_plan *plan, const struct entry *entry,
                               mode_t type)
{
    if (S_ISDIR(type) || real_mounts_find(entry->path))
        return cover_entry(plan, entry);
    bool is_writable = S_ISREG(type) && faccessat(entry->parent, entry->name, W_OK, 0) == 0;
    return is_writable ? cover_entry(plan, entry) : 0;
}

typedef int entry_fn(const struct view_layers_plan *plan, const struct entry *entry, mode_t type);

[[nodiscard]]
static int each_entry(const struct view_layers_plan *plan, int original, const char *path,
                      entry_fn *visit)
{
    DIR *list = opendir(name_descriptor(original).text);
    if (!list)
        return errno == EACCES ? 0 : -errno;
    struct text child = {0};
    int code = 0;
    for (const struct dirent *found; code == 0 && (found = readdir(list));) {
        const char *name = found->d_name;
        struct stat status = {.st_mode = DTTOIF((mode_t)found->d_type)};
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
            continue;
        if (!status.st_mode && fstatat(original, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        text_clear(&child);
        text_append(&child, "%s/%s", path, name);
        code = visit(plan, &(struct entry){original, name, child.data}, status.st_mode & S_IFMT);
    }
    closedir(list);
    text_free(&child);
    return code;
}

[[nodiscard]]
static int mount_empty(int original, unsigned number, const char *path)
{
    struct name name = name_layer(number);
    int code = make_directory_like(original, name.text);
    return code == 0 && mount(name.text, path, NULL, MS_BIND, NULL) < 0 ? -errno : code;
}

static bool has_few_entries(int original)
{
    DIR *list = opendir(name_descriptor(original).text);
    size_t count = 0;
    if (!list)
        return false;
    while (count <= REBUILT_ENTRIES_MAX && readdir(list))
        count++;
    closedir(list);
    return count <= REBUILT_ENTRIES_MAX;
}

static bool may_rebuild(int original)
{
    return may_access(original, R_OK | W_OK) || (self.hides_sockets && has_few_entries(original));
}

/* The directory in memory may belong to us, so its owner gets only the access that we had. */
[[nodiscard]]
static int rebuild(const struct view_layers_plan *plan, int original, const char *path,
                   unsigned number, entry_fn *add_entry)
{
    struct stat status;
    int code = each_entry(plan, original, path, add_entry);
    if (code < 0 || may_access(original, W_OK))
        return code;
    if (fstat(original, &status) < 0)
        return -errno;
    mode_t mode = status.st_mode & ALLPERMS & ~(mode_t)S_IWUSR;
    return chmod(name_layer(number).text, mode) < 0 ? -errno : 0;
}

static bool may_have_sockets(const char *path)
{
    const struct real_mount *real = real_mounts_find(path);
    return !real || real->kind != REAL_MOUNT_FIXED;
}

static int cover_directory(const struct view_layers_plan *plan, int original, const char *path,
                           bool may_split)
{
    bool stays_read_only = !may_split && is_read_only(original);
    if (stays_read_only && !(self.hides_sockets && may_have_sockets(path)))
        return bind_read_only(original, path);
    unsigned number = mount_overlay(&plan->writable, original, path);
    if (number && stays_read_only)
        return remount_read_only(path);
    if (number) {
        note_layer(path, number, false);
        return cover_mounts(plan, original, path);
    }
    if (may_split && may_rebuild(original)) {
        number = ++self.last_number;
        note_layer(path, number, true);
        return mount_empty(original, number, path)
                   ?: rebuild(plan, original, path, number, rebuild_entry);
    }
    self.limits.has_read_only |= may_access(original, W_OK);
    text_append(&self.exposed, "%s%c", path, '\0');
    int code = bind_read_only(original, path);
    if (code < 0 || !may_split)
        return code;
    if (!may_access(original, R_OK)) /* Only the mounts in it have known names. */
        return cover_mounts(plan, original, path);
    return each_entry(plan, original, path, cover_if_changeable);
}

/* NOLINTEND(misc-no-recursion) */

int view_layers_cover(const struct view_layers_plan *plan, int original, const char *path)
{
    assert(self.memory >= 0 && path[0] == '/' && path[1]);
    self.copy_budget = total_copy_max;
    return cover_directory(plan, original, path, true);
}

int view_layers_cover_entry(int parent, const char *path)
{
    assert(self.memory >= 0 && path[0] == '/' && path[1]);
    self.copy_budget = total_copy_max;
    return cover_entry(&(struct view_layers_plan){0},
                       &(struct entry){parent, strrchr(path, '/') + 1, path});
}

/* The directories are covered by now, or are meant to be shared. */
[[nodiscard]]
static int rebuild_top_entry(const struct view_layers_plan *plan, const struct entry *entry,
                             mode_t type)
{
    char source[NAME_MAX + 2];
    if (!S_ISDIR(type))
        return rebuild_entry(plan, entry, type);
    snprintf(source, sizeof(source), "/%s", entry->name);
    if (mkdir(entry->path, 0755) < 0)
        return -errno;
    return mount(source, entry->path, NULL, MS_BIND | MS_REC, NULL) < 0 ? -errno : 0;
}

/* The new root is unbindable while it is filled, because it lies below one of its own entries. It
 * then moves over the old one, because a mere chroot would rule out user namespaces. */
int view_layers_cover_top(void)
{
    if (access("/", self.hides_sockets ? R_OK : W_OK) < 0)
        return 0;
    unsigned number = ++self.last_number;
    struct name top = name_layer(number);
    int original = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (original < 0)
        return -errno;
    int code = mount_empty(original, number, top.text);
    if (code == 0 && mount(NULL, top.text, NULL, MS_UNBINDABLE, NULL) < 0)
        code = -errno;
    self.copy_budget = total_copy_max;
    code = code
               ?: rebuild(&(struct view_layers_plan){0}, original, top.text, number,
                          rebuild_top_entry);
    close(original);
    if (code < 0)
        return code;
    if (chdir(top.text) < 0 || mount(NULL, ".", NULL, MS_PRIVATE, NULL) < 0)
        return -errno;
    return mount(".", "/", NULL, MS_MOVE, NULL) < 0 || chroot(".") < 0 ? -errno : 0;
}

/* ---- queries --------------------------------------------------------------------------------- */

const char *view_layers_find(const char *path)
{
    for (size_t i = self.layer_count; i-- > 0;)
        if (file_tree_is_within(path, self.layers[i].path))
            return self.layers[i].path;
    return NULL;
}

const struct text *view_layers_list_exposed(void)
{
    return &self.exposed;
}

struct view_layers_limits view_layers_get_limits(void)
{
    struct view_layers_limits limits = self.limits;
    struct statvfs status;
    if (self.memory >= 0 && fstatvfs(self.memory, &status) == 0)
        limits.is_full = status.f_bavail * status.f_frsize < FULL_BELOW_BYTES || !status.f_favail;
    return limits;
}

uint64_t view_layers_count_bytes(void)
{
    struct statvfs status;
    if (self.memory < 0 || fstatvfs(self.memory, &status) < 0)
        return 0;
    return (status.f_blocks - status.f_bfree) * status.f_frsize;
}

/* A copy has the time of its original. */
static bool is_written(const struct layer *layer, struct timespec modified)
{
    return !layer->has_copies ||
           modified.tv_sec * (int64_t)NS_PER_S + modified.tv_nsec >= self.copied_ns;
}

void view_layers_each_change(void (*visit)(void *context, const char *path), void *context)
{
    for (size_t i = 0; i < self.layer_count; i++) {
        const struct layer *layer = &self.layers[i];
        char top[NAME_BYTES], path[PATH_MAX], *roots[] = {top, NULL};
        int length = snprintf(top, sizeof(top), "/proc/self/fd/%d/%u", self.memory, layer->number);
        FTS *walk = memory_must(fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL));
        for (const FTSENT *entry; (entry = fts_read(walk));) {
            snprintf(path, sizeof(path), "%s%s", layer->path, entry->fts_path + length);
            if (entry->fts_info == FTS_F && is_written(layer, entry->fts_statp->st_mtim))
                visit(context, path);
        }
        fts_close(walk);
    }
}

#include "chaos/process/tree_snapshot.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/process/results_name.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

enum { FILE_BYTES_MAX = 256 * 1024, READ_BYTES = 16 * 1024, SCANNED_ENTRIES_MAX = 500000 };

static const char *name_of(const struct tree_snapshot_entry *entry)
{
    const char *slash = strrchr(entry->path, '/');
    return slash ? slash + 1 : entry->path;
}

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int compare_names(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static void free_names(struct dirent **names, int count)
{
    for (int i = 0; i < count; i++)
        free(names[i]);
    free(names);
}

/* ---- taking ---------------------------------------------------------------------------------- */

static bool read_content(int parent, struct tree_snapshot_entry *entry)
{
    char buffer[READ_BYTES];
    ssize_t length = -1;
    if (S_ISLNK(entry->mode)) {
        length = readlinkat(parent, name_of(entry), buffer, sizeof(buffer));
        text_append_bytes(&entry->content, buffer, length < 0 ? 0 : (size_t)length);
        return length > 0;
    }
    int fd = openat(parent, name_of(entry), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    while (fd >= 0 && entry->content.length <= FILE_BYTES_MAX &&
           (length = read(fd, buffer, sizeof(buffer))) > 0)
        text_append_bytes(&entry->content, buffer, (size_t)length);
    kernel_close(&fd);
    return length == 0;
}

static void add_entry(struct tree_snapshot *snapshot, size_t directory, int fd, const char *name,
                      struct tree_snapshot_limits *left)
{
    struct stat status;
    struct text path = {0};
    if (fstatat(fd, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
        return;
    text_append(&path, "%s%s%s", directory ? snapshot->entries[directory].path : "",
                directory ? "/" : "", name);
    struct tree_snapshot_entry entry = {.path = memory_copy_text(text_get(&path)),
                                        .mode = status.st_mode,
                                        .size = status.st_size,
                                        .modified = status.st_mtim};
    bool fits = left->bytes && entry.size <= FILE_BYTES_MAX && (size_t)entry.size <= left->bytes;
    if (S_ISLNK(entry.mode) || (S_ISREG(entry.mode) && fits))
        entry.is_known = read_content(fd, &entry);
    left->bytes -= S_ISREG(entry.mode) && fits ? (size_t)entry.size : 0;
    ARRAY_APPEND(snapshot->entries, snapshot->count, entry);
    text_free(&path);
}

/* Other runs may be writing their results meanwhile. */
static bool is_ignored(const char *name)
{
    return strcmp(name, ".git") == 0 || strcmp(name, ".hg") == 0 ||
           strcmp(name, "node_modules") == 0 || results_name_matches(name);
}

static bool is_skipped(const char *root, const struct tree_snapshot_entry *directory,
                       const char *skipped)
{
    size_t length = strlen(root);
    return is_ignored(name_of(directory)) ||
           (skipped && strncmp(skipped, root, length) == 0 && skipped[length] == '/' &&
            strcmp(skipped + length + 1, directory->path) == 0);
}

static void list_directory(struct tree_snapshot *snapshot, size_t index, int root_fd,
                           struct tree_snapshot_limits *left)
{
    struct dirent **names = NULL;
    int fd = file_tree_open(root_fd, snapshot->entries[index].path, O_DIRECTORY);
    int count = fd < 0 ? -1 : scandirat(fd, ".", &names, is_child, compare_names);
    if (count >= 0 && (size_t)count <= left->entries) {
        size_t first = snapshot->count;
        for (int i = 0; i < count; i++)
            add_entry(snapshot, index, fd, names[i]->d_name, left);
        snapshot->entries[index].is_known = true;
        snapshot->entries[index].first = first;
        snapshot->entries[index].count = snapshot->count - first;
    }
    if (count > 0)
        left->entries -= (size_t)count < left->entries ? (size_t)count : left->entries;
    free_names(names, count);
    kernel_close(&fd);
}

struct tree_snapshot tree_snapshot_take(const char *root, struct tree_snapshot_limits limits)
{
    struct tree_snapshot snapshot = {0};
    /* Files get their times from a clock that lags by up to a tick. */
    snapshot.taken_ns = wall_now_ns() - 10 * (int64_t)NS_PER_MS;
    int root_fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    ARRAY_APPEND(snapshot.entries, snapshot.count,
                 (struct tree_snapshot_entry){.path = memory_copy_text("."), .mode = S_IFDIR});
    for (size_t i = 0; root_fd >= 0 && limits.entries && i < snapshot.count; i++)
        if (S_ISDIR(snapshot.entries[i].mode) &&
            !is_skipped(root, &snapshot.entries[i], limits.skipped))
            list_directory(&snapshot, i, root_fd, &limits);
    kernel_close(&root_fd);
    return snapshot;
}

/* ---- restoring ------------------------------------------------------------------------------- */

static bool remove_entry(int parent, const char *name)
{
    if (unlinkat(parent, name, 0) == 0 || errno == ENOENT)
        return true;
    (void)file_tree_empty(parent, name);
    return unlinkat(parent, name, AT_REMOVEDIR) == 0;
}

static bool is_unchanged(int parent, const struct tree_snapshot_entry *entry)
{
    struct stat now;
    if (fstatat(parent, name_of(entry), &now, AT_SYMLINK_NOFOLLOW) < 0)
        return !S_ISREG(entry->mode) && !S_ISDIR(entry->mode) && !S_ISLNK(entry->mode);
    if (!S_ISREG(entry->mode) && !S_ISLNK(entry->mode))
        return (now.st_mode & S_IFMT) == (entry->mode & S_IFMT);
    return now.st_mode == entry->mode && now.st_size == entry->size &&
           now.st_mtim.tv_sec == entry->modified.tv_sec &&
           now.st_mtim.tv_nsec == entry->modified.tv_nsec;
}

static bool write_back(int parent, const struct tree_snapshot_entry *entry)
{
    const char *name = name_of(entry);
    if (!entry->is_known || !remove_entry(parent, name))
        return false;
    if (S_ISDIR(entry->mode))
        return mkdirat(parent, name, (entry->mode & ALLPERMS) | S_IRWXU) == 0;
    if (S_ISLNK(entry->mode))
        return symlinkat(text_get(&entry->content), parent, name) == 0;
    int fd = openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_written = fd >= 0 &&
                      write(fd, text_get(&entry->content), entry->content.length) ==
                          (ssize_t)entry->content.length &&
                      fchmod(fd, entry->mode & ACCESSPERMS) == 0 &&
                      futimens(fd, (struct timespec[]){entry->modified, entry->modified}) == 0;
    kernel_close(&fd);
    return is_written;
}

static int compare_with_entry(const void *name, const void *entry)
{
    return strcmp(name, name_of(entry));
}

static bool restore_directory(const struct tree_snapshot *snapshot,
                              const struct tree_snapshot_entry *directory, int root_fd)
{
    const struct tree_snapshot_entry *known = snapshot->entries + directory->first;
    struct dirent **names = NULL;
    int fd = file_tree_open(root_fd, directory->path, O_DIRECTORY);
    int count = fd < 0 ? -1 : scandirat(fd, ".", &names, is_child, NULL);
    bool is_exact = count >= 0;
    for (int i = 0; i < count; i++)
        if (!bsearch(names[i]->d_name, known, directory->count, sizeof(*known), compare_with_entry))
            is_exact &= remove_entry(fd, names[i]->d_name);
    for (size_t i = 0; count >= 0 && i < directory->count; i++)
        is_exact &= is_unchanged(fd, &known[i]) || write_back(fd, &known[i]);
    free_names(names, count);
    kernel_close(&fd);
    return is_exact;
}

/* A directory comes before its entries, so it exists again when their turn comes. */
bool tree_snapshot_restore(const struct tree_snapshot *snapshot, int root_fd)
{
    bool is_exact = true;
    for (size_t i = 0; i < snapshot->count; i++)
        if (S_ISDIR(snapshot->entries[i].mode) && snapshot->entries[i].is_known)
            is_exact &= restore_directory(snapshot, &snapshot->entries[i], root_fd);
    return is_exact;
}

static bool has_changed_since(char *path, int64_t time_ns, const char *skipped, size_t *scanned)
{
    FTS *walk = fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    bool has_changed = !walk;
    for (FTSENT *entry; !has_changed && (entry = fts_read(walk));) {
        if (is_ignored(entry->fts_name) || (skipped && strcmp(entry->fts_path, skipped) == 0)) {
            fts_set(walk, entry, FTS_SKIP);
        } else if (entry->fts_info != FTS_NS && entry->fts_info != FTS_ERR) {
            struct timespec changed = entry->fts_statp->st_ctim;
            has_changed = ++*scanned > SCANNED_ENTRIES_MAX ||
                          changed.tv_sec * (int64_t)NS_PER_S + changed.tv_nsec >= time_ns;
        }
    }
    if (walk)
        fts_close(walk);
    return has_changed;
}

bool tree_snapshot_misses_change(const struct tree_snapshot *snapshot, const char *root,
                                 const char *skipped)
{
    size_t scanned = 0;
    bool misses = false;
    for (size_t i = 0; !misses && i < snapshot->count; i++) {
        const struct tree_snapshot_entry *entry = &snapshot->entries[i];
        struct text path = {0};
        if (!S_ISDIR(entry->mode) || entry->is_known)
            continue;
        text_append(&path, "%s%s%s", root, i ? "/" : "", i ? entry->path : "");
        misses = has_changed_since(path.data, snapshot->taken_ns, skipped, &scanned);
        text_free(&path);
    }
    return misses;
}

bool tree_snapshot_mentions(const struct tree_snapshot *snapshot, const char *text)
{
    for (size_t i = 0; i < snapshot->count; i++) {
        const struct text *content = &snapshot->entries[i].content;
        if (memmem(text_get(content), content->length, text, strlen(text)))
            return true;
    }
    return false;
}

void tree_snapshot_free(struct tree_snapshot *snapshot)
{
    for (size_t i = 0; i < snapshot->count; i++) {
        free(snapshot->entries[i].path);
        text_free(&snapshot->entries[i].content);
    }
    free(snapshot->entries);
    *snapshot = (struct tree_snapshot){0};
}

#include "chaos/process/view_renames.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/process/tree_copy.h"
#include "chaos/process/view_layers.h"
#include "chaos/process/view_limits.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/memory.h"

enum { PREPARED_ENTRIES_MAX = 5000, PREPARED_BYTES_MAX = 256 << 20 };

/* ---- rebuilding a directory ------------------------------------------------------------------ */

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

[[nodiscard]]
static int move(const char *from, const char *to, unsigned flags)
{
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, flags) < 0 ? -errno : 0;
}

[[nodiscard]]
static int rebuild(const char *path);

/* NOLINTBEGIN(misc-no-recursion): The length of a path limits the depth. */

[[nodiscard]]
static int move_entries(const char *from, const char *to)
{
    struct dirent **entries = NULL;
    int count = scandir(from, &entries, is_child, NULL);
    int code = count < 0 ? -errno : 0;
    for (int i = 0; i < count; i++) {
        struct text source = {0}, target = {0};
        text_append(&source, "%s/%s", from, entries[i]->d_name);
        text_append(&target, "%s/%s", to, entries[i]->d_name);
        if (code == 0 && (code = move(source.data, target.data, 0)) == -EXDEV)
            code = rebuild(source.data) ?: move(source.data, target.data, 0);
        text_free(&source);
        text_free(&target);
        free(entries[i]);
    }
    free(entries);
    return code;
}

[[nodiscard]]
static int replace_with(const char *path, const struct stat *status, const char *target)
{
    if (chown(target, status->st_uid, status->st_gid) < 0 && errno != EINVAL)
        return -errno;
    int code = move_entries(path, target);
    if (code < 0)
        return code;
    chmod(target, status->st_mode & ALLPERMS);
    utimensat(AT_FDCWD, target, (struct timespec[]){status->st_atim, status->st_mtim}, 0);
    return move(target, path, 0);
}

/* After an error, the directory has its entries again. */
static int rebuild(const char *path)
{
    struct text target = {0};
    struct stat status;
    if (lstat(path, &status) < 0)
        return -errno;
    if (!S_ISDIR(status.st_mode))
        return 0;
    /* The entries of a mount point cannot leave it. */
    if (strcmp(view_layers_find(path) ?: path, path) == 0)
        return -EBUSY;
    text_append(&target, "%.*s/.sever-XXXXXX", (int)(strrchr(path, '/') - path), path);
    int code = mkdtemp(target.data) ? replace_with(path, &status, target.data) : -errno;
    if (code < 0 && move_entries(target.data, path) == 0)
        rmdir(target.data);
    text_free(&target);
    return code;
}

/* NOLINTEND(misc-no-recursion) */

[[nodiscard]]
static int rebuild_if_small(const char *path)
{
    return tree_fits(path, "", tree_copy_max, &(struct tree_size){0}) ? rebuild(path) : -EFBIG;
}

struct preparation {
    const char *work, *results; /* These directories are in use, and must stay. */
    struct tree_size budget;
};

static int may_be_renamed(const struct dirent *entry)
{
    return is_child(entry) && entry->d_type == DT_DIR && strcmp(entry->d_name, ".git") != 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): It descends only towards the working directory. */
static void rebuild_children(struct preparation *self, const char *parent)
{
    struct dirent **entries = NULL;
    int count = scandir(parent, &entries, may_be_renamed, alphasort);
    for (int i = 0; i < count; i++) {
        struct text path = {0};
        struct tree_size size;
        text_append(&path, "%s/%s", parent, entries[i]->d_name);
        if (file_tree_is_within(self->work, path.data)) {
            rebuild_children(self, path.data);
        } else if (!file_tree_is_within(self->results, path.data) &&
                   tree_fits(path.data, "", self->budget, &size) && rebuild(path.data) == 0) {
            self->budget.entries -= size.entries;
            self->budget.bytes -= size.bytes;
        }
        text_free(&path);
        free(entries[i]);
    }
    free(entries);
}

void view_renames_prepare(const char *project, const char *results)
{
    char work[PATH_MAX] = "/";
    struct preparation preparation = {work, results, {PREPARED_ENTRIES_MAX, PREPARED_BYTES_MAX}};
    if (view_layers_find(project) && getcwd(work, sizeof(work)))
        rebuild_children(&preparation, project);
}

/* ---- the caller's paths ---------------------------------------------------------------------- */

/* Returns an absolute path whose parent has no symbolic links, or NULL. */
static char *resolve(pid_t pid, struct view_rename_path given)
{
    char link[64], base[PATH_MAX] = "", parent[PATH_MAX];
    struct text whole = {0}, result = {0};
    if (given.directory == AT_FDCWD)
        snprintf(link, sizeof(link), "/proc/%d/cwd", (int)pid);
    else
        snprintf(link, sizeof(link), "/proc/%d/fd/%d", (int)pid, given.directory);
    if (!*given.name || (*given.name != '/' && readlink(link, base, sizeof(base) - 1) < 0))
        return NULL;
    text_append(&whole, "%s/%s", base, given.name);
    char *copy = memory_copy_text(whole.data);
    /* /proc/self and /dev/fd would mean our own process. */
    bool is_personal = strstr(given.name, "/proc/") == given.name || strstr(given.name, "/dev/fd/");
    if (!is_personal && realpath(dirname(copy), parent))
        text_append(&result, "%s/%s", parent[1] ? parent : "", basename(whole.data));
    free(copy);
    text_free(&whole);
    return result.data;
}

/* The caller may see something else there, such as a disk that Sever has mounted for its node. */
static bool is_same_directory(pid_t pid, const char *path, size_t length)
{
    struct text theirs = {0};
    struct stat own, other;
    text_append(&theirs, "/proc/%d/root%.*s", (int)pid, (int)length, path);
    const char *ours = theirs.data + theirs.length - length;
    bool is_directory = lstat(ours, &own) == 0 && S_ISDIR(own.st_mode);
    bool is_found = is_directory && lstat(theirs.data, &other) == 0;
    text_free(&theirs);
    return is_found && own.st_dev == other.st_dev && own.st_ino == other.st_ino;
}

static bool rename_directory(int node, const char *from, const char *to, unsigned flags)
{
    int code = move(from, to, flags);
    if (code != -EXDEV && code != -EBUSY)
        return code == 0;
    if (code == -EXDEV && view_layers_find(from) == view_layers_find(to)) {
        code = rebuild_if_small(from);
        if (code == 0 && flags & RENAME_EXCHANGE)
            code = rebuild_if_small(to);
    }
    if (code < 0)
        view_limits_note_failed_rename(node, from, code);
    return code == 0 && move(from, to, flags) == 0;
}

bool view_renames_perform(pid_t pid, int node, struct view_rename_path from,
                          struct view_rename_path to, unsigned flags)
{
    char *source = resolve(pid, from), *target = NULL;
    bool is_renamed = false;
    if (source && view_layers_find(source) && is_same_directory(pid, source, strlen(source)))
        target = resolve(pid, to);
    if (source && target && is_same_directory(pid, target, (size_t)(strrchr(target, '/') - target)))
        is_renamed = rename_directory(node, source, target, flags);
    free(source);
    free(target);
    return is_renamed;
}

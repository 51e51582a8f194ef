#include "chaos/wrap/files.h"

#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/experiment/localhost.h"
#include "chaos/process/private_view.h"
#include "chaos/survey/source.h"
#include "chaos/wrap/shell.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"

enum { ENTRIES_MAX = 200000, REMEMBERED_MAX = 50, SEARCHED_ENTRIES_MAX = 20000 };

static bool is_own_output(const struct stat *file)
{
    struct stat output;
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
        if (fstat(fd, &output) == 0 && output.st_ino == file->st_ino &&
            output.st_dev == file->st_dev)
            return true;
    return false;
}

/* These directories hold tools and results, and no data of a server. */
static bool is_tool_directory(const char *name)
{
    static const char *const names[] = {".git",        "sever-results", "node_modules",
                                        "__pycache__", ".venv",         "venv",
                                        "target",      "_build",        ".gradle"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

static bool is_skipped(const FTSENT *entry, const char *results)
{
    return is_tool_directory(entry->fts_name) || is_own_output(entry->fts_statp) ||
           strcmp(entry->fts_path, results) == 0;
}

static int compare_names(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static json_t *list_files(const char *directory, const char *results)
{
    char *roots[] = {memory_copy_text(directory), NULL};
    json_t *files = json_object();
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, compare_names);
    for (FTSENT *entry;
         walk && json_object_size(files) < ENTRIES_MAX && (entry = fts_read(walk));) {
        if (entry->fts_level == 0 || entry->fts_info == FTS_DP || entry->fts_info == FTS_NS)
            continue;
        const struct timespec *time = &entry->fts_statp->st_mtim;
        if (is_skipped(entry, results))
            fts_set(walk, entry, FTS_SKIP);
        else
            json_object_set_new(
                files, entry->fts_path + strlen(directory) + (directory[1] != '\0'),
                entry->fts_info == FTS_D
                    ? json_null()
                    : json_sprintf("%lld.%ld", (long long)time->tv_sec, time->tv_nsec));
    }
    if (walk)
        fts_close(walk);
    free(roots[0]);
    return files;
}

void wrap_files_begin(struct wrap_files *files)
{
    files->before = files->directory ? list_files(files->directory, files->results) : NULL;
    files->written = json_object();
    files->began_ns = wall_now_ns();
}

void wrap_files_note_start(struct wrap_files *files)
{
    files->started = files->directory ? list_files(files->directory, files->results) : NULL;
}

void wrap_files_free(struct wrap_files *files)
{
    json_decref(files->before);
    json_decref(files->started);
    json_decref(files->written);
    free(files->directory);
}

/* ---- telling data from the user's files ------------------------------------------------------ */

/* Returns the file's time of birth, or 0 if the file system keeps none. */
static int64_t examine(const struct wrap_files *files, const char *path, mode_t *mode,
                       bool *is_written)
{
    struct text absolute = {0};
    struct statx status = {0};
    text_append(&absolute, "%s/%s", files->directory, path);
    statx(AT_FDCWD, absolute.data, AT_SYMLINK_NOFOLLOW, STATX_TYPE | STATX_MODE | STATX_BTIME,
          &status);
    *mode = status.stx_mode;
    *is_written = json_object_get(files->written, absolute.data) != NULL;
    text_free(&absolute);
    return status.stx_btime.tv_sec * (int64_t)NS_PER_S + status.stx_btime.tv_nsec;
}

enum origin { ORIGIN_UNKNOWN, ORIGIN_USER, ORIGIN_CLUSTER };

static enum origin guess_origin(const struct wrap_files *files, const char *path)
{
    mode_t mode;
    bool is_written;
    const json_t *time = json_object_get(files->started, path);
    examine(files, path, &mode, &is_written);
    if (is_written || (time && !json_equal(time, json_object_get(files->before, path))))
        return ORIGIN_CLUSTER;
    if (S_ISDIR(mode))
        return ORIGIN_UNKNOWN;
    bool is_program = S_ISREG(mode) && mode & S_IXUSR && !strpbrk(path, ".0123456789");
    return survey_is_source_file(path) || is_program ? ORIGIN_USER : ORIGIN_CLUSTER;
}

/* Returns the length of the path or of its first ancestor that is a key of the object, or 0. */
static size_t find_ancestor(const json_t *paths, const char *path)
{
    for (size_t length = 0; path[length];) {
        length += 1 + strcspn(path + length + 1, "/");
        if (json_object_getn(paths, path, length))
            return length;
    }
    return 0;
}

/* Maps the topmost new entries to their origins. A launcher may have replaced an old directory. */
static json_t *find_new(const struct wrap_files *files, json_t *after)
{
    json_t *entries = json_object(), *time;
    const char *path;
    json_object_foreach(after, path, time)
    {
        size_t length = find_ancestor(entries, path);
        if (!length && json_object_get(files->before, path) &&
            !(json_is_null(time) &&
              examine(files, path, &(mode_t){0}, &(bool){0}) > files->began_ns))
            continue;
        length = length ?: strlen(path);
        enum origin origin = guess_origin(files, path);
        if (origin >= json_integer_value(json_object_getn(entries, path, length)))
            json_object_setn_new(entries, path, length, json_integer(origin));
    }
    return entries;
}

/* Returns the top-level entries in which older data has changed. *example gets a changed file,
 * which may also be a configuration that its server rewrites. */
static json_t *find_changed(const struct wrap_files *files, const json_t *after,
                            const json_t *new_entries, const json_t *known, const char **example)
{
    json_t *changed = json_object(), *time;
    const char *path;
    json_object_foreach(files->before, path, time)
    {
        if (json_equal(time, json_object_get(after, path)) || find_ancestor(known, path) ||
            find_ancestor(new_entries, path))
            continue;
        *example = json_object_size(changed) ? *example : path;
        if (guess_origin(files, path) != ORIGIN_USER)
            json_object_setn_new(changed, path, strcspn(path, "/"), json_null());
    }
    return changed;
}

/* ---- remembering ----------------------------------------------------------------------------- */

/* The commands may hold secrets, so the key is their FNV-1a hash. Their pauses do not count. */
static void append_key(const char *directory, const char *commands, struct text *key)
{
    static const char wait[] = "\n" WRAP_SHELL_WAIT;
    uint64_t hash = 0xcbf29ce484222325;
    for (const char *at = commands; *at; at++) {
        if (strncmp(at, "\nsleep ", 7) == 0 || strncmp(at, wait, strlen(wait)) == 0)
            at += strcspn(at + 1, "\n");
        else
            hash = (hash ^ (unsigned char)*at) * 0x100000001b3;
    }
    text_append(key, "%s %llx", directory, (unsigned long long)hash);
}

static void append_cache_path(struct text *path)
{
    const char *caches = getenv("XDG_CACHE_HOME") ?: "", *home = getenv("HOME") ?: "";
    if (*caches == '/' || *home == '/')
        text_append(path, "%s%s/sever/wrap-data.json", *caches == '/' ? caches : home,
                    *caches == '/' ? "" : "/.cache");
}

/* After a failure, the next wrap only has to warn that older files have changed. */
static void remember(char *path, json_t *cache, const char *key,
                     const struct experiment_words *fresh)
{
    json_t *paths = json_object();
    for (size_t i = 0; i < fresh->count; i++)
        json_object_set_new(paths, fresh->items[i], json_null());
    json_object_del(cache, key);
    json_object_set_new(cache, key, paths);
    if (json_object_size(cache) > REMEMBERED_MAX)
        json_object_del(cache, json_object_iter_key(json_object_iter(cache)));
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700);
    }
    json_dump_file(cache, path, 0);
}

/* Returns false if `fresh` is too short for the data. */
static bool add_data(const struct wrap_files *files, json_t *after, const json_t *known,
                     struct experiment_words *fresh, struct text *warnings)
{
    const char *path, *example = NULL;
    json_t *entries = find_new(files, after), *time;
    json_t *changed = find_changed(files, after, entries, known, &example);
    struct text kept = {0};
    json_object_foreach(after, path, time)
    {
        const json_t *origin = json_object_get(entries, path);
        size_t known_length = find_ancestor(known, path);
        bool is_users = !known_length && json_integer_value(origin) == ORIGIN_USER;
        /* Half of an old data directory would be worse than all of it. */
        bool is_data = known_length ? !path[known_length]
                                    : origin && !is_users && !find_ancestor(changed, path);
        if (is_users)
            text_append(&kept, "%s%s", kept.length ? ", " : "", path);
        if (is_data && fresh->count < LOCALHOST_FRESH_MAX)
            experiment_add_unique_word(fresh, path);
    }
    if (kept.length)
        text_append(warnings,
                    "the test keeps these new files, because they seem to be yours: %.300s. If "
                    "they are the servers' data, list them under 'fresh'\n",
                    kept.data);
    if (example)
        text_append(warnings,
                    "older files have changed, such as %s. If they are the servers' data, list "
                    "them under 'fresh' in the test, so that each run begins without them\n",
                    example);
    text_free(&kept);
    json_decref(entries);
    json_decref(changed);
    return fresh->count < LOCALHOST_FRESH_MAX;
}

void wrap_files_find_data(const struct wrap_files *files, const char *commands,
                          struct experiment_words *fresh, struct text *warnings)
{
    struct text key = {0}, path = {0};
    size_t listed = fresh->count;
    append_key(files->directory, commands, &key);
    append_cache_path(&path);
    json_t *after = list_files(files->directory, files->results);
    json_t *cache = json_load_file(text_get(&path), 0, NULL) ?: json_object();
    if (json_object_size(files->before) >= ENTRIES_MAX || json_object_size(after) >= ENTRIES_MAX ||
        !add_data(files, after, json_object_get(cache, key.data), fresh, warnings))
        text_append(warnings, "the project has too many files to find the servers' data: list it "
                              "under 'fresh' in the test\n");
    else if (path.length && fresh->count > listed)
        remember(path.data, cache, key.data, fresh);
    json_decref(after);
    json_decref(cache);
    text_free(&key);
    text_free(&path);
}

/* ---- hiding ---------------------------------------------------------------------------------- */

/* Without the results of its build, an offline start would be slow or fail. */
static bool belongs_to_tool(const char *path)
{
    char *copy = memory_copy_text(path), *rest = copy;
    bool belongs = false;
    for (const char *name; !belongs && (name = strsep(&rest, "/"));)
        belongs = is_tool_directory(name) || strcmp(name, ".cache") == 0;
    free(copy);
    return belongs;
}

static bool is_edited_source(const struct wrap_files *files, const char *path)
{
    if (!file_tree_is_within(path, files->directory))
        return false;
    const char *relative = path + strlen(files->directory) + 1;
    return json_object_get(files->before, relative) && guess_origin(files, relative) == ORIGIN_USER;
}

/* The search is breadth first, because a server's data rarely lies deep in such a directory. */
static void hide_changes_below(const struct wrap_files *files, const char *directory)
{
    char root[PATH_MAX];
    if (!directory || !realpath(directory, root))
        return;
    struct tree_snapshot tree =
        tree_snapshot_take(root, (struct tree_snapshot_limits){.entries = SEARCHED_ENTRIES_MAX});
    for (size_t i = 0; i < tree.count; i++) {
        const struct tree_snapshot_entry *entry = &tree.entries[i];
        int64_t modified_ns = entry->modified.tv_sec * (int64_t)NS_PER_S + entry->modified.tv_nsec;
        if (!S_ISREG(entry->mode) || modified_ns < files->began_ns || belongs_to_tool(entry->path))
            continue;
        struct text path = {0};
        text_append(&path, "%s/%s", root, entry->path);
        if (!file_tree_is_within(path.data, files->results) && !is_edited_source(files, path.data))
            private_view_hide(path.data);
        text_free(&path);
    }
    tree_snapshot_free(&tree);
}

bool wrap_files_hide_changes(const struct wrap_files *files)
{
    const char *path;
    const json_t *unused;
    if (!files->directory)
        return true;
    const char *const roots[] = {private_view_find_root(files->directory), "/tmp", "/var/tmp",
                                 getenv("TMPDIR"), getenv("HOME")};
    for (size_t i = 0; i < sizeof(roots) / sizeof(roots[0]); i++)
        hide_changes_below(files, roots[i]);
    json_object_foreach(files->written, path, unused)
    {
        struct stat status;
        bool remains = stat(path, &status) == 0 && S_ISREG(status.st_mode);
        if (remains && !file_tree_is_within(path, files->results) && !private_view_hide(path))
            return false;
    }
    return true;
}

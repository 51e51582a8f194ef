/* Merges a store (store.h) into the user's directory. For each name, it compares the original with
 * what the node has made of it, and with what the directory has now:
 *
 *     the node's version   the directory's version   result
 *     unchanged            anything                  The directory's version stays.
 *     changed or deleted   unchanged                 The node's version replaces it.
 *     changed or deleted   changed or deleted        The directory's version stays, and the node's
 *                                                    goes to DISK_CONFLICTS.
 *
 * A rename is a deletion and a creation. No step overwrites a file: an original moves into the
 * store, and link() then creates the new name. A repeated merge recognizes both steps. */
#include "chaos/disk/fuse/store.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "chaos/disk/fuse/server.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/text_file.h"

enum { LISTED_MAX = 20, DEPTH_MAX = 2048, JOURNAL_BYTES_MAX = INT32_MAX };

struct merge {
    const char *name;
    int store;
    struct journal journal;
    bool is_final;
    bool is_copy; /* The directory has been copied with its store, so all inodes are new. */
    struct hash_table reached; /* It counts the names of each file that the merge has seen. */
    size_t change_count, kept_count;
    int failure;
};

struct place {
    int parent; /* This is negative if the parent directory does not exist any more. */
    const char *name, *path;
    unsigned depth;
    /* These are the original and the node's file. Either is NULL if it lacks the name. */
    const struct journal_entry *original, *wanted;
};

static bool is_directory(const struct journal_entry *entry)
{
    return entry && S_ISDIR(entry->record.status.mode);
}

static bool examine(int directory, const char *name, struct journal_status *found)
{
    struct stat status = {0};
    bool is_found = directory >= 0 && !fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW);
    *found = store_status_of(&status);
    return is_found;
}

static bool exists(int directory, const char *name)
{
    return examine(directory, name, &(struct journal_status){0});
}

static void report_change(struct merge *merge, const struct place *place, const char *what)
{
    if (place->parent >= 0 && merge->change_count++ < LISTED_MAX)
        host_warn("conflict: %s was %s outside the cluster. The node did not see that change, and "
                  "Sever has kept it",
                  place->path, what);
}

static void keep(struct merge *merge, const char *stored, const char *path, const char *why)
{
    int code = conflicts_keep(merge->store, stored, merge->name, path);
    if (code < 0)
        merge->failure = code;
    else if (merge->kept_count++ < LISTED_MAX)
        host_warn("conflict: %s %s " DISK_CONFLICTS "/%s/%s", path, why, merge->name, path);
}

/* ---- comparing ------------------------------------------------------------------------------- */

static bool has_same_permissions(const struct journal_status *a, const struct journal_status *b)
{
    return a->mode == b->mode && a->uid == b->uid && a->gid == b->gid;
}

static bool has_same_contents(const struct journal_status *a, const struct journal_status *b)
{
    return (a->mode & S_IFMT) == (b->mode & S_IFMT) && a->size == b->size &&
           a->modified_ns == b->modified_ns;
}

/* A restored backup may differ from the original in nothing but its ctime. A new mode, owner or
 * hard link changes that time too, but leaves the contents alone. */
static bool is_untouched(const struct merge *merge, const struct journal_status *original,
                         const struct journal_status *found)
{
    if (!has_same_contents(original, found))
        return false;
    if (merge->is_copy)
        return true;
    bool has_same_ctime = !original->changed_ns || original->changed_ns == found->changed_ns;
    bool is_explained = !has_same_permissions(original, found) || original->links != found->links;
    return original->inode == found->inode && (has_same_ctime || is_explained);
}

static bool has_node_changed(const struct merge *merge, const struct place *place)
{
    if (!place->original || !place->wanted)
        return true;
    const struct journal_record *old = &place->original->record, *now = &place->wanted->record;
    if (old->number != now->number || old->status.modified_ns != now->status.modified_ns)
        return true;
    /* All names of a file with a new hard link must refer to the stored one. */
    if (!has_same_permissions(&old->status, &now->status) || now->status.links > old->status.links)
        return true;
    return S_ISREG(now->status.mode) && exists(merge->store, store_name_of(now->number, "").text);
}

/* ---- files ----------------------------------------------------------------------------------- */

/* An ordinary user cannot give files away, and then keeps them without set-ID bits. */
static void set_permissions(int directory, const char *name, const struct journal_status *wanted)
{
    struct journal_status found;
    if (!examine(directory, name, &found) || has_same_permissions(&found, wanted))
        return;
    bool has_owner = !fchownat(directory, name, wanted->uid, wanted->gid, AT_SYMLINK_NOFOLLOW);
    if (!S_ISLNK(found.mode))
        fchmodat(directory, name, wanted->mode & (has_owner ? 07777 : 01777), 0);
}

static void set_times(int directory, const char *name, const struct journal_status *wanted)
{
    const struct timespec times[] = {server_timespec(wanted->accessed_ns),
                                     server_timespec(wanted->modified_ns)};
    utimensat(directory, name, times, AT_SYMLINK_NOFOLLOW);
}

/* Makes the node's file complete in the store, which lacks empty and special files so far. */
static bool prepare_stored(struct merge *merge, const struct place *place, struct store_name *name)
{
    const struct journal_record *file = &place->wanted->record;
    struct store_name original = store_name_of(file->number, STORE_ORIGINAL);
    *name = store_name_of(file->number, "");
    bool was_written = exists(merge->store, name->text);
    if (!was_written && exists(merge->store, original.text)) {
        *name = original;
    } else if (!was_written && file->status.size) {
        host_warn("the node's version of %s has been deleted from " DISK_STORE, place->path);
        return false;
    } else if (!was_written) {
        int result =
            S_ISLNK(file->status.mode)
                ? symlinkat(place->wanted->text, merge->store, name->text)
                : mknodat(merge->store, name->text, file->status.mode, file->status.device);
        if (result < 0) {
            merge->failure = host_report("create", place->path);
            return false;
        }
    }
    set_permissions(merge->store, name->text, &file->status);
    if (merge->is_final || !was_written)
        set_times(merge->store, name->text, &file->status);
    return true;
}

/* Moves the original into the store, unless it was changed outside. Returns whether it is there,
 * and then sets *found to its status. */
static bool remove_original(struct merge *merge, const struct place *place,
                            struct journal_status *found)
{
    const struct journal_status *original = &place->original->record.status;
    struct store_name removed =
        store_name_of((uint64_t)(place->original - merge->journal.entries), ".removed");
    if (!exists(merge->store, removed.text)) {
        if (!examine(place->parent, place->name, found) || !is_untouched(merge, original, found))
            return false;
        if (renameat(place->parent, place->name, merge->store, removed.text)) {
            if (errno != ENOENT)
                merge->failure = host_report("replace", place->path);
            return false;
        }
    }
    if (examine(merge->store, removed.text, found) && !has_same_contents(original, found))
        keep(merge, removed.text, place->path,
             "was changed outside the cluster while Sever replaced it. That version is in");
    return true;
}

/* The host must not lose both versions if it crashes soon after the original has been deleted. */
static void start_writeback(const struct merge *merge, const char *stored)
{
    int fd = openat(merge->store, stored, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    if (fd >= 0)
        sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    kernel_close(&fd);
}

/* Neither version is a directory, and the node has one. */
static void install_file(struct merge *merge, const struct place *place)
{
    struct store_name stored;
    struct journal_status found;
    if (!prepare_stored(merge, place, &stored))
        return;
    bool is_free = place->parent >= 0;
    if (is_free && place->original) {
        is_free = remove_original(merge, place, &found);
        bool replaces =
            is_free && S_ISREG(found.mode) && S_ISREG(place->wanted->record.status.mode);
        if (replaces && !has_same_permissions(&place->original->record.status, &found))
            set_permissions(merge->store, stored.text, &found);
        if (replaces)
            start_writeback(merge, stored.text);
    }
    if (is_free && linkat(merge->store, stored.text, place->parent, place->name, 0) &&
        errno != EEXIST)
        merge->failure = host_report("create", place->path);
    if (!merge->failure &&
        !host_is_same_file(merge->store, stored.text, place->parent, place->name))
        keep(merge, stored.text, place->path,
             "was changed both by the node and outside the cluster. The outside change stays, and "
             "the node's version is in");
}

static void merge_file(struct merge *merge, const struct place *place)
{
    struct journal_status found;
    if (!place->wanted) {
        bool stays = !remove_original(merge, place, &found) && exists(place->parent, place->name);
        if (stays && !merge->failure)
            report_change(merge, place, "deleted or renamed by the node, but changed");
    } else if (has_node_changed(merge, place)) {
        install_file(merge, place);
    } else if (!examine(place->parent, place->name, &found)) {
        report_change(merge, place, "deleted or renamed");
    } else if (!is_untouched(merge, &place->original->record.status, &found)) {
        report_change(merge, place, "changed");
    }
}

/* ---- directories ----------------------------------------------------------------------------- */

static void merge_name(struct merge *merge, const struct place *place);

static const struct journal_entry *find_child(const struct merge *merge, enum journal_kind kind,
                                              const struct journal_entry *directory,
                                              const char *name)
{
    return directory ? journal_find_name(&merge->journal, kind, directory->record.number, name)
                     : NULL;
}

static void merge_child(struct merge *merge, const struct place *directory, int fd,
                        const char *name)
{
    const struct journal_entry *link = find_child(merge, JOURNAL_NAME, directory->wanted, name);
    struct text path = {0};
    if (directory->depth)
        text_append(&path, "%s/", directory->path);
    text_append(&path, "%s", name);
    struct place child = {
        .parent = !directory->depth && store_reserves_name(name) ? -1 : fd,
        .name = name,
        .path = path.data,
        .depth = directory->depth + 1,
        .original = find_child(merge, JOURNAL_ORIGINAL, directory->original, name),
        .wanted = link ? journal_find_file(&merge->journal, link->record.number) : NULL};
    /* With `names: posix`, a moved directory can be durable in two places. It keeps one. */
    if (link && hash_table_add(&merge->reached, (int64_t)link->record.number, 1) > 1 &&
        is_directory(child.wanted))
        child.wanted = NULL;
    if (!link && !child.original)
        report_change(merge, &child, "added");
    else if (!merge->failure && !host_excludes(child.path))
        merge_name(merge, &child);
    text_free(&path);
}

/* Visits once each name that the original, the node's version or the directory `fd` has. */
static void merge_children(struct merge *merge, const struct place *place, int fd)
{
    struct journal_range old = {0}, now = {0};
    struct dirent **entries = NULL;
    int count = fd < 0 ? 0 : scandirat(fd, ".", &entries, NULL, alphasort);
    if (place->original)
        old = journal_list(&merge->journal, JOURNAL_ORIGINAL, place->original->record.number);
    if (place->wanted)
        now = journal_list(&merge->journal, JOURNAL_NAME, place->wanted->record.number);
    for (size_t i = 0; i < old.count; i++)
        merge_child(merge, place, fd, old.first[i].text);
    for (size_t i = 0; i < now.count; i++)
        if (!find_child(merge, JOURNAL_ORIGINAL, place->original, now.first[i].text))
            merge_child(merge, place, fd, now.first[i].text);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        bool is_known = find_child(merge, JOURNAL_ORIGINAL, place->original, name) ||
                        find_child(merge, JOURNAL_NAME, place->wanted, name);
        if (!is_known && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            merge_child(merge, place, fd, name);
        free(entries[i]);
    }
    free(entries);
}

/* Returns a negative number if the name is missing, or is a file, a symbolic link or a mount. */
[[nodiscard]]
static int open_directory(struct merge *merge, const struct place *place)
{
    if (place->parent < 0)
        return -1;
    if (!place->original && mkdirat(place->parent, place->name, 0700) && errno != EEXIST)
        return merge->failure = host_report("create", place->path);
    int fd = place->depth < DEPTH_MAX ? file_tree_open(place->parent, place->name, O_DIRECTORY)
                                      : -ENAMETOOLONG;
    if (fd == -ENOENT || fd == -ENOTDIR || fd == -EXDEV) {
        if (place->wanted)
            report_change(merge, place, fd == -ENOENT ? "deleted or renamed" : "replaced");
    } else if (fd < 0) {
        errno = -fd;
        merge->failure = host_report("open", place->path);
    }
    return fd;
}

/* Each version is a directory, or is missing. */
static void merge_directory(struct merge *merge, const struct place *place)
{
    struct journal_status permissions;
    int fd = open_directory(merge, place);
    if (fd >= 0 && examine(place->parent, place->name, &permissions) &&
        faccessat(fd, ".", R_OK | W_OK | X_OK, AT_EACCESS))
        fchmodat(place->parent, place->name, (permissions.mode & 07777) | 0700, 0);
    merge_children(merge, place, fd);
    if (fd < 0)
        return;
    if (place->wanted) {
        const struct journal_status *wanted = &place->wanted->record.status;
        if (!place->original || !has_same_permissions(&place->original->record.status, wanted))
            permissions = *wanted;
        if (merge->is_final)
            set_times(fd, ".", wanted);
    }
    set_permissions(fd, ".", &permissions);
    close(fd);
    if (!place->wanted) /* This fails if the directory has files from outside. */
        unlinkat(place->parent, place->name, AT_REMOVEDIR);
}

static void merge_name(struct merge *merge, const struct place *place)
{
    bool has_both = place->original && place->wanted;
    if (has_both && is_directory(place->original) != is_directory(place->wanted)) {
        struct place removal = *place, creation = *place;
        removal.wanted = creation.original = NULL;
        merge_name(merge, &removal);
        merge_name(merge, &creation);
    } else if (is_directory(place->original) || is_directory(place->wanted)) {
        merge_directory(merge, place);
    } else if (place->original || place->wanted) {
        merge_file(merge, place);
    }
}

/* ---- the whole store ------------------------------------------------------------------------- */

static void merge_root(struct merge *merge)
{
    struct journal_status store;
    struct journal_range top = journal_list(&merge->journal, JOURNAL_ORIGINAL, 0);
    struct place root = {.parent = -1,
                         .name = ".",
                         .path = ".",
                         .original = top.count ? top.first : NULL,
                         .wanted = journal_find_file(&merge->journal, JOURNAL_ROOT)};
    examine(merge->store, ".", &store);
    merge->is_copy = store.inode != merge->journal.commit.status.inode;
    merge->is_final = merge->journal.commit.number & JOURNAL_IS_FINAL;
    if (merge->journal.commit.number & JOURNAL_IS_DETACHED)
        host_warn("conflict: the directory or its " DISK_STORE " was deleted or replaced outside "
                  "the cluster, so Sever has kept the files as it found them");
    else if ((root.parent = open(".", O_PATH | O_DIRECTORY)) < 0)
        merge->failure = host_report("open", "the directory");
    merge_directory(merge, &root);
    kernel_close(&root.parent);
}

/* A sync stores a file's contents before its name, and with `names: posix` even without it. */
static void keep_unnamed(struct merge *merge)
{
    struct dirent **entries = NULL;
    int count = scandirat(merge->store, ".", &entries, NULL, alphasort);
    if (count < 0)
        merge->failure = host_report("read", DISK_STORE);
    for (int i = 0; i < count; i++) {
        struct journal_status found;
        char *suffix;
        uint64_t number = strtoull(entries[i]->d_name, &suffix, 10);
        bool is_unnamed = !*suffix && !hash_table_count(&merge->reached, (int64_t)number);
        if (is_unnamed && examine(merge->store, entries[i]->d_name, &found) && found.size)
            keep(merge, entries[i]->d_name, store_name_of(number, ".unnamed").text,
                 "is a file that had no synced name when Sever was killed. It is in");
        free(entries[i]);
    }
    free(entries);
}

/* A store without a journal is from an unfinished import. */
static void apply_journal(struct merge *merge)
{
    struct text bytes = {0};
    char path[64];
    snprintf(path, sizeof(path), "/proc/self/fd/%d/" STORE_JOURNAL, merge->store);
    int code = text_file_read(path, JOURNAL_BYTES_MAX, &bytes, NULL)
                   ?: journal_parse(bytes.data, bytes.length, &merge->journal);
    if (code == 0) {
        merge_root(merge);
    } else if (code == -EINVAL) {
        host_warn("the journal in " DISK_STORE "/%s is damaged, or is from a later release. Use "
                  "that release, or move only the file " STORE_JOURNAL " away to recover the "
                  "files without their names",
                  merge->name);
        merge->failure = code;
    } else if (code != -ENOENT || exists(merge->store, STORE_JOURNAL)) {
        errno = -code;
        merge->failure = host_report("read the journal in", DISK_STORE);
    }
    if (!merge->failure && !merge->is_final)
        keep_unnamed(merge);
    free(merge->journal.entries);
    hash_table_free(&merge->reached);
    text_free(&bytes);
}

int merge_store(const char *name)
{
    struct text path = {0}, finished = {0};
    text_append(&path, DISK_STORE "/%s", name);
    text_append(&finished, "%s" STORE_FINISHED, path.data);
    struct merge merge = {.name = name, .store = file_tree_open(AT_FDCWD, path.data, O_DIRECTORY)};
    if (merge.store >= 0) {
        apply_journal(&merge);
    } else {
        errno = -merge.store;
        merge.failure = host_report("open", path.data);
    }
    if (merge.change_count > LISTED_MAX)
        host_warn("Sever has kept %zu changes from outside the cluster in all", merge.change_count);
    if (merge.kept_count > LISTED_MAX)
        host_warn(DISK_CONFLICTS "/%s has %zu files in all", name, merge.kept_count);
    if (!merge.failure && rename(path.data, finished.data))
        merge.failure = host_report("remove", path.data);
    if (!merge.failure && file_tree_empty(AT_FDCWD, finished.data) == 0)
        rmdir(finished.data);
    kernel_close(&merge.store);
    text_free(&path);
    text_free(&finished);
    return merge.failure;
}

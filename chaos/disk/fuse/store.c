#include "chaos/disk/fuse/store.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "chaos/disk/fuse/server.h"
#include "proxy/base/array.h"
#include "proxy/base/file_tree.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"

#define NEXT_JOURNAL "next-journal"
enum { JOURNAL_GROWTH_BYTES = 1 << 20 };

static struct {
    char directory[PATH_MAX]; /* This is where the user's directory was at the start. */
    char path[64];
    int fd;
    uint64_t inode;
    int journal;       /* This is -1 if the next commit has to write a whole journal. */
    size_t room_bytes; /* The journal is compacted when it has grown by this much. */
    struct text originals, pending;
    uint64_t last_named; /* No file with a higher number has a name in the journal. */
    uint64_t *removed;   /* These files are deleted once the journal has forgotten their names. */
    size_t removed_count;
} store = {.fd = -1, .journal = -1};

bool store_reserves_name(const char *name)
{
    return strcmp(name, DISK_STORE) == 0 || strcmp(name, DISK_CONFLICTS) == 0;
}

struct journal_status store_status_of(const struct stat *status)
{
    return (struct journal_status){.inode = status->st_ino,
                                   .size = (uint64_t)status->st_size,
                                   .links = status->st_nlink,
                                   .accessed_ns = server_nanoseconds(status->st_atim),
                                   .modified_ns = server_nanoseconds(status->st_mtim),
                                   .changed_ns = server_nanoseconds(status->st_ctim),
                                   .mode = status->st_mode,
                                   .uid = status->st_uid,
                                   .gid = status->st_gid,
                                   .device = (uint32_t)status->st_rdev};
}

/* The name is unique, so that a backup with an earlier store can be restored beside this one. */
[[nodiscard]]
static int create_store(void)
{
    struct stat status;
    struct tm now;
    strftime(store.path, sizeof(store.path), DISK_STORE "/%Y%m%d-%H%M%S-XXXXXX",
             gmtime_r(&(time_t){wall_now_ns() / (int64_t)NS_PER_S}, &now));
    kernel_close(&store.fd);
    if (mkdtemp(store.path))
        store.fd = open(store.path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    if (store.fd < 0 || fstat(store.fd, &status))
        return host_report("create", store.path);
    store.inode = status.st_ino;
    store_files_use(store.fd);
    return 0;
}

int store_begin(void)
{
    if (!getcwd(store.directory, sizeof(store.directory)))
        return host_report("find", "the directory");
    int code = create_store();
    /* The merge needs hard links, and must not be the first to find that there are none. */
    if (code == 0 && (mknodat(store.fd, "probe", S_IFREG | 0600, 0) ||
                      linkat(store.fd, "probe", store.fd, "probe-link", 0)))
        code = host_report("create a hard link in", DISK_STORE);
    return code;
}

void store_note_original(uint64_t directory, const char *name, uint64_t number,
                         const struct journal_status *status)
{
    const struct journal_record record = {
        .kind = JOURNAL_ORIGINAL, .directory = directory, .number = number, .status = *status};
    journal_append(&store.originals, record, name);
}

static void note_file(const struct disk_file *file)
{
    struct stat status = server_status(file);
    struct journal_record record = {
        .kind = JOURNAL_FILE, .number = file->number, .status = store_status_of(&status)};
    record.status.size = file->durable_size;
    journal_append(&store.pending, record, file->target ?: "");
}

static void note_name(const struct disk_file *directory, const struct disk_entry *entry)
{
    const struct journal_record record = {.kind = JOURNAL_NAME,
                                          .directory = directory->number,
                                          .number = entry->durable ? entry->durable->number : 0};
    if (entry->durable)
        note_file(entry->durable);
    if (record.number > store.last_named)
        store.last_named = record.number;
    journal_append(&store.pending, record, entry->name);
}

/* Sets errno if it returns false. */
static bool write_pending(unsigned flags)
{
    const struct journal_record commit = {
        .kind = JOURNAL_COMMIT, .number = flags, .status.inode = store.inode};
    journal_append(&store.pending, commit, "");
    errno = ENOSPC;
    return write(store.journal, store.pending.data, store.pending.length) ==
           (ssize_t)store.pending.length;
}

/* Replaces the journal atomically. Sets errno if it returns false. */
static bool write_whole_journal(const struct disk *disk, unsigned flags)
{
    text_clear(&store.pending);
    text_append_bytes(&store.pending, store.originals.data, store.originals.length);
    note_file(disk->root);
    for (size_t i = 0; i < disk->file_count; i++)
        for (size_t k = 0; disk->files[i] && k < disk->files[i]->entry_count; k++)
            if (disk->files[i]->entries[k].durable)
                note_name(disk->files[i], &disk->files[i]->entries[k]);
    store.room_bytes = store.pending.length + JOURNAL_GROWTH_BYTES;
    kernel_close(&store.journal);
    store.journal =
        openat(store.fd, NEXT_JOURNAL, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_NOFOLLOW, 0600);
    return store.journal >= 0 && write_pending(flags) &&
           !renameat(store.fd, NEXT_JOURNAL, store.fd, STORE_JOURNAL);
}

[[nodiscard]]
static int commit(const struct disk *disk)
{
    bool is_written = true;
    if (store.journal < 0 || store.pending.length > store.room_bytes) {
        is_written = write_whole_journal(disk, 0);
    } else if (store.pending.length) {
        store.room_bytes -= store.pending.length;
        is_written = write_pending(0);
    }
    /* ENOENT means that the user has deleted the store, which store_finish repairs. */
    int code = is_written || errno == ENOENT ? 0 : host_report("write the journal in", DISK_STORE);
    if (!is_written)
        kernel_close(&store.journal);
    text_clear(&store.pending);
    while (code == 0 && store.removed_count)
        store_files_remove(store.removed[--store.removed_count]);
    return code;
}

void store_note_attributes(const struct disk *disk, const struct disk_file *file)
{
    if (store.fd < 0 || !file->durable_links)
        return;
    note_file(file);
    (void)commit(disk);
}

static void remove_file(uint64_t number)
{
    if (store.fd < 0)
        return;
    if (number > store.last_named)
        store_files_remove(number);
    else
        ARRAY_APPEND(store.removed, store.removed_count, number);
}

const struct disk_medium store_medium = {.read = store_files_read,
                                         .write = store_files_write,
                                         .resize = store_files_resize,
                                         .remove = remove_file,
                                         .note_name = note_name,
                                         .commit = commit};

static void close_store(void)
{
    kernel_close(&store.journal);
    kernel_close(&store.fd);
    text_free(&store.originals);
    text_free(&store.pending);
    free(store.removed);
}

void store_abandon(void)
{
    (void)store_files_close();
    if (store.fd >= 0) {
        unlinkat(store.fd, STORE_JOURNAL, 0);
        (void)file_tree_empty(AT_FDCWD, store.path);
        rmdir(store.path);
    }
    close_store();
}

/* The working directory follows a rename, but is of no use once it has been deleted. */
[[nodiscard]]
static int find_directory(void)
{
    char now[PATH_MAX];
    if (!getcwd(now, sizeof(now))) {
        mkdir(store.directory, 0700);
        return chdir(store.directory) ? host_report("return to", "the deleted directory") : 0;
    }
    if (strcmp(now, store.directory) != 0)
        host_warn("conflict: the directory was renamed outside the cluster, so the node's files "
                  "are in %s",
                  now);
    return 0;
}

int store_finish(const struct disk *disk)
{
    struct stat status;
    unsigned flags = disk->changed_count ? 0 : JOURNAL_IS_FINAL;
    int code = find_directory();
    if (code == 0 && (lstat(store.path, &status) || status.st_ino != store.inode)) {
        flags |= JOURNAL_IS_DETACHED;
        mkdir(DISK_STORE, 0700);
        code = create_store();
    }
    code = code ?: store_files_close();
    if (code == 0 && !write_whole_journal(disk, flags))
        code = host_report("write the journal in", DISK_STORE);
    close_store();
    return code ?: merge_store(basename(store.path));
}

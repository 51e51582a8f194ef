/* Reads, appends to and compacts the logs of the journal. */
#include "examples/apkv/server/journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "examples/apkv/core/item.h"
#include "examples/common/store/store.h"
#include "proxy/base/log.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"
#include "proxy/base/units.h"

enum {
    PATH_BYTES = 4096,
    /* Startup accepts this many logs. More than two exist only after repeated crashes. */
    LOGS_MAX = 64,
    RENEW_BYTES = 64 << 20, /* A smaller log is never compacted. */
    RENEW_TIMES = 3,        /* The log must also be this many times the size of the data. */
    COPY_BYTES = 1 << 20    /* Compaction copies this much in each turn. */
};

struct journal {
    const char *directory, *node;
    struct replica *replica; /* Logs are loaded into this replica at startup. */
    struct store *store, *older;
    uint32_t numbers[LOGS_MAX]; /* the numbers of the existing logs, with the current one last */
    size_t count;
    uint64_t index; /* the index of the last entry */
    size_t written, waiting;
    bool copying;
    const void *place; /* the position from which compaction continues */
};

static const char *log_path(const struct journal *journal, uint32_t number, char *path)
{
    snprintf(path, PATH_BYTES, "%s/journal-%u", journal->directory, number);
    return path;
}

/* -------------------------------------------------------------------------------- opening --- */

[[nodiscard]]
static int skip_hard_state(void *context, uint64_t term, uint8_t vote)
{
    (void)context;
    (void)term;
    (void)vote;
    return -EBADMSG; /* A journal never stores a hard state. */
}

[[nodiscard]]
static int load_entry(void *context, uint64_t index, const struct store_entry *entry)
{
    struct journal *journal = context;
    journal->index = index;
    if (!entry->bytes)
        return -EBADMSG;
    journal->written += entry->length;
    return replica_load(journal->replica, entry->bytes, entry->length);
}

[[nodiscard]]
static int open_log(struct journal *journal, uint32_t number, struct store **store,
                    struct error *error)
{
    char path[PATH_BYTES];
    struct store_report report;
    struct store_visitor visitor = {
        .context = journal, .hard_state = skip_hard_state, .entry = load_entry};
    journal->index = journal->written = 0;
    int code = store_open(log_path(journal, number, path), journal->node, "apkv", &visitor, store,
                          &report, error);
    if (!code && report.torn_at)
        log_warn("%s: truncated a torn write at the end of %s: %llu bytes", journal->node, path,
                 (unsigned long long)report.torn_bytes);
    return code;
}

/* Creates the directory, and makes its name durable. */
[[nodiscard]]
static int make_directory(const char *directory, struct error *error)
{
    if (mkdir(directory, 0700))
        return errno == EEXIST
                   ? 0
                   : error_set(error, -errno, "can't create %s: %s", directory, strerror(errno));
    char *copy = memory_copy_text(directory);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int code = fd < 0 || fsync(fd) ? -errno : 0;
    free(copy);
    if (fd >= 0)
        close(fd);
    return code ? error_set(error, code, "can't sync %s: %s", directory, strerror(-code)) : 0;
}

static int compare_numbers(const void *a, const void *b)
{
    const uint32_t *left = a, *right = b;
    return COMPARE(*left, *right);
}

[[nodiscard]]
static int find_logs(struct journal *journal, struct error *error)
{
    DIR *directory = opendir(journal->directory);
    if (!directory)
        return error_set(error, -errno, "can't read %s: %s", journal->directory, strerror(errno));
    for (const struct dirent *entry; journal->count < LOGS_MAX && (entry = readdir(directory));) {
        int64_t number;
        if (strncmp(entry->d_name, "journal-", 8) == 0 &&
            units_parse_integer(entry->d_name + 8, 1, UINT32_MAX - 1, "", &number, NULL) == 0)
            journal->numbers[journal->count++] = (uint32_t)number;
    }
    closedir(directory);
    qsort(journal->numbers, journal->count, sizeof(journal->numbers[0]), compare_numbers);
    if (journal->count == 0)
        journal->numbers[journal->count++] = 1;
    return 0;
}

/* Reads all logs. The newest one, which this node will append to, is opened first, so that a second
 * process fails on its lock before reading anything. */
[[nodiscard]]
static int read_logs(struct journal *journal, struct error *error)
{
    int code = open_log(journal, journal->numbers[journal->count - 1], &journal->store, error);
    uint64_t index = journal->index;
    size_t written = journal->written;
    for (size_t i = 0; !code && i + 1 < journal->count; i++) {
        store_close(journal->older);
        journal->older = NULL;
        code = open_log(journal, journal->numbers[i], &journal->older, error);
    }
    journal->index = index;
    journal->written = written;
    journal->copying = journal->count > 1;
    return code;
}

int journal_open(const char *directory, const char *node, struct replica *replica,
                 struct journal **journal, struct error *error)
{
    struct journal *opened = memory_allocate_zeroed(1, sizeof(*opened));
    opened->directory = directory;
    opened->node = node;
    opened->replica = replica;
    int code = strlen(directory) > PATH_BYTES - 64
                   ? error_set(error, -ENAMETOOLONG, "the name of the data directory is too long")
                   : make_directory(directory, error);
    if (!code)
        code = find_logs(opened, error);
    if (!code)
        code = read_logs(opened, error);
    if (code) {
        journal_close(opened);
        return code;
    }
    *journal = opened;
    return 0;
}

void journal_close(struct journal *journal)
{
    if (!journal)
        return;
    store_close(journal->store);
    store_close(journal->older);
    free(journal);
}

/* -------------------------------------------------------------------------------- writing --- */

static void add_entry(struct journal *journal, const uint8_t *bytes, size_t length)
{
    store_add_entry(journal->store, ++journal->index,
                    &(struct store_entry){.bytes = bytes, .length = (uint32_t)length});
    journal->written += length;
    journal->waiting += length;
}

void journal_add(struct journal *journal, const struct bytes *changes)
{
    const uint8_t *bytes = bytes_get(changes);
    size_t length = bytes_length(changes), begin = 0;
    struct item item;
    for (size_t at = 0, used; length - begin > STORE_ENTRY_MAX; at += used) {
        used = item_read(bytes + at, length - at, &item);
        if (at + used - begin <= STORE_ENTRY_MAX)
            continue;
        add_entry(journal, bytes + begin, at - begin);
        begin = at;
    }
    if (length > begin)
        add_entry(journal, bytes + begin, length - begin);
}

size_t journal_waiting_bytes(const struct journal *journal)
{
    return journal->waiting;
}

int journal_sync(struct journal *journal, struct error *error)
{
    journal->waiting = 0;
    return store_sync(journal->store, error);
}

/* ----------------------------------------------------------------------------- compaction --- */

[[nodiscard]]
static int begin_next(struct journal *journal, struct error *error)
{
    int code = journal_sync(journal, error);
    if (code)
        return code;
    journal->older = journal->store;
    journal->store = NULL;
    uint32_t number = journal->numbers[journal->count - 1] + 1;
    journal->numbers[journal->count++] = number;
    journal->copying = true;
    return open_log(journal, number, &journal->store, error);
}

static void remove_files(const char *directory)
{
    static const char *const files[] = {"log", "identity"};
    char path[PATH_BYTES + 16];
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        snprintf(path, sizeof(path), "%s/%s", directory, files[i]);
        unlink(path);
    }
    rmdir(directory);
}

/* The log is renamed before it is deleted, because a partly deleted log would prevent startup. */
static void remove_log(const struct journal *journal, uint32_t number)
{
    char path[PATH_BYTES], removed[PATH_BYTES];
    snprintf(removed, sizeof(removed), "%s/removed", journal->directory);
    remove_files(removed); /* A crash may have left files there. */
    if (rename(log_path(journal, number, path), removed))
        log_warn("%s: can't remove %s: %s", journal->node, path, strerror(errno));
    else
        remove_files(removed);
}

/* Deletes the older logs. All data must be durable in the newest one. */
static void end_copying(struct journal *journal)
{
    store_close(journal->older);
    journal->older = NULL;
    for (size_t i = 0; i + 1 < journal->count; i++)
        remove_log(journal, journal->numbers[i]);
    journal->numbers[0] = journal->numbers[journal->count - 1];
    journal->count = 1;
    journal->copying = false;
    log_info("%s: compacted the journal to %zu bytes", journal->node, journal->written);
}

[[nodiscard]]
static int copy_portion(struct journal *journal, const struct replica *replica, struct error *error)
{
    struct bytes changes = {0};
    bool more = replica_save(replica, &journal->place, COPY_BYTES, &changes);
    journal_add(journal, &changes);
    bytes_free(&changes);
    int code = journal_sync(journal, error);
    if (!code && !more)
        end_copying(journal);
    return code;
}

int journal_renew(struct journal *journal, const struct replica *replica, bool *more,
                  struct error *error)
{
    int code = 0;
    if (journal->copying)
        code = copy_portion(journal, replica, error);
    else if (journal->written > RENEW_BYTES &&
             journal->written / RENEW_TIMES > replica_get_status(replica, 0).bytes)
        code = begin_next(journal, error);
    *more = journal->copying;
    return code;
}

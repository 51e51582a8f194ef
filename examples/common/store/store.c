/* Opens the log, repairs a torn write at its end, and syncs new batches.
 *
 * Opening maps the log and replays intact batches from the start. At the first damaged one, it
 * searches the rest of the file for an intact batch with a later number. A crash leaves none,
 * because a batch is written only when the previous one is durable. In that case the rest is
 * truncated, and the truncation is synced before any new write. Otherwise acknowledged data is
 * damaged, and opening fails with the offset.
 *
 * Reading a file does not show what is on the disk. After a failed write-back the kernel keeps
 * the pages and marks them clean, and the next fdatasync succeeds without writing. There are two
 * precautions against this.
 *
 *   - A batch whose fdatasync failed is truncated at once, before it can be read.
 *   - Only the last batch can be present without being durable, for example if its writer was
 *     killed. It is rewritten and synced at startup before it counts.
 *
 * An fdatasync is faster if the file's size has not changed, so a growing log is extended with
 * zeros in advance. They are removed when the store is closed, and before the other file gets a
 * batch. After a crash, the next start truncates them like a torn write.
 *
 * The batches of the two log files are numbered as one sequence, which shows the older file. Only
 * the newer one can end in a torn write.
 *
 * A new store creates its log first and its identity last, so an identity without a log shows
 * that the log was lost. */
#include "examples/common/store/store.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "examples/common/store/batch.h"
#include "examples/common/store/directory.h"
#include "examples/common/store/search.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/text.h"

static const char log_magic[] = "raftkv log 2"; /* The file does not contain the NUL. */

enum {
    SALT_BYTES = 4,
    MAGIC_BYTES = sizeof(log_magic) - 1,
    SALTED_BYTES = MAGIC_BYTES + SALT_BYTES,
    FILE_HEADER_BYTES = SALTED_BYTES + 4,
    PADDED_FROM_BYTES = 8 << 10, /* A smaller log is not padded. */
    PADDING_BYTES_MAX = 64 << 10,
};

struct log_file {
    int file;          /* This is negative if the file is not open. */
    char *path;        /* Messages use this. */
    uint32_t salt;     /* The checksums of the file's batches start from this. */
    size_t end;        /* The written batches end at this offset. */
    size_t padded_end; /* Zeros follow them up to this offset, unless it is 0. */
    uint8_t *bytes;    /* The content is mapped only while the store is being opened. */
    size_t size;
};

struct store {
    struct store_directory directory;
    const struct store_files *files; /* These are shortcuts into `directory`. */
    const struct store_file_operations *io;
    struct log_file logs[2];
    struct log_file *log, *older; /* New batches go to `log`. */
    bool rotated;                 /* The older file has not been emptied yet. */
    uint64_t older_last;          /* Its entries after this index have been truncated. */
    uint64_t checkpoint;          /* This is the index of the latest snapshot. */
    bool has_checkpoint;          /* This process has written one to `log`. */
    bool unsynced;                /* A batch has been written since the last sync. */
    bool has_membership;          /* A membership entry has been added. */
    uint64_t sequence;
    uint64_t last_index; /* This includes the entries that have only been added. */
    uint64_t term;       /* Each checkpoint repeats the hard state. */
    uint8_t vote;
    struct text body; /* This is the next batch, which begins with room for its header. */
};

/* This state exists only while the store is being opened. */
struct recovery {
    const struct store_visitor *visitor;
    struct store_report *report;
    struct replay replay;
    uint8_t *tail; /* See accept_tail. */
};

static const char *name_of(const struct log_file *log)
{
    return strrchr(log->path, '/') + 1;
}

[[nodiscard]]
static int create_log(const struct store *store, struct log_file *log, struct error *error)
{
    uint8_t header[FILE_HEADER_BYTES];
    log->salt = store->files->salt;
    log->end = sizeof(header);
    memcpy(header, log_magic, MAGIC_BYTES);
    memcpy(header + MAGIC_BYTES, &log->salt, SALT_BYTES);
    uint32_t crc = crc32c(0, header, SALTED_BYTES);
    memcpy(header + SALTED_BYTES, &crc, sizeof(crc));
    int code = directory_write_file(&store->directory, name_of(log), header, sizeof(header), false);
    if (code)
        return store_fail(error, code, "can't create", log->path);
    log->file = store->io->open(store->files, name_of(log), false);
    return log->file < 0 ? store_fail(error, log->file, "can't open", log->path) : 0;
}

/* Opens and maps a log file. The second one is optional in format 1. */
[[nodiscard]]
static int open_log(struct store *store, struct log_file *log, struct error *error)
{
    const char *directory = store->files->path;
    bool second = log == &store->logs[1];
    log->file = store->io->open(store->files, name_of(log), false);
    if (log->file == -ENOENT && store->directory.format > second)
        return error_set(
            error, -ENOENT,
            "%s is missing, although %s/identity exists. Without its log, this node would forget "
            "what it has acknowledged. Restore the log or, if the node never ran, remove %s",
            log->path, directory, directory);
    if (log->file == -ENOENT && second)
        return 0;
    if (log->file < 0 && log->file != -ENOENT)
        return store_fail(error, log->file, "can't open", log->path);
    int code = log->file < 0 ? create_log(store, log, error) : 0;
    if (code)
        return code;
    uint8_t *bytes;
    code = store->io->map(store->files, log->file, &bytes, &log->size);
    if (code)
        return store_fail(error, code, "can't read", log->path);
    log->bytes = bytes;
    if (log->size < FILE_HEADER_BYTES || memcmp(bytes, log_magic, MAGIC_BYTES) != 0)
        return error_set(error, -EBADMSG, "%s: offset 0: this is not a raftkv log", log->path);
    uint32_t crc;
    memcpy(&crc, bytes + SALTED_BYTES, sizeof(crc));
    if (crc != crc32c(0, bytes, SALTED_BYTES))
        return error_set(error, -EBADMSG, "%s: offset 0: the header is damaged", log->path);
    memcpy(&log->salt, bytes + MAGIC_BYTES, SALT_BYTES);
    return 0;
}

/* Returns the number of the file's first batch, or 0 if that is missing or damaged. */
static uint64_t first_sequence(const struct log_file *log)
{
    struct batch_header header;
    bool intact = log->bytes && batch_is_intact(log->bytes + FILE_HEADER_BYTES,
                                                log->size - FILE_HEADER_BYTES, log->salt, &header);
    return intact ? header.sequence : 0;
}

/* This is raftkv's planted bug torn-tail. It reads the last batch into a zeroed buffer, and checks
 * neither how many bytes it got nor their checksum. */
static void accept_tail(struct store *store, struct log_file *log, struct recovery *recovery)
{
    struct batch_header header;
    const uint8_t *bytes = log->bytes + log->end;
    size_t length = log->size - log->end;
    log->end = log->size;
    if (length < BATCH_HEADER_BYTES || !batch_read_header(bytes, SIZE_MAX, log->salt, &header))
        return;
    recovery->tail = memory_allocate_zeroed(header.body, 1);
    length -= BATCH_HEADER_BYTES;
    memcpy(recovery->tail, bytes + BATCH_HEADER_BYTES, length < header.body ? length : header.body);
    (void)batch_play(recovery->tail, header.body, &recovery->replay);
    store->sequence++;
}

/* Handles the damaged batch at log->end. */
[[nodiscard]]
static int cut_tail(struct store *store, struct log_file *log, struct recovery *recovery,
                    struct error *error)
{
    size_t at = log->end, size = log->size;
    size_t later =
        at + 1 + search_later_batch(log->bytes + at + 1, size - at - 1, log->salt, store->sequence);
    const struct log_file *other = &store->logs[log == store->logs];
    if (later < size || first_sequence(other) > store->sequence)
        return error_set(error, -EBADMSG,
                         "%s: offset %zu: batch %llu is damaged, but a valid one follows "
                         "at offset %zu%s: acknowledged data is lost",
                         log->path, at, (unsigned long long)store->sequence + 1,
                         later < size ? later : FILE_HEADER_BYTES,
                         later < size ? "" : " of the other log file");
    while (size > at && at >= PADDED_FROM_BYTES && log->bytes[size - 1] == 0)
        size--;
    if (size > at && recovery->visitor->accepts_torn_tail && !recovery->tail) {
        accept_tail(store, log, recovery);
        return 0;
    }
    recovery->report->torn_at = size > at ? at : 0;
    recovery->report->torn_bytes = size - at;
    int code = store->io->truncate(store->files, log->file, at);
    if (!code)
        code = store->io->sync(store->files, log->file, false);
    if (code)
        return store_fail(error, code, "can't truncate the torn write at the end of", log->path);
    return 0;
}

[[nodiscard]]
static int play_log(struct store *store, struct log_file *log, struct recovery *recovery,
                    struct error *error)
{
    struct batch_header header;
    size_t last = log->end = FILE_HEADER_BYTES;
    while (batch_is_intact(log->bytes + log->end, log->size - log->end, log->salt, &header)) {
        if (header.sequence != store->sequence + 1 ||
            batch_play(log->bytes + log->end + BATCH_HEADER_BYTES, header.body, &recovery->replay))
            return error_set(error, -EBADMSG,
                             "%s: offset %zu: batch %llu is invalid at this position", log->path,
                             log->end, (unsigned long long)header.sequence);
        store->sequence = header.sequence;
        recovery->report->batches++;
        last = log->end;
        log->end += BATCH_HEADER_BYTES + header.body;
    }
    int code = log->end < log->size ? cut_tail(store, log, recovery, error) : 0;
    if (code)
        return code;
    /* The last batch is written again, because a sync alone would skip pages that look clean. */
    code = store->io->write(store->files, log->file, log->bytes + last, log->end - last, last);
    if (!code)
        code = store->io->sync(store->files, log->file, false);
    return code ? store_fail(error, code, "can't sync", log->path) : 0;
}

static void swap_logs(struct store *store)
{
    struct log_file *older = store->log;
    store->log = store->older;
    store->older = older;
}

/* Replays the older file and then the newer one. A file without an intact first batch goes last. */
[[nodiscard]]
static int play_logs(struct store *store, struct recovery *recovery, struct error *error)
{
    struct replay *replay = &recovery->replay;
    uint64_t first = first_sequence(store->log), second = first_sequence(store->older);
    bool both = first && second;
    if (first ? second && second < first : second || store->older->size > store->log->size) {
        swap_logs(store);
        first = second;
    }
    replay->partial = first > 1 && store->logs[1].bytes;
    store->sequence = replay->partial ? first - 1 : 0;
    int code = play_log(store, store->log, recovery, error);
    if (!code && !both) /* Don't truncate a damaged file that turns out to be needed. */
        code = replay_check(replay, store->files->path, error);
    if (code || !store->older->bytes)
        return code;
    replay->older_last = replay->snapshot.index + replay->count;
    code = play_log(store, store->older, recovery, error);
    store->rotated = store->older->end > FILE_HEADER_BYTES;
    if (store->rotated)
        swap_logs(store);
    return code ? code : replay_check(replay, store->files->path, error);
}

[[nodiscard]]
static int read_snapshot(struct store *store, struct recovery *recovery, struct error *error)
{
    const struct store_visitor *visitor = recovery->visitor;
    uint8_t *bytes;
    size_t size;
    int file = visitor->snapshot ? store->io->open(store->files, "snapshot", false) : -ENOENT;
    if (file == -ENOENT)
        return 0;
    int code = file < 0 ? file : store->io->map(store->files, file, &bytes, &size);
    if (file >= 0)
        store->io->close(store->files, file);
    if (code)
        return store_fail(error, code, "can't read the snapshot in", store->files->path);
    code = visitor->snapshot(visitor->context, bytes, size, &recovery->replay.snapshot, error);
    store->io->unmap(bytes, size);
    return code;
}

/* Writes the identity file of a new directory. A log that has data but no identity file is refused,
 * because its owner is unknown. */
[[nodiscard]]
static int identify(struct store *store, struct error *error)
{
    struct store_directory *directory = &store->directory;
    if (store->sequence == 0)
        return directory->incarnation ? store_migrate(store, error)
                                      : directory_identify(directory, 1, error);
    if (store->logs[1].file >= 0)
        return error_set(error, -EPERM,
                         "%s/identity is missing, so the log's owner is unknown. " STORE_ADVICE,
                         store->files->path);
    return error_set(error, -EPERM,
                     "%s/identity is missing, so the log's owner is unknown: restore it (three "
                     "lines: 'raftkv 1', 'node %s', 'cluster %s')",
                     store->files->path, directory->node, directory->cluster);
}

[[nodiscard]]
static int recover(struct store *store, struct recovery *recovery, struct error *error)
{
    struct replay *replay = &recovery->replay;
    int code = directory_open(&store->directory, error);
    for (size_t i = 0; i < 2 && !code; i++)
        code = open_log(store, &store->logs[i], error);
    if (!code)
        code = read_snapshot(store, recovery, error);
    if (!code)
        code = play_logs(store, recovery, error);
    if (!code && !store->directory.format)
        code = identify(store, error);
    if (code)
        return code;
    if ((code = replay_deliver(replay, recovery->visitor)))
        return error_set(error, code, "%s holds an invalid entry", store->log->path);
    recovery->report->incarnation = store->directory.incarnation;
    store->term = replay->term;
    store->vote = replay->vote;
    store->older_last = replay->older_last;
    store->checkpoint = replay->checkpoint;
    store->last_index = replay->snapshot.index + replay->count;
    if (store->directory.format > 1)
        store->io->remove(store->files, "snapshot.new");
    if (store->checkpoint == replay->snapshot.index)
        return 0;
    return store_checkpoint(store, replay->snapshot.index, store->last_index, error);
}

int store_open_in(const struct store_files *files, const char *node, const char *cluster,
                  const struct store_visitor *visitor, struct store **store,
                  struct store_report *report, struct error *error)
{
    struct store_report ignored;
    struct recovery recovery = {.visitor = visitor, .report = report ? report : &ignored};
    memset(recovery.report, 0, sizeof(*recovery.report));
    struct store *opened = memory_allocate_zeroed(1, sizeof(*opened));
    opened->directory = (struct store_directory){
        .files = *files, .incarnation = visitor->incarnation, .node = node, .cluster = cluster};
    opened->files = &opened->directory.files;
    opened->io = files->operations;
    opened->log = &opened->logs[0];
    opened->older = &opened->logs[1];
    for (size_t i = 0; i < 2; i++) {
        struct text path = {0};
        text_append(&path, "%s/%s", files->path, i ? "log.2" : "log");
        opened->logs[i] = (struct log_file){.file = -1, .path = path.data};
    }
    int code = recover(opened, &recovery, error);
    for (size_t i = 0; i < 2; i++)
        opened->io->unmap(opened->logs[i].bytes, opened->logs[i].size);
    free(recovery.replay.entries);
    free(recovery.tail);
    if (code) {
        store_close(opened);
        return code;
    }
    *store = opened;
    return 0;
}

void store_close(struct store *store)
{
    if (!store)
        return;
    if (store->log->padded_end)
        store->io->truncate(store->files, store->log->file, store->log->end);
    for (size_t i = 0; i < 2; i++) {
        if (store->logs[i].file >= 0)
            store->io->close(store->files, store->logs[i].file);
        free(store->logs[i].path);
    }
    store->io->close(store->files, store->files->directory); /* This releases the lock. */
    text_free(&store->body);
    free(store);
}

/* The batch begins with room for its header, so that it takes only one write. */
static struct text *batch_body(struct store *store)
{
    static const uint8_t room[BATCH_HEADER_BYTES];
    if (store->body.length == 0)
        text_append_bytes(&store->body, room, sizeof(room));
    return &store->body;
}

void store_add_hard_state(struct store *store, uint64_t term, uint8_t vote)
{
    batch_add_hard_state(batch_body(store), term, vote);
    store->term = term;
    store->vote = vote;
}

void store_add_truncation(struct store *store, uint64_t first)
{
    assert(first > 0);
    if (first > store->last_index)
        return;
    batch_add_truncation(batch_body(store), first);
    store->last_index = first - 1;
    if (store->older_last > store->last_index)
        store->older_last = store->last_index;
}

void store_add_entry(struct store *store, uint64_t index, const struct store_entry *entry)
{
    assert(index == store->last_index + 1);
    batch_add_entry(batch_body(store), index, entry);
    store->last_index = index;
    store->has_membership = store->has_membership || entry->is_membership;
}

/* If the failed batch can't be removed, the next start writes it again. */
[[nodiscard]]
static int fail_batch(const struct store *store, int code, size_t begin, struct error *error)
{
    store->log->padded_end = 0;
    store->io->truncate(store->files, store->log->file, begin);
    return store_fail(error, code, "can't sync", store->log->path);
}

/* Makes room for the next batch. A failure does no harm, because a write extends the file too. */
static void add_padding(struct store *store)
{
    struct log_file *log = store->log;
    size_t end = log->end + store->body.length;
    if (log->end < PADDED_FROM_BYTES || end <= log->padded_end)
        return;
    log->padded_end = end + MIN(end / 8, PADDING_BYTES_MAX);
    store->io->truncate(store->files, log->file, log->padded_end);
}

int store_write(struct store *store, struct error *error)
{
    struct text *body = &store->body;
    if (body->length == 0)
        return 0;
    if (body->length - BATCH_HEADER_BYTES > BATCH_BODY_MAX)
        return error_set(error, -EFBIG, "%s: a batch of %zu bytes is too large", store->log->path,
                         body->length);
    int code = store->has_membership ? store_migrate(store, error) : 0;
    if (code)
        return code;
    add_padding(store);
    batch_make_header((uint8_t *)body->data, store->log->salt, store->sequence + 1,
                      body->data + BATCH_HEADER_BYTES, body->length - BATCH_HEADER_BYTES);
    code =
        store->io->write(store->files, store->log->file, body->data, body->length, store->log->end);
    if (code)
        return fail_batch(store, code, store->log->end, error);
    store->unsynced = true;
    store->sequence++;
    store->log->end += body->length;
    text_clear(body);
    return 0;
}

int store_sync(struct store *store, struct error *error)
{
    size_t begin = store->log->end;
    int code = store_write(store, error);
    if (code || !store->unsynced)
        return code;
    store->unsynced = false;
    code = store->io->sync(store->files, store->log->file, true);
    return code ? fail_batch(store, code, begin, error) : 0;
}

int store_migrate(struct store *store, struct error *error)
{
    if (store->directory.format == 2)
        return 0;
    int code = store->logs[1].file < 0 ? create_log(store, &store->logs[1], error) : 0;
    return code ? code : directory_identify(&store->directory, 2, error);
}

uint64_t store_log_bytes(const struct store *store)
{
    return (uint64_t)store->log->end + store->older->end;
}

static int remove_padding(struct store *store)
{
    struct log_file *log = store->log;
    if (!log->padded_end)
        return 0;
    log->padded_end = 0;
    int code = store->io->truncate(store->files, log->file, log->end);
    return code ? code : store->io->sync(store->files, log->file, false);
}

int store_rotate(struct store *store, struct error *error)
{
    int code = store_migrate(store, error);
    if (!code)
        code = store_sync(store, error);
    if (code || store->rotated)
        return code;
    if ((code = remove_padding(store)))
        return store_fail(error, code, "can't truncate", store->log->path);
    swap_logs(store);
    store->rotated = true;
    store->older_last = store->last_index;
    store->has_checkpoint = false;
    return 0;
}

bool store_is_rotated(const struct store *store, uint64_t *index)
{
    *index = store->older_last;
    return store->rotated;
}

int store_checkpoint(struct store *store, uint64_t index, uint64_t last_index, struct error *error)
{
    store_add_hard_state(store, store->term, store->vote);
    batch_add_checkpoint(batch_body(store), index, last_index);
    store->checkpoint = index;
    store->has_checkpoint = true;
    store->last_index = last_index;
    if (store->older_last > last_index)
        store->older_last = last_index;
    return store_sync(store, error);
}

bool store_begin_recycling(const struct store *store, struct store_job *job)
{
    if (!store->rotated || !store->has_checkpoint || store->checkpoint < store->older_last)
        return false;
    *job = (struct store_job){.files = store->files,
                              .steps = STORE_TRUNCATE | STORE_SYNC,
                              .file = store->older->file,
                              .offset = FILE_HEADER_BYTES};
    return true;
}

void store_end_recycling(struct store *store)
{
    store->older->end = FILE_HEADER_BYTES;
    store->rotated = false;
}

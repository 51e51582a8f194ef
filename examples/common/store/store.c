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
 * A new store creates its log first and its identity last, so an identity without a log shows
 * that the log was lost. */
#include "examples/common/store/store.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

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
    FILE_HEADER_BYTES = SALTED_BYTES + 4
};

struct store {
    struct store_directory directory;
    const struct store_files *files; /* These are shortcuts into `directory`. */
    const struct store_file_operations *io;
    int log;       /* This is negative if the log is not open. */
    bool unsynced; /* A batch has been written since the last sync. */
    char *path;    /* of the log, for messages */
    uint32_t salt; /* of this log's checksums, drawn when it was created */
    uint64_t sequence;
    size_t end;          /* of the written batches, in the file */
    uint64_t last_index; /* of the entries written and added */
    struct text body;    /* the batch being collected, after room for its header */
};

static int create_log(const struct store *store)
{
    uint8_t header[FILE_HEADER_BYTES];
    memcpy(header, log_magic, MAGIC_BYTES);
    memcpy(header + MAGIC_BYTES, &store->files->salt, SALT_BYTES);
    uint32_t crc = crc32c(0, header, SALTED_BYTES);
    memcpy(header + SALTED_BYTES, &crc, sizeof(crc));
    return directory_create_file(&store->directory, "log", header, sizeof(header));
}

static int open_log(struct store *store, struct error *error)
{
    const char *directory = store->files->path;
    store->log = store->io->open(store->files, "log", false);
    if (store->log == -ENOENT && store->directory.identified)
        return error_set(
            error, -ENOENT,
            "%s is missing, although %s/identity exists. Without its log, this node would forget "
            "what it has acknowledged. Restore the log or, if the node never ran, remove %s",
            store->path, directory, directory);
    if (store->log == -ENOENT) {
        int code = create_log(store);
        if (code)
            return store_fail(error, code, "can't create", store->path);
        store->log = store->io->open(store->files, "log", false);
    }
    if (store->log < 0)
        return store_fail(error, store->log, "can't open", store->path);
    return 0;
}

static int cut_tail(struct store *store, size_t at, size_t size, struct store_report *report,
                    struct error *error)
{
    report->torn_at = at;
    report->torn_bytes = size - at;
    int code = store->io->truncate(store->files, store->log, at);
    if (!code)
        code = store->io->sync(store->files, store->log, false);
    if (code)
        return store_fail(error, code, "can't truncate the torn write at the end of", store->path);
    return 0;
}

/* See above: syncing alone would only ask whether there is something to write. fsync, for what the
 * file system keeps of the file besides. */
static int make_durable(const struct store *store, const uint8_t *bytes, size_t last,
                        struct error *error)
{
    int code = store->io->write(store->files, store->log, bytes + last, store->end - last, last);
    if (!code)
        code = store->io->sync(store->files, store->log, false);
    return code ? store_fail(error, code, "can't sync", store->path) : 0;
}

/* This is raftkv's planted bug torn-tail. It reads the last batch into a zeroed buffer, and checks
 * neither how many bytes it got nor their checksum. */
static void accept_tail(struct store *store, const uint8_t *bytes, size_t length,
                        const struct store_visitor *visitor)
{
    struct batch_header header;
    if (length < BATCH_HEADER_BYTES || !batch_read_header(bytes, SIZE_MAX, store->salt, &header))
        return;
    uint8_t *body = memory_allocate_zeroed(header.body, 1);
    length -= BATCH_HEADER_BYTES;
    memcpy(body, bytes + BATCH_HEADER_BYTES, length < header.body ? length : header.body);
    batch_play(body, header.body, visitor, &store->last_index);
    store->sequence++;
    free(body);
}

static int play_log(struct store *store, const uint8_t *bytes, size_t size,
                    const struct store_visitor *visitor, struct store_report *report,
                    struct error *error)
{
    size_t at = FILE_HEADER_BYTES, last = at;
    if (size < at || memcmp(bytes, log_magic, MAGIC_BYTES) != 0)
        return error_set(error, -EBADMSG, "%s: offset 0: this is not a raftkv log", store->path);
    uint32_t crc;
    memcpy(&crc, bytes + SALTED_BYTES, sizeof(crc));
    if (crc != crc32c(0, bytes, SALTED_BYTES))
        return error_set(error, -EBADMSG, "%s: offset 0: the header is damaged", store->path);
    memcpy(&store->salt, bytes + MAGIC_BYTES, SALT_BYTES);
    while (at < size) {
        struct batch_header header;
        if (!batch_is_intact(bytes + at, size - at, store->salt, &header)) {
            size_t later =
                at + 1 +
                search_later_batch(bytes + at + 1, size - at - 1, store->salt, store->sequence);
            if (later < size)
                return error_set(error, -EBADMSG,
                                 "%s: offset %zu: batch %llu is damaged, but a valid one follows "
                                 "at offset %zu: acknowledged data is lost",
                                 store->path, at, (unsigned long long)store->sequence + 1, later);
            if (visitor->accepts_torn_tail) {
                accept_tail(store, bytes + at, size - at, visitor);
                at = size;
                break;
            }
            int code = cut_tail(store, at, size, report, error);
            if (code)
                return code;
            break;
        }
        int code = header.sequence == store->sequence + 1 ? 0 : -EBADMSG;
        if (!code)
            code = batch_play(bytes + at + BATCH_HEADER_BYTES, header.body, visitor,
                              &store->last_index);
        if (code)
            return error_set(error, code, "%s: offset %zu: batch %llu is invalid at this position",
                             store->path, at, (unsigned long long)header.sequence);
        store->sequence = header.sequence;
        report->batches++;
        last = at;
        at += BATCH_HEADER_BYTES + header.body;
    }
    store->end = at;
    return make_durable(store, bytes, last, error);
}

static int read_log(struct store *store, const struct store_visitor *visitor,
                    struct store_report *report, struct error *error)
{
    uint8_t *bytes;
    size_t size;
    int code = store->io->map(store->files, store->log, &bytes, &size);
    if (code)
        return store_fail(error, code, "can't read", store->path);
    code = play_log(store, bytes, size, visitor, report, error);
    store->io->unmap(bytes, size);
    return code;
}

/* Whoever loses the identity alone has a log that may be anybody's. */
static int identify(struct store *store, struct error *error)
{
    struct store_directory *directory = &store->directory;
    if (store->sequence == 0)
        return directory_identify(directory, error);
    return error_set(error, -EPERM,
                     "%s/identity is missing, so the log's owner is unknown: restore it (three "
                     "lines: 'raftkv 1', 'node %s', 'cluster %s')",
                     store->files->path, directory->node, directory->cluster);
}

int store_open_in(const struct store_files *files, const char *node, const char *cluster,
                  const struct store_visitor *visitor, struct store **store,
                  struct store_report *report, struct error *error)
{
    struct store_report ignored;
    struct store_report *found = report ? report : &ignored;
    memset(found, 0, sizeof(*found));
    struct store *opened = memory_allocate_zeroed(1, sizeof(*opened));
    struct text path = {0};
    text_append(&path, "%s/log", files->path);
    opened->path = path.data;
    opened->directory = (struct store_directory){.files = *files, .node = node, .cluster = cluster};
    opened->files = &opened->directory.files;
    opened->io = files->operations;
    opened->log = -1;
    int code = directory_open(&opened->directory, error);
    if (!code)
        code = open_log(opened, error);
    if (!code)
        code = read_log(opened, visitor, found, error);
    if (!code && !opened->directory.identified)
        code = identify(opened, error);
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
    if (store->log >= 0)
        store->io->close(store->files, store->log);
    store->io->close(store->files, store->files->directory); /* This releases the lock. */
    free(store->path);
    text_free(&store->body);
    free(store);
}

/* The header's place is kept free at the front, so that a batch is one write. */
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
}

void store_add_truncation(struct store *store, uint64_t first)
{
    assert(first > 0);
    if (first > store->last_index)
        return;
    batch_add_truncation(batch_body(store), first);
    store->last_index = first - 1;
}

void store_add_entry(struct store *store, uint64_t index, const struct store_entry *entry)
{
    assert(index == store->last_index + 1);
    batch_add_entry(batch_body(store), index, entry);
    store->last_index = index;
}

/* If the failed batch can't be removed, the next start writes it again. */
static int fail_batch(const struct store *store, int code, size_t begin, struct error *error)
{
    store->io->truncate(store->files, store->log, begin);
    return store_fail(error, code, "can't sync", store->path);
}

int store_write(struct store *store, struct error *error)
{
    struct text *body = &store->body;
    if (body->length == 0)
        return 0;
    if (body->length - BATCH_HEADER_BYTES > BATCH_BODY_MAX)
        return error_set(error, -EFBIG, "%s: a batch of %zu bytes is too large", store->path,
                         body->length);
    batch_make_header((uint8_t *)body->data, store->salt, store->sequence + 1,
                      body->data + BATCH_HEADER_BYTES, body->length - BATCH_HEADER_BYTES);
    int code = store->io->write(store->files, store->log, body->data, body->length, store->end);
    if (code)
        return fail_batch(store, code, store->end, error);
    store->unsynced = true;
    store->sequence++;
    store->end += body->length;
    text_clear(body);
    return 0;
}

int store_sync(struct store *store, struct error *error)
{
    size_t begin = store->end;
    int code = store_write(store, error);
    if (code || !store->unsynced)
        return code;
    store->unsynced = false;
    code = store->io->sync(store->files, store->log, true);
    return code ? fail_batch(store, code, begin, error) : 0;
}

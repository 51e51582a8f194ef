/* A snapshot replaces the beginning of the log (thesis chapter 5). The node works on one snapshot
 * at a time, either its own or the leader's, and only on a small slice of it in each turn. Slow
 * file operations are jobs that run in the background, also one at a time.
 *
 * To take a snapshot (5.1.1), the node does the following.
 *
 *   1. It rotates the log, and waits until it has applied all entries of the older file.
 *   2. It encodes the state machine as of that moment. Writes go on, because kv.c saves a key's old
 *      value before changing it. Jobs append the bytes to `snapshot.new`.
 *   3. The last job syncs the file, renames it to `snapshot`, and syncs the directory.
 *   4. The node writes a checkpoint, the core discards entries, and a job empties the older file.
 *
 * A follower appends the leader's chunks to the same file, and builds a second state machine from
 * them as they arrive. When the file is verified and synced, the core decides whether it is still
 * useful. If so, the node renames it and swaps the state machines.
 *
 * If the disk has no room for either kind, the node deletes the partial file and tries again later.
 * It does not exit, because its log is intact and the next start would fail in the same way. */
#include "examples/raftkv/node/snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "examples/raftkv/node/request.h"
#include "examples/raftkv/node/roster.h"
#include "proxy/base/array.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/monotonic.h"

enum {
    EXPANSION_FACTOR = 2, /* The log may grow to this multiple of the snapshot's size (5.1.2). */
    TAIL_DIVISOR = 4,     /* One in so many compacted entries stays in memory for followers. */
    CHUNKS_PER_JOB = 4,   /* Each job syncs what it writes, so that it never delays the log much. */
    TRASH_PER_TURN = 4096 /* So many buckets of a replaced state machine are freed in a turn. */
};

/* The pause after a snapshot that did not fit grows with the bytes that were written in vain. */
#define RETRY_NS_PER_BYTE 1000
#define RETRY_MAX_NS (60 * NS_PER_S)

[[nodiscard]]
static int file_error(const struct snapshots *snapshots, int code, const char *what,
                      struct error *error)
{
    return error_set(error, code, "can't %s in %s: %s", what, snapshots->files.path,
                     strerror(-code));
}

[[nodiscard]]
static int damage_error(const struct snapshots *snapshots, struct error *error)
{
    return error_set(error, -EBADMSG, "%s/snapshot is damaged. " STORE_ADVICE,
                     snapshots->files.path);
}

static void fail(struct node *node, const struct error *error)
{
    node->snapshots.failure = error->code;
    node_fail(node, error->message);
}

static void fail_to(struct node *node, int code, const char *what)
{
    struct error error = {0};
    (void)file_error(&node->snapshots, code, what, &error);
    fail(node, &error);
}

/* ----------------------------------------------------------------------------------- jobs --- */

static size_t job_bytes(const struct node *node)
{
    return CHUNKS_PER_JOB * (size_t)node->options->snapshot_chunk;
}

struct store_job *snapshot_job(struct node *node)
{
    return node->snapshots.busy ? &node->snapshots.job : NULL;
}

void snapshot_finish_job(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    snapshots->busy = false;
    if (snapshots->job.length)
        snapshots->file = snapshots->job.file;
    bytes_free(&snapshots->writing);
    if (snapshots->job.length && (snapshots->job.code == -ENOSPC || snapshots->job.code == -EDQUOT))
        snapshots->overflowed = true;
    else if (snapshots->job.code)
        fail_to(node, snapshots->job.code,
                snapshots->recycling ? "empty the older log file" : "write a snapshot");
    else if (snapshots->recycling)
        store_end_recycling(snapshots->store);
    snapshots->recycling = false;
}

/* Starts a job that appends `out` to the file, once `out` is large enough or complete. */
static void write_out(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    struct bytes *out = &snapshots->out;
    unsigned steps = STORE_WRITE | STORE_SYNC | (snapshots->written ? 0 : STORE_CREATE);
    if (snapshots->busy || (!snapshots->complete && bytes_length(out) < job_bytes(node)))
        return;
    if (snapshots->phase == SNAPSHOT_TAKING)
        snapshots->checksum = crc32c(snapshots->checksum, bytes_get(out), bytes_length(out));
    if (snapshots->complete && snapshots->phase == SNAPSHOT_TAKING) {
        snapshot_file_end(out, snapshots->checksum);
        steps |= STORE_RENAME | STORE_SYNC_DIRECTORY;
        snapshots->phase = SNAPSHOT_TAKEN;
    } else if (snapshots->complete) {
        snapshots->phase = SNAPSHOT_RECEIVED;
    }
    snapshots->writing = *out;
    snapshots->job = (struct store_job){.files = &snapshots->files,
                                        .steps = steps,
                                        .file = snapshots->written ? snapshots->file : -1,
                                        .bytes = bytes_get(out),
                                        .length = bytes_length(out),
                                        .offset = (size_t)snapshots->written};
    snapshots->written += bytes_length(out);
    snapshots->busy = true;
    *out = (struct bytes){0};
}

/* Starts a job that frees disk space, if there is any to free. */
static void clean_up(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    snapshots->recycling = snapshots->busy =
        store_begin_recycling(snapshots->store, &snapshots->job);
    for (size_t i = 0; i < snapshots->handle_count && !snapshots->busy; i++) {
        struct snapshot_handle *handle = &snapshots->handles[i];
        if (handle->index && raft_needs_snapshot(node->raft, handle->index))
            continue;
        snapshots->job = (struct store_job){
            .files = &snapshots->files, .steps = STORE_CLOSE, .file = handle->file};
        snapshots->busy = true;
        *handle = snapshots->handles[--snapshots->handle_count];
    }
}

static void discard(struct snapshots *snapshots, struct kv *kv)
{
    if (!kv)
        return;
    kv_destroy(snapshots->trash);
    snapshots->trash = kv;
}

static void keep_open(struct snapshots *snapshots, uint64_t index, int file)
{
    for (size_t i = 0; i < snapshots->handle_count; i++)
        if (snapshots->handles[i].index == index)
            snapshots->handles[i].index = 0;
    ARRAY_APPEND(snapshots->handles, snapshots->handle_count,
                 (struct snapshot_handle){.index = index, .file = file});
}

/* Ends the work on a snapshot. `index` is 0 unless its file has become the current snapshot. */
static void end_phase(struct node *node, uint64_t index)
{
    struct snapshots *snapshots = &node->snapshots;
    if (snapshots->written && snapshots->file >= 0)
        keep_open(snapshots, index, snapshots->file);
    if (index) {
        snapshots->index = index;
        snapshots->retry_ns = 0;
    }
    kv_end_saving(node->kv);
    raft_payload_release(snapshots->taking.membership);
    snapshots->taking.membership = NULL;
    discard(snapshots, snapshots->reader.kv);
    snapshots->reader.kv = NULL;
    snapshot_reader_clear(&snapshots->reader);
    bytes_free(&snapshots->out);
    snapshots->phase = SNAPSHOT_IDLE;
    snapshots->written = snapshots->checksum = 0;
    snapshots->complete = false;
}

/* --------------------------------------------------------------------------------- taking --- */

void snapshot_request(struct node *node)
{
    node->snapshots.wanted = node->applied_index;
    node->snapshots.retry_ns = 0;
}

/* A full log accepts no writes and so stops growing. The snapshot must begin well before that. */
bool snapshot_is_log_long(uint64_t entries, uint64_t bytes, uint64_t minimum, uint64_t last_size)
{
    return (bytes >= minimum && bytes >= EXPANSION_FACTOR * last_size) ||
           bytes >= RAFT_LOG_BYTES_MAX / 2 || entries >= RAFT_LOG_ENTRIES_MAX / 2;
}

static bool is_due(const struct node *node)
{
    const struct snapshots *snapshots = &node->snapshots;
    bool is_long = snapshot_is_log_long(
        node->applied_index - snapshots->index, store_log_bytes(snapshots->store),
        node->options->snapshot_bytes, raft_get_snapshot(node->raft)->size);
    return (is_long || snapshots->wanted > snapshots->index) &&
           node->applied_index > snapshots->index && raft_is_upgraded(node->raft);
}

static void begin_taking(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    uint64_t needed, index = node->applied_index;
    if (!store_is_rotated(snapshots->store, &needed) && !is_due(node))
        return;
    struct error error = {0};
    int code = store_rotate(snapshots->store, &error);
    store_is_rotated(snapshots->store, &needed);
    /* After a restart or an installation, the current snapshot may cover the older file. */
    if (!code && snapshots->index >= needed && snapshots->index && !is_due(node))
        code = store_checkpoint(snapshots->store, snapshots->index, raft_last_index(node->raft),
                                &error);
    else if (!code && index >= needed && index > snapshots->index)
        snapshots->taking.membership = raft_encode_membership_at(node->raft, index);
    if (code)
        fail(node, &error);
    if (!snapshots->taking.membership)
        return;
    snapshots->phase = SNAPSHOT_TAKING;
    snapshots->taking.index = index;
    snapshots->taking.term = raft_term_at(node->raft, index);
    snapshots->log_bytes = store_log_bytes(snapshots->store);
    snapshot_file_begin(&snapshots->out, &snapshots->taking, node->kv, &node->sessions,
                        node->options->bugs);
}

/* Encodes the next part of the snapshot. The snapshot must grow at least as fast as the log, or
 * heavy writes could keep it from finishing. */
static void take_slice(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    uint64_t growth = store_log_bytes(snapshots->store) - snapshots->log_bytes;
    bool has_room = bytes_length(&snapshots->out) < job_bytes(node);
    while (!snapshots->complete &&
           (has_room || snapshots->written + bytes_length(&snapshots->out) < growth)) {
        snapshots->complete = kv_save_more(node->kv, (size_t)node->options->snapshot_chunk);
        has_room = false;
    }
}

static void end_taking(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    struct raft_snapshot *taken = &snapshots->taking;
    struct error error = {0};
    taken->size = snapshots->written;
    if (store_checkpoint(snapshots->store, taken->index, raft_last_index(node->raft), &error)) {
        fail(node, &error);
        return;
    }
    raft_compact(node->raft, taken, (taken->index - snapshots->index) / TAIL_DIVISOR, node->now_ns);
    node_log(node, LOG_LEVEL_DEBUG, "%s took a snapshot at index %" PRIu64 ": %" PRIu64 " bytes",
             node->options->common.id, taken->index, taken->size);
    snapshots->taken++;
    end_phase(node, taken->index);
}

/* -------------------------------------------------------------------------------- sending --- */

/* A follower rejects a damaged snapshot and requests it again, which would go on for ever. So the
 * leader verifies one piece of the file for each chunk that it sends. It keeps an offset of its own
 * for that, because the follower may give up before the checksum. Returns -EBADMSG for damage. */
[[nodiscard]]
static int verify_more(const struct node *node, struct snapshot_handle *handle, uint64_t size)
{
    const struct store_files *files = &node->snapshots.files;
    uint64_t left = size - SNAPSHOT_END_BYTES - handle->checked;
    size_t length =
        (size_t)(left < node->options->snapshot_chunk ? left : node->options->snapshot_chunk);
    uint8_t *bytes = memory_allocate(length + SNAPSHOT_END_BYTES);
    int code = files->operations->read(files, handle->file, bytes, length + SNAPSHOT_END_BYTES,
                                       (size_t)handle->checked);
    handle->checksum = code ? 0 : crc32c(handle->checksum, bytes, length);
    handle->checked += length;
    if (!code && length == left) {
        code = snapshot_file_is_end(bytes + length, handle->checksum) ? 0 : -EBADMSG;
        handle->checked = handle->checksum = 0;
    }
    free(bytes);
    return code;
}

bool snapshot_fill_chunk(struct node *node, const struct raft_message *message)
{
    const struct snapshots *snapshots = &node->snapshots;
    const struct store_files *files = &snapshots->files;
    if (message->type != RAFT_MESSAGE_SNAPSHOT || message->entry_count == 0)
        return true;
    struct raft_payload *chunk = message->entries[0].payload;
    struct error error = {0};
    int code = -ENOENT;
    for (size_t i = 0; i < snapshots->handle_count; i++) {
        struct snapshot_handle *handle = &snapshots->handles[i];
        if (handle->index != message->index)
            continue;
        code = files->operations->read(files, handle->file, chunk->bytes, chunk->length,
                                       (size_t)message->offset);
        code = code ? code : verify_more(node, handle, message->size);
    }
    if (code == -EBADMSG)
        (void)damage_error(snapshots, &error);
    else if (code)
        (void)file_error(snapshots, code, "read the snapshot", &error);
    if (code)
        fail(node, &error);
    return code == 0;
}

/* ------------------------------------------------------------------------------ receiving --- */

static void drop_chunks(struct snapshots *snapshots)
{
    for (size_t i = snapshots->chunks_read; i < snapshots->chunk_count; i++)
        raft_payload_release(snapshots->chunks[i].payload);
    snapshots->chunk_count = snapshots->chunks_read = 0;
}

void snapshot_note_chunks(struct node *node, const struct raft_actions *actions)
{
    struct snapshots *snapshots = &node->snapshots;
    for (size_t i = 0; i < actions->chunk_count; i++) {
        if (actions->chunks[i].offset == 0 || snapshots->chunks_read == snapshots->chunk_count)
            drop_chunks(snapshots);
        raft_payload_hold(actions->chunks[i].payload);
        ARRAY_APPEND(snapshots->chunks, snapshots->chunk_count, actions->chunks[i]);
    }
}

static const struct raft_chunk *next_chunk(const struct snapshots *snapshots)
{
    bool waits = snapshots->chunks_read < snapshots->chunk_count;
    return waits ? &snapshots->chunks[snapshots->chunks_read] : NULL;
}

static bool can_read_chunk(const struct node *node)
{
    const struct raft_chunk *chunk = next_chunk(&node->snapshots);
    return chunk && chunk->offset == node->snapshots.reader.snapshot.size &&
           bytes_length(&node->snapshots.out) < job_bytes(node);
}

static void begin_receiving(struct node *node)
{
    struct error error = {0};
    end_phase(node, 0);
    clean_up(node);
    if (node->snapshots.busy)
        return;
    node->snapshots.phase = SNAPSHOT_RECEIVING;
    node->snapshots.commit_index = raft_commit_index(node->raft);
    if (store_migrate(node->snapshots.store, &error))
        fail(node, &error);
}

static void receive_slice(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    if (!can_read_chunk(node))
        return;
    const struct raft_chunk *chunk = &snapshots->chunks[snapshots->chunks_read++];
    struct raft_payload *payload = chunk->payload;
    bytes_append(&snapshots->out, payload->bytes, payload->length);
    snapshots->complete =
        !snapshot_reader_add(&snapshots->reader, payload->bytes, payload->length) ||
        snapshots->reader.snapshot.size == chunk->size;
    raft_note_chunks_stored(node->raft, snapshots->reader.snapshot.size);
    raft_payload_release(payload);
}

/* Tells the core how the transfer has ended. Its `install` leads to snapshot_install. */
static void end_receiving(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_RECEIVED};
    if (snapshots->phase == SNAPSHOT_RECEIVED && snapshot_reader_is_complete(&snapshots->reader))
        event.snapshot = &snapshots->reader.snapshot;
    else if (snapshots->phase == SNAPSHOT_RECEIVED)
        node_log(node, LOG_LEVEL_WARN, "%s received a damaged snapshot, and requests it again",
                 node->options->common.id);
    drop_chunks(snapshots);
    node_step(node, event, &node->actions);
    if (!node->actions.install)
        end_phase(node, 0);
}

/* Replaces the node's state machine with the reader's. */
static void adopt(struct node *node, struct snapshot_reader *reader)
{
    discard(&node->snapshots, node->kv);
    sessions_clear(&node->sessions);
    node->kv = reader->kv;
    node->sessions = reader->sessions;
    reader->kv = NULL;
    reader->sessions = (struct sessions){0};
    requests_note_snapshot(node, reader->snapshot.index);
    roster_add(node, reader->snapshot.membership); /* Earlier versions kept no roster. */
}

int snapshot_install(struct node *node, struct error *error)
{
    struct snapshots *snapshots = &node->snapshots;
    const struct raft_snapshot *snapshot = &snapshots->reader.snapshot;
    struct store_job job = {.files = &snapshots->files,
                            .steps = STORE_RENAME | STORE_SYNC_DIRECTORY};
    while (!store_job_step(&job))
        continue;
    if (job.code)
        return file_error(snapshots, job.code, "install a snapshot", error);
    node_log(node, LOG_LEVEL_INFO,
             "%s installed the leader's snapshot at index %" PRIu64 ": %" PRIu64 " bytes",
             node->options->common.id, snapshot->index, snapshot->size);
    snapshots->installed++;
    adopt(node, &snapshots->reader);
    end_phase(node, snapshot->index);
    return 0;
}

/* ------------------------------------------------------------------------------- the turn --- */

/* Abandons the snapshot that did not fit on the disk. Returns true if it stepped the core. */
static bool postpone(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    uint64_t pause_ns = node->options->election_timeout_ns + snapshots->written * RETRY_NS_PER_BYTE;
    bool is_own = snapshots->phase == SNAPSHOT_TAKING || snapshots->phase == SNAPSHOT_TAKEN;
    if (!snapshots->retry_ns)
        node_log(node, LOG_LEVEL_WARN,
                 "%s has no room for a snapshot in %s, and cannot %s until you free some space",
                 node->options->common.id, snapshots->files.path,
                 is_own ? "shorten its log" : "catch up");
    snapshots->retry_ns = node->now_ns + (pause_ns < RETRY_MAX_NS ? pause_ns : RETRY_MAX_NS);
    snapshots->overflowed = false;
    snapshots->wanted = 0;
    snapshots->files.operations->remove(&snapshots->files, "snapshot.new");
    end_phase(node, 0);
    if (!is_own)
        end_receiving(node);
    clean_up(node);
    return !is_own;
}

/* Changes the phase, which is possible only between jobs. Returns true if it stepped the core. */
static bool settle(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    const struct raft_chunk *chunk = next_chunk(snapshots);
    if (snapshots->overflowed)
        return postpone(node);
    if (node->now_ns < snapshots->retry_ns) {
        clean_up(node);
        return false;
    }
    if (snapshots->phase == SNAPSHOT_TAKEN) {
        end_taking(node);
    } else if (chunk && chunk->offset == 0) {
        begin_receiving(node);
    } else if (snapshots->phase == SNAPSHOT_RECEIVING) {
        /* A transfer is obsolete if the log has moved on without it, as under a new leader. */
        if (chunk || snapshots->complete ||
            snapshots->commit_index == raft_commit_index(node->raft))
            return false;
        end_receiving(node);
        return true;
    } else if (snapshots->phase == SNAPSHOT_RECEIVED || chunk) {
        end_receiving(node);
        return true;
    }
    if (snapshots->phase == SNAPSHOT_IDLE && !node->ended && !snapshots->busy)
        clean_up(node);
    if (snapshots->phase == SNAPSHOT_IDLE && !node->ended && !snapshots->busy)
        begin_taking(node);
    return false;
}

bool snapshot_advance(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    if (snapshots->trash && kv_destroy_some(snapshots->trash, TRASH_PER_TURN))
        snapshots->trash = NULL;
    if (!snapshots->store)
        return false;
    if (!snapshots->busy && settle(node))
        return true;
    if (node->ended)
        return false;
    if (snapshots->phase == SNAPSHOT_TAKING)
        take_slice(node);
    else if (snapshots->phase == SNAPSHOT_RECEIVING && !snapshots->complete)
        receive_slice(node);
    if (snapshots->phase == SNAPSHOT_TAKING || snapshots->phase == SNAPSHOT_RECEIVING)
        write_out(node);
    return false;
}

bool snapshot_has_work(const struct node *node)
{
    const struct snapshots *snapshots = &node->snapshots;
    if (snapshots->trash)
        return true;
    if (snapshots->phase == SNAPSHOT_TAKING && !snapshots->complete)
        return bytes_length(&snapshots->out) < job_bytes(node);
    return snapshots->phase == SNAPSHOT_RECEIVING && !snapshots->complete && can_read_chunk(node);
}

/* -------------------------------------------------------------------------- start and stop --- */

static bool read_whole(struct snapshot_reader *reader, const uint8_t *bytes, size_t size)
{
    for (size_t at = 0; at < size; at += RAFT_CHUNK_BYTES)
        if (!snapshot_reader_add(reader, bytes + at,
                                 size - at < RAFT_CHUNK_BYTES ? size - at : RAFT_CHUNK_BYTES))
            return false;
    return snapshot_reader_is_complete(reader);
}

int snapshot_load(void *context, const uint8_t *bytes, size_t size, struct store_position *position,
                  struct error *error)
{
    struct node *node = context;
    struct snapshot_reader reader = {0};
    bool valid =
        read_whole(&reader, bytes, size) && raft_load_snapshot(node->raft, &reader.snapshot) == 0;
    if (valid) {
        *position = (struct store_position){reader.snapshot.index, reader.snapshot.term};
        node->snapshots.index = position->index;
        adopt(node, &reader);
    }
    snapshot_reader_clear(&reader);
    return valid ? 0 : damage_error(&node->snapshots, error);
}

int snapshot_open(struct node *node, struct store *store, struct error *error)
{
    struct snapshots *snapshots = &node->snapshots;
    snapshots->store = store;
    if (snapshots->index == 0)
        return 0;
    int file = snapshots->files.operations->open(&snapshots->files, "snapshot", false);
    if (file < 0)
        return file_error(snapshots, file, "open the snapshot", error);
    keep_open(snapshots, snapshots->index, file);
    return 0;
}

void snapshot_restore(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    const struct store_files *files = &snapshots->files;
    struct snapshot_reader reader = {0};
    uint8_t *bytes;
    size_t size;
    for (size_t i = 0; i < snapshots->handle_count; i++) {
        if (snapshots->index == 0 || snapshots->handles[i].index != snapshots->index ||
            files->operations->map(files, snapshots->handles[i].file, &bytes, &size))
            continue;
        if (read_whole(&reader, bytes, size))
            adopt(node, &reader);
        files->operations->unmap(bytes, size);
    }
    snapshot_reader_clear(&reader);
    if (node->applied_index != snapshots->index || snapshots->phase != SNAPSHOT_IDLE)
        node_fail(node, "stops, because it can't rebuild its state from its snapshot");
}

void snapshot_close(struct node *node)
{
    struct snapshots *snapshots = &node->snapshots;
    if (!node->kv)
        return;
    if (snapshots->busy && snapshots->job.length)
        snapshots->file = snapshots->job.file;
    else if (snapshots->busy && snapshots->job.steps == STORE_CLOSE)
        keep_open(snapshots, 0, snapshots->job.file);
    end_phase(node, 0);
    drop_chunks(snapshots);
    for (size_t i = 0; i < snapshots->handle_count; i++)
        snapshots->files.operations->close(&snapshots->files, snapshots->handles[i].file);
    free(snapshots->handles);
    free(snapshots->chunks);
    bytes_free(&snapshots->writing);
    kv_destroy(snapshots->trash);
}

/* A snapshot is a sequence of records, in the order below. Each is a type u8, a length u32 and a
 * body. Numbers are little-endian.
 *
 *   head       The text "raftkv snapshot 1", index u64, term u64, and the membership.
 *   sessions   The session table.
 *   deletions  Pairs of slot u16 and version u64, from the table of deleted keys (kv.c).
 *   key        Version u64, key length u32, key, value. There is one for each key, in any order.
 *   end        The CRC32C u32 of all earlier records. */
#include "examples/raftkv/node/snapshot_file.h"

#include "proxy/base/crc32c.h"

enum { RECORD_HEAD = 1, RECORD_SESSIONS, RECORD_DELETIONS, RECORD_KEY, RECORD_END };

static const char magic[] = "raftkv snapshot 1";

enum { MAGIC_BYTES = sizeof(magic) - 1, HEAD_BYTES = MAGIC_BYTES + 16, RECORD_MAX = 32 << 20 };

static void begin_record(struct bytes *out, unsigned type, size_t length)
{
    bytes_append_number(out, type, 1);
    bytes_append_number(out, length, 4);
}

static void move_into_record(struct bytes *out, unsigned type, struct bytes *body)
{
    begin_record(out, type, bytes_length(body));
    bytes_append(out, bytes_get(body), bytes_length(body));
    bytes_free(body);
}

static void write_key(void *out, const struct kv_item *item)
{
    begin_record(out, RECORD_KEY, 12 + item->key.length + item->value.length);
    bytes_append_number(out, item->version, 8);
    bytes_append_number(out, item->key.length, 4);
    bytes_append(out, item->key.bytes, item->key.length);
    bytes_append(out, item->value.bytes, item->value.length);
}

void snapshot_file_begin(struct bytes *out, const struct raft_snapshot *snapshot, struct kv *kv,
                         const struct sessions *sessions, uint32_t bugs)
{
    struct bytes body = {0};
    bytes_append(&body, magic, MAGIC_BYTES);
    bytes_append_number(&body, snapshot->index, 8);
    bytes_append_number(&body, snapshot->term, 8);
    bytes_append(&body, snapshot->membership->bytes, snapshot->membership->length);
    move_into_record(out, RECORD_HEAD, &body);
    sessions_encode(sessions, bugs, &body);
    move_into_record(out, RECORD_SESSIONS, &body);
    const uint64_t *deletions = kv_deletions(kv);
    for (size_t slot = 0; slot < KV_DELETION_SLOTS; slot++) {
        if (deletions[slot] == 0)
            continue;
        bytes_append_number(&body, slot, 2);
        bytes_append_number(&body, deletions[slot], 8);
    }
    move_into_record(out, RECORD_DELETIONS, &body);
    kv_begin_saving(kv, snapshot->index, write_key, out);
}

void snapshot_file_end(struct bytes *out, uint32_t checksum)
{
    begin_record(out, RECORD_END, 4);
    bytes_append_number(out, checksum, 4);
}

bool snapshot_file_is_end(const uint8_t *bytes, uint32_t checksum)
{
    return bytes[0] == RECORD_END && bytes_read_number(bytes + 1, 4) == 4 &&
           bytes_read_number(bytes + 5, 4) == checksum;
}

static bool read_head(struct snapshot_reader *reader, const uint8_t *body, size_t length)
{
    if (length <= HEAD_BYTES || length > RAFT_PAYLOAD_MAX || memcmp(body, magic, MAGIC_BYTES) != 0)
        return false;
    reader->snapshot.index = bytes_read_number(body + MAGIC_BYTES, 8);
    reader->snapshot.term = bytes_read_number(body + MAGIC_BYTES + 8, 8);
    reader->snapshot.membership = raft_payload_create(body + HEAD_BYTES, length - HEAD_BYTES);
    reader->kv = kv_create();
    return reader->snapshot.index > 0;
}

static bool read_deletions(struct snapshot_reader *reader, const uint8_t *body, size_t length)
{
    for (; length >= 10; body += 10, length -= 10) {
        size_t slot = bytes_read_number(body, 2);
        if (slot >= KV_DELETION_SLOTS)
            return false;
        kv_deletions(reader->kv)[slot] = bytes_read_number(body + 2, 8);
    }
    return length == 0;
}

static bool read_key(struct snapshot_reader *reader, const uint8_t *body, size_t length)
{
    size_t key_length = length < 12 ? SIZE_MAX : bytes_read_number(body + 8, 4);
    if (length < 12 || key_length > length - 12)
        return false;
    const struct kv_item item = {.key = {body + 12, key_length},
                                 .value = {body + 12 + key_length, length - 12 - key_length},
                                 .version = bytes_read_number(body, 8)};
    return item.version <= reader->snapshot.index && kv_restore(reader->kv, &item);
}

static bool read_record(struct snapshot_reader *reader, const uint8_t *body, uint8_t type,
                        size_t length)
{
    uint8_t last = reader->last_type;
    bool among_keys = last == RECORD_DELETIONS || last == RECORD_KEY;
    reader->last_type = type;
    if (among_keys && type == RECORD_KEY)
        return read_key(reader, body, length);
    if (among_keys)
        return snapshot_file_is_end(body - 5, reader->checksum);
    if (last == RECORD_END || type != last + 1)
        return false;
    if (type == RECORD_HEAD)
        return read_head(reader, body, length);
    return type == RECORD_SESSIONS ? sessions_decode(&reader->sessions, body, length)
                                   : read_deletions(reader, body, length);
}

bool snapshot_reader_add(struct snapshot_reader *reader, const uint8_t *bytes, size_t length)
{
    struct bytes *pending = &reader->pending;
    bytes_append(pending, bytes, length);
    reader->snapshot.size += length;
    while (bytes_length(pending) >= 5) {
        const uint8_t *record = bytes_get(pending);
        size_t size = bytes_read_number(record + 1, 4);
        if (size > RECORD_MAX)
            return false;
        if (bytes_length(pending) < 5 + size)
            break;
        if (!read_record(reader, record + 5, record[0], size))
            return false;
        reader->checksum = crc32c(reader->checksum, record, 5 + size);
        bytes_consume(pending, 5 + size);
    }
    return true;
}

/* A record that was refused stays pending. */
bool snapshot_reader_is_complete(const struct snapshot_reader *reader)
{
    return reader->last_type == RECORD_END && bytes_length(&reader->pending) == 0;
}

void snapshot_reader_clear(struct snapshot_reader *reader)
{
    raft_payload_release(reader->snapshot.membership);
    kv_destroy(reader->kv);
    sessions_clear(&reader->sessions);
    bytes_free(&reader->pending);
    memset(reader, 0, sizeof(*reader));
}

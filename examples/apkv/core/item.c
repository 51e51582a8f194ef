/* Encodes and decodes items in the format that item.h describes. */
#include "examples/apkv/core/item.h"

#include <assert.h>

void share_write(struct bytes *out, const struct share *share)
{
    bytes_append_number(out, share->replica, 8);
    bytes_append_number(out, share->added, 8);
    bytes_append_number(out, share->taken, 8);
    bytes_append_number(out, share->added_gone, 8);
    bytes_append_number(out, share->taken_gone, 8);
}

struct share share_read(const uint8_t *at)
{
    return (struct share){
        .replica = bytes_read_number(at, 8),
        .added = bytes_read_number(at + 8, 8),
        .taken = bytes_read_number(at + 16, 8),
        .added_gone = bytes_read_number(at + 24, 8),
        .taken_gone = bytes_read_number(at + 32, 8),
    };
}

void item_write(struct bytes *out, const struct item *item)
{
    assert(item->share_count <= ITEM_SHARES_MAX);
    bytes_append_number(out, item->kind, 1);
    bytes_append_number(out, item->key.length, 2);
    bytes_append_number(out, item->name.length, 2);
    bytes_append(out, item->key.bytes, item->key.length);
    bytes_append(out, item->name.bytes, item->name.length);
    bytes_append_number(out, item->stamp, 8);
    if (item->stamp) {
        bytes_append_number(out, item->writer, 8);
        bytes_append_number(out, item->deleted, 1);
        bytes_append_number(out, item->value.length, 4);
        bytes_append(out, item->value.bytes, item->value.length);
    }
    bytes_append_number(out, item->share_count, 2);
    bytes_append(out, item->shares, item->share_count * ITEM_SHARE_BYTES);
}

/* A cursor over encoded bytes. Reading past the end sets `failed` and returns 0. */
struct reader {
    const uint8_t *at;
    size_t left;
    bool failed;
};

static const uint8_t *take(struct reader *reader, size_t length)
{
    const uint8_t *at = reader->at;
    if (reader->failed || reader->left < length) {
        reader->failed = true;
        return NULL;
    }
    reader->at += length;
    reader->left -= length;
    return at;
}

static uint64_t take_number(struct reader *reader, unsigned count)
{
    const uint8_t *at = take(reader, count);
    return at ? bytes_read_number(at, count) : 0;
}

static struct resp_argument take_text(struct reader *reader, size_t length, size_t maximum)
{
    reader->failed = reader->failed || length > maximum;
    return (struct resp_argument){.bytes = take(reader, length), .length = length};
}

static void read_register(struct reader *reader, struct item *item)
{
    item->writer = take_number(reader, 8);
    uint64_t deleted = take_number(reader, 1);
    item->deleted = deleted;
    item->value = take_text(reader, take_number(reader, 4), ITEM_VALUE_MAX);
    if (item->stamp > ITEM_STAMP_MAX || item->writer == 0 || deleted > 1 ||
        ((deleted || item->kind == ITEM_MEMBER) && item->value.length) ||
        (deleted && item->kind == ITEM_MEMBER))
        reader->failed = true;
}

static bool shares_are_valid(const struct item *item)
{
    uint64_t last = 0;
    for (size_t i = 0; i < item->share_count; i++) {
        struct share share = share_read(item->shares + i * ITEM_SHARE_BYTES);
        if (share.replica <= last || share.added_gone > share.added ||
            share.taken_gone > share.taken || (share.added == 0 && share.taken == 0) ||
            (item->kind == ITEM_MEMBER && share.taken))
            return false;
        last = share.replica;
    }
    return true;
}

size_t item_read(const uint8_t *bytes, size_t length, struct item *item)
{
    struct reader reader = {.at = bytes, .left = length};
    uint64_t kind = take_number(&reader, 1);
    size_t key = take_number(&reader, 2), name = take_number(&reader, 2);
    *item = (struct item){.kind = (enum item_kind)kind};
    item->key = take_text(&reader, key, ITEM_KEY_MAX);
    item->name = take_text(&reader, name, ITEM_NAME_MAX);
    item->stamp = take_number(&reader, 8);
    if (item->stamp)
        read_register(&reader, item);
    item->share_count = take_number(&reader, 2);
    if (item->share_count <= ITEM_SHARES_MAX)
        item->shares = take(&reader, item->share_count * ITEM_SHARE_BYTES);
    if (reader.failed || kind >= ITEM_KINDS || !item->shares || (kind == ITEM_VALUE && name) ||
        (item->stamp == 0 && item->share_count == 0) || !shares_are_valid(item))
        return 0;
    return length - reader.left;
}

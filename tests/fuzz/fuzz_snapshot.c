/* Parses any bytes as a snapshot. The result must not depend on how they are cut into chunks, and
 * a state that is accepted must survive being saved and read again. */
#include "examples/raftkv/node/snapshot_file.h"
#include "proxy/base/crc32c.h"
#include "tests/fuzz/fuzz.h"

static bool parse(struct snapshot_reader *reader, const struct bytes *file, size_t chunk)
{
    for (size_t at = 0, size = bytes_length(file); at < size; at += chunk)
        if (!snapshot_reader_add(reader, bytes_get(file) + at,
                                 size - at < chunk ? size - at : chunk))
            return false;
    return snapshot_reader_is_complete(reader);
}

static void end_file(struct bytes *file)
{
    snapshot_file_end(file, crc32c(0, bytes_get(file), bytes_length(file)));
}

static void save_again(const struct snapshot_reader *first)
{
    struct snapshot_reader second = {0};
    struct bytes file = {0};
    snapshot_file_begin(&file, &first->snapshot, first->kv, &first->sessions, 0);
    require(kv_save_more(first->kv, SIZE_MAX));
    end_file(&file);
    require(parse(&second, &file, bytes_length(&file)));
    require(kv_digest(second.kv) == kv_digest(first->kv));
    require(second.sessions.count == first->sessions.count);
    snapshot_reader_clear(&second);
    bytes_free(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    struct snapshot_reader whole = {0}, cut = {0};
    struct bytes file = {0};
    bytes_append(&file, bytes, size);
    end_file(&file); /* The fuzzer could not guess the checksum. */
    bool valid = parse(&whole, &file, bytes_length(&file));
    require(parse(&cut, &file, size % 13 + 1) == valid);
    if (valid) {
        require(kv_digest(cut.kv) == kv_digest(whole.kv));
        save_again(&whole);
    }
    snapshot_reader_clear(&whole);
    snapshot_reader_clear(&cut);
    bytes_free(&file);
    return 0;
}

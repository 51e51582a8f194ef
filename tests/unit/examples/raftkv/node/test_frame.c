#include "tests/lib/test.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/node/message.h"
#include "proxy/base/crc32c.h"
#include "proxy/base/text.h"

static struct frame frame;
static struct raft_message decoded;

static int read_copy(const struct bytes *bytes, size_t length, size_t *used)
{
    const char *problem = NULL;
    uint8_t *copy = memory_allocate(length ? length : 1);
    if (length)
        memcpy(copy, bytes_get(bytes), length);
    int code = frame_read(copy, length, &frame, used, &problem);
    if (code > 0 && frame.kind == FRAME_MESSAGE && (problem = message_read_frame(&frame, &decoded)))
        code = -EBADMSG;
    free(copy);
    if (code < 0)
        assert_non_null(problem);
    return code;
}

static int read_whole(const struct bytes *bytes)
{
    size_t used = 0;
    int code = read_copy(bytes, bytes_length(bytes), &used);
    if (code == 1)
        assert_int_equal(used, bytes_length(bytes));
    return code;
}

/* Makes the checksum right again after a change. */
static void repair(struct bytes *bytes)
{
    uint32_t crc = crc32c(0, bytes->data + 8, bytes_length(bytes) - 8);
    memcpy(bytes->data + 4, &crc, 4);
}

static struct raft_message sample(struct raft_entry *entries)
{
    entries[0] = (struct raft_entry){.term = 3, .type = RAFT_ENTRY_NOOP};
    entries[1] = (struct raft_entry){
        .term = 4, .type = RAFT_ENTRY_COMMAND, .payload = raft_payload_create("payload", 7)};
    return (struct raft_message){
        .type = RAFT_MESSAGE_APPEND,
        .success = true,
        .term = 4,
        .index = 10,
        .log_term = 3,
        .commit = 9,
        .conflict = 8,
        .round = 7,
        .request = UINT64_MAX,
        .entries = entries,
        .entry_count = 2,
    };
}

static void messages_survive_a_round_trip(void **state)
{
    (void)state;
    struct bytes bytes = {0};
    struct raft_entry entries[2];
    struct raft_message message = sample(entries);
    message_write_frame(&bytes, &message);
    size_t used;
    for (size_t length = 0; length < bytes_length(&bytes); length++)
        assert_int_equal(read_copy(&bytes, length, &used), 0);
    assert_int_equal(read_whole(&bytes), 1);
    assert_int_equal(frame.kind, FRAME_MESSAGE);
    const struct raft_message *got = &decoded;
    assert_int_equal(got->type, RAFT_MESSAGE_APPEND);
    assert_true(got->success);
    assert_int_equal(got->term, 4);
    assert_int_equal(got->index, 10);
    assert_int_equal(got->log_term, 3);
    assert_int_equal(got->commit, 9);
    assert_int_equal(got->conflict, 8);
    assert_int_equal(got->round, 7);
    assert_int_equal(got->request, UINT64_MAX);
    assert_int_equal(got->entry_count, 2);
    assert_null(got->entries[0].payload);
    assert_int_equal(got->entries[1].term, 4);
    assert_memory_equal(got->entries[1].payload->bytes, "payload", 7);
    raft_message_release(&decoded);
    raft_payload_release(entries[1].payload);
    bytes_free(&bytes);
}

static void hello_and_ack_survive_a_round_trip(void **state)
{
    (void)state;
    struct bytes bytes = {0};
    frame_write_hello(&bytes, "n1", "n1,n2,n3", "127.0.0.4:16379");
    assert_int_equal(read_whole(&bytes), 1);
    assert_string_equal(frame.address, "127.0.0.4:16379");
    bytes_free(&bytes);
    frame_write_hello(&bytes, "n1", "n1,n2,n3", "");
    static const char released[] = "\1\1\2n1\10\0n1,n2,n3";
    assert_int_equal(bytes_length(&bytes), FRAME_HEADER_BYTES + sizeof(released) - 1);
    assert_memory_equal(bytes_get(&bytes) + FRAME_HEADER_BYTES, released, sizeof(released) - 1);
    assert_int_equal(read_whole(&bytes), 1);
    assert_string_equal(frame.address, "");
    assert_int_equal(frame.kind, FRAME_HELLO);
    assert_int_equal(frame.version, FRAME_VERSION);
    assert_string_equal(frame.name, "n1");
    assert_string_equal(frame.cluster, "n1,n2,n3");
    bytes_free(&bytes);
    frame_write_ack(&bytes, 123456789012);
    assert_int_equal(read_whole(&bytes), 1);
    assert_int_equal(frame.kind, FRAME_ACK);
    assert_int_equal(frame.received, 123456789012);
    bytes_free(&bytes);
    uint8_t part[FRAME_PART_MAX + 1] = {0};
    for (size_t length = 0; length <= FRAME_PART_MAX + 1; length += FRAME_PART_MAX / 2 + 1) {
        frame_write_part(&bytes, part, length);
        assert_int_equal(read_whole(&bytes), length ? 1 : -EBADMSG);
        assert_int_equal(frame.length, length);
        bytes_free(&bytes);
    }
    frame_write_part(&bytes, part, FRAME_PART_MAX + 1);
    assert_int_equal(read_whole(&bytes), -EBADMSG);
    bytes_free(&bytes);
}

static void any_flipped_bit_is_noticed(void **state)
{
    (void)state;
    struct bytes bytes = {0};
    struct raft_entry entries[2];
    struct raft_message message = sample(entries);
    message_write_frame(&bytes, &message);
    for (size_t bit = 0; bit < 8 * bytes_length(&bytes); bit++) {
        bytes.data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        size_t used;
        int code = read_copy(&bytes, bytes_length(&bytes), &used);
        /* A damaged length can make the frame look incomplete, which gives 0. */
        assert_true(code < 0 || (code == 0 && bit < 32));
        bytes.data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
    }
    raft_payload_release(entries[1].payload);
    bytes_free(&bytes);
}

/* The frames have correct checksums, so that the later checks are reached. */
static void invalid_messages_with_correct_checksums_are_refused(void **state)
{
    (void)state;
    struct raft_entry entries[2];
    struct raft_message good = sample(entries);
    struct raft_message bad[8];
    for (size_t i = 0; i < 8; i++)
        bad[i] = good;
    bad[0].type = RAFT_MESSAGE_TYPE_COUNT;
    bad[1].type = RAFT_MESSAGE_VOTE;    /* A vote must have no entries. */
    bad[2].type = RAFT_MESSAGE_PROPOSE; /* A proposal must have exactly one. */
    bad[3].term = 3;                    /* An entry's term exceeds the message's. */
    bad[4].log_term = 5;                /* The previous entry's term exceeds the message's. */
    bad[5].index = UINT64_MAX;
    bad[6].commit = UINT64_MAX;
    bad[7].log_term = 4; /* The terms decrease from 4 to 3. */
    for (size_t i = 0; i < 8; i++) {
        struct bytes bytes = {0};
        message_write_frame(&bytes, &bad[i]);
        assert_int_equal(read_whole(&bytes), -EBADMSG);
        bytes_free(&bytes);
    }
    struct bytes bytes = {0};
    message_write_frame(&bytes, &good);
    for (size_t at = 8; at < bytes_length(&bytes); at++) { /* No changed byte may cause a crash. */
        uint8_t before = bytes.data[at];
        for (unsigned value = 0; value < 256; value += 51) {
            bytes.data[at] = (uint8_t)value;
            repair(&bytes);
            if (read_whole(&bytes) == 1)
                raft_message_release(&decoded);
        }
        bytes.data[at] = before;
    }
    bytes.data[8] = 77; /* an unknown kind */
    repair(&bytes);
    assert_int_equal(read_whole(&bytes), -EBADMSG);
    bytes_free(&bytes);
    raft_payload_release(entries[1].payload);
}

static void newer_message_types_are_decoded_and_validated(void **state)
{
    (void)state;
    struct raft_payload *payload = raft_payload_create("bytes", 5);
    static const struct {
        enum raft_message_type type;
        enum raft_entry_type entry_type;
        uint32_t count;
        bool valid;
    } cases[] = {
        {RAFT_MESSAGE_APPEND, RAFT_ENTRY_MEMBERSHIP, 2, true},
        {RAFT_MESSAGE_SNAPSHOT, RAFT_ENTRY_COMMAND, 0, true},
        {RAFT_MESSAGE_SNAPSHOT, RAFT_ENTRY_COMMAND, 1, true},
        {RAFT_MESSAGE_SNAPSHOT, RAFT_ENTRY_COMMAND, 2, false},
        {RAFT_MESSAGE_CHANGE, RAFT_ENTRY_COMMAND, 1, true},
        {RAFT_MESSAGE_CHANGE, RAFT_ENTRY_COMMAND, 0, false},
        {RAFT_MESSAGE_PROPOSE, RAFT_ENTRY_MEMBERSHIP, 1, false},
        {RAFT_MESSAGE_TIMEOUT_NOW, RAFT_ENTRY_COMMAND, 0, true},
        {RAFT_MESSAGE_TIMEOUT_NOW, RAFT_ENTRY_COMMAND, 1, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct bytes bytes = {0};
        struct raft_entry entry = {.type = cases[i].entry_type, .payload = payload};
        struct raft_entry entries[] = {entry, entry};
        const struct raft_message message = {.type = cases[i].type,
                                             .incarnation = UINT64_MAX - i,
                                             .entries = entries,
                                             .entry_count = cases[i].count};
        message_write_frame(&bytes, &message);
        assert_int_equal(read_whole(&bytes), cases[i].valid ? 1 : -EBADMSG);
        assert_int_equal(decoded.incarnation, cases[i].valid ? message.incarnation : 0);
        for (uint32_t k = 0; k < decoded.entry_count; k++) {
            assert_int_equal(decoded.entries[k].type, entry.type);
            assert_memory_equal(decoded.entries[k].payload->bytes, "bytes", 5);
        }
        raft_message_release(&decoded);
        bytes_free(&bytes);
    }
    raft_payload_release(payload);
}

static void impossible_lengths_are_refused_at_once(void **state)
{
    (void)state;
    struct bytes bytes = {0};
    bytes_append_number(&bytes, FRAME_BODY_MAX + 1, 4);
    bytes_append_number(&bytes, 0, 4);
    assert_int_equal(read_whole(&bytes), -EBADMSG);
    bytes_free(&bytes);
    bytes_append_number(&bytes, 0, 8);
    assert_int_equal(read_whole(&bytes), -EBADMSG);
    bytes_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_survive_a_round_trip),
        cmocka_unit_test(hello_and_ack_survive_a_round_trip),
        cmocka_unit_test(any_flipped_bit_is_noticed),
        cmocka_unit_test(invalid_messages_with_correct_checksums_are_refused),
        cmocka_unit_test(newer_message_types_are_decoded_and_validated),
        cmocka_unit_test(impossible_lengths_are_refused_at_once),
    };
    return cmocka_run_group_tests_name("examples/common/frame", tests, NULL, NULL);
}

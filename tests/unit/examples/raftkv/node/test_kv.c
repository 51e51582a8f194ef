#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/node/kv.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

/* Runs one command and compares its whole reply. */
static void expect(struct kv *kv, const char *wanted, enum kv_operation operation, size_t count,
                   const char *const *words)
{
    struct resp_argument arguments[4];
    struct bytes encoded = {0}, reply = {0};
    for (size_t i = 0; i < count; i++)
        arguments[i] = (struct resp_argument){(const uint8_t *)words[i], strlen(words[i])};
    kv_encode(&encoded, operation, arguments, count);
    assert_true(kv_apply(kv, bytes_get(&encoded), bytes_length(&encoded), &reply));
    bytes_append(&reply, "", 1);
    assert_string_equal((const char *)bytes_get(&reply), wanted);
    bytes_free(&encoded);
    bytes_free(&reply);
}

#define RUN(kv, wanted, operation, ...)                                                            \
    do {                                                                                           \
        const char *const words[] = {__VA_ARGS__};                                                 \
        expect(kv, wanted, operation, sizeof(words) / sizeof(words[0]), words);                    \
    } while (0)

static void keys_can_be_set_read_and_deleted(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    RUN(kv, "$-1\r\n", KV_GET, "a");
    RUN(kv, "+OK\r\n", KV_SET, "a", "1");
    RUN(kv, "+OK\r\n", KV_SET, "", "");
    RUN(kv, "$1\r\n1\r\n", KV_GET, "a");
    RUN(kv, "$0\r\n\r\n", KV_GET, "");
    RUN(kv, "+OK\r\n", KV_SET, "a", "22");
    RUN(kv, "$2\r\n22\r\n", KV_GET, "a");
    assert_int_equal(kv_count(kv), 2);
    RUN(kv, ":1\r\n", KV_DEL, "a", "a", "b");
    RUN(kv, "$-1\r\n", KV_GET, "a");
    kv_clear(kv);
    assert_int_equal(kv_count(kv), 0);
    RUN(kv, "$-1\r\n", KV_GET, "");
    kv_destroy(kv);
}

/* Released versions wrote these bytes to their logs. */
static void commands_of_old_logs_mean_the_same(void **state)
{
    (void)state;
    static const struct {
        const char *command;
        size_t length;
        const char *reply;
    } logged[] = {
        {"\2\2\0\1\0\0\0k\1\0\0\0007", 13, "+OK\r\n"},
        {"\4\1\0\1\0\0\0k", 8, ":8\r\n"},
        {"\5\3\0\1\0\0\0k\1\0\0\0008\1\0\0\0x", 18, ":1\r\n"},
        {"\1\1\0\1\0\0\0k", 8, "$1\r\nx\r\n"},
        {"\7\2\0\1\0\0\0k\1\0\0\0y", 13, ":2\r\n"},
        {"\3\2\0\1\0\0\0k\1\0\0\0z", 13, ":1\r\n"},
    };
    struct kv *kv = kv_create();
    for (size_t i = 0; i < sizeof(logged) / sizeof(logged[0]); i++) {
        struct bytes reply = {0};
        assert_true(kv_apply(kv, (const uint8_t *)logged[i].command, logged[i].length, &reply));
        assert_int_equal(bytes_length(&reply), strlen(logged[i].reply));
        assert_memory_equal(bytes_get(&reply), logged[i].reply, bytes_length(&reply));
        bytes_free(&reply);
    }
    assert_int_equal(kv_count(kv), 0);
    kv_destroy(kv);
}

static void incr_matches_redis(void **state)
{
    (void)state;
    static const char *const bad[] = {"",
                                      " 1",
                                      "1 ",
                                      "+1",
                                      "01",
                                      "1.0",
                                      "x",
                                      "-0",
                                      "9223372036854775808",
                                      "99999999999999999999999999"};
    struct kv *kv = kv_create();
    RUN(kv, ":1\r\n", KV_INCR, "n");
    RUN(kv, ":2\r\n", KV_INCR, "n");
    RUN(kv, "+OK\r\n", KV_SET, "n", "-1");
    RUN(kv, ":0\r\n", KV_INCR, "n");
    RUN(kv, "+OK\r\n", KV_SET, "n", "-9223372036854775808");
    RUN(kv, ":-9223372036854775807\r\n", KV_INCR, "n");
    RUN(kv, "+OK\r\n", KV_SET, "n", "9223372036854775807");
    RUN(kv, "-ERR increment or decrement would overflow\r\n", KV_INCR, "n");
    RUN(kv, "$19\r\n9223372036854775807\r\n", KV_GET, "n");
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        RUN(kv, "+OK\r\n", KV_SET, "n", bad[i]);
        RUN(kv, "-ERR value is not an integer or out of range\r\n", KV_INCR, "n");
    }
    kv_destroy(kv);
}

static void cas_compares_bytes(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    RUN(kv, ":0\r\n", KV_CAS, "k", "", "new"); /* a missing key never matches */
    assert_int_equal(kv_count(kv), 0);
    RUN(kv, "+OK\r\n", KV_SET, "k", "1");
    RUN(kv, ":0\r\n", KV_CAS, "k", "01", "2");
    RUN(kv, ":0\r\n", KV_CAS, "k", "", "2");
    RUN(kv, ":0\r\n", KV_CAS, "k", "11", "2");
    RUN(kv, ":1\r\n", KV_CAS, "k", "1", "2");
    RUN(kv, ":0\r\n", KV_CAS, "k", "1", "3");
    RUN(kv, "$1\r\n2\r\n", KV_GET, "k");
    kv_destroy(kv);
}

/* Compares the table with a plain array while it grows. */
static void many_keys_behave_like_an_array(void **state)
{
    (void)state;
    enum { KEYS = 3000 };
    static int model[KEYS];
    struct kv *kv = kv_create();
    struct random_stream random = {.key = 1};
    memset(model, -1, sizeof(model));
    for (int round = 0; round < 30000; round++) {
        char key[16], value[16], wanted[40];
        int k = (int)random_below(random_next(&random), KEYS);
        snprintf(key, sizeof(key), "key%d", k);
        switch (random_below(random_next(&random), 3)) {
        case 0:
            model[k] = round;
            snprintf(value, sizeof(value), "%d", round);
            RUN(kv, "+OK\r\n", KV_SET, key, value);
            break;
        case 1:
            RUN(kv, model[k] >= 0 ? ":1\r\n" : ":0\r\n", KV_DEL, key);
            model[k] = -1;
            break;
        default:
            snprintf(value, sizeof(value), "%d", model[k]);
            snprintf(wanted, sizeof(wanted), "$%zu\r\n%s\r\n", strlen(value), value);
            RUN(kv, model[k] >= 0 ? wanted : "$-1\r\n", KV_GET, key);
        }
    }
    size_t count = 0;
    for (int k = 0; k < KEYS; k++)
        count += model[k] >= 0;
    assert_int_equal(kv_count(kv), count);
    kv_destroy(kv);
}

/* ------------------------------------------------------------------------- transactions --- */

struct exec {
    struct bytes watches, commands;
};

static void watch(struct exec *exec, const char *key, uint64_t version)
{
    struct resp_argument argument = {(const uint8_t *)key, strlen(key)};
    kv_encode_watch(&exec->watches, &argument, version);
}

/* Queues a command whose arguments are separated by spaces. */
static void add(struct exec *exec, enum kv_operation operation, const char *words)
{
    struct resp_argument arguments[4];
    size_t count = 0;
    while (*words) {
        size_t length = strcspn(words, " ");
        arguments[count++] = (struct resp_argument){(const uint8_t *)words, length};
        words += length + (words[length] == ' ');
    }
    kv_encode(&exec->commands, operation, arguments, count);
}

static void encode(const struct exec *exec, struct bytes *out)
{
    const struct resp_argument arguments[] = {
        {bytes_get(&exec->watches), bytes_length(&exec->watches)},
        {bytes_get(&exec->commands), bytes_length(&exec->commands)}};
    kv_encode(out, KV_EXEC, arguments, 2);
}

/* Runs the EXEC, checks its reply, and clears it. */
static void expect_exec(struct kv *kv, struct exec *exec, const char *wanted)
{
    struct bytes encoded = {0}, reply = {0};
    encode(exec, &encoded);
    assert_true(kv_apply(kv, bytes_get(&encoded), bytes_length(&encoded), &reply));
    bytes_append(&reply, "", 1);
    assert_string_equal((const char *)bytes_get(&reply), wanted);
    bytes_free(&encoded);
    bytes_free(&reply);
    bytes_free(&exec->watches);
    bytes_free(&exec->commands);
}

static uint64_t version_of(struct kv *kv, const char *key)
{
    struct resp_argument argument = {(const uint8_t *)key, strlen(key)};
    return kv_get_version(kv, &argument);
}

static void append_adds_to_the_end(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    char *half = memory_allocate_zeroed(KV_VALUE_MAX / 2 + 1, 1);
    memset(half, 'x', KV_VALUE_MAX / 2);
    kv_set_index(kv, 5);
    RUN(kv, ":1\r\n", KV_APPEND, "k", "1"); /* a missing key counts as "" */
    kv_set_index(kv, 6);
    RUN(kv, ":1\r\n", KV_APPEND, "k", ""); /* Appending "" changes nothing. */
    assert_int_equal(version_of(kv, "k"), 5);
    RUN(kv, ":3\r\n", KV_APPEND, "k", "23");
    assert_int_equal(version_of(kv, "k"), 6);
    RUN(kv, "$3\r\n123\r\n", KV_GET, "k");
    RUN(kv, ":124\r\n", KV_INCR, "k");
    RUN(kv, ":0\r\n", KV_APPEND, "empty", "");
    RUN(kv, "$0\r\n\r\n", KV_GET, "empty");
    RUN(kv, "+OK\r\n", KV_SET, "k", half);
    RUN(kv, ":1048576\r\n", KV_APPEND, "k", half);
    RUN(kv, "-ERR string exceeds maximum allowed size (1048576 bytes)\r\n", KV_APPEND, "k", "x");
    free(half);
    kv_destroy(kv);
}

static void a_version_is_the_index_of_the_last_write(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    assert_int_equal(version_of(kv, "k"), 0);
    kv_set_index(kv, 5);
    RUN(kv, "+OK\r\n", KV_SET, "k", "1");
    kv_set_index(kv, 6); /* Commands that change nothing keep the version. */
    RUN(kv, "$1\r\n1\r\n", KV_GET, "k");
    RUN(kv, ":0\r\n", KV_CAS, "k", "2", "3");
    assert_int_equal(version_of(kv, "k"), 5);
    RUN(kv, ":1\r\n", KV_CAS, "k", "1", "3");
    assert_int_equal(version_of(kv, "k"), 6);
    kv_set_index(kv, 7);
    RUN(kv, ":4\r\n", KV_INCR, "k");
    assert_int_equal(version_of(kv, "k"), 7);
    kv_set_index(kv, 8);
    RUN(kv, ":1\r\n", KV_DEL, "k");
    assert_int_equal(version_of(kv, "k"), 8);
    kv_set_index(kv, 9);
    RUN(kv, ":0\r\n", KV_DEL, "k");
    assert_int_equal(version_of(kv, "k"), 8);
    kv_clear(kv);
    assert_int_equal(version_of(kv, "k"), 0);
    kv_destroy(kv);
}

/* All releases must agree on which keys share a deletion slot. */
static void few_missing_keys_share_a_version(void **state)
{
    (void)state;
    enum { KEYS = 20000 };
    struct kv *kv = kv_create();
    unsigned shared = 0, first = 0;
    kv_set_index(kv, 5);
    RUN(kv, "+OK\r\n", KV_SET, "k", "1");
    RUN(kv, ":1\r\n", KV_DEL, "k");
    for (unsigned i = KEYS; i > 0; i--) {
        char key[16];
        snprintf(key, sizeof(key), "key%u", i);
        uint64_t version = version_of(kv, key);
        assert_true(version == 0 || version == 5);
        shared += version == 5;
        first = version == 5 ? i : first;
    }
    assert_int_equal(first, 6977);
    assert_int_equal(shared, 3);
    kv_destroy(kv);
}

static void an_exec_answers_each_command(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    struct exec exec = {0};
    expect_exec(kv, &exec, "*0\r\n");
    add(&exec, KV_GET, "a");
    add(&exec, KV_SET, "a x");
    add(&exec, KV_INCR, "a"); /* Only this command fails, as in Redis. */
    add(&exec, KV_CAS, "a x 7");
    add(&exec, KV_INCR, "a");
    add(&exec, KV_GET, "a");
    add(&exec, KV_DEL, "a b");
    add(&exec, KV_SET, "c 1");
    expect_exec(kv, &exec,
                "*8\r\n$-1\r\n+OK\r\n-ERR value is not an integer or out of range\r\n:1\r\n:8\r\n"
                "$1\r\n8\r\n:1\r\n+OK\r\n");
    assert_int_equal(kv_count(kv), 1);
    kv_destroy(kv);
}

static void an_exec_does_nothing_when_a_watched_key_changed(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    struct exec exec = {0};
    kv_set_index(kv, 5);
    RUN(kv, "+OK\r\n", KV_SET, "a", "1");
    RUN(kv, "+OK\r\n", KV_SET, "b", "1");
    for (unsigned changed = 0; changed < 3; changed++) {
        watch(&exec, "a", changed == 0 ? 4 : 5);
        watch(&exec, "b", changed == 1 ? 0 : 5);
        watch(&exec, "gone", changed == 2 ? 5 : 0);
        add(&exec, KV_SET, "a 2");
        add(&exec, KV_DEL, "b");
        expect_exec(kv, &exec, "*-1\r\n");
    }
    RUN(kv, "$1\r\n1\r\n", KV_GET, "a");
    RUN(kv, "$1\r\n1\r\n", KV_GET, "b");
    watch(&exec, "a", 5);
    watch(&exec, "gone", 0);
    add(&exec, KV_SET, "a 2");
    add(&exec, KV_DEL, "b");
    kv_set_index(kv, 6);
    expect_exec(kv, &exec, "*2\r\n+OK\r\n:1\r\n");
    assert_int_equal(version_of(kv, "a"), 6);
    assert_int_equal(version_of(kv, "b"), 6);
    kv_destroy(kv);
}

/* A value that does not fit is replaced by an error, and the later commands still run. */
static void the_reply_size_of_an_exec_is_limited(void **state)
{
    (void)state;
    enum { VALUE = KV_EXEC_REPLY_MAX / 4 };
    struct kv *kv = kv_create();
    struct exec exec = {0};
    struct bytes encoded = {0}, reply = {0};
    uint8_t *value = memory_allocate_zeroed(1, VALUE);
    struct resp_argument arguments[] = {{(const uint8_t *)"k", 1}, {value, VALUE}};
    kv_encode(&exec.commands, KV_SET, arguments, 2);
    for (unsigned i = 0; i < RESP_ARGUMENTS_MAX - 2; i++)
        add(&exec, KV_GET, "k");
    add(&exec, KV_SET, "done 1");
    encode(&exec, &encoded);
    assert_true(kv_apply(kv, bytes_get(&encoded), bytes_length(&encoded), &reply));
    static const char end[] = "-ERR the reply to EXEC can have at most 4259840 bytes\r\n+OK\r\n";
    size_t length = bytes_length(&reply), tail = sizeof(end) - 1;
    assert_in_range(length, 3 * VALUE, KV_EXEC_REPLY_MAX + RESP_ARGUMENTS_MAX * tail);
    assert_memory_equal(bytes_get(&reply) + length - tail, end, tail);
    RUN(kv, "$1\r\n1\r\n", KV_GET, "done");
    free(value);
    bytes_free(&exec.commands);
    bytes_free(&encoded);
    bytes_free(&reply);
    kv_destroy(kv);
}

static void expect_invalid(struct kv *kv, const struct bytes *command, size_t length)
{
    struct bytes reply = {0};
    /* This lets a sanitizer detect an overread. */
    uint8_t *copy = memory_allocate(length ? length : 1);
    if (length)
        memcpy(copy, bytes_get(command), length);
    assert_false(kv_apply(kv, copy, length, &reply));
    assert_memory_equal(bytes_get(&reply), "-ERR the log holds", 18);
    assert_int_equal(kv_count(kv), 0);
    bytes_free(&reply);
    free(copy);
}

/* If any part of an EXEC is invalid, none of its commands run. */
static void a_damaged_exec_changes_nothing(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    struct exec exec = {0}, inner = {0};
    struct bytes encoded = {0};
    watch(&exec, "w", 0);
    add(&exec, KV_SET, "a 1");
    add(&exec, KV_SET, "b 2");
    encode(&exec, &encoded);
    for (size_t length = 0; length < bytes_length(&encoded); length++)
        expect_invalid(kv, &encoded, length);
    bytes_free(&encoded);
    for (unsigned wrong = 0; wrong < 4; wrong++) {
        size_t watches = bytes_length(&exec.watches), commands = bytes_length(&exec.commands);
        if (wrong == 0)
            bytes_append(&exec.watches, "\0\0\0\0\0\0\0\0\1\0", 10); /* The key is truncated. */
        else if (wrong == 1)
            bytes_append(&exec.commands, "x", 1);
        else if (wrong == 2)
            encode(&inner, &exec.commands);
        else
            for (unsigned i = 0; i < RESP_ARGUMENTS_MAX; i++)
                add(&exec, KV_INCR, "n");
        encode(&exec, &encoded);
        expect_invalid(kv, &encoded, bytes_length(&encoded));
        bytes_free(&encoded);
        exec.watches.end -= bytes_length(&exec.watches) - watches;
        exec.commands.end -= bytes_length(&exec.commands) - commands;
    }
    expect_exec(kv, &exec, "*2\r\n+OK\r\n+OK\r\n");
    kv_destroy(kv);
}

static void invalid_commands_change_nothing(void **state)
{
    (void)state;
    struct kv *kv = kv_create();
    struct bytes encoded = {0}, reply = {0};
    struct resp_argument arguments[2] = {{(const uint8_t *)"k", 1}, {(const uint8_t *)"v", 1}};
    kv_encode(&encoded, KV_SET, arguments, 2);
    for (size_t length = 0; length < bytes_length(&encoded); length++) {
        uint8_t *copy = memory_allocate(length ? length : 1);
        if (length)
            memcpy(copy, bytes_get(&encoded), length);
        assert_false(kv_apply(kv, copy, length, &reply));
        free(copy);
    }
    bytes_append(&encoded, "x", 1); /* trailing bytes */
    assert_false(kv_apply(kv, bytes_get(&encoded), bytes_length(&encoded), &reply));
    bytes_free(&encoded);
    kv_encode(&encoded, KV_GET, arguments, 2); /* a wrong number of arguments */
    assert_false(kv_apply(kv, bytes_get(&encoded), bytes_length(&encoded), &reply));
    encoded.data[0] = KV_OPERATION_END;
    assert_false(kv_apply(kv, bytes_get(&encoded), bytes_length(&encoded), &reply));
    assert_int_equal(bytes_get(&reply)[0], '-');
    assert_int_equal(kv_count(kv), 0);
    bytes_free(&encoded);
    bytes_free(&reply);
    kv_destroy(kv);
}

static void restore_item(void *copy, const struct kv_item *item)
{
    assert_true(kv_restore(copy, item)); /* No key is saved twice. */
}

/* Applies the same random command to `kv` and, unless it is NULL, to `twin`. */
static void write_at_random(struct kv *kv, struct kv *twin, uint64_t index, uint64_t seed)
{
    static const enum kv_operation operations[] = {KV_SET, KV_SET, KV_APPEND,
                                                   KV_DEL, KV_CAS, KV_INCR};
    static const size_t counts[] = {2, 2, 2, 1, 3, 1};
    size_t choice = random_draw(seed, index, 0) % 6;
    char key[8];
    int length = snprintf(key, sizeof(key), "%d", (int)(random_draw(seed, index, 1) % index));
    const struct resp_argument arguments[] = {
        {(const uint8_t *)key, (size_t)length},
        {(const uint8_t *)"1", random_draw(seed, index, 2) % 2},
        {(const uint8_t *)"2", 1}};
    struct bytes command = {0}, reply = {0};
    kv_encode(&command, operations[choice], arguments, counts[choice]);
    for (struct kv *each = kv; each; each = each == kv ? twin : NULL) {
        kv_set_index(each, index);
        assert_true(kv_apply(each, bytes_get(&command), bytes_length(&command), &reply));
    }
    bytes_free(&command);
    bytes_free(&reply);
}

/* The table grows several times during each walk, which can also begin during a rehash. */
static void a_snapshot_ignores_concurrent_writes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed < 600; seed += 7) {
        struct kv *kv = kv_create(), *twin = kv_create(), *copy = kv_create();
        uint64_t index = 0;
        while (index < seed)
            write_at_random(kv, twin, ++index, seed);
        assert_int_equal(kv_digest(twin) == kv_digest(copy), kv_count(twin) == 0);
        memcpy(kv_deletions(copy), kv_deletions(kv), KV_DELETION_SLOTS * sizeof(uint64_t));
        kv_begin_saving(kv, index, restore_item, copy);
        while (!kv_save_more(kv, 1))
            for (unsigned i = 0; i < 20; i++)
                write_at_random(kv, NULL, ++index, seed);
        write_at_random(kv, NULL, ++index, seed);
        kv_end_saving(kv);
        assert_int_equal(kv_count(copy), kv_count(twin));
        assert_int_equal(kv_digest(copy), kv_digest(twin));
        assert_int_not_equal(kv_digest(copy), kv_digest(kv));
        assert_false(kv_destroy_some(kv, 8));
        while (!kv_destroy_some(kv, 8))
            continue;
        kv_destroy(twin);
        kv_destroy(copy);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_can_be_set_read_and_deleted),
        cmocka_unit_test(commands_of_old_logs_mean_the_same),
        cmocka_unit_test(incr_matches_redis),
        cmocka_unit_test(cas_compares_bytes),
        cmocka_unit_test(append_adds_to_the_end),
        cmocka_unit_test(many_keys_behave_like_an_array),
        cmocka_unit_test(a_version_is_the_index_of_the_last_write),
        cmocka_unit_test(few_missing_keys_share_a_version),
        cmocka_unit_test(an_exec_answers_each_command),
        cmocka_unit_test(an_exec_does_nothing_when_a_watched_key_changed),
        cmocka_unit_test(the_reply_size_of_an_exec_is_limited),
        cmocka_unit_test(a_damaged_exec_changes_nothing),
        cmocka_unit_test(invalid_commands_change_nothing),
        cmocka_unit_test(a_snapshot_ignores_concurrent_writes),
    };
    return cmocka_run_group_tests_name("examples/raftkv/node/kv", tests, NULL, NULL);
}

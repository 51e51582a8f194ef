#include "tests/lib/test.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "examples/common/resp.h"
#include "proxy/base/text.h"

static struct resp_command command;

/* Parses a copy with no spare room, so that a sanitizer detects an overread. */
static int parse(const char *text, size_t length, size_t *used, const char **problem)
{
    uint8_t *copy = memory_allocate(length ? length : 1);
    memcpy(copy, text, length);
    int code = resp_parse(copy, length, &command, used, problem);
    for (size_t i = 0; code == 1 && length && copy[0] == '*' && i < command.count; i++)
        command.arguments[i].bytes = /* Point into `text`, because the copy is freed. */
            (const uint8_t *)text + (command.arguments[i].bytes - copy);
    free(copy);
    return code;
}

static void expect(const char *text, size_t count, const char *const *words)
{
    size_t used = 0;
    const char *problem = NULL;
    for (size_t length = 0; length < strlen(text); length++)
        assert_int_equal(parse(text, length, &used, &problem), 0); /* Every prefix is incomplete. */
    assert_int_equal(parse(text, strlen(text), &used, &problem), 1);
    assert_int_equal(used, strlen(text));
    assert_int_equal(command.count, count);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(command.arguments[i].length, strlen(words[i]));
        assert_memory_equal(command.arguments[i].bytes, words[i], strlen(words[i]));
    }
}

static void commands_are_parsed(void **state)
{
    (void)state;
    const char *get[] = {"GET", "key"};
    const char *set[] = {"SET", "a b", "line\r\nline"};
    const char *empty[] = {"ECHO", ""};
    expect("*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n", 2, get);
    expect("*3\r\n$3\r\nSET\r\n$3\r\na b\r\n$10\r\nline\r\nline\r\n", 3, set);
    expect("*2\r\n$4\r\nECHO\r\n$0\r\n\r\n", 2, empty);
    expect("*0\r\n", 0, NULL);
    expect("*-1\r\n", 0, NULL);
}

static void inline_commands_are_parsed(void **state)
{
    (void)state;
    const char *get[] = {"GET", "key"};
    expect("GET key\r\n", 2, get);
    expect("  GET \t key \n", 2, get);
    expect("\r\n", 0, NULL);
    expect("   \n", 0, NULL);
}

/* The expected results come from redis-server. */
static void inline_words_are_quoted_as_in_redis(void **state)
{
    (void)state;
    const char *words[] = {"SET", "q", "hello world"};
    expect("SET q \"hello world\"\r\n", 3, words);
    expect("SET 'q' 'hello world' \r\n", 3, words);
    static const char *const cases[][2] = {
        {"\"5\"", "5"},
        {"''", ""},
        {"a\"b c\"", "ab c"},
        {"\"a\\x41\\n\\r\\t\\b\\a\\q\\\"\\x4g\"", "aA\n\r\t\b\aq\"x4g"},
        {"'it\\'s \\n'", "it's \\n"},
        {"a\\n", "a\\n"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char line[64];
        snprintf(line, sizeof(line), "%s\n", cases[i][0]);
        expect(line, 1, &cases[i][1]);
    }
    static const char *const open[] = {"\"a\n", "'a\n", "\"a\"b\n", "'a''b'\n", "\"a\\\"\n"};
    for (size_t i = 0; i < sizeof(open) / sizeof(open[0]); i++) {
        size_t used = 0;
        const char *problem = "";
        assert_int_equal(parse(open[i], strlen(open[i]), &used, &problem), -EINVAL);
        assert_string_equal(problem, "unbalanced quotes in request");
    }
}

static void pipelined_commands_are_parsed_one_at_a_time(void **state)
{
    (void)state;
    const char *text = "*1\r\n$4\r\nPING\r\nGET x\r\n*1\r\n$4\r\nQUIT\r\n";
    size_t at = 0, used = 0, commands = 0;
    const char *problem = NULL;
    while (parse(text + at, strlen(text) - at, &used, &problem) == 1) {
        at += used;
        commands++;
    }
    assert_int_equal(commands, 3);
    assert_int_equal(at, strlen(text));
}

static void malformed_commands_are_refused_with_a_reason(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "*x\r\n",
        "*\r\n",
        "*1025\r\n",
        "*99999999999999999999999\r\n",
        "*1\r\n:5\r\n",
        "*1\r\n$-1\r\n",
        "*1\r\n$1048577\r\n",
        "*1\r\n$3x\r\nGET\r\n",
        "*1\r\n$3\r\nGETxx",
        "*1\r\n$184467440737095516160\r\n",
        "*11111111111111111111111111111111111111111",
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        size_t used = 0;
        const char *problem = NULL;
        assert_int_equal(parse(cases[i], strlen(cases[i]), &used, &problem), -EINVAL);
        assert_non_null(problem);
    }
}

static void command_sizes_are_limited(void **state)
{
    (void)state;
    size_t used = 0;
    const char *problem = NULL;
    char *line = memory_allocate(RESP_INLINE_MAX + 2);
    memset(line, 'x', RESP_INLINE_MAX + 2);
    assert_int_equal(parse(line, RESP_INLINE_MAX, &used, &problem), 0);
    assert_int_equal(parse(line, RESP_INLINE_MAX + 1, &used, &problem), -EINVAL);
    free(line);
    struct text big = {0};
    text_append(&big, "*5\r\n");
    for (int i = 0; i < 5; i++) {
        text_append(&big, "$%d\r\n", RESP_BULK_MAX);
        for (int k = 0; k < RESP_BULK_MAX / 1024; k++)
            text_append(&big, "%1024s", "");
        text_append(&big, "\r\n");
        int code = parse(text_get(&big), big.length, &used, &problem);
        assert_int_equal(code, i < 3 ? 0 : -EINVAL); /* four megabytes are too much */
    }
    text_free(&big);
    struct text words = {0};
    for (int i = 0; i < RESP_ARGUMENTS_MAX; i++)
        text_append(&words, "a ");
    text_append(&words, "\n");
    assert_int_equal(parse(text_get(&words), words.length, &used, &problem), 1);
    assert_int_equal(command.count, RESP_ARGUMENTS_MAX);
    text_clear(&words);
    for (int i = 0; i <= RESP_ARGUMENTS_MAX; i++)
        text_append(&words, "a ");
    text_append(&words, "\n");
    assert_int_equal(parse(text_get(&words), words.length, &used, &problem), -EINVAL);
    text_free(&words);
}

static void replies_are_written(void **state)
{
    (void)state;
    struct bytes out = {0};
    resp_write_simple(&out, "OK");
    resp_write_integer(&out, -7);
    resp_write_bulk(&out, "a\0b", 3);
    resp_write_null(&out, 2);
    resp_write_array(&out, 2);
    resp_write_error(&out, "ERR bad\r\nname %d", 5);
    static const char wanted[] = "+OK\r\n:-7\r\n$3\r\na\0b\r\n$-1\r\n*2\r\n-ERR bad  name 5\r\n";
    assert_int_equal(bytes_length(&out), sizeof(wanted) - 1);
    assert_memory_equal(bytes_get(&out), wanted, sizeof(wanted) - 1);
    bytes_free(&out);
}

static void maps_texts_and_nulls_differ_in_resp3(void **state)
{
    (void)state;
    static const char *const wanted[] = {"*4\r\n$2\r\nhi\r\n$-1\r\n$1\r\nx\r\n$-1\r\n",
                                         "%2\r\n=6\r\ntxt:hi\r\n_\r\n$1\r\nx\r\n_\r\n"};
    for (unsigned protocol = 2; protocol <= 3; protocol++) {
        struct bytes out = {0};
        resp_write_map(&out, 2, protocol);
        resp_write_text(&out, "hi", 2, protocol);
        size_t before = bytes_length(&out);
        resp_write_null(&out, 2);
        resp_translate_nulls(&out, before, protocol);
        before = bytes_length(&out);
        resp_write_bulk(&out, "x", 1);
        resp_translate_nulls(&out, before, protocol);
        resp_write_null(&out, protocol);
        assert_int_equal(bytes_length(&out), strlen(wanted[protocol - 2]));
        assert_memory_equal(bytes_get(&out), wanted[protocol - 2], bytes_length(&out));
        bytes_free(&out);
    }
}

static void nulls_inside_an_array_are_translated(void **state)
{
    (void)state;
    static const char before[] = "$-1\r\n",
                      answer[] = "*6\r\n$-1\r\n$5\r\n$-1\r\n\r\n$0\r\n\r\n:-1\r\n"
                                 "-ERR $-1\r\n*-1\r\n",
                      wanted[] = "$-1\r\n*6\r\n_\r\n$5\r\n$-1\r\n\r\n$0\r\n\r\n:-1\r\n"
                                 "-ERR $-1\r\n_\r\n";
    struct bytes out = {0};
    bytes_append(&out, "gone", 4);
    bytes_append(&out, before, sizeof(before) - 1);
    bytes_append(&out, answer, sizeof(answer) - 1);
    bytes_consume(&out, 4);
    resp_translate_nulls(&out, sizeof(before) - 1, 2);
    assert_int_equal(bytes_length(&out), sizeof(before) + sizeof(answer) - 2);
    resp_translate_nulls(&out, sizeof(before) - 1, 3);
    assert_int_equal(bytes_length(&out), sizeof(wanted) - 1);
    assert_memory_equal(bytes_get(&out), wanted, sizeof(wanted) - 1);
    bytes_free(&out);
}

static void the_byte_queue_keeps_its_order(void **state)
{
    (void)state;
    struct bytes queue = {0};
    uint64_t in = 0, out = 0;
    for (int round = 0; round < 2000; round++) {
        for (int i = 0; i < round % 13; i++)
            bytes_append_number(&queue, in++, 8);
        for (int i = 0; i < round % 11 && bytes_length(&queue); i++) {
            assert_int_equal(bytes_read_number(bytes_get(&queue), 8), out++);
            bytes_consume(&queue, 8);
        }
        assert_int_equal(bytes_length(&queue), (in - out) * 8);
    }
    bytes_free(&queue);
    assert_null(bytes_get(&queue));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_are_parsed),
        cmocka_unit_test(inline_commands_are_parsed),
        cmocka_unit_test(inline_words_are_quoted_as_in_redis),
        cmocka_unit_test(pipelined_commands_are_parsed_one_at_a_time),
        cmocka_unit_test(malformed_commands_are_refused_with_a_reason),
        cmocka_unit_test(command_sizes_are_limited),
        cmocka_unit_test(replies_are_written),
        cmocka_unit_test(maps_texts_and_nulls_differ_in_resp3),
        cmocka_unit_test(nulls_inside_an_array_are_translated),
        cmocka_unit_test(the_byte_queue_keeps_its_order),
    };
    return cmocka_run_group_tests_name("examples/common/resp", tests, NULL, NULL);
}

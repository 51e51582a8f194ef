/* Tests the reading of text files in the encodings that editors produce. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/text_file.h"

enum { LIMIT = 100000 };

static struct error error;

/* Writes the bytes to a file and reads it back. The caller frees the text. */
static int read_bytes(const char *bytes, size_t length, struct text *content)
{
    char path[] = "/tmp/sever-text-XXXXXX";
    int fd = mkstemp(path);
    assert_compare(fd, >=, 0);
    assert_int_equal(write(fd, bytes, length), length);
    close(fd);
    error = (struct error){0};
    int code = text_file_read(path, LIMIT, content, &error);
    unlink(path);
    if (code) {
        assert_string_equal(error.place, path);
        assert_null(content->data);
    }
    return code;
}

#define BYTES(text) text, sizeof(text) - 1

static void a_leading_byte_order_mark_is_removed(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        size_t length;
        const char *text;
    } cases[] = {
        {BYTES("\xef\xbb\xbf{}\r\n"), "{}\r\n"},
        {BYTES("\xef\xbb\xbf"), ""},
        {BYTES("a\xef\xbb\xbf"), "a\xef\xbb\xbf"},
        {BYTES("\xef\xbb"), "\xef\xbb"},
        {BYTES("x"), "x"},
        {BYTES(""), ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text content = {0};
        assert_int_equal(read_bytes(cases[i].bytes, cases[i].length, &content), 0);
        assert_int_equal(content.length, strlen(cases[i].text));
        assert_string_equal(text_get(&content), cases[i].text);
        text_free(&content);
    }
}

static void utf16_files_are_detected_and_refused(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        size_t length;
    } cases[] = {
        {BYTES("\xff\xfe{\0}\0")},
        {BYTES("\xfe\xff\0{\0}")},
        {BYTES("{\0}\0")},
        {BYTES("\0{\0}")},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text content = {0};
        assert_int_equal(read_bytes(cases[i].bytes, cases[i].length, &content), -EINVAL);
        assert_string_equal(error.message, "the file is UTF-16 text: save it as UTF-8");
    }
}

static void read_errors_include_the_path(void **state)
{
    (void)state;
    struct text content = {0};
    char *large = calloc(1, LIMIT + 1);
    memset(large, 'x', LIMIT + 1);
    assert_int_equal(read_bytes(large, LIMIT, &content), 0);
    assert_int_equal(content.length, LIMIT);
    text_free(&content);
    assert_int_equal(read_bytes(large, LIMIT + 1, &content), -E2BIG);
    assert_string_equal(error.message, "the file is larger than the limit of 100000 bytes");
    free(large);
    assert_int_equal(text_file_read("/no/such/file", LIMIT, &content, &error), -ENOENT);
    assert_int_equal(text_file_read("/tmp", LIMIT, &content, &error), -EISDIR);
    assert_string_equal(error.place, "/tmp");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leading_byte_order_mark_is_removed),
        cmocka_unit_test(utf16_files_are_detected_and_refused),
        cmocka_unit_test(read_errors_include_the_path),
    };
    return cmocka_run_group_tests_name("proxy/base/text_file", tests, NULL, NULL);
}

/* Tests the matching and masking of output, wherever a pipe may split it. */
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/process/log_file.h"
#include "chaos/process/log_writer.h"
#include "proxy/base/secret.h"
#include "tests/lib/test.h"

/* Returns the matches, or the log itself if there is no pattern. */
static struct text write_in_pieces(const char *pattern, const char *output, size_t piece)
{
    struct log_writer writer = {.log_fd = memfd_create("log", 0),
                                .matches_fd = memfd_create("matches", 0)};
    struct text written = {0};
    log_writer_set_patterns(&writer, (char *[]){(char *)(uintptr_t)pattern}, pattern != NULL);
    for (size_t at = 0, length = strlen(output); at < length; at += piece)
        log_writer_write(&writer, output + at, length - at < piece ? length - at : piece);
    log_writer_finish(&writer);
    log_file_read_new(pattern ? writer.matches_fd : writer.log_fd, &(uint64_t){0}, &written);
    close(writer.log_fd);
    close(writer.matches_fd);
    return written;
}

static void expect_written(const char *pattern, const char *output, const char *expected)
{
    for (size_t piece = 1; piece <= strlen(output); piece++) {
        struct text written = write_in_pieces(pattern, output, piece);
        assert_string_equal(text_get(&written), expected);
        text_free(&written);
    }
}

static void escape_sequences_are_ignored(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "\033[1;31mERROR\033[0m lost\r\n", "\033[38:5:196m\033[KERROR\033(B\033[m lost\n",
        "\033]8;;file:x\033\\ERROR\033]8;;\a lost\n", "\033ERROR lost\033\n"};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        expect_written("^ERROR lost$", lines[i], lines[i]);
        expect_written("[0-9]m", lines[i], "");
    }
    expect_written("ERROR.\\[0m", lines[0], lines[0]);
    expect_written("panic", "\033]panic\n", "\033]panic\n");
}

static void a_match_is_copied_with_the_following_lines(void **state)
{
    (void)state;
    expect_written("^panic$", "a panic\n\npanic\n\n  at main", "panic\n\n  at main\n");
    expect_written("^panic$", "fine\npanic", "panic\n");
}

static void splitting_a_long_line_neither_hides_nor_creates_a_match(void **state)
{
    (void)state;
    struct text line = {0};
    text_append(&line, "<%*s%*s", 17 * LOG_WRITER_BYTES + 1, "panic", 2 << 20, ">");
    struct text found = write_in_pieces("panic", line.data, LOG_WRITER_BYTES);
    assert_non_null(strstr(text_get(&found), "panic"));
    assert_int_equal(write_in_pieces("^ |pan$", line.data, LOG_WRITER_BYTES).length, 0);
    text_free(&found);
    text_free(&line);
}

static void secrets_are_masked_in_each_spelling(void **state)
{
    (void)state;
    secret_add("aab/c+d", "");
    secret_add("5%25\"x", "");
    expect_written(NULL, "aaab/c+d aab%2fc%2Bd aab\\/c+d aab/c",
                   "a******* *********** ******** aab/c");
    expect_written("is", "it is 5%25%22x or 5%25\\\"x", "it is ******** or *******\n");
}

/* Returns whether the stored line matches, after it has checked that the secret is gone. */
static bool matches_when_stored(const char *source, const char *line, size_t piece)
{
    struct log_writer writer = {.log_fd = memfd_create("log", 0),
                                .matches_fd = memfd_create("matches", 0)};
    struct log_pattern pattern;
    struct text stored = {0};
    log_writer_set_patterns(&writer, (char *[]){(char *)(uintptr_t)source, (char[]){"^W.R"}}, 2);
    for (size_t at = 0, length = strlen(line); at < length; at += piece)
        log_writer_write(&writer, line + at, length - at < piece ? length - at : piece);
    log_writer_finish(&writer);
    log_file_read_new(writer.log_fd, &(uint64_t){0}, &stored);
    assert_true(log_pattern_compile(&pattern, source));
    bool matches = log_pattern_matches(&pattern, stored.data, strcspn(stored.data, "\n"), 0);
    log_file_read_new(writer.matches_fd, &(uint64_t){0}, &stored);
    assert_null(strstr(stored.data, "WARNING7"));
    log_pattern_free(&pattern);
    text_free(&stored);
    close(writer.log_fd);
    close(writer.matches_fd);
    return matches;
}

static void masking_neither_hides_nor_creates_a_match(void **state)
{
    (void)state;
    secret_add("WARNING7", "");
    for (size_t piece = 1; piece <= 16; piece++) {
        assert_true(matches_when_stored("WARN|ERROR", "WARNING7: damaged\r\n", piece));
        assert_true(matches_when_stored("level=[A-Z7]+$", "level=WARNING7", piece));
        assert_true(matches_when_stored("damaged$", "WARNING7: damaged\n", piece));
        assert_false(matches_when_stored("[*]{3}", "WARNING7: damaged\n", piece));
        assert_false(matches_when_stored("masking", "WARNING7: damaged\n", piece));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(escape_sequences_are_ignored),
        cmocka_unit_test(a_match_is_copied_with_the_following_lines),
        cmocka_unit_test(splitting_a_long_line_neither_hides_nor_creates_a_match),
        cmocka_unit_test(secrets_are_masked_in_each_spelling),
        cmocka_unit_test(masking_neither_hides_nor_creates_a_match),
    };
    return cmocka_run_group_tests_name("log writer", tests, NULL, NULL);
}

/* A log keeps its beginning and its end, and accounts for every byte in between. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/process/log_file.h"

enum { PIECE = 1 << 20, PIECES = 60 };

static void a_long_log_loses_only_its_middle(void **state)
{
    (void)state;
    char path[] = "/tmp/sever-log-XXXXXX", marker[128] = "", last;
    struct text warning = {0};
    close(mkstemp(path));
    int writers[] = {log_file_open(path), log_file_open(path)};
    unlink(path);
    char *piece = memory_allocate(PIECE);
    for (int i = 0; i < PIECES; i++) {
        assert_int_equal(log_file_describe_loss(writers[0], "n1/log", &warning), i > 32);
        text_clear(&warning);
        memset(piece, i, PIECE);
        log_file_append(writers[i % 2], piece, PIECE);
        assert_compare(lseek(writers[0], 0, SEEK_END), <=, LOG_FILE_MAX_BYTES);
    }
    off_t size = lseek(writers[0], 0, SEEK_END);
    assert_int_equal(pread(writers[0], marker, sizeof(marker) - 1, LOG_FILE_KEPT_BYTES - 1), 127);
    assert_int_equal(marker[0], LOG_FILE_KEPT_BYTES / PIECE - 1);
    char *end;
    off_t dropped = strtoll(strstr(marker, "dropped here:") + 13, &end, 10);
    off_t marker_length = end + 2 - (marker + 1);
    assert_int_equal(size - marker_length + dropped, PIECES * PIECE);
    assert_int_equal(end[2], (LOG_FILE_KEPT_BYTES + dropped) / PIECE);
    assert_int_equal(pread(writers[0], &last, 1, size - 1), 1);
    assert_int_equal(last, PIECES - 1);
    assert_true(log_file_describe_loss(writers[0], "n1/log", &warning));
    assert_string_equal(text_get(&warning),
                        "n1/log exceeded the limit of 32 MiB for a log: its beginning and end were "
                        "kept, and 31 MiB in between were dropped");
    text_free(&warning);
    free(piece);
    close(writers[0]);
    close(writers[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_long_log_loses_only_its_middle)};
    return cmocka_run_group_tests_name("log_file", tests, NULL, NULL);
}

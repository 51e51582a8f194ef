/* Tests how a run's checkpoints are collected and stored. tests/virtual boots real guests. */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "chaos/virtual/checkpoints.h"
#include "tests/lib/test.h"

static void write_report(int fd, enum sever_report_kind kind, uint64_t calls, const void *data,
                         uint32_t size)
{
    struct sever_report report = {.kind = kind,
                                  .size = size,
                                  .position = {calls, 10 * calls, 100 * calls},
                                  .host_name = "n2"};
    assert_int_equal(write(fd, &report, sizeof(report)), sizeof(report));
    assert_int_equal(write(fd, data, size), size);
}

/* Returns the file's contents for a run whose last report is cut short. */
static struct text record_run(void)
{
    struct checkpoints checkpoints = {0};
    struct text contents = {0};
    struct sever_exit crash = {.started_ns = 5, .status = 139, .program = "/bin/db\0swordfish"};
    int fd = memfd_create("reports", MFD_CLOEXEC);
    assert_int_equal(lseek(fd, sizeof(struct sever_request), SEEK_SET),
                     sizeof(struct sever_request));
    write_report(fd, SEVER_REPORT_CHECKPOINT, 1, "", 0);
    write_report(fd, SEVER_REPORT_EXIT, 2, &crash, sizeof(crash));
    write_report(fd, SEVER_REPORT_CHECKPOINT, 3, "", 0);
    write_report(fd, SEVER_REPORT_END, 4, "layout", 6);
    write_report(fd, SEVER_REPORT_END, 5, "again", 5);
    write_report(fd, SEVER_REPORT_EXIT, 6, &crash, sizeof(crash));
    assert_int_equal(ftruncate(fd, lseek(fd, 0, SEEK_CUR) - 1), 0);
    checkpoints_add_file(&checkpoints, fd);
    close(fd);
    checkpoints_encode(&checkpoints, &contents);
    checkpoints_free(&checkpoints);
    return contents;
}

static void the_reports_of_a_run_are_read_back(void **state)
{
    (void)state;
    struct checkpoints read = {0};
    struct text contents = record_run();
    assert_true(checkpoints_decode(&contents, &read));
    assert_int_equal(read.count, 2);
    assert_int_equal(read.fingerprints[0], 100);
    assert_int_equal(read.fingerprints[1], 300);
    assert_int_equal(read.end.calls, 4);
    assert_string_equal(text_get(&read.end_data), "layout");
    assert_int_equal(read.exit_count, 1);
    assert_int_equal(read.exits->position.now_ns, 20);
    assert_int_equal(read.exits->exit.started_ns, 5);
    assert_int_equal(read.exits->exit.status, 139);
    assert_string_equal(read.exits->host_name, "n2");
    assert_string_equal(read.exits->exit.program, "/bin/db");
    checkpoints_free(&read);
    text_free(&contents);
}

static void the_rest_of_the_kernels_buffer_is_not_stored(void **state)
{
    (void)state;
    struct text contents = record_run();
    assert_null(memmem(contents.data, contents.length, "swordfish", 9));
    text_free(&contents);
}

static void a_damaged_or_incomplete_file_is_ignored(void **state)
{
    (void)state;
    struct checkpoints read = {0};
    struct text contents = record_run();
    for (size_t i = 0; i < contents.length; i++) {
        contents.data[i] ^= 1;
        assert_false(checkpoints_decode(&contents, &read));
        contents.data[i] ^= 1;
        assert_false(checkpoints_decode(&(struct text){.data = contents.data, .length = i}, &read));
        assert_int_equal(read.end.calls, 0);
    }
    text_free(&contents);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reports_of_a_run_are_read_back),
        cmocka_unit_test(the_rest_of_the_kernels_buffer_is_not_stored),
        cmocka_unit_test(a_damaged_or_incomplete_file_is_ignored),
    };
    return cmocka_run_group_tests_name("checkpoints", tests, NULL, NULL);
}

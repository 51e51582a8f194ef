/* Tests of reading and writing small files. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"

static void long_files_are_truncated_and_missing_files_read_as_empty(void **state)
{
    (void)state;
    char path[] = "/tmp/sever-kernel-file-XXXXXX", text[16];
    close(mkstemp(path));
    assert_int_equal(kernel_file_write(path, "12345\n"), 0);
    assert_string_equal(kernel_file_read(path, text, sizeof(text)), "12345\n");
    assert_string_equal(kernel_file_read(path, text, 4), "123");
    unlink(path);
    assert_int_equal(kernel_file_write(path, "1"), -ENOENT);
    assert_string_equal(kernel_file_read(path, text, sizeof(text)), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(long_files_are_truncated_and_missing_files_read_as_empty),
    };
    return cmocka_run_group_tests_name("kernel_file", tests, NULL, NULL);
}

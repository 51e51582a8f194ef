/* Tests of reading and writing small files. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proxy/base/kernel_file.h"

static void a_read_is_truncated_to_the_buffer_and_empty_without_a_file(void **state)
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
        cmocka_unit_test(a_read_is_truncated_to_the_buffer_and_empty_without_a_file),
    };
    return cmocka_run_group_tests_name("kernel_file", tests, NULL, NULL);
}

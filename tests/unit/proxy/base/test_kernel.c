/* Tests the system call wrappers with and without close_range. A seccomp filter imitates an old
 * kernel with ENOSYS, and an old container profile with EPERM. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <unistd.h>

#include "proxy/base/kernel.h"
#include "tests/lib/kernel.h"

enum { SYSCALL_CLOSE_RANGE = 436 }; /* the same on every architecture */

static void refuse_with(unsigned code)
{
    assert_int_equal(kernel_refuse_call(SYSCALL_CLOSE_RANGE, code), 0);
    assert_int_equal(close_range(1000, 1000, 0), -1);
    assert_int_equal(errno, code);
}

static bool is_open(int fd)
{
    return fcntl(fd, F_GETFD) >= 0;
}

static void all_descriptors_are_closed(void)
{
    enum { FIRST = 200, COUNT = 300, STEP = 2 };
    assert_int_equal(kernel_close_from(FIRST), 0); /* This closes inherited descriptors. */
    for (int i = 0; i < COUNT; i++)
        assert_int_equal(dup2(STDIN_FILENO, FIRST + STEP * i), FIRST + STEP * i);
    assert_int_equal(kernel_close_from_at_exec(FIRST + STEP), 0);
    assert_int_equal(fcntl(FIRST, F_GETFD), 0);
    for (int i = 1; i < COUNT; i++)
        assert_int_equal(fcntl(FIRST + STEP * i, F_GETFD), FD_CLOEXEC);
    assert_int_equal(kernel_close_from(FIRST + STEP), 0);
    assert_true(is_open(STDIN_FILENO) && is_open(FIRST));
    for (int i = 1; i < COUNT; i++)
        assert_false(is_open(FIRST + STEP * i));
    close(FIRST);
}

static void descriptors_are_closed_with_or_without_close_range(void **state)
{
    (void)state;
    all_descriptors_are_closed();
    refuse_with(ENOSYS);
    all_descriptors_are_closed();
    refuse_with(EPERM);
    all_descriptors_are_closed();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(descriptors_are_closed_with_or_without_close_range),
    };
    return cmocka_run_group_tests_name("proxy/base kernel", tests, NULL, NULL);
}

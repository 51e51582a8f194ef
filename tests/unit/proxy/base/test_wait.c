/* Tests of waiting for a file descriptor. */
#include "tests/lib/test.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/wait.h"

static void only_wait_input_prefers_data_to_a_timeout_or_abort(void **state)
{
    (void)state;
    int ready = eventfd(1, 0), idle = eventfd(0, 0);
    uint64_t soon_ns = monotonic_now_ns() + NS_PER_MS, late_ns = soon_ns + 60 * NS_PER_S;
    assert_int_equal(wait_ready(idle, POLLIN, -1, soon_ns), -ETIMEDOUT);
    assert_true(monotonic_now_ns() >= soon_ns);
    assert_int_equal(wait_input(idle, -1, soon_ns), -ETIMEDOUT);
    assert_int_equal(wait_ready(idle, POLLOUT, idle, late_ns), 0);
    assert_int_equal(wait_input(idle, ready, late_ns), -ECANCELED);
    assert_int_equal(wait_ready(ready, POLLIN, -1, soon_ns), -ETIMEDOUT);
    assert_int_equal(wait_input(ready, -1, soon_ns), 0);
    assert_int_equal(wait_ready(ready, POLLIN, ready, late_ns), -ECANCELED);
    assert_int_equal(wait_input(ready, ready, late_ns), 0);
    close(ready);
    close(idle);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_wait_input_prefers_data_to_a_timeout_or_abort),
    };
    return cmocka_run_group_tests_name("wait", tests, NULL, NULL);
}

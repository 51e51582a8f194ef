#include <errno.h>
#include <string.h>

#include "chaos/virtual/watchdog.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/test.h"

enum { CHECKS_MAX = 10000 };
static struct error error;

/* Returns the number of checks that pass if the two clocks advance by this much for each. */
static unsigned count_checks(uint64_t virtual_ns, uint64_t cpu_ns, uint32_t is_in_user_code)
{
    struct watchdog watchdog = {0};
    struct sever_status status = {
        .is_in_user_code = is_in_user_code, .program = "java", .thread = "Thread-0"};
    unsigned count = 0;
    for (; count < CHECKS_MAX; count++, status.now_ns += virtual_ns)
        if (watchdog_check(&watchdog, &status, 100 * NS_PER_S + count * cpu_ns, &error) < 0)
            break;
    return count;
}

static void a_slow_guest_is_not_stuck(void **state)
{
    (void)state;
    assert_int_equal(count_checks(NS_PER_MS, NS_PER_S, 1), CHECKS_MAX);
}

static void a_rare_system_call_does_not_hide_a_spin(void **state)
{
    (void)state;
    assert_in_range(count_checks(5000, NS_PER_S, 1), WATCHDOG_CRAWL_S, WATCHDOG_CRAWL_S + 2);
    assert_non_null(strstr(error.message, "java (thread Thread-0)"));
}

static void events_postpone_a_hang_but_not_forever(void **state)
{
    (void)state;
    uint64_t limit_ns = 600 * NS_PER_S;
    assert_int_equal(watchdog_check_hang(0, 1, limit_ns, &error), 0);
    assert_int_equal(watchdog_check_hang(9 * limit_ns, 8 * limit_ns, limit_ns, &error), 0);
    assert_int_equal(watchdog_check_hang(limit_ns + 1, 0, limit_ns, &error), -ETIMEDOUT);
    assert_non_null(strstr(error.message, "reported nothing for 600 s"));
    assert_int_equal(watchdog_check_hang(21 * limit_ns, 21 * limit_ns, limit_ns, &error),
                     -ETIMEDOUT);
    assert_non_null(strstr(error.message, "not ended after 12000 s"));
}

static void a_stuck_kernel_is_not_blamed_on_a_program(void **state)
{
    (void)state;
    assert_int_equal(count_checks(0, 0, 1), 240);
    assert_null(strstr(error.message, "java"));
    assert_int_equal(count_checks(0, 250 * NS_PER_MS, 0), 240);
    assert_null(strstr(error.message, "java"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_guest_is_not_stuck),
        cmocka_unit_test(a_rare_system_call_does_not_hide_a_spin),
        cmocka_unit_test(events_postpone_a_hang_but_not_forever),
        cmocka_unit_test(a_stuck_kernel_is_not_blamed_on_a_program),
    };
    return cmocka_run_group_tests_name("watchdog", tests, NULL, NULL);
}

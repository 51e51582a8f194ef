#include "tests/lib/test.h"

#include "proxy/base/monotonic.h"
#include "proxy/base/reply_limit.h"

/* Idle time never earns more than one burst. */
static void replies_are_limited_to_a_burst_and_then_a_steady_rate(void **state)
{
    (void)state;
    struct reply_limit limit = {0};
    uint64_t now_ns = 3600 * NS_PER_S;
    unsigned allowed = 0;
    for (int i = 0; i < 1000; i++)
        allowed += reply_limit_allow(&limit, REPLY_LIMIT_BURST, now_ns);
    assert_int_equal(allowed, REPLY_LIMIT_BURST);
    for (int i = 0; i < 10000; i++) /* This takes one second. */
        allowed += reply_limit_allow(&limit, REPLY_LIMIT_BURST, now_ns += NS_PER_MS / 10);
    assert_int_equal(allowed, REPLY_LIMIT_BURST + REPLY_LIMIT_PER_S);
    now_ns += 3600 * NS_PER_S;
    allowed = 0;
    for (int i = 0; i < 1000; i++)
        allowed += reply_limit_allow(&limit, REPLY_LIMIT_BURST, now_ns);
    assert_int_equal(allowed, REPLY_LIMIT_BURST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replies_are_limited_to_a_burst_and_then_a_steady_rate),
    };
    return cmocka_run_group_tests_name("proxy/base/reply_limit", tests, NULL, NULL);
}

#include "tests/lib/test.h"

#include "proxy/io/busy_poll.h"

enum { TIMES = 100 * BUSY_POLL_PAUSE_MAX };

/* Offers `times` opportunities to poll, and returns how many were used. Of every three attempts,
 * successes_of_three succeed. */
static unsigned count_tries(struct busy_poll_state *polling, unsigned times,
                            unsigned successes_of_three)
{
    unsigned tries = 0;
    for (unsigned i = 0; i < times; i++)
        if (busy_poll_is_due(polling))
            busy_poll_note(polling, tries++ % 3 < successes_of_three, 0);
    return tries;
}

static void successful_polling_never_backs_off(void **state)
{
    (void)state;
    struct busy_poll_state polling = {0};
    assert_int_equal(count_tries(&polling, TIMES, 3), TIMES);
}

static void mostly_unsuccessful_polling_is_rarely_retried(void **state)
{
    (void)state;
    for (unsigned successes = 0; successes < 2; successes++) {
        struct busy_poll_state polling = {0};
        unsigned tries = count_tries(&polling, TIMES, successes);
        assert_in_range(tries, TIMES / 256, TIMES / 200);
    }
}

static void failed_polling_backs_off_exponentially(void **state)
{
    (void)state;
    static const unsigned pauses[] = {3, 15, 63, 255, 255};
    struct busy_poll_state polling = {0};
    for (size_t i = 0; i < sizeof(pauses) / sizeof(pauses[0]); i++) {
        assert_int_equal(count_tries(&polling, BUSY_POLL_ROUND, 0), BUSY_POLL_ROUND);
        assert_int_equal(count_tries(&polling, pauses[i] * BUSY_POLL_ROUND, 0), 0);
    }
}

static void one_successful_round_ends_the_backoff(void **state)
{
    (void)state;
    struct busy_poll_state polling = {0};
    count_tries(&polling, TIMES, 0);
    while (polling.tries || polling.skipped < polling.pause)
        count_tries(&polling, 1, 0);
    assert_int_equal(count_tries(&polling, TIMES, 3), TIMES);
}

static void a_preempted_poll_counts_as_a_failure(void **state)
{
    (void)state;
    struct busy_poll_state polling = {0};
    for (int i = 0; i < BUSY_POLL_ROUND; i++) {
        assert_true(busy_poll_is_due(&polling));
        busy_poll_note(&polling, true, BUSY_POLL_PREEMPTED_NS);
    }
    assert_false(busy_poll_is_due(&polling));
}

static void a_long_preemption_fails_the_whole_polling_round(void **state)
{
    (void)state;
    static const unsigned pauses[] = {3, 15, 63, 255, 255};
    struct busy_poll_state polling = {0};
    for (size_t i = 0; i < sizeof(pauses) / sizeof(pauses[0]); i++) {
        assert_int_equal(count_tries(&polling, BUSY_POLL_ROUND - 1, 3), BUSY_POLL_ROUND - 1);
        assert_true(busy_poll_is_due(&polling));
        busy_poll_note(&polling, true, BUSY_POLL_CONTENDED_NS);
        assert_int_equal(count_tries(&polling, pauses[i] * BUSY_POLL_ROUND, 0), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(successful_polling_never_backs_off),
        cmocka_unit_test(mostly_unsuccessful_polling_is_rarely_retried),
        cmocka_unit_test(failed_polling_backs_off_exponentially),
        cmocka_unit_test(one_successful_round_ends_the_backoff),
        cmocka_unit_test(a_preempted_poll_counts_as_a_failure),
        cmocka_unit_test(a_long_preemption_fails_the_whole_polling_round),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

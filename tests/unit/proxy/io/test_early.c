#include "tests/lib/test.h"

#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/io/early.h"

/* Records a sleep that ended late_ns after its deadline. */
static void sleep_late(struct early *early, uint64_t late_ns)
{
    early_note_sleep(early, NS_PER_S, NS_PER_S + late_ns);
}

static void spin(struct early *early, uint64_t *now_ns, uint64_t spin_ns, uint64_t gap_ns)
{
    early_note_spin(early, *now_ns, *now_ns + spin_ns, gap_ns);
    *now_ns += spin_ns;
}

/* Returns an estimator that has learned a margin of EARLY_MAX_NS without being preempted. */
static struct early learned(void)
{
    struct early early = {0};
    while (early.late_ns < EARLY_MAX_NS || early.calm < EARLY_CHANCE)
        sleep_late(&early, EARLY_MAX_NS);
    return early;
}

static void the_margin_converges_to_the_99th_percentile_of_lateness(void **state)
{
    (void)state;
    for (uint64_t most_ns = 20 * NS_PER_US; most_ns <= 240 * NS_PER_US; most_ns += 44 * NS_PER_US) {
        struct early early = {0};
        struct random_stream random = {.key = most_ns};
        unsigned later = 0;
        for (unsigned i = 0; i < 200000; i++) {
            uint64_t late_ns = random_below(random_next(&random), most_ns);
            later += i >= 100000 && late_ns > early.late_ns;
            sleep_late(&early, late_ns);
        }
        assert_in_range(later, 800, 1200);
        assert_in_range(early.late_ns, most_ns / 2, most_ns + EARLY_TIMES * EARLY_STEP_NS);
    }
}

static void the_wakeup_margin_rises_quickly_and_decays_slowly(void **state)
{
    (void)state;
    struct early early = {0};
    assert_int_equal(early_margin_ns(&early, NS_PER_S), 0);
    unsigned up = 0, down = 0;
    for (; early_margin_ns(&early, NS_PER_S) < EARLY_MAX_NS; up++)
        sleep_late(&early, EARLY_MAX_NS);
    assert_in_range(up, 10, 15);
    for (; early_margin_ns(&early, NS_PER_S) > 0; down++)
        sleep_late(&early, 0);
    assert_in_range(down, 1000, 1500);
}

static void the_wakeup_margin_stays_within_its_bounds(void **state)
{
    (void)state;
    struct early early = learned();
    assert_int_equal(early_margin_ns(&early, NS_PER_S), EARLY_MAX_NS);
    for (unsigned i = 0; i < 10000; i++)
        early_note_sleep(&early, NS_PER_S, NS_PER_S - (i & 1)); /* It wakes on time or early. */
    assert_int_equal(early_margin_ns(&early, NS_PER_S), 0);
}

static void the_spin_budget_limits_the_wakeup_margin(void **state)
{
    (void)state;
    struct early early = learned();
    uint64_t now_ns = NS_PER_S;
    assert_int_equal(early_margin_ns(&early, now_ns), EARLY_MAX_NS);
    early_note_spin(&early, now_ns, now_ns + EARLY_CREDIT_MAX_NS, 0);
    assert_int_equal(early_margin_ns(&early, now_ns), 0);
    now_ns += 400 * NS_PER_US;
    assert_int_equal(early_margin_ns(&early, now_ns), 400 * NS_PER_US / EARLY_SHARE);
}

/* The thread spins as long and as often as it is allowed to. */
static void the_spin_budget_holds_over_any_time_window(void **state)
{
    (void)state;
    enum { SPINS = 3000 };
    /* spun_ns[i] is the total before spin i. */
    static uint64_t begin_ns[SPINS], spun_ns[SPINS + 1];
    struct early early = learned();
    struct random_stream random = {.key = 1};
    uint64_t now_ns = 0;
    for (int i = 0; i < SPINS; i++) {
        uint64_t idle_ns = random_below(random_next(&random), i % 500 < 400 ? 50000 : 2000000);
        now_ns += idle_ns;
        uint64_t early_ns = early_margin_ns(&early, now_ns);
        begin_ns[i] = now_ns;
        spun_ns[i + 1] = spun_ns[i] + early_ns;
        spin(&early, &now_ns, early_ns, 0);
        for (int k = 0; k <= i; k++) {
            uint64_t in_window_ns = spun_ns[i + 1] - spun_ns[k];
            uint64_t window_ns = now_ns - begin_ns[k];
            assert_compare(in_window_ns, <=, window_ns / EARLY_SHARE + EARLY_CREDIT_MAX_NS);
        }
    }
    assert_compare(spun_ns[SPINS], >, now_ns / EARLY_SHARE / 4); /* The budget must also be used. */
}

/* Records a spin with this gap, and returns the length of the resulting pause, to the
 * microsecond. */
static uint64_t pause_after(struct early *early, uint64_t *now_ns, uint64_t gap_ns)
{
    uint64_t begin_ns;
    spin(early, now_ns, 100 * NS_PER_US, gap_ns);
    begin_ns = *now_ns;
    *now_ns += NS_PER_US; /* This earns some credit. */
    while (early_margin_ns(early, *now_ns) == 0)
        *now_ns += NS_PER_US;
    return *now_ns - begin_ns;
}

static void spinning_backs_off_exponentially_on_a_busy_core(void **state)
{
    (void)state;
    struct early early = learned();
    uint64_t now_ns = NS_PER_S, expected_ns = EARLY_PAUSE_MIN_NS;
    early_margin_ns(&early, now_ns);
    /* A single preemption causes no pause. */
    assert_int_equal(pause_after(&early, &now_ns, NS_PER_MS), NS_PER_US);
    for (int i = 0; i < 8; i++) {
        assert_int_equal(pause_after(&early, &now_ns, EARLY_GAP_NS), NS_PER_US);
        assert_int_equal(pause_after(&early, &now_ns, EARLY_GAP_NS + 1), expected_ns);
        expected_ns = 2 * expected_ns < EARLY_PAUSE_MAX_NS ? 2 * expected_ns : EARLY_PAUSE_MAX_NS;
    }
    assert_int_equal(expected_ns, EARLY_PAUSE_MAX_NS);
}

static void a_quiet_period_resets_the_backoff(void **state)
{
    (void)state;
    struct early early = learned();
    uint64_t now_ns = NS_PER_S;
    for (int i = 0; i < 9; i++)
        pause_after(&early, &now_ns, NS_PER_MS);
    for (unsigned i = 0; i < EARLY_CHANCE - 1; i++)
        sleep_late(&early, EARLY_MAX_NS);
    assert_int_equal(pause_after(&early, &now_ns, NS_PER_MS), EARLY_PAUSE_MAX_NS);
    for (unsigned i = 0; i < EARLY_CHANCE; i++)
        sleep_late(&early, EARLY_MAX_NS);
    assert_int_equal(pause_after(&early, &now_ns, NS_PER_MS), NS_PER_US);
    assert_int_equal(pause_after(&early, &now_ns, NS_PER_MS), EARLY_PAUSE_MAX_NS);
    now_ns += EARLY_PAUSE_MAX_NS;
    assert_int_equal(pause_after(&early, &now_ns, NS_PER_MS), EARLY_PAUSE_MIN_NS);
}

static void two_very_late_wakeups_suspend_spinning(void **state)
{
    (void)state;
    struct early early = learned();
    assert_int_equal(early_margin_ns(&early, NS_PER_S), EARLY_MAX_NS);
    sleep_late(&early, EARLY_MAX_NS + 1);
    assert_int_equal(early_margin_ns(&early, NS_PER_S), EARLY_MAX_NS);
    sleep_late(&early, EARLY_MAX_NS + 1);
    uint64_t end_ns = NS_PER_S + EARLY_MAX_NS + 1 + EARLY_PAUSE_MIN_NS;
    assert_int_equal(early_margin_ns(&early, end_ns - 1), 0);
    assert_int_equal(early_margin_ns(&early, end_ns), EARLY_MAX_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_margin_converges_to_the_99th_percentile_of_lateness),
        cmocka_unit_test(the_wakeup_margin_rises_quickly_and_decays_slowly),
        cmocka_unit_test(the_wakeup_margin_stays_within_its_bounds),
        cmocka_unit_test(the_spin_budget_limits_the_wakeup_margin),
        cmocka_unit_test(the_spin_budget_holds_over_any_time_window),
        cmocka_unit_test(spinning_backs_off_exponentially_on_a_busy_core),
        cmocka_unit_test(a_quiet_period_resets_the_backoff),
        cmocka_unit_test(two_very_late_wakeups_suspend_spinning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

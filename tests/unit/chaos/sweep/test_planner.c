/* These tests cover the decisions of a sweep, with simulated servers. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/sweep/planner.h"
#include "chaos/sweep/traffic.h"
#include "proxy/base/random.h"

#define RUN_NS (35 * NS_PER_MS)

/* A server fails its first runs, and afterwards one in `every`, at random if there is a seed. */
struct behavior {
    uint64_t first, every, seed;
};

static size_t runs;

static enum sweep_recovery play(struct sweep_series series, struct behavior server)
{
    enum sweep_recovery recovery = SWEEP_PENDING;
    series.start_ns = NS_PER_S;
    series.patience_ns = series.patience_ns ?: 3 * NS_PER_S;
    series.length = SWEEP_SERIES;
    for (runs = 0; recovery == SWEEP_PENDING; runs++) {
        uint64_t turn = server.seed ? random_key_fold(server.seed, runs) : runs + 1;
        uint64_t now_ns = series.start_ns + runs * RUN_NS;
        sweep_series_add(&series, now_ns, now_ns + RUN_NS,
                         runs >= server.first && (!server.every || turn % server.every));
        recovery = sweep_series_judge(&series);
        assert_true(runs < 5000);
    }
    free(series.runs);
    return recovery;
}

static unsigned count_broken(struct usual usual, uint64_t every)
{
    unsigned broken = 0;
    for (uint64_t seed = 1; seed <= 100; seed++)
        broken += play((struct sweep_series){.usual = usual}, (struct behavior){0, every, seed}) ==
                  SWEEP_BROKEN;
    return broken;
}

static void one_broken_worker_in_ten_is_no_recovery(void **state)
{
    (void)state;
    assert_int_equal(play((struct sweep_series){0}, (struct behavior){0}), SWEEP_RECOVERED);
    assert_int_equal(runs, SWEEP_SERIES);
    for (uint64_t workers = 1; workers <= 10; workers++)
        assert_int_equal(
            play((struct sweep_series){.stale = workers}, (struct behavior){.every = workers}),
            SWEEP_BROKEN);
    assert_in_range(count_broken((struct usual){0}, 10), 95, 100);
}

static void ordinary_errors_are_no_outage(void **state)
{
    (void)state;
    assert_int_equal(count_broken((struct usual){0}, 100), 0);
    assert_int_equal(count_broken((struct usual){.share = 0.1, .requests = 100}, 10), 0);
}

static void a_circuit_breaker_has_until_the_deadline(void **state)
{
    const struct behavior breaker = {.first = 30 * NS_PER_S / RUN_NS};
    (void)state;
    assert_int_equal(play((struct sweep_series){.patience_ns = SILENCE_PATIENCE_NS}, breaker),
                     SWEEP_RECOVERED);
    assert_int_equal(play((struct sweep_series){0}, breaker), SWEEP_BROKEN);
}

static void each_stale_connection_may_fail_once_after_the_deadline(void **state)
{
    (void)state;
    assert_int_equal(play((struct sweep_series){.stale = 100}, (struct behavior){.first = 100}),
                     SWEEP_RECOVERED);
}

static void only_failures_make_a_series_outlast_its_time(void **state)
{
    const struct sweep_series series = {.end_ns = NS_PER_S + 5 * RUN_NS};
    (void)state;
    assert_int_equal(play(series, (struct behavior){0}), SWEEP_RECOVERED);
    assert_int_equal(runs, 5);
    assert_int_equal(play(series, (struct behavior){.first = 30}), SWEEP_RECOVERED);
    assert_int_equal(runs, 38);
    for (uint64_t workers = 1; workers <= 5; workers++)
        assert_int_equal(play(series, (struct behavior){.every = workers}), SWEEP_BROKEN);
}

static void a_failure_is_repeated_alone_and_then_after_the_earlier_faults(void **state)
{
    struct sweep_failure failure = {.outcome = SWEEP_HANG, .has_earlier_faults = true};
    (void)state;
    assert_int_equal(sweep_plan_confirmation(&failure), SWEEP_REPEAT_ALONE);
    failure.repetitions++;
    assert_int_equal(sweep_plan_confirmation(&failure), SWEEP_REPEAT_AFTER_EARLIER);
    failure.repetitions++;
    assert_int_equal(sweep_plan_confirmation(&failure), SWEEP_LEAVE_UNCONFIRMED);
    failure.has_repeated = true;
    assert_int_equal(sweep_plan_confirmation(&failure), SWEEP_ACCEPT);
    failure = (struct sweep_failure){SWEEP_CRASH, .has_lost_worker = true,
                                     .has_earlier_faults = true, .repetitions = 1};
    assert_int_equal(sweep_plan_confirmation(&failure), SWEEP_TEST_RECYCLING);
}

static void every_request_gets_enough_cheap_faults_to_empty_a_pool(void **state)
{
    static struct sweep_result result;
    struct sweep_point history[9 * SWEEP_POOL + 1];
    size_t count = 0, least;
    (void)state;
    result.listing.count = 9;
    for (size_t i = 0; i < 9; i++)
        result.cells[i][SWEEP_SILENCE].outcome = result.cells[i][SWEEP_CLOSE].outcome = SWEEP_ERROR;
    while ((history[count] = sweep_plan_repetition(&result, history, count, 0, &least)).request) {
        assert_int_equal(history[count].fault, SWEEP_CLOSE);
        assert_in_range(++count, 1, 9 * SWEEP_POOL);
    }
    assert_int_equal(least, SWEEP_POOL);
    assert_null(sweep_plan_repetition(&result, history, 2, 60 * NS_PER_S, &least).request);
}

static struct sweep_listing listed, seen;

static void work_that_has_moved_is_not_missing(void **state)
{
    (void)state;
    listed.count = seen.count = 1;
    listed.requests[0] = (struct sweep_request){.bytes = 9, .fingerprint = 1};
    seen.requests[0] = (struct sweep_request){.service = 1, .bytes = 9, .fingerprint = 1};
    assert_int_equal(sweep_traffic_find_missing(&listed, &seen, NULL), 0);
    seen.requests[0].fingerprint = 2;
    assert_int_equal(sweep_traffic_find_missing(&listed, &seen, NULL), 1);
    seen.requests[0].service = 0;
    assert_int_equal(sweep_traffic_find_missing(&listed, &seen, NULL), 0);
}

static void a_poller_is_awaited_but_not_a_job_that_has_ended(void **state)
{
    static struct sweep_tasks tasks;
    (void)state;
    listed.count = 0;
    seen.requests[1] = (struct sweep_request){.service = 1, .bytes = 7, .fingerprint = 99};
    for (uint64_t second = 1; second <= 10; second++) {
        seen.requests[0] = (struct sweep_request){.bytes = 9, .fingerprint = second};
        seen.count = second < 5 ? 2 : 1;
        sweep_tasks_note(&tasks, &listed, &seen, true, second * NS_PER_S);
    }
    sweep_tasks_keep_steady(&tasks, 10 * NS_PER_S, 11 * NS_PER_S);
    sweep_tasks_await(&tasks, NS_PER_S);
    assert_int_equal(sweep_tasks_find_silent(&tasks), 1);
    sweep_tasks_note(&tasks, &listed, &seen, false, 12 * NS_PER_S);
    assert_int_equal(sweep_tasks_find_silent(&tasks), 0);
    sweep_tasks_free(&tasks);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_broken_worker_in_ten_is_no_recovery),
        cmocka_unit_test(ordinary_errors_are_no_outage),
        cmocka_unit_test(a_circuit_breaker_has_until_the_deadline),
        cmocka_unit_test(each_stale_connection_may_fail_once_after_the_deadline),
        cmocka_unit_test(only_failures_make_a_series_outlast_its_time),
        cmocka_unit_test(a_failure_is_repeated_alone_and_then_after_the_earlier_faults),
        cmocka_unit_test(every_request_gets_enough_cheap_faults_to_empty_a_pool),
        cmocka_unit_test(work_that_has_moved_is_not_missing),
        cmocka_unit_test(a_poller_is_awaited_but_not_a_job_that_has_ended),
    };
    return cmocka_run_group_tests_name("sweep/planner", tests, NULL, NULL);
}

/* Tests whole rehearsals. test_measurement.c has the details of the pace that they find. */
#include "tests/unit/chaos/run/fake_run.h"

#include <errno.h>

#include "chaos/run/rehearsal.h"

static int rehearse(void)
{
    world.cluster = world.cluster ?: ", rehearse: true";
    fake_start("timeline: [{at: 100ms, kill: n1, for: 1s}]");
    int code = rehearsal_perform(&world.run, &world.error);
    size_t count;
    assert_int_equal(nemesis_records(world.run.nemesis, &count)->played_ns, 0);
    return code;
}

static const char *read_log(void)
{
    return text_get(&world.context.event_log.lines);
}

static void a_quick_store_keeps_its_rate_and_a_later_run_begins_with_it(void **state)
{
    struct run_lessons lessons = {0};
    world.lessons = &lessons;
    assert_int_equal(rehearse(), 0);
    assert_contains(read_log(), "each node gets a request every 0.05 s");
    assert_string_equal(fake_warnings(), "");
    assert_true(lessons.rehearsal.has_read_back);
    uint64_t first_ms = world.now_ms;

    fake_forget(state);
    world.lessons = &lessons;
    world.lacks_first_writes = true; /* It does not look for them. */
    assert_int_equal(rehearse(), 0);
    assert_false(world.run.stops);
    assert_compare(world.now_ms, <, first_ms);
}

static struct fake_response succeed_slowly(size_t, bool)
{
    return (struct fake_response){.latency_ms = 2100};
}

static void a_slow_check_gets_the_time_that_it_needs(void **)
{
    world.has_probe = true;
    world.serve = succeed_slowly;
    assert_int_equal(rehearse(), 0);
    assert_contains(fake_warnings(), "the probe check takes 2.100 s without any fault");
    assert_compare(world.context.experiment.probes->workload.timeout_ns, >, 4 * NS_PER_S);
}

static void a_stated_timeout_overrides_the_measurement(void **)
{
    world.has_probe = true;
    world.probe = ", timeout: 300ms";
    world.serve = succeed_slowly;
    world.lessons = &(struct run_lessons){0};
    assert_int_equal(rehearse(), -ETIMEDOUT);
    assert_contains(world.error.message, "timed out after 0.3 s");
    assert_contains(world.error.message, "raise --request-timeout");
}

static void an_expensive_command_is_told_why_it_needs_a_shell(void **state)
{
    world.shell_cause = "the write needs a shell because of a pipe";
    world.cost_ms = 40;
    assert_int_equal(rehearse(), 0);
    assert_contains(fake_warnings(), "; the write needs a shell because of a pipe; a lighter");

    fake_forget(state);
    world.shell_cause = "the write needs a shell because of a pipe";
    world.cost_ms = 1;
    assert_int_equal(rehearse(), 0);
    assert_null(strstr(read_log(), "shell"));
}

static struct fake_response fail_always(size_t, bool)
{
    return (struct fake_response){.latency_ms = 2, .error = "HTTP 500"};
}

static void a_check_that_never_succeeds_gets_20_s_after_the_last_sign_of_a_start(void **state)
{
    for (uint64_t starting_s = 0; starting_s <= 15; starting_s += 15) {
        fake_forget(state);
        world.has_probe = true;
        world.serve = fail_always;
        world.starting_ms = 1000 * starting_s;
        assert_int_equal(rehearse(), -ETIMEDOUT);
        assert_contains(world.error.message, "the probe check never succeeded, so no fault was");
        assert_contains(world.error.message, "failed with 'HTTP 500'");
        assert_in_range(world.now_ms / 1000, starting_s + 19, starting_s + 20);
    }
}

static void a_stated_limit_of_the_start_replaces_that_time(void **)
{
    world.cluster = ", rehearse: true, ready: {within: 6s}";
    world.serve = fail_always;
    assert_int_equal(rehearse(), -ETIMEDOUT);
    assert_contains(world.error.message, "make the healthy cluster accept this request");
    assert_int_equal(world.now_ms / 1000, 6);
}

static char long_output[600];

static struct fake_response lack_program(size_t, bool)
{
    return (struct fake_response){.latency_ms = 2, .error = long_output, .could_not_start = true};
}

static void a_missing_program_is_reported_early_and_quoted_in_full(void **)
{
    memset(long_output, 'x', sizeof(long_output) - 1);
    world.has_probe = true;
    world.serve = lack_program;
    assert_int_equal(rehearse(), -ETIMEDOUT);
    assert_contains(world.error.message, "install its program");
    assert_contains(fake_warnings(), "was: ./check.sh");
    assert_contains(fake_warnings(), long_output);
    assert_int_equal(world.now_ms / 1000, 3);
}

static void a_crash_ends_the_rehearsal(void **)
{
    world.exits_ms = 200;
    assert_int_equal(rehearse(), -ECHILD);
    assert_contains(world.error.message, "n1 has exited");
}

static void a_paged_list_stops_the_run(void **)
{
    world.page_size = 20;
    assert_int_equal(rehearse(), -EINVAL);
    assert_contains(world.error.message, "the read returns only 20 values");
}

static void writes_that_vanish_without_a_fault_end_the_timeline(void **)
{
    world.lacks_first_writes = true;
    assert_int_equal(rehearse(), 0);
    assert_true(world.run.stops && world.run.has_lost_without_fault);
}

static struct fake_response slow_down_later(size_t, bool reads)
{
    return (struct fake_response){.latency_ms = !reads && world.now_ms > 5000 ? 400 : 2};
}

static void writes_that_become_slower_after_the_rehearsal_are_named(void **)
{
    world.serve = slow_down_later;
    assert_int_equal(rehearse(), 0);
    for (uint64_t until_ms = 4000; until_ms <= 12000; until_ms += 8000) {
        assert_string_equal(fake_warnings(), "");
        while (world.now_ms < until_ms)
            assert_int_equal(load_watch_requests(&world.run.load, world.run.nemesis,
                                                 &world.run.load.history, &world.error),
                             0);
        rehearsal_review_writes(&world.run);
    }
    assert_contains(fake_warnings(), "the writes have become slower, from 0.00 s to 0.40 s");
}

static struct fake_response serve_late(size_t node, bool reads)
{
    return world.now_ms < 7000 ? fail_always(node, reads) : (struct fake_response){.latency_ms = 2};
}

static void a_run_without_a_rehearsal_only_waits_for_its_first_success(void **)
{
    world.serve = serve_late;
    fake_start("audit: {each_fault: true}\ntimeline: [{at: 1s, kill: n1, for: 1s}]");
    assert_int_equal(rehearsal_perform(&world.run, &world.error), 0);
    assert_in_range(world.now_ms, 7000, 7500);
    assert_int_equal(world.fault_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_quick_store_keeps_its_rate_and_a_later_run_begins_with_it,
                                  fake_forget),
        cmocka_unit_test_teardown(a_slow_check_gets_the_time_that_it_needs, fake_forget),
        cmocka_unit_test_teardown(a_stated_timeout_overrides_the_measurement, fake_forget),
        cmocka_unit_test_teardown(an_expensive_command_is_told_why_it_needs_a_shell, fake_forget),
        cmocka_unit_test_teardown(
            a_check_that_never_succeeds_gets_20_s_after_the_last_sign_of_a_start, fake_forget),
        cmocka_unit_test_teardown(a_stated_limit_of_the_start_replaces_that_time, fake_forget),
        cmocka_unit_test_teardown(a_missing_program_is_reported_early_and_quoted_in_full,
                                  fake_forget),
        cmocka_unit_test_teardown(a_crash_ends_the_rehearsal, fake_forget),
        cmocka_unit_test_teardown(a_paged_list_stops_the_run, fake_forget),
        cmocka_unit_test_teardown(writes_that_vanish_without_a_fault_end_the_timeline, fake_forget),
        cmocka_unit_test_teardown(writes_that_become_slower_after_the_rehearsal_are_named,
                                  fake_forget),
        cmocka_unit_test_teardown(a_run_without_a_rehearsal_only_waits_for_its_first_success,
                                  fake_forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

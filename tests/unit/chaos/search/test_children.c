/* Tests the time limits of the driver. test_search.c covers the order of results, and crashes. */
#include "tests/lib/test.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/search/children.h"
#include "proxy/base/monotonic.h"

static uint64_t next_forever(void *context, uint64_t number, size_t running)
{
    (void)context;
    (void)number;
    (void)running;
    return 3600 * NS_PER_S;
}

static struct run_result never_clean_up(void *context, uint64_t number)
{
    (void)context;
    (void)number;
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    for (;;)
        pause();
    return (struct run_result){0};
}

static bool count_cancelled(void *context, struct child_result *result)
{
    unsigned *count = context;
    assert_true(result->cancelled);
    assert_int_equal(verdict_of_run(&result->run), VERDICT_CANNOT_RUN);
    ++*count;
    return true;
}

/* `sever shrink --time` relies on this. The usual grace period is 40 seconds. */
static void a_slow_cleanup_ends_with_the_time_limit(void **state)
{
    (void)state;
    unsigned count = 0;
    uint64_t began_ns = monotonic_now_ns();
    children_run(&(struct planner){.context = &count,
                                   .next = next_forever,
                                   .work = never_clean_up,
                                   .take = count_cancelled,
                                   .jobs = 2,
                                   .cancel_ns = began_ns + 200 * NS_PER_MS,
                                   .kill_ns = began_ns + 300 * NS_PER_MS});
    assert_compare(count, <=, 2);
    assert_compare(monotonic_now_ns() - began_ns, <, 30 * NS_PER_S);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* No child is left. */
}

static uint64_t next_two_briefly(void *context, uint64_t number, size_t running)
{
    (void)context;
    (void)running;
    return number < 2 ? 50 * NS_PER_MS : 0;
}

/* The child inherits a blocked SIGTERM, so the signal cannot come too early. */
static struct run_result answer_when_stopped(void *context, uint64_t number)
{
    sigwaitinfo(context, NULL);
    return run_result_decode(
        json_pack("{s:[{s:s}]}", "expectations", "verdict", number ? "pass" : "fail"));
}

static bool expect_only_the_failure(void *context, struct child_result *result)
{
    (void)context;
    assert_int_equal(verdict_of_run(&result->run),
                     result->number ? VERDICT_CANNOT_RUN : VERDICT_FAIL);
    function_called();
    return true;
}

static void a_run_that_times_out_can_fail_but_cannot_pass(void **state)
{
    (void)state;
    sigset_t term, before;
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &term, &before);
    expect_function_calls(expect_only_the_failure, 2);
    children_run(&(struct planner){.context = &term,
                                   .next = next_two_briefly,
                                   .work = answer_when_stopped,
                                   .take = expect_only_the_failure,
                                   .jobs = 2});
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_cleanup_ends_with_the_time_limit),
        cmocka_unit_test(a_run_that_times_out_can_fail_but_cannot_pass),
    };
    return cmocka_run_group_tests_name("children", tests, NULL, NULL);
}

#include "tests/lib/test.h"

#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/cluster/crash.h"
#include "proxy/base/monotonic.h"
#include "tests/lib/kernel.h"

static void only_program_error_signals_count_as_crashes(void **state)
{
    (void)state;
    assert_true(crash_is_status(SIGSEGV));
    assert_true(crash_is_status(SIGABRT | 0x80)); /* It has dumped core. */
    assert_false(crash_is_status(SIGKILL));
    assert_false(crash_is_status(SIGTERM));
    assert_false(crash_is_status(SIGSEGV << 8)); /* exit status 11 */
}

/* Starts a supervisor, which starts a child, reaps it and keeps running. */
static pid_t start_supervisor(int signal)
{
    static const struct rlimit none = {0};
    pid_t supervisor = fork();
    if (supervisor != 0)
        return supervisor;
    setrlimit(RLIMIT_CORE, &none);
    /* Remove cmocka's handler. */
    sigaction(signal, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    if (fork() > 0)
        wait(NULL);
    for (;;)
        pause();
}

static bool find_crash(int signal, struct crash_process *found, int *status)
{
    static struct crash_watch watch;
    static const size_t owners[] = {7};
    struct proc_tree tree = {0};
    bool crashed = false;
    pid_t supervisor = start_supervisor(signal);
    const uint64_t began_ns = monotonic_now_ns();
    while (watch.count == 0 && monotonic_now_ns() - began_ns < 10 * NS_PER_S) {
        proc_tree_free(&tree);
        proc_read_tree(&supervisor, 1, &tree);
        crash_watch_add(&watch, &tree, owners);
    }
    assert_int_equal(watch.count, 1);
    kill(watch.items[0].stat.pid, signal);
    while (watch.count > 0 && !crashed && monotonic_now_ns() - began_ns < 10 * NS_PER_S)
        crashed = crash_watch_poll(&watch, found, status);
    assert_int_equal(watch.count, 0);
    proc_tree_free(&tree);
    crash_watch_free(&watch);
    kill(supervisor, SIGKILL);
    waitpid(supervisor, NULL, 0);
    return crashed;
}

static void a_crash_below_a_supervisor_is_detected(void **state)
{
    (void)state;
    struct crash_process found;
    int status;
    bool is_supported = kernel_is_from(6, 15);
    assert_int_equal(find_crash(SIGSEGV, &found, &status), is_supported);
    if (is_supported) {
        assert_int_equal(WTERMSIG(status), SIGSEGV);
        assert_int_equal(found.owner, 7);
        assert_string_equal(found.stat.name, "test_crash");
    }
    assert_false(find_crash(SIGKILL, &found, &status));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_program_error_signals_count_as_crashes),
        cmocka_unit_test(a_crash_below_a_supervisor_is_detected),
    };
    return cmocka_run_group_tests_name("crash", tests, NULL, NULL);
}

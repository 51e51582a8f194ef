/* Tests --die-with-parent. This process is a subreaper, so it can wait for its grandchildren. */
#include "tests/lib/test.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proxy/daemon/parent.h"

enum { FINE, GONE, ODD };

static int follow(pid_t starter)
{
    struct error error = {0};
    int result = parent_follow(starter, &error);
    return result == 0 ? FINE : result == -ESRCH && error.message[0] ? GONE : ODD;
}

/* Waits for a child, and returns its exit status as a shell would. An orphan can end before its
 * parent does if the parent has a second thread, as it has under ThreadSanitizer. The tests
 * therefore wait for the parent by its PID, and only then for any child. */
static int await_end(pid_t child)
{
    int status;
    assert_compare(waitpid(child, &status, 0), >, 0);
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

/* Returns the result of parent_follow in a child whose parent has already exited. */
static int follow_late(bool own_session, bool knows_parent)
{
    pid_t starter = fork();
    if (starter == 0) {
        if (own_session)
            setsid();
        pid_t parent = getpid();
        if (fork() == 0) {
            while (getppid() == parent)
                sched_yield();
            _exit(follow(knows_parent ? parent : 0));
        }
        _exit(ODD);
    }
    assert_int_equal(await_end(starter), ODD);
    return await_end(WAIT_ANY);
}

static void a_parent_that_already_exited_is_detected(void **state)
{
    (void)state;
    assert_int_equal(follow_late(true, false), GONE);
    assert_int_equal(follow_late(true, true), GONE);
    assert_int_equal(follow_late(false, true), GONE);
    assert_int_equal(follow_late(false, false), FINE); /* This case cannot be detected. */
}

static void a_running_parent_is_accepted(void **state)
{
    (void)state;
    pid_t parent = getpid();
    for (int i = 0; i < 4; i++) {
        if (fork() == 0) {
            if (i & 1)
                setsid();
            _exit(follow(i & 2 ? parent : 0));
        }
        assert_int_equal(await_end(WAIT_ANY), FINE);
    }
}

static void the_exit_of_the_parent_sends_sigterm(void **state)
{
    (void)state;
    int ready[2];
    char byte = 0;
    assert_int_equal(pipe(ready), 0);
    pid_t starter = fork();
    if (starter == 0) {
        if (fork() == 0) {
            byte = (char)follow(0);
            if (write(ready[1], &byte, 1) == 1)
                pause();
            _exit(ODD);
        }
        _exit(read(ready[0], &byte, 1) == 1 ? byte : ODD);
    }
    assert_int_equal(await_end(starter), FINE);
    assert_int_equal(await_end(WAIT_ANY), 128 + SIGTERM);
    close(ready[0]);
    close(ready[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_parent_that_already_exited_is_detected),
        cmocka_unit_test(a_running_parent_is_accepted),
        cmocka_unit_test(the_exit_of_the_parent_sends_sigterm),
    };
    prctl(PR_SET_CHILD_SUBREAPER, 1UL);
    return cmocka_run_group_tests_name("proxy/daemon parent", tests, NULL, NULL);
}

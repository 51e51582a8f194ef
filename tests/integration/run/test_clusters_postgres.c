/* Runs Debian's PostgreSQL in a lab. Sanitizer builds run this only on request, because the
 * database takes most of the time. */
#include <glob.h>

#include "tests/integration/lib/examples.h"

/* Counts the shared memory of all users, which a killed server would leak. */
static size_t count_shared_memory(void)
{
    glob_t found;
    size_t count = glob("/dev/shm/PostgreSQL.*", 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    globfree(&found);
    return count;
}

/* One run is an ordinary user's. The other may be root's, which needs the example's `user` key. */
static void commits_wait_only_for_a_synchronous_standby(void **state)
{
    static const char *const without[] = {"--", "-c", "synchronous_standby_names=", NULL};
    struct child synchronous, asynchronous;
    become_ordinary();
    size_t before = count_shared_memory();
    start_example(&synchronous, "postgres/sync-standby.yaml", "sync", NULL);
    become_as_asked(state);
    start_example(&asynchronous, "postgres/sync-standby.yaml", "async", without);
    finish_example(&synchronous, "sync", PASS);
    finish_example(&asynchronous, "async", FAIL);
    expect_verdict("async", "writes wait", "fail");
    assert_int_equal(count_shared_memory(), before);
}

/* Where mounting is permitted, a private /dev/shm hides the machine's other PostgreSQL servers. */
static int set_up(void **state)
{
    int code = sever_set_up_in_memory(state);
    return code == 0 && memory_directory[0] ? mount("tmpfs", "/dev/shm", "tmpfs", 0, NULL) : code;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commits_wait_only_for_a_synchronous_standby),
    };
    return cmocka_run_group_tests_name("clusters_postgres", tests, set_up, sever_tear_down);
}

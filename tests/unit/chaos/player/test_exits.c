#include "tests/lib/test.h"

#include <signal.h>

#include "chaos/player/nemesis.h"

enum { CORE = 0x80 }; /* of a wait status: a core was dumped */

static int exit_status(int code)
{
    return code << 8;
}

static void a_minority_may_leave_but_not_crash(void **state)
{
    (void)state;
    static const struct experiment_cluster raftkv = {.system = EXPERIMENT_RAFTKV},
                                           redis = {.system = EXPERIMENT_REDIS,
                                                    .minority_exits = {[42] = true}};
    assert_true(nemesis_excuses_exit(&raftkv, exit_status(0)));
    assert_true(nemesis_excuses_exit(&raftkv, exit_status(3))); /* --on-minority exit */
    assert_true(nemesis_excuses_exit(&redis, exit_status(0)));
    assert_true(nemesis_excuses_exit(&redis, exit_status(42)));
    assert_false(nemesis_excuses_exit(&redis, exit_status(3)));
    assert_false(nemesis_excuses_exit(&raftkv, exit_status(1)));
    assert_false(nemesis_excuses_exit(&raftkv, exit_status(128 + SIGSEGV))); /* told by a shell */
    assert_false(nemesis_excuses_exit(&raftkv, SIGSEGV | CORE));
    assert_false(nemesis_excuses_exit(&raftkv, SIGKILL));
    assert_false(nemesis_excuses_exit(&raftkv, 3)); /* SIGQUIT */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_minority_may_leave_but_not_crash)};
    return cmocka_run_group_tests_name("exits", tests, NULL, NULL);
}

#include "tests/lib/test.h"

#include <signal.h>

#include "chaos/nemesis/record.h"

static void a_minority_node_may_exit_but_not_crash(void **state)
{
    (void)state;
    static const struct experiment_cluster raftkv = {.system = EXPERIMENT_RAFTKV},
                                           redis = {.system = EXPERIMENT_REDIS,
                                                    .minority_exits = {[42] = true}};
    assert_true(nemesis_excuses_status(&raftkv, 0, 0));
    assert_true(nemesis_excuses_status(&raftkv, 0, 3)); /* --on-minority exit */
    assert_true(nemesis_excuses_status(&redis, 0, 0));
    assert_true(nemesis_excuses_status(&redis, 0, 42));
    assert_false(nemesis_excuses_status(&redis, 0, 3));
    assert_false(nemesis_excuses_status(&raftkv, 0, 1));
    /* A shell reports a crash this way. */
    assert_false(nemesis_excuses_status(&raftkv, 0, 128 + SIGSEGV));
    assert_false(nemesis_excuses_status(&raftkv, 0, -1)); /* ended by a signal */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_minority_node_may_exit_but_not_crash)};
    return cmocka_run_group_tests_name("exits", tests, NULL, NULL);
}

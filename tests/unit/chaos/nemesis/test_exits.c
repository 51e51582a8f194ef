#include "tests/lib/test.h"

#include <signal.h>

#include "chaos/nemesis/quorum_loss.h"
#include "chaos/nemesis/record.h"
#include "proxy/base/monotonic.h"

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

static void a_shutdown_may_outlast_the_fault_by_30_seconds(void **state)
{
    (void)state;
    struct quorum_loss loss = {0};
    quorum_loss_update(&loss, true, NS_PER_S);
    assert_true(quorum_loss_explains_exit(&loss, 99 * NS_PER_S));
    quorum_loss_update(&loss, false, 100 * NS_PER_S);
    quorum_loss_update(&loss, false, 120 * NS_PER_S); /* A fault of another node adds no time. */
    assert_true(quorum_loss_explains_exit(&loss, 130 * NS_PER_S));
    assert_false(quorum_loss_explains_exit(&loss, 131 * NS_PER_S));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_minority_node_may_exit_but_not_crash),
        cmocka_unit_test(a_shutdown_may_outlast_the_fault_by_30_seconds),
    };
    return cmocka_run_group_tests_name("exits", tests, NULL, NULL);
}

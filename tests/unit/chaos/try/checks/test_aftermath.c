/* Tests which requests have to follow a fault before it has tested a check. */
#include "tests/lib/test.h"

#include "chaos/history/history.h"
#include "chaos/try/checks/list.h"
#include "proxy/base/monotonic.h"

static void acquire(struct history *history, enum history_outcome outcome, uint64_t at_ms)
{
    history_add(history, &(struct history_operation){.process = (uint32_t)history->count,
                                                     .client = (uint32_t)history->count,
                                                     .function = HISTORY_ACQUIRE,
                                                     .outcome = outcome,
                                                     .key = "k1",
                                                     .node = "n1",
                                                     .value = (int64_t)history->count + 1,
                                                     .hold_ms = 500,
                                                     .invoke_ns = at_ms * NS_PER_MS,
                                                     .return_ns = (at_ms + 10) * NS_PER_MS,
                                                     .settled_ns = (at_ms + 10) * NS_PER_MS});
}

static void a_lock_is_tested_by_a_grant_and_a_rival_after_the_fault(void **)
{
    const struct try_aftermath *locks = checks_find_workload("lock")->aftermath;
    struct history history = {};
    assert_null(checks_find_workload("counter")->aftermath);
    assert_null(checks_find_workload("set")->aftermath);
    acquire(&history, HISTORY_OK, 100);
    assert_true(locks->is_lacking(&history, 0));
    acquire(&history, HISTORY_MISMATCH, 300);
    assert_false(locks->is_lacking(&history, 0));
    assert_true(locks->is_lacking(&history, 200 * NS_PER_MS)); /* It may be stuck. */
    acquire(&history, HISTORY_OK, 1000);
    assert_true(locks->is_lacking(&history, 900 * NS_PER_MS));
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lock_is_tested_by_a_grant_and_a_rival_after_the_fault),
    };
    return cmocka_run_group_tests_name("try/checks/aftermath", tests, NULL, NULL);
}

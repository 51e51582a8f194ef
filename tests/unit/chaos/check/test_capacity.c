/* Compares the predicted capacity with the memory that the checker really needs. */
#include "tests/lib/test.h"

#include <stdio.h>

#include "chaos/check/capacity.h"
#include "chaos/check/check.h"
#include "chaos/experiment/experiment.h"

enum { SCALE = 256 };

static enum check_verdict check_registers(double count, unsigned keys)
{
    struct history history = {0};
    struct check_linearizable result;
    for (unsigned i = 0; i < count; i++) {
        struct history_operation operation = {.function = i % 2 ? HISTORY_READ : HISTORY_WRITE,
                                              .outcome = HISTORY_OK,
                                              .value = i / 2,
                                              .invoke_ns = 2ULL * i,
                                              .return_ns = 2ULL * i + 1};
        snprintf(operation.key, sizeof(operation.key), "k%u", i / 2 % keys);
        history_add(&history, &operation);
    }
    const struct check_linearizable_limits limits = {.memory_bytes = CHECK_MEMORY_BYTES / SCALE};
    check_linearizable(&history, &limits, &result);
    enum check_verdict verdict = result.verdict;
    check_linearizable_free(&result);
    history_free(&history);
    return verdict;
}

static void the_prediction_for_registers_is_within_a_fifth(void **state)
{
    (void)state;
    const struct experiment_expectation expectation = {.kind = EXPECT_LINEARIZABLE};
    for (unsigned keys = 1; keys <= 25; keys *= 5) {
        struct experiment_workload workload = {.kind = EXPERIMENT_REGISTER, .keys = keys};
        double most = capacity_operations(&expectation, &workload) / SCALE;
        assert_int_equal(check_registers(0.8 * most, keys), CHECK_PASS);
        assert_int_equal(check_registers(1.2 * most, keys), CHECK_UNKNOWN);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_prediction_for_registers_is_within_a_fifth)};
    return cmocka_run_group_tests_name("capacity", tests, NULL, NULL);
}

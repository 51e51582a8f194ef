/* Tests that the descriptors of the expectations are complete. */
#include "chaos/experiment/expect/type.h"
#include "tests/lib/test.h"

static void every_type_states_every_property(void **state)
{
    (void)state;
    for (enum experiment_expectation_kind kind = 0; kind < EXPERIMENT_EXPECTATIONS; kind++) {
        const struct expectation_type *type = expectation_type_of(kind);
        assert_non_null(type->beginnings[0].word);
        assert_non_null(type->beginnings[0].rest);
        if (!type->input || !type->subject || !type->demand || !type->fault_free ||
            !type->preview || !type->concerns_data || !type->survives_abort || !type->needs_window)
            fail_msg("the descriptor of '%s%s' lacks a property", type->beginnings[0].word,
                     type->beginnings[0].rest);
    }
}

static void every_expectation_about_stored_values_concerns_data(void **state)
{
    (void)state;
    for (enum experiment_expectation_kind kind = 0; kind < EXPERIMENT_EXPECTATIONS; kind++)
        if (expectation_type_of(kind)->input == INPUT_VALUES && kind != EXPECT_ECHOES)
            assert_int_equal(expectation_type_of(kind)->concerns_data, EXPECTATION_YES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_type_states_every_property),
        cmocka_unit_test(every_expectation_about_stored_values_concerns_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

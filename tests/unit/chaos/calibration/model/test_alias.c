#include "tests/lib/test.h"

#include "chaos/calibration/model/alias.h"
#include "chaos/calibration/model/output.h"

#define FIRST_VALUE INT64_C(12345678900000)

/* Among so many values, the first draws of some collide. */
static void each_value_keeps_an_alias_of_its_own_that_fits_32_bits(void **state)
{
    (void)state;
    enum { COUNT = 200000 };
    struct aliases aliases = {0};
    for (int round = 0; round < 2; round++) {
        for (int64_t value = FIRST_VALUE; value < FIRST_VALUE + COUNT; value++) {
            int64_t alias = alias_assign(&aliases, value);
            assert_in_range(alias, 100000000, 999999999);
            assert_int_equal(alias_resolve(&aliases, alias), value);
        }
        assert_int_equal(aliases.values.count, COUNT);
    }
    assert_int_equal(alias_resolve(&aliases, 7), 0);
    aliases_free(&aliases);
}

static void note_number(void *found, int64_t number)
{
    *(int64_t *)found = number;
}

static int64_t find_number(const char *text)
{
    int64_t found = 0;
    output_each_value(text, OUTPUT_ALIAS, note_number, &found);
    return found;
}

static void only_a_whole_number_may_be_an_alias(void **state)
{
    (void)state;
    assert_int_equal(find_number("The job ran for 123456789 ms."), 123456789);
    assert_int_equal(find_number("[123456789.0]"), 123456789);
    assert_int_equal(find_number("{\"value\":\"MTIzNDU2Nzg5\"}"), 123456789);
    assert_int_equal(find_number("1234567890 12345678 123456789123456789"), 0);
    assert_int_equal(find_number("12:00:01.123456789 123456789.5"), 0);
    assert_int_equal(output_count_values("123456789 1 987654321", OUTPUT_ALIAS), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_value_keeps_an_alias_of_its_own_that_fits_32_bits),
        cmocka_unit_test(only_a_whole_number_may_be_an_alias),
    };
    return cmocka_run_group_tests_name("calibration/alias", tests, NULL, NULL);
}

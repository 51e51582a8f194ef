#include "tests/lib/test.h"

#include "chaos/virtual/stalls.h"

static void one_of_any_four_consecutive_seeds_has_stalls(void **state)
{
    (void)state;
    for (uint64_t first = 0; first < 16; first++) {
        unsigned count = 0;
        for (uint64_t seed = first; seed < first + 4; seed++)
            count += stalls_draw(seed) != STALLS_NONE;
        assert_int_equal(count, 1);
    }
    assert_int_equal(stalls_draw(1), STALLS_NONE);
    assert_int_not_equal(stalls_draw(2), stalls_draw(6));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_of_any_four_consecutive_seeds_has_stalls),
    };
    return cmocka_run_group_tests_name("chaos/virtual/stalls", tests, NULL, NULL);
}

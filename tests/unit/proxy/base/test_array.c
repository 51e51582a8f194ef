/* Tests of growable arrays. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "proxy/base/array.h"

struct pair {
    size_t index, square;
};

static void append_keeps_existing_items_and_increments_the_count_last(void **state)
{
    (void)state;
    struct pair *pairs = NULL;
    size_t count = 0;
    for (size_t keep = 0; keep < 40; keep += 3) {
        count = keep;
        while (count < 1000)
            ARRAY_APPEND(pairs, count, (struct pair){count, count * count});
        for (size_t i = 0; i < count; i++)
            assert_true(pairs[i].index == i && pairs[i].square == i * i);
    }
    free(pairs);
}

static void reserve_doubles_the_capacity_or_grows_to_the_request(void **state)
{
    (void)state;
    int *numbers = NULL;
    size_t count = 0, capacity = 0;
    ARRAY_RESERVE(numbers, capacity, 0);
    assert_null(numbers);
    ARRAY_RESERVE(numbers, capacity, 10);
    assert_int_equal(capacity, 10);
    for (int i = 0; i < 11; i++)
        ARRAY_PUSH(numbers, count, capacity, -i);
    assert_int_equal(capacity, 20);
    ARRAY_RESERVE(numbers, capacity, 100);
    ARRAY_RESERVE(numbers, capacity, 5);
    assert_int_equal(capacity, 100);
    assert_int_equal(count, 11);
    assert_int_equal(numbers[10], -10);
    free(numbers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(append_keeps_existing_items_and_increments_the_count_last),
        cmocka_unit_test(reserve_doubles_the_capacity_or_grows_to_the_request),
    };
    return cmocka_run_group_tests_name("array", tests, NULL, NULL);
}

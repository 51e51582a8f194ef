/* Tests of comparisons and binary search. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "proxy/base/sorted.h"

static void search_agrees_with_a_scan_in_every_range(void **state)
{
    (void)state;
    static const int values[] = {1, 3, 3, 3, 4, 8, 8};
    for (size_t end = 0; end <= 7; end++)
        for (size_t first = 0; first <= end; first++)
            for (int limit = 0; limit < 10; limit++) {
                size_t scanned = first;
                while (scanned < end && values[scanned] < limit)
                    scanned++;
                assert_int_equal(SORTED_SEARCH(at, first, end, values[at] < limit), scanned);
            }
}

static void comparisons_do_not_overflow(void **state)
{
    (void)state;
    uint64_t integers[] = {UINT64_MAX, 0, UINT64_C(1) << 32};
    double reals[] = {0.5, 0.25, -1};
    qsort(integers, 3, sizeof(*integers), sorted_compare_uint64);
    qsort(reals, 3, sizeof(*reals), sorted_compare_double);
    assert_true(integers[0] == 0 && integers[2] == UINT64_MAX);
    assert_true(reals[0] < 0 && reals[2] > 0.3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(search_agrees_with_a_scan_in_every_range),
        cmocka_unit_test(comparisons_do_not_overflow),
    };
    return cmocka_run_group_tests_name("sorted", tests, NULL, NULL);
}

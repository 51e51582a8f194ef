#include "tests/lib/test.h"

#include <stdbool.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proxy/io/sparse.h"

static bool is_resident(char *byte)
{
    unsigned char resident;
    assert_int_equal(mincore(byte - (uintptr_t)byte % (uintptr_t)getpagesize(), 1, &resident), 0);
    return resident & 1;
}

static void a_page_is_not_resident_until_it_is_used(void **state)
{
    (void)state;
    enum { ROWS = 1 << 14, ROW_BYTES = 4000, BYTES = ROWS * ROW_BYTES };
    char *table = sparse_allocate(ROWS, ROW_BYTES);
    assert_non_null(table);
    assert_int_equal(table[0]++, 0);
    assert_int_equal(table[BYTES - 1]++, 0);
    assert_true(is_resident(&table[BYTES - 1]));
    assert_false(is_resident(&table[BYTES / 2]));
    sparse_free(table);
}

static void an_impossible_size_is_refused(void **state)
{
    (void)state;
    assert_null(sparse_allocate(SIZE_MAX / 2 + 1, 2));
    assert_null(sparse_allocate(1, SIZE_MAX - 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_is_not_resident_until_it_is_used),
        cmocka_unit_test(an_impossible_size_is_refused),
    };
    return cmocka_run_group_tests_name("proxy/io sparse", tests, NULL, NULL);
}

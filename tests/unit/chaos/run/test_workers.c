#include "tests/lib/test.h"

#include <stdatomic.h>

#include "chaos/run/workers.h"

enum { PIECES = 1000 };

static void count_piece(void *argument, size_t i)
{
    atomic_uint *done = argument;
    atomic_fetch_add(&done[i], 1);
}

static void each_piece_of_work_runs_exactly_once(void **state)
{
    (void)state;
    for (unsigned threads = 1; threads <= WORKERS_MAX; threads += 5) {
        atomic_uint done[PIECES] = {0};
        workers_each(&threads, PIECES, count_piece, done);
        for (size_t i = 0; i < PIECES; i++)
            assert_int_equal(done[i], 1);
    }
    unsigned threads = 4;
    workers_each(&threads, 0, count_piece, NULL);
}

static void at_least_one_core_is_counted(void **state)
{
    (void)state;
    assert_compare(workers_count(), >, 0);
    assert_compare(workers_count(), <=, WORKERS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_piece_of_work_runs_exactly_once),
        cmocka_unit_test(at_least_one_core_is_counted),
    };
    return cmocka_run_group_tests_name("workers", tests, NULL, NULL);
}

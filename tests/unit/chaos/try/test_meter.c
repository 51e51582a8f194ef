#include "tests/lib/test.h"

#include "chaos/try/meter.h"

enum { MB = 1 << 20 };

static struct meter make_meter(void)
{
    return (struct meter){.machine = {.millicores = 64000, .memory_bytes = 1100 * MB},
                          .start_millicores = 100,
                          .memory_bytes = 50 * MB};
}

static void the_files_of_any_run_shrink_the_pool(void **state)
{
    (void)state;
    struct meter meter = make_meter();
    assert_int_equal(meter_choose_size(&meter).clusters, 11);
    meter_note_files(&meter, &(struct run_status){.file_bytes = 200 * MB});
    meter_note_files(&meter, &(struct run_status){0});
    assert_int_equal(meter_choose_size(&meter).clusters, 2);
}

static void the_users_jobs_are_reduced_only_if_their_files_cannot_fit(void **state)
{
    (void)state;
    struct meter meter = make_meter();
    assert_int_equal(meter_limit_jobs(&meter, 16), 16);
    meter_note_files(&meter, &(struct run_status){.file_bytes = 300 * MB});
    assert_int_equal(meter_limit_jobs(&meter, 2), 2);
    assert_int_equal(meter_limit_jobs(&meter, 4), 3);
    meter_note_files(&meter, &(struct run_status){.file_bytes = 2000 * MB});
    assert_int_equal(meter_limit_jobs(&meter, 4), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_files_of_any_run_shrink_the_pool),
        cmocka_unit_test(the_users_jobs_are_reduced_only_if_their_files_cannot_fit),
    };
    return cmocka_run_group_tests_name("try/meter", tests, NULL, NULL);
}

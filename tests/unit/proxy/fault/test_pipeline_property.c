/* Runs many trials of random fault chains (trial.h). A failure prints its seed.
 * `test_pipeline_property SEED [COUNT]` runs COUNT seeds from that one, or one by default. */
#include "tests/unit/proxy/fault/trial.h"

#include <malloc.h>

#include "tests/lib/seeds.h"

enum { SEEDS = 600 };

static void run_seed(uint64_t seed)
{
    struct trial trial = {.seed = seed, .dice.key = seed};
    run_trial(&trial);
}

static void random_fault_chains_keep_the_pipeline_invariants(void **state)
{
    (void)state;
    seeds_run(run_seed);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(
        random_fault_chains_keep_the_pipeline_invariants, seeds_print_failure)};
    /* Every trial allocates megabytes. Returning them to the kernel would double the time. */
    mallopt(M_MMAP_THRESHOLD, 32 << 20);
    mallopt(M_TRIM_THRESHOLD, 256 << 20);
    seeds_read(argc, argv, SEEDS);
    return cmocka_run_group_tests_name("proxy/fault/pipeline_property", tests, NULL, NULL);
}

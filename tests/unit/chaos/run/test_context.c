#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/variables.h"
#include "chaos/run/context.h"
#include "proxy/base/monotonic.h"

static void the_timeout_of_a_seed_follows_its_variables(void **state)
{
    (void)state;
    struct run_context context = {
        .options = {.file = "test",
                    .text = "vars: {i: [100ms, 10s]}\n"
                            "cluster: {nodes: 3, command: [raftkv], ports: {client: 6379}}\n"
                            "workload: {kind: register, clients: 3}\n"
                            "nemesis: {faults: [pause], interval: '{var.i}', quiet: 2s}\n"}};
    struct error error = {0};
    unsigned long_seeds = 0;
    if (run_context_read(&context, &error) < 0)
        fail_msg("%s", error.message);
    for (uint64_t seed = 1; seed <= 10; seed++) {
        bool is_long = strcmp(variables_draw(context.experiment.draws, seed), "10s") == 0;
        assert_int_equal(run_context_timeout_ns(&context, seed) > 1000 * NS_PER_S, is_long);
        long_seeds += is_long;
    }
    assert_in_range(long_seeds, 1, 9);
    experiment_free(&context.experiment);
    text_free(&context.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_timeout_of_a_seed_follows_its_variables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Runs the sample of the truth table in tests/truth, and checks that the table is complete. */
#include <fcntl.h>

#include "chaos/experiment/expect/expectation.h"
#include "chaos/experiment/workload.h"
#include "tests/integration/lib/sever.h"

static void run_table(const char *arguments)
{
    struct child child;
    struct text output = {0};
    const char *script = "set -f; exec python3 -B \"$SEVER_SOURCE_DIR/tests/truth/run.py\" $0";
    child_needs("python3");
    start_program(&child, (const char *const[]){"sh", "-c", script, arguments, NULL});
    expect_code(child_finish(&child, &output), 0, &output);
    fputs(text_get(&output), stdout); /* The runner lists the skipped and the repeated cells. */
    text_free(&output);
}

/* run.py refuses a pattern that matches no cell. A cell's name has seven parts. */
#define WORKLOAD(NAME, name) " *." #name ".*.*.*.*.*"
#define EXPECTATION(NAME, name) " *.*." #name ".*.*.*.*"

static void every_workload_and_expectation_has_rows(void **state)
{
    static const char *const patterns[] = {EXPERIMENT_WORKLOAD_LIST(WORKLOAD),
                                           EXPERIMENT_EXPECTATION_LIST(EXPECTATION)};
    struct text arguments = {0};
    (void)state;
    text_append(&arguments, "--list");
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
        for (const char *at = patterns[i]; *at; at++)
            text_append(&arguments, "%c", *at == '_' ? '-' : *at);
    run_table(text_get(&arguments));
    text_free(&arguments);
}

static void the_sample_gets_the_right_verdicts(void **state)
{
    int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (device < 0 || close(device) < 0)
        skip_because("this needs permission to open /dev/fuse");
    become_as_asked(state);
#ifdef __SANITIZE_ADDRESS__
    run_table("garbage-at-the-end.set.lost.pause.run.single.http "
              "loses-last-on-one.set.lost.kill.run.replicas.http");
#else
    run_table("--jobs 4 sample");
#endif
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_workload_and_expectation_has_rows),
        cmocka_unit_test(the_sample_gets_the_right_verdicts),
    };
    return cmocka_run_group_tests_name("truth", tests, sever_set_up_in_memory, sever_tear_down);
}

/* Checks the claims in the opening comment of examples/raftkv/lease.yaml, in virtual time. */
#include "tests/integration/lib/examples.h"

static void search(const char *bound, const char *seeds, int code, const char *words)
{
    char file[512], out[256];
    struct child child;
    struct text output = {0};
    example("raftkv/lease.yaml", file, sizeof(file));
    path_of(out, sizeof(out), bound, "");
    const char *const argv[] = {sever, "sim",         file, "--out",         out,   "--search",
                                seeds, "--no-shrink", "--", "--lease-reads", bound, NULL};
    start_program(&child, argv);
    expect_code(child_finish(&child, &output), code, &output);
    if (!strstr(text_get(&output), words))
        fail_msg("no '%s' in: %s", words, text_get(&output));
    text_free(&output);
}

static void a_lease_read_is_stale_beyond_the_drift_bound(void **state)
{
    (void)state;
    search("10%", "1", FAIL, "FAIL     linearizable");
}

static void no_lease_read_is_stale_at_the_drift_bound(void **state)
{
    (void)state;
    search("80%", "8", PASS, "pass");
}

static void read_index_needs_no_clock(void **state)
{
    (void)state;
    search("off", "8", PASS, "pass");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_read_is_stale_beyond_the_drift_bound),
        cmocka_unit_test(no_lease_read_is_stale_at_the_drift_bound),
        cmocka_unit_test(read_index_needs_no_clock),
    };
    return cmocka_run_group_tests_name("raftkv_lease", tests, sever_set_up, sever_tear_down);
}

/* Checks the verdicts of the lessons that use raftkv and apkv. Tests in virtual time cover the
 * underlying behaviour exactly. */
#include "tests/integration/lib/examples.h"

/* The example's skew of 2 ms shows only where operations take less than that, which a busy machine
 * does not promise. So the example runs in virtual time, and the real run gets a larger skew. */
static void clock_skew_reorders_ledger_entries(void **state)
{
    (void)state;
    static const char *const scripts[] = {
        "exec \"$0\" sim \"$1\" --out \"$2-sim\" -- --clock wall",
        "sed 's/offset: -2ms, slew: 0.4%/offset: -500ms/' \"$1\" >\"$2.yaml\" &&\n"
        "grep -q -e -500ms \"$2.yaml\" &&\n"
        "exec \"$0\" run \"$2.yaml\" --out \"$2\" -- --clock wall"};
    char file[512], out[256];
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    example("ledger/clocks.yaml", file, sizeof(file));
    path_of(out, sizeof(out), "wall", "");
    for (size_t i = 0; i < 2; i++) {
        struct child child;
        start_program(&child, (const char *[]){"sh", "-c", scripts[i], sever, file, out, NULL});
        expect_finish(&child, FAIL, "FAIL     additions stand in order");
    }
    expect_no_process("wall");
    run_example("ledger/raft.yaml", "raft", NULL, PASS);
}

static void cache_staleness_stays_within_its_bound(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    child_needs("python3");
    become_ordinary();
    run_example("clients/cache.yaml", "cache", NULL, FAIL);
    expect_verdict("cache", "reads at most 1s behind", "fail");
}

static void an_available_cart_keeps_its_items(void **state)
{
    (void)state;
    become_ordinary();
    run_example("apkv/cart.yaml", "cart", NULL, PASS);
}

static void a_consistent_cart_becomes_unavailable(void **state)
{
    (void)state;
    if (SHORT)
        skip_because("a sanitizer would disturb the timing");
    become_ordinary();
    run_example("cap/cart.yaml", "closed", NULL, FAIL);
    expect_verdict("closed", "no acknowledged write lost", "pass");
    expect_verdict("closed", "availability of writes of minority", "fail");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clock_skew_reorders_ledger_entries),
        cmocka_unit_test(cache_staleness_stays_within_its_bound),
        cmocka_unit_test(an_available_cart_keeps_its_items),
        cmocka_unit_test(a_consistent_cart_becomes_unavailable),
    };
    return cmocka_run_group_tests_name("lessons", tests, sever_set_up_in_memory, sever_tear_down);
}

#include "tests/lib/test.h"

#include "chaos/draft/expectations.h"
#include "proxy/base/monotonic.h"

#define USUAL "no node crashes; serves again; "

static void check(json_t *list, const char *expected)
{
    struct text all = {0};
    for (size_t i = 0; i < json_array_size(list); i++)
        if (*json_string_value(json_array_get(list, i)) != '#')
            text_append(&all, "%s; ", json_string_value(json_array_get(list, i)));
    assert_string_equal(text_get(&all), expected);
    text_free(&all);
    json_decref(list);
}

static void a_first_file_expects_what_its_requests_can_show(void **state)
{
    (void)state;
    struct first_basis basis = {.loss = LOSS_IS_NORMAL};
    check(expectations_for_localhost(&basis), "no node crashes; if tested, serves again; ");
    basis = (struct first_basis){.loss = LOSS_FAILS, .has_requests = true};
    check(expectations_for_localhost(&basis), "no acknowledged write lost; " USUAL);
    basis.loss = LOSS_WARNS;
    check(expectations_for_localhost(&basis), USUAL);
    basis.has_template = basis.has_roles = true;
    check(expectations_for_localhost(&basis), "linearizable; at most one leader within 2s; " USUAL);
    check(expectations_for_store(LOSS_FAILS), "");
    check(expectations_for_store(LOSS_IS_NORMAL), "serves again; ");
}

static void a_load_demands_only_what_the_user_has_asked_for(void **state)
{
    (void)state;
    const struct experiment original = {0};
    struct load_basis basis = {.loss = LOSS_WARNS, .original = &original};
    check(expectations_for_load(&basis), "no node crashes; if tested, serves again; ");
    basis.has_write = true;
    check(expectations_for_load(&basis), USUAL);
    basis.loss = LOSS_FAILS;
    basis.has_load = basis.is_chosen_load = basis.is_stack = true;
    check(expectations_for_load(&basis), "if tested, no acknowledged write lost; if tested, " USUAL
                                         "if tested, all nodes come back; ");
}

static void a_saved_test_expects_what_every_minority_has_done(void **state)
{
    (void)state;
    struct table_basis basis = {.checks = {{&try_check_probes, &try_check_service}, 2},
                                .is_measured = true,
                                .leaves_minority = true,
                                .has_total_outage = true,
                                .has_unmeasured_recovery = true,
                                .failover_ns = NS_PER_S,
                                .minority.partitions = 2};
    check(expectations_for_table(&basis), USUAL "if tested, minority stops within 7s; ");
    assert_int_equal(expectations_partition_ns(&basis), 11 * NS_PER_S);
    basis.minority.shutdowns = 2;
    check(expectations_for_table(&basis), USUAL "if tested, minority shuts down within 7s; ");
    basis.minority = (struct minority_counts){.partitions = 2, .writes = 2};
    check(expectations_for_table(&basis),
          USUAL "if tested, availability of minority during faults at least 20%; ");
    basis.minority.writes = 1;
    check(expectations_for_table(&basis), USUAL);
    basis.has_total_outage = false;
    check(expectations_for_table(&basis),
          USUAL "if tested, availability during faults at least 25%; ");
    basis.has_majority = true;
    check(expectations_for_table(&basis),
          USUAL "if tested, availability of majority during faults at least 60%; ");
}

static void a_known_crash_ends_further_expectations(void **state)
{
    (void)state;
    struct table_basis basis = {.checks = {{&try_check_probes, &try_check_service}, 2},
                                .is_measured = true,
                                .recovery_ns = NS_PER_S};
    check(expectations_for_table(&basis), USUAL "if tested, recovers within 18s; ");
    assert_true(expectations_demand_convergence(&basis));
    basis.is_known[FINDING_CRASH] = true;
    check(expectations_for_table(&basis), USUAL);
    check(expectations_list_known(&basis), "may fail no node crashes; ");
    assert_false(expectations_demand_convergence(&basis));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_first_file_expects_what_its_requests_can_show),
        cmocka_unit_test(a_load_demands_only_what_the_user_has_asked_for),
        cmocka_unit_test(a_saved_test_expects_what_every_minority_has_done),
        cmocka_unit_test(a_known_crash_ends_further_expectations),
    };
    return cmocka_run_group_tests_name("draft/expectations", tests, NULL, NULL);
}

#include "tests/lib/test.h"

#include "chaos/draft/expectations.h"
#include "chaos/draft/yaml.h"

static void the_requests_decide_what_a_try_checks(void **state)
{
    static const struct {
        const char *sections;
        bool checks_writes;
        const struct try_check *first;
        size_t expectations;
    } cases[] = {
        {"workload: {kind: unique-keys}", true, &try_check_unique_keys, 3},
        {"workload: {kind: unique-keys, exactly_once: true}\naudit: {invariant: a}\n"
         "cluster: {client: {calibrate: true, remove: b}}",
         true, &try_check_unique_keys, 6},
        {"audit: {invariant: a}", false, &try_check_probes, 3},
        {"workload: {kind: set}", true, &try_check_collection, 3},
        {"workload: {kind: unique-ids}", false, &try_check_plain_load, 2},
        {"workload: {side: all}", false, &try_check_probes, 2},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        static struct cluster_facts facts;
        facts.sections = draft_yaml_parse(cases[i].sections);
        facts.checks_writes = cases[i].checks_writes;
        assert_ptr_equal(checks_of(&facts).items[0], cases[i].first);
        json_t *list = expectations_for_table(&(struct table_basis){.checks = checks_of(&facts)});
        assert_int_equal(json_array_size(list), cases[i].expectations);
        json_decref(list);
        facts_free(&facts);
    }
}

static void a_saved_test_has_the_expectation_of_its_check(void **state)
{
    static const struct try_check counter = {.expectations[FINDING_LOSS] = "counter is right"};
    (void)state;
    const struct table_basis basis = {.checks = {{&counter}, 1}, .is_known[FINDING_LOSS] = true};
    json_t *expected = expectations_for_table(&basis), *known = expectations_list_known(&basis);
    assert_string_equal(json_string_value(json_array_get(expected, 0)), "counter is right");
    assert_string_equal(json_string_value(json_array_get(known, 0)), "may fail counter is right");
    json_decref(expected);
    json_decref(known);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_requests_decide_what_a_try_checks),
        cmocka_unit_test(a_saved_test_has_the_expectation_of_its_check),
    };
    return cmocka_run_group_tests_name("draft/checks", tests, NULL, NULL);
}

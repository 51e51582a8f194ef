#include "tests/lib/test.h"

#include "chaos/draft/expectations.h"
#include "chaos/draft/yaml.h"

static void the_requests_decide_what_a_try_checks(void **state)
{
    static const struct {
        const char *sections;
        bool checks_writes;
        const struct subject *subject;
        size_t expectations;
    } cases[] = {
        {"workload: {kind: unique-keys}", true, &subject_unique_keys, 3},
        {"workload: {kind: set}", true, &subject_collection, 3},
        {"workload: {kind: unique-ids}", false, &subject_plain_load, 2},
        {"workload: {side: all}", false, &subject_checks, 2},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        static struct cluster_facts facts;
        facts.sections = draft_yaml_parse(cases[i].sections);
        facts.checks_writes = cases[i].checks_writes;
        assert_ptr_equal(subject_of(&facts), cases[i].subject);
        json_t *list = expectations_for_table(&(struct table_basis){.subject = cases[i].subject});
        assert_int_equal(json_array_size(list), cases[i].expectations);
        json_decref(list);
        facts_free(&facts);
    }
}

static void a_saved_test_has_the_expectation_of_its_subject(void **state)
{
    static const struct subject counter = {.expectation = "counter is right"};
    (void)state;
    const struct table_basis basis = {.subject = &counter, .is_known[FINDING_LOSS] = true};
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
        cmocka_unit_test(a_saved_test_has_the_expectation_of_its_subject),
    };
    return cmocka_run_group_tests_name("draft/subject", tests, NULL, NULL);
}

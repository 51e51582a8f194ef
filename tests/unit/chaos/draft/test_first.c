#include "tests/lib/test.h"

#include <string.h>

#include "chaos/draft/first.h"

static void a_stack_must_serve_again_without_a_crash(void **state)
{
    (void)state;
    struct text out = {0};
    first_append_stack("compose.yaml", NULL, 0, &out);
    assert_string_equal(strstr(text_get(&out), "expect:"),
                        "expect:\n  - serves again\n  - no node crashes\n");
    assert_null(strstr(text_get(&out), "probes:"));
    text_free(&out);
}

static void the_checks_of_a_worker_are_only_suggested(void **state)
{
    (void)state;
    char names[][RULESET_NAME_MAX] = {"web", "mailer"};
    const struct experiment_cluster section = {.nodes = names, .node_count = 2};
    struct text out = {0};
    first_append_stack("compose.yaml", &section, node_set_of(1), &out);
    assert_non_null(strstr(text_get(&out), "nodes: [mailer], every: 2s, timeout: 10s}\nexpect:\n"));
    assert_non_null(strstr(text_get(&out), "\n  # - traffic resumes from mailer within 30s\n"));
    text_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stack_must_serve_again_without_a_crash),
        cmocka_unit_test(the_checks_of_a_worker_are_only_suggested),
    };
    return cmocka_run_group_tests_name("draft/first", tests, NULL, NULL);
}

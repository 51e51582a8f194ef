/* Tests how shrinking writes its candidates, and which of their failures it accepts. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/search/candidate.h"
#include "proxy/base/monotonic.h"

static struct result_expectation fail_with(const char *kind, int status, const char *signature)
{
    struct result_expectation item = {.has_violation = true, .violation.status = status};
    text_append(&item.violation.kind, "%s", kind);
    text_append(&item.violation.signature, "%s", signature);
    return item;
}

static void a_crash_must_keep_its_signature(void **state)
{
    (void)state;
    static const struct {
        const char *kind, *before, *after;
        int status;
        bool is_same;
    } cases[] = {{"crash", "page # is torn", "page # is torn", 1, true},
                 {"crash", "page # is torn", "the index is empty", 1, false},
                 {"crash", "page # is torn", "page # is torn", 2, false},
                 {"crash", "", "page # is torn", 1, true}, /* A silent crash has none. */
                 {"", "# tests failed", "# test failed", 1, true}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct failed_run run = {.directory_fd = -1};
        struct result_expectation before = fail_with(cases[i].kind, 1, cases[i].before);
        struct result_expectation after = fail_with(cases[i].kind, cases[i].status, cases[i].after);
        failed_run_set_violation(&run, &before);
        if (failed_run_has_same_cause(&run, &after) != cases[i].is_same)
            fail_msg("case %zu", i);
        result_violation_free(&before.violation);
        result_violation_free(&after.violation);
        failed_run_free(&run);
    }
}

static void a_branch_that_ends_early_explains_its_two_durations(void **state)
{
    (void)state;
    struct failed_run run = {.directory_fd = -1, .options.mode = CLUSTER_MODE_VIRTUAL};
    struct error error = {0};
    text_append(&run.exact_text,
                "name: t\nduration: 20s\nexpect: [linearizable]\n"
                "cluster: {nodes: 1, command: [server], ports: {client: 6379}}\n"
                "workload: {kind: register, clients: 1}\n"
                "timeline: [{at: 1s, kill: n1, for: 1s}, {at: 3s, pause: n1, for: 1s}]\n");
    assert_int_equal(
        experiment_parse(run.exact_text.data, run.exact_text.length, "t.yaml", &run.exact, &error),
        0);
    for (int is_cut = 0; is_cut < 2; is_cut++) {
        struct experiment kept = run.exact;
        struct text out = {0};
        kept.step_count = 1;
        kept.duration_ns = is_cut ? 5 * NS_PER_S : kept.duration_ns;
        assert_int_equal(
            candidate_write(&run, &(struct candidate){&kept, .whole = &run.exact}, &out, &error),
            0);
        assert_non_null(strstr(text_get(&out), "\nduration: 20s\n"));
        assert_int_equal(strstr(text_get(&out), "steps:\n    duration: 5s\n") != NULL, is_cut);
        assert_int_equal(strstr(text_get(&out), "# This run ends after ") != NULL, is_cut);
        text_free(&out);
    }
    failed_run_free(&run);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_must_keep_its_signature),
        cmocka_unit_test(a_branch_that_ends_early_explains_its_two_durations),
    };
    return cmocka_run_group_tests_name("candidates", tests, NULL, NULL);
}

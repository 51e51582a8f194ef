/* These tests run the steps of examples/ci/github.yaml with bash -e, as GitHub's runner does. */
#include "tests/integration/sever.h"

/* Runs `before` and then the step in the directory `name`, which also receives the summary. */
static int run_step(const char *name, const char *step, const char *before, struct text *output)
{
    static const char script[] =
        "step=$(sed -n \"/- name: $3/,/^      - /{/^ *TOKEN: /d; s/^          //p}\" "
        "\"$1/examples/ci/github.yaml\")\n"
        "mkdir -p \"$2/results\" && cd \"$2\" || exit 99\n"
        "GITHUB_STEP_SUMMARY=summary exec bash -e -c \"$4; $step\"";
    const char *source = getenv("SEVER_SOURCE_DIR");
    char path[256];
    const char *argv[] = {
        "sh", "-c",   script, "sh", source ? source : ".", path_of(path, sizeof(path), name, ""),
        step, before, NULL};
    return child_run(argv, NULL, "", output);
}

static void cluster_output_cannot_inject_workflow_commands(void **state)
{
    (void)state;
    struct text output = {0}, expected = {0};
    char token[64];
    expect_code(
        run_step("run", "Run the", "docker() { echo 'n1: ##[error]no'; return 3; }", &output),
        UNKNOWN, &output);
    assert_int_equal(sscanf(text_get(&output), "::stop-commands::%63s", token), 1);
    text_append(&expected, "::stop-commands::%s\nn1: ##[error]no\n::%s::\n", token, token);
    assert_string_equal(text_get(&output), text_get(&expected));
    text_free(&expected);
    text_free(&output);
}

static void a_push_runs_the_suite_and_the_schedule_searches(void **state)
{
    (void)state;
    struct text output = {0};
#define ECHOING_DOCKER "SUITE=chaos SEARCH=random.yaml; docker() { echo \"$@\"; }; "
    expect_code(run_step("push", "Run the", ECHOING_DOCKER "GITHUB_EVENT_NAME=push", &output), 0,
                &output);
    assert_non_null(strstr(text_get(&output), " sever test chaos --no-skips --out results\n"));
    expect_code(run_step("night", "Run the", ECHOING_DOCKER "GITHUB_EVENT_NAME=schedule", &output),
                0, &output);
    assert_non_null(strstr(text_get(&output), " sever run random.yaml --time 30m --seed "));
    expect_code(run_step("night", "Report",
                         "mkdir results/seed-4; printf 'FAIL     a\\nverdict: fail\\n' "
                         ">results/seed-4/report.txt",
                         &output),
                0, &output);
    assert_non_null(strstr(text_get(&output), "::error::FAIL     a\n"));
    text_free(&output);
}

/* This stand-in for Docker pulls only after a login with the job's token. */
#define PRIVATE_REGISTRY                                                                           \
    "IMAGE=ghcr.io/Some-Owner/sever GITHUB_ACTOR=someone; "                                        \
    "docker() { case $1 in login) cat >token ;; pull) grep -qx right token ;; "                    \
    "*) echo \"$@\" ;; esac; }"

static void a_private_image_is_pulled_after_a_login(void **state)
{
    (void)state;
    struct text output = {0};
    expect_code(run_step("pull", "Pull the", PRIVATE_REGISTRY "; TOKEN=right", &output), 0,
                &output);
    assert_string_equal(text_get(&output), "tag ghcr.io/some-owner/sever sever\n");
    expect_code(run_step("pull", "Pull the", PRIVATE_REGISTRY "; TOKEN=wrong", &output), 1,
                &output);
    assert_non_null(strstr(text_get(&output), "Manage Actions access"));
    text_free(&output);
}

static void a_long_summary_keeps_its_verdict(void **state)
{
    (void)state;
    struct text output = {0};
    expect_code(run_step("long", "Report",
                         "{ seq 300000; echo 'FAIL     a: 5 %0A'; } >results/report.txt", &output),
                0, &output);
    assert_string_equal(text_get(&output), "::error::FAIL     a: 5 %250A\n");
    char *summary = read_file("long", "summary");
    assert_compare(strlen(summary), <, 1 << 20);
    assert_memory_equal(summary, "    ", 4); /* The whole summary is a code block. */
    assert_int_equal(count_of(summary, "\n"), count_of(summary, "\n    ") + 1);
    assert_non_null(strstr(summary, "\n    FAIL     a: 5 %0A\n"));
    free(summary);
    text_free(&output);
}

static void a_passed_or_missing_run_prints_no_annotation(void **state)
{
    (void)state;
    struct text output = {0};
    expect_code(run_step("pass", "Report", "echo 'PASS     a' >results/report.txt", &output), 0,
                &output);
    expect_code(run_step("none", "Report", ":", &output), 0, &output);
    assert_string_equal(text_get(&output), "");
    text_free(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cluster_output_cannot_inject_workflow_commands),
        cmocka_unit_test(a_push_runs_the_suite_and_the_schedule_searches),
        cmocka_unit_test(a_private_image_is_pulled_after_a_login),
        cmocka_unit_test(a_long_summary_keeps_its_verdict),
        cmocka_unit_test(a_passed_or_missing_run_prints_no_annotation),
    };
    return cmocka_run_group_tests_name("github", tests, sever_set_up, sever_tear_down);
}

/* sever sim: examples under virtual time. */
#include "tests/integration/lib/examples.h"

#include <signal.h>

enum { SEEDS = 400 };

/* Simulates an example. `out` is the run directory, or NULL. */
static int simulate(const char *name, const char *out, const char *const more[],
                    struct text *output)
{
    char file[512], directory[256];
    struct child child;
    const char *argv[16] = {sever, "sim", example(name, file, sizeof(file))};
    size_t count = 3;
    if (out) {
        argv[count++] = "--out";
        argv[count++] = path_of(directory, sizeof(directory), out, "");
    }
    for (; *more; more++)
        argv[count++] = *more;
    text_clear(output);
    start_program(&child, argv);
    return child_finish(&child, output);
}

static void expect_the_same(const char *one, const char *other, const char *name)
{
    char *a = read_file(one, name), *b = read_file(other, name);
    assert_compare(strlen(a), >, 100);
    assert_string_equal(a, b);
    free(a);
    free(b);
}

static void the_split_brain_example_passes(void **state)
{
    (void)state;
    struct text output = {0};
    expect_code(simulate("split-brain/three.yaml", NULL, (const char *const[]){NULL}, &output),
                PASS, &output);
    const char *text = text_get(&output);
    assert_non_null(strstr(text, "simulated: 12s in "));
    assert_non_null(strstr(text, " is the leader in term "));
    assert_non_null(strstr(text, "   3.000s  "));
    assert_non_null(strstr(text, "; majority n"));
    assert_non_null(strstr(text, "PASS     minority stops within 2s"));
    assert_non_null(strstr(text, "verdict: pass (seed 1)"));
    assert_null(strstr(text, "files:"));
    text_free(&output);
}

/* The seed and the command of a verdict in JSON, which the caller frees. */
static json_t *read_verdict(const struct text *output)
{
    json_error_t error;
    json_t *verdict = json_loads(text_get(output), 0, &error);
    if (!verdict)
        fail_msg("%d: %s: %s", error.line, error.text, text_get(output));
    return verdict;
}

static void a_failure_from_a_search_is_reproducible(void **state)
{
    (void)state;
    char count[16], seed[32];
    struct text output = {0};
    snprintf(count, sizeof(count), "%d", SEEDS);
    const char *const search[] = {"--search", count,   "--json",      "--no-shrink",
                                  "--",       "--bug", "half-quorum", NULL};
    expect_code(simulate("split-brain/three.yaml", "found", search, &output), FAIL, &output);
    json_t *verdict = read_verdict(&output);
    json_int_t found = json_integer_value(json_object_get(verdict, "seed"));
    snprintf(seed, sizeof(seed), "%lld", (long long)found);
    const json_t *searched = json_object_get(verdict, "searched");
    assert_int_equal(json_integer_value(json_object_get(searched, "seeds")), found);
    const char *again = json_string_value(json_object_get(verdict, "again"));
    assert_non_null(strstr(again, "sever sim "));
    assert_non_null(strstr(again, " -- --bug half-quorum"));
    assert_non_null(strstr(json_string_value(json_object_get(verdict, "real")), "sever run "));

    char shell[1024], directory[256];
    struct child child;
    snprintf(shell, sizeof(shell), "%.*s --out %s%s", (int)(strstr(again, " --") - again), again,
             path_of(directory, sizeof(directory), "again", ""), strstr(again, " --"));
    const char *const argv[] = {"sh", "-c", shell, NULL};
    text_clear(&output);
    start_program(&child, argv);
    expect_code(child_finish(&child, &output), FAIL, &output);
    assert_non_null(strstr(text_get(&output), "why:"));
    expect_the_same("found", "again", "history.jsonl");
    expect_the_same("found", "again", "n2/log"); /* n2 is the first leader. */
    char *page = read_file("again", "report.html");
    assert_non_null(strstr(page, "Node logs"));
    free(page);
    json_decref(verdict);
    text_free(&output);
}

static void seeds_that_all_pass_are_counted(void **state)
{
    (void)state;
    struct text output = {0};
    const char *const search[] = {"--seed=7", "--search=20", NULL};
    expect_code(simulate("apkv/split.yaml", NULL, search, &output), PASS, &output);
    assert_non_null(strstr(text_get(&output), "seeds:   20 tried, starting at 7: all pass\n"));
    assert_non_null(strstr(text_get(&output), "covered: 20 seeds (20 pass), "));
    assert_non_null(strstr(text_get(&output), "faults:  20 partition"));
    assert_null(strstr(text_get(&output), "leads"));
    text_free(&output);
}

static void an_experiment_that_cannot_be_simulated_is_refused(void **state)
{
    (void)state;
    struct text output = {0};
    const char *const none[] = {NULL}, *const json[] = {"--json", NULL};
    expect_code(simulate("etcd/leader-isolated.yaml", NULL, none, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "sever run"));
    expect_code(simulate("no-such.yaml", NULL, json, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "\"verdict\": \"cannot run\""));
    const char *const wrong[] = {"--", "--bug", "no-such-bug", NULL};
    expect_code(simulate("split-brain/three.yaml", NULL, wrong, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "no-such-bug"));
    text_free(&output);
}

static void a_search_ends_when_it_is_interrupted(void **state)
{
    (void)state;
    char file[512];
    struct child child;
    struct text output = {0};
    const char *const argv[] = {sever, "sim", example("split-brain/three.yaml", file, sizeof(file)),
                                "--search=1000000", NULL};
    start_program(&child, argv);
    await_line(&child, "of 1000000 seeds in 2 s");
    assert_int_equal(kill(child.pid, SIGINT), 0);
    expect_code(child_finish(&child, &output), 128 + SIGINT, &output);
    assert_non_null(strstr(text_get(&output), "interrupted after"));
    text_free(&output);
}

static void a_real_run_never_passes_the_invariants(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("inner.yaml", head, "duration: 1s\nexpect: [linearizable, invariants hold]\n");
    expect_code(run("inner.yaml", "refused", (const char *const[]){NULL}, &output), CANNOT_RUN,
                &output);
    assert_non_null(strstr(text_get(&output), "only sever sim can check invariants"));
    write_experiment("both.yaml", head,
                     "duration: 1s\nexpect: [invariants hold in simulation, linearizable]\n");
    expect_code(run("both.yaml", "warned", (const char *const[]){NULL}, &output), PASS, &output);
    assert_non_null(strstr(text_get(&output), "'invariants hold in simulation' is not checked"));
    assert_null(strstr(text_get(&output), "PASS     invariants"));
    text_free(&output);
}

static void a_long_simulation_shows_its_progress(void **state)
{
    (void)state;
    char file[256];
    struct child child;
    write_experiment("long.yaml", head, "duration: 10h\nexpect: [linearizable]\n");
    const char *const argv[] = {sever, "sim", path_of(file, sizeof(file), "long.yaml", ""), NULL};
    start_program(&child, argv);
    await_line(&child, " s of 36000s in ");
    child_kill(&child);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_split_brain_example_passes),
        cmocka_unit_test(a_failure_from_a_search_is_reproducible),
        cmocka_unit_test(seeds_that_all_pass_are_counted),
        cmocka_unit_test(an_experiment_that_cannot_be_simulated_is_refused),
        cmocka_unit_test(a_search_ends_when_it_is_interrupted),
        cmocka_unit_test(a_real_run_never_passes_the_invariants),
        cmocka_unit_test(a_long_simulation_shows_its_progress),
    };
    return cmocka_run_group_tests_name("sim", tests, sever_set_up, sever_tear_down);
}

/* Searches with real processes, and the cluster that --hold keeps running. */
#include "tests/integration/lib/sever.h"

#include <signal.h>

/* One response is enough to violate this expectation. */
static const char failing[] = "duration: 2s\n"
                              "timeline: [{at: 1700ms, pause: n3}]\n"
                              "expect: [availability at most 0%]\n";

static bool exists(const char *name, const char *file)
{
    char path[256];
    return access(path_of(path, sizeof(path), name, file), F_OK) == 0;
}

static void only_the_first_runs_of_a_cause_keep_their_files(void **state)
{
    (void)state;
    struct text output = {0};
    const char *const more[] = {"--search=4", "--jobs=4", "--keep-going", "--json", NULL};
    write_experiment("failing.yaml", head, failing);
    expect_code(run("failing.yaml", "all", more, &output), FAIL, &output);
    json_t *verdict = json_loads(text_get(&output), 0, NULL);
    int seed, seeds, failures, pauses, count;
    const char *directory;
    assert_int_equal(json_unpack(verdict, "{s:i, s:s, s:{s:i, s:{s:i}, s:{s:i}, s:[{s:i}]}}",
                                 "seed", &seed, "directory", &directory, "searched", "seeds",
                                 &seeds, "verdicts", "fail", &failures, "faults", "pause", &pauses,
                                 "distinct_causes", "count", &count),
                     0);
    assert_true(seed == 1 && seeds == 4 && failures == 4 && pauses == 4 && count == 4);
    assert_non_null(strstr(directory, "/all/seed-1"));
    assert_true(exists("all", "seed-3/report.html"));
    assert_false(exists("all", "seed-4"));
    char *page = read_file("all", "index.html");
    assert_non_null(strstr(page, "fail in 4 seeds"));
    assert_non_null(strstr(page, "href=\"seed-3/report.html\""));
    free(page);
    char *junit = read_file("all", "junit.xml");
    assert_non_null(strstr(junit, "failures=\"1\""));
    assert_non_null(strstr(junit, "fail in 4 seeds"));
    free(junit);
    json_decref(verdict);
    text_free(&output);
}

static void an_interrupted_search_leaves_a_summary_and_no_process(void **state)
{
    (void)state;
    struct child child;
    const char *const more[] = {"--time=1h", "--jobs=2", NULL};
    write_experiment("long.yaml", head, "duration: 10m\nexpect: [linearizable]\n");
    start(&child, "long.yaml", "long", more);
    await_line(&child, "seed 1 is running");
    assert_int_equal(kill(child.pid, SIGINT), 0);
    expect_finish(&child, 128 + SIGINT, "interrupted after 0 seeds");
    char path[256];
    assert_int_equal(count_processes(path_of(path, sizeof(path), "long", "")), 0);
    assert_false(exists("long", "seed-1"));
    assert_true(exists("long", "junit.xml"));
}

static void a_failed_cluster_is_held_until_enter(void **state)
{
    (void)state;
    struct child child;
    const char *const more[] = {"--hold", NULL};
    write_experiment("failing.yaml", head, failing);
    start(&child, "failing.yaml", "held", more);
    await_line(&child, "verdict: fail");
    await_line(&child, "n3 is paused");
    await_line(&child, "Press Enter");
    assert_true(exists("held", "report.html") && exists("held", "severd.sock"));
    assert_compare(find_process("held", "raftkv --id n1"), >, 0);
    child_write(&child, "\n");
    expect_finish(&child, FAIL, "");
    expect_no_process("held");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_runs_of_a_cause_keep_their_files),
        cmocka_unit_test(an_interrupted_search_leaves_a_summary_and_no_process),
        cmocka_unit_test(a_failed_cluster_is_held_until_enter),
    };
    return cmocka_run_group_tests_name("run_search", tests, sever_set_up_in_memory,
                                       sever_tear_down);
}

/* Runs the commands of the README, and checks the references and experiments in all documents.
 * documents.py describes how a document marks what to expect. */
#include "tests/integration/lib/sever.h"

static void expect_success(const char *name, const char *first, const char *second)
{
    char script[512];
    struct child child;
    struct text output = {0};
    child_needs("python3");
    assert_non_null(getenv("SEVER_SOURCE_DIR"));
    snprintf(script, sizeof(script), "%s/tests/integration/documents/%s",
             getenv("SEVER_SOURCE_DIR"), name);
    const char *const words[] = {"python3", script, first, second, NULL};
    start_program(&child, words);
    expect_code(child_finish(&child, &output), 0, &output);
    text_free(&output);
}

static void run_script(const char *script, const char *argument, const char *name, bool in_memory)
{
    char directory[256];
    assert_int_equal(mkdir(path_of(directory, sizeof(directory), name, ""), 0700), 0);
    if (in_memory)
        keep_in_memory(directory);
    expect_success(script, argument, directory);
}

static void every_link_leads_somewhere(void **state)
{
    (void)state;
    expect_success("references.py", "links", NULL);
}

static void every_path_in_a_document_or_comment_exists(void **state)
{
    (void)state;
    expect_success("references.py", "paths", NULL);
}

static void the_architecture_diagram_matches_the_modules(void **state)
{
    (void)state;
    expect_success("references.py", "diagram", NULL);
}

static void the_commands_of_the_readme_work(void **state)
{
    become_as_asked(state);
    run_script("documents.py", "README.md", "readme", true);
}

static void every_complete_experiment_is_valid(void **state)
{
    (void)state;
    child_needs("etcd");
    child_needs("etcdctl");
    child_needs("redis-server");
    run_script("examples.py", "validate", "experiments", false);
}

static void every_cluster_of_raftkv_serves(void **state)
{
    become_as_asked(state);
    run_script("examples.py", "run", "clusters", true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_link_leads_somewhere),
        cmocka_unit_test(every_path_in_a_document_or_comment_exists),
        cmocka_unit_test(the_architecture_diagram_matches_the_modules),
        cmocka_unit_test(every_complete_experiment_is_valid),
        cmocka_unit_test(every_cluster_of_raftkv_serves),
        cmocka_unit_test(the_commands_of_the_readme_work),
    };
    return cmocka_run_group_tests_name("documents", tests, sever_set_up, sever_tear_down);
}

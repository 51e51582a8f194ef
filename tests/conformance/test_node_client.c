/* Runs the unmodified public Node client against severd. The steps are in node/drive.js. */
#include "tests/conformance/server.h"

#include <limits.h>

/* Finds the client's directory. If its installation failed, `skipped` gets the reason. */
static void find_client(char *directory, size_t size, char *skipped, size_t skipped_size)
{
    char path[PATH_MAX];
    files_find_built("conformance/node", directory, size);
    snprintf(path, sizeof(path), "%s/skipped", directory);
    FILE *file = fopen(path, "r");
    skipped[0] = '\0';
    if (!file)
        return;
    if (!fgets(skipped, (int)skipped_size, file))
        snprintf(skipped, skipped_size, "unknown reason");
    fclose(file);
}

/* The tests must use whichever npm registry the user has configured. */
static void the_lock_file_names_no_registry(void **state)
{
    (void)state;
    char directory[PATH_MAX], path[PATH_MAX + 32], skipped[256], line[4096];
    size_t packages = 0;
    find_client(directory, sizeof(directory), skipped, sizeof(skipped));
    snprintf(path, sizeof(path), "%s/package-lock.json", directory);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    while (fgets(line, sizeof(line), file)) {
        assert_null(strstr(line, "\"resolved\""));
        packages += strstr(line, "\"integrity\"") != NULL;
    }
    fclose(file);
    assert_compare(packages, >, 0);
}

static void every_node_client_operation_works(void **state)
{
    (void)state;
    struct server server;
    struct text output = {0};
    char directory[PATH_MAX], script[PATH_MAX + 32], skipped[256];
    find_client(directory, sizeof(directory), skipped, sizeof(skipped));
    if (skipped[0])
        skip_because("the public client could not be installed: %s", skipped);
    snprintf(script, sizeof(script), "%s/drive.js", directory);
    server_start(&server, NULL, NULL);
    const char *const argv[] = {"node", script, server.url, NULL};
    int code = child_run(argv, NULL, NULL, &output);
    if (code != 0 || !strstr(text_get(&output), "all passed\n"))
        fail_msg("exit %d\n%s", code, text_get(&output));
    text_free(&output);
    server_stop(&server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lock_file_names_no_registry),
        cmocka_unit_test(every_node_client_operation_works),
    };
    return cmocka_run_group_tests_name("node client", tests, NULL, NULL);
}

/* A workload that reads a growing set keeps its history small, and the other commands read it. */
#include "tests/integration/lib/sever.h"

#include <signal.h>

static void write_ledger(const char *duration, char *path, size_t size)
{
    char top[64];
    snprintf(top, sizeof(top), "name: ledger\nduration: %s\n", duration);
    path_of(path, size, "ledger.yaml", "");
    write_experiment(
        "ledger.yaml", top,
        "cluster:\n"
        "  system: apkv\n"
        "  nodes: 2\n"
        "  command: [apkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"
        "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"
        "  ports: {client: 6379, peer: 16379}\n"
        "  peers: '{name}={address}:{port.peer}'\n"
        "workload: {kind: set, clients: 2, rate: 1000, mix: {add: 50, read: 40, remove: 10}}\n"
        "expect:\n"
        "  - additions stand in order\n");
}

static void expect_pass(const char *const argv[], struct text *output)
{
    struct child child;
    text_clear(output);
    start_program(&child, argv);
    expect_code(child_finish(&child, output), PASS, output);
}

static void a_simulation_records_set_reads_as_differences(void **state)
{
    (void)state;
    char file[512], directory[256], history[256];
    struct text output = {0};
    write_ledger("1500ms", file, sizeof(file));
    path_of(directory, sizeof(directory), "sim", "");
    expect_pass((const char *const[]){sever, "sim", file, "--out", directory, NULL}, &output);
    assert_null(strstr(text_get(&output), "warning"));
    char *lines = read_file("sim", "history.jsonl");
    assert_compare(count_of(lines, "\"difference\":{\"size\":"), >, 100);
    assert_compare(strlen(lines), <, 300 * count_of(lines, "\n"));
    free(lines);

    path_of(history, sizeof(history), "sim", "history.jsonl");
    expect_pass((const char *const[]){sever, "check", history, NULL}, &output);
    expect_pass((const char *const[]){sever, "report", directory, NULL}, &output);
    text_free(&output);
}

static void a_long_run_starts_with_a_warning(void **state)
{
    (void)state;
    char file[512];
    struct child child;
    struct text output = {0};
    write_ledger("600s", file, sizeof(file));
    start_program(&child, (const char *const[]){sever, "sim", file, NULL});
    await_line(&child, "grows with the square of its duration");
    assert_int_equal(kill(child.pid, SIGKILL), 0);
    child_finish(&child, &output);
    text_free(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_simulation_records_set_reads_as_differences),
        cmocka_unit_test(a_long_run_starts_with_a_warning),
    };
    return cmocka_run_group_tests_name("set_reads", tests, sever_set_up, sever_tear_down);
}

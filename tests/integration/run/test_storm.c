/* Runs a short version of examples/storm, with more clients than the default descriptor limit.
 * Their retries keep down a database that has little spare capacity.
 * tests/unit/chaos/workload/test_retry.c shows in virtual time that backoff lets it recover. */
#include "tests/integration/lib/sever.h"

static const char storm[] =
    "name: a short storm\n"
    "duration: 8s\n"
    "cluster:\n"
    "  nodes: [db]\n"
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p,\n"
    "            '{port.client}', --data, '{dir}', --work, 4ms]\n"
    "  ports: {client: 6379}\n"
    "  leader: 'role:leader'\n"
    "  ready: {within: 30s}\n"
    "workload: {kind: register, clients: 1000, rate: 200, timeout: 500ms,\n"
    "           retry: every 500ms}\n"
    "timeline: [{at: 1s, kill: db}, {at: 3s, restart: db}]\n"
    "expect: [recovers within 2s, availability before faults at least 1%]\n";

static void a_retry_storm_keeps_the_database_down(void **state)
{
    (void)state;
    char directory[256], file[256];
    struct text output = {0};
    write_experiment("storm.yaml", storm, "");
    const char *run[] = {"sh",
                         "-c",
                         "ulimit -Sn 1024; exec \"$@\"",
                         "sh",
                         sever,
                         "run",
                         path_of(file, sizeof(file), "storm.yaml", ""),
                         "--out",
                         path_of(directory, sizeof(directory), "storm", ""),
                         NULL};
    expect_code(child_run(run, NULL, "", &output), FAIL, &output);
    assert_non_null(strstr(text_get(&output), "FAIL     recovers within 2s"));
    assert_non_null(strstr(text_get(&output), "PASS     availability before faults"));
    text_free(&output);
    char *history = read_file("storm", "history.jsonl");
    assert_null(strstr(history, "Too many open files"));
    free(history);
    char *page = read_file("storm", "report.html");
    assert_non_null(strstr(page, "Requests per second, including retries"));
    free(page);
}

/* A busy machine slows the database, so the lesson needs a safety margin. */
static void backoff_has_room_for_a_slower_database(void **state)
{
    (void)state;
    char file[512], directory[256];
    struct text output = {0};
    const char *source = getenv("SEVER_SOURCE_DIR");
    snprintf(file, sizeof(file), "%s/examples/storm/backoff.yaml", source ? source : ".");
    const char *slower = "sed 's/work, 3333us/work, 4000us/' \"$1\" >\"$2.yaml\" && grep -q 4000us "
                         "\"$2.yaml\" && exec \"$0\" sim \"$2.yaml\" --search 5 --out \"$2\"";
    const char *argv[] = {
        "sh", "-c", slower, sever, file, path_of(directory, sizeof(directory), "slower", ""), NULL};
    expect_code(child_run(argv, NULL, "", &output), PASS, &output);
    text_free(&output);
}

/* The clients of the paused follower send their increments again to the next node. When the
 * follower resumes, it forwards the first copies. */
static const char resending[] =
    "name: resending\n"
    "duration: 3s\n"
    "cluster:\n"
    "  nodes: 3\n"
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p, '{port.client}',\n"
    "            --peer-port, '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"
    "  ports: {client: 6379, peer: 16379}\n"
    "  peers: '{name}={address}:{port.peer}'\n"
    "  leader: 'role:leader'\n"
    "  ready: {within: 30s}\n"
    "timeline: [{at: 1s, pause: follower, for: 600ms}]\n"
    "expect: [counter adds up]\n"
    "workload:\n"
    "  kind: counter\n"
    "  clients: 9\n"
    "  readers: 3\n"
    "  mix: {add: 1}\n"
    "  timeout: 300ms\n"
    "  failover: true\n"
    "  retry: every 50ms\n";

static void expect_resending(const char *command, const char *mode, int code)
{
    char directory[256], file[256], name[32];
    struct text output = {0};
    snprintf(name, sizeof(name), "resend-%s-%d", command, code);
    write_experiment("resend.yaml", resending, mode);
    const char *argv[] = {sever,
                          command,
                          path_of(file, sizeof(file), "resend.yaml", ""),
                          "--out",
                          path_of(directory, sizeof(directory), name, ""),
                          NULL};
    expect_code(child_run(argv, NULL, "", &output), code, &output);
    text_free(&output);
}

/* Only the simulator runs without sessions, because a duplicate depends on timing. */
static void a_write_that_is_resent_to_another_node_counts_once_in_a_session(void **state)
{
    (void)state;
    expect_resending("sim", "  resend: without sessions\n", FAIL);
    expect_resending("sim", "  resend: with sessions\n", PASS);
    expect_resending("run", "  resend: with sessions\n", PASS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_retry_storm_keeps_the_database_down),
        cmocka_unit_test(backoff_has_room_for_a_slower_database),
        cmocka_unit_test(a_write_that_is_resent_to_another_node_counts_once_in_a_session),
    };
    return cmocka_run_group_tests_name("storm", tests, sever_set_up_in_memory, sever_tear_down);
}

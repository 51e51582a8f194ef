/* Tests external clients: the programs of examples/clients, shell commands and HTTP. It also checks
 * how their mistakes are reported. */
#include "tests/integration/lib/sever.h"

/* The cluster has three raftkv nodes, and each test supplies the client. */
static const char cluster[] =
    "name: clients\n"
    "cluster:\n"
    "  nodes: 3\n"
    "  command: [raftkv, --id, '{name}', --bind, '{address}', -p, '{port.client}', --peer-port,\n"
    "            '{port.peer}', --peers, '{peers}', --data, '{dir}']\n"
    "  ports: {client: 6379, peer: 16379}\n"
    "  peers: '{name}={address}:{port.peer}'\n"
    "  ready: {within: 30s}\n"
    "  system: client\n";

static const char split[] =
    "duration: " SPLIT_DURATION "\n"
    "workload: {kind: register, clients: 3, keys: 2, rate: 60, timeout: 5s}\n"
    "timeline:\n"
    "  - {at: 2s, isolate: n1}\n" /* Slow clients need time for their first answers. */
    "expect:\n"
    "  - linearizable\n"
    "  - minority stops within " SPLIT_STOPS "\n";

/* Writes an experiment whose cluster has these lines, too. */
static void write_with(const char *name, const char *client, const char *rest)
{
    struct text text = {0};
    text_append(&text, "%s%s\n%s", cluster, client, rest);
    write_experiment(name, text_get(&text), "");
    text_free(&text);
}

/* Writes `text`, with the first string of each pair replaced by the second. */
static void write_changed(const char *name, const char *text, const char *const (*pairs)[2],
                          size_t count)
{
    char *changed = memory_copy_text(text);
    for (size_t i = 0; i < count; i++) {
        struct text next = {0};
        const char *at = strstr(changed, pairs[i][0]);
        assert_non_null(at);
        text_append(&next, "%.*s%s%s", (int)(at - changed), changed, pairs[i][1],
                    at + strlen(pairs[i][0]));
        free(changed);
        changed = next.data;
    }
    write_experiment(name, changed, "");
    free(changed);
}

/* The runs mostly wait, so they run together. */
static void a_program_in_any_language_gives_a_verdict(void **state)
{
    (void)state;
    static const char *const languages[] = {"py", "js", "sh"};
    enum { LANGUAGES = sizeof(languages) / sizeof(languages[0]) };
    struct child children[LANGUAGES];
    const char *source = getenv("SEVER_SOURCE_DIR");
    child_needs("python3");
    child_needs("node");
    child_needs("redis-cli");
    for (size_t i = 0; i < LANGUAGES; i++) {
        char client[512], name[32];
        snprintf(client, sizeof(client),
                 "  client: {command: ['%s/examples/clients/driver.%s', '{address}', "
                 "'{port.client}']}\n",
                 source ? source : ".", languages[i]);
        snprintf(name, sizeof(name), "%s.yaml", languages[i]);
        write_with(name, client, split);
        start(&children[i], name, languages[i], NULL);
    }
    for (size_t i = 0; i < LANGUAGES; i++) {
        struct text event_log = {0};
        expect_code(child_finish(&children[i], &event_log), PASS, &event_log);
        expect_no_process(languages[i]);
        text_free(&event_log);
    }
}

/* The commands run inside the lab, and one of them reports the leader. */
static void commands_give_a_verdict(void **state)
{
    (void)state;
    static const char client[] =
        "  network: lab\n"
        "  client:\n"
        "    read: \"redis-cli -h {address} get k{key}\"\n"
        "    write: \"redis-cli -e -h {address} set k{key} {value}\"\n"
        "    cas: \"redis-cli -e -h {address} cas k{key} {from} {to}\"\n"
        "    role: \"redis-cli -h {address} info | sed -n 's/^role:\\\\([a-z]*\\\\).*/\\\\1/p'\"\n"
        "    refused: 'NOQUORUM|NOTDONE|refused'\n"
        "    mismatch: '^0$'\n";
    struct text event_log = {0};
    child_needs("redis-cli");
    become_as_asked(state);
    write_with("commands.yaml", client, split);
    expect_code(run("commands.yaml", as_nobody ? "nobody" : "commands", NULL, &event_log), PASS,
                &event_log);
    assert_non_null(strstr(text_get(&event_log), " is the leader"));
    text_free(&event_log);
}

static void a_caching_client_causes_stale_reads(void **state)
{
    (void)state;
    /* Each node's answer to a read is the first value that was ever read there. */
    static const char client[] =
        "  client:\n"
        "    read: 'test -s {dir}/seen || redis-cli -e -h {address} -p {port.client} get k1 |\n"
        "           grep . >{dir}/seen; cat {dir}/seen'\n"
        "    write: 'redis-cli -e -h {address} -p {port.client} set k1 {value}'\n";
    static const char calm[] =
        "duration: 4s\n"
        "workload: {kind: register, clients: 3, keys: 1, rate: 30, timeout: 20s}\n"
        "expect: [linearizable]\n";
    struct text event_log = {0};
    child_needs("redis-cli");
    write_with("old.yaml", client, calm);
    expect_code(run("old.yaml", "old", NULL, &event_log), FAIL, &event_log);
    text_free(&event_log);
}

static void a_client_that_fails_to_start_is_reported_with_its_log(void **state)
{
    (void)state;
    struct text event_log = {0};
    as_nobody = false;
    write_with("never.yaml",
               "  client: {command: [sh, -c, 'echo no module named kazoo >&2; exit 1']}\n", split);
    static const char *const soon[][2] = {{"within: 30s", "within: 2s"}};
    char *file = read_file("never.yaml", "");
    write_changed("never.yaml", file, soon, 1);
    expect_code(run("never.yaml", "never", NULL, &event_log), CANNOT_RUN, &event_log);
    assert_non_null(
        strstr(text_get(&event_log),
               "n1 is not ready: its program ended, exit status 1: no module named kazoo"));
    free(file);
    text_free(&event_log);
}

static void a_ready_check_that_depends_on_setup_gets_advice(void **state)
{
    (void)state;
    struct text event_log = {0};
    as_nobody = false;
    write_with(
        "order.yaml",
        "  client: {ready: 'false', setup: 'true', read: ': {key}', write: ': {key} {value}'}\n",
        split);
    static const char *const soon[][2] = {{"within: 30s", "within: 2s"}};
    char *file = read_file("order.yaml", "");
    write_changed("order.yaml", file, soon, 1);
    expect_code(run("order.yaml", "order", NULL, &event_log), CANNOT_RUN, &event_log);
    assert_non_null(
        strstr(text_get(&event_log), "'setup' never ran: it runs only when every node is ready"));
    free(file);
    text_free(&event_log);
}

/* The second node needs a file from the first, so the start order matters. */
static void nodes_start_in_order_before_the_once_command(void **state)
{
    (void)state;
    static const char client[] = "  start: one by one\n"
                                 "  once: [sh, -c, 'echo tried >>{dir}/once; test $(wc -l "
                                 "<{dir}/once) -ge 3']\n"
                                 "  client: {read: 'true', write: ': {value}'}\n";
    static const char calm[] = "duration: 500ms\n"
                               "workload: {kind: register, clients: 1, rate: 40, timeout: 20s}\n"
                               "expect: [availability at least 0%]\n";
    struct text event_log = {0};
    write_with("once.yaml", client, calm);
    expect_code(run("once.yaml", "once", NULL, &event_log), PASS, &event_log);
    char *tries = read_file("once", "n1/data/once");
    assert_string_equal(tries, "tried\ntried\ntried\n");
    free(tries);
    text_free(&event_log);
}

#define SLEEPS "  command: [sleep, '1000']\n"

/* These nodes are idle. Their clients answer from files beside the node directories. */
static const char idle[] = "name: clients\n"
                           "duration: 500ms\n"
                           "expect: [availability at least 0%]\n"
                           "cluster:\n"
                           "  nodes: 2\n"
                           "  ports: {client: 7000}\n"
                           "  ready: {within: 30s}\n"
                           "  system: client\n";

/* Without `final` the client uses `read`, and without a known leader it reads any node. */
static void the_final_set_read_falls_back_to_read(void **state)
{
    (void)state;
    static const char *const questions[] = {"read", "final"};
    for (size_t i = 0; i < 2; i++) {
        struct text rest = {0}, event_log = {0};
        text_append(&rest,
                    SLEEPS
                    "  client: {add: 'echo {value} >>{dir}/../../all', %s: 'cat {dir}/../../all || "
                    "true'}\n"
                    "workload: {kind: set, clients: 2, rate: 20, timeout: 20s}\n",
                    questions[i]);
        write_experiment("set.yaml", idle, text_get(&rest));
        expect_code(run("set.yaml", questions[i], NULL, &event_log), PASS, &event_log);
        assert_non_null(strstr(text_get(&event_log), " elements read on n"));
        text_free(&rest);
        text_free(&event_log);
    }
}

/* The role query takes longer than the last step. */
static void the_final_leader_is_queried_after_the_last_step(void **state)
{
    (void)state;
    static const char rest[] =
        SLEEPS "  client:\n"
               "    ready: 'true'\n"
               "    role: 'was=$(cat {dir}/../../leader || echo n1); sleep 1;\n"
               "           test $was = {name} && echo leader || echo follower'\n"
               "    add: ': {value}; echo n2 >{dir}/../../leader'\n"
               "    final: 'echo'\n"
               "workload: {kind: set, clients: 2, rate: 20, timeout: 20s}\n";
    struct text event_log = {0};
    write_experiment("leads.yaml", idle, rest);
    expect_code(run("leads.yaml", "leads", NULL, &event_log), PASS, &event_log);
    assert_non_null(strstr(text_get(&event_log), "0 elements read on n2"));
    text_free(&event_log);
}

/* Redis counts correctly, whereas the second client keeps returning the same value. */
static void a_correct_counter_passes_and_a_stuck_one_fails(void **state)
{
    (void)state;
    static const struct {
        const char *read;
        int code;
    } reads[] = {{"redis-cli -h {address} get c", PASS},
                 {"redis-cli -h {address} get c | grep -q . && echo 999999 || true", FAIL}};
    child_needs("redis-server");
    child_needs("redis-cli");
    static const char *const files[] = {"counter.yaml", "same.yaml"};
    static const char *const names[] = {"counter", "same"};
    struct child children[2];
    for (size_t i = 0; i < 2; i++) {
        struct text text = {0};
        text_append(&text,
                    "name: counter\nduration: 3s\n"
                    "cluster:\n"
                    "  nodes: 1\n  ports: {client: 6379}\n  ready: {within: 30s}\n"
                    "  system: client\n"
                    "  command: [redis-server, --bind, '{address}', --save, '', --dir, '{dir}']\n"
                    "  client:\n"
                    "    ready: 'redis-cli -h {address} ping'\n"
                    "    add: 'redis-cli -e -h {address} incrby c {value}'\n"
                    "    read: '%s'\n"
                    "workload: {kind: counter, clients: 3, rate: 40, timeout: 20s}\n"
                    "expect: [counter adds up]\n",
                    reads[i].read);
        write_experiment(files[i], text_get(&text), "");
        start(&children[i], files[i], names[i], NULL);
        text_free(&text);
    }
    for (size_t i = 0; i < 2; i++) {
        expect_finish(&children[i], reads[i].code, "counter adds up");
        expect_no_process(names[i]);
    }
}

/* Each client keeps its own lists. */
static void transactions_on_unshared_state_fail(void **state)
{
    (void)state;
    static const char program[] =
        "import json, sys\n"
        "lists = {}\n"
        "def do(f, key, value):\n"
        "    if f == 'append': lists.setdefault(key, []).append(value)\n"
        "    return [f, key, value if f == 'append' else list(lists.get(key, []))]\n"
        "for message in map(json.loads, sys.stdin):\n"
        "    body = message['body']\n"
        "    said = {'type': body['type'] + '_ok', 'in_reply_to': body['msg_id']}\n"
        "    if body['type'] == 'txn': said['txn'] = [do(*step) for step in body['txn']]\n"
        "    print(json.dumps({'src': 'n1', 'dest': message['src'], 'body': said}), flush=True)\n";
    static const char rest[] =
        SLEEPS "  client: {command: [python3, alone.py]}\n"
               "workload: {kind: list-append, clients: 3, keys: 2, rate: 100, timeout: 20s}\n";
    struct text event_log = {0};
    child_needs("python3");
    write_experiment("alone.py", program, "");
    write_experiment("alone.yaml", idle, rest);
    char *text = read_file("alone.yaml", "");
    static const char *const judged[][2] = {
        {"availability at least 0%", "transactions fit serializable"}, {"500ms", "1500ms"}};
    write_changed("alone.yaml", text, judged, 2);
    expect_code(run("alone.yaml", "alone", NULL, &event_log), FAIL, &event_log);
    assert_non_null(strstr(text_get(&event_log), "; but T"));
    free(text);
    text_free(&event_log);
}

/* The first command of the line has written, and the second isn't there. */
static void a_partly_executed_shell_command_has_an_unknown_outcome(void **state)
{
    (void)state;
    static const char rest[] =
        SLEEPS "  client: {write: 'echo {value} >{dir}/value | no-such-filter', read: 'true'}\n"
               "workload: {kind: register, clients: 2, rate: 40, timeout: 20s, mix: {write: 1, "
               "read: 0, cas: 0}}\n";
    struct text event_log = {0};
    write_experiment("filter.yaml", idle, rest);
    expect_code(run("filter.yaml", "filter", NULL, &event_log), CANNOT_RUN, &event_log);
    assert_non_null(
        strstr(text_get(&event_log), "every 'write' was answered with 'no-such-filter"));
    assert_non_null(strstr(text_get(&event_log), " 0 refused, "));
    assert_null(strstr(text_get(&event_log), " 0 unknown"));
    text_free(&event_log);
}

static void background_processes_survive_the_once_command(void **state)
{
    static const char rest[] =
        "  network: lab\n"
        "  command: [sh, -c, '(sh -c \"while sleep 0.05; do date +%N >{dir}/beat; done\" &);\n"
        "            exec sleep 1000']\n"
        "  once: [sh, -c, 'test -s {dir}/beat']\n"
        "  client:\n"
        "    read: 'was=$(cat {dir}/beat); sleep 1; test \"$was\" != \"$(cat {dir}/beat)\"'\n"
        "workload: {kind: register, clients: 2, rate: 20, timeout: 20s}\n";
    struct text event_log = {0};
    become_as_asked(state);
    write_experiment("beat.yaml", idle, rest);
    expect_code(run("beat.yaml", as_nobody ? "beat-nobody" : "beat", NULL, &event_log), PASS,
                &event_log);
    text_free(&event_log);
}

/* This resembles a container, whose command only asks a daemon to start it. */
static void a_node_served_by_a_foreign_process_cannot_be_killed(void **state)
{
    (void)state;
    static const char rest[] = SLEEPS
        "  client:\n"
        "    ready: 'true'\n"
        "    read: 'true'\n"
        "    setup: \"python3 -c 'import socket, time; s = "
        "socket.create_server((\\\"{address}\\\",\n"
        "            {port.client})); open(\\\"{dir}/open\\\", \\\"w\\\"); time.sleep(1000)'\n"
        "            >/dev/null 2>&1 & until test -e {dir}/open; do sleep 0.1; done\"\n"
        "workload: {kind: register, clients: 1, rate: 20}\n"
        "timeline: [{at: 100ms, kill: n1}]\n";
    struct text event_log = {0};
    child_needs("python3");
    write_experiment("served.yaml", idle, rest);
    expect_code(run("served.yaml", "served", NULL, &event_log), CANNOT_RUN, &event_log);
    assert_non_null(strstr(text_get(&event_log), "n1 was killed but still has its ports open"));
    text_free(&event_log);
}

/* The first final read lasts until sever reports the wait, and then fails. */
static void a_slow_final_read_is_reported(void **state)
{
    (void)state;
    static const char rest[] =
        SLEEPS "  client:\n"
               "    ready: 'true'\n"
               "    add: 'echo {value} >>{dir}/set'\n"
               "    final: 'test -e {dir}/set || exit 0; mkdir {dir}/tried 2>/dev/null ||\n"
               "            exec cat {dir}/set; sleep 2; echo it is stuck >&2; exit 1'\n"
               "workload: {kind: set, clients: 1, rate: 20, final: n1, timeout: 20s}\n";
    struct text event_log = {0};
    write_experiment("stuck.yaml", idle, rest);
    expect_code(run("stuck.yaml", "stuck", NULL, &event_log), PASS, &event_log);
    const char *output = strstr(text_get(&event_log), "it is stuck");
    assert_non_null(output);
    assert_non_null(strstr(output, "verdict: "));
    text_free(&event_log);
}

static void a_node_that_never_opens_its_ports_is_named(void **state)
{
    (void)state;
    static const char rest[] = SLEEPS "  start: one by one\n"
                                      "  client: {read: 'true'}\n"
                                      "workload: {kind: register, clients: 1, rate: 20}\n";
    static const char *const soon[][2] = {{"within: 30s", "within: 500ms"}};
    struct text text = {0}, event_log = {0};
    text_append(&text, "%s%s", idle, rest);
    write_changed("closed.yaml", text_get(&text), soon, 1);
    expect_code(run("closed.yaml", "closed", NULL, &event_log), CANNOT_RUN, &event_log);
    assert_non_null(strstr(text_get(&event_log), "n1 has not opened all of its ports"));
    text_free(&text);
    text_free(&event_log);
}

/* Every second role query gets no response. */
static void a_failed_role_query_is_not_a_role_change(void **state)
{
    (void)state;
    static const char rest[] =
        SLEEPS "  client:\n"
               "    read: 'true'\n"
               "    role: 'if rm {dir}/told; then exit 1; fi; touch {dir}/told; echo leader 3'\n"
               "workload: {kind: register, clients: 1, rate: 20}\n";
    struct text event_log = {0};
    write_experiment("role.yaml", idle, rest);
    expect_code(run("role.yaml", "role", NULL, &event_log), PASS, &event_log);
    assert_int_equal(count_of(text_get(&event_log), "n1 is the leader in term 3"), 1);
    text_free(&event_log);
}

static void the_once_command_does_not_wait_for_an_exited_node(void **state)
{
    (void)state;
    static const char rest[] = "  command: [sh, -c, 'sleep 0.3; echo no licence; exit 4']\n"
                               "  once: ['false']\n"
                               "  client: {read: 'true'}\n"
                               "workload: {kind: register, clients: 1, rate: 20}\n";
    struct text event_log = {0};
    write_experiment("gone.yaml", idle, rest);
    expect_code(run("gone.yaml", "gone", NULL, &event_log), CANNOT_RUN, &event_log);
    assert_non_null(strstr(text_get(&event_log), "ended by itself, exit status 4: no licence"));
    text_free(&event_log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_in_any_language_gives_a_verdict),
        AS_BOTH(commands_give_a_verdict),
        cmocka_unit_test(a_caching_client_causes_stale_reads),
        cmocka_unit_test(a_client_that_fails_to_start_is_reported_with_its_log),
        cmocka_unit_test(a_ready_check_that_depends_on_setup_gets_advice),
        cmocka_unit_test(nodes_start_in_order_before_the_once_command),
        cmocka_unit_test(the_final_set_read_falls_back_to_read),
        cmocka_unit_test(the_final_leader_is_queried_after_the_last_step),
        cmocka_unit_test(a_correct_counter_passes_and_a_stuck_one_fails),
        cmocka_unit_test(transactions_on_unshared_state_fail),
        cmocka_unit_test(a_partly_executed_shell_command_has_an_unknown_outcome),
        AS_BOTH(background_processes_survive_the_once_command),
        cmocka_unit_test(a_node_served_by_a_foreign_process_cannot_be_killed),
        cmocka_unit_test(a_slow_final_read_is_reported),
        cmocka_unit_test(a_node_that_never_opens_its_ports_is_named),
        cmocka_unit_test(a_failed_role_query_is_not_a_role_change),
        cmocka_unit_test(the_once_command_does_not_wait_for_an_exited_node),
    };
    return cmocka_run_group_tests_name("clients", tests, sever_set_up_in_memory, sever_tear_down);
}

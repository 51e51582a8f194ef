/* Tests node sets, shapes, `stop`, `restart`, `run` and membership, both real and simulated. */
#include "tests/integration/lib/sever.h"

#define RAFTKV                                                                                     \
    "raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer} --peers "        \
    "{peers} --data {dir}"
#define CLUSTER(nodes, more)                                                                       \
    "name: steps\n"                                                                                \
    "cluster:\n"                                                                                   \
    "  nodes: " nodes "\n"                                                                         \
    "  command: " RAFTKV "\n"                                                                      \
    "  ports: {client: 6379, peer: 16379}\n"                                                       \
    "  peers: '{name}={address}:{port.peer}'\n"                                                    \
    "  leader: 'role:leader'\n"                                                                    \
    "  ready: {within: 30s}\n" more "workload: {kind: register, clients: 5, rate: 50}\n"

/* Simulates five nodes for 9 s, and checks the exit status and each NULL-terminated part. */
static void simulate(const char *rest, int status, const char *const parts[])
{
    char file[256];
    struct child child;
    struct text output = {0};
    write_experiment("sim.yaml", CLUSTER("5", "") "duration: 9s\n", rest);
    const char *argv[] = {sever, "sim", path_of(file, sizeof(file), "sim.yaml", ""), NULL};
    start_program(&child, argv);
    expect_code(child_finish(&child, &output), status, &output);
    for (size_t i = 0; parts[i]; i++)
        if (!strstr(text_get(&output), parts[i]))
            fail_msg("'%s' is missing from:\n%s", parts[i], text_get(&output));
    text_free(&output);
}

static void sets_of_nodes_are_simulated(void **state)
{
    (void)state;
    simulate("timeline:\n"
             "- {at: 1s, delay: {link: 'leader<->*', by: 5ms}}\n"
             "- {at: 1s, loss: {link: 'all<->all', by: 5%}}\n"
             "- {at: 2s, clear: all}\n"
             "- {at: 3s, isolate: n1,n2}\n"
             "- {at: 5s, heal: all}\n"
             "- {at: 5s, stop: rest}\n"
             "- {at: 5.5s, pause: all}\n"
             "- {at: 6s, resume: all}\n"
             "- {at: 6s, restart: all}\n"
             "expect: [linearizable, recovers within 2s]\n",
             PASS,
             (const char *const[]){"minority n1,n2: ", "of 14 links", "stop n3,n4,n5",
                                   "pause n1,n2:", "resume n1,n2:", "restart n3,n4,n5", NULL});
    simulate("timeline: [{at: 1s, resume: all}]\nexpect: [linearizable]\n", CANNOT_RUN,
             (const char *const[]){"'all' selects no nodes that are paused", NULL});
}

static void a_ring_and_a_bridge_have_no_minority(void **state)
{
    (void)state;
    simulate("timeline:\n"
             "- {at: 1s, split: ring}\n"
             "- {at: 3s, heal: all}\n"
             "- {at: 5s, split: bridge follower}\n"
             "expect: [minority stops within 1s]\n",
             UNKNOWN,
             (const char *const[]){"of 10 links", "of 8 links", "majority n1,n2,n3,n4,n5", NULL});
    simulate("timeline:\n"
             "- {at: 1s, split: 'bridge n3,n1,n2'}\n"
             "- {at: 3s, kill: n3}\n"
             "expect: [minority stops within 1s]\n",
             PASS, (const char *const[]){"minority n1,n2,n4,n5", NULL});
}

static void the_simulator_changes_arguments_but_starts_no_programs(void **state)
{
    (void)state;
    simulate("timeline: [{at: 1s, restart: {node: n1, command: '" RAFTKV " --nonsense'}}]\n"
             "expect: [linearizable]\n",
             CANNOT_RUN, (const char *const[]){"nonsense", NULL});
    simulate("timeline: [{at: 1s, restart: {node: n1, command: etcd}}]\nexpect: [linearizable]\n",
             CANNOT_RUN, (const char *const[]){"but not its program", NULL});
    simulate("timeline: [{at: 1s, run: date}]\nexpect: [linearizable]\n", CANNOT_RUN,
             (const char *const[]){"'run' can't be simulated", NULL});
}

static void expect_in_file(const char *name, const char *part)
{
    char *text = read_file("real", name);
    if (!strstr(text, part))
        fail_msg("'%s' is missing from %s:\n%s", part, name, text);
    free(text);
}

/* The further process of n3 ignores SIGTERM. The last command would run for ten minutes. */
static void stop_upgrade_and_run_steps_work_on_real_nodes(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment(
        "real.yaml",
        CLUSTER("3",
                "  overrides: {n3: {also: {deaf: [env, --ignore-signal=TERM, sleep, 600]}}}\n"),
        "duration: 3s\n"
        "timeline:\n"
        "- {at: 0s, run: 'echo {leader} leads at {address.leader}'}\n"
        "- {at: 0s, run: {node: [n1, n2], command: [sh, -c, 'echo {name}; test {id} = 1']}}\n"
        "- {at: 0s, run: {command: sleep 600, within: 10ms}}\n"
        "- {at: 100ms, stop: n1}\n"
        "- {at: 200ms, restart: {node: all, command: [sh, -c, 'echo new {name}; exec " RAFTKV
        "']}}\n"
        "- {at: 300ms, stop: {node: n3, within: 50ms}}\n"
        "- {at: 400ms, run: [sh, -c, 'sleep 600; echo {dir}']}\n"
        "expect: [linearizable]\n");
    int code = run("real.yaml", "real", NULL, &output);
    expect_code(code, CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "n1 ended after"));
    assert_int_equal(count_of(text_get(&output), "\nFAILED  line"), 4);
    expect_in_file("report.txt", "exit status 1 (its output is in n2/run-2.log): n2");
    expect_in_file("report.txt", "did not finish within 10ms");
    expect_in_file("report.txt", "n3 did not exit within 50ms");
    expect_in_file("report.txt", "did not finish before the run ended");
    expect_in_file("run-1.log", " leads at 127.");
    expect_in_file("n1/run-2.log", "n1");
    expect_in_file("n1/log", "new n1");
    text_free(&output);
}

/* The wipe waits for the removal, so a slow machine only postpones the timeline. */
static void a_real_member_is_removed_wiped_and_added_again(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("members.yaml",
                     CLUSTER("4",
                             "  membership: {spares: 1, join: --join, snapshot: RAFT SNAPSHOT,\n"
                             "    add: 'RAFT ADD {name} {address}:{port.peer}',\n"
                             "    remove: 'RAFT REMOVE {name}'}\n"),
                     "duration: 3s\n"
                     "timeline:\n"
                     "- {at: 200ms, snapshot: n2}\n"
                     "- {at: 200ms, add: n4}\n"
                     "- {at: 200ms, remove: n1}\n"
                     "- {at: 200ms, restart: {node: n1, wipe: true}}\n"
                     "- {at: 300ms, add: n1}\n"
                     "expect: [linearizable]\n");
    expect_code(run("members.yaml", "members", NULL, &output), PASS, &output);
    assert_non_null(strstr(text_get(&output), "changed 3 times, from n1,n2,n3 to n1,n2,n3,n4\n"));
    char *page = read_file("members", "report.html");
    assert_non_null(strstr(page, "not in the cluster: n4"));
    free(page);
    text_free(&output);
}

/* raftkv stands in for a server that can run only as a member. Each start logs {peers} and the
 * node's files, and a joining node first evaluates $JOINING. */
static const char commanded_cluster[] =
    "name: commands\n"
    "workload: {kind: register, clients: 3, rate: 50}\n"
    "cluster:\n"
    "  nodes: 2\n"
    "  command: [sh, -c, 'echo start {peers} $(ls).; test -z $1 || eval \"$JOINING\";\n"
    "    exec raftkv --id {name} --data db --bind {address}\n"
    "    --peers n1={address.n1}:16379 $1', sh]\n"
    "  ports: {client: 6379, peer: 16379}\n"
    "  peers: '{name}'\n"
    "  leader: 'role:leader'\n"
    "  ready: {within: 30s}\n"
    "  membership:\n"
    "    spares: 1\n"
    "    start_when_added: true\n"
    "    join: --join\n"
    "    members: [sh, -c, 'echo n1 n2 >&2; redis-cli -e -h {address.leader} set a 1 &&\n"
    "      redis-cli -h {address.leader} raft members']\n"
    "    add: [sh, -c, 'touch {dir}/obsolete;\n"
    "      redis-cli -e -h {address.leader} raft add {name} {address}:16379']\n"
    "    remove: redis-cli -e -h {address.leader} raft remove {name}\n";

/* n1 cannot be removed until n2 has joined, and the wipe makes the timeline wait for that. */
static void commands_change_members_and_start_them(void **state)
{
    (void)state;
    struct text output = {0};
    child_needs("redis-cli");
    write_experiment("commands.yaml", commanded_cluster,
                     "  environment: {JOINING: 'if mkdir tried; then exit 1; fi'}\n"
                     "duration: 2s\n"
                     "timeline:\n"
                     "- {at: 500ms, add: {node: n2, within: 30s}}\n"
                     "- {at: 500ms, remove: {node: n1, within: 30s}}\n"
                     "- {at: 500ms, restart: {node: n1, wipe: true}}\n"
                     "expect: [all nodes come back]\n");
    expect_code(run("commands.yaml", "commands", NULL, &output), PASS, &output);
    assert_non_null(strstr(text_get(&output), "changed 2 times, from n1 to n2\n"));
    char *log = read_file("commands", "n2/log");
    assert_ptr_equal(strstr(log, "start n1,n2 .\n"), log);
    assert_non_null(strstr(log, " tried.\n"));
    free(log);
    text_free(&output);
}

static void a_new_member_that_crashes_fails_the_run(void **state)
{
    (void)state;
    struct text output = {0};
    child_needs("redis-cli");
    write_experiment("panic.yaml", commanded_cluster,
                     "  environment: {JOINING: exit 2}\n"
                     "duration: 3s\n"
                     "timeline: [{at: 200ms, add: n2}]\n"
                     "expect: [no node crashes]\n");
    expect_code(run("panic.yaml", "panic", NULL, &output), FAIL, &output);
    assert_non_null(strstr(text_get(&output), "n2 crashed"));
    text_free(&output);
}

static void a_missing_program_is_refused_before_the_run(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("missing.yaml", CLUSTER("3", ""),
                     "duration: 9m\nexpect: [linearizable]\n"
                     "timeline: [{at: 8m, restart: {node: follower, command: no-such-program}}]\n");
    expect_code(run("missing.yaml", "missing", NULL, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "no-such-program"));
    text_free(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sets_of_nodes_are_simulated),
        cmocka_unit_test(a_ring_and_a_bridge_have_no_minority),
        cmocka_unit_test(the_simulator_changes_arguments_but_starts_no_programs),
        cmocka_unit_test(stop_upgrade_and_run_steps_work_on_real_nodes),
        cmocka_unit_test(a_real_member_is_removed_wiped_and_added_again),
        cmocka_unit_test(commands_change_members_and_start_them),
        cmocka_unit_test(a_new_member_that_crashes_fails_the_run),
        cmocka_unit_test(a_missing_program_is_refused_before_the_run),
    };
    return cmocka_run_group_tests_name("run_steps", tests, sever_set_up_in_memory, sever_tear_down);
}

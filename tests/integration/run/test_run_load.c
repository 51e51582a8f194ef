/* Tests real runs whose load is a command or probes, and real clients that fail over. */
#include "tests/integration/lib/sever.h"

#include <unistd.h>

/* One raftkv server, about which the experiment says nothing but its port. */
#define SERVICE(more)                                                                              \
    "name: load\n"                                                                                 \
    "cluster:\n"                                                                                   \
    "  nodes: [db]\n"                                                                              \
    "  command: raftkv --id db --bind {address} --peers db={address}:16379 --data {dir}\n"         \
    "  ports: {client: 6379}\n"                                                                    \
    "  ready: {within: 30s}\n" more
#define PING "exec 3<>/dev/tcp/{address}/6379 && echo PING >&3 && read -u 3"
#define COMMAND(script) "workload: {command: [bash, -c, '" script "']}\n"
#define PROBE "{shell: \"bash -c '" PING "'\", every: 50ms, timeout: 5s}"
#define DELAY "timeline:\n- {at: 0s, delay: {link: 'db<->*', by: 30ms}}\n"

struct trial {
    const char *name, *cluster, *rest;
    int status;
    const char *output;
};

/* The runs mostly wait, so they run together. */
static void run_trials(const struct trial *trials, size_t count)
{
    struct child children[16];
    assert_compare(count, <=, sizeof(children) / sizeof(children[0]));
    for (size_t i = 0; i < count; i++) {
        char file[64];
        snprintf(file, sizeof(file), "%s.yaml", trials[i].name);
        write_experiment(file, trials[i].cluster, trials[i].rest);
        start(&children[i], file, trials[i].name, NULL);
    }
    for (size_t i = 0; i < count; i++) {
        expect_finish(&children[i], trials[i].status, trials[i].output);
        expect_no_process(trials[i].name);
    }
}

static void expect_in_file(const char *run, const char *name, const char *part, bool expected)
{
    char *text = read_file(run, name);
    if ((strstr(text, part) != NULL) != expected)
        fail_msg("'%s' is %s %s:\n%s", part, expected ? "missing from" : "in", name, text);
    free(text);
}

/* The commands that are meant to fail do so only once, and therefore pass the control run. */
static void a_command_passes_only_if_it_met_a_fault(void **state)
{
    (void)state;
    static const struct trial trials[] = {
        {"pass", SERVICE(""),
         COMMAND(PING " && test -f pass.yaml && echo $SEVER_NODES:$SEVER_PORT_CLIENT") DELAY, PASS,
         "1 fault had an effect"},
        {"fail", SERVICE(""),
         COMMAND(PING "; [[ {dir} = */control ]] && exit 0; echo it broke; exit 4") DELAY, FAIL,
         "command.log were:\n    it broke"},
        {"hang", SERVICE("duration: 500ms\n"), COMMAND("sleep 600") "expect: [no node crashes]\n",
         CANNOT_RUN, "before any fault was injected"},
        {"stuck", SERVICE("duration: 3s\n"),
         COMMAND(PING "; [[ {dir} = */control ]] && exit 0; sleep 600") DELAY, FAIL,
         "did not finish within the duration of 3s"},
        {"second", SERVICE(""),
         COMMAND("(" PING "); sleep 5") DELAY "- {at: 3s, pause: db, for: 100ms}\n", UNKNOWN,
         "during the fault on line 10"},
        {"isolated", SERVICE(""), COMMAND(PING) "timeline: [{at: 0s, isolate: db, for: 5s}]\n",
         PASS, "1 fault had an effect"},
        {"avoided", SERVICE(""),
         COMMAND("sleep 2; " PING) "timeline: [{at: 0s, fault: {type: idle_timeout, link: "
                                   "'db<->*', timeout: 1s}}]\n",
         CANNOT_RUN, "no connection outlived"},
        {"outlived", SERVICE(""),
         COMMAND(PING "; sleep 1") "timeline: [{at: 0s, fault: {type: idle_timeout, link: "
                                   "'db<->*', timeout: 500ms}}]\n",
         PASS, "a connection outlived"},
        {"only-fin", SERVICE(""),
         COMMAND(PING "; sleep 3; exec 3>&-; sleep 0.3") "timeline: [{at: 2s, isolate: db}]\n",
         CANNOT_RUN, "NO EFFECT"},
        {"closed", SERVICE("  network: lab\n"),
         COMMAND("(exec 3<>/dev/tcp/{address.db}/6400); true") "timeline: [{at: 0s, isolate: db, "
                                                               "for: 500ms}]\n",
         CANNOT_RUN, "only closed ports"},
        {"calm", SERVICE(""), COMMAND(PING), UNKNOWN, "no fault had an effect"},
        {"early", SERVICE(""), COMMAND(PING) DELAY "- {at: 5m, kill: db}\n", UNKNOWN,
         "before the step on line 10 was due"},
        {"elsewhere", SERVICE(""), COMMAND("sleep 0.5") "timeline: [{at: 0s, kill: db}]\n", UNKNOWN,
         "sent nothing to a node"},
        {"missing", SERVICE(""), "workload: {command: no-such-suite}\n", CANNOT_RUN,
         "no-such-suite"},
    };
    run_trials(trials, sizeof(trials) / sizeof(trials[0]));
    expect_in_file("pass", "command.log", "db:6379", true);
    expect_in_file("fail", "junit.xml", "it broke", true);
}

#define PING_DB "exec 3<>/dev/tcp/{address.db}/6379 && echo PING >&3 && read -u 3"
#define TRY(port) "timeout 1 bash -c \"exec 3<>/dev/tcp/{address.db}/" port "\"; sleep 0.3"
#define LAB SERVICE("  network: lab\n")
#define KILL_AND_CUT "timeline: [{at: 0s, kill: db}, {at: 0s, isolate: db}]\n"

static void only_an_attempt_to_reach_a_live_service_is_proof(void **state)
{
    (void)state;
    static const struct trial trials[] = {
        {"live", LAB, COMMAND(TRY("6379")) "timeline: [{at: 0s, isolate: db}]\n", PASS,
         "1 fault had an effect"},
        {"unrefused", LAB, COMMAND(TRY("6400")) "timeline: [{at: 0s, isolate: db}]\n", CANNOT_RUN,
         "NO EFFECT"},
        {"other-port", LAB,
         COMMAND("(exec 3<>/dev/tcp/{address.db}/6400); "
                 "sleep 0.5; " PING_DB) "timeline: [{at: 0s, isolate: db, for: 500ms}]\n",
         CANNOT_RUN, "NO EFFECT"},
        {"killed-lab", LAB, COMMAND(TRY("6379")) KILL_AND_CUT, CANNOT_RUN, "NO EFFECT"},
        {"killed-routes", SERVICE("  network: routes\n"), COMMAND(TRY("6379")) KILL_AND_CUT,
         CANNOT_RUN, "NO EFFECT"},
        {"held-data", SERVICE("  network: routes\n"),
         COMMAND("echo PING >/dev/tcp/{address.db}/6379; sleep 0.3") KILL_AND_CUT, CANNOT_RUN,
         "NO EFFECT"},
        {"datagram", LAB, COMMAND("echo x >/dev/udp/{address.db}/6379; sleep 0.3") DELAY,
         CANNOT_RUN, "NO EFFECT"},
        {"killed-only", LAB, COMMAND(TRY("6379")) "timeline: [{at: 0s, kill: db}]\n", PASS,
         "1 fault had an effect"},
        {"paused-closed", LAB, COMMAND(TRY("6400")) "timeline: [{at: 0s, pause: db}]\n", UNKNOWN,
         "sent nothing to a node"},
        {"mostly-closed", LAB,
         COMMAND("for i in $(seq 9); do (exec 3<>/dev/tcp/{address.db}/6400); done; " PING_DB)
             DELAY,
         PASS, "1 fault had an effect"},
    };
    run_trials(trials, sizeof(trials) / sizeof(trials[0]));
}

static void a_table_shows_the_commands_traffic(void **state)
{
    (void)state;
    static const struct trial trials[] = {
        {"table-routes", SERVICE("  network: routes\n"), COMMAND(PING_DB "; " PING_DB) DELAY, PASS,
         "db                 2          10        14  delay db<->* 30ms"},
        {"table-lab", LAB, COMMAND(TRY("6400") "; " PING_DB "; " PING_DB) DELAY, PASS,
         "db                 2  "},
    };
    run_trials(trials, sizeof(trials) / sizeof(trials[0]));
}

/* The command waits, without any traffic, until another program has met the delay. */
#define AWAIT(file) "until test -f " file "; do sleep 0.05; done"
#define PING_THEN(file) "\"bash -c '" PING_DB " && touch " file "'\""

static void the_traffic_of_others_does_not_count_for_the_command(void **state)
{
    (void)state;
    static const struct trial trials[] = {
        {"probed", SERVICE(""),
         COMMAND("for i in 1 2; do rm -f probe.done; " AWAIT("probe.done") "; done; sleep 0.2")
             DELAY "probes: {ping: {shell: " PING_THEN("probe.done") ", timeout: 5s}}\n",
         UNKNOWN, "sent nothing to a node"},
        {"step", SERVICE(""),
         COMMAND(AWAIT("$0/step.done") "; sleep 0.2', '{dir}") DELAY
         "- {at: 100ms, run: [bash, -c, '" PING_DB " && touch {dir}/step.done']}\n",
         UNKNOWN, "sent nothing to a node"},
        {"both", SERVICE(""),
         COMMAND(PING_DB
                 " && test {address.db} = $SEVER_ADDRESS_DB && " AWAIT("both.done") "; sleep 0.2")
             DELAY "probes: {ping: {shell: " PING_THEN("both.done") ", timeout: 5s}}\n",
         PASS, "1 fault had an effect"},
        {"held", SERVICE(""),
         COMMAND(PING_DB " && " AWAIT(
             "held.done") "; sleep 0.2") "timeline: [{at: 0s, isolate: db, for: 2s}]\n"
                                         "probes: {ping: {shell: " PING_THEN(
                                             "held.done") ", timeout: 5s}}\n",
         PASS, "1 fault had an effect"},
    };
    run_trials(trials, sizeof(trials) / sizeof(trials[0]));
}

static void each_probe_is_checked_by_itself(void **state)
{
    (void)state;
    static const struct trial trials[] = {
        {"cut", SERVICE("duration: 6s\n"),
         "probes: {ping: " PROBE
         "}\ntimeline: [{at: 2s, kill: db, for: 200ms}]\nexpect: [recovers within 10s]\n",
         PASS, "(probe ping)"},
        {"never", SERVICE("duration: 6s\n"),
         "probes: {typo: {get: 'http://{address}:1/', every: 100ms}}\nexpect: [availability at "
         "most "
         "100%]\n",
         CANNOT_RUN, "the probe typo never succeeded"},
        {"bypass", SERVICE("duration: 1500ms\n"),
         "probes: {local: {shell: 'test -d /', timeout: 30s}}\ntimeline: [{at: 0s, kill: db}]\n"
         "expect: [availability at least 1%]\n",
         CANNOT_RUN, "the probes sent nothing to a node"},
        {"beside", head,
         "duration: 6s\nprobes:\n  good: {shell: 'test -d /', nodes: n1}\n  bad: {shell: 'echo "
         "ERR', failed: ERR, nodes: [n2]}\nexpect: [availability of probes at least 1%, no node "
         "crashes]\n",
         CANNOT_RUN, "(probe bad)"},
        {"slow", SERVICE("duration: 4s\n"),
         "probes: {slow: {shell: 'sleep 1', every: 200ms, timeout: 10s}}\nexpect: [availability at "
         "least 100%]\n",
         PASS, "(probe slow)"},
        {"dead", SERVICE("duration: 4s\n"),
         "probes: {ping: " PROBE
         "}\ntimeline: [{at: 0s, kill: db}]\nexpect: [availability at least 90%]\n",
         FAIL, "(probe ping)"},
    };
    run_trials(trials, sizeof(trials) / sizeof(trials[0]));
    expect_in_file("cut", "report.html", "read ping", true);
    expect_in_file("cut", "replay.yaml", "probes:", true);
    expect_in_file("beside", "probes.jsonl", "\"key\":\"bad\"", true);
    expect_in_file("beside", "probes.jsonl", "\"node\":\"n3\"", false);
    expect_in_file("beside", "history.jsonl", "\"key\":\"bad\"", false);
    expect_in_file("beside", "probes.html", "read good", true);
}

#define CLIENT(add)                                                                                \
    SERVICE("  system: client\n  client: {ready: 'true', final: 'true', add: " add "}\n")
#define ADDITIONS                                                                                  \
    "duration: 2s\nworkload: {kind: set, clients: 1, rate: 20, timeout: 10s}\nexpect: "            \
    "[availability at least 90%]\n"
#define KILL "timeline: [{at: 0s, kill: db}]\n"

static void a_broken_test_is_not_a_finding(void **state)
{
    (void)state;
    static const struct trial trials[] = {
        {"probe-port", SERVICE("duration: 2s\n"),
         "probes: {typo: {get: 'http://{address}:1/'}}\nexpect: [availability at least 90%]\n" KILL,
         CANNOT_RUN, "the probe typo never succeeded"},
        {"client-port", CLIENT("{put: 'http://{address}:1/{value}'}"), ADDITIONS, CANNOT_RUN,
         "the test is broken"},
        {"client-program", CLIENT("'no-such-cli {value} | cat'"), ADDITIONS KILL, CANNOT_RUN,
         "the test is broken"},
        {"client-url", CLIENT("{put: 'http://{address}:x/{value}'}"), ADDITIONS KILL, CANNOT_RUN,
         "the test is broken"},
        {"command-program", SERVICE(""), COMMAND(PING "; no-such-cli") DELAY, CANNOT_RUN,
         "could not find or execute a program"},
    };
    run_trials(trials, sizeof(trials) / sizeof(trials[0]));
    /* A control run counts only if nothing else changes the project or the working directory. */
    assert_int_equal(chdir(test_directory), 0);
    run_trials(&(struct trial){"command-silent", SERVICE(""), COMMAND("exit 1") DELAY, CANNOT_RUN,
                               "the same failure occurs without faults"},
               1);
}

/* The only client begins on the first node, so it can reach the second one only by a failover. */
static void a_real_client_fails_over(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment(
        "failover.yaml",
        "name: failover\nduration: 2s\n"
        "cluster:\n"
        "  nodes: 2\n"
        "  command: raftkv --id {name} --bind {address} --peers {peers} --data {dir}\n"
        "  ports: {client: 6379, peer: 16379}\n"
        "  peers: '{name}={address}:16379'\n"
        "  ready: {within: 30s}\n",
        "workload: {kind: register, clients: 1, timeout: 100ms, failover: true, side: majority}\n"
        "timeline: [{at: 0s, isolate: n1}]\nexpect: [minority stops within 100ms]\n");
    expect_code(run("failover.yaml", "failover", NULL, &output), UNKNOWN, &output);
    assert_non_null(strstr(text_get(&output), "could not reach the nodes that were cut off"));
    expect_in_file("failover", "history.jsonl", "\"node\":\"n2\"", true);
    text_free(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_passes_only_if_it_met_a_fault),
        cmocka_unit_test(only_an_attempt_to_reach_a_live_service_is_proof),
        cmocka_unit_test(the_traffic_of_others_does_not_count_for_the_command),
        cmocka_unit_test(a_table_shows_the_commands_traffic),
        cmocka_unit_test(each_probe_is_checked_by_itself),
        cmocka_unit_test(a_broken_test_is_not_a_finding),
        cmocka_unit_test(a_real_client_fails_over),
    };
    return cmocka_run_group_tests_name("run_load", tests, sever_set_up_in_memory, sever_tear_down);
}

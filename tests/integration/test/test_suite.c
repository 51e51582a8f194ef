/* These tests run `sever test`, and `sever sim` with variables, mostly in virtual time. */
#include "tests/integration/lib/sever.h"

/* `experiment FILE KEYS` writes a small experiment with additional keys. It passes, but with
 * {var.expect} set to linearizable it fails, because apkv is not linearizable. */
static const char prelude[] =
    "mkdir \"$0/$1\"; cd \"$0/$1\"; mkdir d\n"
    "experiment() { cat >\"$1\" <<END\n"
    "name: small\n"
    "duration: 2s\n"
    "vars: {expect: availability at least 10%, program: apkv}\n"
    "cluster:\n"
    "  system: apkv\n"
    "  nodes: 2\n"
    "  command: \"{var.program} --id {name} --bind {address} -p {port.client}\n"
    "    --peer-port {port.peer} --peers {peers} --data {dir}\"\n"
    "  ports: {client: 6379, peer: 16379}\n"
    "  peers: '{name}={address}:{port.peer}'\n"
    "  ready: {within: 30s}\n"
    "workload: {kind: register, mix: {read: 1, write: 1}, clients: 4, keys: 1, rate: 40}\n"
    "timeline: [{at: 0s, split: n1 / n2}]\n"
    "expect: ['{var.expect}']\n"
    "$2\n"
    "END\n"
    "}\n"
    "eval \"$2\"";

static void start_script(struct child *child, const char *script)
{
    static unsigned count;
    char name[16];
    snprintf(name, sizeof(name), "%u", count++);
    start_program(child,
                  (const char *const[]){"sh", "-ec", prelude, test_directory, name, script, NULL});
}

/* Each line of `expected` must occur in the output, in that order. */
static void finish_script(struct child *child, int status, const char *expected)
{
    struct text output = {0};
    expect_code(child_finish(child, &output), status, &output);
    const char *at = text_get(&output);
    for (size_t length; (length = strcspn(expected, "\n")); expected += length + !!expected[length])
        if (!(at = memmem(at, strlen(at), expected, length)))
            fail_msg("'%.*s' is missing from: %s", (int)length, expected, text_get(&output));
    text_free(&output);
}

static void expect_script(const char *script, int status, const char *expected)
{
    struct child child;
    start_script(&child, script);
    finish_script(&child, status, expected);
}

static void a_directory_gets_one_table_and_one_set_of_files(void **state)
{
    (void)state;
    expect_script(
        "experiment d/a.yaml; mkdir d/more d/sever-results; ln -s .. d/more/loop\n"
        "experiment 'd/more/<b>.yml' 'matrix: [{expect: linearizable}]\nexpected: fail'\n"
        "seq -f 'k%.0f: 1' 150000 >d/compose.yaml; printf 'a: 1\\n---\\nb: 2\\n' >d/pods.yaml\n"
        "echo 'expect: [' >d/sever-results/old.yaml\n"
        "sever test d d/a.yaml --sim --seeds 2 --out d/out; cat d/out/junit.xml\n"
        "for link in $(sed -n 's/.*href=\"\\([^\"]*\\).*/\\1/p' d/out/index.html); do\n"
        "    test -s d/out/$link; echo $link; done\n"
        "grep -F '&lt;b&gt;' d/out/index.html\n"
        "echo 'expect: [' >d/out/shrunk.yaml; sever test d --sim --json",
        PASS,
        "[4/4]\nPASS                2\nd/a.yaml\nIGNORED\nd/compose.yaml\nEXPECTED FAIL       2\n"
        "d/more/<b>.yml \nIGNORED\nd/pods.yaml\nverdict: pass (1 expected fail, 1 pass, 2 "
        "ignored)\n"
        "tests=\"2\" failures=\"0\" errors=\"0\" skipped=\"0\"\n"
        "1-a-1/report.html\n1-a-2/report.html\n3-b-1/report.html\n3-b-2/report.html\n"
        "\"verdict\": \"pass\"\n\"result\": \"expected fail\"\n\"verdict\": \"fail\"");
}

/* The namespace does not exist, so a run that is not refused ends when it tries to adopt it. */
static void only_a_search_refuses_several_jobs_for_adopted_nodes(void **state)
{
    (void)state;
    expect_script("echo \"cluster: {adopt: [$PWD/n1], system: raftkv, ports: {client: 6379}}\n"
                  "name: adopted\nduration: 1s\n"
                  "workload: {kind: register, clients: 1}\nexpect: [linearizable]\" >a.yaml\n"
                  "sever test a.yaml --jobs 2 >table 2>&1 || cat table\n"
                  "echo refusals: $(grep -c 'adopts its nodes' table)\n"
                  "sever run a.yaml --search 2 --jobs 2",
                  CANNOT_RUN, "[1/1]\nrefusals: 0\nadopts its nodes");
}

static void only_a_real_failure_is_an_expected_one(void **state)
{
    (void)state;
    expect_script("experiment a.yaml 'expected: fail'; sever test a.yaml --sim", FAIL,
                  "UNEXPECTED PASS\nverdict: fail");
    expect_script("experiment a.yaml 'expected: fail'; sever test a.yaml --sim -- --no-such-option",
                  CANNOT_RUN, "CANNOT RUN\n--no-such-option\nverdict: cannot run");
    expect_script("experiment a.yaml 'expected: fail'\n"
                  "sever test a.yaml --sim --set 'expect=recovers within 1s'",
                  UNKNOWN, "UNKNOWN\nrecovers within 1s: \nverdict: unknown");
}

static void only_the_named_failure_is_an_expected_one(void **state)
{
    (void)state;
    expect_script("experiment a.yaml 'expected: fail linearizable'\n"
                  "sed -i 's/^expect: ./&linearizable, /' a.yaml; sever test a.yaml --sim",
                  PASS, "fail, as expected\nEXPECTED FAIL\n    linearizable: \nverdict: pass");
    expect_script("experiment a.yaml 'expected: fail availability at least 10%'\n"
                  "sed -i 's/^expect: ./&linearizable, /' a.yaml; sever test a.yaml --sim",
                  FAIL, "FAIL\nanother expectation failed\n    linearizable: \n(1 fail)");
    expect_script("experiment a.yaml 'expected: fail linearizable'; sever test a.yaml --sim",
                  CANNOT_RUN, "'linearizable' is not in the list 'expect'");
}

static void a_matrix_chooses_between_a_pass_and_a_listed_failure(void **state)
{
    (void)state;
    expect_script("experiment a.yaml 'expected: [\"{var.verdict}\", pass]\n"
                  "matrix: {verdict: [pass, fail availability at least 10%]}'\n"
                  "sever test a.yaml --sim",
                  FAIL, "1 unexpected pass\n1 pass");
}

/* With so few operations, only some seeds have a stale read. */
static void one_failing_seed_shows_a_defect(void **state)
{
    (void)state;
    expect_script("experiment a.yaml 'expected: fail linearizable'\n"
                  "sed -i 's/^timeline.*/nemesis: {faults: [partition], quiet: 500ms}/\n"
                  "    s/availability at least 10%/linearizable/; s/rate: 40/rate: 2/' a.yaml\n"
                  "sever test a.yaml --sim --seeds 12 2>progress >table; cat table\n"
                  "seed=$(sed -n 's/.*seed \\(.*\\): pass/\\1/p' progress | head -n 1)\n"
                  "sed '/^seed:/d' a.yaml >b.yaml; echo \"seed: $seed\" >>b.yaml\n"
                  "sever test b.yaml --sim --quiet >/dev/null && echo a later seed failed\n"
                  "sever test a.yaml --sim --seed $seed",
                  FAIL,
                  "EXPECTED FAIL\nof 12 seeds had this result\nverdict: pass\n"
                  "a later seed failed\nUNEXPECTED PASS\ntry more --seeds");
    expect_script("experiment a.yaml 'expected: fail linearizable'\n"
                  "sed -i 's/availability at least 10%/linearizable/; s/rate: 40/rate: 2/' a.yaml\n"
                  "sever test a.yaml --sim --seeds 20",
                  PASS, ": unknown\nEXPECTED FAIL\nverdict: pass");
}

static void exceeding_the_time_limit_is_a_run_error(void **state)
{
    (void)state;
    expect_script("experiment a.yaml 'expected: fail'\n"
                  "sever test a.yaml --sim --duration 24h --timeout 10ms",
                  CANNOT_RUN, "CANNOT RUN\nthe run did not end within 10ms, and was stopped");
}

/* Not every seed leaves the cluster alone for long enough to test the deadline. */
static void random_faults_need_not_test_everything_in_every_seed(void **state)
{
    (void)state;
    expect_script(
        "cat >a.yaml <<END\n"
        "duration: 8s\n"
        "cluster:\n"
        "  nodes: 3\n"
        "  command: raftkv --id {name} --bind {address} -p {port.client}\n"
        "    --peer-port {port.peer} --peers {peers} --data {dir}\n"
        "  ports: {client: 6379, peer: 16379}\n"
        "  peers: '{name}={address}:{port.peer}'\n"
        "  leader: 'role:leader'\n"
        "nemesis: {quiet: 2s}\n"
        "expect: [new leader within 1s]\n"
        "END\n"
        "sever test a.yaml --sim --seeds 10",
        PASS,
        "PASS\nof 10 seeds did not exercise every expectation, and were excused\nverdict: pass");
}

static void the_again_line_repeats_the_values(void **state)
{
    (void)state;
    expect_script("experiment d/a.yaml 'matrix: [{}, {expect: linearizable}]'\n"
                  "! sever test d --sim --duration 3s --seed 7 --set program=/bin/apkv --out out "
                  ">table; cat table\n"
                  "! eval \"$(sed -n 's/^ *again: //p' table) --out again\"\n"
                  "cmp again/history.jsonl out/2-a-7/history.jsonl\n"
                  "! sever sim again/replay.yaml --out replay\n"
                  "grep -q /bin/apkv again/replay.yaml\n"
                  "cmp again/history.jsonl replay/history.jsonl\n"
                  "sever sim d/a.yaml --quiet; sever test d --sim --set expect=linearizable",
                  FAIL,
                  "PASS\nFAIL\n--seed 7 --set \nexpect=linearizable\n--duration 3s\n"
                  "running one combination\nverdict: pass\nverdict: fail (1 fail)");
}

static void a_mistake_is_never_skipped(void **state)
{
    (void)state;
    expect_script(
        "experiment d/a.yaml; experiment d/b.yaml 'seed: ['; experiment d/c.yaml 'sead: 1'\n"
        "echo 'nodes: 3' >d/experiment.yaml; echo 'a: 1' >named.yaml\n"
        "sever test d named.yaml absent --sim",
        CANNOT_RUN, "d/b.yaml:1\nd/c.yaml:15:1\nverdict: cannot run (5 cannot run, 1 pass)");
    expect_script("experiment a.yaml 'matrix: [{expect: nonsense}, {}, {expect: linearizable}]'\n"
                  "experiment b.yaml 'matrix: [{}, {expect: linearizable}]\nsead: 1'\n"
                  "sever test a.yaml b.yaml --sim",
                  FAIL, "nonsense\nverdict: fail (1 fail, 2 cannot run, 1 pass)");
    expect_script("experiment a.yaml 'matrix: [{program: no-such-program}]'; sever test a.yaml",
                  CANNOT_RUN, "no-such-program was not found\nverdict: cannot run (1 cannot run)");
    expect_script("experiment a.yaml; sever test a.yaml --sim --set sise=1", CANNOT_RUN,
                  "--set: \nsise=1");
}

static void skips_have_reasons_and_do_not_pass_alone(void **state)
{
    (void)state;
    expect_script("experiment d/a.yaml 'requires: [command -v no-such-program]\n"
                  "matrix: [{program: no-such-program}]'\n"
                  "experiment d/b.yaml 'requires: [test -e b.yaml, test -e c.yaml]'\n"
                  "sever test d --out out || { cat out/junit.xml; exit 2; }",
                  CANNOT_RUN,
                  "SKIPPED\nfailed: command -v no-such-program\nSKIPPED\nfailed: test -e c.yaml\n"
                  "no experiment was run\nerrors=\"1\" skipped=\"2\"");
    expect_script("sever test d", CANNOT_RUN, "no experiment was run");
    expect_script("experiment a.yaml 'matrix: [{}, {program: other}]'\n"
                  "sever test a.yaml --sim; sever test a.yaml --sim --no-skips",
                  CANNOT_RUN, "verdict: pass (1 pass, 1 skipped)\n--no-skips forbids");
}

static void a_signal_stops_real_runs_and_leaves_a_report(void **state)
{
    (void)state;
    expect_script(
        "experiment a.yaml; sever test a.yaml --seeds 3 --jobs 2 --duration 1h --out out &\n"
        "until [ -s out/1-a-1/n2/log ] && [ -s out/1-a-2/n2/log ]; do\n"
        "    kill -0 $!; sleep 0.05; done\n"
        "kill -TERM $!; wait $! || echo status $?\n"
        "test -s out/index.html; test ! -e out/1-a-3\n"
        "! grep -qs \"$PWD/[o]ut\" /proc/[0-9]*/cmdline",
        0, "CANNOT RUN\nthe suite was interrupted\nverdict: cannot run\nstatus 143");
}

static void a_signal_does_not_hide_a_failure(void **state)
{
    (void)state;
    expect_script("experiment a.yaml\n"
                  "sed -i \"s|^timeline:.*|timeline: [{at: 0s, split: n1 / n2}, "
                  "{at: 1s, run: touch $PWD/ready}]|\" a.yaml\n"
                  "sever test a.yaml --seeds 2 --jobs 1 --duration 1h --set expect=linearizable &\n"
                  "until [ -e ready ]; do kill -0 $!; sleep 0.05; done\n"
                  "kill -TERM $!; wait $! || echo status $?",
                  0, "FAIL\nlinearizable: \nverdict: fail\nstatus 143");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_gets_one_table_and_one_set_of_files),
        cmocka_unit_test(a_signal_does_not_hide_a_failure),
        cmocka_unit_test(only_a_search_refuses_several_jobs_for_adopted_nodes),
        cmocka_unit_test(a_matrix_chooses_between_a_pass_and_a_listed_failure),
        cmocka_unit_test(only_a_real_failure_is_an_expected_one),
        cmocka_unit_test(only_the_named_failure_is_an_expected_one),
        cmocka_unit_test(one_failing_seed_shows_a_defect),
        cmocka_unit_test(exceeding_the_time_limit_is_a_run_error),
        cmocka_unit_test(random_faults_need_not_test_everything_in_every_seed),
        cmocka_unit_test(the_again_line_repeats_the_values),
        cmocka_unit_test(a_mistake_is_never_skipped),
        cmocka_unit_test(skips_have_reasons_and_do_not_pass_alone),
        cmocka_unit_test(a_signal_stops_real_runs_and_leaves_a_report),
    };
    return cmocka_run_group_tests_name("suite", tests, sever_set_up, sever_tear_down);
}

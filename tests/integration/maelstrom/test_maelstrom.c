/* sever maelstrom with processes: the nodes of examples/maelstrom, and some lines of shell. What
 * depends on time or chance is tested under virtual time, in tests/unit/chaos/maelstrom. */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/child.h"
#include "tests/lib/files.h"
#include "tests/lib/test.h"

#define TEST "\"$SEVER\" maelstrom test --seed 1 --node-count 1 --time-limit 1 --rate 100 "
#define NODES "\"$SEVER_SOURCE_DIR\"/examples/maelstrom/"

static char directory[] = "/tmp/sever-maelstrom-XXXXXX";
static struct text output;

static int begin(void **state)
{
    char sever[PATH_MAX];
    (void)state;
    child_needs("python3");
    files_find_built("bin/sever", sever, sizeof(sever));
    return !files_begin(directory) || chdir(directory) || setenv("SEVER", sever, 1) ||
           setenv("TMPDIR", directory, 1) || setenv("PYTHONDONTWRITEBYTECODE", "1", 1) ||
           setenv("PATH", "/usr/bin:/bin", 1);
}

static int end(void **state)
{
    (void)state;
    text_free(&output);
    return files_end(directory);
}

static void assert_shown(const char *part)
{
    if (!strstr(text_get(&output), part))
        fail_msg("no '%s' in:\n%s", part, text_get(&output));
}

static void expect(int code, const char *shown, const char *command)
{
    text_clear(&output);
    int got = child_run((const char *[]){"sh", "-c", command, NULL}, NULL, NULL, &output);
    if (got != code)
        fail_msg("%s: exit %d:\n%s", command, got, text_get(&output));
    assert_shown(shown);
}

static void the_correct_examples_are_valid(void **state)
{
    (void)state;
    expect(0, "none twice",
           TEST "-w unique-ids --node-count 2 --nemesis pause --bin " NODES "ids.py");
    expect(0, "are in every final read",
           TEST "-w broadcast --node-count 2 --time-limit 2 --recovery-time 3 --nemesis partition "
                "--bin " NODES "broadcast.py");
    expect(0, "acknowledged sum",
           TEST "-w g-counter --concurrency 3 --recovery-time 0.01 --bin " NODES "counter.py");
    expect(0, "were polled",
           TEST "-w kafka --node-count 2 --recovery-time 0.01 --bin " NODES "kafka.py");
}

static void sever_check_reads_the_histories(void **state)
{
    (void)state;
    expect(0, "are linearizable",
           TEST "--concurrency 2n --rate 300 --time-limit 2 --out kv --bin " NODES "kv.py");
    expect(0, "are strict-serializable", TEST "-w txn-rw-register --out txn --bin " NODES "txn.py");
    expect(0, "", "\"$SEVER\" check kv/history.jsonl txn/history.jsonl");
}

static void a_failure_has_an_explanation_and_a_diagram(void **state)
{
    (void)state;
    expect(1, "\ninvalid: the final read on n",
           TEST "-w broadcast --node-count 2 --time-limit 2 --recovery-time 0.5 --nemesis "
                "partition --bin " NODES "broadcast.py wrong");
    assert_shown("LOST (cut) {\"type\": \"gossip\"");
    assert_shown("add --seed 1\n");
}

static void a_killed_node_is_restarted_and_initialized_again(void **state)
{
    (void)state;
    expect(0, "kill ends: n0 restarts",
           TEST "-w g-counter --concurrency 50 --nemesis kill --nemesis-interval 1000 "
                "--recovery-time 0.01 --time-limit 3 --rate 20 --out kill --bin " NODES
                "counter.py");
    expect(0, "2\n", "grep -c init_ok kill/messages.txt");
}

static void stray_output_is_named_and_logs_are_shown(void **state)
{
    (void)state;
    expect(0, "warning: line 1 of n0 is not one JSON object",
           TEST
           "-w echo --time-limit 0.1 --log-stderr --log-net-send --log-net-recv --bin sh -- -c "
           "'echo hello; echo thinking >&2; head -c 17000000 /dev/zero; echo; exec \"$0\"' " NODES
           "echo.py");
    assert_shown("line 2 of n0 is longer than 16 MiB");
    assert_shown("n0:  thinking");
    assert_shown("send {\"id\":0,\"src\":\"c0\",\"dest\":\"n0\",\"body\":{\"type\":\"init\"");
    assert_shown("recv {\"id\":1,");
}

static void json_output_has_one_line_per_run(void **state)
{
    (void)state;
    expect(0, "[(1, 'valid'), (2, 'valid')]",
           TEST "-w echo --time-limit 0.1 --test-count 2 --json --out two --bin " NODES
                "echo.py | python3 -c 'import json, sys; print([(r[\"seed\"], r[\"verdict\"]) for "
                "r in map(json.loads, sys.stdin)])'");
    expect(0, "Please echo", "cat two/2/operations.jsonl");
}

static void exit_codes_match_maelstrom(void **state)
{
    (void)state;
    expect(2, "unknown: not tested",
           TEST "-w echo --rate 0 --time-limit 0.01 --bin " NODES "echo.py");
    expect(254, "no such file", TEST "--bin ./nothing");
    expect(254, "put arguments last", TEST "--bin 'python3 node.py'");
    expect(254, "chmod +x", TEST "--bin " NODES "node.py");
    expect(254, "No such file", TEST "--bin sh --out /proc/no/where");
    expect(254, "does not accept demo", "\"$SEVER\" maelstrom demo");
    expect(254, "does not accept --port", "\"$SEVER\" maelstrom serve --port 80");
    expect(255, "n0 exited before the end of the test: exit status 3",
           TEST "--bin sh -- -c 'echo sorry >&2; exit 3'");
    assert_shown("standard error:\nsorry");
}

#define SERVE "BROWSER=true \"$SEVER\" maelstrom serve"

static void results_are_shown_the_newest_first_and_as_text(void **state)
{
    (void)state;
    expect(255, "no results yet", "mkdir shown && cd shown && " SERVE);
    expect(0, "valid", "cd shown && " TEST "-w echo --time-limit 0.2 --bin " NODES "echo.py");
    expect(0, "./sever-results/maelstrom.html",
           "cd shown && mkdir sever-results/maelstrom-0 && cd sever-results/maelstrom-0 && "
           "echo '<script>' >results.txt && touch -d 2001-02-03 results.txt && cd ../.. && " SERVE);
    expect(0, "href=\"./maelstrom-1/messages.txt\"", "cat shown/sever-results/maelstrom.html");
    const char *newer = strstr(text_get(&output), "were echoed correctly");
    assert_non_null(newer);
    assert_non_null(strstr(newer, "maelstrom-0, 2001-02-03"));
    assert_non_null(strstr(newer, "<pre>&lt;script&gt;"));
}

static void a_path_that_nodes_do_not_find_is_named(void **state)
{
    (void)state;
    expect(255, "which has no echo.py: write \"$PWD/echo.py\"",
           "cd " NODES " && " TEST "-w echo --out \"$TMPDIR\"/path --bin python3 echo.py");
    expect(255, "exit status 3", "touch found && " TEST "--bin sh -- -c 'exit 3' found");
    assert_null(strstr(text_get(&output), "nodes run in"));
}

static void a_node_that_does_not_keep_up_is_named(void **state)
{
    (void)state;
    expect(2, "warning: n0 had 2 MiB of unread",
           "printf '{\"src\":\"n0\",\"dest\":\"n0\",\"body\":{\"a\":\"%03000000d\"}}\\n"
           "{\"src\":\"n0\",\"dest\":\"c0\",\"body\":{\"type\":\"init_ok\",\"in_reply_to\":1}}\\n' "
           "0 > flood && " TEST
           "-w echo --rate 0 --time-limit 0.01 --bin sh -- -c 'cat flood; exec sleep 100'");
}

static void a_signal_stops_all_nodes_without_waiting_for_logs(void **state)
{
    (void)state;
    struct child child;
    char line[256];
    child_start(
        &child,
        (const char *[]){
            "sh", "-c",
            "exec " TEST
            "--log-stderr --bin sh -- -c '(yes pid=$$ | head -n 1000000) >&2; exec sleep 100'",
            NULL},
        NULL);
    do
        assert_true(child_read_line(&child, line, sizeof(line)));
    while (!strchr(line, '='));
    kill(child.pid, SIGTERM);
    text_clear(&output);
    assert_int_equal(child_finish(&child, &output), 128 + SIGTERM);
    assert_compare(output.length, <, 1u << 20);
    assert_int_equal(kill((pid_t)strtol(strchr(line, '=') + 1, NULL, 10), 0), -1);
}

static void the_manual_has_the_first_example(void **state)
{
    (void)state;
    expect(1, "", "grep -v -x -F -f \"$SEVER_SOURCE_DIR\"/chaos/doc/MAELSTROM.md " NODES "echo.py");
}

/* The reader fills the pipe itself, because a slow machine may log too little to do so. */
static void no_request_times_out_while_sever_is_held_up(void **state)
{
    (void)state;
    expect(0, "sever was blocked",
           TEST "--concurrency 2n --rate 1000 --log-net-send --log-net-recv --out held --bin " NODES
                "kv.py 2>&1 | (grep -q 'are up'; exec 3<&0; yes '' | head -c 70000 "
                ">/proc/self/fd/3 & sleep 3; grep . | tail -n 30)");
    expect(1, "", "grep '\"answer\":null' held/operations.jsonl");
}

static void a_clock_is_shifted_or_the_test_says_why_not(void **state)
{
    (void)state;
    expect(0, "",
           "sed 's/== .echo.:/== \"generate\":/; s/answer..echo.. = .*/answer[\"id\"] = "
           "time.time_ns()/; s/import sys/&, time/' " NODES "echo.py > stamps.py");
    expect(1, "given before",
           TEST "-w unique-ids --time-limit 2 --nemesis clock:freeze --bin python3 stamps.py");
    expect(0, "none twice",
           TEST "-w unique-ids --time-limit 2 --nemesis clock:freeze --bin " NODES "ids.py");
    expect(255, "the clock of python3 can't be shifted",
           "SEVER_CLOCK=library " TEST
           "-w unique-ids --nemesis clock --bin env -- -u LD_PRELOAD python3 stamps.py");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_correct_examples_are_valid),
        cmocka_unit_test(sever_check_reads_the_histories),
        cmocka_unit_test(a_failure_has_an_explanation_and_a_diagram),
        cmocka_unit_test(a_killed_node_is_restarted_and_initialized_again),
        cmocka_unit_test(stray_output_is_named_and_logs_are_shown),
        cmocka_unit_test(json_output_has_one_line_per_run),
        cmocka_unit_test(exit_codes_match_maelstrom),
        cmocka_unit_test(results_are_shown_the_newest_first_and_as_text),
        cmocka_unit_test(a_path_that_nodes_do_not_find_is_named),
        cmocka_unit_test(a_node_that_does_not_keep_up_is_named),
        cmocka_unit_test(a_signal_stops_all_nodes_without_waiting_for_logs),
        cmocka_unit_test(the_manual_has_the_first_example),
        cmocka_unit_test(no_request_times_out_while_sever_is_held_up),
        cmocka_unit_test(a_clock_is_shifted_or_the_test_says_why_not),
    };
    return cmocka_run_group_tests(tests, begin, end);
}

/* Tests `sever shrink`, and the shrinking at the end of a simulated search. */
#include "tests/integration/lib/sever.h"

#include <signal.h>

/* With the defect half-quorum, only the isolation matters. */
static const char noisy[] = "duration: 4s\n"
                            "timeline:\n"
                            "  - {at: 200ms, pause: follower}\n"
                            "  - {at: 300ms, resume: follower}\n"
                            "  - {at: 400ms, delay: {link: 'all<->all', by: 2ms}, name: slow}\n"
                            "  - {at: 600ms, clear: slow}\n"
                            "  - {at: 1s, isolate: leader}\n"
                            "  - {at: 3s, heal: all}\n"
                            "  - {at: 3200ms, kill: n1}\n"
                            "  - {at: 3400ms, restart: n1}\n"
                            "expect: [availability at least 1%, linearizable]\n";

static void start_script(struct child *child, const char *script)
{
    struct text text = {0};
    text_append(&text, "cd %s && %s", test_directory, script);
    start_program(child, (const char *const[]){"sh", "-c", text_get(&text), NULL});
    text_free(&text);
}

static void expect_script(const char *script, int code, const char *part)
{
    struct child child;
    start_script(&child, script);
    expect_finish(&child, code, part);
}

static json_t *read_json(const char *script, int code)
{
    struct child child;
    struct text output = {0};
    start_script(&child, script);
    expect_code(child_finish(&child, &output), code, &output);
    json_t *object = json_loads(text_get(&output), 0, NULL);
    if (!object)
        fail_msg("%s", text_get(&output));
    text_free(&output);
    return object;
}

static json_int_t number_at(const json_t *object, const char *part, const char *key)
{
    const json_t *value = json_object_get(part ? json_object_get(object, part) : object, key);
    assert_true(json_is_integer(value));
    return json_integer_value(value);
}

static void a_simulated_failure_shrinks_to_its_cause(void **state)
{
    (void)state;
    write_experiment("noisy.yaml", head, noisy);
    expect_script("sever sim noisy.yaml --out one -- --bug half-quorum", FAIL, "FAIL     linear");
    json_t *summary = read_json("sever shrink one/ --json --jobs 3", PASS);
    assert_string_equal(json_string_value(json_object_get(summary, "expectation")), "linearizable");
    assert_int_equal(number_at(summary, "before", "faults"), 4);
    assert_int_equal(number_at(summary, "after", "faults"), 1);
    assert_compare(number_at(summary, "after", "duration_ns"), <, 2 * (json_int_t)NS_PER_S);
    assert_compare(number_at(summary, NULL, "failures"), >, 0);
    expect_script(json_string_value(json_object_get(summary, "again")), FAIL, "FAIL     linear");
    expect_script("mkdir far && cd far && sever sim ../one/shrunk.yaml", FAIL, "FAIL     linear");
    expect_script("sever sim one/shrunk.yaml --", PASS, "verdict: pass");
    expect_script("cat one/shrunk.yaml", PASS, "arguments: [\"--bug\", half-quorum]\n");

    /* An edited result is kept, and an unedited one is replaced. */
    expect_script("cp -r one edited && sed -i '1i # mine' edited/shrunk.yaml && cp one/shrunk.yaml "
                  "edited/shrunk-2.yaml && sever shrink edited && grep mine edited/shrunk.yaml",
                  PASS, "sever sim edited/shrunk-2.yaml");
    expect_script("flock one/replay.yaml sever shrink one", CANNOT_RUN, "another sever command");

    /* A search gives the same result, although it runs another number of jobs. */
    json_t *verdict =
        read_json("sever sim noisy.yaml --search 5 --json --out two -- --bug half-quorum", FAIL);
    assert_true(json_equal(json_object_get(json_object_get(verdict, "shrunk"), "timeline"),
                           json_object_get(summary, "timeline")));
    json_decref(verdict);
    json_decref(summary);
}

static void a_healthy_cluster_passes_a_shrunk_test_of_availability(void **state)
{
    (void)state;
    write_experiment("slow.yaml", head,
                     "duration: 12s\nexpect: [availability at least 80%]\ntimeline:\n"
                     "  - {at: 1s, kill: leader, for: 500ms}\n"
                     "  - {at: 9s, pause: follower, for: 200ms}\n");
    expect_script("sever sim slow.yaml --search 1 --out slow -- --election-timeout 4s", FAIL,
                  "shrunk:  1 fault in 12s");
    expect_script("sever sim slow/shrunk.yaml --", PASS, "verdict: pass");
}

static void a_shrunk_file_leaves_time_for_a_restart(void **state)
{
    (void)state;
    write_experiment("lost.yaml", head,
                     "duration: 2s\nexpect: [invariants hold]\n"
                     "timeline: [{at: 1s, kill: n1, for: 200ms}]\n");
    expect_script(
        "sever sim lost.yaml --out lost -- --bug term-not-persisted; "
        "sever shrink lost && ! sever sim lost/shrunk.yaml && sever sim lost/shrunk.yaml --",
        PASS, "verdict: pass");
}

static void what_cannot_be_shrunk_is_refused(void **state)
{
    (void)state;
    write_experiment("short.yaml", head, "duration: 300ms\nexpect: [linearizable]\n");
    expect_script("sever sim short.yaml --out good; sever shrink good", CANNOT_RUN,
                  "this run is 'pass': only a failed run can be shrunk");
    expect_script("sever shrink good --expect linearizable", CANNOT_RUN,
                  "did not fail in this run");
    expect_script("sed 's/\\[linearizable/[availability at most 1%/' short.yaml >bad.yaml; sever "
                  "sim bad.yaml --out old; "
                  "rm old/replay.yaml; sever shrink old",
                  CANNOT_RUN, "older versions of Sever");
    expect_script("mkdir empty; sever shrink empty", CANNOT_RUN, "it has no journal.json");
    expect_script("chmod o+w good; sever shrink good", CANNOT_RUN, "sever: good: ");
    expect_script("sever shrink missing", CANNOT_RUN, "No such file");
}

static void a_failure_that_has_gone_is_reported(void **state)
{
    (void)state;
    write_experiment("gone.yaml", head, "duration: 300ms\nexpect: [availability at most 1%]\n");
    expect_script("sever sim gone.yaml --out gone; sed -i 's/at most/at least/' gone/*.yaml "
                  "gone/journal.json; sever shrink gone",
                  UNKNOWN, "not shrunk: 'availability at least 1%' did not fail again");
    expect_script("! ls gone/shrunk.yaml", PASS, "");
}

static void an_interrupted_real_shrink_keeps_its_best_result(void **state)
{
    (void)state;
    struct child child;
    char path[256];
    write_experiment("real.yaml", head,
                     "duration: 1s\ntimeline: [{at: 800ms, kill: n1}]\n"
                     "expect: [logs never match \".\"]\n");
    expect_script("sever run real.yaml --out real", FAIL, "FAIL     logs never");
    start_script(&child, "exec sever shrink real --jobs 2");
    await_line(&child, ": 0 faults in ");
    assert_int_equal(kill(child.pid, SIGINT), 0);
    expect_finish(&child, 128 + SIGINT, "repeat:  sever run real/shrunk.yaml");
    assert_int_equal(count_processes(path_of(path, sizeof(path), "real", "")), 0);
    expect_script("! ls -d real/try-* && ! grep kill real/shrunk.yaml", PASS, "");
}

/* The node reports a bug after a restart. The original and its two repetitions start it six times.
 * It also reports the bug at the next two starts, which are those of the candidate without the
 * restart. */
static void a_real_candidate_that_failed_by_luck_is_not_the_result(void **state)
{
    (void)state;
    write_experiment(
        "node.sh", "echo >>${0%/*}/starts\n",
        "if [ -e $1/old ] || wc -l <${0%/*}/starts | grep -qx '[78]'; then echo BUG; fi\n"
        "touch $1/old; exec raftkv --id n1 --bind $2 -p $3 --data $1\n");
    struct text cluster = {0};
    text_append(&cluster,
                "cluster: {nodes: 1, ports: {client: 6379}, ready: {within: 30s},\n"
                "  command: [sh, %s/node.sh, '{dir}', '{address}', '{port.client}']}\n",
                test_directory);
    write_experiment("luck.yaml", text_get(&cluster),
                     "name: luck\nduration: 100ms\nprobes: {up: {shell: 'true'}}\n"
                     "timeline: [{at: 0s, restart: n1}]\nexpect: [logs never match \"BUG\"]\n");
    text_free(&cluster);
    expect_script("sever run luck.yaml --out luck", FAIL, "FAIL     logs never match");
    /* A late step makes the replay longer, which would add candidates. */
    expect_script("cp luck.yaml luck/replay.yaml; sever shrink luck --jobs 1", PASS,
                  "failed in 10 of 10 further runs");
    expect_script("grep restart luck/shrunk.yaml", PASS, "restart");
}

/* The command succeeds only in the original's own control run. */
static void a_command_that_always_fails_is_not_shrunk(void **state)
{
    (void)state;
    write_experiment(
        "always.yaml",
        "name: always\ncluster: {nodes: 1, ports: {client: 6379}, ready: {within: 30s},\n"
        "  command: 'raftkv --id n1 --bind {address} --data {dir}'}\n",
        "workload: {command: [bash, -c,\n"
        "  'exec 3<>/dev/tcp/{address}/6379; echo PING >&3; read -u 3; test -e $MARK']}\n"
        "timeline: [{at: 0s, delay: {link: 'n1<->*', by: 1ms}}]\n");
    expect_script("MARK=$PWD/always/control sever run always.yaml --out always", FAIL,
                  "FAIL     command succeeds");
    expect_script("MARK=/nonexistent sever shrink always", CANNOT_RUN, "fails even without faults");
}

/* All faults end within 190 ms, which is less than an election timeout. */
static void a_search_without_an_election_suggests_longer_faults(void **state)
{
    (void)state;
    write_experiment(
        "brief.yaml", head,
        "duration: 700ms\nnemesis: {faults: [partition], interval: 20ms, quiet: 510ms}\n"
        "expect: [linearizable]\n");
    expect_script("sever sim brief.yaml --search 2", PASS, "raise the nemesis's 'interval'");
}

/* The files in replays/ were written by a release whose clients did not yet read keys back. */
static void released_replays_still_fail(void **state)
{
    (void)state;
#define REPLAY "sever sim \"$SEVER_SOURCE_DIR\"/tests/integration/shrink/replays/"
    expect_script(REPLAY "ack-before-fsync-replay.yaml -- --bug ack-before-fsync", FAIL,
                  "FAIL     linearizable");
    expect_script(REPLAY "ack-before-fsync-shrunk.yaml -- --bug ack-before-fsync", FAIL,
                  "FAIL     linearizable");
    /* Its torn write came from an older disk model, so this file only has to open. */
    expect_script("sever validate \"$SEVER_SOURCE_DIR\"/tests/integration/shrink/replays/"
                  "torn-tail-shrunk.yaml",
                  PASS, "torn-tail-shrunk.yaml");
}

static void a_replay_reads_keys_back_as_its_run_did(void **state)
{
    (void)state;
    write_experiment("kills.yaml", head,
                     "duration: 4s\nnemesis: {faults: [kill], interval: 500ms, quiet: 1s}\n");
    expect_script(
        "sever sim kills.yaml --seed 1 --out drawn && sever sim drawn/replay.yaml --out replayed "
        "&& cmp drawn/history.jsonl replayed/history.jsonl && cat drawn/replay.yaml",
        PASS, "format: 11");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_simulated_failure_shrinks_to_its_cause),
        cmocka_unit_test(a_healthy_cluster_passes_a_shrunk_test_of_availability),
        cmocka_unit_test(a_shrunk_file_leaves_time_for_a_restart),
        cmocka_unit_test(what_cannot_be_shrunk_is_refused),
        cmocka_unit_test(a_failure_that_has_gone_is_reported),
        cmocka_unit_test(an_interrupted_real_shrink_keeps_its_best_result),
        cmocka_unit_test(a_real_candidate_that_failed_by_luck_is_not_the_result),
        cmocka_unit_test(a_command_that_always_fails_is_not_shrunk),
        cmocka_unit_test(a_search_without_an_election_suggests_longer_faults),
        cmocka_unit_test(released_replays_still_fail),
        cmocka_unit_test(a_replay_reads_keys_back_as_its_run_did),
    };
    return cmocka_run_group_tests_name("shrink", tests, sever_set_up_in_memory, sever_tear_down);
}

/* `sever run` from end to end: sever, severd and raftkv as processes, each run on a loopback subnet
 * and in a folder of its own.
 *
 *     test -> sever -> severd                127.A.B.101...: routes
 *                  `-> raftkv n1 n2 n3       127.A.B.1...
 *
 * Everything that a run starts has the run's folder on its command line, which is how a process
 * that is left behind is found. */
#include "tests/lib/test.h"

#include <dirent.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/io/filter.h"
#include "tests/integration/lib/sever.h"
#include "tests/lib/child.h"
#include "tests/lib/kernel.h"

static const char split_brain[] =
    "duration: " SPLIT_DURATION "\n"
    "timeline:\n"
    "  - {at: " SPLIT_BEGINS ", split: 'leader / rest', name: brain}\n"
    "  - {at: " SPLIT_HEALED ", heal: all}\n"
    "expect:\n"
    "  - linearizable\n"
    "  - minority stops within " SPLIT_STOPS "\n"
    "  - recovers within " SPLIT_RECOVERS "\n"
    "  - availability of majority at least 20%\n";

static const char every_step[] =
    "duration: 7500ms\n"
    "timeline:\n"
    "  - {at: 300ms, pause: leader}\n"
    "  - {at: 1s, resume: leader}\n"
    "  - {at: 1500ms, kill: follower}\n"
    "  - {at: 2s, restart: follower}\n"
    "  - {at: 2500ms, clock: {node: follower, offset: +2s, drift: 50ppm}}\n"
    "  - {at: 3s, delay: {link: 'leader<->follower', by: '20ms±5ms'}, name: slow}\n"
    "  - {at: 3200ms, rate: {link: 'follower<->leader', to: 10mbit}, name: thin}\n"
    "  - {at: 4s, clear: slow}\n"
    "  - {at: 4200ms, clear: all}\n"
    "  - {at: 4500ms, split: 'leader->rest', name: one}\n"
    "  - {at: 5s, isolate: n2, name: two}\n"
    "  - {at: 6800ms, heal: all}\n"
    "expect: [linearizable, availability at least 1%]\n";

/* A paused node sends nothing, so the run must not claim that the delay had an effect. */
static const char no_effect[] = "duration: 1500ms\n"
                                "timeline:\n"
                                "  - {at: 200ms, pause: n1}\n"
                                "  - {at: 600ms, delay: {link: 'n1->n2', by: 50ms}, name: rain}\n"
                                "  - {at: 900ms, clear: rain}\n"
                                "expect: [availability at least 1%]\n";

static const char loss[] = "duration: 2500ms\n"
                           "timeline:\n"
                           "  - {at: 300ms, loss: {link: 'leader<->follower', by: 20%}}\n"
                           "expect: [availability at least 1%]\n";

static const char copies[] =
    "duration: 1500ms\n"
    "timeline:\n"
    "  - {at: 300ms, fault: {type: duplicate, link: 'n1<->n2', probability: 50%}}\n"
    "expect: [availability at least 1%]\n";

static const char split_for_ever[] =
    "duration: 10m\n"
    "timeline:\n"
    "  - {at: " SPLIT_BEGINS ", split: 'leader / rest', name: brain}\n"
    "  - {at: " SPLIT_HEALED ", heal: all}\n"
    "  - {at: " SPLIT_RESTARTED ", pause: n2}\n"
    "expect: [linearizable, recovers within 2s]\n";

static const char short_run[] = "duration: 1500ms\nexpect: [linearizable]\n";

static const char endless[] = "duration: 10m\n"
                              "timeline:\n"
                              "  - {at: 1ms, pause: n2}\n"
                              "expect: [linearizable]\n";

/* ---- the tests ------------------------------------------------------------------------------- */

static void expect_history(const char *run_name, size_t at_least)
{
    char *text = read_file(run_name, "history.jsonl");
    size_t invoked = 0;
    for (char *line = text, *end; (end = strchr(line, '\n')); line = end + 1) {
        *end = '\0';
        json_t *json = json_loads(line, 0, NULL);
        assert_non_null(json);
        const char *type = json_string_value(json_object_get(json, "type"));
        invoked += type && strcmp(type, "invoke") == 0;
        json_decref(json);
    }
    assert_compare(invoked, >=, at_least);
    free(text);
}

/* The subnets of concurrent runs must not collide. */
static void split_brain_passes_twice_at_the_same_time(void **state)
{
    (void)state;
    static const char *const other_seed[] = {"--seed", "77", "--json", NULL};
    struct child one, two;
    struct text event_log = {0}, verdict = {0};
    write_experiment("split.yaml", head, split_brain);
    start(&one, "split.yaml", "pass-one", NULL);
    start(&two, "split.yaml", "pass-two", other_seed);
    int first = child_finish(&one, &event_log), second = child_finish(&two, &verdict);
    expect_code(first, PASS, &event_log);
    expect_code(second, PASS, &verdict);
    expect_no_process("pass-one");
    expect_no_process("pass-two");

    assert_non_null(strstr(text_get(&event_log), "is the leader in term"));
    assert_non_null(strstr(text_get(&event_log), "minority n"));
    assert_non_null(strstr(text_get(&event_log), "verdict: pass (seed 1)"));
    assert_null(strstr(text_get(&event_log), "\033["));
    json_t *json = json_loads(text_get(&verdict), 0, NULL);
    assert_non_null(json);
    assert_string_equal(json_string_value(json_object_get(json, "verdict")), "pass");
    assert_int_equal(json_integer_value(json_object_get(json, "seed")), 77);
    json_decref(json);

    expect_history("pass-one", 300);
    char *junit = read_file("pass-one", "junit.xml");
    assert_int_equal(count_of(junit, "<testcase "), 4);
    assert_non_null(strstr(junit, "failures=\"0\" errors=\"0\""));
    free(junit);
    char *report = read_file("pass-one", "report.txt");
    assert_non_null(strstr(report, "PASS     linearizable"));
    free(report);
    free(read_file("pass-one", "n3/log"));
    text_free(&event_log);
    text_free(&verdict);
}

static void the_checker_agrees_with_the_run(const char *run_name, int expected)
{
    char path[256];
    struct text output = {0};
    const char *argv[] = {sever, "check", path_of(path, sizeof(path), run_name, "history.jsonl"),
                          NULL};
    expect_code(child_run(argv, NULL, NULL, &output), expected, &output);
    text_free(&output);
}

static void the_half_quorum_bug_is_found(void **state)
{
    (void)state;
    static const char *const bug[] = {"--", "--bug", "half-quorum", NULL};
    struct text output = {0};
    write_experiment("split.yaml", head, split_brain);
    expect_code(run("split.yaml", "bug", bug, &output), FAIL, &output);
    assert_non_null(strstr(text_get(&output), "FAIL     linearizable"));
    assert_non_null(strstr(text_get(&output), "why:"));
    assert_non_null(strstr(text_get(&output), "--seed 1 -- --bug half-quorum"));
    char *junit = read_file("bug", "junit.xml");
    assert_compare(count_of(junit, "<failure "), >=, 1);
    free(junit);
    the_checker_agrees_with_the_run("bug", FAIL);
    the_checker_agrees_with_the_run("pass-one", PASS);
    text_free(&output);
}

static void an_exiting_minority_counts_as_stopped(void **state)
{
    (void)state;
    static const char *const leave[] = {
        "--", "--on-minority", "exit", "--election-timeout", SPLIT_ELECTION, NULL};
    struct text output = {0};
    write_experiment("leave.yaml", head,
                     "duration: " SPLIT_DURATION "\n"
                     "timeline:\n"
                     "  - {at: " SPLIT_BEGINS ", split: 'leader / rest', name: brain}\n"
                     "  - {at: " SPLIT_HEALED ", heal: all}\n"
                     "  - {at: " SPLIT_RESTARTED ", restart: leader}\n"
                     "expect: [minority stops within " SPLIT_STOPS ",\n"
                     "         recovers within " SPLIT_RECOVERS "]\n");
    expect_code(run("leave.yaml", "leave", leave, &output), PASS, &output);
    assert_non_null(strstr(text_get(&output), "ended by itself, exit status 3"));
    json_t *journal = read_journal("leave");
    assert_int_equal(json_array_size(json_object_get(journal, "exits")), 1);
    json_decref(journal);
    text_free(&output);
}

/* Runs raftkv in a shell that changes how the node exits when it loses its majority. `more` holds
 * further expectations, each after a comma. */
static void start_leaving(struct child *child, const char *name, const char *end, const char *key,
                          const char *more)
{
    char file[64];
    const char *command = strstr(head, "[raftkv");
    const char *ports = strstr(command, "  ports:");
    struct text top = {0};
    text_append_bytes(&top, head, (size_t)(command - head));
    text_append(&top, "[bash, -c, 'raftkv \"$@\" --on-minority exit; %s', x, ", end);
    text_append_bytes(&top, command + strlen("[raftkv, "),
                      (size_t)(ports - command) - strlen("[raftkv, "));
    text_append(&top, "%s%s", key, ports);
    snprintf(file, sizeof(file), "%s.yaml", name);
    text_append(&top,
                "duration: " SPLIT_DURATION "\n"
                "timeline:\n"
                "  - {at: " SPLIT_BEGINS ", split: 'leader / rest', name: brain}\n"
                "  - {at: " SPLIT_HEALED ", heal: all}\n"
                "expect: [minority stops within " SPLIT_STOPS "%s]\n",
                more);
    write_experiment(file, text_get(&top), "");
    start(child, file, name, NULL);
    text_free(&top);
}

static void a_minority_that_crashes_prevents_a_pass(void **state)
{
    (void)state;
    static const char shuts_down[] = ", minority shuts down within 10s";
    static const struct {
        const char *name, *end, *key, *more;
        int code;
        const char *says;
    } cases[] = {
        {"crash", "kill -SEGV $$", "", shuts_down, FAIL, " did not shut down cleanly"},
        {"lost", "echo $(printf \"\\033[2J\")writes are lost; exit 9", "", "", FAIL,
         "ended by itself, exit status 9: \\x1b[2Jwrites are lost"},
        {"named", "exit 9", "  minority_exit: [9]\n", shuts_down, PASS,
         "ended by itself, exit status 9"},
        {"signal", "kill -TERM $$", "  minority_exit: [143]\n", shuts_down, PASS, "signal 15"},
    };
    enum { COUNT = sizeof(cases) / sizeof(cases[0]) };
    struct child children[COUNT];
    for (size_t i = 0; i < COUNT; i++)
        start_leaving(&children[i], cases[i].name, cases[i].end, cases[i].key, cases[i].more);
    for (size_t i = 0; i < COUNT; i++) {
        expect_finish(&children[i], cases[i].code, cases[i].says);
        expect_no_process(cases[i].name);
        char *report = read_file(cases[i].name, "report.txt");
        assert_non_null(strstr(report, "PASS     minority stops within"));
        free(report);
    }
}

static void without_severd_the_run_ends(void **state)
{
    (void)state;
    struct child child;
    struct text output = {0};
    write_experiment("endless.yaml", head, endless);
    start(&child, "endless.yaml", "alone", NULL);
    await_line(&child, " paused");
    kill(find_process("alone", "severd --listen unix:"), SIGKILL);
    expect_code(child_finish(&child, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "severd ended by itself, killed by signal 9"));
    expect_no_process("alone");
    text_free(&output);
}

static void every_kind_of_step_has_evidence(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("steps.yaml", head, every_step);
    expect_code(run("steps.yaml", "steps", NULL, &output), PASS, &output);
    json_t *journal = read_journal("steps"), *step;
    size_t i, written = 0, ended = 0;
    json_array_foreach(json_object_get(journal, "timeline"), i, step)
    {
        const char *proof = json_string_value(json_object_get(step, "proof"));
        bool ends = strcmp(proof, "not needed") == 0;
        assert_true(ends || strcmp(proof, "proved") == 0);
        assert_true(ends || json_is_string(json_object_get(step, "evidence")));
        assert_true(json_is_integer(json_object_get(step, "done_ns")));
        assert_compare(json_integer_value(json_object_get(step, "began_ns")), >=,
                       json_integer_value(json_object_get(step, "planned_ns")));
        /* A run that falls behind schedule inserts extra "end of" steps. */
        if (strncmp(json_string_value(json_object_get(step, "step")), "end of", 6) == 0)
            continue;
        written++;
        ended += ends;
    }
    assert_int_equal(written, 12);
    assert_int_equal(ended, 3);
    assert_compare(json_array_size(json_object_get(journal, "periods")), >=, 8);
    assert_compare(json_array_size(json_object_get(journal, "roles")), >=, 3);
    json_decref(journal);
    text_free(&output);
}

static void a_fault_without_effect_prevents_a_pass(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("rain.yaml", head, no_effect);
    expect_code(run("rain.yaml", "rain", NULL, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "PASS     availability"));
    assert_non_null(strstr(text_get(&output), "NO EFFECT  line 15"));
    char *junit = read_file("rain", "junit.xml");
    assert_non_null(strstr(junit, "every fault took effect"));
    free(junit);
    text_free(&output);
}

static void a_bad_file_is_refused_with_the_error_location(void **state)
{
    (void)state;
    struct text output = {0};
    char out[256];
    write_experiment("bad.yaml", head, "duration: 5s\nexpect: [linearizabel]\n");
    expect_code(run("bad.yaml", "bad", NULL, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "bad.yaml:13:"));
    assert_int_not_equal(access(path_of(out, sizeof(out), "bad", ""), F_OK), 0);
    text_clear(&output);
    expect_code(run("no-such.yaml", "bad", NULL, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "no-such.yaml"));
    text_clear(&output);
    write_experiment("split.yaml", head, split_brain);
    expect_code(run("split.yaml", "split.yaml", NULL, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "already exists"));
    text_free(&output);
}

static void packet_only_faults_are_refused_on_routes(void **state)
{
    (void)state;
    static const char *const json[] = {"--json", NULL};
    struct text output = {0};
    char out[256];
    write_experiment("copies.yaml", head, copies);
    expect_code(run("copies.yaml", "copies", NULL, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "copies.yaml:14:5: 'duplicate' can't be injected"));
    assert_int_not_equal(access(path_of(out, sizeof(out), "copies", ""), F_OK), 0);
    text_clear(&output);
    expect_code(run("copies.yaml", "copies", json, &output), CANNOT_RUN, &output);
    const char *begin = strchr(text_get(&output), '{');
    assert_non_null(begin);
    json_t *verdict = json_loads(begin, JSON_DISABLE_EOF_CHECK, NULL);
    assert_non_null(strstr(json_string_value(json_object_get(verdict, "obstacle")), "copies.yaml"));
    assert_string_equal(json_string_value(json_object_get(verdict, "verdict")), "cannot run");
    json_decref(verdict);
    text_free(&output);
}

/* Packet loss needs socket filters. If they are forbidden, the run must report that. */
static void a_loss_step_drops_segments_or_is_refused(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("loss.yaml", head, loss);
    bool possible = filter_allowed() == 0;
    expect_code(run("loss.yaml", "loss", NULL, &output), possible ? PASS : CANNOT_RUN, &output);
    if (!possible)
        assert_non_null(strstr(text_get(&output), "loss.yaml:14:5: 'loss' can't be injected here"));
    text_free(&output);
}

/* Runs `script` in a shell; $0 is sever, $1 the experiment, $2 the folder. */
static int run_in_shell(const char *script, const char *experiment, const char *name,
                        struct text *output)
{
    char file[256], out[256], search[1024];
    snprintf(search, sizeof(search), "PATH=%.*s:%s", (int)(strrchr(sever, '/') - sever), sever,
             getenv("PATH"));
    const char *environment[] = {search, NULL};
    const char *argv[] = {"sh",
                          "-c",
                          script,
                          sever,
                          path_of(file, sizeof(file), experiment, ""),
                          path_of(out, sizeof(out), name, ""),
                          NULL};
    return child_run(argv, environment, NULL, output);
}

static void expect_text(const struct text *output, const char *expected)
{
    if (!strstr(text_get(output), expected))
        fail_msg("nothing of '%s' in:\n%s", expected, text_get(output));
}

static void a_verdict_that_cannot_be_written_prevents_a_pass(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("short.yaml", head, short_run);
    expect_code(run_in_shell("\"$0\" run \"$1\" --out \"$2\" --json >/dev/full", "short.yaml",
                             "full", &output),
                CANNOT_RUN, &output);
    expect_text(&output, "can't write to standard output");
    text_clear(&output);
    expect_code(
        run_in_shell("\"$0\" check \"$2\"/history.jsonl >/dev/full", "short.yaml", "full", &output),
        CANNOT_RUN, &output);
    expect_text(&output, "can't write to standard output");
    text_free(&output);
}

/* nohup and background jobs start programs with ignored signals. */
static void an_ignored_signal_stays_ignored(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("short.yaml", head, short_run);
    expect_code(
        run_in_shell("trap '' HUP INT; \"$0\" run \"$1\" --out \"$2\" & pid=$!;"
                     "while kill -0 $pid && ! grep -qs . \"$2\"/n3/log; do sleep 0.05; done;"
                     "kill -HUP $pid; kill -INT $pid; wait $pid",
                     "short.yaml", "ignored", &output),
        PASS, &output);
    assert_non_null(strstr(text_get(&output), "verdict: pass"));
    text_free(&output);
}

static void a_failure_outranks_a_later_run_error(void **state)
{
    (void)state;
    static const char *const bug[] = {"--", "--bug", "half-quorum", NULL};
    struct child child;
    struct text output = {0};
    write_experiment("late.yaml", head, split_for_ever);
    start(&child, "late.yaml", "late", bug);
    await_line(&child, " paused");
    kill(find_process("late", "severd --listen unix:"), SIGKILL);
    expect_code(child_finish(&child, &output), FAIL, &output);
    assert_non_null(strstr(text_get(&output), "FAIL     linearizable"));
    assert_non_null(strstr(text_get(&output), "UNKNOWN  recovers within 2s: not checked"));
    assert_non_null(strstr(text_get(&output), "severd ended by itself"));
    expect_no_process("late");
    text_free(&output);
}

/* The files are written before the checks begin, and again with the verdict. */
static void results_are_saved_before_the_checks(void **state)
{
    (void)state;
    char path[256], buffer[8192];
    struct text output = {0}, order = {0};
    assert_int_equal(mkdir(path_of(path, sizeof(path), "twice", ""), 0755), 0);
    int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    assert_true(fd >= 0 && inotify_add_watch(fd, path, IN_MOVED_TO) >= 0);
    write_experiment("short.yaml", head, short_run);
    expect_code(run("short.yaml", "twice", NULL, &output), PASS, &output);
    for (ssize_t n; (n = read(fd, buffer, sizeof(buffer))) > 0;)
        for (ssize_t at = 0; at < n;) {
            struct inotify_event event;
            memcpy(&event, buffer + at, sizeof(event));
            text_append(&order, "%s ", buffer + at + sizeof(event));
            at += (ssize_t)(sizeof(event) + event.len);
        }
    close(fd);
    assert_string_equal(text_get(&order),
                        "junit.xml report.txt journal.json history.jsonl logs.json replay.yaml "
                        "junit.xml report.txt journal.json report.html ");
    text_free(&order);
    text_free(&output);
}

/* A user who can write to the parent could replace the run directory with a symbolic link. The run
 * must keep writing to the directory that it created. */
static void a_replaced_run_directory_does_not_redirect_writes(void **state)
{
    (void)state;
    char path[256], moved[256], victim[256];
    struct child child;
    struct text output = {0};
    path_of(path, sizeof(path), "swapped", "");
    path_of(moved, sizeof(moved), "moved", "");
    path_of(victim, sizeof(victim), "victim", "");
    write_experiment("short.yaml", head, short_run);
    assert_int_equal(mkdir(victim, 0755), 0);
    start(&child, "short.yaml", "swapped", NULL);
    await_line(&child, "ready after");
    assert_int_equal(rename(path, moved) || symlink(victim, path), 0);
    expect_code(child_finish(&child, &output), PASS, &output);
    free(read_file("moved", "report.txt"));
    free(read_file("moved", "history.jsonl"));
    assert_int_equal(rmdir(victim), 0); /* it is empty */
    assert_int_equal(unlink(path), 0);
    text_free(&output);
}

static void a_node_that_does_not_start_is_a_run_error(void **state)
{
    (void)state;
    static const char *const wrong[] = {"--", "--no-such-option", NULL};
    struct text output = {0};
    write_experiment("split.yaml", head, split_brain);
    expect_code(run("split.yaml", "unready", wrong, &output), CANNOT_RUN, &output);
    assert_non_null(strstr(text_get(&output), "CANNOT RUN  before it was ready, n"));
    assert_non_null(strstr(text_get(&output), "--no-such-option"));
    json_t *journal = read_journal("unready");
    json_decref(journal);
    text_free(&output);
}

static void an_interrupted_run_leaves_nothing(void **state)
{
    (void)state;
    static const int signals[] = {SIGINT, SIGTERM};
    static const char *const names[] = {"interrupted", "terminated"};
    write_experiment("endless.yaml", head, endless);
    for (size_t i = 0; i < 2; i++) {
        struct child child;
        struct text output = {0};
        start(&child, "endless.yaml", names[i], NULL);
        await_line(&child, " paused");
        kill(child.pid, signals[i]);
        expect_code(child_finish(&child, &output), 128 + signals[i], &output);
        assert_non_null(strstr(text_get(&output), "interrupted"));
        expect_no_process(names[i]);
        free(read_file(names[i], "history.jsonl"));
        text_free(&output);
    }
}

/* Each node is a shell whose server has left its process group and session. The parent-death signal
 * kills only the shell, so the reaper must kill the server. */
static bool is_whole(size_t count)
{
    return count == 13;
}

static void a_killed_run_leaves_nothing(void **state)
{
    (void)state;
    struct child child;
    struct text shell = {0};
    const char *command = strstr(head, "[raftkv");
    text_append_bytes(&shell, head, (size_t)(command - head));
    text_append(&shell, "[sh, -c, 'setsid --wait \"$@\"; true', sh, %s", command + 1);
    write_experiment("shell.yaml", text_get(&shell), endless);
    start(&child, "shell.yaml", "killed", NULL);
    await_line(&child, " paused");
    /* These are sever, its child that does the run, severd, three shells, three servers, and a
     * reaper for severd and each shell. */
    assert_int_equal(await_processes("killed", is_whole), 13);
    child_kill(&child);
    expect_no_process("killed");
    text_free(&shell);
}

/* Starts Redis servers that detach from their node's process, so that a step could miss them. */
static void start_hiding(struct child *child, const char *name, const char *command,
                         const char *step)
{
    char file[64];
    struct text top = {0};
    text_append(&top,
                "name: hiding\ncluster:\n  system: raftkv\n  nodes: 2\n"
                "  command: %s\n  ports: {client: 6379}\n"
                "  environment: {SERVER: 'redis-server --bind {address} --port {port.client} --dir "
                "{dir}'}\n"
                "workload: {kind: register, clients: 2, rate: 50, timeout: 300ms, mix: {read: 60, "
                "write: 40}}\n"
                "duration: 4s\ntimeline:\n  - {at: 300ms, %s}\n"
                "expect: [availability at least 1%%]\n",
                command, step);
    snprintf(file, sizeof(file), "%s.yaml", name);
    write_experiment(file, text_get(&top), "");
    start(child, file, name, NULL);
    text_free(&top);
}

static void expect_of_hiding(const char *name, const char *command, const char *step, int expected,
                             const char *reported)
{
    struct child child;
    start_hiding(&child, name, command, step);
    expect_finish(&child, expected, reported);
    expect_no_process(name);
}

static void steps_reach_detached_processes(void **state)
{
    (void)state;
    static const struct {
        const char *name, *command, *step;
        int code;
        const char *says;
    } cases[] = {
        {"hiding-job", "[bash, -c, 'set -m; $SERVER & wait']", "pause: n1", PASS,
         "of its descendants are paused"},
        {"hiding-session", "[sh, -c, 'setsid --wait $SERVER & wait']", "kill: n1", PASS,
         "killed by signal 9"},
        {"hiding-clock", "[sh, -c, 'SEVER_CLOCK_PAGE= $SERVER; true']",
         "clock: {node: n1, offset: +2s}", CANNOT_RUN, "does not map the clock page"},
        {"hiding-allowed", "[sh, -c, 'SEVER_CLOCK_PAGE= sleep 60 & exec $SERVER']",
         "clock: {node: n1, strobe: ±2s, every: 10ms, except: [sleep]}", PASS,
         "is not shifted (it does not map"},
        {"hiding-waits", "[sh, -c, 'LD_PRELOAD=/no/libsever-clock.so exec $SERVER']",
         "clock: {node: n1, offset: +2s}", CANNOT_RUN, "exempt the program with except"},
        {"never-stepped", "[sh, -c, 'exec $SERVER']", "clock: {node: n1, step: +1h, after: 1h}",
         CANNOT_RUN, "before the clock had stepped"},
        {"hiding-later",
         "[sh, -c, '$SERVER & n=$(date +%s);\n"
         "    while [ $(date +%s) -lt $((n + 3000)) ]; do sleep 0.2; done;\n"
         "    SEVER_CLOCK_PAGE= sleep 60']",
         "clock: {node: n1, step: +1h, after: 300ms}", CANNOT_RUN,
         "exempt the program with except"},
    };
    enum { COUNT = sizeof(cases) / sizeof(cases[0]) };
    struct child children[COUNT];
    for (size_t i = 0; i < COUNT; i++)
        start_hiding(&children[i], cases[i].name, cases[i].command, cases[i].step);
    for (size_t i = 0; i < COUNT; i++) {
        expect_finish(&children[i], cases[i].code, cases[i].says);
        expect_no_process(cases[i].name);
    }
}

/* This needs a kernel that reports the exit status of another process's child. */
static void a_server_that_crashes_and_is_started_again_prevents_a_pass(void **state)
{
    (void)state;
    bool reported = kernel_is_from(6, 15);
    expect_of_hiding("reborn",
                     "[bash, -c, '$SERVER & n=$(date +%s);\n"
                     "    while [ $(date +%s) -lt $((n + 3000)) ]; do sleep 0.2; done;\n"
                     "    sleep 1; kill -SYS $!; wait $!; exec $SERVER']",
                     "clock: {node: n1, offset: +1h}", reported ? FAIL : PASS,
                     reported ? "s: had a process crash: redis-server" : "");
}

static void a_node_that_exits_after_a_fault_fails(void **state)
{
    (void)state;
    /* The node waits for its clock to change, which shows that the timeline has begun. */
    expect_of_hiding("quitter",
                     "[sh, -c, '$SERVER & n=$(date +%s);\n"
                     "    while [ $(date +%s) -lt $((n + 3000)) ]; do sleep 0.2; done;\n"
                     "    sleep 1; kill $!; exit 5']",
                     "clock: {node: n1, offset: +1h}", FAIL, "s: ended by itself, exit status 5");
}

static void a_node_that_is_killed_from_outside_does_not_fail(void **state)
{
    (void)state;
    expect_of_hiding("outside",
                     "[sh, -c, '$SERVER & n=$(date +%s);\n"
                     "    while [ $(date +%s) -lt $((n + 3000)) ]; do sleep 0.2; done;\n"
                     "    sleep 1; kill -KILL $!; wait $!']",
                     "clock: {node: n1, offset: +1h}", CANNOT_RUN,
                     "no step of the timeline caused this: n1 ended by itself, exit status 137");
}

/* The node exits while the final read of the set waits for it. */
static void a_node_that_exits_after_the_timeline_prevents_a_pass(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment(
        "beside.yaml",
        "name: beside\ncluster:\n  nodes: 1\n  system: redis\n"
        "  command: [redis-server, --bind, '{address}', --port, '{port.client}', --dir, "
        "'{dir}', --enable-debug-command, 'yes']\n"
        "  ports: {client: 6379}\n"
        "  environment: {ASK: 'redis-cli -h {address} -p {port.client}'}\n"
        "  also: {beside: [sh, -c, 'until [ 0$($ASK SCARD set) -ge 1 ]; do sleep 0.1; "
        "done; $ASK DEBUG SLEEP 6 & sleep 5; exit 7']}\n"
        "workload: {kind: set, clients: 1, rate: 20, timeout: 300ms, final: n1}\n"
        "duration: 3s\nexpect: [acknowledged writes lost at most 0]\n",
        "");
    expect_code(run("beside.yaml", "beside", NULL, &output), CANNOT_RUN, &output);
    expect_text(&output,
                "no step of the timeline caused this: n1 beside ended by itself, exit status 7");
    text_free(&output);
}

static void usage_is_printed(void **state)
{
    (void)state;
    struct text output = {0};
    const char *const help[] = {sever, "run", "--help", NULL};
    const char *const version[] = {sever, "--version", NULL};
    const char *const nothing[] = {sever, NULL};
    const char *const unknown[] = {sever, "ran", NULL};
    assert_int_equal(child_run(help, NULL, NULL, &output), 0);
    assert_non_null(strstr(text_get(&output), "--seed"));
    assert_int_equal(child_run(version, NULL, NULL, &output), 0);
    assert_int_equal(child_run(nothing, NULL, NULL, &output), CANNOT_RUN);
    assert_int_equal(child_run(unknown, NULL, NULL, &output), CANNOT_RUN);
    assert_non_null(strstr(text_get(&output), "unknown command ran"));
    text_free(&output);
}

/* This must run last. All runs had this TMPDIR, and must have left it empty. */
static void runs_write_only_to_their_directories(void **state)
{
    (void)state;
    static const char *const runs[] = {"pass-one",     "pass-two",     "bug",
                                       "steps",        "rain",         "unready",
                                       "interrupted",  "terminated",   "killed",
                                       "leave",        "alone",        "full",
                                       "ignored",      "late",         "twice",
                                       "quitter",      "hiding-job",   "hiding-session",
                                       "hiding-clock", "loss",         "crash",
                                       "lost",         "named",        "reborn",
                                       "moved",        "beside",       "hiding-allowed",
                                       "hiding-later", "hiding-waits", "never-stepped",
                                       "outside",      "signal"};
    DIR *directory = opendir(test_directory);
    assert_non_null(directory);
    for (struct dirent *entry; (entry = readdir(directory));) {
        size_t length = strlen(entry->d_name);
        bool known = entry->d_name[0] == '.' ||
                     (length > 5 && strcmp(entry->d_name + length - 5, ".yaml") == 0);
        for (size_t i = 0; i < sizeof(runs) / sizeof(runs[0]); i++)
            known |= strcmp(entry->d_name, runs[i]) == 0;
        if (!known)
            fail_msg("%s/%s was left", test_directory, entry->d_name);
    }
    closedir(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(usage_is_printed),
        cmocka_unit_test(a_bad_file_is_refused_with_the_error_location),
        cmocka_unit_test(packet_only_faults_are_refused_on_routes),
        cmocka_unit_test(a_loss_step_drops_segments_or_is_refused),
        cmocka_unit_test(a_verdict_that_cannot_be_written_prevents_a_pass),
        cmocka_unit_test(an_ignored_signal_stays_ignored),
        cmocka_unit_test(a_failure_outranks_a_later_run_error),
        cmocka_unit_test(results_are_saved_before_the_checks),
        cmocka_unit_test(a_replaced_run_directory_does_not_redirect_writes),
        cmocka_unit_test(a_node_that_does_not_start_is_a_run_error),
        cmocka_unit_test(split_brain_passes_twice_at_the_same_time),
        cmocka_unit_test(the_half_quorum_bug_is_found),
        cmocka_unit_test(an_exiting_minority_counts_as_stopped),
        cmocka_unit_test(a_minority_that_crashes_prevents_a_pass),
        cmocka_unit_test(without_severd_the_run_ends),
        cmocka_unit_test(every_kind_of_step_has_evidence),
        cmocka_unit_test(a_fault_without_effect_prevents_a_pass),
        cmocka_unit_test(an_interrupted_run_leaves_nothing),
        cmocka_unit_test(a_killed_run_leaves_nothing),
        cmocka_unit_test(steps_reach_detached_processes),
        cmocka_unit_test(a_node_that_exits_after_a_fault_fails),
        cmocka_unit_test(a_node_that_is_killed_from_outside_does_not_fail),
        cmocka_unit_test(a_node_that_exits_after_the_timeline_prevents_a_pass),
        cmocka_unit_test(a_server_that_crashes_and_is_started_again_prevents_a_pass),
        cmocka_unit_test(runs_write_only_to_their_directories),
    };
    return cmocka_run_group_tests_name("run", tests, sever_set_up_in_memory, sever_tear_down);
}

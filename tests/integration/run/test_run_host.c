/* Runs on an awkward host: odd paths, shared and private directories, floods and a full disk. */
#include "tests/integration/lib/sever.h"

#include <signal.h>

static const char top[] = "name: host\n"
                          "duration: 700ms\n"
                          "workload: {kind: register, clients: 1, rate: 20, timeout: 20s}\n"
                          "expect: [availability at least 0%]\n"
                          "cluster:\n"
                          "  nodes: 2\n"
                          "  ports: {client: 7000}\n"
                          "  system: client\n";

#define LONG_READY "  ready: {within: 25s}\n"
#define SLEEPS "  command: [sleep, '1000']\n"
#define READS "  client: {read: 'true'}\n"

static void expect_text(const char *text, const char *expected)
{
    if (!strstr(text, expected))
        fail_msg("'%s' is missing from:\n%s", expected, text);
}

/* Returns the output, which the caller frees. */
static char *play(const char *name, const char *cluster, int code)
{
    struct text output = {0};
    write_experiment("host.yaml", top, cluster);
    expect_code(run("host.yaml", name, NULL, &output), code, &output);
    return output.data;
}

static void the_path_of_the_run_is_never_executed(void **state)
{
    (void)state;
    write_experiment("start.sh", "touch {dir}/started; exec sleep 1000\n", "");
    free(play("My 'x$(exit);",
              LONG_READY "  files: [start.sh]\n"
                         "  init: [sh, -ec, 'echo 1 >{dir}/init']\n"
                         "  command: [sh, '{dir}/start.sh']\n"
                         "  once: [bash, -c, 'test -e \"{dir}/init\"']\n"
                         "  client:\n"
                         "    ready: test -e {dir}/started\n"
                         "    setup: sh -c 'touch {dir}/value'\n"
                         "    read: cat '{dir}/value' | cat\n",
              PASS));
}

static void a_failing_setup_is_named(void **state)
{
    (void)state;
    char *output = play("setup",
                        SLEEPS "  ready: {within: 5s}\n"
                               "  client: {read: 'true', setup: 'echo no table >&2; exit 1'}\n",
                        CANNOT_RUN);
    expect_text(output, "CANNOT RUN  the workload could not start: 'setup' failed on n");
    expect_text(output, ": no table\n");
    assert_null(strstr(output, "empty"));
    assert_null(strstr(output, "waiting\n"));
    assert_compare(count_of(output, "waiting: 'setup' failed on n2: no table"), <=, 1);
    free(output);
}

/* The first client reads a copy that is made once, and the second reads the wrong file. */
static void the_client_is_suspected_only_if_it_never_reads_a_value(void **state)
{
    (void)state;
    static const char *const reads[] = {"cd {dir}; test -s old || cp new old; cat old",
                                        "cat {dir}/old"};
    for (size_t i = 0; i < 2; i++) {
        struct text cluster = {0}, output = {0};
        text_append(
            &cluster,
            "cluster:\n  nodes: 1\n  ports: {client: 7000}\n  system: client\n" LONG_READY SLEEPS
            "  client:\n    ready: touch {dir}/new {dir}/old\n"
            "    write: echo {value} >{dir}/new\n    read: %s\n",
            reads[i]);
        write_experiment("stale.yaml",
                         "name: stale\nduration: 2s\nexpect: [linearizable]\n"
                         "workload: {kind: register, clients: 1, rate: 100, timeout: 20s}\n",
                         text_get(&cluster));
        expect_code(run("stale.yaml", i ? "wrong" : "stale", NULL, &output), FAIL, &output);
        expect_text(text_get(&output), "This happened before any fault was injected.");
        assert_int_equal(count_of(text_get(&output), "check that the client"), i);
        text_free(&cluster);
        text_free(&output);
    }
}

#define USES_SHARED_PATHS                                                                          \
    LONG_READY                                                                                     \
    "  network: lab\n"                                                                             \
    "  command: [python3, '{dir}/../../../server.py', '{dir}/../../../common', '{dir}']\n"         \
    "  client: {read: 'true', ready: 'test -e {dir}/up'}\n"

static void nodes_that_share_a_socket_or_a_file_get_a_warning(void **state)
{
    (void)state;
    char path[256];
    struct text cluster = {0};
    child_needs("python3");
    assert_int_equal(mkdir(path_of(path, sizeof(path), "common", ""), 0755), 0);
    write_experiment("server.py",
                     "import os, socket, sys, time\n"
                     "os.chdir(sys.argv[1])\n"
                     "files = open('db', 'a'), open(sys.argv[0]), open(sys.argv[2] + '/own', 'w')\n"
                     "s = socket.socket(socket.AF_UNIX)\n"
                     "try: s.bind(os.getcwd() + '/sock'); s.listen()\n"
                     "except OSError:\n"
                     "    while s.connect_ex('sock'): time.sleep(0.01)\n"
                     "open(sys.argv[2] + '/up', 'w').close()\n"
                     "time.sleep(1000)\n",
                     "");
    char *output = play("shared", USES_SHARED_PATHS, PASS);
    assert_int_equal(count_of(output, "n1, n2 share the "), 2);
    expect_text(output, "/common/db through the host's file system");
    expect_text(output, "/common/sock through the host's file system");
    expect_text(output, "under private:");
    free(output);
    text_append(&cluster, "%s  private: [%s]\n", USES_SHARED_PATHS, path);
    output = play("apart", text_get(&cluster), PASS);
    assert_null(strstr(output, "warning"));
    free(output);
    text_free(&cluster);
}

static void wrap_quotes_its_directory_and_warns_too(void **state)
{
    (void)state;
    char out[256];
    struct child child;
    start_program(&child, (const char *const[]){sever, "wrap", "--nodes", "2", "--out",
                                                path_of(out, sizeof(out), "a $(b)", ""), "--", "sh",
                                                "-c", "exec sleep 1000 3>>{dir}/../../db", NULL});
    await_line(&child, "/a $(b)'/severd.sock");
    await_line(&child, "/a $(b)/db through the host's file system");
    kill(child.pid, SIGTERM);
    child_finish(&child, NULL);
    expect_no_process("a $(b)");
}

static void a_private_directory_does_not_hide_the_experiment_silently(void **state)
{
    (void)state;
    static const char client[] = LONG_READY SLEEPS "  network: lab\n  client: {read: sh read.sh}\n";
    struct text cluster = {0};
    if (strncmp(sever, "/tmp/", 5) == 0)
        skip_because("the build is in /tmp, which the test would hide");
    write_experiment("read.sh", "true\n", "");
    text_append(&cluster, "%s  private: [/tmp]\n", client);
    free(play("below", text_get(&cluster), PASS));
    text_clear(&cluster);
    text_append(&cluster, "%s  private: [%s]\n", client, test_directory);
    char *output = play("inside", text_get(&cluster), CANNOT_RUN);
    expect_text(output, "/read.sh from the nodes and their clients: move the file");
    free(output);
    text_free(&cluster);
}

/* `once` leaves a process behind that writes to its log after `once` has ended. */
static void logs_are_bounded_and_writers_are_not_killed(void **state)
{
    (void)state;
    char path[256];
    struct stat log;
    char *output =
        play("flood",
             LONG_READY
             "  network: lab\n"
             "  command: [sh, -ec, 'test {id} = 2 || head -c 40000000 /dev/zero; touch up;\n"
             "            exec sleep 1000']\n"
             "  once: [sh, -c, '(until test -e go; do sleep 0.01; done; echo late; touch on) &']\n"
             "  client:\n"
             "    ready: test -e {dir}/up && touch {dir}/go && test -e {dir}/../../n1/data/on\n"
             "    read: 'true'\n",
             PASS);
    expect_text(output, "warning: n1/log exceeded the limit of 32 MiB");
    assert_int_equal(stat(path_of(path, sizeof(path), "flood", "n1/log"), &log), 0);
    assert_compare(log.st_size, <=, 32 << 20);
    free(output);
}

/* Prints the exit code, and then what each output that exists says about the verdict. */
static const char on_small_disk[] =
    "mkdir -p \"$2\" && mount -t tmpfs -o size=$3 tmpfs \"$2\" && cd \"$2\" || exit 99\n"
    "said=$(\"$0\" run \"$1\" --out out --json 2>/dev/null); echo \"exit $?\"; cd out\n"
    "echo \"$said\" | grep '^  \"verdict\"'; grep -h '^verdict' report.txt\n"
    "grep -o 'errors=\"[0-9]*\"' junit.xml; grep -s '^  \"verdict\"' journal.json; ls report.html";

static void all_outputs_agree_when_the_disk_is_full(void **state)
{
    (void)state;
    char file[256], disk[256];
    struct text output = {0};
    struct child child;
    write_experiment("full.yaml", top,
                     LONG_READY SLEEPS "  client:\n    read: 'true'\n"
                                       "    setup: cat /dev/zero >{dir}/fill; true\n");
    start_program(&child, (const char *const[]){
                              "unshare", geteuid() ? "-rm" : "-m", "sh", "-c", on_small_disk, sever,
                              path_of(file, sizeof(file), "full.yaml", ""),
                              path_of(disk, sizeof(disk), "disk", ""), "1m", NULL});
    child_finish(&child, &output);
    expect_text(text_get(&output), "exit 2\n  \"verdict\": \"cannot run\",\n"
                                   "verdict: cannot run (seed 1)\nerrors=\"1\"\n"
                                   "  \"verdict\": \"cannot run\",\n");
    text_free(&output);
}

static void the_files_agree_when_standard_output_is_full(void **state)
{
    (void)state;
    struct child child;
    write_experiment("mute.yaml", top, LONG_READY SLEEPS READS);
    start_program(&child, (const char *const[]){
                              "sh", "-c", "cd \"$1\" && \"$0\" run mute.yaml --out mute >/dev/full",
                              sever, test_directory, NULL});
    assert_int_equal(child_finish(&child, NULL), CANNOT_RUN);
    char *report = read_file("mute", "report.txt");
    expect_text(report, "verdict: cannot run");
    free(report);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_path_of_the_run_is_never_executed),
        cmocka_unit_test(a_failing_setup_is_named),
        cmocka_unit_test(the_client_is_suspected_only_if_it_never_reads_a_value),
        cmocka_unit_test(nodes_that_share_a_socket_or_a_file_get_a_warning),
        cmocka_unit_test(wrap_quotes_its_directory_and_warns_too),
        cmocka_unit_test(a_private_directory_does_not_hide_the_experiment_silently),
        cmocka_unit_test(logs_are_bounded_and_writers_are_not_killed),
        cmocka_unit_test(all_outputs_agree_when_the_disk_is_full),
        cmocka_unit_test(the_files_agree_when_standard_output_is_full),
    };
    return cmocka_run_group_tests_name("run_host", tests, sever_set_up, sever_tear_down);
}

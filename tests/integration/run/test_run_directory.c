/* Commands that read a run directory follow no link in it and open no FIFO, and a lesson does not
 * run where another user could replace its files. */
#include "tests/integration/lib/sever.h"

/* Runs a shell script in the test's directory, with the built programs in PATH. */
static void expect_script(const char *script, int status, const char *expected)
{
    const char *const words[] = {"sh",           "-ec",  "cd \"$0\"; eval \"$1\"",
                                 test_directory, script, NULL};
    struct child child;
    struct text output = {0};
    start_program(&child, words);
    expect_code(child_finish(&child, &output), status, &output);
    if (!strstr(text_get(&output), expected))
        fail_msg("%s: '%s' is missing from: %s", script, expected, text_get(&output));
    text_free(&output);
}

/* Runs the script on `run`, a fresh copy of a simulated run. `private/log` is not to be read. */
static void expect_on_run(const char *script, int status, const char *expected)
{
    struct text whole = {0};
    text_append(&whole,
                "if [ ! -d original ]; then\n"
                "  sever init raftkv --out example\n"
                "  sever sim example/*.yaml --quiet --out original\n"
                "  mkdir -m 700 private; echo MARKER > private/log\n"
                "fi > /dev/null\n"
                "rm -rf run; cp -r original run\n%s",
                script);
    expect_script(text_get(&whole), status, expected);
    text_free(&whole);
}

static void no_link_is_followed_and_no_fifo_is_opened(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"n1", "report run"},
        {"n1/log", "report run"},
        {"logs.json", "report run"},
        {"lesson.json", "report run"},
        {"journal.json", "report run"},
        {"history.jsonl", "report run"},
        {"history.jsonl", "diff original run"},
        {"history.jsonl", "check run"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char script[256];
        const char *name = cases[i][0], *command = cases[i][1];
        snprintf(script, sizeof(script), "rm -rf run/%s; ln -s $PWD/original/%s run/%s; sever %s",
                 name, name, name, command);
        expect_on_run(script, CANNOT_RUN, "is a symbolic link");
        snprintf(script, sizeof(script), "rm -rf run/%s; mkfifo run/%s; sever %s", name, name,
                 command);
        expect_on_run(script, CANNOT_RUN, "' is not a ");
    }
    expect_script("mkdir cobra; mkfifo cobra/T0.log; sever check cobra", CANNOT_RUN,
                  "is not a regular file");
    expect_script("mkdir -m 755 sever-results sever-results/maelstrom-1\n"
                  "ln -s ../../private/log sever-results/maelstrom-1/results.txt\n"
                  "BROWSER=true sever maelstrom serve || true",
                  0, "is a symbolic link");
}

static void a_nodes_name_does_not_lead_out_of_the_directory(void **state)
{
    (void)state;
    expect_on_run("sed -i 's/\"n1\"/\"..\"/' run/journal.json; sever report run", CANNOT_RUN,
                  "leads out of the run directory");
}

static void the_report_is_not_written_through_a_link(void **state)
{
    (void)state;
    expect_on_run("ln private/log run/report.html.new; ln -sf ../private/log run/report.html\n"
                  "sever report run; [ \"$(cat private/log)\" = MARKER ]",
                  PASS, "run/report.html");
}

/* The limit on the size of a file admits the text report, but not the HTML report. */
static void a_missing_report_is_not_named(void **state)
{
    (void)state;
    expect_on_run("grep -q '^page: .*original/report.html' original/report.txt\n"
                  "blocks=$(( $(wc -c < original/report.html) / 1024 )); trap '' XFSZ\n"
                  "said=$(ulimit -f $blocks; sever sim example/*.yaml --out small) || :\n"
                  "[ ! -e small/report.html ]; echo \"$said\" | cat - small/report.txt > both\n"
                  "[ $(grep -c '^page:' both) = 0 ]; grep files: both",
                  PASS, "small");
}

/* An unpacked archive keeps the owner and the permissions that it had in CI. */
static void an_unpacked_artifact_can_be_read(void **state)
{
    (void)state;
    expect_on_run("chmod -R a+w run; [ $(id -u) != 0 ] || chown -R 65532 run || true\n"
                  "ln -s run latest; sever report latest; sever diff original latest/\n"
                  "sever check latest",
                  PASS, "latest/report.html");
}

static void another_user_cannot_borrow_private_files(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    expect_on_run("chown -R 65532 run; rm -r run/n1; cp -a private run/n1; sever report run",
                  CANNOT_RUN, "is private to a user");
    expect_on_run("ln -s run theirs; chown -h 65532 theirs; sever report theirs", CANNOT_RUN,
                  "another user's symbolic link");
}

/* Without PATH, the copy of sever finds no severd, so the lesson ends at once. */
static void a_lesson_avoids_a_directory_writable_by_others(void **state)
{
    (void)state;
    expect_script(
        "mkdir -m 777 shared; mkdir shared/own; cp $(command -v sever) shared; cd shared/own\n"
        "used=$(PATH= ../sever lesson quorum 2>&1 | sed -n 's/.*this lesson uses //p')\n"
        "ls \"$used\"; rm -r \"$used\"; [ ! -e sever-results ]",
        0, "quorum.yaml");
}

static void a_simulation_without_memory_has_a_verdict(void **state)
{
    (void)state;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip_because("a sanitizer cannot start under a memory limit");
#endif
#define SIMULATE "ulimit -d 20000; sever sim example/*.yaml --duration 1h "
    expect_on_run(SIMULATE "--out single", 2, "ran out of memory");
    expect_on_run(SIMULATE "--out search --search 1 --json", 2, "ran out of memory");
    expect_script("for file in single/report.txt single/junit.xml search/junit.xml; do grep 'out "
                  "of memory' $file; done",
                  0, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_link_is_followed_and_no_fifo_is_opened),
        cmocka_unit_test(a_nodes_name_does_not_lead_out_of_the_directory),
        cmocka_unit_test(the_report_is_not_written_through_a_link),
        cmocka_unit_test(a_missing_report_is_not_named),
        cmocka_unit_test(an_unpacked_artifact_can_be_read),
        cmocka_unit_test(another_user_cannot_borrow_private_files),
        cmocka_unit_test(a_lesson_avoids_a_directory_writable_by_others),
        cmocka_unit_test(a_simulation_without_memory_has_a_verdict),
    };
    return cmocka_run_group_tests_name("run directory", tests, sever_set_up, sever_tear_down);
}

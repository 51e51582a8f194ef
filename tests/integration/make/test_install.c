/* Checks that an ordinary user can run Sever after `make install` into another root. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proxy/base/version.h"
#include "tests/integration/lib/sever.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

/* make must print and compile nothing, although the flags differ from those of the build. */
static void make(const char *target)
{
    char built[512], build[600], root[128];
    const char *source = getenv("SEVER_SOURCE_DIR");
    struct text output = {0};
    files_find_built("", built, sizeof(built));
    snprintf(build, sizeof(build), "BUILD=%s", built);
    snprintf(root, sizeof(root), "DESTDIR=%s/root", test_directory);
    const char *argv[] = {
        "make", "--no-print-directory", "-C", source ? source : ".", target, build,
        root,   "PREFIX=/usr",          NULL};
    const char *const environment[] = {"MAKEFLAGS", "CFLAGS=-O1", NULL};
    expect_code(child_run(argv, environment, NULL, &output), 0, &output);
    assert_string_equal(text_get(&output), "");
    text_free(&output);
}

/* Runs the command in a shell that has the installed programs in PATH. */
static void expect_output(const char *command, const char *expected)
{
    const char *const argv[] = {"sh", "-c", command, NULL};
    struct child child;
    struct text output = {0};
    start_program(&child, argv);
    expect_code(child_finish(&child, &output), 0, &output);
    assert_string_equal(text_get(&output), expected);
    text_free(&output);
}

static void every_installed_program_identifies_itself(void **state)
{
    (void)state;
    expect_output("for program in severd severctl sever raftkv apkv; do $program --version; done | "
                  "sed -En 's/ [(]commit ([0-9a-f]+|unknown)[)]$//p'",
                  "severd " SEVER_VERSION "\nseverctl " SEVER_VERSION "\nsever " SEVER_VERSION
                  "\nraftkv " SEVER_VERSION "\napkv " SEVER_VERSION "\n");
}

static void a_run_finds_the_installed_programs(void **state)
{
    (void)state;
    struct text output = {0};
    write_experiment("run.yaml", head,
                     "duration: 1500ms\n"
                     "timeline: [{at: 300ms, clock: {node: n1, offset: +1h}}]\n"
                     "expect: [availability at least 1%]\n");
    expect_code(run("run.yaml", "run", NULL, &output), PASS, &output);
    text_free(&output);
}

static void severctl_finds_the_clock_library(void **state)
{
    (void)state;
    expect_output(
        "cd $TMPDIR; export SEVER_URL=unix:$TMPDIR/control\n"
        "severd --die-with-parent=$$ --listen $SEVER_URL 2>severd.log &\n"
        "until severd --healthcheck --listen $SEVER_URL 2>/dev/null; do sleep 0.05; done\n"
        "severctl nodes add db >/dev/null; severctl clock db +2h >/dev/null\n"
        "test $(severctl exec db -- date +%s) -gt $(($(date +%s) + 7000)) && echo yes\n"
        "kill $!; wait $! || cat severd.log",
        "yes\n");
}

/* Debian's lintian warns about both kinds of file. */
static void no_git_file_or_executable_document_is_installed(void **state)
{
    (void)state;
    expect_output("find $TMPDIR/root/usr/share -name .gitignore -print -o -type f -perm /111 "
                  "-exec awk '!/^#!/ { print FILENAME } { exit }' {} ';'",
                  "");
}

/* Prints the commands of a fresh build, without the settings of the make that runs this test. */
#define DRY_RUN                                                                                    \
    "cd \"$SEVER_SOURCE_DIR\"; b=$TMPDIR/dry; dry() { env -i PATH=\"$PATH\" make -n V=1 "          \
    "BUILD=$b \"$@\" | sed -z 's/\\\\\\n//g'; }; "

static void the_flags_of_a_packager_are_added_to_ours(void **state)
{
    (void)state;
    expect_output(DRY_RUN "dry CPPFLAGS=-DP CFLAGS=-DC LDFLAGS=-Lx LDLIBS=-ly $b/bin/apkv "
                          "$b/lib/libsever-clock.so >$b.log\n"
                          "grep -e ' -c ' $b.log | grep -vc -e '-I. -D_GNU_SOURCE -DP .* -DC '\n"
                          "grep -c -e '-DC -Lx .* -ly -o .*/apkv$' -e '-DC -Lx -shared' $b.log",
                  "0\n2\n");
}

static void warnings_stop_only_the_builds_of_developers(void **state)
{
    (void)state;
    expect_output(DRY_RUN "o=obj/proxy/base/text.o\n"
                          "dry $b/$o $b/wasm/proxy/base/text.o $b/lib/libsever-clock.so | "
                          "grep -c -e -Werror\n"
                          "dry WERROR=1 $b/$o | grep -c -e '-Werror .*text.c'\n"
                          "dry CONFIG=debug $b/$o | grep -c -e -Werror\n"
                          "dry ci | grep -c '^WERROR=1 tests/ci.sh'",
                  "0\n1\n1\n1\n");
}

/* The next release of Debian has no postgresql-15. It does have the same version of clang. */
static void build_dependencies_name_no_version(void **state)
{
    (void)state;
    expect_output("awk '$2 ~ /postgresql.*-[0-9]/' \"$SEVER_SOURCE_DIR/.ci/packages.txt\"", "");
}

static void uninstall_removes_every_file(void **state)
{
    (void)state;
    make("uninstall");
    make("install"); /* what was built is still good */
    make("uninstall");
    expect_output("find $TMPDIR/root -name '*sever*' -o -type f", "");
}

static int set_up(void **state)
{
    if (sever_set_up(state))
        return -1;
    make("install");
    snprintf(sever, sizeof(sever), "%s/root/usr/bin/sever", test_directory);
    as_nobody = geteuid() == 0;
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_installed_program_identifies_itself),
        cmocka_unit_test(a_run_finds_the_installed_programs),
        cmocka_unit_test(severctl_finds_the_clock_library),
        cmocka_unit_test(no_git_file_or_executable_document_is_installed),
        cmocka_unit_test(the_flags_of_a_packager_are_added_to_ours),
        cmocka_unit_test(warnings_stop_only_the_builds_of_developers),
        cmocka_unit_test(build_dependencies_name_no_version),
        cmocka_unit_test(uninstall_removes_every_file),
    };
    return cmocka_run_group_tests_name("install", tests, set_up, sever_tear_down);
}

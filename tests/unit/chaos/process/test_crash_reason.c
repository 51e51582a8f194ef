#include "tests/lib/test.h"

#include <signal.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/process/crash_reason.h"

static void check(const char *log, const char *expected)
{
    struct text summary = {0};
    assert_int_equal(crash_reason_find(log, strlen(log), &summary) != NULL, *expected != '\0');
    assert_string_equal(text_get(&summary), expected);
    text_free(&summary);
}

static void the_message_of_each_runtime_is_found(void **state)
{
    (void)state;
    check("up\npanic: empty\n\ngoroutine 1 [running]:\nmain.f()\n\tm.go:1 +0x1d\n", "panic: empty");
    check("thread 'main' panicked at m.rs:1:2:\nempty\nnote: run with `RUST_BACKTRACE=1`\n",
          "thread 'main' panicked at m.rs:1:2: empty");
    check("Exception in thread \"main\" a.B: c\n\tat M.f(M.java:1)\nCaused by: d.E: empty\n\t... 1 "
          "more\n",
          "Exception in thread \"main\" a.B: c ... Caused by: d.E: empty");
    check("  File \"m\", line 2, in f\n    assert n\n           ^\nAssertionError\n",
          "AssertionError at File \"m\", line 2, in f: assert n");
    check("12:00\tFATAL\tempty\nmain.main\n\tm.go:1\n", "12:00 FATAL empty");
    check("F0102 12:00 empty\ngoroutine 1 [running]:\n\tm.go:1\n", "F0102 12:00 empty");
    check("[7] PANIC:  empty\n[1] LOG:  down\n", "[7] PANIC:  empty ... [1] LOG:  down");
    check("Traceback (most recent call last):\n  File \"m\"\nKeyError: 1\n", "KeyError: 1");
    check("  | ExceptionGroup: x\n  +-+-- 1 --\n    | AssertionError: gap\n    +----\n",
          "AssertionError: gap");
    check("KeyError: 1\n  File \"m\", line 2\nstill listening\nthe end\n",
          "KeyError: 1 ... the end");
    check("TypeError: empty\n    at f (m.js:1:1) {\n  code: 1\n}\n\nNode.js v20\n",
          "TypeError: empty");
    check("DOMException [TimeoutError]: late\n    at f (m.js:1:1)\n\nNode.js v20\n",
          "DOMException [TimeoutError]: late");
    check("m: m.c:1: f: Assertion `n' failed.\nAborted\n", "m: m.c:1: f: Assertion `n' failed.");
    check("terminate called after throwing\n  what(): empty",
          "terminate called after throwing what(): empty");
    check("\033[31m==1==ERROR: AddressSanitizer: SEGV\n    #0 f\nShadow bytes:\n==1==ABORTING\n",
          "==1==ERROR: AddressSanitizer: SEGV");
}

static void an_error_that_the_program_survived_hides_nothing(void **state)
{
    (void)state;
    check("", "");
    check("KeyError: 1\nDuring handling:\n  File \"m\", line 2\nCorrupt: empty\n",
          "Corrupt: empty");
    check("a.IOException: reset\nERROR stopping\nCaused by: d.E: empty\n", "Caused by: d.E: empty");
    check("up\nthe disk is full\n", "");
    check("a.IOException: reset\n\tat f\n1\n2\n3\n4\n5\n6\n7\n8\nthe disk is full\n", "");
    check("KeyError: 1\nthe disk is full\n", "KeyError: 1 ... the disk is full");
    check("panic: first\npanic: second\a", "panic: first ... panic: second\\x07");
}

static void check_message(const char *log, bool chose_to_end, const char *expected)
{
    struct text message = {0};
    crash_reason_identify(log, strlen(log), chose_to_end, &message);
    assert_string_equal(text_get(&message), expected);
    text_free(&message);
}

static void the_message_leaves_out_the_lines_that_merely_came_last(void **state)
{
    (void)state;
    check_message("", true, "");
    check_message("[7] PANIC:  empty\n[1] LOG:  client left\n", true, "[7] PANIC:  empty");
    check_message("up\nassertion failed: page\nflushing\n", false, "assertion failed: page");
    check_message("up\nthe id file is empty\n\n", true, "the id file is empty");
    check_message("the id file is empty\nshutting down\nexit status 1\n", true,
                  "the id file is empty");
    check_message("up\nshutting down: no quorum\n", true, "shutting down: no quorum");
    check_message(
        "InnoDB: Assertion failure in file a.cc\nmysqld got signal 6 ;\nSee the manual.\n", true,
        "InnoDB: Assertion failure in file a.cc");
    check_message("mysqld got signal 11 ;\nSee the manual.\n", true, "mysqld got signal 11 ;");
    check_message("a.c:1: runtime error: overflow\npanic: no page\n", true, "panic: no page");
    check_message("a.c:1: runtime error: overflow\nValueError: id\n", true, "ValueError: id");
    check_message("a.c:1: runtime error: overflow\n", true, "a.c:1: runtime error: overflow");
    check_message("panicked at a.rs:1:2:\nno page\n\nBACKTRACE:\n   0: <unknown>\n", true,
                  "panicked at a.rs:1:2: no page");
    check_message("no page\nStack trace:\n#0 0x1 in panic\n   1: f\n\tat a.rs:1\n", true,
                  "no page");
    check_message("Bye\n", true, "Bye");
    check_message("up\ncompacting\n", false, "");
    check_message("  File \"m.py\", line 2, in f\n    assert n, n\nAssertionError: 0\n", true,
                  "AssertionError: 0 at File \"m.py\", line 2, in f");
    check_message("a.BException: c\n\tat M.f(M.java:1)\nCaused by: d.E: empty\n", true,
                  "a.BException: c ... Caused by: d.E: empty");
}

static void only_the_death_of_a_thread_counts_as_one(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"ok\nException in thread \"a\" java.lang.Error: no\n\tat A.b\n",
         "Exception in thread \"a\" java.lang.Error: no"},
        {"thread 'a' panicked at b.rs:1:2:\nno\nthread 'c' panicked at d.rs:3:4:\nlater",
         "thread 'a' panicked at b.rs:1:2: no"},
        {"thread 'a' has started\njava.io.IOException: closed\n\tat A.b\nthread", ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text message = {0};
        bool is_found = crash_reason_find_dead_thread(cases[i][0], strlen(cases[i][0]), &message);
        assert_int_equal(is_found, *cases[i][1] != '\0');
        assert_string_equal(text_get(&message), cases[i][1]);
        text_free(&message);
    }
}

static void a_caught_signal_is_recognized_by_its_report(void **state)
{
    static const struct {
        const char *log;
        int status, signal;
    } cases[] = {
        {"", SIGSEGV, SIGSEGV},
        {"", W_EXITCODE(139, 0), SIGSEGV},
        {"panic: nil\n[signal SIGSEGV: segmentation violation code=0x1]\n", 2 << 8, SIGSEGV},
        {"#\n#  SIGSEGV (0xb) at pc=0x7f, pid=7, tid=8\n#\n", SIGABRT, SIGSEGV},
        {"thread 'main' (7) has overflowed its stack\n", SIGABRT, SIGSEGV},
        {"Fatal Python error: Segmentation fault\n\nCurrent thread\n", 1 << 8, SIGSEGV},
        {"Segmentation fault (core dumped)\n", 0, SIGSEGV},
        {"./start.sh: line 3:    71 Segmentation fault      ./server\n", 1 << 8, SIGSEGV},
        {"signal: segmentation fault\n", 1 << 8, SIGSEGV},
        {"a.rb:1: [BUG] Segmentation fault at 0x0\n", SIGABRT, SIGSEGV},
        {"==7==ERROR: AddressSanitizer: SEGV on unknown address\n", 1 << 8, SIGSEGV},
        {"==7==ERROR: AddressSanitizer: heap-use-after-free on address\n", 1 << 8, SIGSEGV},
        {"[ERROR] mysqld got signal 11 ;\n", 2 << 8, SIGSEGV},
        {"LOG:  server process (PID 7) was terminated by signal 11: x\n", 1 << 8, SIGSEGV},
        {"", SIGABRT, SIGABRT},
        {"", W_EXITCODE(134, 0), SIGABRT},
        {"SIGABRT: abort\nPC=0x7f m=0\n", 2 << 8, SIGABRT},
        {"installed a handler for SIGSEGV and signal 11\ndisk full\n", 1 << 8, 0},
        {"info: segmentation fault handler installed\n", 1 << 8, 0},
        {"http: panic serving: runtime error: invalid memory address\n", 1 << 8, 0},
        {"panic: no space left on device\n", 2 << 8, 0},
        {"[signal SIGBUS: bus error code=0x2]\n", 2 << 8, 0},
        {"==7==ERROR: LeakSanitizer: detected memory leaks\n", 1 << 8, 0},
        {"Segmentation fault\n", SIGKILL, 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (crash_reason_find_signal(cases[i].log, strlen(cases[i].log), cases[i].status) !=
            cases[i].signal)
            fail_msg("case %zu: %s", i, cases[i].log);
}

#define TRACEBACK                                                                                  \
    "Traceback (most recent call last):\n  File \"a.py\", line 2, in <module>\n    f()\n"
#define GROUP                                                                                      \
    "  + Exception Group Traceback (most recent call last):\n"                                     \
    "  |   File \"a.py\", line 5, in <module>\n  | ExceptionGroup: unhandled errors\n"             \
    "  +-+--- 1 ---\n    |   File \"a.py\", line 2, in f\n    | "

static void an_uncaught_exception_is_a_mistake_unless_it_reports_the_connection(void **state)
{
    static const struct {
        const char *log;
        bool is_mistake;
    } cases[] = {
        {TRACEBACK "IndexError: list index out of range\n", true},
        {TRACEBACK "json.decoder.JSONDecodeError: Expecting value\n", true},
        {"TypeError: Cannot read properties of undefined\n    at f (a.js:1:2)\n\nNode.js v26.0.0\n",
         true},
        {"Exception in thread \"main\" java.lang.NullPointerException\n\tat A.b(A.java:1)\n", true},
        {"panic: runtime error: index out of range\n\ngoroutine 1 [running]:\n", true},
        {"thread 'main' panicked at a.rs:1:2:\ncalled `Option::unwrap()` on a `None` value\n",
         true},
        {GROUP "KeyError: 1\n    +---\n", true},
        {GROUP "ConnectionResetError\n    +---\n", false},
        {"[eval]:1\nthrow x\n^\nboom\n(Use `node --trace-uncaught ...`)\n\nNode.js v26.0.0\n",
         true},
        {"[eval]:1\nthrow x\n^\n\n{ a: 1 }\n\nNode.js v26.0.0\n", true},
        {"a.js:1\n  throw x\n  ^\n\nOops [Error]: bad\n    at f\n\nNode.js v26.0.0\n", true},
        {"[eval]:1\nthrow x\n^\nconnection lost\n\nNode.js v26.0.0\n", false},
        {TRACEBACK "ConnectionResetError: [Errno 104] Connection reset by peer\n", false},
        {TRACEBACK "KeyError: 1\nthe order has failed\n", false},
        {"TypeError: fetch failed\n    at f (a.js:1:2)\n\nNode.js v26.0.0\n", false},
        {"Exception in thread \"main\" a.B: c\n\tat A.b\nCaused by: java.io.EOFException\n", false},
        {"Error: the order has failed\n", false},
        {"", false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (crash_reason_is_mistake(cases[i].log, strlen(cases[i].log)) != cases[i].is_mistake)
            fail_msg("case %zu: %s", i, cases[i].log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_message_of_each_runtime_is_found),
        cmocka_unit_test(an_error_that_the_program_survived_hides_nothing),
        cmocka_unit_test(the_message_leaves_out_the_lines_that_merely_came_last),
        cmocka_unit_test(only_the_death_of_a_thread_counts_as_one),
        cmocka_unit_test(a_caught_signal_is_recognized_by_its_report),
        cmocka_unit_test(an_uncaught_exception_is_a_mistake_unless_it_reports_the_connection),
    };
    return cmocka_run_group_tests_name("crash_reason", tests, NULL, NULL);
}

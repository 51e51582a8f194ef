#include "tests/lib/test.h"

#include "chaos/verdict/message.h"

static bool is_same(const char *run, const char *control)
{
    struct text digests[2] = {0};
    message_digest(run, "/home/me/out", &digests[0]);
    message_digest(control, "/home/me/out/control", &digests[1]);
    bool same = message_is_same(text_get(&digests[0]), text_get(&digests[1]));
    text_free(&digests[0]);
    text_free(&digests[1]);
    return same;
}

static void what_differs_between_any_two_runs_is_ignored(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"", "\n"},
        {"1 failed in 0.52s\n", "1 failed in 12.07s"},
        {"2030-01-05T10:59:59,998 gave up after 7 ms",
         "2030-01-05T11:00:03,012 gave up after 12 ms"},
        {"cannot reach 127.0.0.5:4123", "cannot reach 127.0.1.17:40001"},
        {"failed to connect to port 8123", "failed to connect to port 9001"},
        {"test[41]: pid=41 failed", "test[7]: pid=7 failed"},
        {"no /tmp/tmp.Ab3dE/x.json in /tmp/q1Zr", "no /tmp/tmp.9fGhI/x.json in /tmp/Ukk2"},
        {"cannot open '/home/me/out/n1/dump'", "cannot open '/home/me/out/control/n1/dump'"},
        {"sh: /home/me/shop/verify.sh: missing",
         "sh: /home/me/out/control+view/0/verify.sh: missing"},
        {"/home/me/out is full", "/home/me/out/control is full"},
        {"no route to db1:40123", "no route to db1:5123"},
        {"<Pool at 0x7f3a9c1b2e50> is closed", "<Pool at 0x7fe0aa0c19d0> is closed"},
        {"assert 'order-87ef12...6139' == 'x'", "assert 'order-abcdef...ce05' == 'x'"},
        {"KeyError: 'sesion:CbjDACJOKRqnvUMI'", "KeyError: 'sesion:14nt8mY7htcVQ3TU'"},
        {"no cart k3j9x0abq2", "no cart zz1p7wmmeo"},
        {"\033[31mtypo\033[0m\r\n", "typo\n"},
        {"refused\nrefused\nstep 1\nrefused\ntypo\n", "step 1\ntypo\n"},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        if (!is_same(pairs[i][0], pairs[i][1]))
            fail_msg("'%s' differs from '%s'", pairs[i][0], pairs[i][1]);
}

static void another_message_is_another_failure(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {
        {"", "mkdir: File exists"},
        {"connection refused", ""},
        {"FAILED: does not reconnect", "FAILED: does not report the outage"},
        {"expected 3, got 2", "expected 3, got 0"},
        {"{\"status\":503}", "{\"status\":404}"},
        {"balance 99900", "balance 100000"},
        {"total 123456789", "total 123456700"},
        {"ratio 0.5", "ratio 0.9"},
        {"HTTP 500", "HTTP 404"},
        {"ConnectionResetError", "BrokenPipeError"},
        {"ECONNREFUSED", "EHOSTUNREACH"},
        {"n1 is behind", "n2 is behind"},
        {"FAILED test_reconnect\n1 failed in 3s", "FAILED test_outage\n1 failed in 3s"},
        {"typo\nlost a write", "typo"},
        {"cannot read /etc/a.conf", "cannot read /etc/b.conf"},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        if (is_same(pairs[i][0], pairs[i][1]))
            fail_msg("'%s' is the same as '%s'", pairs[i][0], pairs[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_differs_between_any_two_runs_is_ignored),
        cmocka_unit_test(another_message_is_another_failure),
    };
    return cmocka_run_group_tests_name("message", tests, NULL, NULL);
}

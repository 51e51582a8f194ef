#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/pasted.h"

static void check_cleaned(const char *command, const char *expected)
{
    struct text clean = {0};
    pasted_clean_command(command, &clean);
    assert_string_equal(text_get(&clean), expected ?: command);
    text_free(&clean);
}

static void a_prompt_and_the_carriage_returns_of_line_ends_are_removed(void **state)
{
    (void)state;
    check_cleaned("curl h/{key}\r", "curl h/{key}");
    check_cleaned("\ufeff $ curl \\\r\n 'h'\r\n", "curl \\\n 'h'\n");
    check_cleaned("printf 'get {key}\r\n' | nc h 1", NULL);
    check_cleaned("echo get\r | nc h 1", NULL);
    check_cleaned("cat <<E\r\nget\r\nE\r\n", NULL);
    check_cleaned("$CURL h", NULL);
}

static void check_cause(const char *cause, const char *text, const char *expected)
{
    if (expected ? !cause || !strstr(cause, expected) : cause != NULL)
        fail_msg("%s: %s", text, cause ?: "no cause");
}

static void the_cause_of_a_broken_request_is_named(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"curl “h/{key}”", "quotes"},
        {"curl -d '{“v”: {value}}' h", "quotes"},
        {"psql -c \"insert into t values (‘{key}’)\"", "quotes"},
        {"curl –d {value} h", "dash"},
        {"curl\u00a0h", "no-break space"},
        {"curl \\\r h", "carriage return"},
        {"true\n$ curl h", "prompt"},
        {"curl h/<key>", "<key>"},
        {"curl 'h:<PORT>/{key}'", "<port>"},
        {"curl h/${key}", "${key}"},
        {"curl 'h?key=1' -d $value", "${value}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        check_cause(pasted_find_in_request(cases[i][0]), cases[i][0], cases[i][1]);
}

static void data_and_shell_variables_are_no_cause(void **state)
{
    (void)state;
    static const char *const commands[] = {
        "curl -d '{\"note\": \"a “b” – it’s $ 5\", \"v\": {value}}' h/{key}",
        "key={key}; curl h/${key}",
        "for port in 1 2; do curl h:$port; done",
        "port=80; curl h:$port/$keys",
        "curl -d '<key>a</key><value>{value}</value>' h",
        "printf 'get {key}\r\n' | nc h 1",
        "echo it’s # a: “b”",
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        check_cause(pasted_find_in_request(commands[i]), commands[i], NULL);
}

static void the_line_ends_and_the_mark_of_a_script_are_named(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"#!/bin/sh\r\na\r\n", "CRLF"},
                                           {"#!/bin/sh\ra\r", "(CR)"},
                                           {"\ufeff#!/bin/sh\na\n", "BOM"},
                                           {"#!/bin/sh\ntr -d '\r'\n", NULL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        check_cause(pasted_find_in_script(cases[i][0]), cases[i][0], cases[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_prompt_and_the_carriage_returns_of_line_ends_are_removed),
        cmocka_unit_test(the_cause_of_a_broken_request_is_named),
        cmocka_unit_test(data_and_shell_variables_are_no_cause),
        cmocka_unit_test(the_line_ends_and_the_mark_of_a_script_are_named),
    };
    return cmocka_run_group_tests_name("experiment/pasted", tests, NULL, NULL);
}

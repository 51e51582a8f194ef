/* Tests how a Procfile and its .env are read. */
#include <errno.h>
#include <string.h>

#include "chaos/experiment/service.h"
#include "chaos/localhost/procfile.h"
#include "tests/lib/test.h"

static struct procfile parse(const char *text, enum procfile_kind kind)
{
    struct procfile file;
    assert_int_equal(procfile_parse(text, strlen(text), "project/file", kind, &file, NULL), 0);
    return file;
}

static void check_values(const char *const (*cases)[2])
{
    for (; (*cases)[0]; cases++) {
        struct text text = {0};
        text_append(&text, "%s\nB=\"next\"", (*cases)[0]);
        struct procfile file = parse(text.data, PROCFILE_VARIABLES);
        assert_int_equal(file.count, 2);
        assert_string_equal(file.lines[0].key, "A");
        assert_string_equal(file.lines[0].value, (*cases)[1]);
        assert_string_equal(file.lines[1].value, "next");
        procfile_free(&file);
        text_free(&text);
    }
}

static void values_are_those_of_foreman(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"A=", ""},
                                           {"A=\"\"", ""},
                                           {"A=a b=c\r", "a b=c"},
                                           {"A=#fff", "#fff"},
                                           {"A=$HOME\\n", "$HOME\\n"},
                                           {"A='a\\n # b'", "a\\n # b"},
                                           {"A='it's'", "it's"},
                                           {"A=\"one\\ntwo\"", "one\ntwo"},
                                           {"A=\"[\\\"a\\\", \\$\\\\]\"", "[\"a\", $\\]"},
                                           {"A=\"{\"a\":\"#b\"}\"", "{\"a\":\"#b\"}"},
                                           {"A=\"C:\\\"", "C:\\"},
                                           {"A=\"open", "\"open"},
                                           {"A=\"a\"b", "\"a\"b"},
                                           {NULL, NULL}};
    check_values(cases);
}

static void comments_exports_and_long_values_are_read(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"A=\"sync\" # or \"async\"", "sync"},
                                           {"A='a' # it's", "a"},
                                           {"A=a\t# b", "a"},
                                           {"A= # none", ""},
                                           {" export A = a ", "a"},
                                           {"$ export A=a", "a"},
                                           {"A=\"a\r\n\n# b\nC=c\" # d", "a\n\n# b\nC=c"},
                                           {"A='\n\"a\"\n'", "\n\"a\"\n"},
                                           {"A=\"a\\\nb\"", "ab"},
                                           {"A=\"a\\\\n\"", "a\\n"},
                                           {NULL, NULL}};
    check_values(cases);
}

static void every_kind_of_line_end_is_read(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"# Bob's settings\rA=a", "a"},
                                           {"\xef\xbb\xbf# Settings\r\r\nA='a'\r# b", "a"},
                                           {"A=\"a\rb\"", "a\rb"},
                                           {NULL, NULL}};
    check_values(cases);
    struct procfile file = parse("# Servers\rweb: echo it\\'s\rdb: b\r", PROCFILE_COMMANDS);
    assert_int_equal(file.count, 2);
    assert_string_equal(file.lines[1].value, "b");
    procfile_free(&file);
}

static void a_comment_and_spaces_around_the_equals_sign_need_no_warning(void **state)
{
    (void)state;
    struct procfile file = parse("A=p #q\nB = no\n", PROCFILE_VARIABLES);
    assert_string_equal(file.lines[0].value, "p");
    assert_string_equal(file.lines[1].value, "no");
    assert_int_equal(file.warnings.length, 0);
    procfile_free(&file);
}

static void a_skipped_line_is_named_but_not_quoted(void **state)
{
    (void)state;
    struct procfile file = parse("A='a\nb'\n\n# c\nhunter2\nB=b\n", PROCFILE_VARIABLES);
    assert_int_equal(file.count, 2);
    assert_string_equal(text_get(&file.warnings),
                        "file:5: this line is skipped: expected a variable, such as PORT=8000\n");
    procfile_free(&file);
    file = parse("# empty:\nweb:./server a:b\n", PROCFILE_COMMANDS);
    assert_int_equal(file.count, 1);
    assert_string_equal(file.lines[0].value, "./server a:b");
    procfile_free(&file);
}

static void a_line_that_is_no_command_is_refused(void **state)
{
    static const char *const texts[] = {"web: a\nempty:\n", "web: a\nworker ./jobs\n",
                                        "web: a \\\n  --port 1\n"};
    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct procfile file;
        struct error error = {0};
        assert_int_equal(
            procfile_parse(texts[i], strlen(texts[i]), "file", PROCFILE_COMMANDS, &file, &error),
            -EINVAL);
        assert_non_null(strstr(error.message, "line 2: expected a label"));
        procfile_free(&file);
    }
}

static void every_label_gets_a_name_of_its_own(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"leader", "leader-2"},
                                           {"leader-1", "leader-1"},
                                           {"launcher", "launcher-1"},
                                           {"web", "web"},
                                           {"web", "web-1"},
                                           {"_web", "web-2"},
                                           {"-", "line-1"},
                                           {"client-1", "client-1-1"},
                                           {"_client", "client_1"},
                                           {"7", "line-2"},
                                           {"LocalHost", "LocalHost-1"}};
    enum { COUNT = sizeof(cases) / sizeof(cases[0]) };
    struct text text = {0};
    for (size_t i = 0; i < COUNT; i++)
        text_append(&text, "%s: true\n", cases[i][0]);
    text_append(&text, "a%0100d: true\n", 1);
    struct procfile file = parse(text.data, PROCFILE_COMMANDS);
    for (size_t i = 0; i < COUNT; i++)
        assert_string_equal(file.lines[i].node, cases[i][1]);
    assert_int_equal(strlen(file.lines[COUNT].node), 58);
    procfile_free(&file);
    text_free(&text);
}

static void labels_and_commands_suggest_a_kind(void **state)
{
    (void)state;
    static const struct {
        const char *label, *command;
        enum service_kind kind;
    } cases[] = {
        {"release", "./migrate $PORT", SERVICE_JOB},
        {"db_setup", "./run", SERVICE_JOB},
        {"release", "./migrate && sleep infinity", SERVICE_UNKNOWN},
        {"web-2", "./run", SERVICE_SERVER},
        {"worker1", "./run -p ${PORT:-80}", SERVICE_SERVER},
        {"webpack", "./run $PORTAL", SERVICE_UNKNOWN},
        {"shop", "gunicorn --workers 2 shop", SERVICE_UNKNOWN},
        {"web_worker", "./run", SERVICE_WORKER},
        {"mail", "bundle exec sidekiq", SERVICE_WORKER},
        {"flower", "celery flower --port=5555", SERVICE_UNKNOWN},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(service_guess_kind(cases[i].label, cases[i].command), cases[i].kind);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_those_of_foreman),
        cmocka_unit_test(comments_exports_and_long_values_are_read),
        cmocka_unit_test(every_kind_of_line_end_is_read),
        cmocka_unit_test(a_comment_and_spaces_around_the_equals_sign_need_no_warning),
        cmocka_unit_test(a_skipped_line_is_named_but_not_quoted),
        cmocka_unit_test(a_line_that_is_no_command_is_refused),
        cmocka_unit_test(every_label_gets_a_name_of_its_own),
        cmocka_unit_test(labels_and_commands_suggest_a_kind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

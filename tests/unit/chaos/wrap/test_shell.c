#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/wrap/shell.h"

/* Checks the script, apart from the definition of the function that waits. */
static void check(const char *history, const char *expected, const char *warning)
{
    static const struct experiment_localhost section = {
        .servers = {{.ports = {40001, 40002}, .port_count = 2, .random_count = 1}}};
    struct text script = {0}, warnings = {0};
    char *copy = memory_copy_text(history);
    wrap_shell_append_script(copy, &section, &script, &warnings);
    char *function = strstr(script.data, WRAP_SHELL_WAIT "()");
    if (function) {
        const char *rest = function + strcspn(function, "\n") + 1;
        memmove(function, rest, strlen(rest) + 1);
    }
    assert_string_equal(script.data, expected);
    assert_true(warning ? strstr(text_get(&warnings), warning) != NULL : !warnings.length);
    free(copy);
    text_free(&script);
    text_free(&warnings);
}

static void a_command_waits_once_for_each_fixed_port_that_was_open(void **state)
{
    (void)state;
    check("#ports \n#command 1 1  first &\n#status 0\n"
          "#ports 00000000:1B59 00000000:0000 \n#command 8 2  mistake\n#status 127\n"
          "#ports 00000000:1B59 00000000:1B59 00000000:9C41 00000000:9C42 00000000:9C43\n"
          "#command 9 3  second &\n#status 0\n"
          "#ports 00000000:1B59 0200007F:1B5A\n#command 9 4  join\n#status 0\n",
          "first &\nwait_for_port 7001\nwait_for_port 40001\nsleep 3\nsecond &\n"
          "wait_for_port 7002 0200007F\nsleep 1\njoin\n",
          NULL);
}

static void a_command_in_the_foreground_is_kept_if_it_was_a_server(void **state)
{
    (void)state;
    check("#command 1 1  mistake\n#status 130\n#command 1 2  a\n#status 148\n"
          "#command 1 3  bg\n#status 0\n#command 1 4  b\n#first fault\n#status 130\n",
          "a &\nb &\n", NULL);
    check("#command 1 1  a\n#end\n#status 143\n", "a\n", NULL);
    check("#command 1 1  tmux\n#full screen\n#status 0\n", "{ tmux\n} <&0 &\n", NULL);
}

static void a_here_document_keeps_its_lines(void **state)
{
    (void)state;
    check("#command 1 1  cat <<E\037#1\037\037exit\037E\n#status 0\n", "cat <<E\n#1\n\nexit\nE\n",
          NULL);
}

static void the_script_ends_at_the_first_fault(void **state)
{
    (void)state;
    check("#command 1 1  severctl status\n#status 0\n#command 1 2  a\n#status 0\n"
          "#command 1 3  severctl kill n1\n#status 0\n#command 1 4  b\n#status 0\n",
          "a\n", NULL);
}

static void answers_and_missing_commands_are_reported(void **state)
{
    (void)state;
    check("#command 1 1  login -px\n#answer yes\n#answer next\n#status 0\n#command 1 2  next\n",
          "{ login -px\n} <<< yes\nnext\n", "your answers to 'login'");
    check("#command 1 1  set +o history\n#status 0\n#command 1 1  set +o history\n",
          "set +o history\n", "history was turned off");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_waits_once_for_each_fixed_port_that_was_open),
        cmocka_unit_test(a_command_in_the_foreground_is_kept_if_it_was_a_server),
        cmocka_unit_test(a_here_document_keeps_its_lines),
        cmocka_unit_test(the_script_ends_at_the_first_fault),
        cmocka_unit_test(answers_and_missing_commands_are_reported),
    };
    return cmocka_run_group_tests_name("wrap_shell", tests, NULL, NULL);
}

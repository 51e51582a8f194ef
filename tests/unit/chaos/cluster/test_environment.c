#include "tests/lib/test.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/experiment/placeholders.h"
#include "proxy/base/text.h"

static void assert_value(char **words, const char *word)
{
    for (size_t i = 0; words[i]; i++)
        if (strcmp(words[i], word) == 0)
            return;
    fail_msg("no %s", word);
}

static void variables_are_inherited_unless_already_set(void **state)
{
    char **words = NULL;
    (void)state;
    setenv("KEY", "ours", 1);
    setenv("SECRET", "s3cret", 1);
    placeholders_add_word(&words, memory_copy_text("KEY=theirs"));
    environment_inherit(NULL, &words);
    assert_value(words, "KEY=theirs");
    assert_value(words, "SECRET=s3cret");
    assert_string_equal(words[0], "KEY=theirs");
    placeholders_free_words(words);
}

static void another_user_gets_only_login_variables(void **state)
{
    char **words = NULL, init_pid[512];
    const struct passwd *user = getpwnam("nobody");
    (void)state;
    if (!user)
        skip_because("there is no user nobody");
    snprintf(init_pid, sizeof(init_pid), "HOME=%s", user->pw_dir);
    setenv("SECRET", "s3cret", 1);
    setenv("HOME", "/root", 1);
    setenv("LC_TIME", "C", 1);
    placeholders_add_word(&words, memory_copy_text("SHELL=/bin/mine"));
    environment_inherit("nobody", &words);
    assert_value(words, init_pid);
    assert_value(words, "USER=nobody");
    assert_value(words, "LOGNAME=nobody");
    assert_value(words, "LC_TIME=C");
    assert_value(words, "SHELL=/bin/mine");
    assert_true(environment_has(words, "PATH"));
    assert_false(environment_has(words, "SECRET"));
    placeholders_free_words(words);
}

static void prepending_keeps_the_previous_value(void **state)
{
    char **words = NULL;
    (void)state;
    setenv("OURS", "a", 1);
    setenv("THEIRS", "a", 1);
    placeholders_add_word(&words, memory_copy_text("THEIRS=b:c"));
    placeholders_add_word(&words, memory_copy_text("EMPTY="));
    environment_put_first("OURS", "first", &words);
    environment_put_first("THEIRS", "first", &words);
    environment_put_first("EMPTY", "first", &words);
    environment_put_first("NOBODYS", "first", &words);
    assert_value(words, "OURS=first:a");
    assert_value(words, "THEIRS=first:b:c");
    assert_value(words, "EMPTY=first");
    assert_value(words, "NOBODYS=first");
    assert_null(words[4]);
    placeholders_free_words(words);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(variables_are_inherited_unless_already_set),
        cmocka_unit_test(another_user_gets_only_login_variables),
        cmocka_unit_test(prepending_keeps_the_previous_value),
    };
    return cmocka_run_group_tests_name("chaos/cluster environment", tests, NULL, NULL);
}

#include "tests/lib/test.h"

#include "chaos/experiment/bootstrap.h"
#include "chaos/experiment/placeholders.h"

/* Returns the length of the new command, or 0 if it stays. `wanted` is its last argument. */
static size_t omit(const char *argument, const char *wanted)
{
    char **options = bootstrap_list_options(&(struct system_file){0}), **arguments = NULL;
    size_t count = 0;
    placeholders_add_word(&arguments, memory_copy_text("server"));
    placeholders_add_word(&arguments, memory_copy_text(argument));
    char **kept = bootstrap_omit(arguments, options);
    while (kept && kept[count])
        count++;
    if (count)
        assert_string_equal(kept[count - 1], wanted);
    placeholders_free_words(kept);
    placeholders_free_words(arguments);
    placeholders_free_words(options);
    return count;
}

static void each_spelling_is_omitted(void **state)
{
    (void)state;
    assert_int_equal(omit("--wsrep-new-cluster", "server"), 1);
    assert_int_equal(omit("--wsrep_new_cluster=1", "server"), 1);
    assert_int_equal(omit("mariadbd --wsrep-new-cluster; true", "mariadbd ; true"), 2);
}

static void other_arguments_stay(void **state)
{
    (void)state;
    assert_int_equal(omit("--wsrep-new-cluster-name", ""), 0);
    assert_int_equal(omit("--name=--wsrep-new-cluster", ""), 0);
    assert_int_equal(omit("", ""), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_spelling_is_omitted),
        cmocka_unit_test(other_arguments_stay),
    };
    return cmocka_run_group_tests_name("experiment/bootstrap", tests, NULL, NULL);
}

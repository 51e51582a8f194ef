/* Names are untrusted, so a table must escape any terminal codes in them. */
#include "tests/lib/test.h"

#include <string.h>

#include "ctl/lib/table.h"

static void terminal_codes_in_names_are_escaped(void **state)
{
    (void)state;
    static const char *const headings[] = {"NAME", "STATE", NULL};
    struct table table;
    struct text text = {0}, shown = {0};
    table_begin(&table, headings);
    table_add(&table, TABLE_PLAIN, "%s", "a\033[32mb\n");
    table_add(&table, TABLE_RED, "%s", "cut");
    table_end(&table, true, &text);
    assert_string_equal(text_get(&text), "NAME            STATE\n"
                                         "a\\x1b[32mb\\x0a  \033[31mcut\033[0m\n");
    text_append(&text, "said: \033[2J\033]0;x\a\033[33\033");
    table_plain(&shown, text_get(&text));
    assert_string_equal(text_get(&shown), "NAME            STATE\n"
                                          "a\\x1b[32mb\\x0a  \033[31mcut\033[0m\n"
                                          "said: \\x1b[2J\\x1b]0;x\\x07\\x1b[33\\x1b");
    text_free(&text);
    text_free(&shown);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(terminal_codes_in_names_are_escaped)};
    return cmocka_run_group_tests_name("table", tests, NULL, NULL);
}

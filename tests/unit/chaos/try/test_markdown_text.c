#include "tests/lib/test.h"

#include "chaos/try/markdown_text.h"

static void expect(const char *text, const char *markdown)
{
    struct text out = {0};
    markdown_text_append(&out, text);
    assert_string_equal(text_get(&out), markdown);
    text_free(&out);
}

static void a_word_that_could_become_a_link_is_code(void **state)
{
    (void)state;
    expect("see http://a.test/?a_b=1&c=2 now", "see `http://a.test/?a_b=1&c=2` now");
    expect("(www.a.test)", "`(www.a.test)`");
    expect("ask ops@a.test or @ops", "ask `ops@a.test` or `@ops`");
    expect("#12 :x:", "`#12` `:x:`");
    expect("http://a.test/|`b@c.test", "`http://a.test/`\\|\\``b@c.test`");
}

static void other_markup_is_escaped(void **state)
{
    (void)state;
    expect("", "");
    expect("0.4 s on n1:7001", "0.4 s on n1:7001");
    expect("[a](b) <i> *c* a|b", "\\[a\\](b) \\<i\\> \\*c\\* a\\|b");
    expect("--check: no", "--check: no");
    expect("    - item", "\\- item");
    expect("---", "\\---");
    expect("12. item", "12\\. item");
}

static void a_block_keeps_every_line_inside(void **state)
{
    (void)state;
    struct text out = {0};
    markdown_text_append_block(&out, "a  b_c \\\n```\r# d");
    assert_string_equal(text_get(&out), "    a  b_c \\\n    ```\\x0d# d\n");
    text_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_word_that_could_become_a_link_is_code),
        cmocka_unit_test(other_markup_is_escaped),
        cmocka_unit_test(a_block_keeps_every_line_inside),
    };
    return cmocka_run_group_tests_name("try/markdown_text", tests, NULL, NULL);
}

#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/plain.h"

struct example {
    const char *input, *line, *lines; /* `lines` is NULL if it equals `line`. */
};

static const struct example examples[] = {
    {"", "", NULL},
    {"plain \"text\" \\x1b", "plain \"text\" \\x1b", NULL},
    {"\xc2\xb1\xe2\x82\xac\xf0\x9f\x98\x80", "\xc2\xb1\xe2\x82\xac\xf0\x9f\x98\x80", NULL},
    {"\033]0;title\a\033[2Jgone", "\\x1b]0;title\\x07\\x1b[2Jgone", NULL},
    {"\xc2\x9b"
     "2J\x7f\x9b",
     "\\u009b2J\\u007f\\x9b", NULL},                            /* the single-character CSI */
    {"a\nverdict: pass\r\tb", "a\\x0averdict: pass\\x0d\\x09b", /* a forged second line */
     "a\nverdict: pass\\x0d\tb"},
    {"\xe2\x80\xaegnp.exe", "\\u202egnp.exe", NULL}, /* a right-to-left override */
    {"\xe2\x80\xa8|", "\\u2028|", NULL},
    {"\xef\xbf\xbe\xef\xbf\xbf\xef\xbf\xbd", "\\ufffe\\uffff\xef\xbf\xbd", NULL},
    {"\xc0\xaf", "\\xc0\\xaf", NULL},                   /* an overlong encoding */
    {"\xed\xa0\x80", "\\xed\\xa0\\x80", NULL},          /* a surrogate */
    {"\xf4\x90\x80\x80", "\\xf4\\x90\\x80\\x80", NULL}, /* above U+10FFFF */
    {"\xe2\x82", "\\xe2\\x82", NULL},                   /* a truncated character */
    {"\xff\xfe", "\\xff\\xfe", NULL},
};

static void only_unsafe_characters_are_escaped(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        const struct example *example = &examples[i];
        char *line = plain_copy(example->input, PLAIN_LINE);
        char *lines = plain_copy(example->input, PLAIN_LINES);
        assert_string_equal(line, example->line);
        assert_string_equal(lines, example->lines ? example->lines : example->line);
        char *again = plain_copy(line, PLAIN_LINE);
        assert_string_equal(again, line);
        free(again);
        free(lines);
        free(line);
    }
}

static void input_need_not_be_nul_terminated(void **state)
{
    (void)state;
    struct text out = {0};
    plain_append(&out, "a\0b", 3, PLAIN_LINE);
    plain_append(&out, "\xe2\x82\xac", 2, PLAIN_LINE);
    assert_string_equal(text_get(&out), "a\\x00b\\xe2\\x82");
    text_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_unsafe_characters_are_escaped),
        cmocka_unit_test(input_need_not_be_nul_terminated),
    };
    return cmocka_run_group_tests_name("plain", tests, NULL, NULL);
}

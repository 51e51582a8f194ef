/* Tests of the UTF-8 decoder. */
#include "tests/lib/test.h"

#include <string.h>

#include "proxy/base/utf8.h"

static void boundary_code_points_are_decoded_unless_truncated(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        uint32_t code;
    } cases[] = {{"\x7f", 0x7f},
                 {"\xc2\x80", 0x80},
                 {"\xdf\xbf", 0x7ff},
                 {"\xe0\xa0\x80", 0x800},
                 {"\xed\x9f\xbf", 0xd7ff},
                 {"\xee\x80\x80", 0xe000},
                 {"\xf0\x90\x80\x80", 0x10000},
                 {"\xf4\x8f\xbf\xbf", 0x10ffff}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint32_t code;
        size_t length = strlen(cases[i].bytes);
        assert_int_equal(utf8_decode(cases[i].bytes, length + 1, &code), length);
        assert_int_equal(code, cases[i].code);
        while (--length)
            assert_int_equal(utf8_decode(cases[i].bytes, length, &code), 0);
    }
}

static void invalid_sequences_are_refused(void **state)
{
    (void)state;
    static const char *const cases[] = {"\x80\x80",         "\xc1\xbf",         "\xc2 ",
                                        "\xe0\x9f\xbf",     "\xed\xa0\x80",     "\xed\xbf\xbf",
                                        "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf9\x80\x80\x80"};
    uint32_t code;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(utf8_decode(cases[i], strlen(cases[i]), &code), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(boundary_code_points_are_decoded_unless_truncated),
        cmocka_unit_test(invalid_sequences_are_refused),
    };
    return cmocka_run_group_tests_name("utf8", tests, NULL, NULL);
}

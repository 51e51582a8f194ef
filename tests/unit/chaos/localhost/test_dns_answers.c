#include "tests/lib/test.h"

#include <string.h>

#include "chaos/localhost/dns_answers.h"

/* The name a.test is an alias of b.test, which has two addresses. */
static const unsigned char response[] = "\0\1\201\200\0\1\0\3\0\0\0\0"
                                        "\1a\4test\0\0\1\0\1"
                                        "\300\14\0\5\0\1\0\0\0\0\0\4\1b\300\16"
                                        "\300\44\0\1\0\1\0\0\0\0\0\4\300\0\2\1"
                                        "\300\44\0\1\0\1\0\0\0\0\0\4\300\0\2\2";
enum { LENGTH = sizeof(response) - 1, RECORD_BYTES = 16, NAME_AT = 13 };

static void the_addresses_of_an_alias_belong_to_the_question(void **state)
{
    (void)state;
    struct dns_answers answers = {0};
    char text[ADDRESS_TEXT_MAX];
    dns_answers_parse(response, LENGTH, &answers);
    assert_string_equal(answers.name, "a.test");
    assert_int_equal(answers.count, 2);
    assert_string_equal(address_format_host(&answers.addresses[1], text), "192.0.2.2");
}

static void only_whole_records_count(void **state)
{
    (void)state;
    for (size_t length = 0; length < LENGTH; length++) {
        struct dns_answers answers = {0};
        dns_answers_parse(response, length, &answers);
        assert_int_equal(answers.count, length >= LENGTH - RECORD_BYTES);
    }
}

static void a_name_with_characters_of_the_shell_is_ignored(void **state)
{
    (void)state;
    struct dns_answers answers = {0};
    unsigned char changed[LENGTH];
    memcpy(changed, response, LENGTH);
    changed[NAME_AT] = '&';
    dns_answers_parse(changed, LENGTH, &answers);
    assert_int_equal(answers.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_addresses_of_an_alias_belong_to_the_question),
        cmocka_unit_test(only_whole_records_count),
        cmocka_unit_test(a_name_with_characters_of_the_shell_is_ignored),
    };
    return cmocka_run_group_tests_name("localhost/dns_answers", tests, NULL, NULL);
}

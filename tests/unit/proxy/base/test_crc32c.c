#include "tests/lib/test.h"

#include "proxy/base/crc32c.h"

static void crc32c_matches_the_standard_test_vectors(void **state)
{
    (void)state;
    uint8_t zeros[32] = {0};
    assert_int_equal(crc32c(0, "123456789", 9), 0xe3069283);
    assert_int_equal(crc32c(0, zeros, 32), 0x8a9136aa); /* RFC 3720 B.4 */
    assert_int_equal(crc32c(crc32c(0, "1234", 4), "56789", 5), 0xe3069283);
    assert_int_equal(crc32c(0, "", 0), 0);
}

static void the_table_fallback_agrees_at_each_length_and_alignment(void **state)
{
    (void)state;
    uint8_t bytes[80];
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)(i * 37);
    for (size_t from = 0; from < 8; from++)
        for (size_t length = 0; from + length <= sizeof(bytes); length++)
            assert_int_equal(crc32c(7, bytes + from, length),
                             crc32c_by_table(7, bytes + from, length));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(crc32c_matches_the_standard_test_vectors),
        cmocka_unit_test(the_table_fallback_agrees_at_each_length_and_alignment),
    };
    return cmocka_run_group_tests_name("base/crc32c", tests, NULL, NULL);
}

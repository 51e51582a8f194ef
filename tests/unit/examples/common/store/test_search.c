/* Tests the results and the running time of the search for an intact batch after damage. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "examples/common/store/batch.h"
#include "examples/common/store/search.h"
#include "examples/common/store/store.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

enum { SALT = 0x5a17 };

/* Appends fake batch headers whose lengths reach to the end. A client could store such a value. */
static void add_fake_headers(struct text *text, size_t length)
{
    uint8_t header[BATCH_HEADER_BYTES];
    for (size_t end = text->length + length; text->length < end;) {
        size_t left = end - text->length;
        batch_make_header(header, 0, 9, "", 0);
        for (unsigned i = 0; i < 4 && left > BATCH_HEADER_BYTES; i++)
            header[4 + i] = (uint8_t)((left - BATCH_HEADER_BYTES) >> (8 * i));
        text_append_bytes(text, header, left < sizeof(header) ? left : sizeof(header));
    }
}

static void add_batch(struct text *text, uint64_t sequence, size_t length)
{
    uint8_t header[BATCH_HEADER_BYTES];
    struct text body = {0};
    add_fake_headers(&body, length);
    batch_make_header(header, SALT, sequence, body.data, body.length);
    text_append_bytes(text, header, sizeof(header));
    text_append_bytes(text, body.data, body.length);
    text_free(&body);
}

static void a_later_batch_is_found_anywhere(void **state)
{
    (void)state;
    struct random_stream random = {.key = 7};
    for (unsigned turn = 0; turn < 2000; turn++) {
        struct text text = {0};
        add_fake_headers(&text, random_below(random_next(&random), 1200));
        add_batch(&text, 3, 1 + random_below(random_next(&random), 900)); /* an older batch */
        size_t place = text.length;
        add_batch(&text, 4, 1 + random_below(random_next(&random), 1800));
        size_t whole = text.length;
        add_fake_headers(&text, random_below(random_next(&random), 300));
        const uint8_t *bytes = (const uint8_t *)text.data;
        assert_int_equal(search_later_batch(bytes, text.length, SALT, 3), place);
        assert_int_equal(search_later_batch(bytes, whole - 1, SALT, 3), whole - 1);
        text.data[place + BATCH_HEADER_BYTES] ^= 1;
        assert_int_equal(search_later_batch(bytes, text.length, SALT, 3), text.length);
        text_free(&text);
    }
    assert_int_equal(search_later_batch(NULL, 0, SALT, 0), 0);
}

/* There are 200,000 candidate batches of megabytes each. Checksumming each would take minutes. */
static void the_search_is_linear(void **state)
{
    (void)state;
    struct text text = {0};
    add_fake_headers(&text, 4 << 20);
    clock_t begin = clock();
    assert_int_equal(search_later_batch((const uint8_t *)text.data, text.length, SALT, 3),
                     text.length);
    assert_compare((clock() - begin) / CLOCKS_PER_SEC, <, 20);
    text_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_batch_is_found_anywhere),
        cmocka_unit_test(the_search_is_linear),
    };
    return cmocka_run_group_tests_name("examples/common/search", tests, NULL, NULL);
}

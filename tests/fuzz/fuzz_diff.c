/* The input is the JSON of a try. It must give an error, or equal itself. Against an empty try, no
 * finding may remain. */
#include "tests/fuzz/fuzz.h"

#include "chaos/try/diff.h"

static void compare(const json_t *first, const json_t *second, const char *impossible)
{
    json_auto_t *difference = diff_compare(first, second);
    [[gnu::cleanup(text_free)]] struct text words = {};
    require(difference && json_array_size(json_object_get(difference, impossible)) == 0);
    diff_append(difference, &words);
    require(!strchr(text_get(&words), '\033'));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    [[gnu::cleanup(text_free)]] struct text content = {};
    json_auto_t *result = nullptr, *empty = json_object();
    text_append_bytes(&content, data, size);
    if (!fuzz_is_read(diff_parse(&content, "try.json", &result, &fuzz_error)))
        return 0;
    compare(result, result, "times");
    compare(result, empty, "remaining");
    compare(empty, result, "gone");
    return 0;
}

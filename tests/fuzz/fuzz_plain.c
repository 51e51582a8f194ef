/* Fuzzes the escaping of text for terminals. No control sequence may remain, plain text must be
 * unchanged, and JSON must keep its value. */
#include "tests/fuzz/fuzz.h"

#include <jansson.h>

#include "proxy/base/plain.h"

static void require_plain(const struct text *text, enum plain_kind kind)
{
    for (size_t i = 0; i < text->length; i++) {
        unsigned char byte = (unsigned char)text->data[i];
        bool apart = byte == '\n' || byte == '\t';
        require(byte >= ' ' ? byte != 0x7f : apart && kind == PLAIN_LINES);
        require(byte != 0xc2 || (unsigned char)text->data[i + 1] >= 0xa0); /* C1 controls */
    }
}

static void try_kind(const uint8_t *bytes, size_t size, enum plain_kind kind)
{
    struct text once = {0}, twice = {0};
    plain_append(&once, (const char *)bytes, size, kind);
    require_plain(&once, kind);
    plain_append(&twice, text_get(&once), once.length, kind);
    require(once.length == twice.length && same_bytes(once.data, twice.data, once.length));
    text_free(&once);
    text_free(&twice);
}

static void try_json(const uint8_t *bytes, size_t size)
{
    json_t *json = json_loadb((const char *)bytes, size, JSON_ALLOW_NUL, NULL);
    char *dump = json ? json_dumps(json, JSON_INDENT(1)) : NULL;
    struct text plain = {0};
    if (dump) {
        plain_append(&plain, dump, strlen(dump), PLAIN_LINES);
        json_t *again = json_loadb(text_get(&plain), plain.length, JSON_ALLOW_NUL, NULL);
        require(json_equal(json, again));
        json_decref(again);
    }
    text_free(&plain);
    free(dump);
    json_decref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    try_kind(bytes, size, PLAIN_LINE);
    try_kind(bytes, size, PLAIN_LINES);
    try_json(bytes, size);
    return 0;
}

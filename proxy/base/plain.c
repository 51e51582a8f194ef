#include "proxy/base/plain.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "proxy/base/utf8.h"

bool plain_allows(uint32_t code, enum plain_kind kind)
{
    if (code == '\n' || code == '\t')
        return kind == PLAIN_LINES;
    bool control = code < 0x20 || (code >= 0x7f && code < 0xa0);
    bool line = code == 0x2028 || code == 0x2029;
    bool direction = code == 0x200e || code == 0x200f || code == 0x061c ||
                     (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
    bool nothing = code == 0xfffe || code == 0xffff;
    return !control && !line && !direction && !nothing;
}

void plain_append(struct text *out, const char *bytes, size_t length, enum plain_kind kind)
{
    size_t begin = 0, at = 0; /* The bytes between these two are safe but not yet appended. */
    while (at < length) {
        uint32_t code = 0;
        size_t used = utf8_decode(bytes + at, length - at, &code);
        if (used && plain_allows(code, kind)) {
            at += used;
            continue;
        }
        text_append_bytes(out, bytes + begin, at - begin);
        if (used && code >= 0x7f)
            text_append(out, "\\u%04x", (unsigned)code);
        else
            text_append(out, "\\x%02x", (unsigned char)bytes[at]);
        at += used ? used : 1;
        begin = at;
    }
    text_append_bytes(out, bytes + begin, at - begin);
}

void plain_append_line(struct text *out, const char *format, ...)
{
    struct text line = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&line, format, args);
    va_end(args);
    plain_append(out, text_get(&line), line.length, PLAIN_LINE);
    text_append(out, "\n");
    text_free(&line);
}

char *plain_copy(const char *text, enum plain_kind kind)
{
    struct text plain = {0};
    plain_append(&plain, text, strlen(text), kind);
    return plain.data;
}

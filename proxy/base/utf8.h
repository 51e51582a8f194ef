/* The UTF-8 decoder. */
#ifndef SEVER_BASE_UTF8_H
#define SEVER_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

/* Decodes the character at the start of `length` (> 0) bytes into *code, and returns its size in
 * bytes. Returns 0 if the bytes are truncated or invalid. As RFC 3629 requires, overlong forms,
 * surrogates and code points above U+10FFFF are invalid. */
static inline size_t utf8_decode(const char *text, size_t length, uint32_t *code)
{
    static const uint32_t lowest[] = {0, 0, 0x80, 0x800, 0x10000};
    const unsigned char *bytes = (const unsigned char *)text;
    *code = bytes[0];
    if (*code < 0x80)
        return 1;
    size_t size = *code >= 0xf0 ? 4 : *code >= 0xe0 ? 3 : 2;
    if (*code < 0xc0 || *code >= 0xf8 || size > length)
        return 0;
    *code &= 0x7fu >> size;
    for (size_t i = 1; i < size; i++) {
        if ((bytes[i] & 0xc0) != 0x80)
            return 0;
        *code = *code << 6 | (bytes[i] & 0x3fu);
    }
    return *code < lowest[size] || *code > 0x10ffff || (*code >= 0xd800 && *code <= 0xdfff) ? 0
                                                                                            : size;
}

#endif

#include "chaos/driver/base64.h"

#include <string.h>

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_append(struct text *out, const void *bytes, size_t length)
{
    const unsigned char *in = bytes;
    for (size_t i = 0; i < length; i += 3) {
        size_t have = length - i < 3 ? length - i : 3;
        unsigned group = (unsigned)in[i] << 16;
        group |= have > 1 ? (unsigned)in[i + 1] << 8 : 0;
        group |= have > 2 ? in[i + 2] : 0u;
        char quad[4];
        for (size_t k = 0; k < 4; k++)
            quad[k] = k <= have ? alphabet[group >> (18 - 6 * k) & 63] : '=';
        text_append_bytes(out, quad, sizeof(quad));
    }
}

bool base64_decode(const char *text, char *bytes, size_t size, size_t *length)
{
    size_t digits = strspn(text, alphabet), padding = strspn(text + digits, "=");
    *length = digits * 3 / 4;
    if (text[digits + padding] || (digits + padding) % 4 || padding > 2 || *length > size)
        return false;
    unsigned group = 0;
    for (size_t i = 0, made = 0; i < digits; i++) {
        group = group << 6 | (unsigned)(strchr(alphabet, text[i]) - alphabet);
        if (i % 4 != 0)
            bytes[made++] = (char)(group >> (6 - 2 * (i % 4)) & 0xff);
    }
    return true;
}

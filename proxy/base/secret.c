#include "proxy/base/secret.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define INCOMPLETE SIZE_MAX

static const char *masked[SECRETS_MASKED_MAX];
static size_t masked_count;

void secret_forget(const char *name)
{
    char *value = getenv(name);
    if (value)
        memset(value, 'x', strlen(value));
    unsetenv(name);
}

void secret_set_masked(const char *const *values, size_t count)
{
    assert(count <= SECRETS_MASKED_MAX);
    for (masked_count = 0; masked_count < count; masked_count++)
        masked[masked_count] = values[masked_count];
}

const char *secret_get_masked(size_t index)
{
    return index < masked_count ? masked[index] : NULL;
}

/* Returns the length of the value's spelling at the beginning of the bytes, 0 if they begin with
 * something else, or INCOMPLETE if they end too early to tell. */
static size_t measure(const char *value, const char *bytes, size_t length)
{
    static const char digits[] = "0123456789abcdef";
    size_t at = 0;
    for (; *value && at < length; value++) {
        const char escape[] = {'%', digits[(unsigned char)*value >> 4], digits[*value & 15]};
        size_t left = length - at;
        /* An escape that the value itself contains is sent as it is. */
        if (bytes[at] == '%' && strncmp(value, "%25", 3) != 0 &&
            strncasecmp(bytes + at, escape, left < 3 ? left : 3) == 0)
            at += 3;
        else if (bytes[at] == '\\' && (left == 1 || bytes[at + 1] == *value))
            at += 2;
        else if (bytes[at++] != *value)
            return 0;
    }
    return *value || at > length ? INCOMPLETE : at;
}

size_t secret_mask(char *bytes, size_t length)
{
    size_t held = 0;
    for (size_t at = 0; masked_count && at < length; at++) {
        size_t longest = 0;
        for (size_t i = 0; i < masked_count; i++) {
            size_t plain = bytes[at] == masked[i][0] ? strlen(masked[i]) : 0;
            size_t found =
                plain && plain <= length - at && memcmp(bytes + at, masked[i], plain) == 0
                    ? plain
                    : measure(masked[i], bytes + at, length - at);
            if (found == INCOMPLETE)
                held = held ?: length - at;
            else if (found > longest)
                longest = found;
        }
        memset(bytes + at, '*', longest);
    }
    return held;
}

#include "proxy/base/foreign_json.h"

#include <ctype.h>
#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { ESCAPE_BYTES = 6, HIGH_SURROGATE = 0xd800, LOW_SURROGATE = 0xdc00, SURROGATE_BITS = 0x3ff };

/* Returns the code unit of a \uXXXX escape, or -1 if there is none at this place. */
static long read_escape(const char *at)
{
    char digits[5] = "";
    if (at[0] != '\\' || at[1] != 'u')
        return -1;
    for (int i = 0; i < 4; i++)
        if (!isxdigit((unsigned char)(digits[i] = at[2 + i])))
            return -1;
    return strtol(digits, NULL, 16);
}

static bool is_surrogate(long unit, long kind)
{
    return (unit & ~(long)SURROGATE_BITS) == kind;
}

/* Starts after the opening quote, and returns the place after the closing one. */
static char *normalize_string(char *at)
{
    static const char replacement[ESCAPE_BYTES] = {'\\', 'u', 'f', 'f', 'f', 'd'};
    while (*at && *at != '"') {
        long unit = read_escape(at);
        bool high = is_surrogate(unit, HIGH_SURROGATE);
        if (high && is_surrogate(read_escape(at + ESCAPE_BYTES), LOW_SURROGATE))
            at += ESCAPE_BYTES;
        else if (unit == 0 || high || is_surrogate(unit, LOW_SURROGATE))
            memcpy(at, replacement, sizeof(replacement));
        at += at[0] == '\\' && at[1] ? 2 : 1;
    }
    return *at ? at + 1 : at;
}

/* Starts at the first digit, and returns the place after the number. */
static char *normalize_number(char *at)
{
    static const char largest[] = {'1', 'e', '3', '0', '8'}; /* No larger number is shorter. */
    char *end;
    if (at[0] == '0' && at[1] != '.') /* This is zero, or a form that only strtod accepts. */
        return at + strspn(at, "0123456789eE+-");
    if (isinf(strtod(at, &end))) {
        memset(at, ' ', (size_t)(end - at));
        memcpy(at, largest, sizeof(largest));
    }
    return end;
}

void foreign_json_normalize(char *json)
{
    while (*json)
        json = *json == '"'                    ? normalize_string(json + 1)
               : isdigit((unsigned char)*json) ? normalize_number(json)
                                               : json + 1;
}

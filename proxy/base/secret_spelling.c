#include "proxy/base/secret_spelling.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/utf8.h"

enum { ESCAPE_MAX = 16, ESCAPES_MAX = 8 };

struct escapes {
    struct escape {
        char text[ESCAPE_MAX];
        size_t value_bytes;
    } items[ESCAPES_MAX];
    size_t count;
};

static char *add_escape(struct escapes *escapes, size_t value_bytes)
{
    escapes->items[escapes->count].value_bytes = value_bytes;
    return escapes->items[escapes->count++].text;
}

/* Lists the spellings of the value's first character. The caller skips any backslashes first. */
static void list_escapes(const char *value, struct escapes *escapes)
{
    static const struct {
        char character;
        const char *text;
    } names[] = {{'&', "&amp;"},   {'<', "&lt;"},   {'>', "&gt;"}, {'"', "&quot;"},
                 {'\'', "&apos;"}, {'\'', "'\\''"}, {' ', "+"}};
    uint32_t code = 0;
    size_t size = utf8_decode(value, strnlen(value, 4), &code);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (names[i].character == *value)
            snprintf(add_escape(escapes, 1), ESCAPE_MAX, "%s", names[i].text);
    if (strncmp(value, "%25", 3) != 0) /* An escape that the value contains is sent as it is. */
        snprintf(add_escape(escapes, 1), ESCAPE_MAX, "%%%02x", (unsigned char)*value);
    if (size) {
        snprintf(add_escape(escapes, size), ESCAPE_MAX, "u%04x", (unsigned)code);
        snprintf(add_escape(escapes, size), ESCAPE_MAX, "&#%u;", (unsigned)code);
        snprintf(add_escape(escapes, size), ESCAPE_MAX, "&#x%x;", (unsigned)code);
    }
    snprintf(add_escape(escapes, 1), ESCAPE_MAX, "%c", *value);
}

/* Each layer of quoting doubles the backslashes, so their number is ignored. */
static struct spelling measure_character(const char *value, const char *text, size_t length)
{
    struct escapes escapes = {0};
    size_t skipped = 0;
    while (skipped < length && text[skipped] == '\\')
        skipped++;
    if (skipped && *value == '\\')
        return (struct spelling){.length = skipped, .value_bytes = strspn(value, "\\")};
    size_t left = length - skipped;
    if (left && text[skipped] != *value && !strchr("%&+u", text[skipped]))
        return (struct spelling){0};
    list_escapes(value, &escapes);
    for (size_t i = 0; i < escapes.count; i++) {
        const struct escape *escape = &escapes.items[i];
        size_t size = strlen(escape->text);
        if (strncasecmp(text + skipped, escape->text, size < left ? size : left) != 0)
            continue;
        if (size > left)
            return (struct spelling){.needs_more = true};
        return (struct spelling){.length = skipped + size, .value_bytes = escape->value_bytes};
    }
    return (struct spelling){0};
}

struct spelling spelling_measure(const char *value, const char *text, size_t length)
{
    struct spelling all = {0};
    size_t size = strlen(value);
    if (size <= length && memcmp(text, value, size) == 0)
        return (struct spelling){.length = size, .value_bytes = size};
    while (value[all.value_bytes]) {
        const char *rest = value + all.value_bytes;
        struct spelling next = {.needs_more = all.length == length};
        if (!next.needs_more && !isalnum((unsigned char)*rest))
            next = measure_character(rest, text + all.length, length - all.length);
        else if (!next.needs_more && text[all.length] == *rest)
            next = (struct spelling){.length = 1, .value_bytes = 1};
        all.needs_more = next.needs_more;
        if (!next.length)
            break;
        all.length += next.length;
        all.value_bytes += next.value_bytes;
    }
    return all;
}

/* This file validates and scans JSON text in place, and writes its canonical form. */
#include "chaos/maelstrom/raw.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

static const struct raw none = {"", 0};

/* ---- the grammar (RFC 8259): each function returns the end of its match, or NULL ------------- */

static const char *skip_blanks(const char *at, const char *end)
{
    while (at < end && (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n'))
        at++;
    return at;
}

static bool has(const char *at, const char *end, char wanted)
{
    return at && at < end && *at == wanted;
}

static const char *skip_digits(const char *at, const char *end)
{
    const char *first = at;
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return at > first ? at : NULL;
}

static const char *skip_number(const char *at, const char *end)
{
    at += has(at, end, '-');
    at = has(at, end, '0') ? at + 1 : skip_digits(at, end);
    if (has(at, end, '.'))
        at = skip_digits(at + 1, end);
    if (has(at, end, 'e') || has(at, end, 'E'))
        at = skip_digits(at + 1 + (has(at + 1, end, '+') || has(at + 1, end, '-')), end);
    return at;
}

static const char *skip_string(const char *at, const char *end)
{
    if (!has(at, end, '"'))
        return NULL;
    for (at++; at < end && (unsigned char)*at >= ' '; at++) {
        if (*at == '"')
            return at + 1;
        if (*at != '\\')
            continue;
        if (++at == end || !*at || !strchr("\"\\/bfnrtu", *at))
            return NULL;
        for (int digits = *at == 'u' ? 4 : 0; digits > 0; digits--)
            if (++at == end || !isxdigit((unsigned char)*at))
                return NULL;
    }
    return NULL;
}

static const char *skip_word(const char *at, const char *end, const char *word)
{
    size_t length = strlen(word);
    return (size_t)(end - at) >= length && memcmp(at, word, length) == 0 ? at + length : NULL;
}

static const char *skip_name(const char *at, const char *end)
{
    at = skip_string(at, end);
    at = at ? skip_blanks(at, end) : NULL;
    return at && has(at, end, ':') ? skip_blanks(at + 1, end) : NULL;
}

static const char *skip_value(const char *at, const char *end, unsigned depth);

static const char *skip_elements(const char *at, const char *end, char last, unsigned depth)
{
    at = skip_blanks(at + 1, end);
    if (has(at, end, last))
        return at + 1;
    while ((at = skip_value(last == '}' ? skip_name(at, end) : at, end, depth + 1))) {
        at = skip_blanks(at, end);
        if (!has(at, end, ','))
            break;
        at = skip_blanks(at + 1, end);
    }
    return has(at, end, last) ? at + 1 : NULL;
}

static const char *skip_value(const char *at, const char *end, unsigned depth)
{
    if (!at || at == end || depth > RAW_DEPTH_MAX)
        return NULL;
    switch (*at) {
    case '{':
        return skip_elements(at, end, '}', depth);
    case '[':
        return skip_elements(at, end, ']', depth);
    case '"':
        return skip_string(at, end);
    case 't':
        return skip_word(at, end, "true");
    case 'f':
        return skip_word(at, end, "false");
    case 'n':
        return skip_word(at, end, "null");
    default:
        return skip_number(at, end);
    }
}

/* ---- values ---------------------------------------------------------------------------------- */

struct raw raw_parse(const char *bytes, size_t length)
{
    const char *end = bytes + length, *first = skip_blanks(bytes, end);
    const char *behind = skip_value(first, end, 0);
    if (!behind || skip_blanks(behind, end) != end)
        return none;
    return (struct raw){first, (size_t)(behind - first)};
}

struct raw raw_of(const char *text)
{
    return text ? (struct raw){text, strlen(text)} : none;
}

static bool begins(struct raw value, char first)
{
    return value.length > 0 && value.at[0] == first;
}

bool raw_is_object(struct raw value)
{
    return begins(value, '{');
}

bool raw_is_array(struct raw value)
{
    return begins(value, '[');
}

bool raw_is_null(struct raw value)
{
    return begins(value, 'n');
}

bool raw_is_true(struct raw value)
{
    return begins(value, 't');
}

struct raw raw_inside(struct raw value)
{
    return begins(value, '"') ? (struct raw){value.at + 1, value.length - 2} : none;
}

bool raw_is_string(struct raw value, const char *string)
{
    size_t length = strlen(string);
    return value.length == length + 2 && begins(value, '"') &&
           memcmp(value.at + 1, string, length) == 0;
}

int64_t raw_integer(struct raw value, int64_t otherwise)
{
    size_t sign = begins(value, '-');
    int64_t number = 0;
    if (value.length == sign)
        return otherwise;
    for (size_t i = sign; i < value.length; i++) {
        int digit = value.at[i] - '0';
        if (digit < 0 || digit > 9 || number > (INT64_MAX - digit) / 10)
            return otherwise;
        number = number * 10 + digit;
    }
    return sign ? -number : number;
}

bool raw_is_integer(struct raw value)
{
    return raw_integer(value, INT64_MIN) != INT64_MIN;
}

/* *rest always begins with the bracket or separator before the next element. */
bool raw_next(struct raw *rest, struct raw *element)
{
    if (!begins(*rest, ',') && !begins(*rest, ':') && !raw_is_array(*rest) && !raw_is_object(*rest))
        return false;
    const char *end = rest->at + rest->length, *first = skip_blanks(rest->at + 1, end);
    const char *behind = skip_value(first, end, 0);
    if (!behind)
        return false;
    *element = (struct raw){first, (size_t)(behind - first)};
    behind = skip_blanks(behind, end);
    *rest = (struct raw){behind, (size_t)(end - behind)};
    return true;
}

struct raw raw_member(struct raw object, const char *name)
{
    struct raw found = none, key, value;
    if (!raw_is_object(object))
        return none;
    while (raw_next(&object, &key) && raw_next(&object, &value))
        if (raw_is_string(key, name))
            found = value;
    return found;
}

bool raw_tuple(struct raw array, struct raw *elements, size_t count)
{
    struct raw more;
    bool fits = raw_is_array(array);
    for (size_t i = 0; i < count; i++) {
        elements[i] = none;
        fits = fits && raw_next(&array, &elements[i]);
    }
    return fits && !raw_next(&array, &more);
}

/* ---- the canonical form ---------------------------------------------------------------------- */

static void append_scalar(struct text *out, struct raw value)
{
    json_t *string =
        memchr(value.at, '\\', value.length)
            ? json_loadb(value.at, value.length, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
            : NULL;
    char *written = string ? json_dumps(string, JSON_ENCODE_ANY) : NULL;
    if (written)
        value = raw_of(written);
    text_append_bytes(out, value.at, value.length);
    free(written);
    json_decref(string);
}

static void append_array(struct text *out, struct raw array)
{
    struct raw element;
    text_append_bytes(out, "[", 1);
    for (size_t i = 0; raw_next(&array, &element); i++) {
        text_append_bytes(out, ",", i > 0);
        raw_append_canonical(out, element);
    }
    text_append_bytes(out, "]", 1);
}

static int compare_texts(const void *left, const void *right)
{
    return strcmp(text_get(left), text_get(right));
}

static void append_object(struct text *out, struct raw object)
{
    struct raw name, value;
    size_t count = 0;
    for (struct raw rest = object; raw_next(&rest, &name) && raw_next(&rest, &value);)
        count++;
    struct text *members = memory_allocate_zeroed(count + 1, sizeof(*members));
    for (size_t i = 0; raw_next(&object, &name) && raw_next(&object, &value); i++) {
        append_scalar(&members[i], name);
        text_append_bytes(&members[i], ":", 1);
        raw_append_canonical(&members[i], value);
    }
    qsort(members, count, sizeof(*members), compare_texts);
    text_append_bytes(out, "{", 1);
    for (size_t i = 0; i < count; i++) {
        text_append_bytes(out, ",", i > 0);
        text_append_bytes(out, members[i].data, members[i].length);
        text_free(&members[i]);
    }
    text_append_bytes(out, "}", 1);
    free(members);
}

void raw_append_canonical(struct text *out, struct raw value)
{
    if (raw_is_object(value))
        append_object(out, value);
    else if (raw_is_array(value))
        append_array(out, value);
    else
        append_scalar(out, value.length ? value : raw_of("null"));
}

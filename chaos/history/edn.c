#include "chaos/history/edn.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { SPACE = 1, DELIMITER = 2, COLON = 4 };

static const uint8_t classes[256] = {
    [' '] = SPACE,     ['\t'] = SPACE,    ['\n'] = SPACE,    ['\r'] = SPACE,
    ['\f'] = SPACE,    [','] = SPACE,     ['('] = DELIMITER, [')'] = DELIMITER,
    ['['] = DELIMITER, [']'] = DELIMITER, ['{'] = DELIMITER, ['}'] = DELIMITER,
    ['"'] = DELIMITER, [';'] = DELIMITER, [0] = DELIMITER,   [':'] = COLON};

/* A colon separates values in JSON, and is part of a word in EDN. */
static inline bool has_class(const struct edn_reader *reader, unsigned mask)
{
    return classes[(unsigned char)*reader->at] & (mask | (reader->json ? COLON : 0));
}

static inline bool follows(const struct edn_reader *reader, const char *two)
{
    return reader->at[0] == two[0] && reader->end - reader->at >= 2 && reader->at[1] == two[1];
}

bool edn_skip(struct edn_reader *reader)
{
    size_t discards = 0; /* Each "#_" discards one of the values that follow. */
    while (reader->at < reader->end) {
        if (has_class(reader, SPACE)) {
            reader->at++;
        } else if (*reader->at == ';') {
            const char *end = memchr(reader->at, '\n', (size_t)(reader->end - reader->at));
            reader->at = end ? end : reader->end;
        } else if (follows(reader, "#_") && !reader->json) {
            reader->at += 2;
            discards++;
        } else if (discards > 0) {
            struct edn discarded;
            if (!edn_read(reader, &discarded))
                break;
            discards--;
        } else {
            return true;
        }
    }
    if (discards > 0)
        reader->depth = EDN_DEPTH_MAX; /* The text is malformed, so every later read must fail. */
    return discards > 0;
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool parse_integer(const char *at, const char *end, int64_t *value)
{
    bool negative = *at == '-';
    at += negative || *at == '+';
    end -= end - at > 1 && end[-1] == 'N';
    *value = 0;
    for (const char *digit = at; digit < end; digit++)
        if (*digit < '0' || *digit > '9' || __builtin_mul_overflow(*value, 10, value) ||
            __builtin_add_overflow(*value, *digit - '0', value))
            return false;
    *value = negative ? -*value : *value;
    return at < end;
}

static bool spells(const char *at, const char *end, const char *word)
{
    return (size_t)(end - at) == strlen(word) && memcmp(at, word, strlen(word)) == 0;
}

static enum edn_type read_word(struct edn_reader *reader)
{
    const char *begin = reader->at;
    int64_t number;
    if (*begin == '\\' && reader->end - begin >= 2 && begin[1]) /* a character, such as \( */
        reader->at += 2;
    while (reader->at < reader->end && !has_class(reader, SPACE | DELIMITER))
        reader->at++;
    if (reader->at == begin)
        return EDN_ABSENT;
    if (parse_integer(begin, reader->at, &number))
        return EDN_INTEGER;
    if (spells(begin, reader->at, reader->json ? "null" : "nil"))
        return EDN_NIL;
    bool valid = !reader->json || *begin == '-' || isdigit((unsigned char)*begin) ||
                 spells(begin, reader->at, "true") || spells(begin, reader->at, "false");
    return valid ? EDN_WORD : EDN_ABSENT;
}

static enum edn_type read_string(struct edn_reader *reader)
{
    for (reader->at++; reader->at < reader->end; reader->at++) {
        if (*reader->at == '"') {
            reader->at++;
            return EDN_STRING;
        }
        reader->at += *reader->at == '\\' && reader->end - reader->at > 1;
    }
    return EDN_ABSENT;
}

/* JSON has exactly one separator between two values, and none elsewhere (expected is 0). */
static bool is_separated(const char *from, const char *to, char expected)
{
    for (; from < to; from++) {
        if (*from != ',' && *from != ':')
            continue;
        if (*from != expected)
            return false;
        expected = '\0';
    }
    return !expected;
}

static enum edn_type read_collection(struct edn_reader *reader, char closer, enum edn_type type)
{
    reader->at++;
    for (size_t count = 0;; count++) {
        const char *gap = reader->at;
        struct edn element;
        if (!edn_skip(reader) || reader->depth >= EDN_DEPTH_MAX)
            return EDN_ABSENT;
        bool closed = *reader->at == closer, needs_value = type == EDN_MAP && count % 2;
        const char *separator = needs_value ? ":" : closed || count == 0 ? "" : ",";
        if (reader->json && !is_separated(gap, reader->at, *separator))
            return EDN_ABSENT;
        if (closed) {
            reader->at++;
            return needs_value ? EDN_ABSENT : type;
        }
        if (!edn_read(reader, &element))
            return EDN_ABSENT;
    }
}

static enum edn_type read_untagged(struct edn_reader *reader)
{
    if (follows(reader, "#{") && !reader->json) {
        reader->at++;
        return read_collection(reader, '}', EDN_SET);
    }
    switch (*reader->at) {
    case '"':
        return read_string(reader);
    case '[':
        return read_collection(reader, ']', EDN_LIST);
    case '(':
        return read_collection(reader, ')', EDN_LIST);
    case '{':
        return read_collection(reader, '}', EDN_MAP);
    default:
        return read_word(reader);
    }
}

static bool is_tag(const struct edn_reader *reader)
{
    return *reader->at == '#' && !reader->json && !follows(reader, "#{") &&
           !follows(reader, "##") && !follows(reader, "#'");
}

bool edn_read(struct edn_reader *reader, struct edn *value)
{
    *value = (struct edn){0};
    if (reader->depth >= EDN_DEPTH_MAX)
        return false;
    reader->depth++;
    while (edn_skip(reader) && reader->depth < EDN_DEPTH_MAX) {
        const char *begin = reader->at;
        if (is_tag(reader)) {
            read_word(reader);
            continue;
        }
        enum edn_type type = read_untagged(reader);
        if (type == EDN_ABSENT || (uint64_t)(reader->at - begin) > UINT32_MAX)
            break;
        *value = (struct edn){begin, (uint32_t)(reader->at - begin), (uint8_t)type, reader->json};
        reader->depth--;
        return true;
    }
    reader->depth = EDN_DEPTH_MAX;
    return false;
}

/* ---- Looking at values ----------------------------------------------------------------------- */

bool edn_is_nothing(struct edn value)
{
    return value.type == EDN_ABSENT || value.type == EDN_NIL;
}

bool edn_is_collection(struct edn value)
{
    return value.type == EDN_LIST || value.type == EDN_SET || value.type == EDN_MAP;
}

struct edn_reader edn_elements(struct edn collection)
{
    if (!edn_is_collection(collection))
        return (struct edn_reader){
            .at = collection.at, .end = collection.at, .depth = EDN_DEPTH_MAX};
    return (struct edn_reader){.at = collection.at + (collection.type == EDN_SET ? 2 : 1),
                               .end = collection.at + collection.length - 1,
                               .json = collection.json};
}

bool edn_split(struct edn list, size_t count, struct edn *elements)
{
    struct edn_reader reader = edn_elements(list);
    for (size_t i = 0; i < count; i++)
        if (list.type != EDN_LIST || !edn_read(&reader, &elements[i]))
            return false;
    return !edn_skip(&reader);
}

struct edn edn_member(struct edn map, const char *name)
{
    struct edn_reader reader = edn_elements(map);
    struct edn key, value;
    while (map.type == EDN_MAP && edn_read(&reader, &key) && edn_read(&reader, &value))
        if (edn_is_named(key, name))
            return value;
    return (struct edn){0};
}

struct edn edn_name(struct edn value)
{
    if (value.type != EDN_WORD && value.type != EDN_STRING)
        return (struct edn){.at = ""};
    if (value.type == EDN_STRING) {
        value.at++;
        value.length -= 2;
    }
    if (value.length > 0 && *value.at == ':') {
        value.at++;
        value.length--;
    }
    value.type = EDN_WORD;
    return value;
}

bool edn_is_named(struct edn value, const char *name)
{
    value = edn_name(value);
    return value.length > 0 && *value.at == *name &&
           spells(value.at, value.at + value.length, name);
}

int64_t edn_integer(struct edn value)
{
    int64_t number;
    parse_integer(value.at, value.at + value.length, &number);
    return number;
}

/* ---- Writing values -------------------------------------------------------------------------- */

/* Reads \uXXXX. Returns false, and stays where it is, if that does not follow. */
static bool take_code_unit(const char **at, const char *end, uint32_t *unit)
{
    char digits[5] = "";
    if (end - *at < 6 || memcmp(*at, "\\u", 2) != 0)
        return false;
    memcpy(digits, *at + 2, 4);
    if (strspn(digits, "0123456789abcdefABCDEF") != 4)
        return false;
    *unit = (uint32_t)strtoul(digits, NULL, 16);
    *at += 6;
    return true;
}

static void append_utf8(uint32_t code, struct text *out)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    uint8_t bytes[4] = {(uint8_t)(leads[more] | code >> 6 * more)};
    for (unsigned i = 1; i <= more; i++)
        bytes[i] = (uint8_t)(0x80 | (code >> 6 * (more - i) & 0x3f));
    text_append_bytes(out, bytes, more + 1);
}

/* Appends what the escape sequence at `at` stands for, and returns its end. */
static const char *append_escaped(const char *at, const char *end, struct text *out)
{
    static const char letters[] = "ntrbf", bytes[] = "\n\t\r\b\f";
    uint32_t code, low;
    if (!take_code_unit(&at, end, &code)) {
        const char *known = at[1] ? strchr(letters, at[1]) : NULL;
        text_append_bytes(out, known ? bytes + (known - letters) : at + 1, 1);
        return at + 2;
    }
    const char *next = at;
    if (code >> 10 == 0x36 && take_code_unit(&next, end, &low) && low >> 10 == 0x37) {
        code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff)); /* a surrogate pair */
        at = next;
    }
    append_utf8(code, out);
    return at;
}

void edn_append_plain(struct edn value, struct text *out)
{
    if (value.type != EDN_STRING) {
        edn_append_canonical(value, out);
        return;
    }
    for (const char *at = value.at + 1, *end = value.at + value.length - 1; at < end;) {
        const char *escape = memchr(at, '\\', (size_t)(end - at));
        text_append_bytes(out, at, (size_t)((escape ? escape : end) - at));
        at = escape ? append_escaped(escape, end, out) : end;
    }
}

static void append_quoted(struct edn value, struct text *out)
{
    struct text plain = {0};
    edn_append_plain(value, &plain);
    text_append_quoted(out, plain.data, plain.length);
    text_free(&plain);
}

static int compare_texts(const void *left, const void *right)
{
    return strcmp(text_get(left), text_get(right));
}

/* The elements of a set and the entries of a map are sorted, because their order means nothing. */
static void append_collection(struct edn value, struct text *out)
{
    struct edn_reader reader = edn_elements(value);
    struct edn element;
    size_t count = 0;
    while (edn_read(&reader, &element))
        count++;
    count /= value.type == EDN_MAP ? 2 : 1;
    struct text *entries = memory_allocate_zeroed(count, sizeof(*entries));
    reader = edn_elements(value);
    for (size_t i = 0; i < count && edn_read(&reader, &element); i++) {
        edn_append_canonical(element, &entries[i]);
        if (value.type == EDN_MAP && edn_read(&reader, &element)) {
            text_append_bytes(&entries[i], " ", 1);
            edn_append_canonical(element, &entries[i]);
        }
    }
    if (value.type != EDN_LIST)
        qsort(entries, count, sizeof(*entries), compare_texts);
    text_append(out, "%s", value.type == EDN_LIST ? "[" : value.type == EDN_SET ? "#{" : "{");
    for (size_t i = 0; i < count; i++) {
        text_append(out, "%s%s", i ? " " : "", text_get(&entries[i]));
        text_free(&entries[i]);
    }
    text_append_bytes(out, value.type == EDN_LIST ? "]" : "}", 1);
    free(entries);
}

void edn_append_canonical(struct edn value, struct text *out)
{
    char digits[TEXT_DECIMAL_MAX];
    if (edn_is_nothing(value))
        text_append_bytes(out, "nil", 3);
    else if (value.type == EDN_INTEGER)
        text_append_bytes(out, digits, text_format_decimal(edn_integer(value), digits));
    else if (value.type == EDN_WORD)
        text_append_bytes(out, value.at, value.length);
    else if (value.type == EDN_STRING)
        append_quoted(value, out);
    else
        append_collection(value, out);
}

bool edn_equal(struct edn a, struct edn b)
{
    if (edn_is_nothing(a) || edn_is_nothing(b))
        return edn_is_nothing(a) && edn_is_nothing(b);
    if (a.type != b.type)
        return false;
    if (a.length == b.length && memcmp(a.at, b.at, a.length) == 0)
        return true;
    struct text left = {0}, right = {0};
    edn_append_canonical(a, &left);
    edn_append_canonical(b, &right);
    bool equal = strcmp(text_get(&left), text_get(&right)) == 0;
    text_free(&left);
    text_free(&right);
    return equal;
}

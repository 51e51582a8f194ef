/* Implements the RESP parser and the functions that write replies. */
#include "examples/common/resp.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/text.h"

bool resp_is_word(const struct resp_argument *argument, const char *word)
{
    return argument->length == strlen(word) &&
           strncasecmp((const char *)argument->bytes, word, argument->length) == 0;
}

/* Returns the length of the first line without its "\r\n" or "\n", or -1 if it is incomplete. *used
 * includes the line ending. */
static long find_line(const uint8_t *bytes, size_t length, size_t *used)
{
    const uint8_t *end = length ? memchr(bytes, '\n', length) : NULL;
    if (!end)
        return -1;
    size_t line = (size_t)(end - bytes);
    *used = line + 1;
    if (line > 0 && bytes[line - 1] == '\r')
        line--;
    return (long)line;
}

[[nodiscard]]
static int fail(const char **problem, const char *text)
{
    *problem = text;
    return -EINVAL;
}

/* Parses "<prefix><number>\r\n". Returns 1 on success, 0 if more bytes are needed, or -EINVAL. */
[[nodiscard]]
static int parse_number(const uint8_t *bytes, size_t length, int64_t maximum, int64_t *value,
                        size_t *used)
{
    long line = find_line(bytes, length, used);
    if (line < 0)
        return length > 32 ? -EINVAL : 0;
    bool negative = line > 1 && bytes[1] == '-';
    long at = negative ? 2 : 1;
    if (at >= line || line > 20)
        return -EINVAL;
    int64_t number = 0;
    for (; at < line; at++) {
        if (bytes[at] < '0' || bytes[at] > '9' || number > maximum)
            return -EINVAL;
        number = number * 10 + (bytes[at] - '0');
    }
    if (number > maximum)
        return -EINVAL;
    *value = negative ? -number : number;
    return 1;
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

/* Returns the value of a hexadecimal digit, or 16 for any other byte. */
static unsigned hex_digit(uint8_t byte)
{
    if (byte >= '0' && byte <= '9')
        return byte - (unsigned)'0';
    unsigned letter = (byte | 0x20u) - (unsigned)'a';
    return letter < 6 ? letter + 10 : 16;
}

/* Decodes one possibly escaped byte of a double-quoted word. Returns the number of bytes read. */
static size_t unescape(const uint8_t *at, size_t left, uint8_t *byte)
{
    static const char names[] = "nrtba", meanings[] = "\n\r\t\b\a";
    *byte = at[0];
    if (at[0] != '\\' || left < 2)
        return 1;
    if (left >= 4 && at[1] == 'x' && hex_digit(at[2]) < 16 && hex_digit(at[3]) < 16) {
        *byte = (uint8_t)(hex_digit(at[2]) << 4 | hex_digit(at[3]));
        return 4;
    }
    const char *name = at[1] ? strchr(names, at[1]) : NULL;
    *byte = name ? (uint8_t)meanings[name - names] : at[1];
    return 2;
}

/* Copies one word to *out without its quotes. Returns the number of bytes read, or 0 if a quote is
 * not closed or is closed in the middle of the word. */
static size_t take_word(const uint8_t *at, size_t left, uint8_t **out)
{
    uint8_t quote = 0;
    for (size_t i = 0; i < left;) {
        if (!quote && is_blank(at[i]))
            return i;
        if (!quote && (at[i] == '"' || at[i] == '\'')) {
            quote = at[i++];
        } else if (quote && at[i] == quote) {
            return i + 1 == left || is_blank(at[i + 1]) ? i + 1 : 0;
        } else if (quote == '"') {
            i += unescape(at + i, left - i, (*out)++);
        } else {
            i += quote && left - i > 1 && at[i] == '\\' && at[i + 1] == '\'';
            *(*out)++ = at[i++];
        }
    }
    return quote ? 0 : left;
}

[[nodiscard]]
static int parse_inline(const uint8_t *bytes, size_t length, struct resp_command *command,
                        size_t *used, const char **problem)
{
    long line = find_line(bytes, length, used);
    if (line < 0)
        return length > RESP_INLINE_MAX ? fail(problem, "too big inline request") : 0;
    if (line > RESP_INLINE_MAX)
        return fail(problem, "too big inline request");
    const uint8_t *end = bytes + line;
    uint8_t *out = command->words;
    command->count = 0;
    for (;;) {
        while (bytes < end && is_blank(*bytes))
            bytes++;
        if (bytes == end)
            return 1;
        if (command->count == RESP_ARGUMENTS_MAX)
            return fail(problem, "too many arguments");
        uint8_t *word = out;
        size_t took = take_word(bytes, (size_t)(end - bytes), &out);
        if (took == 0)
            return fail(problem, "unbalanced quotes in request");
        bytes += took;
        command->arguments[command->count++] =
            (struct resp_argument){.bytes = word, .length = (size_t)(out - word)};
    }
}

/* Parses "$<length>\r\n<bytes>\r\n". */
[[nodiscard]]
static int parse_bulk(const uint8_t *bytes, size_t length, struct resp_argument *argument,
                      size_t *used, const char **problem)
{
    int64_t size;
    size_t head;
    if (length > 0 && bytes[0] != '$')
        return fail(problem, "expected '$' before an argument");
    int got = parse_number(bytes, length, RESP_BULK_MAX, &size, &head);
    if (got < 0 || (got > 0 && size < 0))
        return fail(problem, "invalid bulk length (an argument may have 1048576 bytes)");
    if (got == 0)
        return 0;
    size_t whole = head + (size_t)size + 2;
    if (length < whole)
        return 0;
    if (bytes[whole - 2] != '\r' || bytes[whole - 1] != '\n')
        return fail(problem, "expected CRLF after an argument");
    *argument = (struct resp_argument){.bytes = bytes + head, .length = (size_t)size};
    *used = whole;
    return 1;
}

int resp_parse(const uint8_t *bytes, size_t length, struct resp_command *command, size_t *used,
               const char **problem)
{
    if (length == 0)
        return 0;
    if (bytes[0] != '*')
        return parse_inline(bytes, length, command, used, problem);
    int64_t count;
    size_t at;
    int got = parse_number(bytes, length, RESP_ARGUMENTS_MAX, &count, &at);
    if (got < 0)
        return fail(problem, "invalid multibulk length (a command may have 1024 arguments)");
    if (got == 0)
        return 0;
    command->count = 0;
    while ((int64_t)command->count < count) {
        size_t part = 0;
        got = parse_bulk(bytes + at, length - at, &command->arguments[command->count], &part,
                         problem);
        if (got < 0)
            return got;
        if (got == 0 || at + part > RESP_COMMAND_MAX)
            return length > RESP_COMMAND_MAX ? fail(problem, "too big command") : 0;
        at += part;
        command->count++;
    }
    *used = at;
    return 1;
}

static void write_line(struct bytes *out, char kind, const char *text)
{
    bytes_append(out, &kind, 1);
    bytes_append(out, text, strlen(text));
    bytes_append(out, "\r\n", 2);
}

void resp_write_simple(struct bytes *out, const char *text)
{
    write_line(out, '+', text);
}

/* Writes a line such as ":12", "$5" or "*3". */
static void write_number(struct bytes *out, char kind, int64_t value)
{
    char *line = (char *)bytes_reserve(out, TEXT_DECIMAL_MAX + 2);
    size_t length = 1 + text_format_decimal(value, line + 1);
    line[0] = kind;
    line[length++] = '\r';
    line[length++] = '\n';
    bytes_commit(out, length);
}

void resp_write_integer(struct bytes *out, int64_t value)
{
    write_number(out, ':', value);
}

void resp_write_bulk(struct bytes *out, const void *bytes, size_t length)
{
    write_number(out, '$', (int64_t)length);
    bytes_append(out, bytes, length);
    bytes_append(out, "\r\n", 2);
}

void resp_write_array(struct bytes *out, size_t count)
{
    write_number(out, '*', (int64_t)count);
}

void resp_write_null(struct bytes *out, unsigned protocol)
{
    bytes_append_format(out, protocol == 3 ? "_\r\n" : "$-1\r\n");
}

void resp_write_map(struct bytes *out, size_t pairs, unsigned protocol)
{
    if (protocol == 3)
        bytes_append_format(out, "%%%zu\r\n", pairs);
    else
        resp_write_array(out, 2 * pairs);
}

void resp_write_text(struct bytes *out, const void *bytes, size_t length, unsigned protocol)
{
    if (protocol == 3)
        bytes_append_format(out, "=%zu\r\ntxt:", length + 4);
    else
        bytes_append_format(out, "$%zu\r\n", length);
    bytes_append(out, bytes, length);
    bytes_append(out, "\r\n", 2);
}

void resp_write_null_array(struct bytes *out)
{
    bytes_append(out, "*-1\r\n", 5);
}

void resp_translate_nulls(struct bytes *out, size_t before, unsigned protocol)
{
    static const char null[] = {'_', '\r', '\n'};
    if (protocol != 3)
        return;
    uint8_t *from = out->data + out->start + before, *to = from, *end = out->data + out->end;
    while (from < end) {
        size_t length = (size_t)((uint8_t *)memchr(from, '\n', (size_t)(end - from)) + 1 - from);
        if (length == 5 && (memcmp(from, "$-1", 3) == 0 || memcmp(from, "*-1", 3) == 0)) {
            memcpy(to, null, sizeof(null));
            to += sizeof(null);
        } else {
            if (from[0] == '$')
                length += strtoul((const char *)from + 1, NULL, 10) + 2;
            memmove(to, from, length);
            to += length;
        }
        from += length;
    }
    out->end = (size_t)(to - out->data);
}

void resp_write_error(struct bytes *out, const char *format, ...)
{
    char line[512];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    for (char *at = line; (at = strpbrk(at, "\r\n"));)
        *at = ' ';
    write_line(out, '-', line);
}

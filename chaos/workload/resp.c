/* This file parses RESP2 replies, encodes commands and reads the fields of INFO. */
#include "chaos/workload/resp.h"

#include <errno.h>
#include <string.h>

enum { LINE_MAX_BYTES = 64 * 1024 };

bool resp_parse_integer(const char *text, size_t length, int64_t *value)
{
    bool negative = length > 0 && text[0] == '-';
    size_t i = negative ? 1 : 0;
    if (i == length || length - i > 18)
        return false;
    int64_t number = 0;
    for (; i < length; i++) {
        if (text[i] < '0' || text[i] > '9')
            return false;
        number = number * 10 + (text[i] - '0');
    }
    *value = negative ? -number : number;
    return true;
}

static long parse_bulk(const char *data, size_t length, size_t header, int64_t size,
                       struct resp_reply *reply)
{
    if (size == -1) {
        reply->kind = RESP_NIL;
        return (long)header;
    }
    if (size < 0 || size > RESP_REPLY_MAX)
        return size < 0 ? -EPROTO : -EMSGSIZE;
    size_t total = header + (size_t)size + 2;
    if (length < total)
        return 0;
    if (data[total - 2] != '\r' || data[total - 1] != '\n')
        return -EPROTO;
    reply->kind = RESP_BULK;
    reply->text = data + header;
    reply->length = (size_t)size;
    return (long)total;
}

/* Checks that all elements are complete. The caller parses them again to read them. */
static long parse_array(const char *data, size_t length, size_t header, int64_t count,
                        struct resp_reply *reply)
{
    size_t at = header;
    if (count == -1) {
        reply->kind = RESP_NIL;
        return (long)header;
    }
    if (count < 0 || count > RESP_ARRAY_MAX)
        return count < 0 ? -EPROTO : -EMSGSIZE;
    for (int64_t i = 0; i < count; i++) {
        struct resp_reply element;
        long used = at < length && data[at] == '*'
                        ? -EPROTO
                        : resp_parse_reply(data + at, length - at, &element);
        if (used <= 0)
            return used == 0 && length > RESP_ARRAY_MAX ? -EMSGSIZE : used;
        at += (size_t)used;
    }
    reply->kind = RESP_ARRAY;
    reply->integer = count;
    reply->text = data + header;
    reply->length = at - header;
    return (long)at;
}

long resp_parse_reply(const char *data, size_t length, struct resp_reply *reply)
{
    *reply = (struct resp_reply){.kind = RESP_NIL, .text = ""};
    if (length == 0)
        return 0;
    if (!strchr("+-:$*", data[0]) || data[0] == '\0')
        return -EPROTO;
    const char *end = memchr(data, '\n', length < LINE_MAX_BYTES ? length : LINE_MAX_BYTES);
    if (!end)
        return length >= LINE_MAX_BYTES ? -EMSGSIZE : 0;
    if (end[-1] != '\r' || end - data < 2)
        return -EPROTO;
    const char *text = data + 1;
    size_t text_length = (size_t)(end - text) - 1;
    size_t header = (size_t)(end - data) + 1;
    int64_t number = 0;
    switch (data[0]) {
    case '+':
    case '-':
        reply->kind = data[0] == '+' ? RESP_STATUS : RESP_ERROR;
        reply->text = text;
        reply->length = text_length;
        return (long)header;
    case ':':
        if (!resp_parse_integer(text, text_length, &number))
            return -EPROTO;
        reply->kind = RESP_INTEGER;
        reply->integer = number;
        return (long)header;
    default:
        if (!resp_parse_integer(text, text_length, &number))
            return -EPROTO;
        return data[0] == '*' ? parse_array(data, length, header, number, reply)
                              : parse_bulk(data, length, header, number, reply);
    }
}

static void append_count(struct text *out, char kind, size_t count)
{
    char line[TEXT_DECIMAL_MAX + 2] = {kind};
    size_t length = 1 + text_format_decimal((int64_t)count, line + 1);
    line[length++] = '\r';
    line[length++] = '\n';
    text_append_bytes(out, line, length);
}

void resp_append_command(struct text *out, const char *const *words, size_t count)
{
    resp_append_prefixed(out, words, count, "", 0);
}

void resp_append_prefixed(struct text *out, const char *const *words, size_t count,
                          const char *prefix, size_t keys)
{
    append_count(out, '*', count);
    for (size_t i = 0; i < count; i++) {
        size_t length = strlen(words[i]), before = i > 0 && i <= keys ? strlen(prefix) : 0;
        append_count(out, '$', before + length);
        if (before)
            text_append_bytes(out, prefix, before);
        text_append_bytes(out, words[i], length);
        text_append_bytes(out, "\r\n", 2);
    }
}

bool resp_reply_is(const struct resp_reply *reply, const char *text)
{
    return (reply->kind == RESP_STATUS || reply->kind == RESP_BULK) &&
           reply->length == strlen(text) && memcmp(reply->text, text, reply->length) == 0;
}

/* Stores the length of the line without its line break, and returns the start of the next. */
static const char *next_line(const char *at, const char *end, size_t *length)
{
    const char *stop = memchr(at, '\n', (size_t)(end - at));
    const char *line_end = stop ? stop : end;
    *length = (size_t)(line_end - at);
    if (*length > 0 && at[*length - 1] == '\r')
        (*length)--;
    return stop ? stop + 1 : end;
}

bool resp_info_field(const char *info, size_t length, const char *name, char *value, size_t size)
{
    const char *end = info + length;
    size_t name_length = strlen(name);
    value[0] = '\0';
    for (const char *at = info; at < end;) {
        size_t line;
        const char *next = next_line(at, end, &line);
        if (line > name_length && at[name_length] == ':' && memcmp(at, name, name_length) == 0) {
            size_t n = line - name_length - 1;
            n = n < size ? n : size - 1;
            memcpy(value, at + name_length + 1, n);
            value[n] = '\0';
            return true;
        }
        at = next;
    }
    return false;
}

bool resp_info_has_line(const char *info, size_t length, const char *line)
{
    const char *end = info + length;
    for (const char *at = info; at < end;) {
        size_t found;
        const char *next = next_line(at, end, &found);
        if (found == strlen(line) && memcmp(at, line, found) == 0)
            return true;
        at = next;
    }
    return false;
}

bool resp_info_replicates(const char *info, size_t length)
{
    /* A linked replica of Redis can only be waiting for its sentinel to find other nodes. */
    if (resp_info_has_line(info, length, "master_link_status:up"))
        return true;
    return resp_info_has_line(info, length, "ready:1") &&
           !resp_info_has_line(info, length, "relapsed:1");
}

#include "proxy/base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void reserve(struct text *text, size_t more)
{
    size_t wanted = text->length + more + 1;
    if (wanted <= text->capacity)
        return;
    size_t capacity = text->capacity ? text->capacity : 128;
    while (capacity < wanted)
        capacity *= 2;
    text->data = memory_resize(text->data, capacity, 1);
    text->capacity = capacity;
}

const char *text_get(const struct text *text)
{
    return text->data ? text->data : "";
}

void text_append_bytes(struct text *text, const void *bytes, size_t length)
{
    reserve(text, length);
    if (length)
        memcpy(text->data + text->length, bytes, length);
    text->length += length;
    text->data[text->length] = '\0';
}

void text_append_va(struct text *text, const char *format, va_list args)
{
    va_list again;
    va_copy(again, args);
    char line[256]; /* Most texts fit in here, and need to be formatted only once. */
    int length = vsnprintf(line, sizeof(line), format, args);
    if (length > 0 && (size_t)length < sizeof(line)) {
        text_append_bytes(text, line, (size_t)length);
    } else if (length > 0) {
        reserve(text, (size_t)length);
        vsnprintf(text->data + text->length, (size_t)length + 1, format, again);
        text->length += (size_t)length;
    }
    va_end(again);
}

void text_append(struct text *text, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    text_append_va(text, format, args);
    va_end(args);
}

size_t text_format_decimal(int64_t value, char buffer[TEXT_DECIMAL_MAX])
{
    uint64_t rest = value < 0 ? -(uint64_t)value : (uint64_t)value;
    size_t length = value < 0 ? 2 : 1;
    for (uint64_t more = rest / 10; more; more /= 10)
        length++;
    char *at = buffer + length;
    buffer[0] = '-';
    *at = '\0';
    do
        *--at = (char)('0' + rest % 10);
    while (rest /= 10);
    return length;
}

void text_append_wrapped(struct text *text, const char *words, size_t indent, size_t width)
{
    for (const char *at = words; *at; at += *at != '\0') {
        size_t length = strcspn(at, "\n"), first_word = strcspn(at, " \n");
        while (length > first_word && (indent + length > width || !strchr(" \n", at[length])))
            length--;
        text_append(text, "%*s%.*s\n", at == words ? 0 : (int)indent, "", (int)length, at);
        at += length;
    }
}

void text_append_quoted(struct text *text, const char *bytes, size_t length)
{
    text_append_bytes(text, "\"", 1);
    for (size_t i = 0; i < length; i++) {
        unsigned char byte = (unsigned char)bytes[i];
        if (byte == '"' || byte == '\\')
            text_append(text, "\\%c", byte);
        else if (byte < ' ')
            text_append(text, "\\u%04x", byte);
        else
            text_append_bytes(text, &byte, 1);
    }
    text_append_bytes(text, "\"", 1);
}

void text_clear(struct text *text)
{
    text->length = 0;
    if (text->data)
        text->data[0] = '\0';
}

void text_free(struct text *text)
{
    free(text->data);
    *text = (struct text){0};
}

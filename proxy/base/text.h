/* Provides a growing, NUL-terminated text buffer for reports, plain-text output and messages.
 *
 * Zero-initialise the buffer, append to it, and release it with text_free. A failed allocation
 * aborts with a message, because the callers are control-plane code that cannot continue. */
#ifndef SEVER_BASE_TEXT_H
#define SEVER_BASE_TEXT_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/memory.h"

struct text {
    char *data;    /* NULL while empty; read it with text_get */
    size_t length; /* bytes, without the NUL */
    size_t capacity;
};

/* Returns the content, or "" if there is none. It is valid until the next append. */
const char *text_get(const struct text *text);
void text_append(struct text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
void text_append_va(struct text *text, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
void text_append_bytes(struct text *text, const void *bytes, size_t length);
/* Appends the words, broken at spaces into lines that end before column `width`, and ends the last
 * line. The caller has filled `indent` columns of the first line; the other lines are indented by
 * as much. Newlines in the words are kept. Columns are counted in bytes. */
void text_append_wrapped(struct text *text, const char *words, size_t indent, size_t width);
/* Appends the bytes as a JSON string. Bytes above 127 are copied as they are. */
void text_append_quoted(struct text *text, const char *bytes, size_t length);
void text_clear(struct text *text); /* keeps the memory */
void text_free(struct text *text);

/* Formats like "%lld", but faster than printf. Returns the length without the NUL. */
enum { TEXT_DECIMAL_MAX = 21 };
size_t text_format_decimal(int64_t value, char buffer[TEXT_DECIMAL_MAX]);

#endif

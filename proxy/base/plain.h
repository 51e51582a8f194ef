/* Sanitizes untrusted text, such as a node's log, a server's error or a name in a file, so that it
 * cannot move the cursor, or colour, hide or reorder the surrounding output. */
#ifndef SEVER_BASE_PLAIN_H
#define SEVER_BASE_PLAIN_H

#include <stddef.h>

#include "proxy/base/text.h"

/* PLAIN_LINE: of one line; a newline in it would let it pretend to be another. */
enum plain_kind { PLAIN_LINE, PLAIN_LINES };

/* Appends the bytes. Printable UTF-8 stays as it is (of PLAIN_LINES newlines and tabs, too);
 * control characters, those that change the direction of writing, and what is no UTF-8 or no
 * character are spelled out: \x1b, \u202e. What is appended is valid UTF-8, fit for a terminal and
 * for XML 1.0; a JSON text stays the same JSON. */
void plain_append(struct text *out, const char *bytes, size_t length, enum plain_kind kind);
/* Formats one line, and appends it sanitized and with its newline. */
void plain_append_line(struct text *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns a sanitized copy of a string, which the caller frees. */
char *plain_copy(const char *text, enum plain_kind kind);

#endif

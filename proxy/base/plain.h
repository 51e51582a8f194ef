/* Sanitizes untrusted text, such as a node's log, a server's error or a name in a file, so that it
 * cannot move the cursor, or colour, hide or reorder the surrounding output. */
#ifndef SEVER_BASE_PLAIN_H
#define SEVER_BASE_PLAIN_H

#include <stddef.h>

#include "proxy/base/text.h"

/* PLAIN_LINE also escapes newlines, with which a text could forge another line. */
enum plain_kind { PLAIN_LINE, PLAIN_LINES };

/* Appends the bytes with escaping. Printable UTF-8 is unchanged, and so are newlines and tabs with
 * PLAIN_LINES. Control characters, bidirectional controls, noncharacters and invalid UTF-8 become
 * escapes such as \x1b and \u202e. The result is valid UTF-8, and is safe for a terminal and for
 * XML 1.0. A JSON text keeps its meaning. */
void plain_append(struct text *out, const char *bytes, size_t length, enum plain_kind kind);
/* Returns whether that leaves the character as it is. */
bool plain_allows(uint32_t code, enum plain_kind kind);
/* Formats one line, and appends it sanitized and with its newline. */
void plain_append_line(struct text *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns a sanitized copy of a string, which the caller frees. */
char *plain_copy(const char *text, enum plain_kind kind);

#endif

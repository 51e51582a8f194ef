/* Lays text out in columns. Widths count the cells of a terminal, so a Chinese character takes two.
 * The texts may be untrusted. They are sanitized, and their secrets are masked before any cut. */
#ifndef SEVER_CHAOS_TERMINAL_COLUMNS_H
#define SEVER_CHAOS_TERMINAL_COLUMNS_H

#include "proxy/base/text.h"

constexpr size_t COLUMNS_GAP = 2;

struct column {
    const char *text;
    size_t width; /* The gap to the next column comes on top. With 0, the column is left out. */
};

/* Appends as many lines as the longest text needs. A text wraps at spaces within its column, and a
 * word that is wider than the column is broken. */
void columns_append(const struct column *columns, size_t count, struct text *out);
/* Appends the text, or else as much of it as fits into the width together with "...". */
void columns_append_clipped(const char *text, size_t width, struct text *out);
size_t columns_measure(const char *text);

#endif

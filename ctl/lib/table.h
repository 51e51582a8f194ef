/* Aligns columns. A cell's width is counted in characters, not bytes, and colour has no width. */
#ifndef SEVER_CTL_LIB_TABLE_H
#define SEVER_CTL_LIB_TABLE_H

#include <stdbool.h>
#include <stddef.h>

#include "proxy/base/text.h"

enum { TABLE_COLUMNS_MAX = 12 };

enum table_colour { TABLE_PLAIN, TABLE_GREEN, TABLE_RED, TABLE_YELLOW };

struct table_cell {
    char *content;
    enum table_colour colour;
};

struct table {
    size_t column_count;
    bool right[TABLE_COLUMNS_MAX]; /* whether each column is right-aligned */
    struct table_cell *cells;      /* the cells in row order, starting with the headings */
    size_t cell_count;
    size_t width; /* Unless this is 0, the last column is wrapped so that the lines fit. */
};

/* `headings` ends with NULL. A heading that starts with '>' makes its column right-aligned. */
void table_begin(struct table *table, const char *const headings[]);
/* Cells are added in order, row after row. */
void table_add(struct table *table, enum table_colour colour, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Appends the table to text, without trailing spaces, and frees it. */
void table_end(struct table *table, bool colour, struct text *text);

/* Appends output with its control characters escaped (proxy/base/plain.h), except for the colour
 * codes of tables. table_add has already escaped each cell, so a name cannot inject a colour. */
void table_plain(struct text *text, const char *shown);

#endif

#include "ctl/lib/table.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/plain.h"

static void add_cell(struct table *table, enum table_colour colour, char *content)
{
    ARRAY_APPEND(table->cells, table->cell_count,
                 (struct table_cell){.content = content, .colour = colour});
}

void table_begin(struct table *table, const char *const headings[])
{
    *table = (struct table){0};
    for (size_t i = 0; headings[i]; i++) {
        assert(i < TABLE_COLUMNS_MAX);
        table->right[i] = headings[i][0] == '>';
        add_cell(table, TABLE_PLAIN, memory_copy_text(headings[i] + table->right[i]));
        table->column_count++;
    }
}

void table_add(struct table *table, enum table_colour colour, const char *format, ...)
{
    struct text content = {0};
    va_list args;
    va_start(args, format);
    text_append_va(&content, format, args);
    va_end(args);
    add_cell(table, colour, plain_copy(text_get(&content), PLAIN_LINE));
    text_free(&content);
}

/* Counts the characters of UTF-8 text by skipping continuation bytes. */
static size_t width_of(const char *content)
{
    size_t width = 0;
    for (; *content; content++)
        width += ((unsigned char)*content & 0xc0) != 0x80;
    return width;
}

static const char *const codes[] = {[TABLE_PLAIN] = "\033[0m",
                                    [TABLE_GREEN] = "\033[32m",
                                    [TABLE_RED] = "\033[31m",
                                    [TABLE_YELLOW] = "\033[33m"};

static void append_cell(const struct table_cell *cell, size_t width, bool right, bool last,
                        bool colour, struct text *text)
{
    size_t own = width_of(cell->content);
    int padding = (int)(width - own);
    bool coloured = colour && cell->colour != TABLE_PLAIN && cell->content[0];
    if (right)
        text_append(text, "%*s", padding, "");
    text_append(text, "%s%s%s", coloured ? codes[cell->colour] : "", cell->content,
                coloured ? codes[TABLE_PLAIN] : "");
    if (!right && !last)
        text_append(text, "%*s", padding, "");
    text_append(text, last ? "\n" : "  ");
}

/* Removes the trailing spaces that an empty last cell leaves. */
static void trim_line(struct text *text)
{
    size_t end = text->length - 1;
    while (end > 0 && text->data[end - 1] == ' ')
        end--;
    if (end == text->length - 1)
        return;
    text->data[end] = '\n';
    text->data[end + 1] = '\0';
    text->length = end + 1;
}

static void wrap_last_cell(const struct table *table, const size_t *widths, struct table_cell *cell)
{
    struct text lines = {0};
    size_t indent = 0;
    for (size_t i = 0; i + 1 < table->column_count; i++)
        indent += widths[i] + 2;
    text_append_wrapped(&lines, cell->content, indent, table->width);
    if (!lines.length)
        return;
    lines.data[lines.length - 1] = '\0';
    free(cell->content);
    cell->content = lines.data;
}

void table_end(struct table *table, bool colour, struct text *text)
{
    assert(table->cell_count % table->column_count == 0);
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < table->cell_count; i++) {
        size_t width = width_of(table->cells[i].content);
        if (width > widths[i % table->column_count])
            widths[i % table->column_count] = width;
    }
    for (size_t i = 0; i < table->cell_count; i++) {
        size_t column = i % table->column_count;
        bool last = column + 1 == table->column_count;
        if (last && table->width)
            wrap_last_cell(table, widths, &table->cells[i]);
        append_cell(&table->cells[i], widths[column], table->right[column], last, colour, text);
        if (last)
            trim_line(text);
        free(table->cells[i].content);
    }
    free(table->cells);
    *table = (struct table){0};
}

/* Returns the length of the colour code that starts here, or 0 if there is none. */
static size_t code_length(const char *at)
{
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        if (strncmp(at, codes[i], strlen(codes[i])) == 0)
            return strlen(codes[i]);
    }
    return 0;
}

void table_plain(struct text *text, const char *shown)
{
    while (*shown) {
        size_t code = code_length(shown);
        size_t length = code ? code : 1 + strcspn(shown + 1, "\033");
        if (code)
            text_append_bytes(text, shown, code);
        else
            plain_append(text, shown, length, PLAIN_LINES);
        shown += length;
    }
}

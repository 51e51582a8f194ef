/* Lays out the table as plain text. A row is printed before the later ones are known, so the widths
 * follow from the headings alone, and a long cell wraps within its column. */
#include <stdlib.h>

#include "chaos/terminal/columns.h"
#include "chaos/try/output.h"
#include "proxy/base/minmax.h"
#include "proxy/base/plain.h"
#include "proxy/base/secret.h"

struct column_size {
    size_t usual, tight; /* The second applies if the shared room would otherwise be too small. */
    size_t share;        /* The column also gets this many parts of the room that is left. */
};

static struct column_size find_size(const struct trial *trial, enum try_column column)
{
    static const struct column_size sizes[COLUMN_FIRST_CHECK + 1] = {
        [COLUMN_FAULT] = {.usual = 25, .tight = 16},
        [COLUMN_OTHERS] = {.share = 2},
        [COLUMN_AFFECTED] = {.share = 3},
        [COLUMN_BACK] = {.usual = 10, .tight = 7},
        [COLUMN_OUTAGE] = {.usual = 9, .tight = 9},
        [COLUMN_SEEN] = {.share = 1},
        [COLUMN_FIRST_CHECK] = {.usual = 11, .tight = 10}};
    if (!*words_heading(trial, column))
        return (struct column_size){};
    if (column < COLUMN_FIRST_CHECK)
        return sizes[column];
    struct column_size size = sizes[COLUMN_FIRST_CHECK];
    size.usual = max_uint64(size.usual, strlen(words_heading(trial, column)));
    return size;
}

static void choose_widths(const struct trial *trial, struct column *columns)
{
    enum { ROOM_MIN = 30, SHARE_MIN = 3 };
    size_t usual = 0, tight = 0, shares = 0;
    for (enum try_column i = 0; i < COLUMNS; i++) {
        struct column_size size = find_size(trial, i);
        size_t gap = i > 0 && (size.usual || size.share) ? COLUMNS_GAP : 0;
        usual += size.usual + gap;
        tight += size.tight + gap;
        shares += size.share;
    }
    bool is_tight = usual + ROOM_MIN > OUTPUT_WIDTH;
    size_t used = is_tight ? tight : usual;
    size_t room =
        used + SHARE_MIN * shares < OUTPUT_WIDTH ? OUTPUT_WIDTH - used : SHARE_MIN * shares;
    for (enum try_column i = 0; i < COLUMNS; i++) {
        struct column_size size = find_size(trial, i);
        columns[i].width = (is_tight ? size.tight : size.usual) + room * size.share / (shares ?: 1);
    }
}

/* A path in a remark stays whole. */
static void append_remark(const char *remark, size_t indent, struct text *out)
{
    char *masked = secret_copy_masked(remark, strlen(remark));
    char *plain = plain_copy(masked, PLAIN_LINES);
    text_append_wrapped(out, plain, indent, OUTPUT_WIDTH);
    free(plain);
    free(masked);
}

void grid_append_row(const struct trial *trial, const struct try_row *row, struct text *out)
{
    struct column columns[COLUMNS];
    struct text cells[COLUMNS] = {};
    [[gnu::cleanup(text_free)]] struct text remark = {};
    bool has_cells = false;
    choose_widths(trial, columns);
    for (enum try_column i = 0; i < COLUMNS; i++) {
        if (row)
            words_append_cell(trial, row, i, &cells[i]);
        columns[i].text = row ? text_get(&cells[i]) : words_heading(trial, i);
        has_cells |= i > COLUMN_FAULT && cells[i].length;
    }
    if (row)
        words_append_remark(trial, row, &remark);
    size_t indent = columns->width + COLUMNS_GAP, name_width = columns_measure(columns->text);
    if (remark.length && !has_cells && name_width <= columns->width) {
        columns_append_clipped(columns->text, columns->width, out);
        text_append(out, "%*s", (int)(indent - name_width), "");
    } else {
        columns_append(columns, COLUMNS, out);
        text_append(out, "%*s", remark.length ? (int)indent : 0, "");
    }
    if (remark.length)
        append_remark(text_get(&remark), indent, out);
    for (enum try_column i = 0; i < COLUMNS; i++)
        text_free(&cells[i]);
}

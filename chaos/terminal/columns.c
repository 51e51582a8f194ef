#include "chaos/terminal/columns.h"

#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#include "proxy/base/plain.h"
#include "proxy/base/secret.h"

struct piece { /* This is the beginning of a text. */
    size_t length, width;
};

static char *copy_printable(const char *text)
{
    char *masked = secret_copy_masked(text, strlen(text));
    for (char *tab = masked; (tab = strchr(tab, '\t'));)
        *tab = ' ';
    char *plain = plain_copy(masked, PLAIN_LINE);
    free(masked);
    return plain;
}

/* Sever itself stays in the C locale, so that it parses and prints numbers alike everywhere. */
static struct piece measure_character(const char *text)
{
    static thread_local locale_t unicode;
    if ((unsigned char)*text < 0x80)
        return (struct piece){1, 1};
    unicode = unicode ?: newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    locale_t previous = uselocale(unicode);
    wchar_t character;
    int width = mbtowc(&character, text, MB_CUR_MAX) > 0 ? wcwidth(character) : 1;
    uselocale(previous);
    struct piece piece = {.length = 1, .width = width < 0 ? 1 : (size_t)width};
    while ((text[piece.length] & 0xc0) == 0x80)
        piece.length++;
    return piece;
}

/* Returns the longest beginning that fits into the width. It has at least one character. */
static struct piece fit(const char *text, size_t width)
{
    struct piece piece = {};
    while (text[piece.length]) {
        struct piece next = measure_character(text + piece.length);
        if (piece.length && piece.width + next.width > width)
            break;
        piece.length += next.length;
        piece.width += next.width;
    }
    return piece;
}

static struct piece fit_words(const char *text, size_t width)
{
    struct piece most = fit(text, width), words = {};
    if (!text[most.length] || text[most.length] == ' ')
        return most;
    for (struct piece piece = {}; piece.length < most.length;) {
        if (text[piece.length] == ' ')
            words = piece;
        struct piece next = measure_character(text + piece.length);
        piece.length += next.length;
        piece.width += next.width;
    }
    return words.length ? words : most;
}

/* Advances each of `rests`, and returns whether any text is left. */
static bool append_line(const struct column *columns, const char **rests, size_t count,
                        struct text *out)
{
    size_t padding = 0;
    bool has_more = false;
    for (size_t i = 0; i < count; i++) {
        if (!columns[i].width)
            continue;
        struct piece piece = fit_words(rests[i], columns[i].width);
        if (piece.length) {
            text_append(out, "%*s%.*s", (int)padding, "", (int)piece.length, rests[i]);
            padding = 0;
        }
        padding += columns[i].width + COLUMNS_GAP - piece.width;
        rests[i] += piece.length + strspn(rests[i] + piece.length, " ");
        has_more |= *rests[i] != '\0';
    }
    text_append(out, "\n");
    return has_more;
}

void columns_append(const struct column *columns, size_t count, struct text *out)
{
    char **texts = memory_allocate_zeroed(count, sizeof(*texts));
    const char **rests = memory_allocate_zeroed(count, sizeof(*rests));
    for (size_t i = 0; i < count; i++)
        rests[i] = texts[i] = copy_printable(columns[i].text);
    while (append_line(columns, rests, count, out))
        continue;
    for (size_t i = 0; i < count; i++)
        free(texts[i]);
    free(texts);
    free(rests);
}

void columns_append_clipped(const char *text, size_t width, struct text *out)
{
    static const char ellipsis[] = "...";
    char *plain = copy_printable(text);
    bool fits = !plain[fit(plain, width).length];
    struct piece piece = fit(plain, fits ? width : width - strlen(ellipsis));
    text_append(out, "%.*s%s", (int)piece.length, plain, fits ? "" : ellipsis);
    free(plain);
}

size_t columns_measure(const char *text)
{
    char *plain = copy_printable(text);
    size_t width = fit(plain, SIZE_MAX).width;
    free(plain);
    return width;
}

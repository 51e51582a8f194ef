#include "chaos/calibration/model/output.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text.h"

#define DIGITS "0123456789"

enum { VERSION_DIGITS = 5, TAG_DIGITS = OUTPUT_VALUE_DIGITS - VERSION_DIGITS, STATUS_DIGITS = 3 };
enum { BASE64_GROUP = 4, OTHER_SYMBOL = 63 };
enum { SEPARATOR = ' ', MORE_DIGITS = '0' }; /* These stand for classes of neighbours. */

/* Returns the number in the first `count` characters, or -1 unless all of them are digits. */
static int read_digits(const char *text, size_t count)
{
    int number = 0;
    for (size_t i = 0; i < count; i++) {
        if (!isdigit((unsigned char)text[i]))
            return -1;
        number = 10 * number + (text[i] - '0');
    }
    return number;
}

/* ---- Values ---------------------------------------------------------------------------------- */

/* Encoded digits never contain the last two symbols of base64, so those need no value. */
static unsigned decode_symbol(char symbol)
{
    if (symbol >= 'A' && symbol <= 'Z')
        return (unsigned)(symbol - 'A');
    if (symbol >= 'a' && symbol <= 'z')
        return (unsigned)(symbol - 'a') + 26;
    if (symbol >= '0' && symbol <= '9')
        return (unsigned)(symbol - '0') + 52;
    return OTHER_SYMBOL;
}

/* Decodes the whole text as if it were base64 that begins at this position of a group. A byte that
 * may come from outside the base64 becomes a space, unless it is a digit. */
static void decode(const char *text, unsigned position, bool joins_lines, char *out)
{
    unsigned previous = 0;
    for (; *text; text++) {
        if (joins_lines && (*text == '\n' || *text == '\r'))
            continue;
        unsigned symbol = decode_symbol(*text);
        if (position > 0) {
            int byte = (int)((previous << 6 | symbol) >> (6 - 2 * position) & 0xff);
            bool is_certain = byte && previous != OTHER_SYMBOL && symbol != OTHER_SYMBOL;
            *out++ = (char)(is_certain || isdigit(byte) ? byte : SEPARATOR);
        }
        previous = symbol;
        position = (position + 1) % BASE64_GROUP;
    }
    *out = '\0';
}

typedef void view_fn(void *context, const char *view);

/* Calls the function with the text, and with each way to decode it. Encoders wrap their lines, so
 * those are joined. Whole numbers also need the lines apart, because each may have one. */
static void each_view(const char *text, enum output_matching matching, view_fn *visit,
                      void *context)
{
    char *decoded = memory_copy_text(text);
    visit(context, text);
    for (unsigned position = 0; position < BASE64_GROUP; position++) {
        decode(text, position, true, decoded);
        visit(context, decoded);
        if (matching == OUTPUT_ANYWHERE)
            continue;
        decode(text, position, false, decoded);
        visit(context, decoded);
    }
    free(decoded);
}

struct number_count {
    size_t digits, count;
};

static void count_numbers(void *context, const char *view)
{
    struct number_count *numbers = context;
    while (*(view += strcspn(view, DIGITS))) {
        size_t length = strspn(view, DIGITS);
        numbers->count += length / numbers->digits;
        view += length;
    }
}

size_t output_count_values(const char *text, enum output_matching matching)
{
    struct number_count numbers = {.digits = matching == OUTPUT_ALIAS ? OUTPUT_ALIAS_DIGITS
                                                                      : OUTPUT_VALUE_DIGITS};
    each_view(text, OUTPUT_ANYWHERE, count_numbers, &numbers);
    return numbers.count;
}

static unsigned char classify(char neighbour)
{
    unsigned char byte = (unsigned char)neighbour;
    if (isdigit(byte))
        return MORE_DIGITS;
    return !byte || isspace(byte) || ispunct(byte) ? SEPARATOR : byte;
}

static unsigned char classify_before(const char *view, const char *value)
{
    if (value - view >= 2 && value[-1] == '.' && isdigit((unsigned char)value[-2]))
        return MORE_DIGITS;
    return value > view ? classify(value[-1]) : SEPARATOR;
}

/* A store that prints a float has not changed the number. */
static unsigned char classify_after(const char *end)
{
    if (*end == '.' && isdigit((unsigned char)end[1 + strspn(end + 1, "0")]))
        return MORE_DIGITS;
    return classify(*end);
}

static bool is_whole(struct output_neighbours neighbours)
{
    return neighbours.before != MORE_DIGITS && neighbours.after != MORE_DIGITS;
}

struct tag_search {
    int64_t tag;
    enum output_matching matching;
    struct output_match best;
};

static void find_tag(void *context, const char *view)
{
    struct tag_search *search = context;
    char digits[TEXT_DECIMAL_MAX];
    text_format_decimal(search->tag, digits);
    for (const char *at = view; (at = strstr(at, digits)); at++) {
        int version = read_digits(at + TAG_DIGITS, VERSION_DIGITS);
        if (version < 0)
            continue;
        const struct output_match match = {
            search->tag * OUTPUT_VERSIONS + version,
            {classify_before(view, at), classify_after(at + OUTPUT_VALUE_DIGITS)}};
        if (search->matching == OUTPUT_WHOLE_NUMBER && !is_whole(match.neighbours))
            continue;
        if (match.value > search->best.value)
            search->best = match;
    }
}

struct output_match output_match_value(const char *text, int64_t tag, enum output_matching matching)
{
    struct tag_search search = {.tag = tag, .matching = matching};
    if (tag >= OUTPUT_TAG_MIN && tag / 10 < OUTPUT_TAG_MIN)
        each_view(text, matching, find_tag, &search);
    return search.best;
}

int64_t output_find_value(const char *text, int64_t tag)
{
    return output_match_value(text, tag, OUTPUT_ANYWHERE).value;
}

void output_learn_layout(struct output_layout *layout, struct output_neighbours neighbours)
{
    if (!layout->first.before)
        layout->first = neighbours;
    bool varies =
        neighbours.before != layout->first.before || neighbours.after != layout->first.after;
    layout->adjoins |= varies || !is_whole(neighbours);
}

struct visitor {
    enum output_matching matching;
    output_value_fn *visit;
    void *context;
};

static void visit_numbers(void *context, const char *view)
{
    const struct visitor *visitor = context;
    size_t step = visitor->matching == OUTPUT_ANYWHERE ? 1 : OUTPUT_VALUE_DIGITS;
    while (*(view += strcspn(view, DIGITS))) {
        size_t length = strspn(view, DIGITS);
        for (size_t i = 0; length % step == 0 && i + OUTPUT_VALUE_DIGITS <= length; i += step)
            visitor->visit(visitor->context,
                           (int64_t)read_digits(view + i, TAG_DIGITS) * OUTPUT_VERSIONS +
                               read_digits(view + i + TAG_DIGITS, VERSION_DIGITS));
        view += length;
    }
}

static void visit_aliases(void *context, const char *view)
{
    const struct visitor *visitor = context;
    for (const char *at = view; *(at += strcspn(at, DIGITS));) {
        size_t length = strspn(at, DIGITS);
        const struct output_neighbours neighbours = {classify_before(view, at),
                                                     classify_after(at + length)};
        if (length == OUTPUT_ALIAS_DIGITS && is_whole(neighbours))
            visitor->visit(visitor->context, read_digits(at, length));
        at += length;
    }
}

void output_each_value(const char *text, enum output_matching matching, output_value_fn *visit,
                       void *context)
{
    each_view(text, matching, matching == OUTPUT_ALIAS ? visit_aliases : visit_numbers,
              &(struct visitor){matching, visit, context});
}

/* ---- Noise ----------------------------------------------------------------------------------- */

static size_t line_length(const char *line)
{
    size_t length = strcspn(line, "\n");
    return length + (line[length] == '\n');
}

int output_take_http_status(char *text)
{
    int last = 0;
    for (char *at = text; (at = strstr(at, OUTPUT_STATUS_LABEL));) {
        last = read_digits(at + strlen(OUTPUT_STATUS_LABEL), STATUS_DIGITS);
        const char *rest = at + line_length(at);
        memmove(at, rest, strlen(rest) + 1);
    }
    return last < 0 ? 0 : last;
}

const char *output_skip_headers(const char *text, int *status)
{
    while (strncmp(text, "HTTP/", strlen("HTTP/")) == 0) {
        const char *space = text + strcspn(text, " \n"), *end = strstr(text, "\r\n\r\n");
        if (!end || *space != ' ' || read_digits(space + 1, STATUS_DIGITS) < 0)
            break;
        *status = read_digits(space + 1, STATUS_DIGITS);
        text = end + strlen("\r\n\r\n");
    }
    return text;
}

static bool is_progress_meter(const char *line)
{
    const char *text = line + strspn(line, " ");
    return line[0] == '\r' || strncmp(text, "% Total ", strlen("% Total ")) == 0 ||
           strncmp(text, "Dload ", strlen("Dload ")) == 0;
}

void output_remove_trace(char *text)
{
    char *out = text;
    for (const char *line = text; *line;) {
        size_t length = line_length(line);
        bool is_header = strchr("*<>", line[0]) && line[1] == ' ';
        bool is_data = strchr("{}", line[0]) && strncmp(line + 1, " [", 2) == 0;
        if (!is_header && !is_data && !is_progress_meter(line)) {
            memmove(out, line, length);
            out += length;
        }
        line += length;
    }
    *out = '\0';
}

void output_remove_jvm_warnings(char *text)
{
    for (char *at = text; (at = strstr(at, "][warning][perf,memops]"));) {
        const char *rest = at + line_length(at);
        while (at > text && at[-1] != '\n')
            at--;
        memmove(at, rest, strlen(rest) + 1);
    }
}

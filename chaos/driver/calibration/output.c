#include "chaos/driver/calibration/output.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/text.h"

enum { VERSION_DIGITS = 5, STATUS_DIGITS = 3, BASE64_GROUP = 4 };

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

/* Returns the highest version that follows the tag, or `highest` if that is higher. */
static int find_version(const char *text, const char *tag, int highest)
{
    for (const char *at = text; (at = strstr(at, tag)); at++) {
        int version = read_digits(at + strlen(tag), VERSION_DIGITS);
        if (version > highest)
            highest = version;
    }
    return highest;
}

/* Encoded digits never contain the last two symbols of base64, so those need no value. */
static unsigned decode_symbol(char symbol)
{
    if (symbol >= 'A' && symbol <= 'Z')
        return (unsigned)(symbol - 'A');
    if (symbol >= 'a' && symbol <= 'z')
        return (unsigned)(symbol - 'a') + 26;
    if (symbol >= '0' && symbol <= '9')
        return (unsigned)(symbol - '0') + 52;
    return 63;
}

/* Decodes the whole text as if it were base64 that begins at this position of a group. Line breaks
 * are skipped, because encoders wrap their lines. */
static void decode(const char *text, unsigned position, char *out)
{
    unsigned bits = 0;
    for (; *text; text++) {
        if (*text == '\n' || *text == '\r')
            continue;
        bits = (bits & 0xff) << 6 | decode_symbol(*text);
        if (position > 0) {
            int byte = (int)(bits >> (6 - 2 * position) & 0xff);
            *out++ = (char)(isdigit(byte) ? byte : ' ');
        }
        position = (position + 1) % BASE64_GROUP;
    }
    *out = '\0';
}

static size_t count_numbers(const char *text)
{
    enum { VALUE_DIGITS = 14 };
    static const char digits[] = "0123456789";
    size_t count = 0;
    while (*(text += strcspn(text, digits))) {
        size_t length = strspn(text, digits);
        count += length / VALUE_DIGITS;
        text += length;
    }
    return count;
}

size_t output_count_values(const char *text)
{
    size_t count = count_numbers(text);
    char *decoded = memory_copy_text(text);
    for (unsigned position = 0; position < BASE64_GROUP; position++) {
        decode(text, position, decoded);
        count += count_numbers(decoded);
    }
    free(decoded);
    return count;
}

int64_t output_find_value(const char *text, int64_t tag)
{
    char digits[TEXT_DECIMAL_MAX];
    if (tag < OUTPUT_TAG_MIN || tag / 10 >= OUTPUT_TAG_MIN)
        return 0;
    text_format_decimal(tag, digits);
    int version = find_version(text, digits, -1);
    char *decoded = memory_copy_text(text);
    for (unsigned position = 0; position < BASE64_GROUP; position++) {
        decode(text, position, decoded);
        version = find_version(decoded, digits, version);
    }
    free(decoded);
    return version < 0 ? 0 : tag * OUTPUT_VERSIONS + version;
}

static void visit_digits(const char *text, output_value_fn *visit, void *context)
{
    enum { TAG_DIGITS = OUTPUT_VALUE_DIGITS - VERSION_DIGITS };
    for (; *text; text++) {
        int tag = read_digits(text, TAG_DIGITS);
        int version = tag < 0 ? -1 : read_digits(text + TAG_DIGITS, VERSION_DIGITS);
        if (version >= 0)
            visit(context, (int64_t)tag * OUTPUT_VERSIONS + version);
    }
}

void output_each_value(const char *text, output_value_fn *visit, void *context)
{
    char *decoded = memory_copy_text(text);
    visit_digits(text, visit, context);
    for (unsigned position = 0; position < BASE64_GROUP; position++) {
        decode(text, position, decoded);
        visit_digits(decoded, visit, context);
    }
    free(decoded);
}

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

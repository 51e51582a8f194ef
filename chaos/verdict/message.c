/* A digest has a hash of fixed length for each distinct line, beginning with the last one. */
#include "chaos/verdict/message.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proxy/base/log_pattern.h"
#include "proxy/base/random.h"

#define DIGITS "0123456789"
#define PATH_ENDS " \t\"'`:,;()[]<>"

enum { KEPT_LINES = 120, COMPARED_LINES = 40, HASH_BYTES = 9 };
enum { TOKEN_LENGTH = 10 };
enum { TIMESTAMP_DIGITS = 10, IDENTIFIER_DIGITS = 8, PORT_DIGITS_MIN = 4, PORT_DIGITS_MAX = 5 };

static bool is_one_of(const char *word, size_t length, const char *const *list)
{
    for (; *list; list++)
        if (strlen(*list) == length && strncasecmp(word, *list, length) == 0)
            return true;
    return false;
}

static bool has_unit(const char *after)
{
    static const char *const units[] = {"ns",     "us",      "ms",           "s", "sec", "secs",
                                        "second", "seconds", "milliseconds", "m", "min", "minutes",
                                        NULL};
    size_t length = 0;
    after += *after == ' ';
    while (isalpha((unsigned char)after[length]))
        length++;
    return is_one_of(after, length, units) || strncmp(after, "\xc2\xb5s", 3) == 0;
}

static bool has_label(const char *line, const char *number)
{
    static const char *const labels[] = {"port", "pid",  "ppid",     "process", "tid",
                                         "time", "took", "duration", "elapsed", NULL};
    const char *end = number;
    while (end > line && strchr(" :=#\"", end[-1]))
        end--;
    const char *begin = end;
    while (begin > line && isalpha((unsigned char)begin[-1]))
        begin--;
    return is_one_of(begin, (size_t)(end - begin), labels);
}

/* Returns the length of a hexadecimal address or identifier, or of a date, that begins here. A test
 * runner may have shortened it with an ellipsis, and then leaves parts of any length. */
static size_t measure_identifier(const char *line, const char *at)
{
    size_t length = strspn(at, DIGITS "abcdefx-");
    if (strncmp(at + length, "...", 3) == 0 || (at - line >= 3 && strncmp(at - 3, "...", 3) == 0))
        return length;
    bool is_mixed = strcspn(at, DIGITS) < length && strspn(at + 1, DIGITS) + 1 < length;
    return length >= IDENTIFIER_DIGITS && is_mixed ? length : 0;
}

/* Returns the length of a random token that begins here. A name has fewer capitals, and fewer
 * digits between its letters. */
static size_t measure_token(const char *at)
{
    size_t length = 0, lower = 0, upper = 0, mixes = 0;
    for (; isalnum((unsigned char)at[length]) || at[length] == '_' || at[length] == '-'; length++) {
        lower += islower((unsigned char)at[length]) != 0;
        upper += isupper((unsigned char)at[length]) != 0;
        mixes +=
            length && isdigit((unsigned char)at[length - 1]) && isalpha((unsigned char)at[length]);
    }
    return length >= TOKEN_LENGTH && lower && (mixes >= 2 || 4 * upper >= length) ? length : 0;
}

/* Returns the length of a number that differs from run to run, or 0 if none begins here. */
static size_t measure_varying(const char *line, const char *at)
{
    unsigned char before = at > line ? (unsigned char)at[-1] : ' ';
    size_t digits = strspn(at, DIGITS), length = digits, dots = 0, colons = 0;
    if (!isalnum(before) && measure_identifier(line, at))
        return measure_identifier(line, at);
    if (!isalnum(before) && measure_token(at))
        return measure_token(at);
    if (!digits || isdigit(before))
        return 0;
    while (at[length] && strchr(colons ? ".:," : ".:", at[length]) &&
           isdigit((unsigned char)at[length + 1])) {
        dots += at[length] == '.';
        colons += at[length] == ':';
        length += 1 + strspn(at + length + 1, DIGITS);
    }
    bool is_time = (colons && digits == 2) || colons > 1 || digits >= TIMESTAMP_DIGITS ||
                   has_unit(at + length);
    bool follows_host = before == ':' && at - line > 1 &&
                        (isalnum((unsigned char)at[-2]) || at[-2] == ']') &&
                        digits >= PORT_DIGITS_MIN && digits <= PORT_DIGITS_MAX;
    bool is_pid =
        before == '[' && at[length] == ']' && at - line > 1 && isalpha((unsigned char)at[-2]);
    return is_time || dots == 3 || follows_host || is_pid || has_label(line, at) ? length : 0;
}

/* Only the name of a file counts, and not even that if it is a temporary one or the run's
 * directory. That directory may contain spaces. */
static size_t skip_path(const char *at, const char *directory)
{
    size_t known = strncmp(at, directory, strlen(directory)) == 0 ? strlen(directory) : 0;
    size_t length = known + strcspn(at + known, PATH_ENDS), name = length;
    if (length == known)
        return length;
    while (at[name - 1] != '/')
        name--;
    bool is_temporary =
        strncmp(at + name, "tmp", 3) == 0 || (name >= 5 && strncmp(at + name - 5, "/tmp/", 5) == 0);
    return is_temporary ? length : name;
}

static void normalize(const char *line, const char *directory, struct text *out)
{
    for (const char *at = line; *at;) {
        bool is_path =
            at[0] == '/' && at[1] != '/' && (at == line || strchr(PATH_ENDS "=", at[-1]));
        size_t skipped = is_path ? skip_path(at, directory) : measure_varying(line, at);
        if (skipped)
            text_append(out, "#");
        else if (!isspace((unsigned char)*at))
            text_append_bytes(out, at, 1);
        at += skipped ?: 1;
    }
}

static bool has_hash(const char *digest, const char *hash)
{
    for (size_t at = 0, length = strlen(digest); at + HASH_BYTES <= length; at += HASH_BYTES)
        if (strncmp(digest + at, hash, HASH_BYTES) == 0)
            return true;
    return false;
}

void message_digest(const char *output, const char *directory, struct text *digest)
{
    struct text line = {0}, normal = {0}, hash = {0};
    for (size_t end = strlen(output), begin;
         end > 0 && digest->length < (size_t)KEPT_LINES * HASH_BYTES; end = begin - (begin > 0)) {
        for (begin = end; begin > 0 && output[begin - 1] != '\n';)
            begin--;
        log_line_clean(output + begin, end - begin, &line);
        text_clear(&normal);
        text_clear(&hash);
        normalize(text_get(&line), directory, &normal);
        text_append(&hash, "%08x ", (unsigned)random_key_fold_text(0, text_get(&normal)));
        if (normal.length && !has_hash(text_get(digest), text_get(&hash)))
            text_append(digest, "%s", text_get(&hash));
    }
    text_free(&line);
    text_free(&normal);
    text_free(&hash);
}

bool message_is_same(const char *run, const char *control)
{
    size_t lines = strlen(control) / HASH_BYTES;
    for (size_t i = 0; i < lines && i < COMPARED_LINES; i++)
        if (!has_hash(run, control + i * HASH_BYTES))
            return false;
    return strncmp(run, control, HASH_BYTES) == 0;
}

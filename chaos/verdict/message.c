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
enum { LONG_NUMBER = 5, LONG_HEX = 8 }; /* Identifiers and ephemeral ports have this many digits. */

static bool is_one_of(const char *word, size_t length, const char *const *list)
{
    for (; *list; list++)
        if (strlen(*list) == length && strncasecmp(word, *list, length) == 0)
            return true;
    return false;
}

static bool has_unit(const char *after)
{
    static const char *const units[] = {"ns",           "us",   "ms",      "s",
                                        "sec",          "secs", "second",  "seconds",
                                        "milliseconds", "min",  "minutes", NULL};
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

/* Returns the length of a number that differs from run to run, or 0 if none begins here. */
static size_t measure_varying(const char *line, const char *at)
{
    bool begins_word = at == line || !isalnum((unsigned char)at[-1]);
    size_t hex = strspn(at, DIGITS "abcdefx-"), digits = strspn(at, DIGITS), length = digits;
    if (begins_word && hex >= LONG_HEX && strcspn(at, DIGITS) < hex)
        return hex;
    if (!digits || (at > line && isdigit((unsigned char)at[-1])))
        return 0;
    while (at[length] && strchr(length > digits ? ".:," : ".:", at[length]) &&
           isdigit((unsigned char)at[length + 1]))
        length += 1 + strspn(at + length + 1, DIGITS);
    char before = at > line ? at[-1] : ' ', after = at[length];
    bool is_tagged = before == ':' || (before == '[' && after == ']') ||
                     (before == '(' && after == ')' && digits > 2);
    return length > digits || digits >= LONG_NUMBER || is_tagged || has_unit(at + length) ||
                   has_label(line, at)
               ? length
               : 0;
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

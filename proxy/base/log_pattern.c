#include "proxy/base/log_pattern.h"

#include <string.h>

#define ESCAPE '\033'
#define NOTE_START " [sever: without masking, this line "

static const char *skip_range(const char *at, char lowest, char highest)
{
    while (*at >= lowest && *at <= highest)
        at++;
    return at;
}

/* Returns the end of the ECMA-48 sequence that follows an escape byte. Text that forms no known
 * sequence is not skipped, because it could hold a match. */
static const char *skip_sequence(const char *at)
{
    if (*at == ']') { /* This is an operating system command, such as a hyperlink. */
        const char *end = at + strcspn(at, "\a\033");
        return *end == '\a' ? end + 1 : *end && end[1] == '\\' ? end + 2 : at;
    }
    if (*at != '[' && *at != '(') /* `tput sgr0` also selects a character set. */
        return at;
    const char *end = skip_range(at + 1, '0', '?');
    return *end >= '@' && *end <= '~' ? end + 1 : at;
}

static void copy_line(const char *line, size_t length, bool keeps_escapes, struct text *out)
{
    text_clear(out);
    if (length == 0)
        return;
    text_append_bytes(out, line, length);
    char *end = out->data + length;
    for (char *at = out->data; (at = memchr(at, '\0', (size_t)(end - at)));)
        *at = ' ';
    if (!keeps_escapes && strchr(out->data, ESCAPE)) {
        end = out->data;
        for (const char *at = out->data; *at;) {
            if (*at == ESCAPE)
                at = skip_sequence(at + 1);
            else
                *end++ = *at++;
        }
    }
    end -= end > out->data && end[-1] == '\r';
    *end = '\0';
    out->length = (size_t)(end - out->data);
}

void log_line_clean(const char *line, size_t length, struct text *out)
{
    copy_line(line, length, false, out);
}

bool log_pattern_compile(struct log_pattern *pattern, const char *source)
{
    *pattern = (struct log_pattern){.names_colour = strchr(source, ESCAPE) != NULL};
    for (const char *at = source; (at = strstr(at, "\\[")); at++) {
        const char *end = skip_range(at + 2, '0', ';');
        pattern->names_colour |= end > at + 2 && *end == 'm';
    }
    if (regcomp(&pattern->regex, source, REG_EXTENDED | REG_NOSUB) != 0)
        return false;
    text_append(&pattern->notes[false], NOTE_START "does not match \"%s\"]", source);
    text_append(&pattern->notes[true], NOTE_START "matches \"%s\"]", source);
    return true;
}

bool log_pattern_matches(struct log_pattern *pattern, const char *line, size_t length, int flags)
{
    const char *notes = length && line[length - 1] == ']'
                            ? memmem(line, length, NOTE_START, strlen(NOTE_START))
                            : NULL;
    for (int matched = true; notes && matched >= false; matched--)
        if (memmem(line, length, pattern->notes[matched].data, pattern->notes[matched].length))
            return matched;
    length = notes ? (size_t)(notes - line) : length;
    copy_line(line, length, false, &pattern->line);
    bool matches = regexec(&pattern->regex, text_get(&pattern->line), 0, NULL, flags) == 0;
    if (matches || !pattern->names_colour)
        return matches;
    copy_line(line, length, true, &pattern->line);
    return regexec(&pattern->regex, text_get(&pattern->line), 0, NULL, flags) == 0;
}

void log_pattern_free(struct log_pattern *pattern)
{
    regfree(&pattern->regex);
    text_free(&pattern->line);
    text_free(&pattern->notes[false]);
    text_free(&pattern->notes[true]);
}

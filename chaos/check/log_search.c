#include "chaos/check/log_search.h"

#include <regex.h>
#include <string.h>

enum { SHOWN_BYTES = 200 };

void log_search_quote(const char *content, size_t end, size_t most, struct text *out)
{
    size_t at = end;
    for (size_t lines = 0; at > 0 && lines < most;) {
        at--;
        lines += at == 0 || content[at - 1] == '\n';
    }
    while (at < end) {
        size_t length = strcspn(content + at, "\n");
        text_append(out, "    %.*s%s\n", length > SHOWN_BYTES ? SHOWN_BYTES : (int)length,
                    content + at, length > SHOWN_BYTES ? "..." : "");
        at += length + 1;
    }
}

void log_search_add(struct check_log_search *search, const char *pattern, const char *name,
                    const struct text *log)
{
    struct text line = {0};
    regex_t regex;
    if (regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB) != 0) {
        text_clear(&search->gap);
        text_append(&search->gap, "the regular expression could not be compiled");
        return;
    }
    for (size_t at = 0, number = 1; at < log->length; number++) {
        const char *begin = log->data + at;
        size_t length = strcspn(begin, "\n");
        at += length + (at + length < log->length);
        text_clear(&line);
        text_append_bytes(&line, begin, length - (length > 0 && begin[length - 1] == '\r'));
        search->lines++;
        if (regexec(&regex, text_get(&line), 0, NULL, 0) != 0 || search->matches++ > 0)
            continue;
        text_append(&search->first, "%s:%zu: %.*s", name, number, SHOWN_BYTES, text_get(&line));
        text_append(&search->excerpt, "  The last lines of %s up to the first match were:\n", name);
        log_search_quote(log->data, at, LOG_SEARCH_QUOTED_LINES, &search->excerpt);
    }
    text_free(&line);
    regfree(&regex);
}

void log_search_free(struct check_log_search *search)
{
    text_free(&search->first);
    text_free(&search->excerpt);
    text_free(&search->gap);
}

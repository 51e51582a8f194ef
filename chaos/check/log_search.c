#include "chaos/check/log_search.h"

#include <string.h>

#include "proxy/base/log_pattern.h"

enum { SHOWN_BYTES = 200 };

void log_search_quote(const char *content, size_t end, size_t most, struct text *out)
{
    struct text line = {0};
    size_t at = end;
    for (size_t lines = 0; at > 0 && lines < most;) {
        at--;
        lines += at == 0 || content[at - 1] == '\n';
    }
    while (at < end) {
        size_t length = strcspn(content + at, "\n");
        log_line_clean(content + at, length, &line);
        text_append(out, "    %.*s%s\n", SHOWN_BYTES, text_get(&line),
                    line.length > SHOWN_BYTES ? "..." : "");
        at += length + 1;
    }
    text_free(&line);
}

void log_search_add(struct check_log_search *search, const char *pattern, const char *name,
                    const struct text *log)
{
    struct text line = {0};
    struct log_pattern compiled;
    if (!log_pattern_compile(&compiled, pattern)) {
        text_clear(&search->gap);
        text_append(&search->gap, "the regular expression could not be compiled");
        return;
    }
    for (size_t at = 0, number = 1; at < log->length; number++) {
        const char *begin = log->data + at;
        size_t length = strcspn(begin, "\n");
        at += length + (at + length < log->length);
        search->lines++;
        if (!log_pattern_matches(&compiled, begin, length, 0) || search->matches++ > 0)
            continue;
        log_line_clean(begin, length, &line);
        text_append(&search->line, "%s", text_get(&line));
        search->end = at;
        text_append(&search->first, "%s:%zu: %.*s", name, number, SHOWN_BYTES, text_get(&line));
        text_append(&search->excerpt, "  The last lines of %s up to the first match were:\n", name);
        log_search_quote(log->data, at, LOG_SEARCH_QUOTED_LINES, &search->excerpt);
    }
    text_free(&line);
    log_pattern_free(&compiled);
}

void log_search_merge(struct check_log_search *all, struct check_log_search *part)
{
    bool is_earlier = part->matches &&
                      (!all->matches || (part->at_ns ?: UINT64_MAX) < (all->at_ns ?: UINT64_MAX));
    struct check_log_search kept = is_earlier ? *part : *all, other = is_earlier ? *all : *part;
    kept.lines += other.lines;
    kept.matches += other.matches;
    if (!kept.gap.length)
        text_append(&kept.gap, "%s", text_get(&other.gap));
    log_search_free(&other);
    *all = kept;
}

void log_search_free(struct check_log_search *search)
{
    text_free(&search->line);
    text_free(&search->first);
    text_free(&search->excerpt);
    text_free(&search->gap);
}

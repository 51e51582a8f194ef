/* Matches log lines as a reader sees them, without colours and other terminal escape sequences.
 *
 * Masking a secret must not change whether a stored line matches. Where it would, the writer of the
 * log appends a note with the true result, and that note then decides for its pattern. */
#ifndef SEVER_BASE_LOG_PATTERN_H
#define SEVER_BASE_LOG_PATTERN_H

#include <regex.h>
#include <stdbool.h>

#include "proxy/base/text.h"

struct log_pattern {
    regex_t regex;
    bool names_colour; /* The pattern spells out a colour code, so lines also match with theirs. */
    struct text line;
    struct text notes[2]; /* These say that the original line does not match, and that it does. */
};

/* Compiles an extended regular expression. If that fails, there is nothing to free. */
bool log_pattern_compile(struct log_pattern *pattern, const char *source);
/* The line has no newline. For a part of a line, `flags` has REG_NOTBOL or REG_NOTEOL. */
bool log_pattern_matches(struct log_pattern *pattern, const char *line, size_t length, int flags);
void log_pattern_free(struct log_pattern *pattern);

/* Replaces `out` with the line as it is matched. It loses its escape sequences and a final carriage
 * return, and a NUL byte becomes a space. */
void log_line_clean(const char *line, size_t length, struct text *out);

#endif

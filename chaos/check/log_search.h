/* Searches and quotes the logs of nodes, for "logs never match". */
#ifndef SEVER_CHAOS_CHECK_LOG_SEARCH_H
#define SEVER_CHAOS_CHECK_LOG_SEARCH_H

#include "chaos/check/check.h"

enum { LOG_SEARCH_QUOTED_LINES = 10 };

/* Searches one more log for an extended regular expression. The log must have no NUL bytes. */
void log_search_add(struct check_log_search *search, const char *pattern, const char *name,
                    const struct text *log);
/* Adds the search of another log, and frees it. The earlier one of their matches is the first. */
void log_search_merge(struct check_log_search *all, struct check_log_search *part);
void log_search_free(struct check_log_search *search);
/* Appends up to `most` lines that precede the offset `end`, indented and shortened. */
void log_search_quote(const char *content, size_t end, size_t most, struct text *out);

#endif

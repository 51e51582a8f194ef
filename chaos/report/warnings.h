/* Collects the warnings of the many runs of a search or a suite. */
#ifndef SEVER_CHAOS_REPORT_WARNINGS_H
#define SEVER_CHAOS_REPORT_WARNINGS_H

#include "chaos/verdict/result.h"

/* Returns whether two messages differ only in their numbers, such as those of nodes and ports. */
bool warnings_match(const char *a, const char *b);
/* Appends each of the lines, unless `out` already has the same one. */
void warnings_append_distinct(const char *lines, struct text *out);
/* Adds the run's warnings to a JSON array of limited size, unless it has matching ones. */
void warnings_collect(const struct run_result *result, json_t *warnings);
/* Removes the warning that no failover was tested, because another seed has tested one. */
void warnings_note_failover(json_t *warnings);
void warnings_append(const json_t *warnings, const char *indent, struct text *out);

#endif

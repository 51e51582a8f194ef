/* Compares the results of two tries, for `sever diff`. The module is pure.
 *
 * A finding is gone only if the second try has looked for it in a row that showed it. A try
 * measures each time once, so the spread of a time is estimated from the rest of the two tries. */
#ifndef SEVER_CHAOS_TRY_DIFF_H
#define SEVER_CHAOS_TRY_DIFF_H

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"

/* Parses a try.json of this or an earlier release. `file` is the place of an error. */
[[nodiscard]]
int diff_parse(const struct text *content, const char *file, json_t **result, struct error *error);
/* Returns a new object, which chaos/doc/JSON.md describes. */
json_t *diff_compare(const json_t *first, const json_t *second);
/* Puts that object into words. */
void diff_append(const json_t *difference, struct text *out);

/* diff_times.c has this part of the comparison. It returns a new list. */
json_t *diff_compare_times(const json_t *first, const json_t *second);
/* Counts the rows whose times can be compared. */
size_t diff_count_common_rows(const json_t *first, const json_t *second);
/* Returns the row with this name, or NULL. */
const json_t *diff_find_row(const json_t *result, const char *name);

#endif

/* Turns the words of a fault (ctl/words/fault.h) into a request to severd. */
#ifndef SEVER_CTL_LIB_FAULT_WORDS_H
#define SEVER_CTL_LIB_FAULT_WORDS_H

#include <stddef.h>

#include <jansson.h>

#include "ctl/words/fault.h"

enum { FAULT_PLACE_MAX = 256 };

/* Parses [LINK] VALUE... [KEY=VALUE...] and the options into the body of POST /v1/faults. KEY VALUE
 * is accepted too. `usage` is quoted in error messages. Writes the link or route to `described`
 * (FAULT_PLACE_MAX bytes), and sets *file to a table file that the caller must upload, or to NULL.
 * Returns 0 or -EINVAL. */
[[nodiscard]]
int fault_words_read(enum ruleset_fault_type type, const char *const words[], size_t count,
                     const struct arguments *arguments, const char *usage, json_t *body,
                     char *described, const char **file, struct error *error);

/* Reads KEY=VALUE... and the options into the body of PATCH /v1/faults/NAME. */
[[nodiscard]]
int fault_words_read_changes(enum ruleset_fault_type type, const char *const words[], size_t count,
                             const struct arguments *arguments, json_t *body, struct error *error);

#endif

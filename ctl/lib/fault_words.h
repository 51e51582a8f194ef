/* Parses a fault such as "n1 n2 5% correlation=25%". Its type (proxy/fault/type.h) defines the
 * words, and parameters.h defines their values, units and ranges. The module is pure. */
#ifndef SEVER_CTL_LIB_FAULT_WORDS_H
#define SEVER_CTL_LIB_FAULT_WORDS_H

#include <stddef.h>

#include <jansson.h>

#include "ctl/lib/arguments.h"
#include "proxy/base/error.h"
#include "proxy/fault/type.h"

enum { FAULT_PLACE_MAX = 256 };

/* This paragraph of --help explains how fault commands take their link and parameters. */
extern const char fault_link_words[];

/* Finds a fault type by its command or its API name. Returns false if there is none. */
bool fault_words_find(const char *word, enum ruleset_fault_type *type);
/* Returns the mask of the options that the type's command accepts. */
uint64_t fault_words_options(enum ruleset_fault_type type);

/* Parses [LINK] VALUE... [KEY=VALUE...] and the options into the body of POST /v1/faults. KEY VALUE
 * is accepted too. `usage` is quoted in error messages. Writes the link or route to `described`
 * (FAULT_PLACE_MAX bytes), and sets *file to a table file that the caller must upload, or to NULL.
 * Returns 0 or -EINVAL. */
int fault_words_read(enum ruleset_fault_type type, const char *const words[], size_t count,
                     const struct arguments *arguments, const char *usage, json_t *body,
                     char *described, const char **file, struct error *error);

/* Reads KEY=VALUE... and the options into the body of PATCH /v1/faults/NAME. */
int fault_words_read_changes(enum ruleset_fault_type type, const char *const words[], size_t count,
                             const struct arguments *arguments, json_t *body, struct error *error);

#endif

/* Parses a fault such as "n1 n2 5% correlation=25%". Its type (proxy/fault/type.h) defines the
 * words, and parameters.h defines their values, units and ranges. The module is pure. */
#ifndef SEVER_CTL_INPUT_FAULT_WORDS_H
#define SEVER_CTL_INPUT_FAULT_WORDS_H

#include <stddef.h>

#include <jansson.h>

#include "ctl/arguments.h"
#include "proxy/base/error.h"
#include "proxy/fault/type.h"

enum { FAULT_PLACE_MAX = 256 };

/* How every verb takes its link and its parameters: a paragraph of --help. */
extern const char fault_link_words[];

/* The type that this word makes, of a verb or the type's own name; false: none. */
bool fault_words_find(const char *word, enum ruleset_fault_type *type);
/* enum option_bit of all that its command takes. */
uint64_t fault_words_options(enum ruleset_fault_type type);

/* Reads [LINK] VALUE... [KEY=VALUE...] (or KEY VALUE in two words) and the options into the body of
 * POST /v1/faults. usage: the whole command's line, for messages. described: what to call the
 * place, FAULT_PLACE_MAX bytes. *file: what is still to be read, a table's file ("--table FILE",
 * "trace LINK FILE"); NULL when there is none. 0 or -EINVAL. */
int fault_words_read(enum ruleset_fault_type type, const char *const words[], size_t count,
                     const struct arguments *arguments, const char *usage, json_t *body,
                     char *described, const char **file, struct error *error);

/* Reads KEY=VALUE... and the options into the body of PATCH /v1/faults/NAME. */
int fault_words_read_changes(enum ruleset_fault_type type, const char *const words[], size_t count,
                             const struct arguments *arguments, json_t *body, struct error *error);

#endif

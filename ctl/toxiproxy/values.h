/* Reads and prints the values of a toxic's attributes as toxiproxy-cli does. */
#ifndef SEVER_CTL_TOXIPROXY_VALUES_H
#define SEVER_CTL_TOXIPROXY_VALUES_H

#include <stdbool.h>

#include <jansson.h>

#include "proxy/base/text.h"

/* Returns whether the whole text is a finite decimal number. */
bool cli_read_number(const char *text, double *number);
/* Adds "KEY=VALUE,KEY=VALUE" to the object. A value that is no number stays a string. Returns false
 * if an item was left out, because it has no "=". */
bool cli_read_attributes(const char *text, json_t *attributes);
/* Returns false, and says why, if a toxic of this type lacks one of the attributes. A server would
 * ignore it. Unknown types are left to the server, which may have toxics of its own. */
bool cli_check_attributes(const char *type, json_t *attributes, struct text *why);
/* Appends a value in Go's notation, in which a million is 1e+06. */
void cli_append_value(struct text *text, const json_t *value);

#endif

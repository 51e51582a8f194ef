/* Converts the parameters of faults between text and JSON. The module is pure. */
#ifndef SEVER_CTL_LIB_PARAMETERS_H
#define SEVER_CTL_LIB_PARAMETERS_H

#include <jansson.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset_parameter_text.h"

/* Returns the API's value as a new reference, or NULL with -EINVAL in *error if the text is
 * malformed or out of range. */
[[nodiscard]]
json_t *parameter_parse(const struct ruleset_parameter *parameter, const char *text,
                        struct error *error);

/* Formats a value without losing precision. A NULL value appends nothing. */
void parameter_format(const struct ruleset_parameter *parameter, json_t *value, struct text *text);

#endif

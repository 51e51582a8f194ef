/* Declares the bounded JSON parser, for use inside proxy/wire. */
#ifndef SEVER_WIRE_PARSE_H
#define SEVER_WIRE_PARSE_H

#include <jansson.h>

#include "proxy/base/error.h"

/* Works like wire_parse_object with another byte limit, as responses may be larger than
 * requests. */
[[nodiscard]]
json_t *wire_parse_bounded(const char *body, size_t length, size_t limit, struct error *error);

#endif

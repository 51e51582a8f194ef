/* Describes the differences between two rulesets in words. This code is pure. */
#ifndef SEVER_API_CHANGES_H
#define SEVER_API_CHANGES_H

#include <jansson.h>

#include "proxy/fault/ruleset.h"

enum { API_CHANGES_MAX = 64 }; /* Further changes are only counted. */

/* Returns a new array of strings such as "partition split set" or "clock n1 +2ms". */
json_t *api_describe_changes(const struct ruleset *before, const struct ruleset *after);

#endif

/* Reads the fields of verdicts and journals. A field that is missing reads as "" or 0. */
#ifndef SEVER_CHAOS_REPORT_JSON_FIELDS_H
#define SEVER_CHAOS_REPORT_JSON_FIELDS_H

#include <stdint.h>
#include <string.h>

#include <jansson.h>

#include "chaos/report/report.h"

static inline const char *string_of(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value ? value : "";
}

static inline uint64_t number_of(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

/* Tests the field "verdict" of a run or of one expectation. */
static inline bool has_verdict(const json_t *object, enum verdict_outcome outcome)
{
    return strcmp(string_of(object, "verdict"), verdict_outcome_name(outcome)) == 0;
}

#endif

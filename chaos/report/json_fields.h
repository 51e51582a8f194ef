/* Reads the fields of verdicts and journals. A field that is missing reads as "" or 0. */
#ifndef SEVER_CHAOS_REPORT_JSON_FIELDS_H
#define SEVER_CHAOS_REPORT_JSON_FIELDS_H

#include <stdint.h>

#include <jansson.h>

static inline const char *string_of(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value ? value : "";
}

static inline uint64_t number_of(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

#endif

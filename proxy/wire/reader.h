/* Reads one JSON object field by field. This header is internal to proxy/wire.
 *
 * The first failure is kept and later calls do nothing, so a decoder can read all its fields and
 * check the code once. An absent or null key leaves the value unchanged. */
#ifndef SEVER_WIRE_READER_H
#define SEVER_WIRE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/error.h"

struct reader {
    json_t *object;      /* borrowed */
    struct error *error; /* never NULL */
    int code;            /* 0 or the first failure */
};

/* Starts reading an object, and rejects unknown keys. `keys` lists the allowed keys in the order of
 * the error message, and `ignored` lists keys that are accepted but unused. Both end with NULL.
 * `error` must not be NULL. */
void reader_open(struct reader *reader, json_t *json, const char *const *keys,
                 const char *const *ignored, struct error *error);

/* Returns whether the key is present and not null. */
bool reader_has(const struct reader *reader, const char *key);

/* Returns the array, or NULL if the key is absent. A value of another type is a failure. */
json_t *reader_array(struct reader *reader, const char *key);

void reader_text(struct reader *reader, const char *key, bool required, char *buffer, size_t size);
void reader_unsigned(struct reader *reader, const char *key, bool required, uint64_t *value);
void reader_signed(struct reader *reader, const char *key, int64_t *value);
void reader_bool(struct reader *reader, const char *key, bool *value);
/* Reads a number from 0 to 1, and rounds it to parts per billion. */
void reader_probability(struct reader *reader, const char *key, bool required, uint32_t *ppb);
/* Parses the name of an enum value. READER_PARSER defines such functions. */
typedef int (*reader_parse_fn)(const char *text, int *value, struct error *error);
void reader_enum(struct reader *reader, const char *key, bool required, reader_parse_fn parse,
                 int *value);

/* Sets the failure if there is none yet. */
void reader_fail(struct reader *reader, const char *place, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Copies a string that has no key, such as an array element. Returns 0, or -EINVAL with the
 * location `place`. */
[[nodiscard]]
int reader_copy_text(json_t *json, const char *place, char *buffer, size_t size,
                     struct error *error);
/* Returns the value's type for an error message, such as "a string" or "a number". */
const char *reader_type_name(const json_t *json);

/* Defines parse_NAME, which adapts ruleset_parse_NAME for reader_enum. */
#define READER_PARSER(name)                                                                        \
    static int parse_##name(const char *text, int *value, struct error *error)                     \
    {                                                                                              \
        enum ruleset_##name parsed;                                                                \
        int code = ruleset_parse_##name(text, &parsed, error);                                     \
        if (code == 0)                                                                             \
            *value = (int)parsed;                                                                  \
        return code;                                                                               \
    }

#endif

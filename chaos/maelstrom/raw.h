/* A raw value is a piece of JSON text. Message bodies are forwarded unchanged, without building a
 * tree, and their numbers may have any size. IDs of 64 or 128 bits are common, and jansson refuses
 * them. */
#ifndef SEVER_CHAOS_MAELSTROM_RAW_H
#define SEVER_CHAOS_MAELSTROM_RAW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/text.h"

enum { RAW_DEPTH_MAX = 200 };

struct raw {
    const char *at; /* borrowed */
    size_t length;  /* 0 for an absent value, which every function accepts */
};
#define RAW_PRINT(value) (int)(value).length, (value).at /* for %.*s */

/* Returns the value without surrounding whitespace, or an absent value for invalid JSON. */
struct raw raw_parse(const char *bytes, size_t length);
/* Wraps a string that is known to be valid JSON. NULL gives an absent value. */
struct raw raw_of(const char *text);

bool raw_is_object(struct raw value);
bool raw_is_array(struct raw value);
bool raw_is_null(struct raw value);
bool raw_is_true(struct raw value);
/* Returns whether the value equals `string`, which must need no escaping. */
bool raw_is_string(struct raw value, const char *string);
/* Returns the text between a string's quotes, or an absent value for other types. */
struct raw raw_inside(struct raw value);
/* Returns true only for an integer that fits in an int64_t. */
bool raw_is_integer(struct raw value);
int64_t raw_integer(struct raw value, int64_t otherwise);

/* Removes the first element from *rest. An object yields its names and values alternately. */
bool raw_next(struct raw *rest, struct raw *element);
struct raw raw_member(struct raw object, const char *name); /* The last duplicate wins. */
/* Fills `elements` and returns true if the array has exactly `count` elements. */
bool raw_tuple(struct raw array, struct raw *elements, size_t count);

/* Appends a form in which equal values have equal text, with no whitespace, sorted members and
 * uniform escapes. An absent value is written as null. */
void raw_append_canonical(struct text *out, struct raw value);

#endif

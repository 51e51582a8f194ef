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
    size_t length;  /* 0: there is no such value; every function takes that */
};
#define RAW_PRINT(value) (int)(value).length, (value).at /* for %.*s */

/* The one value that the bytes are, without the blanks around it; none when they aren't JSON. */
struct raw raw_parse(const char *bytes, size_t length);
/* Of a text that is known to be JSON, or NULL. */
struct raw raw_of(const char *text);

bool raw_is_object(struct raw value);
bool raw_is_array(struct raw value);
bool raw_is_null(struct raw value);
bool raw_is_true(struct raw value);
/* Whether it is this string, which has nothing that must be escaped. */
bool raw_is_string(struct raw value, const char *string);
/* What stands between the quotes of a string; none of anything else. */
struct raw raw_inside(struct raw value);
bool raw_is_integer(struct raw value); /* that fits 64 bits with a sign */
int64_t raw_integer(struct raw value, int64_t otherwise);

/* Takes the first element off an array; or off an object its names and values in turn. */
bool raw_next(struct raw *rest, struct raw *element);
struct raw raw_member(struct raw object, const char *name); /* of several the last */
/* Whether it is an array of just so many elements, and these. */
bool raw_tuple(struct raw array, struct raw *elements, size_t count);

/* Appends it so that equal values are equal texts: no blanks, members by name, one way to escape.
 * No value is null. */
void raw_append_canonical(struct text *out, struct raw value);

#endif

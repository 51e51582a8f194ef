/* A reader for EDN, the notation in which Clojure programs print data, and for JSON.
 *
 * It allocates nothing. A value is a checked span of the text, which must outlive it, and the
 * elements of a collection are found by reading that span again. Tags such as #jepsen.history.Op
 * are skipped. */
#ifndef SEVER_CHAOS_HISTORY_EDN_H
#define SEVER_CHAOS_HISTORY_EDN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/text.h"

enum { EDN_DEPTH_MAX = 64 };

enum edn_type {
    EDN_ABSENT, /* There is no value; a zeroed struct edn has this type. */
    EDN_NIL,
    EDN_INTEGER, /* It has 64 bits and is greater than INT64_MIN. */
    EDN_WORD,    /* A keyword, symbol, boolean, character or any other number. */
    EDN_STRING,
    EDN_LIST, /* A vector, list or JSON array. */
    EDN_SET,
    EDN_MAP,
};

struct edn {
    const char *at;
    uint32_t length;
    uint8_t type; /* enum edn_type */
    bool json;
};

struct edn_reader {
    const char *at, *end;
    bool json;
    unsigned depth;
};

/* Skips white space, separators, comments and discarded elements. Returns false at the end. */
bool edn_skip(struct edn_reader *reader);
/* Reads the next value. Returns false if there is none or if it is malformed. */
bool edn_read(struct edn_reader *reader, struct edn *value);

/* Returns a reader of a collection's elements; a map has keys and values in turn. For any other
 * value the reader is empty. */
struct edn_reader edn_elements(struct edn collection);
/* Returns true if the value is a list of exactly `count` elements, and stores them. */
bool edn_split(struct edn list, size_t count, struct edn *elements);
/* Returns the value of a map's keyword or string key `name`, or an absent value. */
struct edn edn_member(struct edn map, const char *name);

bool edn_is_nothing(struct edn value); /* It is nil or absent. */
bool edn_is_collection(struct edn value);
/* Returns the name of a keyword, symbol or string, without the colon or the quotes. */
struct edn edn_name(struct edn value);
bool edn_is_named(struct edn value, const char *name);
int64_t edn_integer(struct edn value); /* The type must be EDN_INTEGER. */

/* Appends the value as EDN in a form that is the same for equal values and has no NUL byte. */
void edn_append_canonical(struct edn value, struct text *out);
/* Appends the content of a string, or the canonical form of any other value. */
void edn_append_plain(struct edn value, struct text *out);
bool edn_equal(struct edn a, struct edn b);

#endif

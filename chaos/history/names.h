/* Numbers and names for the values, keys and processes of a history. The checkers work on 64-bit
 * numbers and short keys, while a Jepsen history may use any EDN value for either. Two different
 * values never get the same number or the same name. */
#ifndef SEVER_CHAOS_HISTORY_NAMES_H
#define SEVER_CHAOS_HISTORY_NAMES_H

#include "chaos/history/edn.h"

/* Numbers from here down stand for other values. An integer above it stands for itself. */
#define NAMES_FIRST_NUMBER INT64_C(-9100000000000000000)

struct names {              /* Zero it before use. */
    struct json_t *indexes; /* An object that maps canonical forms to indexes. */
    struct json_t *forms;   /* An array of the canonical forms. */
    struct json_t *keys;    /* An array of the names that names_key has given. */
    struct json_t *taken;   /* An object with the same names. */
    struct text scratch;
};

void names_free(struct names *names);
/* Returns the index of a value. Indexes count from 0, in the order of first use. */
size_t names_index(struct names *names, struct edn value);
/* Returns the number that stands for a value. */
int64_t names_number(struct names *names, struct edn value);
/* Rewrites a message, replacing each number from names_number with the value that it stands for. */
void names_restore(const struct names *names, struct text *text);
/* Returns a name of less than HISTORY_KEY_MAX bytes for a key, valid until names_free. If the key
 * is too long, or reads like another one (1 and "1"), the name ends in "#" and a number. A table
 * that names keys must not be used for anything else. With `bare`, a keyword loses its colon. */
const char *names_key(struct names *names, struct edn key, bool bare);

#endif

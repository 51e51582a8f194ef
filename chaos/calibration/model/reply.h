/* This pure module splits the response of a calibrated client into words, whether it is JSON, a
 * table or plain text. Punctuation is dropped, because it pads tables and varies with the values.
 *
 * A word before ':' or '=' is a key. It labels the following words, up to the next key or the end
 * of the line. A word's place is its label and its rank among the words with that label, so it does
 * not depend on the order of an object's members. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_REPLY_H
#define SEVER_CHAOS_CALIBRATION_MODEL_REPLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { REPLY_WORDS_MAX = 8192 }; /* A longer response is never familiar. */

enum reply_kind {
    REPLY_TEXT = 1,   /* It has no digit, or it repeats an argument of the request. */
    REPLY_CODE = 2,   /* It has a digit, as a UUID or a date does. */
    REPLY_NUMBER = 4, /* It is a decimal number that fits 64 bits, plainly or in base64. */
};

struct reply_word {
    char *text;
    const char *label; /* This is "" without a key, and "#" if the key has a digit. */
    const char *name;  /* This is the key, or else the text before the word on its line, or "". */
    const char *echo;  /* the name of the argument that the word repeats, or NULL */
    enum reply_kind kind;
    int64_t number; /* It is rounded down. */
    bool is_key, has_fraction;
    unsigned line, depth; /* The depth counts the open brackets. */
    unsigned brackets;    /* This many brackets have opened or closed before the word. */
    uint32_t place;       /* This is never 0, except for a key. */
};

struct reply_echo {
    const char *name, *text; /* The name must outlive the reply. */
};

struct reply_source {
    int exit_status, http_status;
    uint32_t error_signs; /* as in struct success_shape */
    const char *text;
    const struct reply_echo *echoes; /* Short numbers among them are ignored. */
    size_t echo_count;
};

struct reply {
    char *text; /* the whole output without the white space around it */
    struct reply_word *words;
    size_t count;
    /* This hash covers the statuses, the signs of errors, the set of labels, and the number of
     * words that have no label. */
    uint64_t outline;
    uint32_t error_signs;
    bool is_too_long;
};

void reply_parse(const struct reply_source *source, struct reply *reply);
void reply_free(struct reply *reply);
/* Returns the word in this place, or NULL. */
const struct reply_word *reply_find(const struct reply *reply, uint32_t place);
/* Returns false unless the word in this place is a number. */
bool reply_find_number(const struct reply *reply, uint32_t place, int64_t *number);

/* Returns whether a part of the name is in the NULL-terminated list. The parts of `expiresAt` and
 * `expires_at` are "expires" and "at". An entry that ends with '*' matches a part's beginning. */
bool reply_name_has(const char *name, const char *const *parts);
/* These tell what the word's name or form says about it. */
bool reply_is_time(const struct reply_word *word);
bool reply_names_request(const struct reply_word *word);
bool reply_names_server(const struct reply_word *word);

#endif

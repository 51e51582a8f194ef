/* This pure module learns what the responses to one operation mean, from provoked examples.
 *
 * Examples with the same meaning and outline (reply.h) form a pattern, which has a field for each
 * place. A response fits a pattern if each of its words fits the field in its place:
 *
 *  1. A word that the field has had fits. So does any time, and any name of a server or request.
 *  2. Other text fits only if the field has had so many words that it is evidently random.
 *  3. A word with digits fits a field that has had such words, unless the field reports the result.
 *     That is so if its key says it, if only this field tells two examples apart, or if it has
 *     always had the same single digit, as in `UPDATE 1`. With a key, that digit may rise.
 *
 * A response has a meaning only if all patterns that it fits agree. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_MEANING_H
#define SEVER_CHAOS_CALIBRATION_MODEL_MEANING_H

#include "chaos/calibration/model/reply.h"

enum {
    MEANING_PATTERNS_MAX = 12, /* Responses with further outlines remain unknown. */
    MEANING_FIELDS_MAX = 48,   /* Further words are not compared. */
    MEANING_VALUES = 4,        /* A field with more values than this is random. */
    MEANING_REFUSALS_MIN = 2,  /* A refusal that came only once may have been an outage. */
};

enum meaning {
    MEANING_UNKNOWN,
    MEANING_SUCCESS,
    MEANING_REFUSAL, /* a busy lock, a mismatch, an absent key or a declined transfer */
};

struct meaning_example {
    const struct reply *reply;
    enum meaning meaning;
};

struct meaning_field {
    uint32_t place, values[MEANING_VALUES]; /* hashes */
    uint8_t count;                          /* This is MEANING_VALUES + 1 for a random field. */
    uint8_t kinds, signs;                   /* Each has a bit for everything that it has had. */
    uint8_t shortest;
    int8_t digit; /* the first value if that was a single digit, or -1 */
    bool is_long; /* It has had a number that is too long for the code of a result. */
    bool is_result, is_incidental;
};

struct meaning_pattern {
    uint64_t outline;
    enum meaning meaning;
    unsigned examples;
    struct meaning_field fields[MEANING_FIELDS_MAX];
    size_t count;
};

struct meaning_model { /* It has no pointers. */
    struct meaning_pattern patterns[MEANING_PATTERNS_MAX];
    size_t count;
};

/* Replaces the model. Returns the index of an example that also fits the other meaning, or else
 * `count`. */
size_t meaning_learn(struct meaning_model *model, const struct meaning_example *examples,
                     size_t count);
enum meaning meaning_of(const struct meaning_model *model, const struct reply *reply);
/* Returns whether the reply fits a success, whatever it has in this place or nested deeper. */
bool meaning_has_data(const struct meaning_model *model, const struct reply *reply, uint32_t place);

#endif

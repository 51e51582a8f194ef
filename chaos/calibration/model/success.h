/* This pure module learns what the response to a successful write looks like.
 *
 * A response is split into fields and a skeleton. A field is a word with a digit, such as an index
 * or an identifier. The skeleton is everything else, with the exit status and the HTTP status. A
 * response is a success if earlier successes had its skeleton and the values of its fields. A field
 * that has had four values may have any, so a counter is ignored, but a status code is not.
 *
 * A field is incidental if it names a server, a term, a version or a duration. It may have any
 * value too, unless a write whose response had the same skeleton was not stored. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_SUCCESS_H
#define SEVER_CHAOS_CALIBRATION_MODEL_SUCCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    SUCCESS_FIELDS_MAX = 48,   /* Further fields belong to the skeleton. */
    SUCCESS_PATTERNS_MAX = 32, /* Responses with further skeletons remain unfamiliar. */
    SUCCESS_CANDIDATES = 251,
    SUCCESS_VALUES = 4,
    SUCCESS_CONFIRMATIONS = 5,
};

struct success_response {
    int exit_status, http_status; /* The latter is 0 if it is not known. */
    const char *text;
    const char *key; /* The response may repeat the write's key and value. */
    int64_t value;
};

struct success_shape {
    uint64_t skeleton;                   /* a hash */
    uint64_t fields[SUCCESS_FIELDS_MAX]; /* Each is the value of a single digit, or else a hash. */
    size_t field_count;
    uint64_t hidden;      /* the skeleton with the output that the command has discarded, or 0 */
    uint64_t incidental;  /* one bit for each incidental field */
    uint32_t error_signs; /* one bit for each sign of an error, such as the word "timeout" */
    bool is_blank;        /* It has neither text nor an HTTP status. */
};

struct success_sample {
    struct success_shape shape;
    bool is_stored; /* The write has been read back. */
};

struct success_field {
    uint64_t values[SUCCESS_VALUES];
    size_t count;
};

struct success_pattern {
    uint64_t skeleton;
    struct success_field fields[SUCCESS_FIELDS_MAX];
    bool ignores_incidental;
};

/* Each shard may have its own new term, so several responses await confirmation at once. */
struct success_candidate {
    uint64_t hash;          /* a hash of the skeleton and the unfamiliar fields */
    unsigned confirmations; /* This many such writes in a row were read back. */
};

struct success_model {
    struct success_candidate candidates[SUCCESS_CANDIDATES]; /* The hash selects the entry. */
    struct success_pattern patterns[SUCCESS_PATTERNS_MAX];
    size_t count;
    uint64_t refusals[SUCCESS_PATTERNS_MAX]; /* No write with these skeletons was stored. */
    size_t refusal_count;
    uint64_t hidden[SUCCESS_PATTERNS_MAX]; /* The successes had these hidden skeletons. */
    size_t hidden_count;
    uint32_t harmless_signs; /* Every success has these, as in "error": null. */
    size_t ambiguous_count;  /* This many samples looked like a success, but were not stored. */
    bool distrusts_blank;    /* One of them was blank, so the client hides its errors. */
};

enum success_match {
    SUCCESS_FAMILIAR,    /* The write is acknowledged. */
    SUCCESS_UNCONFIRMED, /* Only its discarded output is new, so any node may confirm it. */
    SUCCESS_UNFAMILIAR,  /* The write counts only if it can be read back. */
    SUCCESS_UNLIKELY, /* The same applies, but it is probably a refusal, so nothing waits for it. */
    SUCCESS_ERROR,    /* The outcome is unknown, even if the write can be read back. */
};

struct success_shape success_shape_of(const struct success_response *response);
/* Returns whether neither the exit status nor the HTTP status reports a failure. */
bool success_has_good_status(const struct success_shape *shape);
/* Returns whether the shape has a field whose values have to be learned. */
bool success_needs_samples(const struct success_shape *shape);
/* Replaces the model. Its count is 0 if no sample was a success. */
void success_learn(struct success_model *model, const struct success_sample *samples, size_t count);
enum success_match success_classify(const struct success_model *model,
                                    const struct success_shape *shape);
/* Records whether a write with an unfamiliar response was read back. After SUCCESS_CONFIRMATIONS in
 * a row, new values of fields become familiar, such as a new term. A new skeleton never does. */
void success_confirm(struct success_model *model, const struct success_sample *sample);
/* Returns whether the response is like a success, except for a field with an unfamiliar value. */
bool success_differs_in_field(const struct success_model *model, const struct success_shape *shape);

#endif

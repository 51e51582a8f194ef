/* One table describes the parameters of each fault type: their names, units, ranges and positions
 * in struct ruleset_fault. Validation, the codec, comparison and the command line all read it, so
 * each parameter is defined once. It omits the fields that all types have (target, toxicity, window
 * and match). */
#ifndef SEVER_FAULT_RULESET_PARAMETERS_H
#define SEVER_FAULT_RULESET_PARAMETERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/fault/ruleset.h"

enum ruleset_parameter_kind {
    RULESET_PARAMETER_NS,           /* uint64_t, duration */
    RULESET_PARAMETER_OFFSET,       /* int64_t, nanoseconds */
    RULESET_PARAMETER_DRIFT,        /* int64_t, parts per billion */
    RULESET_PARAMETER_BYTES,        /* uint64_t */
    RULESET_PARAMETER_RATE,         /* uint64_t, bytes per second */
    RULESET_PARAMETER_PROBABILITY,  /* uint32_t, parts per billion; a document has 0 to 1 */
    RULESET_PARAMETER_COUNT,        /* uint32_t */
    RULESET_PARAMETER_FLAG,         /* bool */
    RULESET_PARAMETER_DISTRIBUTION, /* enum ruleset_distribution, by name */
    RULESET_PARAMETER_LOSS_MODEL,   /* enum ruleset_loss_model, by name */
    RULESET_PARAMETER_REPLY,        /* enum ruleset_reply, by name */
    RULESET_PARAMETER_TEXT,         /* char[maximum + 1], which the type's check validates */
    RULESET_PARAMETER_TABLE,        /* char[RULESET_NAME_MAX], the name of a table */
};

struct ruleset_parameter {
    const char *key; /* with its unit: "delay_ns" */
    enum ruleset_parameter_kind kind;
    size_t offset; /* in struct ruleset_fault */
    uint64_t minimum, maximum;
    bool required;     /* in a new fault */
    unsigned models;   /* of loss: bits of the models that have it; 0: always there */
    const char *range; /* what is allowed, as a sentence for people */
};

/* The parameters of a type, in the order in which documents have them. */
const struct ruleset_parameter *ruleset_parameters(enum ruleset_fault_type type, size_t *count);
/* Whether this fault has it (some belong to one loss model only). */
bool ruleset_parameter_is_there(const struct ruleset_parameter *parameter,
                                const struct ruleset_fault *fault);

/* Whether it is in range. Signed values, and their ranges, are in two's complement throughout. */
bool ruleset_parameter_allows(const struct ruleset_parameter *parameter, uint64_t value);

/* Numbers, flags (0, 1) and enumerations as a number; not for tables. set: the caller has checked
 * the range. */
uint64_t ruleset_parameter_get(const struct ruleset_parameter *parameter,
                               const struct ruleset_fault *fault);
void ruleset_parameter_set(const struct ruleset_parameter *parameter, struct ruleset_fault *fault,
                           uint64_t value);
/* Returns whether the value is a string: a text or a table's name. */
bool ruleset_parameter_is_text(const struct ruleset_parameter *parameter);
/* These return the size of a string's field, and the field. */
size_t ruleset_parameter_text_size(const struct ruleset_parameter *parameter);
const char *ruleset_parameter_text(const struct ruleset_parameter *parameter,
                                   const struct ruleset_fault *fault);
char *ruleset_parameter_text_field(const struct ruleset_parameter *parameter,
                                   struct ruleset_fault *fault);

/* True when all parameters of the two, which are of one type, are the same. */
bool ruleset_same_parameters(const struct ruleset_fault *a, const struct ruleset_fault *b);

#endif

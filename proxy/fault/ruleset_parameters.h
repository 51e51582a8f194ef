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
    RULESET_PARAMETER_PROBABILITY,  /* uint32_t, parts per billion; 0 to 1 in JSON */
    RULESET_PARAMETER_COUNT,        /* uint32_t */
    RULESET_PARAMETER_FLAG,         /* bool */
    RULESET_PARAMETER_DISTRIBUTION, /* enum ruleset_distribution, by name */
    RULESET_PARAMETER_LOSS_MODEL,   /* enum ruleset_loss_model, by name */
    RULESET_PARAMETER_REPLY,        /* enum ruleset_reply, by name */
    RULESET_PARAMETER_TEXT,         /* char[maximum + 1], which the type's check validates */
    RULESET_PARAMETER_TABLE,        /* char[RULESET_NAME_MAX], the name of a table */
};

struct ruleset_parameter {
    const char *key; /* the name with its unit, such as "delay_ns" */
    enum ruleset_parameter_kind kind;
    size_t offset; /* the field's offset in struct ruleset_fault */
    uint64_t minimum, maximum;
    bool required;     /* A new fault must specify it. */
    unsigned models;   /* one bit for each loss model that uses it, or 0 if it always applies */
    const char *range; /* the error message for a value out of range */
};

/* Returns the type's parameters in the order in which they are serialized. */
const struct ruleset_parameter *ruleset_parameters(enum ruleset_fault_type type, size_t *count);
/* Returns whether the parameter applies to this fault. Some belong to only one loss model. */
bool ruleset_parameter_applies(const struct ruleset_parameter *parameter,
                               const struct ruleset_fault *fault);

/* Returns whether the value is in range. Signed values and their limits are in two's complement. */
bool ruleset_parameter_allows(const struct ruleset_parameter *parameter, uint64_t value);

/* These read and write a number, a flag (as 0 or 1) or an enumeration, but not a string. The caller
 * must check the range before it sets a value. */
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

/* Returns whether two faults, which must have the same type, have equal parameters. */
bool ruleset_same_parameters(const struct ruleset_fault *a, const struct ruleset_fault *b);

#endif

/* Handles fault parameters as they are written on a command line or in an experiment, where names
 * have no unit and values look like "5%", "80ms" or "64KiB". This code is pure. */
#ifndef SEVER_FAULT_RULESET_PARAMETER_TEXT_H
#define SEVER_FAULT_RULESET_PARAMETER_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/base/text.h"
#include "proxy/fault/ruleset_parameters.h"

/* These rows describe the parameters that restrict any fault, such as toxicity and request.
 * The field of match is longer than a table's name. */
extern const struct ruleset_parameter ruleset_reach[];
extern const size_t ruleset_reach_count;

/* Points *name at the parameter's key without its unit, and returns that name's length. For
 * example, delay_ns becomes "delay", and bytes_per_s becomes "rate". */
size_t ruleset_parameter_name(const struct ruleset_parameter *parameter, const char **name);

/* Finds a parameter of this type, or one that all faults have, by its key or its short name.
 * Returns NULL if there is none. */
const struct ruleset_parameter *ruleset_parameter_find(enum ruleset_fault_type type,
                                                       const char *name, size_t length);
/* Appends the type's parameter names ("delay, jitter, ..."), and then those that all faults
 * have. */
void ruleset_parameter_list(enum ruleset_fault_type type, struct text *text);

/* Parses a number, a flag (as 0 or 1) or an enumeration, and checks its range. It does not handle
 * strings. Returns 0 or -EINVAL. */
[[nodiscard]]
int ruleset_parameter_parse(const struct ruleset_parameter *parameter, const char *text,
                            uint64_t *value, struct error *error);

/* Parses the text and stores it in the fault. It handles every parameter, including those of
 * ruleset_reach. Returns -EINVAL and changes nothing if the text is invalid. */
[[nodiscard]]
int ruleset_parameter_write(const struct ruleset_parameter *parameter, struct ruleset_fault *fault,
                            const char *text, struct error *error);

#endif

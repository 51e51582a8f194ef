/* Defines the parameter rows that several fault types (type.h) share, such as a probability or a
 * duration of up to an hour. */
#ifndef SEVER_FAULT_PARAMETER_ROWS_H
#define SEVER_FAULT_PARAMETER_ROWS_H

#include "proxy/fault/ruleset_parameters.h"

#define AT(field) offsetof(struct ruleset_fault, field)
#define PARAMETERS(rows) .parameters = (rows), .parameter_count = sizeof(rows) / sizeof((rows)[0])

#define DURATION(key, field, required, what)                                                       \
    {key,                                                                                          \
     RULESET_PARAMETER_NS,                                                                         \
     AT(field),                                                                                    \
     0,                                                                                            \
     RULESET_DELAY_NS_MAX,                                                                         \
     required,                                                                                     \
     0,                                                                                            \
     what " must be at most one hour"}
#define PROBABILITY_OF(models, key, field, required)                                               \
    {key,                                                                                          \
     RULESET_PARAMETER_PROBABILITY,                                                                \
     AT(field),                                                                                    \
     0,                                                                                            \
     RULESET_PROBABILITY_MAX,                                                                      \
     required,                                                                                     \
     models,                                                                                       \
     "a probability must be between 0 and 1"}
#define PROBABILITY(field) PROBABILITY_OF(0, "probability", field, true)
#define CORRELATION_OF(models, field)                                                              \
    {"correlation",                                                                                \
     RULESET_PARAMETER_PROBABILITY,                                                                \
     AT(field),                                                                                    \
     0,                                                                                            \
     RULESET_PROBABILITY_MAX,                                                                      \
     false,                                                                                        \
     models,                                                                                       \
     "a correlation must be between 0 and 1"}
#define CORRELATION(field) CORRELATION_OF(0, field)
#define QUEUE(field)                                                                               \
    {"queue_bytes",                                                                                \
     RULESET_PARAMETER_BYTES,                                                                      \
     AT(field),                                                                                    \
     0,                                                                                            \
     RULESET_QUEUE_MAX,                                                                            \
     false,                                                                                        \
     0,                                                                                            \
     "a queue must be at most 1 GiB"}
#define QUEUE_PACKETS(field)                                                                       \
    {"queue_packets",                                                                              \
     RULESET_PARAMETER_COUNT,                                                                      \
     AT(field),                                                                                    \
     0,                                                                                            \
     RULESET_PACKETS_MAX,                                                                          \
     false,                                                                                        \
     0,                                                                                            \
     "a queue must be at most 10^6 packets"}
#define FLAG(key, field) {key, RULESET_PARAMETER_FLAG, AT(field), 0, 1, false, 0, "true or false"}

#endif

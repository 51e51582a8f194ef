/* Describes a fault type: its name, the traffic that it acts on, its parameters, its severctl
 * command and its stage. The description and the stage are defined together in stage/NAME.c.
 *
 * A new type needs only that file and a line in type_list.h. It keeps its parameters in
 * ruleset_fault.own and its per-flow state in fault_stage.own. Validation, the API, experiments,
 * severctl and `sever maelstrom` all work from the description. */
#ifndef SEVER_FAULT_TYPE_H
#define SEVER_FAULT_TYPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/fault/ruleset.h"
#include "proxy/fault/ruleset_parameters.h"

enum { FAULT_VALUES_MAX = 2 };

/* Describes a positional argument of the command that creates the fault. */
struct fault_value {
    const char *key;       /* the parameter's key; NULL ends the list */
    const char *spread;    /* the key of an optional ±SPREAD suffix, or NULL */
    const char *otherwise; /* the value if the argument is omitted, or NULL for severd's default */
    const char *usual;     /* the default value in `sever maelstrom`, or NULL */
};

/* Describes a command such as "severctl flap LINK UP DOWN". */
struct fault_verb {
    const char *word;      /* the command's name, such as "flap" */
    const char *arguments; /* the arguments in the usage line */
    const char *summary;   /* one line, or NULL if only `severctl faults add` creates the fault */
    const char *details;   /* a paragraph for --help, without newlines */
    const char *example;
    size_t required;                             /* the number of mandatory values */
    struct fault_value values[FAULT_VALUES_MAX]; /* in command-line order */
};

struct stage_operations; /* See stage/stage.h. */

/* Members that a type does not need are NULL or false. */
struct fault_type {
    const char *name; /* the name in the API and in files */
    bool on_streams, on_datagrams;
    bool on_packets;  /* It acts on the IP packets of a lab, although not on a route's datagrams. */
    bool on_segments; /* It acts on the TCP connections of a lab, through its push_segment. */
    /* On streams, it decides whether and when severd connects to the upstream. */
    bool of_connections;
    /* Returns whether the fault can handle a GSO packet without splitting it. */
    bool (*takes_whole)(const struct ruleset_fault *fault);
    const struct ruleset_parameter *parameters; /* in the order in which they are serialized */
    size_t parameter_count;
    /* Checks the constraints that ranges cannot express. Returns NULL, or an error message with the
     * invalid parameter in *key. */
    const char *(*check)(const struct ruleset_fault *fault, const char **key);
    /* Returns how long the fault has no effect after it is set. */
    uint64_t (*quiet_ns)(const struct ruleset_fault *fault);
    const char *stream_note; /* "on tcp routes ...", if it behaves differently there */
    struct fault_verb verb;
    const struct stage_operations *stage; /* the per-unit operations, or NULL */
};

/* Returns the description of a fault type, which is never NULL. */
const struct fault_type *fault_type_of(enum ruleset_fault_type type);

/* Serves as takes_whole for a type that treats all segments of a GSO packet alike. */
bool fault_type_always(const struct ruleset_fault *fault);

#endif

/* Describes a fault type: its name, the traffic that it acts on, its parameters, its severctl
 * command and its stage. The description and the stage are defined together in stage_NAME.c.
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

/* A word of the command that makes the fault. */
struct fault_value {
    const char *key;       /* of the parameter; NULL: no more values */
    const char *spread;    /* the key of what may follow it as ±SPREAD; NULL: nothing may */
    const char *otherwise; /* what it is when the word isn't there; NULL: severd's default */
    const char *usual;     /* in `sever maelstrom`, of a fault that is only named; NULL: none */
};

/* "severctl flap LINK UP DOWN" */
struct fault_verb {
    const char *word;      /* "flap" */
    const char *arguments; /* as a usage line shows them */
    const char *summary;   /* one line; NULL: only `severctl faults add` makes it */
    const char *details;   /* a paragraph of --help, in one line */
    const char *example;
    size_t required;                             /* so many of the values have to be there */
    struct fault_value values[FAULT_VALUES_MAX]; /* in the order of the words */
};

struct stage_operations; /* stage.h */

/* What is absent is NULL or false. */
struct fault_type {
    const char *name; /* in documents */
    bool on_streams, on_datagrams;
    bool on_packets;  /* It acts on the IP packets of a lab, although not on a route's datagrams. */
    bool on_segments; /* It acts on the TCP connections of a lab, through its push_segment. */
    bool of_connections; /* of a stream it meets the beginning: whether and when severd dials */
    /* Whether one of a lab's packets that is many in one (GSO) can meet it whole. */
    bool (*takes_whole)(const struct ruleset_fault *fault);
    const struct ruleset_parameter *parameters; /* in the order in which documents have them */
    size_t parameter_count;
    /* What the ranges of its parameters can't say: the sentence that tells it, and its *key. */
    const char *(*check)(const struct ruleset_fault *fault, const char **key);
    uint64_t (*quiet_ns)(const struct ruleset_fault *fault); /* so long it does nothing, at first */
    const char *stream_note; /* "on tcp routes: ...", where that is other than the name promises */
    struct fault_verb verb;
    const struct stage_operations *stage; /* what becomes of each unit; NULL: nothing */
};

/* Never NULL. */
const struct fault_type *fault_type_of(enum ruleset_fault_type type);

/* For takes_whole: each of its packets would fare as the whole does. */
bool fault_type_always(const struct ruleset_fault *fault);

#endif

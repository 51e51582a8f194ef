/* The settings that the command line applies to an experiment. */
#ifndef SEVER_CHAOS_EXPERIMENT_OVERRIDES_H
#define SEVER_CHAOS_EXPERIMENT_OVERRIDES_H

#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/limits.h"

/* These settings from the command line change a file's meaning. The strings are borrowed. */
struct experiment_overrides {
    const char *assignments[EXPERIMENT_VARS_MAX]; /* "NAME=VALUE"; the last one for a name wins */
    size_t assignment_count;
    uint64_t duration_ns; /* 0 keeps the file's duration. */
    size_t combination;   /* the index of a combination of the matrix */
    const char *stack;    /* the translation of the Compose file (stack.h), or NULL */
    const char *system;   /* the text of the user's system file, or NULL */
    const uint64_t *seed; /* It draws the variables. NULL selects the file's seed. */
};

#endif

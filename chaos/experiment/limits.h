/* The size limits of an experiment. */
#ifndef SEVER_CHAOS_EXPERIMENT_LIMITS_H
#define SEVER_CHAOS_EXPERIMENT_LIMITS_H

enum {
    EXPERIMENT_TEXT_MAX = 1024 * 1024, /* bytes of a file */
    EXPERIMENT_NODES_MAX = 63,
    EXPERIMENT_PORTS_MAX = 8,
    EXPERIMENT_CLIENTS_MAX = 4096,
    EXPERIMENT_STEPS_MAX = 1024,
    EXPERIMENT_EXPECTATIONS_MAX = 64,
    EXPERIMENT_FILES_MAX = 16,    /* of a node; also of its further processes */
    EXPERIMENT_STATUSES = 256,    /* with which a process can exit */
    EXPERIMENT_MIX_MAX = 3,       /* different things that a workload's client does */
    EXPERIMENT_VARIABLES_MAX = 4, /* that stand for an operation in a question */
    EXPERIMENT_PREFIX_MAX = 24,
    EXPERIMENT_VARS_MAX = 32, /* the variables of `vars` and `matrix` together */
    EXPERIMENT_COMBINATIONS_MAX = 256,
    EXPERIMENT_PROBES_MAX = 8,
};

#endif

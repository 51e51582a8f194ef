/* This header lists the workloads. Each has a row in type.c and a file chaos/workload/NAME.c. */
#ifndef SEVER_CHAOS_EXPERIMENT_WORKLOAD_H
#define SEVER_CHAOS_EXPERIMENT_WORKLOAD_H

#define EXPERIMENT_WORKLOAD_LIST(WORKLOAD)                                                         \
    WORKLOAD(REGISTER, register), WORKLOAD(SET, set), WORKLOAD(LIST_APPEND, list_append),          \
        WORKLOAD(COUNTER, counter), WORKLOAD(RW_REGISTER, rw_register), WORKLOAD(BANK, bank),      \
        WORKLOAD(QUEUE, queue), WORKLOAD(LOG, log), WORKLOAD(UNIQUE_IDS, unique_ids),              \
        WORKLOAD(ECHO, echo), WORKLOAD(KV, kv), WORKLOAD(LONG_FORK, long_fork)
#define EXPERIMENT_WORKLOAD(NAME, name) EXPERIMENT_##NAME
enum experiment_workload_kind {
    EXPERIMENT_WORKLOAD_LIST(EXPERIMENT_WORKLOAD),
    /* A file can't name these two. Sever has no clients of its own for them. */
    EXPERIMENT_PROBES,  /* Only the probes send requests. */
    EXPERIMENT_COMMAND, /* The user's command is the load. */
    EXPERIMENT_WORKLOADS
};

/* Where the clients are when a split or an isolation divides the nodes. */
enum experiment_client_side {
    EXPERIMENT_WITH_NODE,     /* Each is cut off together with its node. */
    EXPERIMENT_WITH_ALL,      /* They reach every node. */
    EXPERIMENT_WITH_MAJORITY, /* They reach only the largest group. */
};

#endif

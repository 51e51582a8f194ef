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
    EXPERIMENT_WORKLOADS
};

#endif

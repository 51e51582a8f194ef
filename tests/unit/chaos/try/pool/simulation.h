/* Plays rows with known times and results on a simulated pool. */
#ifndef SEVER_TESTS_UNIT_CHAOS_TRY_POOL_SIMULATION_H
#define SEVER_TESTS_UNIT_CHAOS_TRY_POOL_SIMULATION_H

#include "chaos/try/pool/scheduler.h"

enum { SIMULATED_ROWS_MAX = 40 };

struct simulated_row {
    struct scheduler_task task; /* Without an estimate, it gets one of 6.5 s. */
    unsigned length_ms;
    unsigned audit_ms; /* Unless this is 0, the row has trouble, and its audit takes this long. */
    enum scheduler_result result, result_in_company; /* The second applies unless it is clean. */
    bool cannot_start;
    bool is_late;                /* It is added once a gate has been admitted. */
    uint64_t findings;           /* Its audit confirms these. */
    enum task_takeover takeover; /* It shows this once it has been played. */

    /* The simulation sets these. */
    unsigned plays, run, began_ms, ended_ms;
    bool had_company;
    enum admission_state admission;
};

struct simulation {
    struct simulated_row rows[SIMULATED_ROWS_MAX]; /* The list ends with a length of 0. */
    struct pool_size size;                         /* Without rounds, it applies after a start. */
    unsigned start_ms, audit_ms;
    bool is_saturated;
    bool audits_are_idle; /* The machine is then saturated only while a cluster plays. */
    bool starts_only_alone;

    /* The simulation sets these. */
    unsigned now_ms, runs, most_clusters, most_starts;
};

/* Fails the test unless every row gets done. */
void simulation_run(struct simulation *simulation);

#endif

/* What was observed during a real or simulated run. The checkers and the reports work from this. */
#ifndef SEVER_CHAOS_NEMESIS_OBSERVATIONS_H
#define SEVER_CHAOS_NEMESIS_OBSERVATIONS_H

#include "chaos/nemesis/periods.h"
#include "chaos/nemesis/record.h"

struct observations {
    int64_t started_wall_ns;
    uint64_t start_ns, end_ns; /* These times of the workload are 0 if it never started. */
    /* With the key `startup`, start_ns is when the first node started. The startup then had this
     * length, and the timeline halted at its end for readiness_ns more. */
    uint64_t startup_ns, readiness_ns;
    bool startup_failed;    /* The cluster never became ready after the faults of the startup. */
    bool started_late;      /* The cluster has needed the extra time that thread stalls allow. */
    node_set closed;        /* These restarted nodes had no open port at the end of the audit. */
    uint64_t thread_stalls; /* the number of times that virtual time has stalled a thread */
    const struct nemesis_record *records;
    size_t record_count;
    struct error misread_step; /* the first step of the command that Sever could not understand */
    uint64_t stalled_ns; /* An overloaded machine has stalled the run for this long in total. */
    const struct nemesis_exit *exits;
    size_t exit_count;
    /* A Compose service that outlasted the startup has finished with status 0 at this time. */
    uint64_t finished_ns[EXPERIMENT_NODES_MAX];
    node_set finished;             /* These have done so at any time. */
    const struct periods *periods; /* This is NULL if the run did not complete. */
    struct report_role_change *roles;
    size_t role_count;
    struct check_role_span *role_spans;
    size_t role_span_count;

    const struct history *history;
    /* This is the history of the probes, with their names as keys. It is the same as `history` if
     * Sever runs no clients of its own, and NULL if there are no probes. */
    const struct history *probes;
    const struct check_command *command; /* This is set once the workload's command has ended. */
    const struct check_audit *audit;     /* This is set once the run is complete. */
    const struct check_invariants *invariants; /* Only a simulated run has these. */
    struct text clients;                       /* This is the last output of external clients. */
    struct text responses; /* These are the first responses that no client could understand. */

    const struct nemesis_log *logs; /* If set, it has the length of each node's log over time. */
    const struct text *log_texts;   /* A simulated run has each node's log here, not in a file. */
    /* If set, it has the lengths of the logs of each node's `also` processes. */
    struct nemesis_log (*sidecar_logs)[EXPERIMENT_FILES_MAX];
    /* If a node's log has lost its middle, this many bytes kept their offsets. Else it is 0. */
    uint64_t intact_log_bytes[EXPERIMENT_NODES_MAX];

    /* This says why the power losses may not have reached the data. An expectation about data then
     * passes with a warning, or is unknown if `data_is_elsewhere`. */
    struct text power_doubt;
    bool data_is_elsewhere;
    /* If one of these has ended the cluster's start, the text describes that. */
    bool start_has_segfaulted, start_has_aborted;
    struct text start_crash;
    /* Unless it is NULL or empty, it says how traffic has bypassed a fault. */
    const struct text *bypass;
};

#endif

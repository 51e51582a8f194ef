/* The audit examines a cluster after the faults and the load have ended. A history shows only what
 * clients happened to ask, so it can miss a replica that has lost data, or a cluster that has
 * stopped serving for good.
 *
 * Theory of operation
 *
 * The audit reads every written key from every running member, and compares the values with the
 * acknowledged writes. It repeats that until all nodes are complete or their time is over. It then
 * makes sure that writes and probes succeed again. Writing comes last, as it could hide a loss.
 * Finally it sends requests until no outage remains (service.c), and until the links that the
 * experiment asks about are busy again (traffic.c). Replicas must also be ready again
 * (replication.c).
 *
 * Its requests are not part of the history, except for the final read of a set or a queue. The
 * module is pure, so real and simulated runs share it. */
#ifndef SEVER_CHAOS_AUDIT_AUDIT_H
#define SEVER_CHAOS_AUDIT_AUDIT_H

#include "chaos/check/check.h"
#include "chaos/check/liveness/readiness.h"
#include "chaos/check/liveness/silence.h"
#include "chaos/experiment/experiment.h"
#include "chaos/workload/workload.h"

/* What a node reports about itself. */
struct audit_status {
    struct text
        lines; /* These have its role and its readiness, and are empty without a response. */
    bool names_master;
    node_set master; /* This is the named node, unless the name is that of no node. */
    struct readiness_history history; /* what the observer of the roles has seen so far */
};

/* How the audit reaches the nodes. A function that is interrupted returns -ECANCELED. */
struct audit_operations {
    uint64_t (*now_ns)(void *context);
    /* Waits until `until_ns`. `reason` tells the user what the audit is waiting for. */
    int (*wait)(void *context, uint64_t until_ns, const char *reason);
    /* Returns the nodes that have exited by themselves and are down now. Sets *crashed to
     * those of them that had no reason to exit. Only audit_run calls it. */
    node_set (*find_exits)(void *context, node_set *crashed);
    /* Sets *leaders to those of `nodes` that report that they lead. Returns -EAGAIN with the reason
     * if something else, such as a Redis Sentinel, disagrees with the only leader. */
    int (*find_leaders)(void *context, node_set nodes, node_set *leaders, struct error *error);
    /* Performs the request, and fills in its outcome. */
    int (*send)(void *context, size_t node, struct workload_request *request, uint64_t deadline_ns);
    /* Sends requests[node] to each of these nodes at once. This may be NULL. */
    void (*send_to_each)(void *context, node_set nodes, struct workload_request *requests,
                         uint64_t deadline_ns);
    /* Sends the probe with this index. It is used only if there are probes. */
    int (*probe)(void *context, size_t probe, size_t node, struct workload_request *request,
                 uint64_t deadline_ns);
    /* Runs the experiment's invariant, and appends what it prints if it fails. Returns 0, -EDOM if
     * it has exited with a failure, or another error if it has not come to an end. */
    int (*run_invariant)(void *context, size_t node, struct text *output);
    /* Returns whether the node responds as it must after a start. This function may be NULL. */
    bool (*responds)(void *context, size_t node, struct history_operation *outcome);
    /* Repeats the test of readiness that these nodes passed at the start, and fills in their
     * entries. This function may be NULL. */
    void (*read_statuses)(void *context, node_set nodes, struct audit_status *statuses);
    /* These are used only with `traffic`. The first adds a sample to it, and returns the nodes
 * that have finished their work. The second finds the peers for silence_has_moved. */
    node_set (*sample_traffic)(void *context);
    void (*find_peers)(void *context, node_set *peers);
    /* Checks the run so far, and sets one flag for each expectation. If this function is NULL,
     * the audit never ends early. */
    void (*find_failures)(void *context, bool *has_failed);
    /* Says that the responses would fail this expectation if they stayed as they are. NULL says
     * that they no longer would. This function may be NULL. */
    void (*suspect)(void *context, const struct experiment_expectation *expectation);
};

constexpr size_t AUDIT_STAGES_MAX = 24;

struct audit_stages { /* The checks supply these (chaos/try/checks). Each may be NULL. */
    const struct settling_stage *settling[AUDIT_STAGES_MAX]; /* See settling.h. */
    const struct surplus_type *surplus[SURPLUS_KINDS];       /* See surplus.h. */
};

/* What the checks during a load of `unique-keys` leave for later ones. It starts as all zeros. */
struct audit_notes {
    uint64_t read_back_ns;      /* when audit_read_back was last called */
    size_t writes_read;         /* It has got an answer about this many writes in all. */
    struct history reads;       /* These reads of it may be stale. */
    struct hash_table suspects; /* Some node has lacked the writes of these values. */
    /* These map a value to the time and the node at which a check has last found it. */
    struct hash_table found_ns, found_on;
    struct audit_gap { /* All serving nodes have lacked this write. */
        struct history_operation write;
        size_t node;
        uint64_t at_ns;
    } *gaps;
    size_t gap_count;
    uint64_t delay_ns;  /* Before the faults, a write that appeared later was missing this long. */
    struct audit_wait { /* The latest spot check has waited in vain for the earlier writes. */
        uint64_t began_ns, length_ns;
    } wait;
    size_t reported[ANOMALY_KINDS]; /* Spot checks have returned this many anomalies. */
    /* These two serve any load. They have the latest result of each stage, and the nodes on which
     * it was wrong without any fault. */
    struct check_settling settlings[AUDIT_STAGES_MAX];
    node_set unfit[AUDIT_STAGES_MAX];
    size_t usual_copies; /* The read has returned a value this often before the faults, or 0. */
    struct audit_surplus_notes {    /* See surplus.c. Both tables have values as their keys. */
        struct hash_table since_ns; /* It has been wrong since then, unless that is 0. */
        struct hash_table counted;  /* A spot check has reported it. */
    } surplus[SURPLUS_KINDS];
};
void audit_notes_free(struct audit_notes *notes);

struct audit_setup {
    const struct experiment *experiment;
    const struct audit_operations *operations;
    struct audit_stages stages;
    void *context;
    const struct check_period *periods; /* There is at least one. */
    size_t period_count;
    const struct check_period *startup;    /* The first period of a startup with faults, or NULL. */
    struct history *history;               /* The audit adds the final read to it. */
    const struct history *probes;          /* the history of the probes, if there are any */
    const struct check_baseline *baseline; /* what was measured before the load, or NULL */
    const struct silence_network *traffic; /* NULL unless it was measured */
    const struct check_silent_links *silent; /* With NULL, only stated links are judged. */
    struct audit_notes *notes;               /* Only audit_read_back cannot do without them. */
    const struct check_skew *skews;
    const struct check_stall *stalls;
    size_t skew_count, stall_count;
    node_set leaders;     /* These nodes have led at some time during the load. */
    bool only_warns;      /* No verdict depends on missing writes, so they get less time. */
    bool awaits_settling; /* A spot check waits for a missing write as long as the audit would. */
    bool has_read_writes; /* Spot checks have found the writes, so a slow client reads a sample. */
    bool has_stalled;     /* The machine was overloaded during the run. */
};

/* Sends one read to each node before the load, and returns the nodes that have answered. It needs
 * neither periods nor histories. */
node_set audit_find_readable(const struct audit_setup *setup, node_set nodes);

/* Returns whether a client's test of readiness should be repeated on the replicas, in a period that
 * no further fault follows. */
bool audit_watches_replicas(const struct experiment *experiment, const struct check_period *period);

/* Overwrites *findings. Returns 0, or -ECANCELED if it was interrupted. */
[[nodiscard]]
int audit_run(const struct audit_setup *setup, struct check_audit *findings, struct error *error);

struct audit_spot_check {
    size_t checked, missing;
    node_set lagging; /* These nodes have kept returning old values. */
    /* With a calibrated client, the replicas are compared. One may lack a write, or all may
     * agree. */
    node_set lacking;
    bool has_converged;
    size_t anomalies[ANOMALY_KINDS]; /* since the previous spot check */
    struct check_surplus surplus[SURPLUS_KINDS];
    struct check_origins origins[ANOMALY_KINDS]; /* These cover the whole run so far. */
};
/* Waits up to 30 s until the nodes agree, and then reads back the writes of `unique-keys` that
 * were acknowledged since from_ns, and a sample of older ones. It gives up once no missing write
 * has reappeared for 5 s, or for a shorter `settle`. It writes nothing and decides no verdict, so
 * it can run during the load. Returns 0 or -ECANCELED. */
[[nodiscard]]
int audit_spot_check(const struct audit_setup *setup, uint64_t from_ns,
                     struct audit_spot_check *result);

/* Looks for duplicates and undone deletes among the operations since from_ns, and sets
 * result->surplus. Call it after audit_spot_check. Returns 0 or -ECANCELED. */
[[nodiscard]]
int audit_spot_check_surplus(const struct audit_setup *setup, uint64_t from_ns,
                             struct audit_spot_check *result);
/* Adds to the notes what those searches must know of the healthy cluster. Call it before the
 * faults. */
void audit_prepare_surplus(const struct audit_setup *setup);

/* Reads writes of `unique-keys` back from `nodes`, which serve with a majority during a fault, and
 * adds what they lack to the notes. It takes a few seconds at most. Returns 0 or -ECANCELED. */
[[nodiscard]]
int audit_read_back(const struct audit_setup *setup, node_set nodes);

/* Reads back the writes of `unique-keys` so far, and the oldest last. Returns whether one has
 * stayed missing for as long as the audit would wait. It can run during the load. */
bool audit_misses_first_writes(const struct audit_setup *setup);

/* These two need the notes, and a load that has stopped. The first fails unless the stages that
 * need a rehearsal are right. The second waits for one stage after another until one is not right,
 * leaves the results in the notes, and returns 0 or -ECANCELED. */
[[nodiscard]]
int audit_rehearse_stages(const struct audit_setup *setup, struct error *error);
[[nodiscard]]
int audit_await_settling(const struct audit_setup *setup);

enum audit_moment { AUDIT_BEFORE_FAULTS, AUDIT_AFTER_FAULTS, AUDIT_AT_END };
/* Returns how many values a read without {key} lists at most, or 0 if it shows no limit. It writes
 * new keys, and may be called once for each moment. */
size_t audit_find_page_size(const struct audit_setup *setup, enum audit_moment moment);

/* Returns whether a server's error says that a table, a database or the like does not exist. */
bool audit_error_means_vanished(const char *error);

#endif

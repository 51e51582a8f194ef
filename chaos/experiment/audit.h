/* The options of the audit (chaos/audit), which are the `audit` section of an experiment. */
#ifndef SEVER_CHAOS_EXPERIMENT_AUDIT_H
#define SEVER_CHAOS_EXPERIMENT_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/monotonic.h"

#define AUDIT_SETTLE_MIN_NS NS_PER_S
#define AUDIT_LONGEST_NS (3600 * NS_PER_S) /* No key may state a longer time. */

struct document_node;
struct experiment;
struct experiment_probe;
struct reader;

struct experiment_audit {
    uint64_t within_ns;      /* how long the cluster may take to serve again after the load */
    uint64_t catch_up_ns;    /* how long a replica may lack data */
    uint64_t settle_ns;      /* how long missing or wrong data gets to become right */
    uint64_t watch_ns;       /* The final audit looks for late damage this long after a fault. */
    uint64_t recovery_ns;    /* The run has measured this (times_recovery_ns). */
    bool is_strict;          /* A silent link is a failure instead of a warning. */
    bool follows_each_fault; /* See chaos/run/pacing.h. */
    struct experiment_probe *invariant; /* It is NULL without the key. The experiment owns it. */
    bool has_default_limits;
    bool has_background; /* The effect of a write may come long after its acknowledgement. */
    bool states_limit;   /* The file has the key `within`. */
    bool states_settle;  /* It has the key `settle`. */
    bool states_watch;   /* It has the key `watch`. */
    bool is_measured;    /* The measured start has set that limit, in place of `ready.within`. */
    bool is_replicated;  /* Every member has to serve all data. */
};

/* Reads the section after the cluster. `map` is NULL if the file leaves the section out. */
[[nodiscard]]
int experiment_read_audit(const struct reader *reader, const struct document_node *map);
/* Does what the key `background` does. A try calls this if its run is the first to notice. */
void experiment_allow_background(struct experiment *experiment);
/* Extends the default waits to the slowest failover so far, and to the measured latency. */
void experiment_allow_recovery(struct experiment *experiment, uint64_t failover_ns);
/* Records that the client's read consumes a queue. Unless Sever knows that queue, a missing value
 * then gets the time of a long lease to return. */
void experiment_note_queue(struct experiment *experiment);
/* Returns a generous bound for the time that the audit's waits for late effects add to a run. */
uint64_t experiment_longest_settling_ns(const struct experiment *experiment);
/* Returns whether the timeline waits for the cluster's service (chaos/run/pacing.h). */
bool experiment_is_paced(const struct experiment *experiment);
/* These return whether a step can have `until: N writes`, and `until: read back`. */
bool experiment_sends_writes(const struct experiment *experiment);
bool experiment_can_read_back(const struct experiment *experiment);
/* Refuses such a timeline if it cannot work. Call it after the whole file has been read. */
[[nodiscard]]
int experiment_check_pacing(const struct reader *reader, const struct document_node *root);

#endif

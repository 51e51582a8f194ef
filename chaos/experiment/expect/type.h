/* Each kind of expectation has one descriptor, which holds all that general code may know about it.
 * The descriptors are in data.c, liveness.c and nodes.c.
 *
 * Zero is not a value of any enum here, so test_expectation_type finds a forgotten property. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECT_TYPE_H
#define SEVER_CHAOS_EXPERIMENT_EXPECT_TYPE_H

#include "chaos/experiment/expect/expectation.h"
#include "chaos/experiment/workload.h"

struct experiment;
struct sentence;

/* This is what the checker examines. */
enum expectation_input {
    INPUT_VALUES = 1, /* the values in the responses to the workload */
    INPUT_REQUESTS,   /* the outcomes and times of requests, or of probes if there are no clients */
    INPUT_WRITES,     /* the outcomes and times of writes, which probes cannot replace */
    INPUT_ROLES,
    INPUT_PROCESSES, /* when the nodes started and exited */
    INPUT_COMMAND,   /* how the workload's command ended */
    INPUT_CHECKS,    /* how the `check` steps ended */
    INPUT_LOGS,
    INPUT_TRAFFIC,    /* when the nodes sent data to each other */
    INPUT_INVARIANT,  /* how the audit's `invariant` ended */
    INPUT_NODE_STATE, /* the memory of the nodes, which only the simulator can read */
};

/* This is what the system has to do. */
enum expectation_demand {
    DEMAND_SAFETY = 1,       /* Something never happens. */
    DEMAND_SURVIVAL,         /* No node crashes. */
    DEMAND_PROGRESS,         /* Something happens in time, or often enough. */
    DEMAND_RECOVERY,         /* The nodes serve again after the faults. */
    DEMAND_EVENTUAL_SERVICE, /* The cluster serves the audit at the end of the run. */
    DEMAND_SILENCE,          /* Nodes that are cut off stop acknowledging requests. */
    DEMAND_WITHDRAWAL,       /* Nodes that are cut off exit or stop leading. */
};

/* This is the kind of harm that a violation means. It decides what a known failure may excuse. */
enum expectation_subject {
    SUBJECT_DATA = 1, /* Data is lost or wrong, or an invariant is broken. */
    SUBJECT_SPLIT_BRAIN,
    SUBJECT_CRASH,
    SUBJECT_SERVICE,      /* Nodes never serve again. */
    SUBJECT_AVAILABILITY, /* They serve too rarely or too slowly. */
    SUBJECT_FRESHNESS,    /* Writes become visible too slowly. */
    SUBJECT_LOG,
    SUBJECT_COMMAND,
};

/* Random faults must sometimes leave the cluster alone for this long. */
enum expectation_fault_free {
    FAULT_FREE_NOT_NEEDED = 1,
    FAULT_FREE_FOR_DEADLINE,
    FAULT_FREE_TO_SETTLE,
};

/* The simulator page shows a violation before the run has ended if nothing later can undo it. */
enum expectation_preview { PREVIEW_NONE = 1, PREVIEW_FROM_HISTORY, PREVIEW_FROM_PERIODS };

enum expectation_flag { EXPECTATION_NO = 1, EXPECTATION_YES };

enum { EXPECTATION_BEGINNINGS_MAX = 2 };

struct expectation_type {
    enum expectation_input input;
    enum expectation_demand demand;
    enum expectation_subject subject;
    enum expectation_fault_free fault_free;
    enum expectation_preview preview;
    /* It would notice lost data, so it must not pass if the power losses missed the data. */
    enum expectation_flag concerns_data;
    /* A violation can show even in a run that ended early and therefore has no periods. */
    enum expectation_flag survives_abort;
    /* Under random faults, it is checked only in the windows of chaos/check/liveness/progress.h. */
    enum expectation_flag needs_window;
    bool splits_by_key;    /* Its checker sorts the history by key, within a limit on memory. */
    bool counts_losses;    /* Its evidence includes the writes that the final read lacks. */
    bool forbids_overlaps; /* Two clients must not hold a lock at once. */

    /* The rest is for the parser. Only the first beginning is required. */
    struct {
        const char *word; /* The sentence begins with this word. */
        const char *rest; /* Messages show this example of what follows. */
    } beginnings[EXPECTATION_BEGINNINGS_MAX];
    bool begins_with_share; /* Any share, such as 99%, may be the first word. */
    /* Parses the words after the first. If it is NULL, they must be exactly those of `rest`. */
    int (*parse)(struct sentence *sentence, struct experiment_expectation *expectation);
    bool needs_leader, needs_terms; /* The cluster must report these. */
    bool needs_order;               /* The system must return the elements of a set in order. */
    const char *only;               /* If set, this message rejects all but these workloads: */
    bool workloads[EXPERIMENT_WORKLOADS];
};

#define EXPECTATION_TYPE(NAME, name) expectation_type_##name
extern const struct expectation_type EXPERIMENT_EXPECTATION_LIST(EXPECTATION_TYPE);
#undef EXPECTATION_TYPE

const struct expectation_type *expectation_type_of(enum experiment_expectation_kind kind);
/* These return whether any expectation of the experiment has the property. */
bool expectation_any_examines(const struct experiment *experiment, enum expectation_input input);
bool expectation_any_demands(const struct experiment *experiment, enum expectation_demand demand);

/* Returns whether the expectation fails if acknowledged data is missing at the end of the run. */
bool expectation_concerns_final_data(const struct experiment_expectation *expectation);

/* Returns whether it tolerates two leaders or stale data for some time while a fault is active. A
 * fault has to last longer than that to test it. */
static inline bool expectation_bounds_fault(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    bool limits_leaders = type->input == INPUT_ROLES && type->demand == DEMAND_SAFETY;
    return expectation->within_ns && (limits_leaders || type->subject == SUBJECT_FRESHNESS) &&
           expectation->phase != EXPERIMENT_PHASE_BEFORE &&
           expectation->phase != EXPERIMENT_PHASE_AFTER;
}

/* Returns whether it sets a limit for a share of the requests, as availability and latency do. */
static inline bool expectation_is_share(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return type->input == INPUT_REQUESTS && type->demand == DEMAND_PROGRESS;
}

/* Returns whether the expectation says what nodes without a majority must do. */
static inline bool expectation_is_about_minority(const struct experiment_expectation *expectation)
{
    enum expectation_demand demand = expectation_type_of(expectation->kind)->demand;
    return expectation->side == EXPERIMENT_SIDE_MINORITY || demand == DEMAND_SILENCE ||
           demand == DEMAND_WITHDRAWAL;
}

#endif

/* Describes the kinds of findings that a row of a try can have. A kind without an expectation is
 * never more than an observation, which a row mentions although it passes. */
#ifndef SEVER_CHAOS_TRY_CHECKS_FINDINGS_H
#define SEVER_CHAOS_TRY_CHECKS_FINDINGS_H

#include <stdint.h>

#include "chaos/try/checks/catalog.h"

struct finding_tally;
struct row_view;
struct settling_stage;
struct surplus_type;
struct tally_source;

#define FINDING_CLASS(NAME, name) FINDING_##NAME
enum finding_class : unsigned {
    /* Every cluster should avoid these, whatever it promises otherwise. */
    FINDING_LOSS,  /* The data is wrong in the way that the load's own check looks for. */
    FINDING_ORDER, /* Tokens or writes are out of order. */
    OWN_FINDING_LIST(FINDING_CLASS),
    FINDING_CRASH,
    FINDING_OUTAGE,
    /* These count if the user claims consensus, and have the order of enum check_anomaly_kind. */
    FINDING_FIRST_ANOMALY,
    FINDING_STALE_READ = FINDING_FIRST_ANOMALY,
    FINDING_LEADER_GAP,
    FINDING_DIVERGENCE,
    FINDING_MAJORITY_OUTAGE,
    FINDING_CLASSES,
};
#undef FINDING_CLASS

/* These name the JSON members that hold the kind's tally (tally.h). Each may be NULL. */
struct finding_members {
    const char *counts;   /* an object with `checked`, `lasting`, `passing` and their origins */
    const char *passing;  /* a number, whose origins have the same name */
    const char *state;    /* "right", "wrong" or "unknown" */
    const char *untested; /* a flag */
};

/* A row words its passing occurrences as "2 UNITs REMARK". */
struct finding_observation {
    const char *unit;
    /* Returns the remark, or NULL if the row does not mention them. */
    const char *(*find_remark)(const struct row_view *row);
    const char *name; /* If this is set, the verdict's line counts the rows that mention them. */
};

struct finding_type {
    const char *expectation; /* This one usually detects it. */
    /* This sentence lacks its full stop. An @ stands for the user's change, such as "write". */
    const char *headline;
    uint64_t
        follows;     /* It is only a consequence in a row that has a kind with one of these bits. */
    bool is_certain; /* It is a wrong response, which no load of the machine can cause. */
    bool may_be_forgetting; /* A cache that has restarted may show it without any defect. */
    bool may_be_repaired;   /* The system may cure it later, so the user is told of --settle. */
    bool names_no_request;  /* Any earlier row that has interrupted a node may be its cause. */

    /* Each of these may be NULL. They say how a run looks for the kind, and so fill its tally. The
     * first asks the nodes while the load is paused (chaos/audit/settling.h). The second searches
     * the keys of `unique-keys` (chaos/audit/surplus.h). The third counts in the history. */
    const struct settling_stage *stage;
    const struct surplus_type *surplus;
    void (*count)(const struct tally_source *source, struct finding_tally *tally);
    struct finding_members members;

    struct finding_observation observation;
    const char *untested_reason; /* It says why a row with `is_untested` is skipped. */
    const char *shared_summary;  /* It is the finding of a row that is only among the origins. */
};

#define FINDING_TYPE(NAME, name) finding_type_##name
extern const struct finding_type OWN_FINDING_LIST(FINDING_TYPE);
#undef FINDING_TYPE

const struct finding_type *finding_type_of(enum finding_class finding);

#endif

/* Describes the classes of findings that a row of a try can have. */
#ifndef SEVER_CHAOS_DRAFT_FINDINGS_H
#define SEVER_CHAOS_DRAFT_FINDINGS_H

enum finding_class {
    /* Every cluster should avoid these, whatever it promises otherwise. */
    FINDING_LOSS,  /* The data is wrong in the way that the load's own check looks for. */
    FINDING_ORDER, /* Tokens or writes are out of order. */
    FINDING_DUPLICATE,
    FINDING_UNDONE_DELETE,
    FINDING_INVARIANT,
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

struct finding_type {
    const char *expectation; /* This one usually detects it. */
    bool is_certain;         /* It is a wrong response, which no load of the machine can cause. */
    bool may_be_forgetting;  /* A cache that has restarted may show it without any defect. */
};
extern const struct finding_type finding_types[FINDING_CLASSES];

#endif

/* Waits for what must be right once the load has stopped, such as a total or the user's
 * invariant. Each of these is a stage, which its check hands to the audit.
 *
 * Theory of operation
 *
 * Each look asks every node. The wait ends as soon as a look is right, or once the answers
 * have been wrong for the audit's `settle`. A node that cannot be read is never wrong, but it does
 * not clear its earlier wrong answer either. Wrong answers that keep changing show a cluster that
 * is still catching up, and get more time.
 *
 * The state lasts from one wait to the next, so the final audit does not repeat the wait of the
 * check that has ended the timeline. */
#ifndef SEVER_CHAOS_AUDIT_SETTLING_H
#define SEVER_CHAOS_AUDIT_SETTLING_H

#include "chaos/audit/waiting.h"

struct settling_question {
    /* Asks one node. Unless the answer is right, it appends what is wrong to `reason`. */
    enum check_settling_state (*look)(struct audit *audit, size_t node, uint64_t *digest,
                                      struct text *reason);
    enum experiment_expectation_kind finding; /* Wrong answers would fail this expectation. */
    const char *activity; /* This tells the user what the audit is waiting for. */
    node_set nodes;
    node_set
        unfit; /* These were wrong without any fault. Roles move, so only their number counts. */
    uint64_t patience_ns; /* how long the answers may be wrong */
    uint64_t watch_ns;    /* The looks go on until this time, even if they are right. */
};

/* A stage has one of these places in the final audit. The first precedes the audit's own writes. In
 * the second, a wrong answer counts only if the cluster serves as it did before the faults. */
enum settling_place : uint8_t { SETTLING_BEFORE_WRITES, SETTLING_AFTER_SERVICE };

struct settling_stage {
    bool (*applies)(const struct experiment *experiment);
    /* Sets the members of the question up to `nodes`. */
    struct settling_question (*ask)(const struct experiment *experiment);
    enum settling_place place;
    bool needs_rehearsal; /* Unless it is right on some node, no fault is injected. */
    /* If this is set, it puts the final result where the checker of its expectation looks. */
    void (*report)(struct audit *audit, const struct check_settling *settling);
    /* If this is set and returns true, the audit does not compare each key with its writes. */
    bool (*replaces_replicas)(const struct experiment *experiment);
};

/* This stage reads the total of a counter or a bank. */
extern const struct settling_stage settling_totals;

/* These two are for the final audit. */
void settling_run_stages(struct audit *audit, enum settling_place place);
bool settling_replaces_replicas(const struct audit *audit);

#endif

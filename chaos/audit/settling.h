/* Waits for what must be right once the load has stopped: a total, or the user's invariant.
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

void settling_await(struct audit *audit, const struct settling_question *question,
                    struct check_settling *settling);
/* Returns how long an answer may be wrong after the faults so far. */
uint64_t settling_find_patience_ns(const struct audit *audit);
/* Withdraws a wrong result if a fault or an outage that still lasts can explain it. */
void settling_excuse(const struct audit *audit, struct check_settling *settling);

/* These are the two questions. Each does nothing unless the experiment asks it. */
void totals_await(struct audit *audit, uint64_t watch_ns, struct check_settling *settling);
void invariant_await(struct audit *audit, uint64_t watch_ns, struct check_settling *settling);

/* These are their stages of the final audit. The first must precede the audit's own writes, and the
 * second must follow its tests of the service. */
void audit_totals(struct audit *audit);
void audit_invariant(struct audit *audit);
/* Returns whether the totals take the place of the comparison of each key with its writes. */
bool totals_replace_replicas(const struct experiment *experiment);

#endif

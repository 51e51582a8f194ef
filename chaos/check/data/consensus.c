/* Checks the promises of a consensus protocol, from the anomalies that the audit has found. */
#include "chaos/check/violation.h"

static const struct {
    enum experiment_expectation_kind expectation;
    const char *examined, *untested;
} kinds[ANOMALY_KINDS] = {
    [ANOMALY_STALE_READ] = {EXPECT_FRESH_READS, "reads were not stale", "no read was answered"},
    [ANOMALY_LEADER_GAP] = {EXPECT_COMPLETE_LEADER, "writes were read back from the leaders",
                            "no write was read back during a fault"},
    [ANOMALY_DIVERGENCE] = {EXPECT_AGREEMENT, "replicas agreed at the end",
                            "the replicas could not be compared"},
    [ANOMALY_MAJORITY_OUTAGE] = {EXPECT_MAJORITY_SERVES,
                                 "of the faults left a majority that served",
                                 "no fault left a connected majority for long enough"},
};

enum experiment_expectation_kind check_anomaly_expectation(enum check_anomaly_kind kind)
{
    return kinds[kind].expectation;
}

static void check_anomaly(struct checker *checker, enum check_anomaly_kind kind)
{
    const struct check_audit *audit = checker->timeline->audit;
    if (!audit || (!audit->keys.is_audited && kind != ANOMALY_MAJORITY_OUTAGE)) {
        checker_conclude(checker, CAUSE_ABORTED, "not checked: the audit did not take place");
        return;
    }
    const struct check_anomaly *found = &audit->keys.anomalies[kind];
    if (found->count) {
        violation_set(checker, found->node, found->at_ns);
        checker->result->proof = found->proof;
        checker_conclude(checker, CAUSE_VIOLATION, "%s", found->summary);
    } else if (found->examined) {
        checker_conclude(checker, CAUSE_NONE, "%zu %s", found->examined, kinds[kind].examined);
    } else {
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "%s", kinds[kind].untested);
    }
}

void checker_fresh_reads(struct checker *checker)
{
    check_anomaly(checker, ANOMALY_STALE_READ);
}

void checker_complete_leader(struct checker *checker)
{
    check_anomaly(checker, ANOMALY_LEADER_GAP);
}

void checker_agreement(struct checker *checker)
{
    check_anomaly(checker, ANOMALY_DIVERGENCE);
}

void checker_majority_serves(struct checker *checker)
{
    check_anomaly(checker, ANOMALY_MAJORITY_OUTAGE);
}

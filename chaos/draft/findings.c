#include "chaos/draft/findings.h"

const struct finding_type finding_types[FINDING_CLASSES] = {
    [FINDING_LOSS] = {"no acknowledged write lost", .is_certain = true, .may_be_forgetting = true},
    [FINDING_ORDER] = {"tokens rise", .is_certain = true, .may_be_forgetting = true},
    [FINDING_DUPLICATE] = {"values appear once", .is_certain = true},
    [FINDING_UNDONE_DELETE] = {"deletes are permanent", .is_certain = true,
                               .may_be_forgetting = true},
    [FINDING_INVARIANT] = {"invariant is restored", .is_certain = true},
    [FINDING_CRASH] = {.expectation = "no node crashes"},
    [FINDING_OUTAGE] = {.expectation = "serves again"},
    [FINDING_STALE_READ] = {"no stale reads", .is_certain = true},
    [FINDING_LEADER_GAP] = {"leader has all writes", .is_certain = true},
    [FINDING_DIVERGENCE] = {.expectation = "replicas agree"},
    [FINDING_MAJORITY_OUTAGE] = {.expectation = "majority serves"},
};

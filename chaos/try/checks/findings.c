#include "chaos/try/checks/findings.h"

#define OWN(NAME, name) [FINDING_##NAME] = &finding_type_##name
#define COMMON(...) (&(const struct finding_type){__VA_ARGS__})

static const struct finding_type *const types[FINDING_CLASSES] = {
    [FINDING_LOSS] = COMMON(.expectation = "no acknowledged write lost", .is_certain = true,
                            .may_be_forgetting = true),
    [FINDING_ORDER] =
        COMMON(.expectation = "tokens rise", .is_certain = true, .may_be_forgetting = true),
    OWN_FINDING_LIST(OWN),
    [FINDING_CRASH] = COMMON(.expectation = "no node crashes"),
    [FINDING_OUTAGE] = COMMON(.expectation = "serves again"),
    [FINDING_STALE_READ] = COMMON(.expectation = "no stale reads", .is_certain = true,
                                  .members.passing = "stale_reads"),
    [FINDING_LEADER_GAP] = COMMON(.expectation = "leader has all writes", .is_certain = true,
                                  .members.passing = "leader_gaps"),
    [FINDING_DIVERGENCE] =
        COMMON(.expectation = "replicas agree", .members.passing = "divergent_replicas"),
    [FINDING_MAJORITY_OUTAGE] =
        COMMON(.expectation = "majority serves", .members.passing = "majority_outages"),
};

const struct finding_type *finding_type_of(enum finding_class finding)
{
    return types[finding];
}

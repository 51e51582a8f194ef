#include "chaos/try/checks/findings.h"

#define OWN(NAME, name) [FINDING_##NAME] = &finding_type_##name
#define COMMON(...) (&(const struct finding_type){__VA_ARGS__})

#define KIND(NAME) (UINT64_C(1) << FINDING_##NAME)

constexpr uint64_t WRONG_DATA = KIND(LOSS) | KIND(ORDER);

static const struct finding_type *const types[FINDING_CLASSES] = {
    [FINDING_LOSS] = COMMON(.expectation = "no acknowledged write lost",
                            .headline = "An acknowledged @ was lost", .is_certain = true,
                            .may_be_forgetting = true),
    [FINDING_ORDER] =
        COMMON(.expectation = "tokens rise", .headline = "A lock was granted with an old token",
               .follows = KIND(LOSS), .is_certain = true, .may_be_forgetting = true),
    OWN_FINDING_LIST(OWN),
    [FINDING_CRASH] = COMMON(.expectation = "no node crashes", .headline = "A node crashed"),
    [FINDING_OUTAGE] = COMMON(.expectation = "serves again",
                              .headline = "The service did not come back", .follows = KIND(CRASH)),
    [FINDING_STALE_READ] =
        COMMON(.expectation = "no stale reads", .headline = "A read missed an acknowledged @",
               .follows = WRONG_DATA, .is_certain = true, .members.passing = "stale_reads"),
    [FINDING_LEADER_GAP] = COMMON(.expectation = "leader has all writes",
                                  .headline = "The leader lacked an acknowledged @",
                                  .follows = WRONG_DATA | KIND(STALE_READ), .is_certain = true,
                                  .members.passing = "leader_gaps"),
    [FINDING_DIVERGENCE] =
        COMMON(.expectation = "replicas agree", .headline = "The replicas disagreed for good",
               .follows = WRONG_DATA | KIND(STALE_READ) | KIND(LEADER_GAP),
               .members.passing = "divergent_replicas"),
    [FINDING_MAJORITY_OUTAGE] =
        COMMON(.expectation = "majority serves", .headline = "A connected majority did not serve",
               .follows = KIND(CRASH) | KIND(OUTAGE), .members.passing = "majority_outages"),
};

const struct finding_type *finding_type_of(enum finding_class finding)
{
    return types[finding];
}

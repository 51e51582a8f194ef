#include "chaos/draft/subject.h"

#include <assert.h>

const char *const draft_findings[FINDING_CLASSES] = {
    [FINDING_LOSS] = "no acknowledged write lost",
    [FINDING_CRASH] = "no node crashes",
    [FINDING_OUTAGE] = "serves again",
    [FINDING_STALE_READ] = "no stale reads",
    [FINDING_LEADER_GAP] = "leader has all writes",
    [FINDING_DIVERGENCE] = "replicas agree",
    [FINDING_MAJORITY_OUTAGE] = "majority serves",
};

/* The first one that fits applies. */
static const struct subject *const subjects[] = {&subject_unique_keys, &subject_collection,
                                                 &subject_plain_load, &subject_checks};

const struct subject *subject_of(const struct cluster_facts *facts)
{
    size_t index = 0;
    while (!subjects[index]->fits(facts)) {
        index++;
        assert(index < sizeof(subjects) / sizeof(subjects[0]));
    }
    return subjects[index];
}

const char *subject_find_expectation(const struct subject *subject, enum finding_class finding)
{
    if (finding == FINDING_LOSS)
        return subject->expectation;
    bool is_looked_for = finding < FINDING_FIRST_ANOMALY || subject->allows_consensus;
    return is_looked_for ? draft_findings[finding] : NULL;
}

/* What the files that judge expectations share. */
#ifndef SEVER_CHAOS_CHECK_JUDGE_H
#define SEVER_CHAOS_CHECK_JUDGE_H

#include "chaos/check/check.h"
#include "proxy/base/monotonic.h"

struct judge {
    const struct experiment_expectation *expectation;
    const struct history *history;
    const struct check_timeline *timeline;
    struct check_result *result;
    bool faults; /* one was in force at some time, first at begin_ns, last until end_ns */
    uint64_t begin_ns, end_ns;
    size_t examples; /* that were offered, */
    unsigned halved; /* and how often every second one was dropped */
};

static inline double judge_seconds(uint64_t ns)
{
    return (double)ns / (double)NS_PER_S;
}

/* Whether the operation can change nothing: a transaction neither, when it only reads. */
bool judge_reads(const struct judge *judge, const struct history_operation *operation);
/* How long before its beginning what a period has may have been so. */
uint64_t judge_doubt_ns(const struct judge *judge, size_t period);
/* The verdict where a time was kept or not, depending on when in such a doubt it began. */
void judge_conclude_in_doubt(struct judge *judge, uint64_t doubt_ns);
void judge_add_evidence(struct judge *judge, size_t operation);
/* For a failure that many operations show, each by itself: keeps up to six, spread evenly over all
 * that are offered. The first ones alone often have another cause than the rest. */
void judge_add_example(struct judge *judge, size_t operation);
void judge_conclude(struct judge *judge, enum check_verdict verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* One for each kind of expectation. */
#define JUDGE(NAME, name) judge_##name(struct judge *judge)
void EXPERIMENT_EXPECTATION_LIST(JUDGE);
#undef JUDGE

#endif

/* Compares the rate of success of some requests with that of a baseline, beyond chance.
 *
 * Evidence is the logarithm of a likelihood ratio, as in the G-test. With RATE_EVIDENCE_MIN, chance
 * alone makes about one comparison in 100,000 look like a lower rate. A run makes many of them. */
#ifndef SEVER_CHAOS_CHECK_RATE_H
#define SEVER_CHAOS_CHECK_RATE_H

#include <stdbool.h>
#include <stdint.h>

#define RATE_EVIDENCE_MIN 9.0

struct rate {
    uint64_t answered, failed;
};

static inline void rate_add(struct rate *rate, bool is_answered)
{
    rate->answered += is_answered;
    rate->failed += !is_answered;
}

enum rate_comparison {
    RATE_SAME,
    RATE_UNCLEAR, /* It is lower than the baseline's, but that may have been a lucky one. */
    RATE_LOWER,
};
/* An empty baseline counts as one in which nothing has failed. If the sample is the worst stretch
 * of a longer series, `choices` is the length of that series, and otherwise it is 0. */
enum rate_comparison rate_compare(struct rate baseline, struct rate sample, uint64_t choices);
/* Here, `failed` also counts the requests that a slow server kept from being sent. The machine's
 * speed varies too, so only a drop to less than half of the baseline's rate counts. */
enum rate_comparison rate_compare_pace(struct rate baseline, struct rate sample);
/* Returns the evidence that the sample's rate is lower, if the baseline's rate were exact. */
double rate_surprise(struct rate baseline, struct rate sample);
/* Returns by how much one more request speaks for the baseline's rate and against the lower rate of
 * the sample. The result is negative for a failure. */
double rate_weigh(struct rate baseline, struct rate sample, bool is_answered);

#endif

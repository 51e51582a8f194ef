#include "chaos/check/rate.h"

#include <math.h>

/* A baseline without failures does not prove that there are never any. */
#define FAILURE_RATE_MIN 0.005
/* Fewer failures may have one cause, such as a lost connection. */
enum { FAILURES_MIN = 3 };

static double failure_rate(struct rate rate)
{
    return rate.failed ? (double)rate.failed / (double)(rate.answered + rate.failed) : 0;
}

static double usual_failure_rate(struct rate baseline)
{
    return fmax(failure_rate(baseline), FAILURE_RATE_MIN);
}

/* Returns how much better the sample's own failure rate explains it than the given one. */
static double divergence(struct rate sample, double other)
{
    double own = failure_rate(sample), sum = 0;
    if (sample.failed)
        sum += (double)sample.failed * log(own / other);
    if (sample.answered)
        sum += (double)sample.answered * log((1 - own) / (1 - other));
    return sum;
}

double rate_surprise(struct rate baseline, struct rate sample)
{
    double usual = usual_failure_rate(baseline);
    return sample.failed >= FAILURES_MIN && failure_rate(sample) > usual ? divergence(sample, usual)
                                                                         : 0;
}

enum rate_comparison rate_compare(struct rate baseline, struct rate sample, uint64_t choices)
{
    /* If failures are normal, a long series is bound to have a stretch with many of them. */
    double needed = RATE_EVIDENCE_MIN + (baseline.failed && choices ? log((double)choices) : 0);
    if (rate_surprise(baseline, sample) < needed)
        return RATE_SAME;
    double common = failure_rate(
        (struct rate){baseline.answered + sample.answered, baseline.failed + sample.failed});
    return divergence(baseline, common) + divergence(sample, common) < needed ? RATE_UNCLEAR
                                                                              : RATE_LOWER;
}

enum rate_comparison rate_compare_pace(struct rate baseline, struct rate sample)
{
    const struct rate usual = baseline.answered ? baseline : (struct rate){1, 0};
    const struct rate half = {usual.answered, usual.answered + 2 * usual.failed};
    if (rate_surprise(half, sample) < RATE_EVIDENCE_MIN / 2)
        return RATE_SAME;
    return baseline.answered ? rate_compare(baseline, sample, 0) : RATE_UNCLEAR;
}

double rate_weigh(struct rate baseline, struct rate sample, bool is_answered)
{
    double usual = usual_failure_rate(baseline);
    double lower = fmin(failure_rate(sample), (3 + usual) / 4); /* One success must not decide. */
    return is_answered ? log((1 - usual) / (1 - lower)) : log(usual / lower);
}

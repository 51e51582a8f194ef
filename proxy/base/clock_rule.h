/* A rule says how a node's wall clock should behave, and a shift says how far that clock is ahead
 * of true time. The functions are pure and inline, so severd, the simulator, the preload library
 * and the replacement vDSO all compute the same values.
 *
 * A new rule replaces the previous one entirely. Only the accumulated drift carries over:
 *
 *   +2ms               The clock steps by +2 ms.
 *   +2ms drift 50ppm   It does not step, but starts to gain 50 us each second.
 *   +2ms, 100 s later  It does not step, and keeps the 5 ms that it has gained.
 *   +3ms               It steps by +1 ms.
 *   slew 500ppm        It does not step, loses its 8 ms in 16 s, and then shows true time.
 *   all zero           It returns to true time at once.
 *
 * A rule with a date sets the clock to that date, so nothing carries over into it. */
#ifndef SEVER_BASE_CLOCK_RULE_H
#define SEVER_BASE_CLOCK_RULE_H

#include <stdbool.h>
#include <stdint.h>

#define CLOCK_NS_PER_S INT64_C(1000000000)
#define CLOCK_OFFSET_NS_MAX (INT64_C(36525) * 86400000000000) /* 100 years in either direction */
#define CLOCK_DRIFT_PPB_MAX INT64_C(1000000000)               /* 100% */
/* A clock runs at most ten times as fast as true time. The product of this drift and a second in
 * nanoseconds still fits into 64 bits, on which every reader of a clock page relies. */
#define CLOCK_FASTEST_PPB INT64_C(9000000000)
#define CLOCK_FROZEN_PPB (-CLOCK_DRIFT_PPB_MAX)

/* A rule that is all zero means true time. Its times count from when it was set. clock_rule_check
 * defines the valid ranges. */
struct clock_rule {
    int64_t offset_ns;
    int64_t drift_ppb; /* from CLOCK_FROZEN_PPB to CLOCK_FASTEST_PPB */
    /* The clock alternates between strobe_ns ahead of the offset and as far behind it, and switches
     * at intervals of every_ns. */
    int64_t strobe_ns, every_ns;
    int64_t step_ns, after_ns; /* The clock steps by step_ns once after_ns has passed. */
    int64_t slew_ppb; /* If set, the clock approaches the offset at this rate and does not step. */
    int64_t date_s;   /* With has_date, the clock starts at this many seconds since 1970. */
    bool has_date;
};

/* A shift is the state of an active rule. All zero means true time. */
struct clock_shift {
    struct clock_rule rule;
    int64_t since_ns; /* true time at which the rule was set */
    /* Earlier rules left this much on top of the offset. A slew reduces it to 0. */
    int64_t carried_ns;
    int64_t date_offset_ns; /* The rule's date was this far ahead when the rule was set. */
};

static inline bool clock_rule_same(const struct clock_rule *a, const struct clock_rule *b)
{
    return a->offset_ns == b->offset_ns && a->drift_ppb == b->drift_ppb &&
           a->strobe_ns == b->strobe_ns && a->every_ns == b->every_ns && a->step_ns == b->step_ns &&
           a->after_ns == b->after_ns && a->slew_ppb == b->slew_ppb && a->has_date == b->has_date &&
           a->date_s == b->date_s;
}

static inline bool clock_rule_is_true(const struct clock_rule *rule)
{
    return clock_rule_same(rule, &(const struct clock_rule){0});
}

/* These two saturate at the limits of int64_t, which are about 292 years. */
static inline int64_t clock_add(int64_t a, int64_t b)
{
    int64_t sum;
    return !__builtin_add_overflow(a, b, &sum) ? sum : a < 0 ? INT64_MIN : INT64_MAX;
}

static inline int64_t clock_subtract(int64_t a, int64_t b)
{
    int64_t difference;
    return !__builtin_sub_overflow(a, b, &difference) ? difference : a < 0 ? INT64_MIN : INT64_MAX;
}

/* Returns what a drift gains in elapsed_ns, truncated and saturated. If the product exceeds 64
 * bits, the whole seconds and the rest are scaled separately. */
static inline int64_t clock_gain(int64_t elapsed_ns, int64_t drift_ppb)
{
    int64_t product;
    if (!__builtin_mul_overflow(elapsed_ns, drift_ppb, &product))
        return product / CLOCK_NS_PER_S;
    if (__builtin_mul_overflow(elapsed_ns / CLOCK_NS_PER_S, drift_ppb, &product))
        return (elapsed_ns < 0) != (drift_ppb < 0) ? INT64_MIN : INT64_MAX;
    return clock_add(product, elapsed_ns % CLOCK_NS_PER_S * drift_ppb / CLOCK_NS_PER_S);
}

/* Returns the accumulated drift plus the distance that a slew has yet to cover. */
static inline int64_t clock_shift_gained(const struct clock_shift *shift, int64_t elapsed_ns)
{
    int64_t left_ns = shift->carried_ns, drift_ppb = shift->rule.drift_ppb;
    if (shift->rule.slew_ppb && elapsed_ns > 0) {
        int64_t slewed_ns = clock_gain(elapsed_ns, shift->rule.slew_ppb);
        left_ns = left_ns > slewed_ns    ? left_ns - slewed_ns
                  : left_ns < -slewed_ns ? left_ns + slewed_ns
                                         : 0;
    }
    return drift_ppb ? clock_add(left_ns, clock_gain(elapsed_ns, drift_ppb)) : left_ns;
}

/* Returns how far the clock is ahead at true time now_ns. */
static inline int64_t clock_shift_at(const struct clock_shift *shift, int64_t now_ns)
{
    const struct clock_rule *rule = &shift->rule;
    int64_t elapsed_ns = clock_subtract(now_ns, shift->since_ns);
    int64_t configured_ns = clock_add(rule->offset_ns, shift->date_offset_ns);
    if (rule->every_ns > 0)
        configured_ns = clock_add(configured_ns, elapsed_ns / rule->every_ns % 2 ? -rule->strobe_ns
                                                                                 : rule->strobe_ns);
    if (rule->step_ns && elapsed_ns >= rule->after_ns)
        configured_ns = clock_add(configured_ns, rule->step_ns);
    return clock_add(configured_ns, clock_shift_gained(shift, elapsed_ns));
}

/* Activates `rule` at now_ns. If it is already active, nothing changes and the result is false. */
static inline bool clock_shift_set(struct clock_shift *shift, const struct clock_rule *rule,
                                   int64_t now_ns)
{
    if (clock_rule_same(&shift->rule, rule))
        return false;
    if (shift->rule.slew_ppb && !rule->slew_ppb)
        shift->carried_ns = 0; /* The remainder of an unfinished slew does not carry over. */
    int64_t carried_ns = rule->slew_ppb
                             ? clock_subtract(clock_shift_at(shift, now_ns), rule->offset_ns)
                             : clock_shift_gained(shift, clock_subtract(now_ns, shift->since_ns));
    *shift = (struct clock_shift){.rule = *rule, .since_ns = now_ns};
    if (rule->has_date)
        shift->date_offset_ns = clock_subtract(rule->date_s * CLOCK_NS_PER_S, now_ns);
    else if (!clock_rule_is_true(rule))
        shift->carried_ns = carried_ns;
    return true;
}

/* Converts a wait of remaining_ns (>= 0) on this clock to true time. A frozen clock is treated as
 * running at normal speed, because nothing would wake a waiter when it resumes. */
static inline int64_t clock_shift_real_interval(const struct clock_shift *shift,
                                                int64_t remaining_ns)
{
    int64_t rate_ppb = CLOCK_NS_PER_S + shift->rule.drift_ppb, whole_ns;
    if (rate_ppb <= 0)
        return remaining_ns;
    if (__builtin_mul_overflow(remaining_ns / rate_ppb, CLOCK_NS_PER_S, &whole_ns))
        return INT64_MAX;
    /* At the fastest rate, this product needs all 64 bits. */
    uint64_t rest = (uint64_t)(remaining_ns % rate_ppb) * CLOCK_NS_PER_S, rate = (uint64_t)rate_ppb;
    return clock_add(whole_ns, (int64_t)((rest + rate - 1) / rate));
}

#endif

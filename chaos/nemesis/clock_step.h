/* What real and simulated runs say of a `clock` step. Pure. */
#ifndef SEVER_CHAOS_NEMESIS_CLOCK_STEP_H
#define SEVER_CHAOS_NEMESIS_CLOCK_STEP_H

#include "proxy/base/clock_rule.h"
#include "proxy/base/text.h"

/* Appends the journal's `became`. A rule of offset and drift alone names both, even at zero. */
void clock_step_describe(const char *node, const struct clock_rule *rule, struct text *became);

/* Whether the rule takes a true clock away from true time. A slew alone does not. */
bool clock_step_moves(const struct clock_rule *rule);

/* `next` is set at now_ns: why the rule in force is then unproved, or NULL. */
const char *clock_step_cut_short(const struct clock_shift *shift, const struct clock_rule *next,
                                 int64_t now_ns);

#endif

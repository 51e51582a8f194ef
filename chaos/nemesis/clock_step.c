#include "chaos/nemesis/clock_step.h"

#include "proxy/base/clock_words.h"
#include "proxy/base/units.h"

void clock_step_describe(const char *node, const struct clock_rule *rule, struct text *became)
{
    char offset[UNITS_TEXT_MAX], drift[UNITS_TEXT_MAX];
    text_append(became, "clock %s ", node);
    if (rule->strobe_ns || rule->step_ns || rule->slew_ppb)
        clock_rule_format(rule, became);
    else
        text_append(became, "%s drift %s", units_format_offset(rule->offset_ns, offset),
                    units_format_drift(rule->drift_ppb, drift));
}

bool clock_step_moves(const struct clock_rule *rule)
{
    return !clock_rule_same(rule, &(struct clock_rule){.slew_ppb = rule->slew_ppb});
}

const char *clock_step_cut_short(const struct clock_shift *shift, const struct clock_rule *next,
                                 int64_t now_ns)
{
    bool waits = shift->rule.step_ns && now_ns - shift->since_ns < shift->rule.after_ns;
    return waits && !clock_rule_same(&shift->rule, next)
               ? "the fault ended before the clock had stepped: make 'after' shorter"
               : NULL;
}

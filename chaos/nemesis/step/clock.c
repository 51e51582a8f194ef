/* Plays the step `clock`. */
#include <stdlib.h>

#include "chaos/nemesis/step/play.h"
#include "proxy/base/array.h"
#include "proxy/base/clock_words.h"
#include "proxy/base/units.h"

/* Returns a bound on how far the clock has been from true time under its present rule. */
static int64_t bound_offset_ns(const struct clock_shift *clock, int64_t now_ns)
{
    int64_t first_ns = clock_shift_at(clock, clock->since_ns);
    int64_t last_ns = clock_shift_at(clock, now_ns);
    int64_t bound_ns = 0;
    const int64_t ends_ns[] = {first_ns, last_ns, clock_subtract(0, first_ns),
                               clock_subtract(0, last_ns)};
    for (size_t i = 0; i < sizeof(ends_ns) / sizeof(ends_ns[0]); i++)
        bound_ns = ends_ns[i] > bound_ns ? ends_ns[i] : bound_ns;
    return clock_add(bound_ns,
                     clock_add(2 * llabs(clock->rule.strobe_ns), llabs(clock->rule.step_ns)));
}

/* Ends the node's skew once true time has caught up with it, and begins that of the new rule. */
static void note_skew(struct nemesis *nemesis, size_t node, const struct clock_rule *rule)
{
    struct periods *periods = &nemesis->periods;
    struct check_skew next = {node, nemesis_now(nemesis), HISTORY_NEVER};
    int64_t offset_ns = bound_offset_ns(&nemesis->nodes[node].clock, (int64_t)next.begin_ns);
    for (size_t i = 0; i < periods->skew_count; i++)
        if (periods->skews[i].node == node && periods->skews[i].end_ns == HISTORY_NEVER)
            periods->skews[i].end_ns = next.begin_ns + (uint64_t)offset_ns;
    if (!clock_rule_is_true(rule))
        ARRAY_APPEND(periods->skews, periods->skew_count, next);
}

void nemesis_note_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule)
{
    struct clock_shift *clock = &nemesis->nodes[node].clock;
    int64_t now_ns = (int64_t)nemesis_now(nemesis);
    bool waits = clock->rule.step_ns && now_ns - clock->since_ns < clock->rule.after_ns;
    if (waits && !clock_rule_same(&clock->rule, rule))
        nemesis_set_proof(nemesis, nemesis->nodes[node].clock_record, NEMESIS_UNPROVED,
                          "the fault ended before the clock had stepped: make 'after' shorter");
    note_skew(nemesis, node, rule);
    clock_shift_set(clock, rule, now_ns);
}

int nemesis_set_clock(struct nemesis *nemesis, size_t node, const struct clock_rule *rule,
                      struct error *error)
{
    uint64_t requested_ns = nemesis_now(nemesis);
    int code =
        nemesis->adopted_ns ? 0 : nemesis->cluster->set_clock(nemesis->context, node, rule, error);
    if (code < 0)
        return code;
    nemesis_note_clock(nemesis, node, rule);
    node_set_put(&nemesis->state.shifted, node, !clock_rule_is_true(rule));
    nemesis_state_changed(nemesis, node_set_has(nemesis->state.shifted, node) ? nemesis_now(nemesis)
                                                                              : requested_ns);
    return 0;
}

/* A rule that has only an offset and a drift names both, even if they are zero. */
static void describe_clock(const struct clock_rule *rule, struct text *description)
{
    char offset[UNITS_TEXT_MAX], drift[UNITS_TEXT_MAX];
    text_append(description, " ");
    if (rule->strobe_ns || rule->step_ns || rule->slew_ppb || rule->has_date)
        clock_rule_format(rule, description);
    else
        text_append(description, "%s drift %s", units_format_offset(rule->offset_ns, offset),
                    units_format_drift(rule->drift_ppb, drift));
}

/* The step is proved if it changes every clock. The evidence is that of the first node on which it
 * fails, or else of the last node. A slew alone does not move a clock that shows the true time.
 * A reset only has to change those clocks that are shifted, if there are any. */
[[nodiscard]]
static int shift_clocks(struct play *play, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    const struct clock_rule *rule = &play->step->clock;
    bool moves = !clock_rule_same(rule, &(struct clock_rule){.slew_ppb = rule->slew_ppb});
    bool proved = true, resets = nemesis->state.shifted & play->record->nodes;
    struct text evidence = {0};
    int code = 0;
    describe_clock(rule, &play->description);
    for (size_t i = 0; code == 0 && i < play->view.count; i++) {
        bool changes = moves || node_set_has(nemesis->state.shifted, i);
        if (!node_set_has(play->record->nodes, i))
            continue;
        code = nemesis_set_clock(nemesis, i, rule, error);
        nemesis->nodes[i].clock_record = play->index;
        if (code < 0 || !proved || (!changes && resets))
            continue;
        text_clear(&evidence);
        if (!changes)
            text_append(&evidence,
                        "the step did not change the clock, which already showed the true time");
        proved = changes &&
                 nemesis->cluster->uses_clock(nemesis->context, i, play->step, true, &evidence);
    }
    if (code == 0)
        nemesis_set_proof(nemesis, play->index, proved ? NEMESIS_PROVED : NEMESIS_UNPROVED,
                          text_get(&evidence));
    text_free(&evidence);
    return code;
}

/* An automatic end needs no proof, because the node may be down. */
[[nodiscard]]
static int reset_clocks(struct play *play, struct error *error)
{
    int code = 0;
    text_append(&play->description, " back to the true time");
    for (size_t i = 0; code == 0 && i < play->view.count; i++)
        code = node_set_has(play->record->nodes, i)
                   ? nemesis_set_clock(play->nemesis, i, &play->step->clock, error)
                   : 0;
    return code;
}

[[nodiscard]]
static int change_clocks(struct play *play, struct error *error)
{
    return play->record->is_automatic ? reset_clocks(play, error) : shift_clocks(play, error);
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->cluster->set_clock != NULL;
}

static bool find_fault(const struct nemesis *nemesis, size_t node, size_t *record)
{
    *record = nemesis->nodes[node].clock_record;
    return node_set_has(nemesis->state.shifted, node);
}

const struct step_player step_player_clock = {
    .is_supported = is_supported, .play = change_clocks, .find_fault = find_fault};

#include "chaos/audit/settling.h"

#include <stdio.h>

#include "proxy/base/minmax.h"

enum { PATIENCES_MAX = 4 }; /* Answers that keep changing get this many times as long. */

static const struct check_period *find_last_period(const struct audit *audit)
{
    return &audit->setup.periods[audit->setup.period_count - 1];
}

static void look_at_nodes(struct audit *audit, const struct settling_question *question,
                          struct check_settling *settling)
{
    const struct check_period *last = find_last_period(audit);
    enum check_settling_state worst = SETTLING_RIGHT;
    uint64_t began_ns = audit_now_ns(audit), digest = 0;
    settling->right = 0;
    snprintf(settling->reason, sizeof(settling->reason), "no node was running");
    for (node_set left = question->nodes & (last->alive | last->restarting); left;
         left &= left - 1) {
        size_t node = node_set_first(left);
        struct text reason = {0};
        enum check_settling_state state = question->look(audit, node, &digest, &reason);
        node_set_put(&settling->right, node, state == SETTLING_RIGHT);
        if (state != SETTLING_UNREADABLE)
            node_set_put(&settling->wrong, node, state == SETTLING_WRONG);
        bool says_more = state == worst && state != SETTLING_RIGHT &&
                         node_set_has(question->unfit, settling->node) &&
                         !node_set_has(question->unfit, node);
        if (state > worst || says_more) {
            worst = state;
            settling->node = node;
            snprintf(settling->reason, sizeof(settling->reason), "%s", text_get(&reason));
        }
        text_free(&reason);
    }
    bool is_right =
        settling->right && node_set_count(settling->wrong) <= node_set_count(question->unfit);
    settling->state = is_right                  ? SETTLING_RIGHT
                      : worst == SETTLING_WRONG ? SETTLING_WRONG
                                                : SETTLING_UNREADABLE;
    settling->looked_ns = audit_now_ns(audit);
    settling->right_ns = is_right ? began_ns : settling->right_ns;
    settling->since_ns = is_right ? 0 : settling->since_ns ?: began_ns;
    if (settling->state != SETTLING_WRONG) {
        settling->changed_ns = is_right ? 0 : settling->changed_ns;
        return;
    }
    if (!settling->changed_ns || digest != settling->digest)
        settling->changed_ns = began_ns;
    settling->digest = digest;
}

static uint64_t find_end_ns(const struct audit *audit, const struct settling_question *question,
                            const struct check_settling *settling)
{
    if (settling->state == SETTLING_RIGHT)
        return question->watch_ns;
    uint64_t end_ns =
        min_uint64((settling->changed_ns ?: settling->since_ns) + question->patience_ns,
                   settling->since_ns + PATIENCES_MAX * question->patience_ns);
    if (settling->state == SETTLING_WRONG)
        return end_ns;
    /* Without any answer, this is an outage, which has its own time limit. */
    return settling->changed_ns ? max_uint64(end_ns, audit->deadline_ns) : audit->deadline_ns;
}

void settling_await(struct audit *audit, const struct settling_question *question,
                    struct check_settling *settling)
{
    bool goes_on = true;
    audit->pause_ns = AUDIT_FIRST_PAUSE_NS;
    while (goes_on) {
        look_at_nodes(audit, question, settling);
        if (settling->state != SETTLING_UNREADABLE) /* This wait must not use up the next one. */
            audit->deadline_ns = max_uint64(
                audit->deadline_ns, audit_now_ns(audit) + audit->experiment->audit.catch_up_ns);
        goes_on = audit_pause(audit, find_end_ns(audit, question, settling), 0,
                              settling->state == SETTLING_RIGHT
                                  ? "the audit is watching for damage that comes late"
                                  : question->activity);
    }
}

/* TCP and most clients back off, so they may pause for as long as the last fault has lasted. */
uint64_t settling_find_patience_ns(const struct audit *audit)
{
    const struct experiment_audit *options = &audit->experiment->audit;
    size_t index = audit->setup.period_count;
    uint64_t fault_ns = 0;
    while (index > 0 && !audit->setup.periods[index - 1].faulty)
        index--;
    for (; index > 0 && audit->setup.periods[index - 1].faulty; index--) {
        const struct check_period *period = &audit->setup.periods[index - 1];
        if (period->cut_off && period->end_ns > period->begin_ns && period->end_ns != HISTORY_NEVER)
            fault_ns += period->end_ns - period->begin_ns;
    }
    return options->settle_ns + (options->states_settle ? 0 : fault_ns);
}

void settling_excuse(const struct audit *audit, struct check_settling *settling)
{
    const struct check_period *last = find_last_period(audit);
    if (settling->state != SETTLING_WRONG || !(audit->down || last->cut_off))
        return;
    settling->state = SETTLING_UNREADABLE;
    snprintf(settling->reason, sizeof(settling->reason), "%s was still %s",
             audit_node_name(audit, node_set_first(audit->down ?: last->cut_off)),
             audit->down ? "down" : "cut off");
}

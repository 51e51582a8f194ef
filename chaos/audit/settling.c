#include "chaos/audit/settling.h"

#include <stdio.h>

#include "proxy/base/minmax.h"

struct settling_wait {
    const struct settling_question *question;
    struct check_settling *settling;
};

static const struct check_period *find_last_period(const struct audit *audit)
{
    return &audit->setup.periods[audit->setup.period_count - 1];
}

static void ask_nodes(struct audit *audit, const struct settling_question *question,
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

static struct audit_look look_at_nodes(struct audit *audit, void *context)
{
    const struct settling_wait *wait = context;
    const struct settling_question *question = wait->question;
    struct check_settling *settling = wait->settling;
    ask_nodes(audit, question, settling);
    if (settling->state != SETTLING_UNREADABLE) /* This wait must not use up the next one. */
        audit->deadline_ns = max_uint64(audit->deadline_ns,
                                        audit_now_ns(audit) + audit->experiment->audit.catch_up_ns);
    if (settling->state == SETTLING_RIGHT && audit_now_ns(audit) >= question->watch_ns)
        return audit_done();
    if (settling->state == SETTLING_RIGHT)
        return (struct audit_look){.state = AUDIT_PENDING,
                                   .limit_ns = question->watch_ns,
                                   .reason = "the audit is watching for damage that comes late",
                                   .explains_time = true};
    uint64_t limit_ns = settling->since_ns + times_unsettled_ns(question->patience_ns);
    if (settling->state == SETTLING_WRONG)
        return (struct audit_look){.state = AUDIT_WRONG,
                                   .finding = question->finding,
                                   .changed_ns = settling->changed_ns,
                                   .patience_ns = question->patience_ns,
                                   .limit_ns = limit_ns,
                                   .reason = question->activity,
                                   .explains_time = true};
    /* This is an outage, which has its own limit. An earlier wrong answer keeps its time. */
    uint64_t due_ns = settling->changed_ns ? settling->changed_ns + question->patience_ns : 0;
    return audit_pending(max_uint64(min_uint64(due_ns, limit_ns), audit->deadline_ns),
                         question->activity);
}

void settling_await(struct audit *audit, const struct settling_question *question,
                    struct check_settling *settling)
{
    audit_await(audit, look_at_nodes, &(struct settling_wait){question, settling});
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

#include "chaos/audit/settling.h"

#include <errno.h>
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

static void await_answers(struct audit *audit, const struct settling_question *question,
                          struct check_settling *settling)
{
    audit_await(audit, look_at_nodes, &(struct settling_wait){question, settling});
}

/* TCP and most clients back off, so they may pause for as long as the last fault has lasted. */
static uint64_t find_patience_ns(const struct audit *audit)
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

/* Withdraws a wrong result if a fault or an outage that still lasts can explain it. */
static void excuse_fault(const struct audit *audit, struct check_settling *settling)
{
    const struct check_period *last = find_last_period(audit);
    if (settling->state != SETTLING_WRONG || !(audit->down || last->cut_off))
        return;
    settling->state = SETTLING_UNREADABLE;
    snprintf(settling->reason, sizeof(settling->reason), "%s was still %s",
             audit_node_name(audit, node_set_first(audit->down ?: last->cut_off)),
             audit->down ? "down" : "cut off");
}

static void excuse_outage(struct audit *audit, struct check_settling *settling)
{
    const struct audit_operations *operations = audit->setup.operations;
    const struct check_audit *findings = audit->findings;
    struct history_operation outcome = {0};
    if (settling->state != SETTLING_WRONG)
        return;
    if (findings->service != CHECK_SERVICE_RESUMED || findings->serves_in_part) {
        snprintf(settling->reason, sizeof(settling->reason), "the cluster did not serve as before");
        settling->state = SETTLING_UNREADABLE;
    } else if (operations->responds &&
               !operations->responds(audit->setup.context, settling->node, &outcome)) {
        snprintf(settling->reason, sizeof(settling->reason), "%s did not respond",
                 audit_node_name(audit, settling->node));
        settling->state = SETTLING_UNREADABLE;
    }
}

/* ---- the stages ------------------------------------------------------------------------------ */

static struct settling_question ask(const struct audit *audit, size_t index)
{
    const struct audit_setup *setup = &audit->setup;
    struct settling_question question = setup->stages.settling[index]->ask(audit->experiment);
    question.unfit = setup->notes ? setup->notes->unfit[index] : 0;
    question.patience_ns = find_patience_ns(audit);
    return question;
}

static void await_at_end(struct audit *audit, size_t index, struct check_settling *settling)
{
    bool needs_service = audit->setup.stages.settling[index]->place == SETTLING_AFTER_SERVICE;
    if (needs_service && audit->findings->service != CHECK_SERVICE_RESUMED) {
        *settling = (struct check_settling){.state = SETTLING_UNREADABLE,
                                            .reason = "the cluster did not serve"};
        return;
    }
    struct settling_question question = ask(audit, index);
    question.watch_ns = audit_find_watch_end_ns(audit);
    await_answers(audit, &question, settling);
    excuse_fault(audit, settling);
    if (needs_service)
        excuse_outage(audit, settling);
}

void settling_run_stages(struct audit *audit, enum settling_place place)
{
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++) {
        const struct settling_stage *stage = audit->setup.stages.settling[i];
        if (!stage || stage->place != place)
            continue;
        struct check_settling fresh = {0};
        struct check_settling *settling =
            audit->setup.notes ? &audit->setup.notes->settlings[i] : &fresh;
        await_at_end(audit, i, settling);
        if (stage->report)
            stage->report(audit, settling);
    }
}

bool settling_replaces_replicas(const struct audit *audit)
{
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++) {
        const struct settling_stage *stage = audit->setup.stages.settling[i];
        if (stage && stage->replaces_replicas && stage->replaces_replicas(audit->experiment))
            return true;
    }
    return false;
}

int audit_await_settling(const struct audit_setup *setup)
{
    struct check_audit unused = {0};
    struct audit audit = {.setup = *setup, .experiment = setup->experiment, .findings = &unused};
    audit.deadline_ns = audit_now_ns(&audit) + setup->experiment->audit.settle_ns;
    for (size_t i = 0; i < AUDIT_STAGES_MAX; i++) {
        if (!setup->stages.settling[i])
            continue;
        const struct settling_question question = ask(&audit, i);
        await_answers(&audit, &question, &setup->notes->settlings[i]);
        if (setup->notes->settlings[i].state != SETTLING_RIGHT)
            break;
    }
    return audit.is_interrupted ? -ECANCELED : 0;
}

[[nodiscard]]
static int rehearse(const struct audit_setup *setup, size_t index, struct error *error)
{
    struct check_audit unused = {0};
    struct audit audit = {.setup = *setup, .experiment = setup->experiment, .findings = &unused};
    struct check_settling *settling = &setup->notes->settlings[index];
    struct settling_question question = ask(&audit, index);
    question.unfit = question.nodes;
    question.patience_ns = min_uint64(question.patience_ns, TIMES_SETTLE_NS);
    audit.deadline_ns = audit_now_ns(&audit) + setup->experiment->audit.catch_up_ns;
    await_answers(&audit, &question, settling);
    if (audit.is_interrupted)
        return error_set(error, -ECANCELED, "interrupted");
    setup->notes->unfit[index] = settling->wrong;
    if (settling->state == SETTLING_RIGHT)
        return 0;
    return error_set(error, -EINVAL,
                     "without any fault, %s, so no fault was injected: correct the command, or "
                     "repair what it has found",
                     settling->reason);
}

int audit_rehearse_stages(const struct audit_setup *setup, struct error *error)
{
    int code = 0;
    for (size_t i = 0; code == 0 && i < AUDIT_STAGES_MAX; i++)
        if (setup->stages.settling[i] && setup->stages.settling[i]->needs_rehearsal)
            code = rehearse(setup, i, error);
    return code;
}

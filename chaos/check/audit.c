/* Applies the audit's findings, and any garbage in the history, to the results of expectations. */
#include "chaos/check/checker.h"
#include "chaos/check/data/register_loss.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/expect/type.h"

bool checker_blame_stale_replica(struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    if (!audit || !audit->stale_replica.reason[0])
        return false;
    violation_set(checker, audit->stale_replica.node, checker->end_ns);
    checker_conclude(checker, CAUSE_VIOLATION,
                     "%s; 'audit: {catch_up: DURATION}' can allow more time",
                     audit->stale_replica.reason);
    return true;
}

void checker_serves_again(struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    if (audit && (audit->service == CHECK_SERVICE_LOST || audit->service == CHECK_SERVICE_NEVER))
        violation_set_final_outage(checker);
    switch (audit ? audit->service : CHECK_SERVICE_NOT_AUDITED) {
    case CHECK_SERVICE_RESUMED:
        checker->result->shortfalls = audit->shortfalls;
        if (audit->found_garbage)
            checker_untested(checker, CAUSE_NO_SERVICE, "%s", audit->violation);
        else if (!checker_blame_stale_replica(checker))
            checker_conclude(checker, CAUSE_NONE, "the cluster %s after the last fault",
                             checker->history->count ? "served requests" : "responded");
        break;
    case CHECK_SERVICE_LOST:
        checker_conclude(checker, CAUSE_VIOLATION, "%s%s", audit->outage,
                         audit->has_vanished ? ""
                                             : "; 'audit: {within: DURATION}' sets the time limit");
        break;
    case CHECK_SERVICE_NODES_DOWN:
        checker_untested(checker, CAUSE_DRAWN_FAULTS, "%s", audit->outage);
        break;
    case CHECK_SERVICE_NEVER:
        checker->result->doubts_client = true;
        checker_untested(checker, CAUSE_NO_SERVICE, "the cluster never served, and %s",
                         audit->outage);
        break;
    case CHECK_SERVICE_NOT_AUDITED:
        checker_conclude(checker, CAUSE_ABORTED, "not checked: the audit did not take place");
        break;
    }
}

/* Sever reads the empty data before a run, so an earlier read has always been understood. */
const struct history_operation *check_find_garbage(const struct history *history)
{
    bool was_understood[HISTORY_FUNCTIONS] = {false};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->is_garbage &&
            (was_understood[operation->function] || history_reads(operation->function)))
            return operation;
        was_understood[operation->function] |= history_is_answered(operation);
    }
    return NULL;
}

/* Data that is damaged or gone may have made the last requests to its node fail too. */
static void date_finding(struct checker *checker, const struct check_audit *audit)
{
    if (audit->lost_return_ns && !audit->found_garbage && !audit->has_vanished) {
        violation_set_loss(checker, "", audit->lost_invoke_ns, audit->lost_return_ns);
        violation_set(checker, audit->violation_node, checker->result->violation.at_ns);
        return;
    }
    struct account account = account_create(checker->history, checker->timeline, NULL);
    if (!violation_set_outage(checker, &account, node_set_of(audit->violation_node), ACCOUNT_ANY,
                              HISTORY_NEVER))
        violation_set(checker, audit->violation_node, audit->began_ns);
    account_free(&account);
}

/* A checker's own failure keeps its summary, and gets the text of the garbage in addition. */
static void report_violation(struct checker *checker)
{
    struct check_result *result = checker->result;
    const struct check_audit *audit = checker->timeline->audit;
    const struct history_operation *garbage = check_find_garbage(checker->history);
    bool has_failed = result->verdict == CHECK_FAIL;
    bool audit_counts = audit && audit->violation[0] &&
                        (audit->found_garbage || audit->has_vanished ||
                         (!has_failed && expectation_concerns_final_data(checker->expectation)));
    if (!garbage && !audit_counts)
        return;
    check_result_set(result, CAUSE_VIOLATION, "%s%s", has_failed ? result->summary : "",
                     has_failed ? "; " : "");
    if (garbage || audit->found_garbage)
        result->violation.kind = "corrupt-value";
    if (!garbage) {
        check_result_append(result, "%s", audit->violation);
        if (!has_failed)
            date_finding(checker, audit);
        return;
    }
    size_t index = (size_t)(garbage - checker->history->operations);
    result->violation.at_ns = has_failed ? result->violation.at_ns : 0;
    violation_offer(checker, index);
    check_result_append(result, "at %.2f s, %s returned something that no client wrote: %s",
                        checker_time(checker, garbage->settled_ns), garbage->node, garbage->reason);
    if (!has_failed)
        check_result_add_evidence(result, index);
}

/* A checker reports only its first or worst stale read, which must not hide a loss. */
static void mention_loss(const struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    struct text remark = {0};
    if (!register_loss_applies(checker) || checker->result->verdict != CHECK_FAIL)
        return;
    if (!audit || !audit->lost_return_ns)
        register_loss_describe_empty_keys(checker->history, checker->timeline, &remark);
    else if (!audit->found_garbage && !audit->has_vanished) /* report_violation adds those. */
        text_append(&remark, "%s", audit->violation);
    if (remark.length)
        check_result_append(checker->result, "; %s", remark.data);
    text_free(&remark);
}

/* Returns the members that owe service. Those without clients serve by running, and so do all nodes
 * if no request has shown which of them serve. */
static node_set find_servers(const struct check_timeline *timeline)
{
    const struct check_baseline *baseline = &timeline->audit->baseline;
    node_set nodes = baseline->reads | baseline->writes;
    for (size_t i = 0; i < EXPERIMENT_PROBES_MAX; i++)
        nodes |= baseline->probes[i];
    nodes = nodes ? nodes | timeline->clientless : node_set_all(timeline->node_count);
    for (size_t node = 0; timeline->count && node < timeline->node_count; node++)
        if (!check_belongs(timeline->periods[timeline->count - 1].membership[node]))
            nodes &= ~node_set_of(node);
    return nodes;
}

/* The audit and the checkers ask only the nodes that run, but a crash is no excuse. */
static void report_dead_server(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_crash *crash = checker_find_lasting_crash(timeline, find_servers(timeline));
    if (!crash || checker->result->verdict == CHECK_FAIL)
        return;
    check_result_free(checker->result);
    violation_set_crash(checker, crash);
    checker_conclude(checker, CAUSE_VIOLATION, "%s crashed and stayed down, so it no longer serves",
                     timeline->nodes[crash->node]);
}

/* If no expectation fails for a cluster that has stopped serving, none may pass either. */
void checker_apply_audit(const struct checker *checker, struct check_result *result)
{
    const struct check_audit *audit = checker->timeline->audit;
    const struct expectation_type *type = expectation_type_of(checker->expectation->kind);
    struct checker own = *checker;
    own.result = result;
    if (type->input == INPUT_VALUES) {
        mention_loss(&own);
        report_violation(&own);
    }
    if (audit && (type->demand == DEMAND_RECOVERY || type->demand == DEMAND_EVENTUAL_SERVICE)) {
        report_dead_server(&own);
        if (type->demand == DEMAND_EVENTUAL_SERVICE || !audit->service_is_expected)
            check_shortfalls_merge(&result->shortfalls, &audit->silences);
    }
    if (audit && audit->warning[0] && result->verdict == CHECK_PASS &&
        expectation_concerns_final_data(checker->expectation))
        check_result_append(result, "; see the warning");
    if (!audit || audit->lost_only_ports || result->cause > CAUSE_NO_SERVICE)
        return;
    /* An outage must prevent the run's pass, unless another expectation does that already. */
    bool run_fails = audit->service_is_expected || audit->has_failed_early;
    if (audit->service == CHECK_SERVICE_LOST &&
        (!run_fails || expectation_concerns_final_data(checker->expectation)))
        check_result_set(result, CAUSE_NO_SERVICE,
                         "not tested: the cluster has stopped serving: %s", audit->outage);
}

/* Runs the user's invariant while no load runs (settling.h).
 *
 * A command also fails if it cannot reach its server. That is an outage and says nothing about the
 * data, so a failure counts only if the command has ended in time, has not complained about its
 * connection, and the cluster serves as it did before the faults. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/settling.h"
#include "proxy/base/minmax.h"

static bool means_no_connection(const char *output)
{
    static const char *const phrases[] = {
        "connection refused", "econnrefused",      "failed to connect",
        "could not connect",  "couldn't connect",  "can't connect",
        "connection reset",   "no route to host",  "server closed the connection",
        "empty reply from",   "database system is"};
    for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
        if (strcasestr(output, phrases[i]))
            return true;
    return false;
}

static node_set find_nodes(const struct experiment *experiment)
{
    return node_set_all(experiment->cluster.node_count) &
           ~experiment->audit.invariant->workload.skipped_nodes;
}

static enum check_settling_state look(struct audit *audit, size_t node, uint64_t *digest,
                                      struct text *reason)
{
    struct text output = {0};
    *digest = 0; /* The output may contain a time, so a change of it is no progress. */
    int code = audit->is_interrupted
                   ? -ECANCELED
                   : audit->setup.operations->run_invariant(audit->setup.context, node, &output);
    audit->is_interrupted = code == -ECANCELED;
    bool is_violated = code == -EDOM && !means_no_connection(text_get(&output));
    text_append(reason, "the invariant failed");
    if (node_set_count(find_nodes(audit->experiment)) > 1)
        text_append(reason, " on %s", audit_node_name(audit, node));
    text_append(reason, " with '%.*s%s'", CHECK_QUOTE_MAX, text_get(&output),
                output.length > CHECK_QUOTE_MAX ? "..." : "");
    text_free(&output);
    return code == 0 ? SETTLING_RIGHT : is_violated ? SETTLING_WRONG : SETTLING_UNREADABLE;
}

static struct settling_question ask(const struct audit *audit)
{
    const struct audit_notes *notes = audit->setup.notes;
    return (struct settling_question){.look = look,
                                      .finding = EXPECT_RESTORED,
                                      .activity = "waiting for the invariant to succeed",
                                      .nodes = find_nodes(audit->experiment),
                                      .unfit = notes ? notes->unfit_for_invariant : 0,
                                      .patience_ns = settling_find_patience_ns(audit)};
}

void invariant_await(struct audit *audit, uint64_t watch_ns, struct check_settling *settling)
{
    if (!audit->experiment->audit.invariant)
        return;
    struct settling_question question = ask(audit);
    question.watch_ns = watch_ns;
    settling_await(audit, &question, settling);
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

void audit_invariant(struct audit *audit)
{
    struct check_audit *findings = audit->findings;
    struct check_settling *settling = &findings->invariant;
    if (!audit->experiment->audit.invariant)
        return;
    if (findings->service != CHECK_SERVICE_RESUMED) {
        settling->state = SETTLING_UNREADABLE;
        snprintf(settling->reason, sizeof(settling->reason), "the cluster did not serve");
        return;
    }
    if (audit->setup.notes)
        *settling = audit->setup.notes->invariant;
    invariant_await(audit, audit_find_watch_end_ns(audit), settling);
    settling_excuse(audit, settling);
    excuse_outage(audit, settling);
}

int audit_rehearse_invariant(const struct audit_setup *setup, struct error *error)
{
    struct check_audit unused = {0};
    struct audit audit = {.setup = *setup, .experiment = setup->experiment, .findings = &unused};
    struct check_settling *settling = &setup->notes->invariant;
    struct settling_question question = ask(&audit);
    question.unfit = question.nodes;
    question.patience_ns = min_uint64(question.patience_ns, TIMES_SETTLE_NS);
    audit.deadline_ns = audit_now_ns(&audit) + setup->experiment->audit.catch_up_ns;
    settling_await(&audit, &question, settling);
    if (audit.is_interrupted)
        return error_set(error, -ECANCELED, "interrupted");
    setup->notes->unfit_for_invariant = settling->wrong;
    if (settling->state == SETTLING_RIGHT)
        return 0;
    return error_set(error, -EINVAL,
                     "without any fault, %s, so no fault was injected: correct the command, or "
                     "repair what it has found",
                     settling->reason);
}

/* Ends the audit early if its outcome cannot matter.
 *
 * The time limit has to suit the slowest healthy cluster, so it may be minutes long. While the
 * audit waits, it therefore has the run checked from time to time. It goes on until the limit if
 * the result of some expectation depends on the wait, and tells the user which one that is. */
#include <stdlib.h>

#include "chaos/audit/internal.h"
#include "chaos/experiment/cluster_type.h"
#include "chaos/experiment/expect/type.h"
#include "proxy/base/memory.h"

#define FIRST_REVIEW_NS (2 * NS_PER_S)
#define REVIEW_INTERVAL_NS (6 * NS_PER_S)

enum outlook {
    OUTLOOK_OPEN,       /* The wait may decide an expectation. */
    OUTLOOK_NO_FAILURE, /* A lasting outage would only leave expectations untested. */
    OUTLOOK_RUN_FAILED, /* The same holds, but one expectation has failed anyway. */
    OUTLOOK_ALL_FAILED,
};

/* Returns whether the expectation is about the end of the audit, or about what follows it. */
static bool needs_whole_audit(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    if (type->demand == DEMAND_EVENTUAL_SERVICE || expectation->has_default_deadline)
        return true;
    if (type->subject == SUBJECT_SERVICE && !expectation->within_ns)
        return true;
    return type->input == INPUT_VALUES || type->input == INPUT_TRAFFIC ||
           type->input == INPUT_CHECKS || type->input == INPUT_INVARIANT;
}

static bool counts_audit_requests(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return type->demand == DEMAND_RECOVERY || type->subject == SUBJECT_SERVICE;
}

/* Also sets audit->awaited. */
static enum outlook find_outlook(struct audit *audit)
{
    const struct experiment_expectation *expectations = audit->experiment->expectations;
    size_t count = audit->experiment->expectation_count, failures = 0;
    audit->awaited = NULL;
    for (size_t i = 0; i < count && !audit->awaited; i++)
        if (needs_whole_audit(&expectations[i]))
            audit->awaited = expectations[i].text;
    if (audit->awaited)
        return OUTLOOK_OPEN;
    bool *has_failed = memory_allocate_zeroed(count + 1, sizeof(*has_failed));
    /* A replica that is not ready yet would count as a failure, although it may still catch up. */
    if (!audit->findings->stale_replica.reason[0])
        audit->setup.operations->find_failures(audit->setup.context, has_failed);
    for (size_t i = 0; i < count; i++) {
        if (has_failed[i])
            failures++;
        else if (counts_audit_requests(&expectations[i]))
            audit->awaited = expectations[i].text;
    }
    free(has_failed);
    if (audit->awaited)
        return OUTLOOK_OPEN;
    if (failures == 0)
        return OUTLOOK_NO_FAILURE;
    return failures < count ? OUTLOOK_RUN_FAILED : OUTLOOK_ALL_FAILED;
}

/* A known failure may cover a late recovery, but not a lasting outage. An adopted cluster has to
 * serve the next run too. */
static bool must_see_end_of_outage(const struct experiment *experiment)
{
    return experiment->audit.states_limit || experiment->expected.fails ||
           cluster_type_of(experiment->cluster.network)->adopts_nodes;
}

/* More requests may clear a node that fails only some of them. After a stall, a control run may
 * blame the machine, but only for an outage that has ended. */
static bool may_stop(const struct audit *audit, enum outlook outlook, bool is_intermittent)
{
    bool has_waited = audit_now_ns(audit) >= audit->findings->began_ns + TIMES_FIRST_SERVICE_NS;
    bool is_certain = !is_intermittent && !audit->setup.has_stalled;
    switch (outlook) {
    case OUTLOOK_OPEN:
        break;
    case OUTLOOK_NO_FAILURE:
        return has_waited && audit->only_warns;
    case OUTLOOK_RUN_FAILED:
        return has_waited;
    case OUTLOOK_ALL_FAILED:
        return has_waited || is_certain;
    }
    return false;
}

void audit_review(struct audit *audit, bool is_intermittent)
{
    uint64_t due_ns =
        audit->findings->began_ns + FIRST_REVIEW_NS + audit->review_count * REVIEW_INTERVAL_NS;
    if (!audit->setup.operations->find_failures || audit_now_ns(audit) < due_ns ||
        audit_now_ns(audit) >= audit->deadline_ns)
        return;
    audit->review_count++;
    enum outlook outlook = find_outlook(audit);
    if (must_see_end_of_outage(audit->experiment) || !may_stop(audit, outlook, is_intermittent))
        return;
    audit->deadline_ns = audit_now_ns(audit);
    audit->has_given_up = true;
    audit->findings->has_failed_early = outlook != OUTLOOK_NO_FAILURE;
}

void audit_append_purpose(const struct audit *audit, uint64_t deadline_ns, struct text *out)
{
    bool is_long = deadline_ns >= audit->deadline_ns && deadline_ns != HISTORY_NEVER;
    if (!is_long || !audit->review_count)
        return;
    text_append(out, "; the audit waits up to %.0f s to ",
                (double)(deadline_ns - audit->findings->began_ns) / (double)NS_PER_S);
    if (audit->awaited)
        text_append(out, "decide '%s'", audit->awaited);
    else
        text_append(out, "see whether the outage ends");
    text_append(out, "; 'audit: {within: DURATION}' sets the time limit");
}

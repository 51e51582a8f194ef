/* Decides how long the audit may take, and pauses between its attempts. */
#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

#define LONGEST_PAUSE_NS NS_PER_S
#define AFTER_CRASH_NS (10 * NS_PER_S)

/* A node that has crashed and stays down has failed the run, and excuses an outage. Only the data
 * of the others is still worth waiting for. Their time counts from the last fault, because the wait
 * for the end of a restart loop may have given them all of it. */
static uint64_t limit_after_crash_ns(const struct audit *audit)
{
    uint64_t began_ns = audit->findings->began_ns;
    uint64_t ready_ns =
        (audit->faults_end_ns ?: began_ns) + audit->experiment->cluster.ready_within_ns;
    if (!experiment_workload_has_clients(&audit->experiment->workload))
        return AUDIT_BRIEF_NS;
    return ready_ns > began_ns + AFTER_CRASH_NS ? ready_ns - began_ns : AFTER_CRASH_NS;
}

/* A cluster that is not required to serve gets little time, unless a set or a queue needs its final
 * read, without which there is no verdict. */
void audit_set_deadline(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    uint64_t within_ns = experiment->audit.within_ns, limit_ns = AUDIT_BRIEF_NS;
    /* If a fault came before the first response, a final check may meet a node that is starting. */
    bool check_needs_start =
        !audit->has_served && expectation_any_examines(experiment, INPUT_CHECKS);
    bool needs_service = workload_type_of(experiment->workload.kind)->reads_final ||
                         audit->findings->service_is_expected || check_needs_start;
    if (audit->running && needs_service)
        limit_ns = experiment->cluster.ready_within_ns;
    if (audit->crashed && limit_after_crash_ns(audit) < limit_ns)
        limit_ns = limit_after_crash_ns(audit);
    bool must_recover = experiment_expects(experiment, EXPECT_RECOVERS) &&
                        audit->down == progress_find_lost(&audit->timeline);
    if (((audit_is_excused(audit) && !must_recover) || !audit->has_served) && limit_ns < within_ns)
        within_ns = limit_ns;
    audit->deadline_ns = audit->findings->began_ns + within_ns;
}

bool audit_retry(struct audit *audit, uint64_t deadline_ns, const char *reason)
{
    return audit_pause(audit, deadline_ns, deadline_ns, reason);
}

bool audit_pause(struct audit *audit, uint64_t round_ns, uint64_t deadline_ns, const char *reason)
{
    const struct audit_setup *setup = &audit->setup;
    node_set crashed;
    node_set exited = setup->operations->find_exits(setup->context, &crashed);
    audit->crashed |= crashed;
    if (setup->traffic && expectation_any_examines(audit->experiment, INPUT_TRAFFIC))
        setup->operations->sample_traffic(setup->context); /* Its deadline runs during any wait. */
    if (exited & audit->up) {
        audit->down |= exited & audit->up;
        audit->up &= ~exited;
        audit->running &= ~exited;
        audit_set_deadline(audit);
    }
    bool is_sampling = deadline_ns == HISTORY_NEVER; /* The caller decides when it has enough. */
    audit_review(audit, is_sampling);
    if (audit->has_given_up && !is_sampling)
        return false;
    uint64_t now_ns = audit_now_ns(audit), until_ns = now_ns + audit->pause_ns;
    if (audit->is_interrupted || now_ns >= round_ns)
        return false;
    if (audit->pause_ns < LONGEST_PAUSE_NS)
        audit->pause_ns += audit->pause_ns / 4;
    struct text message = {0};
    text_append(&message, "%s", reason);
    audit_append_purpose(audit, deadline_ns, &message);
    audit->is_interrupted =
        setup->operations->wait(setup->context, until_ns < round_ns ? until_ns : round_ns,
                                text_get(&message)) < 0;
    text_free(&message);
    return !audit->is_interrupted;
}

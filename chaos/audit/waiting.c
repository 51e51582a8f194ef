#include "chaos/audit/waiting.h"

#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

constexpr uint64_t FIRST_PAUSE_NS = 50 * NS_PER_MS;
constexpr uint64_t LONGEST_PAUSE_NS = NS_PER_S;

/* A node that has crashed and stays down has failed the run, and excuses an outage. Only the data
 * of the others is still worth waiting for. Their time counts from the last fault, because the wait
 * for the end of a restart loop may have given them all of it. */
static uint64_t limit_after_crash_ns(const struct audit *audit)
{
    uint64_t began_ns = audit->findings->began_ns;
    uint64_t ready_ns =
        (audit->faults_end_ns ?: began_ns) + audit->experiment->cluster.ready_within_ns;
    if (!experiment_workload_has_clients(&audit->experiment->workload))
        return TIMES_PROMPT_NS;
    return ready_ns > began_ns + TIMES_SILENCE_NS ? ready_ns - began_ns : TIMES_SILENCE_NS;
}

/* A cluster that is not required to serve gets little time, unless a set or a queue needs its final
 * read, without which there is no verdict. */
void audit_set_deadline(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    uint64_t within_ns = experiment->audit.within_ns, limit_ns = TIMES_PROMPT_NS;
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

static void follow_run(struct audit *audit, bool is_sampling)
{
    const struct audit_setup *setup = &audit->setup;
    if (!audit->is_final)
        return;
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
    audit_review(audit, is_sampling);
}

static uint64_t find_stable_ns(const struct audit_look *look)
{
    return look->changed_ns + look->patience_ns ?: HISTORY_NEVER;
}

static bool is_sampling(const struct audit_look *look)
{
    return !look->limit_ns && find_stable_ns(look) == HISTORY_NEVER;
}

static bool must_stop(const struct audit *audit, const struct audit_look *look)
{
    return audit->is_interrupted || (audit->has_given_up && !is_sampling(look));
}

/* A long pause is divided, so that the run is followed meanwhile. */
static void pause_until(struct audit *audit, const struct audit_look *look, uint64_t until_ns)
{
    const struct audit_setup *setup = &audit->setup;
    while (!must_stop(audit, look)) {
        [[gnu::cleanup(text_free)]] struct text message = {0};
        text_append(&message, "%s", look->reason);
        if (!look->explains_time)
            audit_append_purpose(audit, look->limit_ns ?: find_stable_ns(look), &message);
        uint64_t end_ns = min_uint64(until_ns, audit_now_ns(audit) + LONGEST_PAUSE_NS);
        audit->is_interrupted =
            setup->operations->wait(setup->context, end_ns, text_get(&message)) < 0;
        if (end_ns == until_ns)
            return;
        follow_run(audit, is_sampling(look));
    }
}

/* No pause outlasts the time at which the next look could end the wait. */
static uint64_t find_next_look_ns(const struct audit_look *look, uint64_t now_ns, uint64_t pause_ns)
{
    pause_ns = look->interval_ns ?: min_uint64(pause_ns, look->longest_pause_ns ?: UINT64_MAX);
    uint64_t next_ns = min_uint64(now_ns + pause_ns, look->limit_ns ?: HISTORY_NEVER);
    return find_stable_ns(look) > now_ns ? min_uint64(next_ns, find_stable_ns(look)) : next_ns;
}

/* Wrong responses that the experiment does not forbid are no suspicion. */
static void report_suspicion(const struct audit *audit, const struct audit_look *look,
                             const struct experiment_expectation **suspected)
{
    const struct experiment *experiment = audit->experiment;
    const struct experiment_expectation *found = nullptr;
    for (size_t i = 0; look->state == AUDIT_WRONG && i < experiment->expectation_count; i++)
        if (experiment->expectations[i].kind == look->finding)
            found = &experiment->expectations[i];
    if (found != *suspected && audit->setup.operations->suspect)
        audit->setup.operations->suspect(audit->setup.context, found);
    *suspected = found;
}

static enum audit_ending repeat_look(struct audit *audit, audit_look_fn *look, void *context,
                                     const struct experiment_expectation **suspected)
{
    uint64_t pause_ns = FIRST_PAUSE_NS;
    for (;;) {
        const struct audit_look seen = look(audit, context);
        report_suspicion(audit, &seen, suspected);
        if (seen.state == AUDIT_DONE)
            return AUDIT_ENDED;
        bool is_stable = (seen.seen_ns ?: audit_now_ns(audit)) >= find_stable_ns(&seen);
        follow_run(audit, is_sampling(&seen));
        if (is_stable && !audit->is_interrupted && (!seen.confirm || seen.confirm(audit, context)))
            return AUDIT_STABLE;
        uint64_t now_ns = audit_now_ns(audit);
        if (seen.limit_ns && now_ns >= seen.limit_ns)
            return AUDIT_EXPIRED;
        if (is_stable || now_ns < find_stable_ns(&seen)) /* Otherwise the last look is overdue. */
            pause_until(audit, &seen, find_next_look_ns(&seen, now_ns, pause_ns));
        if (must_stop(audit, &seen))
            return AUDIT_STOPPED;
        if (!seen.interval_ns)
            pause_ns = min_uint64(pause_ns + pause_ns / 4, LONGEST_PAUSE_NS);
    }
}

enum audit_ending audit_await(struct audit *audit, audit_look_fn *look, void *context)
{
    const struct experiment_expectation *suspected = nullptr;
    enum audit_ending ending = repeat_look(audit, look, context, &suspected);
    report_suspicion(audit, &(struct audit_look){.state = AUDIT_DONE}, &suspected);
    return ending;
}

/* A run begins only when every replica is ready, and its end demands the same. A replica that has
 * lost its master for good may still answer every request, so only that test can show it.
 *
 * A replica that keeps failing is ready between its attempts, so it must stay ready for a while.
 * That time grows with the reasons for doubt, which keeps a healthy run short. */
#include <stdio.h>
#include <string.h>

#include "chaos/audit/waiting.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/type.h"
#include "chaos/workload/resp.h"

constexpr uint64_t SURVEY_INTERVAL_NS = 200 * NS_PER_MS;

/* One round of status requests. A node that is in neither role has reported none. */
struct survey {
    struct audit_status statuses[EXPERIMENT_NODES_MAX];
    node_set masters, replicas, ready;
};

struct watch {
    node_set were_ready;
    uint64_t steady_ns;       /* The replicas must stay ready for this long. */
    uint64_t ready_since_ns;  /* This is HISTORY_NEVER while one of them is not ready. */
    uint64_t steady_until_ns; /* Their earlier relapses also demand that until this time. */
    uint64_t surveyed_ns;     /* when the previous survey ended, or 0 */
    uint64_t deadline_ns;
    size_t passes, failures; /* These count the surveys from the first pass on. */
};

static bool has_line(const struct text *lines, const char *line)
{
    return resp_info_has_line(text_get(lines), lines->length, line);
}

static bool is_replica(const struct text *lines)
{
    static const char *const roles[] = {"role:replica",   "role:slave",    "role:standby",
                                        "role:secondary", "role:follower", "role:backup"};
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++)
        if (has_line(lines, roles[i]))
            return true;
    return false;
}

static const char *find_leader_line(const struct experiment_cluster *cluster)
{
    return cluster->leader_line ?: system_type_of(cluster->system)->leader_line;
}

static void take_survey(const struct audit *audit, struct survey *survey)
{
    node_set nodes = audit_find_obliged(audit) & audit->running;
    audit->setup.operations->read_statuses(audit->setup.context, nodes, survey->statuses);
    for (; nodes; nodes &= nodes - 1) {
        size_t node = node_set_first(nodes);
        const struct text *lines = &survey->statuses[node].lines;
        node_set_put(&survey->masters, node,
                     has_line(lines, find_leader_line(&audit->experiment->cluster)));
        node_set_put(&survey->replicas, node, is_replica(lines));
        node_set_put(&survey->ready, node, resp_info_replicates(text_get(lines), lines->length));
    }
}

/* Returns the running master of a replica that is not ready, or the empty set. A replica that names
 * no master may still follow any former one, or may itself be a former one that stays fenced. */
static node_set find_master(const struct audit *audit, const struct survey *survey, size_t node)
{
    if (survey->statuses[node].names_master)
        return survey->statuses[node].master & survey->masters;
    node_set former_masters = audit->setup.leaders & ~survey->masters;
    if (former_masters & ~survey->ready)
        return 0;
    /* If the master fails the user's own test too, that test may be about something else. */
    if (system_type_of(audit->experiment->cluster.system)->answers_by_program)
        return survey->masters & survey->ready;
    return survey->masters;
}

static bool was_ready_again(const struct readiness_history *history, uint64_t calm_ns)
{
    for (size_t i = 0; i < READINESS_SPANS_MAX; i++)
        if (history->spans[i].begin_ns > calm_ns)
            return true;
    return false;
}

/* The observer has seen the replicas during the load, and also sees them between two surveys. */
static void consult_histories(const struct audit *audit, struct watch *watch, struct survey *survey)
{
    node_set relapsed = 0;
    watch->steady_until_ns = 0;
    for (node_set left = survey->replicas; left; left &= left - 1) {
        size_t node = node_set_first(left);
        const struct readiness_history *history = &survey->statuses[node].history;
        uint64_t until_ns = readiness_find_steady_ns(history, audit->faults_end_ns);
        if (!find_master(audit, survey, node))
            continue;
        if (was_ready_again(history, audit->faults_end_ns))
            watch->were_ready |= node_set_of(node);
        if (until_ns > watch->steady_until_ns)
            watch->steady_until_ns = until_ns;
        node_set_put(&relapsed, node,
                     watch->surveyed_ns && history->relapsed_ns > watch->surveyed_ns);
    }
    survey->ready &= ~relapsed;
    watch->surveyed_ns = audit_now_ns(audit);
}

static struct check_stale_replica find_stale_replica(const struct audit *audit, struct watch *watch)
{
    struct check_stale_replica stale = {0};
    struct survey survey = {0};
    take_survey(audit, &survey);
    watch->were_ready |= survey.replicas & survey.ready;
    consult_histories(audit, watch, &survey);
    for (node_set left = survey.replicas & ~survey.ready; left; left &= left - 1) {
        size_t node = node_set_first(left);
        const struct text *lines = &survey.statuses[node].lines;
        node_set master = find_master(audit, &survey, node);
        char obstacle[CHECK_AUDIT_TEXT_MAX / 2] = "";
        if (!master)
            continue;
        bool is_own_test = system_type_of(audit->experiment->cluster.system)->answers_by_program;
        resp_info_field(text_get(lines), lines->length, "waiting", obstacle, sizeof(obstacle));
        stale.node = node;
        snprintf(stale.reason, sizeof(stale.reason), "%s, a replica of %s, has not %s: %s%s",
                 audit_node_name(audit, node), audit_node_name(audit, node_set_first(master)),
                 node_set_has(watch->were_ready, node) ? "stayed ready" : "become ready again",
                 is_own_test || !*obstacle ? "" : "it is waiting for ",
                 *obstacle ? obstacle : "it has just dropped out again");
        break;
    }
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        text_free(&survey.statuses[node].lines);
    return stale;
}

static bool can_test_replicas(const struct audit *audit)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    if (!audit->setup.operations->read_statuses || !find_leader_line(cluster) ||
        cluster->node_count < 2)
        return false;
    return system_type_of(cluster->system)->has_standbys ||
           cluster->client.answers[EXPERIMENT_REQUEST_READY];
}

/* A short `within` is about service, so a replica also gets the time that its start was allowed. */
static uint64_t find_deadline_ns(const struct audit *audit)
{
    const struct experiment_audit *options = &audit->experiment->audit;
    uint64_t began_ns = audit->findings->began_ns;
    uint64_t caught_up_ns = began_ns + times_extend_ns(options, options->catch_up_ns);
    uint64_t started_ns = audit->faults_end_ns ?: began_ns;
    if (!options->is_measured)
        started_ns += audit->experiment->cluster.ready_within_ns;
    uint64_t later_ns = caught_up_ns > started_ns ? caught_up_ns : started_ns;
    return later_ns > audit->deadline_ns ? later_ns : audit->deadline_ns;
}

/* The first relapse may come after the deadline, and still leaves time for a second attempt. */
static void note_failure(struct watch *watch, uint64_t now_ns)
{
    bool is_relapse = watch->passes > 0;
    if (is_relapse && !watch->failures && watch->deadline_ns < now_ns + TIMES_STALL_NS)
        watch->deadline_ns = now_ns + TIMES_STALL_NS;
    watch->failures += is_relapse;
    watch->steady_ns = is_relapse ? TIMES_STALL_NS : TIMES_LAG_NS;
    watch->ready_since_ns = HISTORY_NEVER;
}

static struct audit_look look_at_readiness(struct audit *audit, void *context)
{
    struct watch *watch = context;
    struct check_stale_replica *stale = &audit->findings->stale_replica;
    *stale = find_stale_replica(audit, watch);
    if (stale->reason[0]) {
        note_failure(watch, audit_now_ns(audit));
        return (struct audit_look){.state = AUDIT_PENDING,
                                   .limit_ns = watch->deadline_ns,
                                   .interval_ns = watch->passes ? SURVEY_INTERVAL_NS : 0,
                                   .reason = stale->reason};
    }
    if (!watch->were_ready)
        return audit_done();
    watch->passes++;
    if (watch->ready_since_ns == HISTORY_NEVER)
        watch->ready_since_ns = audit_now_ns(audit);
    uint64_t until_ns =
        max_uint64(watch->ready_since_ns + watch->steady_ns, watch->steady_until_ns);
    return (struct audit_look){.state = AUDIT_PENDING,
                               .changed_ns = watch->ready_since_ns,
                               .patience_ns = until_ns - watch->ready_since_ns,
                               .interval_ns = SURVEY_INTERVAL_NS,
                               .reason = "Sever is checking that the replicas stay ready"};
}

/* A test of readiness may hang during a fault, and would then delay the queries for the role. */
bool audit_watches_replicas(const struct experiment *experiment, const struct check_period *period)
{
    if (!experiment_expects(experiment, EXPECT_COME_BACK) &&
        !experiment_expects(experiment, EXPECT_SERVES_AGAIN))
        return false;
    /* A replay knows earlier which fault is the last one, but has to send the same requests. */
    if (experiment->virtual.enabled && fault_policy_of(experiment)->seed_draws_faults)
        return false;
    if (!period->faulty)
        return true;
    return period->only_nodes && !expectation_any_examines(experiment, INPUT_ROLES);
}

void audit_replication(struct audit *audit)
{
    struct check_audit *findings = audit->findings;
    bool expects_return = experiment_expects(audit->experiment, EXPECT_COME_BACK);
    bool expects_service =
        findings->service_is_expected && findings->service == CHECK_SERVICE_RESUMED;
    if (findings->stale_replica.reason[0] || (!expects_return && !expects_service))
        return;
    if (!can_test_replicas(audit) || !progress_find_faults(&audit->timeline).exist)
        return;
    struct watch watch = {.steady_ns = TIMES_PROMPT_NS,
                          .ready_since_ns = HISTORY_NEVER,
                          .deadline_ns = find_deadline_ns(audit)};
    audit_await(audit, look_at_readiness, &watch);
}

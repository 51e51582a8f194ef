/* A default deadline is doubled until it suits the measured system. For `recovers`, it must cover
 * two starts of a node, two intervals between probes and one second, and also elections if the
 * nodes talk to each other. For `at most one leader`, it must cover two failovers. */
#include "chaos/experiment/defaults.h"

#include <stdlib.h>

#include "chaos/experiment/cluster_type.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/virtual.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

/* Elections and the backoff of TCP can take this long after the faults of a default nemesis. */
#define SLOW_RECOVERY_NS (8 * NS_PER_S)
#define FIRST_START_NS (60 * NS_PER_S)
#define TRAFFIC_MARGIN_NS (10 * NS_PER_S)
#define AUDIT_BASE_NS (30 * NS_PER_S)
#define SPARE_QUIET_NS (2 * NS_PER_S)

static bool is_default(const struct experiment *experiment, enum expectation_input input)
{
    return experiment->has_default_deadline &&
           expectation_type_of(experiment->expectations->kind)->input == input;
}

static void extend_deadline(struct experiment_expectation *expectation, const char *words,
                            uint64_t least_ns)
{
    char duration[UNITS_TEXT_MAX];
    struct text text = {0};
    while (expectation->within_ns < least_ns)
        expectation->within_ns = 2 * expectation->within_ns ?: NS_PER_S;
    text_append(&text, "%s within %s", words,
                units_format_duration(expectation->within_ns, duration));
    free(expectation->text);
    expectation->text = text.data;
}

/* A default that `expected` names counts as the file's own. */
void defaults_note_expectations(struct experiment *experiment)
{
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    experiment->has_default_deadline =
        !experiment_expected_names(&experiment->expected, experiment->expectations->text);
    experiment->expectations->has_default_deadline =
        is_default(experiment, INPUT_REQUESTS) || is_default(experiment, INPUT_ROLES);
    experiment->stack.has_default_recovery =
        experiment->stack.text && is_default(experiment, INPUT_REQUESTS);
    if (!is_default(experiment, INPUT_ROLES))
        return;
    defaults_follow_election(experiment, system_type_of(experiment->cluster.system)->any_voter_leads
                                             ? NS_PER_S
                                             : NS_PER_S / 2);
    if (!nemesis->kinds_are_listed) /* No leader can step down in time if its clock is slow. */
        nemesis->kinds &= ~experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CLOCKS);
}

uint64_t defaults_begin_first_start(struct experiment *experiment)
{
    struct experiment_cluster *cluster = &experiment->cluster;
    uint64_t usual_ns = cluster->ready_within_ns;
    if (!cluster->states_ready_limit && usual_ns < FIRST_START_NS &&
        !cluster_type_of(cluster->network)->adopts_nodes)
        cluster->ready_within_ns = FIRST_START_NS;
    if (experiment->virtual.has_stalls)
        cluster->ready_within_ns = virtual_extend_deadline(cluster->ready_within_ns);
    return usual_ns;
}

/* The startup limit on localhost allows for a build, which says nothing about a recovery. */
static void shorten_audit(struct experiment *experiment, uint64_t starts_ns)
{
    struct experiment_audit *audit = &experiment->audit;
    uint64_t needed_ns = AUDIT_BASE_NS + starts_ns;
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        const struct experiment_expectation *expectation = &experiment->expectations[i];
        bool has_own_wait = expectation_type_of(expectation->kind)->input == INPUT_TRAFFIC;
        uint64_t margin_ns = has_own_wait ? TRAFFIC_MARGIN_NS : AUDIT_BASE_NS;
        if (expectation->within_ns + margin_ns > needed_ns)
            needed_ns = expectation->within_ns + margin_ns;
    }
    audit->is_measured = needed_ns < audit->within_ns;
    if (audit->is_measured)
        audit->within_ns = needed_ns;
    if (audit->has_default_limits && audit->within_ns < audit->catch_up_ns)
        audit->catch_up_ns = audit->within_ns;
}

void defaults_end_first_start(struct experiment *experiment, uint64_t usual_ns, uint64_t took_ns)
{
    struct experiment_audit *audit = &experiment->audit;
    uint64_t needed_ns = 3 * took_ns / NS_PER_S * NS_PER_S;
    uint64_t added_ns =
        needed_ns > usual_ns && !experiment->cluster.states_ready_limit ? needed_ns - usual_ns : 0;
    if (experiment->cluster.localhost && !audit->states_limit)
        shorten_audit(experiment, needed_ns);
    if (experiment->cluster.ready_within_ns == usual_ns)
        return;
    experiment->cluster.ready_within_ns = usual_ns + added_ns;
    if (audit->has_default_limits) {
        audit->within_ns += added_ns;
        audit->catch_up_ns += audit->is_replicated ? added_ns : 0;
    }
}

void defaults_follow_start(struct experiment *experiment, uint64_t start_ns, bool may_be_slow)
{
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    uint64_t recovery_ns = 2 * start_ns + NS_PER_S, interval_ns = 0;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (experiment->probes[i].workload.interval_ns > interval_ns)
            interval_ns = experiment->probes[i].workload.interval_ns;
    if (is_default(experiment, INPUT_REQUESTS)) {
        recovery_ns += 2 * interval_ns + (may_be_slow ? SLOW_RECOVERY_NS : 0);
        extend_deadline(experiment->expectations, "recovers", recovery_ns);
    }
    uint64_t quiet_ns = recovery_ns / NS_PER_S * NS_PER_S + SPARE_QUIET_NS;
    if (!nemesis->has_default_quiet || quiet_ns <= nemesis->quiet_ns ||
        workload_type_of(experiment->workload.kind)->runs_command)
        return;
    nemesis->added_quiet_ns = quiet_ns - nemesis->quiet_ns;
    nemesis->quiet_ns = quiet_ns;
    experiment->duration_ns += nemesis->added_quiet_ns;
    for (size_t i = 0; i < experiment->step_count; i++)
        if (experiment->steps[i].is_final)
            experiment->steps[i].at_ns = experiment->duration_ns;
}

void defaults_follow_election(struct experiment *experiment, uint64_t took_ns)
{
    if (is_default(experiment, INPUT_ROLES))
        extend_deadline(experiment->expectations, "at most one leader", 2 * took_ns);
}

uint64_t defaults_overlap_ns(const struct experiment *experiment)
{
    return is_default(experiment, INPUT_ROLES) ? experiment->expectations->within_ns : 0;
}

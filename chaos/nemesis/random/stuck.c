/* Keeps the random nemesis from curing what it has broken.
 *
 * A restart repairs a server that never reconnects, and the run would then pass. A node that may be
 * stuck is therefore not restarted until it has served again. If it never does, it is still stuck
 * in the quiet time, where the expectations about recovery find it.
 *
 * An application may be stuck as soon as any fault has begun. The replicas of a store often fail
 * for good reasons, and crashes during their elections find the most bugs. They count as stuck only
 * once they have served nothing throughout a rest without faults.
 *
 * A cluster without the key `leader` is an application if it is a Compose stack, has nodes
 * without clients, or has no clients at all. While one service of a stack is stuck, only those
 * that serve the workload's clients may be killed. The first fault waits until the application
 * has served, for at most a third of the time that is open to faults. */
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/random/generator.h"
#include "proxy/base/monotonic.h"

/* A response that is counted this soon after a fault may have been sent before it. */
#define REPORTING_NS (2 * NEMESIS_TICK_NS)
/* Links get at least this long to show their pace (chaos/check/liveness/silence.h). */
#define TRAFFIC_BASELINE_NS (2500 * NS_PER_MS)

static bool is_application(const struct experiment *experiment)
{
    return !experiment->cluster.leader_line &&
           (experiment->cluster.clientless || experiment->cluster.is_stack ||
            !experiment_workload_has_clients(&experiment->workload));
}

static bool has_services(const struct experiment *experiment)
{
    return experiment->cluster.is_stack || stack_find_procfile_workers(experiment);
}

void nemesis_note_requests(struct nemesis *nemesis, node_set served, node_set failed)
{
    struct generator *generator = nemesis->generator;
    const struct experiment *experiment = nemesis->setup.experiment;
    nemesis_note_service(nemesis, served);
    if (!generator)
        return;
    struct generator_service *service = &generator->service;
    uint64_t now_ns = generator->now_ns;
    uint64_t rested_ns =
        generator->healed_ns + (REST_INTERVALS - 1) * generator->options->interval_ns;
    service->served = (service->served | served) & ~nemesis->state.restarting;
    service->ever_served |= served;
    if (now_ns > service->fault_ns + REPORTING_NS)
        service->doubtful &= ~served;
    service->stuck &= service->doubtful;
    if (is_application(experiment))
        service->doubtful |= failed;
    /* If only the leader serves, a former leader is not stuck. */
    else if (now_ns >= rested_ns &&
             service->ever_served == (generator->all & ~experiment->cluster.clientless))
        service->stuck = service->doubtful;
}

void nemesis_note_traffic(struct nemesis *nemesis, bool lacks_pace)
{
    if (nemesis->generator)
        nemesis->generator->service.lacks_pace = lacks_pace;
}

void stuck_note_fault(struct generator *generator)
{
    generator->service.fault_ns = generator->now_ns;
    generator->service.doubtful = generator->all;
}

/* A node without clients may be the one that keeps another from serving. That holds for the
 * services of a stack even if their own health checks pass. */
static node_set find_possible_causes(const struct generator *generator)
{
    const struct experiment *experiment = generator->nemesis->setup.experiment;
    node_set unasked = ~generator->service.ever_served;
    if (!has_services(experiment) || !is_application(experiment))
        return unasked;
    return experiment_workload_has_clients(&experiment->workload)
               ? unasked | experiment->cluster.clientless
               : generator->all;
}

bool stuck_forbids_restart(const struct generator *generator, node_set victims)
{
    const struct nemesis *nemesis = generator->nemesis;
    const struct generator_service *service = &generator->service;
    node_set stuck = is_application(nemesis->setup.experiment) ? service->doubtful : service->stuck;
    stuck &= service->served;
    for (size_t node = 0; node < generator->node_count; node++)
        if (nemesis->cluster->state(nemesis->context, node) == CLUSTER_DOWN)
            stuck &= ~node_set_of(node);
    bool is_overdue = generator->needs_proof && generator->now_ns > generator->end_ns / 3 * 2;
    return stuck && !generator->target && !is_overdue &&
           victims & (stuck | find_possible_causes(generator));
}

static node_set find_needs(const struct experiment_cluster *cluster, size_t node)
{
    return cluster->order.after[node][AFTER_STARTED] | cluster->order.after[node][AFTER_HEALTHY];
}

/* Divides the dependencies of a stack into few groups, so that few seeds kill them all. No group
 * has both a service and one that it needs, because the restart would reconnect that service. */
static size_t group_services(const struct experiment_cluster *cluster, node_set nodes,
                             node_set groups[EXPERIMENT_NODES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < experiment_launch_count(cluster); i++) {
        size_t node = cluster->order.sequence[i], group = 0;
        if (!node_set_has(nodes, node))
            continue;
        while (groups[group] & find_needs(cluster, node))
            group++;
        groups[group] |= node_set_of(node);
        count += group == count;
    }
    /* Smaller groups make a failure easier to explain. */
    while (count == 1 && node_set_count(groups[0]) > node_set_count(groups[1]) + 1) {
        groups[1] |= node_set_of(node_set_first(groups[0]));
        groups[0] &= ~groups[1];
    }
    return groups[1] && count == 1 ? 2 : count;
}

/* Returns the nodes that this seed kills first. Consecutive seeds take turns, and seed 1, the
 * default, has the first. The last turn goes to the services that nothing depends on, because they
 * too have to survive a crash. If those are not known, it kills none. */
static node_set choose_first_victims(const struct generator *generator)
{
    const struct nemesis_setup *setup = &generator->nemesis->setup;
    const struct experiment_cluster *cluster = &setup->experiment->cluster;
    node_set needed = 0, groups[EXPERIMENT_NODES_MAX + 1] = {0};
    size_t count = 0;
    for (size_t i = 0; cluster->is_stack && i < generator->node_count; i++)
        needed |= find_needs(cluster, i) & generator->all;
    node_set nodes = (cluster->clientless ?: needed ?: generator->all) & ~generator->options->spared;
    node_set workers = stack_find_procfile_workers(setup->experiment);
    if (workers) /* A Procfile states no dependencies, so its workers may need any server. */
        nodes = generator->all & ~workers & ~generator->options->spared;
    if (node_set_count(nodes) > 2 && !(nodes & ~needed))
        count = group_services(cluster, nodes, groups);
    else
        for (; nodes; nodes &= nodes - 1)
            groups[count++] = node_set_of(node_set_first(nodes));
    if (needed && !cluster->clientless)
        groups[count] = generator->all & ~needed & ~generator->options->spared;
    return groups[(setup->seed - 1) % (count + 1)];
}

/* A fault that comes before the first response finds no connection to break, and leaves the run
 * without a baseline. An application that never responds still gets its faults. */
bool stuck_awaits_response(const struct generator *generator)
{
    const struct experiment *experiment = generator->nemesis->setup.experiment;
    bool is_asked =
        experiment->probe_count || experiment_workload_has_clients(&experiment->workload);
    bool awaits_traffic =
        has_services(experiment) && generator->node_count > 1 &&
        !experiment->workload.command.count &&
        !experiment_workload_has_clients(&experiment->workload) &&
        (generator->now_ns < TRAFFIC_BASELINE_NS || generator->service.lacks_pace);
    return is_application(experiment) &&
           (awaits_traffic || (is_asked && !generator->service.ever_served)) &&
           generator->now_ns < generator->end_ns / 3;
}

/* Later on, the application is rarely known to serve, so few kills are allowed. */
bool stuck_kill_dependency(struct generator *generator)
{
    if (generator->service.has_begun || !generator->service.served)
        return false;
    generator->service.has_begun = true;
    node_set nodes = choose_first_victims(generator);
    if (!nodes || !is_application(generator->nemesis->setup.experiment) ||
        !generator_allows(generator, NEMESIS_KILL))
        return false;
    generator->target = nodes;
    if (node_set_count(nodes) > 1)
        pattern_crash_targets(generator);
    else
        pattern_inject_simple(generator, 1U << NEMESIS_KILL, node_set_first(nodes));
    generator->target = 0;
    return true;
}

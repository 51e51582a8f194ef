/* sim_check refuses features that only a real run supports, and says what to do instead. */
#include "chaos/sim/check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/link.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/type.h"
#include "chaos/sim/sim.h"

static const struct sim_system *const systems[EXPERIMENT_SYSTEMS] = {
    [EXPERIMENT_RAFTKV] = &sim_raftkv,
    [EXPERIMENT_APKV] = &sim_apkv,
};

const struct sim_system *sim_system_of(enum experiment_system system)
{
    return systems[system];
}

/* "/usr/bin/raftkv" is raftkv. */
static bool is_program(const char *word, const char *program)
{
    const char *slash = strrchr(word, '/');
    return strcmp(slash ? slash + 1 : word, program) == 0;
}

[[nodiscard]]
static int check_cluster(const struct experiment_cluster *cluster, struct error *error)
{
    const struct sim_system *system = systems[cluster->system];
    const struct cluster_type *type = cluster_type_of(cluster->network);
    if (type->sim_refusal)
        return error_set_at(error, -EOPNOTSUPP, type->key, "%s", type->sim_refusal);
    if (cluster->clientless)
        return error_set_at(error, -EOPNOTSUPP, "cluster.without_clients",
                            "every simulated node has clients: remove the key, or use sever run");
    if (cluster->non_voters)
        return error_set_at(error, -EOPNOTSUPP, "cluster.non_voting",
                            "every simulated node votes: remove the key, or use sever run");
    if (!system)
        return error_set_at(error, -EOPNOTSUPP, "cluster.system",
                            "sever sim can simulate only raftkv and apkv: use sever run for %s",
                            system_type_of(cluster->system)->name);
    if (cluster->membership.members.count)
        return error_set_at(error, -EOPNOTSUPP, "cluster.membership.members",
                            "sever sim starts no programs: use sever run");
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct experiment_launch *launch = &cluster->launches[i];
        if (launch->image)
            return error_set_at(error, -EOPNOTSUPP, "cluster.image",
                                "sever sim starts no programs: use sever run");
        if (launch->command.count == 0 || !is_program(launch->command.items[0], system->program))
            return error_set_at(error, -EOPNOTSUPP, "cluster.command",
                                "sever sim simulates its built-in %s and starts no programs: begin "
                                "the command with that name, or use sever run",
                                system->program);
        if (cluster->job_count || launch->settings.health.is_given)
            return error_set_at(error, -EOPNOTSUPP, "cluster",
                                "sever sim runs no jobs and no health checks: use sever run");
        if (launch->init.count || launch->also_count || cluster->once.count)
            return error_set_at(error, -EOPNOTSUPP, "cluster",
                                "sever sim simulates only %s and starts no programs: remove "
                                "'init', 'also' and 'once', or use sever run",
                                system->program);
    }
    return 0;
}

/* Returns the reason, or NULL if the fault can be simulated. */
static const char *refuse_disk_fault(const struct sim_system *system, enum disk_fault_kind kind)
{
    if (!system->disk_files)
        return "only raftkv has files in the simulator";
    if (disk_fault_is_slow(kind))
        return "the operations of a simulated disk take no time";
    if (kind == DISK_READ_ERROR || kind == DISK_READ_ONLY)
        return "a simulated disk can fail only writes and syncs";
    return disk_fault_damages(kind) ? "the simulator assumes that synced data stays intact" : NULL;
}

[[nodiscard]]
static int check_step(const void *context, const struct experiment_step *step, struct error *error)
{
    const struct sim_system *system = context;
    const struct ruleset_fault *fault = &step->fault;
    const char *why = NULL;
    bool is_fault = step_has_link_fault(step->action);
    if (system->run_command && step_type_of(step->action)->family == STEP_COMMAND &&
        !step_is_check(step->action))
        return 0;
    if (step_type_of(step->action)->family == STEP_COMMAND)
        why = "the simulator starts no programs";
    else if (step_type_of(step->action)->family == STEP_CPU)
        why = "a simulated node computes in no time";
    else if (step->changes_address)
        why = "simulated nodes resolve no names, so their addresses are fixed";
    else if (step->disk.aim.during)
        why = "'during' needs a real disk, and 'torn: true' alone interrupts a simulated sync";
    else if (step->disk.kind || step_type_of(step->action)->family == STEP_DISK)
        why = refuse_disk_fault(system, step->disk.kind);
    else if (step->command.count && !is_program(step->command.items[0], system->program))
        why = "the simulator can change a node's arguments, but not its program";
    else if (is_fault && fault->type != RULESET_RESET_PEER &&
             !ruleset_fault_acts_on(fault->type, RULESET_UDP))
        why = "this fault acts on TCP streams, but the simulated network carries packets";
    else if (step_link_has_gateway(step))
        why = "simulated clients have no links, so there is no gateway";
    else if (step->process[0])
        why = "a simulated node has no separate processes";
    else if (fault->match[0])
        why = "simulated packets have no headers for 'match' to inspect";
    else if (ruleset_fault_has_point(fault) || fault->connection)
        why = "a simulated link does not tell connections or requests apart";
    if (!why)
        return 0;
    char place[ERROR_PLACE_MAX];
    snprintf(place, sizeof(place), "line %u, %s", step->line, step->text);
    return error_set_at(
        error, -EOPNOTSUPP, place, "'%s' can't be simulated: %s; use sever run",
        is_fault ? ruleset_fault_type_name(fault->type) : step_action_name(step->action), why);
}

[[nodiscard]]
static int check_built_in(const struct experiment *experiment, struct error *error)
{
    if (experiment->workload.is_absent)
        return error_set_at(error, -EOPNOTSUPP, "workload",
                            "sever sim needs clients: add workload: {kind: register, clients: 3}, "
                            "or use sever run");
    if (experiment->probe_count || !experiment_workload_has_clients(&experiment->workload))
        return error_set_at(
            error, -EOPNOTSUPP, experiment->probe_count ? "probes" : "workload.command",
            "sever sim starts no programs and sends no HTTP requests: use sever run");
    if (experiment_expects(experiment, EXPECT_TRAFFIC))
        return error_set_at(error, -EOPNOTSUPP, "expect",
                            "sever sim cannot check that traffic resumes: use sever run");
    for (size_t i = 0; i < experiment->step_count; i++)
        if (experiment->steps[i].reads_back)
            return error_set_at(
                error, -EOPNOTSUPP, "timeline",
                "sever sim lacks 'until: read back': write 'until: 4 writes', or use sever run");
    if (experiment->audit.invariant)
        return error_set_at(error, -EOPNOTSUPP, "audit",
                            "sever sim cannot run the command of an 'invariant': use sever run");
    if (experiment_is_paced(experiment))
        return error_set_at(error, -EOPNOTSUPP, "timeline",
                            "sever sim has neither 'until: others serve', 'until: steady' nor "
                            "'each_fault': use sever run");
    if (experiment->startup_ns)
        return error_set_at(error, -EOPNOTSUPP, "startup",
                            "this key is for sever run: for sever sim, write 'simulate_startup: "
                            "true' in the cluster instead");
    return check_cluster(&experiment->cluster, error);
}

int sim_check(const struct sim_setup *setup, struct error *error)
{
    const struct experiment *experiment = setup->experiment;
    const struct sim_system *system = setup->system ?: systems[experiment->cluster.system];
    int code = setup->system ? 0 : check_built_in(experiment, error);
    for (size_t i = 0; i < experiment->step_count && code == 0; i++)
        code = check_step(system, &experiment->steps[i], error);
    if (code == 0 && experiment->command_count)
        code = check_step(system, experiment->commands, error);
    if (code || !experiment->nemesis.is_random)
        return code;
    struct experiment listed = *experiment; /* No kind of fault may be dropped silently. */
    listed.nemesis.kinds_are_listed = true;
    return experiment_nemesis_check_kinds(&listed, check_step, system, error);
}

void sim_add_default_faults(struct experiment *experiment)
{
    const struct sim_system *system = systems[experiment->cluster.system];
    struct experiment_nemesis *nemesis = &experiment->nemesis;
    if (nemesis->is_random && !nemesis->kinds_are_listed && system && system->disk_files)
        nemesis->kinds |= 1U << NEMESIS_POWER_OFF;
}

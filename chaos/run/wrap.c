#include "chaos/run/wrap.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/defaults.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/nemesis.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

/* With the time before and after its steps, the record still fits into an experiment. */
#define RECORD_NS (23 * 3600 * NS_PER_S)
enum { STEPS_MAX = 1000, EVENTS_MAX = 10000 };

static bool needs_load(const struct experiment_expectation *expectation)
{
    const struct expectation_type *type = expectation_type_of(expectation->kind);
    return type->demand == DEMAND_EVENTUAL_SERVICE ||
           (type->input != INPUT_ROLES && type->input != INPUT_PROCESSES &&
            type->input != INPUT_LOGS);
}

/* The file's `check` steps go with its timeline. */
static bool is_kept(const struct experiment_expectation *expectation)
{
    return expectation_type_of(expectation->kind)->input != INPUT_CHECKS;
}

static void copy_expectations(const struct run_wrap *wrap, struct experiment *experiment)
{
    experiment->expectations = NULL;
    experiment->expectation_count = 0;
    for (size_t i = 0; i < wrap->written.expectation_count; i++) {
        struct experiment_expectation copy = wrap->written.expectations[i];
        if (!is_kept(&copy) || (!wrap->has_load && needs_load(&copy)))
            continue;
        copy.text = memory_copy_text(copy.text);
        copy.random_faults = false;
        ARRAY_APPEND(experiment->expectations, experiment->expectation_count, copy);
    }
    if (!wrap->has_load || !experiment->expectation_count)
        experiment_imply(experiment, EXPECT_NO_CRASH);
}

void run_wrap_adapt(struct run_context *context, unsigned clients)
{
    struct run_wrap *wrap = context->options.wrap;
    struct experiment *experiment = &context->experiment;
    defaults_follow_start(experiment, NS_PER_S, true); /* Nothing has been measured yet. */
    wrap->written = *experiment;
    experiment->nemesis = (struct experiment_nemesis){0};
    experiment->step_count = experiment->command_count = 0;
    experiment->duration_ns = experiment->startup_ns = 0;
    experiment->random_faults = experiment->has_default_deadline = experiment->has_triggers = false;
    experiment->always_serving = 0;
    experiment->stack.has_default_recovery = false;
    experiment->virtual.has_stalls = false;
    experiment->failure.is_recorded = false;
    if (!experiment->cluster.localhost)
        experiment->cluster.network = EXPERIMENT_LAB;
    copy_expectations(wrap, experiment);
    if (wrap->has_load)
        return;
    experiment->probe_count = 0;
    experiment->probes_health = false;
    experiment->workload = (struct experiment_workload){.kind = EXPERIMENT_PROBES,
                                                        .is_absent = true,
                                                        .clients = clients,
                                                        .weights = {1},
                                                        .side = EXPERIMENT_WITH_ALL};
    memcpy(experiment->workload.port, wrap->written.workload.port, RULESET_NAME_MAX);
    memcpy(experiment->workload.sentinel, wrap->written.workload.sentinel, RULESET_NAME_MAX);
}

bool run_wrap_use_routes(struct run_context *context)
{
    const struct run_wrap *wrap = context->options.wrap;
    const struct experiment_cluster *written = &wrap->written.cluster;
    if (!cluster_type_of(written->network)->relays_streams || written->has_disks || wrap->subnet)
        return false;
    context->experiment.cluster.network = written->network;
    return true;
}

void run_wrap_restore(struct run_context *context)
{
    const struct experiment *written = &context->options.wrap->written;
    struct experiment *experiment = &context->experiment;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        free(experiment->expectations[i].text);
    free(experiment->expectations);
    experiment->expectations = written->expectations;
    experiment->expectation_count = written->expectation_count;
    experiment->step_count = written->step_count;
    experiment->command_count = written->command_count;
    experiment->probe_count = written->probe_count;
    experiment->workload = written->workload;
}

static uint64_t find_longest_record_ns(const struct experiment *experiment)
{
    uint64_t per_hour = 3600 * (uint64_t)experiment->workload.rate_per_s;
    for (size_t i = 0; i < experiment->probe_count; i++)
        per_hour += 3600 * NS_PER_S * experiment->cluster.node_count /
                    experiment->probes[i].workload.interval_ns;
    uint64_t longest_ns =
        per_hour ? 3600 * NS_PER_S * RUN_WRAP_OPERATIONS_MAX / per_hour : RECORD_NS;
    return longest_ns < RECORD_NS ? longest_ns : RECORD_NS;
}

bool run_wrap_is_full(const struct run_context *context, const struct nemesis *nemesis,
                      size_t role_count)
{
    size_t steps, exits;
    const struct periods *periods = nemesis_periods(nemesis);
    nemesis_records(nemesis, &steps);
    nemesis_exits(nemesis, &exits);
    size_t active = 0;
    while (nemesis_rule(nemesis, active, &(size_t){0}))
        active++;
    return steps >= STEPS_MAX + 2 * active ||
           exits + role_count + periods->count + periods->stall_count >= EVENTS_MAX ||
           monotonic_now_ns() - context->report.observed.start_ns >=
               find_longest_record_ns(&context->experiment);
}

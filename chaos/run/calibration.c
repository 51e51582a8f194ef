#include "chaos/run/calibration.h"

#include <errno.h>

#include "chaos/calibration/calibrator.h"
#include "chaos/cluster/client_ports.h"
#include "chaos/cluster/load.h"
#include "chaos/cluster/local/activity.h"
#include "chaos/cluster/traffic.h"
#include "chaos/driver/external/calibrated.h"
#include "chaos/driver/external/write_first.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/process/reach.h"
#include "chaos/run/background.h"
#include "chaos/run/lessons.h"
#include "chaos/run/timeline.h"
#include "chaos/run/watch.h"
#include "chaos/run/workers.h"
#include "chaos/try/checks/stages.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

struct calibrating {
    const struct run *run;
    struct activity *activity; /* This is NULL unless late ports are awaited. */
    uint64_t wait_ns;          /* the latest argument of show_wait */
};

static bool is_starting(void *context, uint64_t quiet_ns)
{
    return activity_is_starting(((struct calibrating *)context)->activity, quiet_ns);
}

static void show_progress(void *context)
{
    const struct calibrating *state = context;
    struct run_watch *watch = state->run->context->options.watch;
    if (state->wait_ns)
        watch_note_activity(watch, "waiting up to %.0f s for a port that serves the client",
                            (double)state->wait_ns / (double)NS_PER_S);
    else
        watch_note_activity(watch, "calibrating the client");
}

static void show_wait(void *context, uint64_t limit_ns)
{
    ((struct calibrating *)context)->wait_ns = limit_ns;
}

static void find_ports(void *context, size_t node, struct port_search *ports)
{
    const struct run *run = ((const struct calibrating *)context)->run;
    cluster_find_client_ports(run->cluster, node, ports);
}

static void find_calls(void *context, node_set *calls)
{
    traffic_find_calls(((const struct calibrating *)context)->run->cluster, calls);
}

static bool has_open_port(void *context)
{
    const struct run *run = ((const struct calibrating *)context)->run;
    return cluster_has_client_port(run->cluster);
}

static struct calibrate_traffic read_traffic(void *context)
{
    const struct run *run = ((const struct calibrating *)context)->run;
    struct client_packets packets = cluster_count_client_packets(run->cluster);
    return (struct calibrate_traffic){.to_nodes = packets.inside,
                                      .to_other_servers =
                                          packets.outside + reach_count_socket_uses(),
                                      .has_unix_server = cluster_has_unix_server(run->cluster)};
}

/* This applies to a closed cluster and to a try. Packets of a client on a node cross no link. */
static bool checks_traffic(const struct run_context *context)
{
    const struct experiment_cluster *cluster = &context->experiment.cluster;
    bool is_try = context->options.lessons != NULL;
    return (cluster->is_closed || is_try) && !cluster->client.on_node;
}

static void print_line(void *context, const char *line)
{
    const struct run *run = ((const struct calibrating *)context)->run;
    event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN, "%s", line);
}

/* The timeouts of a slow client would look like a cluster that does not serve. A write with
 * an unfamiliar response also needs time to be read back. */
static void allow_latency(struct experiment_workload *workload, uint64_t latency_ns,
                          struct text *warnings)
{
    if (4 * latency_ns <= workload->timeout_ns)
        return;
    uint64_t seconds = 5 * latency_ns / NS_PER_S + 1;
    workload->timeout_ns = seconds * NS_PER_S;
    text_append(
        warnings,
        "a write takes %.1f s without any fault, so the workload's timeout was raised to %llu s\n",
        (double)latency_ns / (double)NS_PER_S, (unsigned long long)seconds);
}

/* A command that starts an interpreter could use up the processors, and so cause its own timeouts.
 * The clients get at most half of them. */
static void limit_rate(struct experiment_workload *workload, const struct calibrate_result *result,
                       struct text *warnings)
{
    uint64_t cpu_ns = result->cpu_ns;
    uint64_t budget_ns = workers_count() * NS_PER_S / 2;
    if (workload->rate_per_s == 1 || cpu_ns * workload->rate_per_s <= budget_ns)
        return;
    workload->rate_per_s = (unsigned)(budget_ns / cpu_ns) ?: 1;
    text_append(
        warnings,
        "the write command takes %.2f s of processor time, so the rate was lowered to %u per "
        "second%s%s; a lighter client, such as curl, checks more writes\n",
        (double)cpu_ns / (double)NS_PER_S, workload->rate_per_s, *result->shell_cause ? "; " : "",
        result->shell_cause);
}

static void note_names(struct run *run, const struct calibrator *calibrator,
                       const struct knowledge *knowledge)
{
    struct report *report = &run->context->report;
    if (calibrator->offsets_values)
        report->value_offset = calibrated_find_offset(run->driver_setup.prefix);
    for (size_t i = 0; i < knowledge->accounts.count; i++)
        ARRAY_APPEND(report->accounts, report->account_count,
                     memory_copy_text(knowledge->accounts.names[i]));
}

int run_calibrate_client(struct run *run, struct error *error)
{
    struct experiment *experiment = &run->context->experiment;
    struct run_lessons *lessons = run->context->options.lessons;
    struct calibrate_result result = {0};
    struct calibrating state = {.run = run, .activity = activity_create(run->cluster)};
    const struct calibrate_setup setup = {
        .driver = &run->driver_setup,
        .operations = &calibrate_real_operations,
        .checks = checks_find_calibration(experiment),
        .find_ports = find_ports,
        .find_calls = find_calls,
        .has_open_port = has_open_port,
        .print = print_line,
        .read_traffic = checks_traffic(run->context) ? read_traffic : NULL,
        .is_starting = is_starting,
        .show_progress = show_progress,
        .show_wait = show_wait,
        .context = &state,
        .may_avoid_overwrites = !experiment_expects(experiment, EXPECT_BEHIND),
        .memory = lessons ? &lessons->calibration : NULL,
        .warnings = &run->context->report.verdicts.warnings};
    int code = calibrate_client(&setup, &result, error);
    activity_destroy(state.activity);
    if (lessons && code == -ERESTART) { /* Without the file, the try ends with this error. */
        lessons->wants_new_start = true;
        (void)watch_write_lessons(run->context->options.watch, lessons, &run->context->report,
                                  NULL);
    }
    if (result.clientless)
        experiment->cluster.clientless |= result.clientless;
    programs_calibrated(run->driver_setup.programs)->transcript = &run->context->report.transcript;
    run_note_delay(run, result.delay_ns);
    if (result.knowledge)
        note_names(run, setup.checks.calibrator, result.knowledge);
    if (result.knowledge && setup.checks.calibrator->adapt)
        setup.checks.calibrator->adapt(experiment, result.knowledge);
    experiment->workload.is_insert_only = result.is_insert_only;
    if (result.is_queue)
        experiment_note_queue(experiment);
    if (experiment->cluster.rehearses) {
        experiment->workload.latency_ns = result.latency_ns;
        return code;
    }
    allow_latency(&experiment->workload, result.latency_ns, setup.warnings);
    if (!experiment->virtual.enabled)
        limit_rate(&experiment->workload, &result, setup.warnings);
    return code;
}

void run_begin_first_writes(struct run *run)
{
    const struct experiment_workload *workload = run->driver_setup.workload;
    enum workload_data data = workload_type_of(workload->kind)->data;
    bool has_keys = data == WORKLOAD_DATA_REGISTERS || data == WORKLOAD_DATA_UNIQUE_KEYS;
    if (run->driver_setup.programs && has_keys && experiment_workload_has_clients(workload))
        write_first_allow(run->driver_setup.programs,
                          node_set_all(run->driver_setup.node_count) & ~workload->clientless);
}

void run_end_first_writes(struct run *run)
{
    if (!run->driver_setup.programs)
        return;
    struct write_first *state = programs_write_first(run->driver_setup.programs);
    state->is_allowed = false;
    if (state->is_needed)
        text_append(&run->context->report.verdicts.warnings,
                    "the client cannot read an absent key, so a lost key looks like a failed read: "
                    "add the pattern 'missing', or use a calibrated client\n");
}

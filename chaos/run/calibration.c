#include "chaos/run/calibration.h"

#include "chaos/cluster/client_ports.h"
#include "chaos/driver/calibrate.h"
#include "chaos/run/timeline.h"
#include "proxy/base/monotonic.h"

static void find_ports(void *context, size_t node, struct port_search *ports)
{
    const struct run *run = context;
    cluster_find_client_ports(run->cluster, node, ports);
}

static void print_line(void *context, const char *line)
{
    const struct run *run = context;
    event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN, "%s", line);
}

/* The timeouts of a slow client would look like a cluster that does not serve. */
static void allow_latency(struct experiment_workload *workload, uint64_t latency_ns,
                          struct text *warnings)
{
    if (2 * latency_ns <= workload->timeout_ns)
        return;
    uint64_t seconds = 3 * latency_ns / NS_PER_S + 1;
    workload->timeout_ns = seconds * NS_PER_S;
    text_append(
        warnings,
        "a write takes %.1f s without any fault, so the workload's timeout was raised to %llu s\n",
        (double)latency_ns / (double)NS_PER_S, (unsigned long long)seconds);
}

int run_calibrate_client(struct run *run, struct error *error)
{
    struct experiment *experiment = &run->context->experiment;
    struct calibrate_result result = {0};
    const struct calibrate_setup setup = {.driver = &run->driver_setup,
                                          .find_ports = find_ports,
                                          .print = print_line,
                                          .context = run,
                                          .warnings = &run->context->report.verdicts.warnings};
    int code = calibrate_client(&setup, &result, error);
    if (result.clientless)
        experiment->cluster.clientless |= result.clientless;
    allow_latency(&experiment->workload, result.latency_ns, setup.warnings);
    return code;
}

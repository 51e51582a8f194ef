#include "chaos/cluster/local/procfile_nodes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/service.h"
#include "chaos/experiment/type.h"

#define UNKNOWN_WAIT_NS (15 * NS_PER_S) /* for a line that may be a server or a worker */
#define ANNOUNCE_NS (3 * NS_PER_S)
#define UNLIMITED_NS UINT64_MAX /* The startup fails if its own time ends first. */
enum { PAUSE_MS = 50, PORT_WARNING_S = 20 };

static const struct procfile_line *line_of(const struct real_cluster *cluster, size_t node)
{
    return procfile_find_node(&localhost_of(cluster)->procfile, cluster_node_name(cluster, node));
}

bool procfile_nodes_include(const struct real_cluster *cluster, size_t node)
{
    return line_of(cluster, node) != NULL;
}

const char *procfile_nodes_find_command(const struct real_cluster *cluster, size_t node)
{
    return line_of(cluster, node) ? line_of(cluster, node)->value : NULL;
}

/* ---- what a line is -------------------------------------------------------------------------- */

static bool is_listed_job(const struct real_cluster *cluster, size_t node)
{
    return node_set_has(cluster->experiment->cluster.localhost->jobs, node);
}

static bool has_ports(const struct real_cluster *cluster, size_t node)
{
    return cluster->experiment->cluster.localhost->servers[node].port_count > 0;
}

static bool is_probed(const struct experiment_probe *probe, size_t node)
{
    return !node_set_has(probe->workload.skipped_nodes, node);
}

/* Returns whether the experiment lists a port of the node, or names the node in an HTTP probe. */
static bool is_stated_server(const struct real_cluster *cluster, size_t node)
{
    for (size_t i = 0; i < cluster->experiment->probe_count; i++) {
        const struct experiment_probe *probe = &cluster->experiment->probes[i];
        const char *url = probe->client.requests[EXPERIMENT_REQUEST_READY].url ?: "";
        if (probe->names_nodes && is_probed(probe, node) && strstr(url, "{port"))
            return true;
    }
    return has_ports(cluster, node);
}

static enum service_kind expected_kind(const struct real_cluster *cluster, size_t node)
{
    const struct procfile_line *line = line_of(cluster, node);
    if (is_listed_job(cluster, node))
        return SERVICE_JOB;
    if (is_stated_server(cluster, node))
        return SERVICE_SERVER;
    return service_guess_kind(line->key, line->value);
}

bool procfile_nodes_is_job(const struct real_cluster *cluster, size_t node)
{
    const struct procfile_line *line = line_of(cluster, node);
    return line && (is_listed_job(cluster, node) || strcmp(line->key, SERVICE_RELEASE_LABEL) == 0);
}

/* A job may open a port too, as the Erlang runtime does. */
static bool is_seen_to_serve(const struct real_cluster *cluster, size_t node)
{
    return !procfile_nodes_is_job(cluster, node) &&
           localhost_of(cluster)->view.nodes[node].is_found;
}

/* ---- the startup ----------------------------------------------------------------------------- */

/* Returns how long the startup waits for the line to open a port or to finish. */
static uint64_t choose_wait_ns(const struct real_cluster *cluster, size_t node)
{
    const struct experiment *experiment = cluster->experiment;
    enum service_kind kind = expected_kind(cluster, node);
    uint64_t long_ns = experiment->cluster.ready_within_ns / 2;
    uint64_t short_ns = long_ns < UNKNOWN_WAIT_NS ? long_ns : UNKNOWN_WAIT_NS;
    if (is_listed_job(cluster, node))
        return UNLIMITED_NS;
    if (node_set_has(experiment->cluster.clientless, node))
        return has_ports(cluster, node) ? long_ns : 0;
    if (kind == SERVICE_WORKER)
        return 0;
    if (experiment->workload.is_absent)
        return kind == SERVICE_UNKNOWN ? short_ns : long_ns;
    /* From here on, the run sends requests, which must not come before a server or a migration. */
    if (kind == SERVICE_SERVER || experiment->cluster.has_system)
        return UNLIMITED_NS;
    if (kind == SERVICE_JOB)
        return procfile_nodes_is_job(cluster, node) ? UNLIMITED_NS : long_ns;
    return service_may_listen(line_of(cluster, node)->value) ? long_ns : short_ns;
}

static void print_notice(const struct real_cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void print_notice(const struct real_cluster *cluster, const char *format, ...)
{
    struct text line = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&line, format, arguments);
    va_end(arguments);
    if (cluster->notify)
        cluster->notify(cluster->context, text_get(&line));
    text_free(&line);
}

/* A survey shows no other notices, but it is all that the user of a try sees of the start. */
static void print_warning(const struct real_cluster *cluster, int length, const char *message)
{
    if (cluster->notify)
        print_notice(cluster, "warning: %.*s", length, message);
    else
        fprintf(stderr, "warning: %.*s\n", length, message);
}

static void print_warnings(const struct real_cluster *cluster, const struct procfile *file)
{
    for (const char *at = text_get(&file->warnings), *end; (end = strchr(at, '\n')); at = end + 1)
        print_warning(cluster, (int)(end - at), at);
}

static void explain_files(const struct real_cluster *cluster)
{
    const struct localhost *self = localhost_of(cluster);
    struct text options = {0};
    print_warnings(cluster, &self->procfile);
    print_warnings(cluster, &self->variables);
    text_append(&options, "%s/.foreman", self->directory);
    if (access(options.data, F_OK) == 0)
        print_notice(cluster, "warning: Sever does not read .foreman: each line runs once, and "
                              "PORT in .env sets the first port");
    text_free(&options);
    for (size_t i = 0; i < self->procfile.count; i++) {
        const struct procfile_line *line = &self->procfile.lines[i];
        if (strcmp(line->key, line->node) != 0)
            print_notice(cluster, "the name '%s' is not available, so that line is the node %s",
                         line->key, line->node);
    }
}

static void announce_wait(const struct real_cluster *cluster, size_t node)
{
    static const char *const states[] = {
        [SERVICE_UNKNOWN] = "no port yet (if it needs none, list it in 'without_clients')",
        [SERVICE_SERVER] = "no port yet",
        [SERVICE_WORKER] = "no port yet (if it needs none, list it in 'without_clients')",
        [SERVICE_JOB] = "not finished yet"};
    enum service_kind kind = expected_kind(cluster, node);
    if (kind == SERVICE_UNKNOWN && localhost_of(cluster)->is_wrapped)
        kind = SERVICE_SERVER; /* A wrap may have no file to which the advice could apply. */
    print_notice(cluster, "%-8s running, %s", cluster_node_name(cluster, node), states[kind]);
}

static const char *describe_lack(const struct real_cluster *cluster, size_t node)
{
    return expected_kind(cluster, node) == SERVICE_JOB ? "has not finished" : "has opened no port";
}

[[nodiscard]]
static int report_timeout(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const char *log = cluster->nodes[node].log_path;
    struct text tail = {0};
    cluster_append_log_tail(cluster, log, &tail);
    error_set(error, -ECHILD,
              "%s %s: allow more time, as in ready: {within: 5m}, or %s if it is a worker",
              cluster_node_name(cluster, node), describe_lack(cluster, node),
              is_listed_job(cluster, node) ? "remove it from 'jobs'"
                                           : "list it in 'without_clients'");
    error_append_details(error, " (its log: %s)%s", log, text_get(&tail));
    text_free(&tail);
    return -ECHILD;
}

/* A runtime such as the JVM may open a random port long before its server opens the given one. */
static bool lacks_own_port(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_server *found = &localhost_of(cluster)->view.nodes[node].server;
    return service_uses_port(line_of(cluster, node)->value) &&
           found->random_count == found->port_count;
}

/* Returns whether the startup still waits for the line. Call it until it returns false. */
static bool follow_line(struct real_cluster *cluster, size_t node, uint64_t waited_ns)
{
    struct service_state *service = &cluster->nodes[node].service;
    uint64_t wait_ns = choose_wait_ns(cluster, node);
    if (service->is_finished)
        return false;
    if (is_seen_to_serve(cluster, node)) {
        service->may_finish = false;
        return lacks_own_port(cluster, node) &&
               waited_ns < cluster->experiment->cluster.ready_within_ns / 2;
    }
    if (waited_ns < wait_ns)
        return true;
    if (wait_ns && expected_kind(cluster, node) != SERVICE_UNKNOWN)
        print_notice(cluster, "warning: %s %s, and the startup goes on without waiting for it",
                     cluster_node_name(cluster, node), describe_lack(cluster, node));
    return false;
}

static node_set begin_lines(struct real_cluster *cluster)
{
    node_set lines = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!line_of(cluster, i))
            continue;
        enum service_kind kind = expected_kind(cluster, i);
        bool is_restarted =
            restart_policy_expects(experiment_restart_of(&cluster->experiment->cluster, i), 0);
        cluster->nodes[i].service.may_finish =
            kind == SERVICE_JOB || (kind != SERVICE_SERVER && !is_restarted);
        cluster->nodes[i].service.is_stated_job = procfile_nodes_is_job(cluster, i);
        lines |= node_set_of(i);
    }
    return lines;
}

void procfile_nodes_warn_without_ports(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    if (!self->port_warning_ns || monotonic_now_ns() < self->port_warning_ns)
        return;
    self->port_warning_ns = 0;
    if (self->view.changed_ns)
        return;
    struct text line = {0};
    text_append(&line,
                "no line has opened a port after %d s, and a Procfile needs at least "
                "one that does: if all lines are workers, add the server that they use",
                PORT_WARNING_S);
    print_warning(cluster, (int)line.length, text_get(&line));
    text_free(&line);
}

/* The remaining lines may be workers, which are idle for a good reason. */
static bool may_be_complete(const struct real_cluster *cluster, node_set awaited)
{
    for (; awaited; awaited &= awaited - 1) {
        enum service_kind kind = expected_kind(cluster, node_set_first(awaited));
        if (kind == SERVICE_SERVER || kind == SERVICE_JOB)
            return false;
    }
    return localhost_of(cluster)->view.changed_ns != 0;
}

int procfile_nodes_await(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    struct localhost *self = localhost_of(cluster);
    struct cluster_wait wait = {.what = "waiting for the lines of the Procfile"};
    uint64_t began_ns = monotonic_now_ns();
    node_set awaited = begin_lines(cluster), announced = 0;
    if (!awaited)
        return 0;
    explain_files(cluster);
    self->port_warning_ns = began_ns + PORT_WARNING_S * NS_PER_S;
    for (;;) {
        int code = cluster_pause(cluster, PAUSE_MS, error) ?: cluster_check_alive(cluster, error);
        if (code == 0 && !may_be_complete(cluster, awaited))
            code = localhost_check_idle_start(cluster, error);
        if (code < 0)
            return code;
        census_read(self->census, &self->view, &self->notices);
        uint64_t waited_ns = monotonic_now_ns() - began_ns;
        for (size_t i = 0; i < cluster->node_count; i++) {
            if (node_set_has(awaited, i))
                node_set_put(&awaited, i, follow_line(cluster, i, waited_ns));
            if (waited_ns >= ANNOUNCE_NS && node_set_has(awaited & ~announced, i)) {
                announce_wait(cluster, i);
                announced |= node_set_of(i);
            }
        }
        if (!awaited)
            return 0;
        size_t first = node_set_first(awaited);
        if (monotonic_now_ns() >= deadline_ns)
            return report_timeout(cluster, first, error);
        procfile_nodes_warn_without_ports(cluster);
        cluster_report_wait_with_log(cluster, &wait, cluster->nodes[first].log_path);
    }
}

bool procfile_nodes_are_settled(const struct real_cluster *cluster)
{
    return localhost_of(cluster)->procfile.count == cluster->node_count;
}

/* ---- after the startup ----------------------------------------------------------------------- */

/* This has the effect of listing the nodes in `without_clients` as non-voting. */
static void exclude_from_requests(struct experiment *experiment, node_set nodes)
{
    struct experiment_cluster *section = &experiment->cluster;
    nodes &= ~section->clientless;
    if ((section->clientless | nodes) == node_set_all(section->node_count))
        return;
    section->clientless |= nodes;
    section->non_voters |= nodes;
    section->unqueried |= nodes;
    if (experiment_workload_has_clients(&experiment->workload))
        experiment->workload.clientless |= nodes;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (!experiment->probes[i].names_nodes)
            experiment->probes[i].workload.skipped_nodes |= nodes;
}

void procfile_nodes_classify(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    struct experiment *experiment = self->experiment;
    node_set workers = 0, daemons = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct service_state *service = &cluster->nodes[i].service;
        node_set_put(&daemons, i,
                     experiment_server_is_worker(&self->section->localhost->servers[i]));
        if (!line_of(cluster, i))
            continue;
        if (service->is_finished && !service->has_outlasted_startup)
            self->section->localhost->jobs |= node_set_of(i);
        else if (is_seen_to_serve(cluster, i))
            service->may_finish = false;
        else if (!has_ports(cluster, i))
            workers |= node_set_of(i);
    }
    exclude_from_requests(experiment, self->section->localhost->jobs | daemons);
    /* In a wrap, a line may still open a port, so discovery keeps deciding which nodes vote. */
    if (!self->grows)
        exclude_from_requests(experiment, workers);
}

bool procfile_nodes_describe(const struct real_cluster *cluster, size_t node, struct text *out)
{
    const struct experiment *experiment = cluster->experiment;
    bool is_finished = cluster->nodes[node].service.is_finished;
    if (!line_of(cluster, node) || (has_ports(cluster, node) && !is_finished))
        return false;
    bool is_left_out = experiment->probe_count > 0;
    for (size_t i = 0; i < experiment->probe_count; i++)
        is_left_out &= !is_probed(&experiment->probes[i], node);
    const char *state = "running, no port";
    if (is_finished)
        state = "finished";
    else if (is_left_out)
        state = "no port, so it is not probed";
    else if (expected_kind(cluster, node) == SERVICE_SERVER)
        state = "running, no port yet";
    text_append(out, "%-8s %s", cluster_node_name(cluster, node), state);
    return true;
}

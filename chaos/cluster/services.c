#include "chaos/cluster/services.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/json_text.h"

#define LEAST_PATIENCE_NS (10 * NS_PER_S)
#define NEXT_PORT_NS (5 * NS_PER_S) /* A server opens its ports in quick succession. */
#define NOTABLE_HOLD_NS NS_PER_S    /* Docker itself takes about this long to start a container. */
enum { PAUSE_MS = 20 };

static const struct experiment_settings *settings_of(const struct real_cluster *cluster, size_t i)
{
    return &cluster->experiment->cluster.launches[i].settings;
}

/* The experiment may have replaced the node's ports. */
static uint64_t find_published(const struct real_cluster *cluster, size_t node, json_t *entries)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    uint64_t ports = 0;
    json_t *entry;
    size_t k;
    json_array_foreach(entries, k, entry)
    {
        for (size_t i = 0; i < section->port_count; i++)
            if (strcmp(json_text_at(entry, "node"), section->nodes[node]) == 0 &&
                json_integer_value(json_object_get(entry, "port")) == section->ports[i].port)
                ports |= UINT64_C(1) << i;
    }
    return ports & settings_of(cluster, node)->ports;
}

static bool may_finish(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return !settings_of(cluster, node)->ports && !cluster->nodes[node].health.arguments &&
           !node_set_has(section->order.must_listen, node) &&
           !restart_policy_expects(experiment_restart_of(section, node), 0) &&
           !(section->has_system && cluster_is_queried(cluster, node));
}

void services_prepare(struct real_cluster *cluster)
{
    const char *text = cluster->experiment->stack.text;
    json_t *stack = text ? json_loads(text, 0, NULL) : NULL;
    for (size_t i = 0; stack && i < cluster->node_count; i++) {
        struct service_state *service = &cluster->nodes[i].service;
        const char *name = cluster_node_name(cluster, i);
        service->is_store = json_object_get(json_object_get(stack, "stores"), name) != NULL;
        service->may_finish = may_finish(cluster, i);
        service->is_named_like_job =
            json_is_true(json_object_get(json_object_get(stack, "guessed"), name));
        service->published = find_published(cluster, i, json_object_get(stack, "published"));
    }
    json_decref(stack);
}

/* ---- finishing ------------------------------------------------------------------------------- */

bool services_has_done_its_work(const struct real_cluster *cluster, size_t node)
{
    const struct process *process = &cluster->nodes[node].process;
    return cluster->nodes[node].service.may_finish && !process->running && process->status == 0;
}

bool services_absorb_exit(struct real_cluster *cluster, size_t node)
{
    if (!services_has_done_its_work(cluster, node))
        return false;
    cluster->nodes[node].service.is_finished = true;
    cluster->nodes[node].service.finished_ns = monotonic_now_ns();
    cluster_plan_restart(cluster, node, UINT64_MAX);
    return true;
}

node_set services_find_finished(const struct real_cluster *cluster)
{
    node_set nodes = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&nodes, i, cluster->nodes[i].service.is_finished);
    return nodes;
}

int services_pause(struct real_cluster *cluster, int pause_ms, struct error *error)
{
    int code = cluster_pause(cluster, pause_ms, error) ?: cluster_check_alive(cluster, error);
    return code == -EHOSTUNREACH ? -ETIMEDOUT : code;
}

static uint64_t patience_ns(const struct real_cluster *cluster)
{
    uint64_t third_ns = cluster->experiment->cluster.ready_within_ns / 3;
    return third_ns > LEAST_PATIENCE_NS ? third_ns : LEAST_PATIENCE_NS;
}

static bool is_awaited_job(const struct real_cluster *cluster, size_t i)
{
    const struct cluster_node *node = &cluster->nodes[i];
    return node->service.may_finish && node->service.is_named_like_job && !node->must_listen &&
           !node->service.is_finished && cluster_node_state(cluster, i) == CLUSTER_RUNNING;
}

int services_await_jobs(struct real_cluster *cluster, struct error *error)
{
    uint64_t until_ns = monotonic_now_ns() + cluster->experiment->cluster.ready_within_ns / 3;
    char what[RULESET_NAME_MAX + 40];
    struct cluster_wait wait = {.what = what};
    int code = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        snprintf(what, sizeof(what), "waiting for %s to finish", cluster_node_name(cluster, i));
        while (code == 0 && is_awaited_job(cluster, i) && monotonic_now_ns() < until_ns) {
            cluster_report_wait(cluster, &wait);
            code = services_pause(cluster, PAUSE_MS, error);
        }
    }
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct service_state *service = &cluster->nodes[i].service;
        service->has_outlasted_startup = !service->is_finished;
        if (!service->is_finished && cluster->nodes[i].must_listen) /* It is a server. */
            service->may_finish = false;
    }
    if (code == 0 && cluster->node_count &&
        services_find_finished(cluster) == node_set_all(cluster->node_count))
        return error_set(error, -ECHILD,
                         "every service has finished with status 0: add one that keeps running");
    return code == -ETIMEDOUT ? 0 : code;
}

/* ---- dependencies ---------------------------------------------------------------------------- */

bool services_have_ports_settled(struct real_cluster *cluster, size_t node)
{
    struct service_state *service = &cluster->nodes[node].service;
    uint64_t declared = settings_of(cluster, node)->ports, now_ns = monotonic_now_ns();
    uint64_t opened = cluster_find_listening(cluster, node, declared & ~service->open_ports);
    if (opened || !service->ports_changed_ns)
        service->ports_changed_ns = now_ns;
    service->open_ports |= opened;
    return service->open_ports == declared ||
           now_ns >= service->ports_changed_ns +
                         (service->open_ports ? NEXT_PORT_NS : patience_ns(cluster));
}

static void note_hold(struct real_cluster *cluster, size_t node, size_t dependency)
{
    struct service_state *service = &cluster->nodes[node].service;
    uint64_t opened_ns = cluster->nodes[dependency].service.ports_changed_ns;
    service->due_ns = service->due_ns ?: monotonic_now_ns();
    if (opened_ns > service->due_ns + service->held_ns) {
        service->held_ns = opened_ns - service->due_ns;
        service->held_by = dependency;
    }
}

bool services_may_start(struct real_cluster *cluster, size_t node)
{
    const struct experiment *experiment = cluster->experiment;
    const node_set *after = experiment->cluster.order.after[node];
    bool may_start = true;
    if (!experiment->stack.text)
        return true;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!node_set_has(after[AFTER_STARTED] | after[AFTER_HEALTHY], i) ||
            cluster->nodes[i].was_skipped)
            continue;
        may_start &= services_have_ports_settled(cluster, i);
        if (!node_set_has(after[AFTER_HEALTHY], i))
            note_hold(cluster, node, i);
    }
    return may_start;
}

void services_explain_early_exit(struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    const node_set *after = section->order.after[node];
    for (size_t i = 0; section->is_stack && i < cluster->node_count; i++) {
        if (!node_set_has(after[AFTER_STARTED] & ~after[AFTER_HEALTHY], i) ||
            cluster->nodes[i].service.is_finished || cluster_listens(cluster, i, 0))
            continue;
        error_append_details(error,
                             "; %s was not listening yet, and a plain 'depends_on' does not wait "
                             "for that: use 'condition: service_healthy' or a restart policy",
                             cluster_node_name(cluster, i));
        return;
    }
}

/* The dependency owes the ports that it had opened before. */
static bool is_back(struct real_cluster *cluster, size_t i, bool must_be_healthy)
{
    const struct cluster_node *node = &cluster->nodes[i];
    if (node->service.is_finished || node->was_skipped)
        return true;
    return cluster_node_state(cluster, i) == CLUSTER_RUNNING && !node->restart_ns &&
           cluster_find_listening(cluster, i, node->service.open_ports) ==
               node->service.open_ports &&
           (!node->must_listen || cluster_listens(cluster, i, 0)) &&
           (!must_be_healthy || health_has_passed(cluster, i));
}

static bool are_back(struct real_cluster *cluster, size_t node, node_set dependencies)
{
    node_set healthy = cluster->experiment->cluster.order.after[node][AFTER_HEALTHY];
    for (size_t i = 0; i < cluster->node_count; i++)
        if (node_set_has(dependencies, i) && !is_back(cluster, i, node_set_has(healthy, i)))
            return false;
    return true;
}

bool services_are_dependencies_back(struct real_cluster *cluster, size_t node)
{
    return are_back(cluster, node, stack_find_restart_dependencies(cluster->experiment, node));
}

/* A running service may be unhealthy until its own dependencies are back. It is still awaited if it
 * has not opened its ports yet, because it is returning too. */
static bool is_kept_down(struct real_cluster *cluster, size_t node)
{
    node_set stopped = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&stopped, i,
                     cluster_node_state(cluster, i) != CLUSTER_RUNNING &&
                         !cluster->nodes[i].was_skipped);
    return node_set_has(stopped, node) ||
           (stopped & stack_add_dependencies(cluster->experiment, node_set_of(node)) &&
            is_back(cluster, node, false));
}

bool services_may_restart(struct real_cluster *cluster, size_t node)
{
    node_set awaited = stack_find_restart_dependencies(cluster->experiment, node);
    for (size_t i = 0; cluster->nodes[node].service.is_restart_scripted && i < cluster->node_count;
         i++)
        if (node_set_has(awaited, i) && is_kept_down(cluster, i))
            node_set_put(&awaited, i, false);
    return are_back(cluster, node, awaited);
}

/* ---- the verdict ----------------------------------------------------------------------------- */

uint64_t services_find_late_finish(const struct real_cluster *cluster, size_t node)
{
    const struct service_state *service = &cluster->nodes[node].service;
    return service->has_outlasted_startup ? service->finished_ns : 0;
}

/* A restart policy would make up for a start that comes too early. The text has no times, so that
 * the warnings of several seeds are equal. */
static void warn_of_holds(const struct real_cluster *cluster, struct text *warnings)
{
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++) {
        const struct service_state *service = &cluster->nodes[i].service;
        if (service->held_ns > NOTABLE_HOLD_NS &&
            !experiment_restart_of(&cluster->experiment->cluster, i)->delay_ns)
            text_append(
                warnings,
                "%s was started only after %s had opened its ports, which Compose does not "
                "wait for: unless it retries its first connection, give it a restart policy "
                "or 'condition: service_healthy'\n",
                cluster_node_name(cluster, i), cluster_node_name(cluster, service->held_by));
    }
}

void services_warn(const struct real_cluster *cluster, uint64_t start_ns, struct text *warnings)
{
    const struct experiment_words *without = &cluster->experiment->stack.without;
    for (size_t i = 0; i < without->count; i++)
        text_append(warnings, "%s%s%s", i ? ", " : "the stack ran without ", without->items[i],
                    i + 1 < without->count ? "" : ", which the key 'without' leaves out\n");
    warn_of_holds(cluster, warnings);
    for (size_t i = 0; i < cluster->node_count; i++) {
        uint64_t finished_ns = cluster->nodes[i].service.finished_ns;
        if (finished_ns && !cluster->nodes[i].service.is_stated_job)
            text_append(warnings, "%s finished with status 0 %s\n", cluster_node_name(cluster, i),
                        start_ns && finished_ns > start_ns
                            ? "after the startup"
                            : "during the startup, and counts as a job");
    }
}

static bool is_checked(const struct real_cluster *cluster, size_t node)
{
    const struct experiment *experiment = cluster->experiment;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (!experiment->probes[i].is_ports &&
            !node_set_has(experiment->probes[i].workload.skipped_nodes, node))
            return true;
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (expectation_type_of(experiment->expectations[i].kind)->input == INPUT_TRAFFIC &&
            strcmp(experiment->expectations[i].node, cluster_node_name(cluster, node)) == 0)
            return true;
    return cluster->nodes[node].health.arguments || cluster->nodes[node].service.finished_ns ||
           published_has_served(cluster, node) || cluster->nodes[node].published.is_omitted ||
           (experiment->cluster.has_system && cluster_is_queried(cluster, node));
}

/* Only the user knows which services a command checks. */
static bool knows_checked_services(const struct experiment *experiment)
{
    bool has_services =
        experiment->cluster.is_stack || experiment_has_procfile(&experiment->cluster);
    return has_services && !experiment->workload.command.count;
}

void services_warn_of_errors(const struct real_cluster *cluster, struct text *warnings)
{
    if (knows_checked_services(cluster->experiment))
        published_warn_of_errors(cluster, warnings);
}

void services_warn_of_unchecked(const struct real_cluster *cluster, struct text *warnings)
{
    const struct experiment *experiment = cluster->experiment;
    struct text names = {0};
    if (!knows_checked_services(experiment))
        return;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (!is_checked(cluster, i))
            text_append(&names, "%s%s", names.length ? ", " : "", cluster_node_name(cluster, i));
    if (names.length)
        text_append(warnings,
                    "nothing checked %s, so only an exit or a closed port is noticed there: add a "
                    "%sprobe or a workload\n",
                    text_get(&names), experiment->cluster.localhost ? "" : "health check, a ");
    text_free(&names);
}

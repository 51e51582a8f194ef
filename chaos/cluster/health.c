#include "chaos/cluster/health.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/internal.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"

#define RETRY_NS (100 * NS_PER_MS)
#define FOLLOW_NS (2 * NS_PER_S)
#define LONGEST_REST_NS (10 * NS_PER_S)
enum { POLL_MS = 5 };
/* A rest is this many times the cost. That after a failure delays the news of a recovery. */
enum { REST_AFTER_SUCCESS = 9, REST_AFTER_FAILURE = 2 };

static const struct experiment_health *settings_of(const struct real_cluster *cluster, size_t node)
{
    return &cluster->experiment->cluster.launches[node].settings.health;
}

/* An image's test is ["NONE"], ["CMD", ARGUMENT...] or ["CMD-SHELL", SCRIPT]. */
static void take_from_image(const struct real_cluster *cluster, size_t node, struct health *health)
{
    const json_t *configuration = cluster->nodes[node].image_configuration;
    const json_t *test = json_object_get(json_object_get(configuration, "Healthcheck"), "Test");
    struct text log = {0};
    if (json_array_size(test) < 2)
        return;
    if (strcmp(json_string_value(json_array_get(test, 0)) ?: "", "CMD-SHELL") == 0) {
        placeholders_add_word(&health->arguments, memory_copy_text("/bin/sh"));
        placeholders_add_word(&health->arguments, memory_copy_text("-c"));
    }
    for (size_t i = 1; i < json_array_size(test); i++)
        placeholders_add_word(&health->arguments,
                              memory_copy_text(json_string_value(json_array_get(test, i)) ?: ""));
    text_append(&log, "%s/%s/health.log", cluster->directory, cluster_node_name(cluster, node));
    health->log_path = log.data;
}

int health_prepare(struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct experiment_health *settings = settings_of(cluster, node);
    struct health *health = &cluster->nodes[node].health;
    if (settings->command.count)
        return cluster_prepare_program(cluster, node, &settings->command, "cluster.health",
                                       "health", &health->arguments, &health->log_path, error);
    if (!settings->is_off)
        take_from_image(cluster, node, health);
    if (settings->is_given && !health->arguments)
        return error_set_at(error, -EINVAL, "cluster.health",
                            "%s has no image with a health check: add 'command'",
                            cluster_node_name(cluster, node));
    return 0;
}

void health_free(struct health *health)
{
    process_kill(&health->attempt.process);
    placeholders_free_words(health->arguments);
    free(health->log_path);
}

static uint64_t choose_rest_ns(uint64_t cpu_ns, bool has_passed)
{
    uint64_t rest_ns = cpu_ns * (has_passed ? REST_AFTER_SUCCESS : REST_AFTER_FAILURE);
    return rest_ns < LONGEST_REST_NS ? rest_ns : LONGEST_REST_NS;
}

/* Begins or continues an attempt. Returns -EINPROGRESS while it runs, and 0 if it has passed. */
[[nodiscard]]
static int advance(const struct real_cluster *cluster, size_t index, struct health_attempt *attempt)
{
    struct cluster_node *node = &cluster->nodes[index];
    struct process *process = &attempt->process;
    char status[64];
    int code = 0;
    if (!process->pid)
        attempt->began_ns = monotonic_now_ns();
    if (cluster_node_state(cluster, index) != CLUSTER_RUNNING || node->restart_ns != 0 ||
        atomic_load(&node->since_ns) > attempt->began_ns)
        code = error_set(&attempt->failure, -ESRCH, "the node is down or paused");
    else if (!process->pid)
        code = cluster->owned->start_health_check(cluster, node, process, &attempt->failure)
                   ?: -EINPROGRESS;
    else if (process_poll(process))
        code = monotonic_now_ns() < attempt->began_ns + settings_of(cluster, index)->timeout_ns
                   ? -EINPROGRESS
                   : error_set(&attempt->failure, -ETIMEDOUT, "the health check timed out");
    else if (process->status != 0)
        code = error_set(&attempt->failure, -ECHILD, "the health check failed, %s",
                         process_describe_status(process->status, status, sizeof(status)));
    if (code == -EINPROGRESS)
        return code;
    bool has_run = process->pid != 0;
    process_kill(process);
    attempt->ended_ns = monotonic_now_ns();
    attempt->rest_ns = has_run ? choose_rest_ns(process->cpu_ns, code == 0) : 0;
    return code;
}

static void repeat_check(struct real_cluster *cluster, size_t node, uint64_t interval_ns)
{
    struct health *health = &cluster->nodes[node].health;
    const struct health_attempt *last = &health->attempt;
    uint64_t now_ns = monotonic_now_ns();
    bool is_rested = now_ns >= last->ended_ns + last->rest_ns ||
                     last->ended_ns < atomic_load(&cluster->nodes[node].since_ns);
    bool is_due = last->process.pid || (is_rested && now_ns >= last->began_ns + interval_ns);
    int code = is_due ? advance(cluster, node, &health->attempt) : -EINPROGRESS;
    if (code == -EINPROGRESS)
        return;
    health->passed_ns = code == 0 ? monotonic_now_ns() : 0;
    health->is_doubted = false;
}

static bool is_healthy(const struct cluster_node *node)
{
    return !node->health.arguments || node->health.passed_ns > atomic_load(&node->since_ns);
}

bool health_has_passed(struct real_cluster *cluster, size_t node)
{
    const struct cluster_node *subject = &cluster->nodes[node];
    if (!is_healthy(subject) || subject->health.is_doubted)
        repeat_check(cluster, node, RETRY_NS);
    return is_healthy(subject) && !subject->health.is_doubted;
}

void health_doubt(struct health *health)
{
    if (!health->passed_ns || health->is_doubted)
        return;
    process_kill(&health->attempt.process);
    health->attempt = (struct health_attempt){0};
    health->is_doubted = true;
}

bool health_follow(struct real_cluster *cluster, size_t node)
{
    uint64_t interval_ns = settings_of(cluster, node)->interval_ns;
    if (interval_ns < FOLLOW_NS || !is_healthy(&cluster->nodes[node]))
        interval_ns = FOLLOW_NS;
    if (cluster->nodes[node].health.arguments)
        repeat_check(cluster, node, interval_ns);
    return is_healthy(&cluster->nodes[node]);
}

[[nodiscard]]
static int run_check(const struct real_cluster *cluster, size_t node, int abort_fd,
                     uint64_t *rest_ns, struct error *error)
{
    struct health_attempt attempt = {0};
    struct pollfd interruption = {.fd = abort_fd, .events = POLLIN};
    int code = 0;
    while (cluster->nodes[node].health.arguments &&
           (code = advance(cluster, node, &attempt)) == -EINPROGRESS) {
        if (poll(&interruption, 1, POLL_MS) == 1) {
            process_kill(&attempt.process);
            return error_set(error, -ECANCELED, "interrupted");
        }
    }
    *error = attempt.failure;
    *rest_ns = attempt.rest_ns;
    return code;
}

int health_check(const struct real_cluster *cluster, size_t node, int abort_fd, struct error *error)
{
    return run_check(cluster, node, abort_fd, &(uint64_t){0}, error);
}

/* ---- as a probe ------------------------------------------------------------------------------ */

struct prober {
    struct driver_endpoint endpoint;
    uint64_t rest_ns;
};

static void *open_probe(const struct driver_endpoint *endpoint)
{
    return memory_copy(&(struct prober){.endpoint = *endpoint}, 1, sizeof(struct prober));
}

/* Each node has its own timeout, which replaces the deadline. */
static int send_probe(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    struct prober *prober = client;
    const struct driver_endpoint *endpoint = &prober->endpoint;
    struct error error = {0};
    (void)deadline_ns;
    int code =
        run_check(endpoint->context, endpoint->node, endpoint->abort_fd, &prober->rest_ns, &error);
    operation->outcome = HISTORY_OK;
    if (code < 0)
        outcome_refuse(operation, error.message);
    return code == -ETIMEDOUT || code == -ECANCELED ? code : 0;
}

/* The user may have chosen the interval, or may expect something that needs every sample. */
static uint64_t find_rest_ns(void *client)
{
    const struct prober *prober = client;
    const struct real_cluster *cluster = prober->endpoint.context;
    const struct experiment *experiment = cluster->experiment;
    const struct experiment_health *settings = settings_of(cluster, prober->endpoint.node);
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (experiment->expectations[i].of_probes &&
            !experiment->expectations[i].has_default_deadline &&
            expectation_type_of(experiment->expectations[i].kind)->demand !=
                DEMAND_EVENTUAL_SERVICE)
            return 0;
    return settings->has_interval || prober->rest_ns < settings->interval_ns ? 0 : prober->rest_ns;
}

const struct driver health_driver = {
    .open = open_probe, .close = free, .operate = send_probe, .rest_ns = find_rest_ns};

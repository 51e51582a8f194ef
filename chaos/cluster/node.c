/* Implements the operations on a node that are the same for every kind of cluster. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "chaos/cluster/commands.h"
#include "chaos/cluster/environment.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/membership.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/inherit.h"
#include "proxy/base/monotonic.h"

enum { QUICK_RESTARTS = 10 }; /* A service that keeps failing to start then slows down. */

int cluster_make_directories(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    struct text node_directory = {0}, data = {0}, log = {0};
    char own[PATH_MAX];
    text_append(&node_directory, "%s/%s", cluster->directory, cluster_node_name(cluster, i));
    text_append(&data, "%s/data", text_get(&node_directory));
    text_append(&log, "%s/log", text_get(&node_directory));
    node->directory = data.data;
    node->log_path = log.data;
    bool made = mkdir(cluster_own_path(cluster, text_get(&node_directory), own), 0755) == 0 &&
                mkdir(cluster_own_path(cluster, node->directory, own), 0755) == 0;
    text_free(&node_directory);
    if (!made)
        return error_set_at(error, -errno, node->directory, "can't be created: %s",
                            strerror(errno));
    return 0;
}

void cluster_free_nodes(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        cluster_end_silence_test(&cluster->nodes[i]);
    commands_free(cluster);
    cluster_free_requests(cluster);
    cluster_clients_free(cluster);
    if (cluster->owned)
        cluster->owned->destroy(cluster);
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        free(node->listeners);
        free(node->resolver_directory);
        free(node->directory);
        free(node->log_path);
    }
}

/* Responses to earlier requests no longer describe the node. */
void cluster_set_state(struct cluster_node *node, enum cluster_node_state state)
{
    atomic_store(&node->since_ns, monotonic_now_ns());
    atomic_store(&node->state, state);
}

bool cluster_is_queried(const struct real_cluster *cluster, size_t node)
{
    return !node_set_has(cluster->experiment->cluster.unqueried, node);
}

void cluster_inherit_environment(const struct real_cluster *cluster, const char *user,
                                 char ***words)
{
    const struct text *hosts = &cluster->reachable_hosts;
    char **own = NULL;
    environment_inherit(user, &own);
    for (char **variable = own; variable && *variable; variable++)
        if (!hosts->length || inherit_variable(*variable, text_get(hosts)))
            environment_add_all((char *[]){*variable, NULL}, words);
    placeholders_free_words(own);
}

void cluster_kill_sidecars(struct cluster_node *node)
{
    for (size_t k = 0; k < node->sidecar_count; k++)
        process_kill(&node->sidecars[k].process);
}

int cluster_exit_status(int wait_status)
{
    return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : -1;
}

void cluster_plan_restart(struct real_cluster *cluster, size_t i, uint64_t at_ns)
{
    struct cluster_node *node = &cluster->nodes[i];
    process_kill(&node->process);
    cluster_kill_sidecars(node);
    node->restart_ns = at_ns;
    cluster_set_state(node, CLUSTER_RUNNING);
}

bool cluster_apply_restart_policy(struct real_cluster *cluster, size_t i)
{
    const struct restart_policy *policy = experiment_restart_of(&cluster->experiment->cluster, i);
    struct cluster_node *node = &cluster->nodes[i];
    bool applies = restart_policy_applies(policy, cluster_exit_status(node->status)) &&
                   restart_policy_attempt(policy, 0, &node->restarts);
    uint64_t delay_ns = node->restarts.delay_ns;
    if (node->early_restarts >= QUICK_RESTARTS && delay_ns < NS_PER_S &&
        cluster->experiment->stack.text)
        delay_ns = NS_PER_S;
    if (applies)
        cluster_plan_restart(cluster, i, monotonic_now_ns() + delay_ns);
    return applies;
}

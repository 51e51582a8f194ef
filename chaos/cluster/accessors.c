/* Provides read-only information about a cluster. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/process/log_tail.h"

static uint16_t find_port(const struct experiment_cluster *cluster, size_t node, const char *name)
{
    for (size_t i = 0; i < cluster->port_count; i++) {
        if (strcmp(cluster->ports[i].name, name) == 0)
            return experiment_port_of(cluster, node, i);
    }
    return 0;
}

uint16_t cluster_workload_port(const struct experiment *experiment, size_t node)
{
    return experiment->workload.node_ports[node]
               ?: find_port(&experiment->cluster, node, experiment->workload.port);
}

uint16_t cluster_sentinel_port(const struct real_cluster *cluster, size_t node)
{
    return find_port(&cluster->experiment->cluster, node, cluster->experiment->workload.sentinel);
}

struct programs *cluster_programs(const struct real_cluster *cluster)
{
    return cluster->programs;
}

const char *cluster_own_path(const struct real_cluster *cluster, const char *path, char *buffer)
{
    snprintf(buffer, PATH_MAX, "/proc/self/fd/%d%s", cluster->directory_fd,
             path + strlen(cluster->directory));
    return buffer;
}

void cluster_append_exit_reason(const struct real_cluster *cluster, const struct process *process,
                                const char *path, int status, struct cluster_node *node,
                                struct text *description)
{
    char own[PATH_MAX];
    struct text message = {0};
    int crash_signal =
        process_append_exit_reason(cluster_own_path(cluster, path, own), process->log_offset,
                                   status, description, node ? &message : NULL);
    if (node) {
        snprintf(node->exit_message, sizeof(node->exit_message), "%s", text_get(&message));
        node->exit_signal = crash_signal;
    }
    text_free(&message);
}

void cluster_append_log_tail(const struct real_cluster *cluster, const char *path,
                             struct text *message)
{
    char own[PATH_MAX];
    process_append_log_tail(cluster_own_path(cluster, path, own), message);
}

int cluster_check_view(const struct real_cluster *cluster, struct error *error)
{
    const struct text *failure = &cluster->view_failure;
    return failure->length ? error_set(error, -EOPNOTSUPP, "%s", failure->data) : 0;
}

int cluster_check_severd(struct real_cluster *cluster, struct error *error)
{
    int code = severd_check(&cluster->severd, error) ?: cluster_check_view(cluster, error);
    return code < 0 || !cluster->owned ? code : cluster->owned->check_disks(cluster, error);
}

struct wire_client *cluster_client(struct real_cluster *cluster)
{
    return cluster->client;
}

void cluster_describe_network(const struct real_cluster *cluster, struct text *out)
{
    cluster->backend->describe(cluster, out);
}

void cluster_describe_access(const struct real_cluster *cluster, struct text *out)
{
    cluster->backend->describe_access(cluster, out);
}

size_t cluster_client_node_count(const struct real_cluster *cluster)
{
    return cluster->client_node_count;
}

size_t cluster_node_count(const struct real_cluster *cluster)
{
    return cluster->node_count;
}

const char *cluster_node_name(const struct real_cluster *cluster, size_t node)
{
    return cluster->experiment->cluster.nodes[node];
}

enum cluster_node_state cluster_node_state(const struct real_cluster *cluster, size_t node)
{
    return (enum cluster_node_state)atomic_load(&cluster->nodes[node].state);
}

const struct address *cluster_public_addresses(const struct real_cluster *cluster)
{
    return cluster->public_addresses;
}

const struct address *cluster_private_address(const struct real_cluster *cluster, size_t node)
{
    const struct cluster_location *location = cluster->nodes[node].location;
    return location ? &location->address : &cluster->nodes[node].private_address;
}

const struct address *cluster_client_addresses(const struct real_cluster *cluster)
{
    return cluster->client_addresses;
}

json_t *cluster_severd_status(const struct real_cluster *cluster)
{
    return cluster->status;
}

const char *cluster_node_address(const struct real_cluster *cluster, size_t node)
{
    return cluster->places[node].own;
}

int64_t cluster_node_log_size(const struct real_cluster *cluster, size_t node, size_t process)
{
    struct stat log;
    const char *path = cluster_log_path_at(&cluster->nodes[node], process);
    if (!path)
        return -1;
    const char *relative = path + strlen(cluster->directory) + 1;
    return fstatat(cluster->directory_fd, relative, &log, AT_SYMLINK_NOFOLLOW) ? -1 : log.st_size;
}

pid_t cluster_node_pid(const struct real_cluster *cluster, size_t node)
{
    return cluster->nodes[node].process.pid;
}

int cluster_node_status(const struct real_cluster *cluster, size_t node)
{
    return cluster->nodes[node].status;
}

int cluster_go_to_node(const struct real_cluster *cluster, size_t node, struct error *error)
{
    return cluster->backend->go_to_node ? cluster->backend->go_to_node(cluster, node, error) : 0;
}

int cluster_go_to_client(const struct real_cluster *cluster, unsigned client, struct error *error)
{
    return cluster->backend->go_to_client ? cluster->backend->go_to_client(cluster, client, error)
                                          : 0;
}

void cluster_append_side(const struct real_cluster *cluster, size_t node, json_t *group)
{
    json_array_append_new(group, json_string(cluster_node_name(cluster, node)));
    if (cluster->backend->append_clients)
        cluster->backend->append_clients(cluster, node, group);
}

int cluster_check_interception(struct real_cluster *cluster, bool faulty, struct error *error)
{
    return cluster->backend->check_interception
               ? cluster->backend->check_interception(cluster, faulty, error)
               : 0;
}

int cluster_check_bypass(struct real_cluster *cluster, struct error *error)
{
    return cluster->backend->check_bypass ? cluster->backend->check_bypass(cluster, error) : 0;
}

const char *cluster_fault_unavailable(const struct real_cluster *cluster,
                                      const struct ruleset_fault *fault)
{
    return cluster->backend->unavailable ? cluster->backend->unavailable(cluster, fault) : NULL;
}

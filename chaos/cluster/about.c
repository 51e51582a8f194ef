/* Provides read-only information about a cluster. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/cluster/internal.h"
#include "chaos/cluster/network.h"
#include "chaos/cluster/process/log_tail.h"

static uint16_t find_port(const struct experiment_cluster *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->port_count; i++) {
        if (strcmp(cluster->ports[i].name, name) == 0)
            return cluster->ports[i].port;
    }
    return 0;
}

uint16_t cluster_workload_port(const struct experiment *experiment)
{
    return find_port(&experiment->cluster, experiment->workload.port);
}

uint16_t cluster_sentinel_port(const struct real_cluster *lab)
{
    return find_port(&lab->experiment->cluster, lab->experiment->workload.sentinel);
}

struct programs *cluster_programs(const struct real_cluster *lab)
{
    return lab->programs;
}

const char *cluster_own_path(const struct real_cluster *lab, const char *path, char *buffer)
{
    snprintf(buffer, PATH_MAX, "/proc/self/fd/%d%s", lab->folder, path + strlen(lab->directory));
    return buffer;
}

void cluster_append_log_tail(const struct real_cluster *lab, const char *path, struct text *message)
{
    char own[PATH_MAX];
    process_append_log_tail(cluster_own_path(lab, path, own), message);
}

int cluster_check_severd(struct real_cluster *lab, struct error *error)
{
    char status[64];
    if (process_poll(&lab->severd))
        return 0;
    struct text tail = {0};
    cluster_append_log_tail(lab, lab->severd_log, &tail);
    error_set(error, -ECHILD, "severd ended by itself, %s%s",
              process_describe_status(lab->severd.status, status, sizeof(status)), text_get(&tail));
    text_free(&tail);
    return -ECHILD;
}

struct wire_client *cluster_client(struct real_cluster *lab)
{
    return lab->client;
}

void cluster_describe_network(const struct real_cluster *lab, struct text *out)
{
    lab->network->describe(lab, out);
}

size_t cluster_node_count(const struct real_cluster *lab)
{
    return lab->node_count;
}

const char *cluster_node_name(const struct real_cluster *lab, size_t node)
{
    return lab->experiment->cluster.nodes[node];
}

enum cluster_node_state cluster_node_state(const struct real_cluster *lab, size_t node)
{
    return (enum cluster_node_state)atomic_load(&lab->nodes[node].state);
}

const struct address *cluster_public_addresses(const struct real_cluster *lab)
{
    return lab->public_addresses;
}

const struct address *cluster_private_address(const struct real_cluster *lab, size_t node)
{
    const struct cluster_site *site = lab->nodes[node].site;
    return site ? &site->address : &lab->nodes[node].private_address;
}

const struct address *cluster_client_addresses(const struct real_cluster *lab)
{
    return lab->client_addresses;
}

json_t *cluster_severd_status(const struct real_cluster *lab)
{
    return lab->status;
}

const char *cluster_node_address(const struct real_cluster *lab, size_t node)
{
    return lab->places[node].own;
}

int64_t cluster_node_log_size(const struct real_cluster *lab, size_t node)
{
    char own[PATH_MAX];
    struct stat log;
    const char *path = lab->nodes[node].log_path;
    return path && lstat(cluster_own_path(lab, path, own), &log) == 0 ? log.st_size : -1;
}

pid_t cluster_node_pid(const struct real_cluster *lab, size_t node)
{
    return lab->nodes[node].process.pid;
}

int cluster_node_status(const struct real_cluster *lab, size_t node)
{
    return lab->nodes[node].status;
}

int cluster_go_to_node(const struct real_cluster *lab, size_t node, struct error *error)
{
    return lab->network->go_to_node(lab, node, error);
}

int cluster_go_to_client(const struct real_cluster *lab, unsigned client, struct error *error)
{
    return lab->network->go_to_client(lab, client, error);
}

void cluster_append_side(const struct real_cluster *lab, size_t node, json_t *group)
{
    json_array_append_new(group, json_string(cluster_node_name(lab, node)));
    if (lab->network->append_clients)
        lab->network->append_clients(lab, node, group);
}

int cluster_check_bypass(struct real_cluster *lab, struct error *error)
{
    return lab->network->check_bypass ? lab->network->check_bypass(lab, error) : 0;
}

const char *cluster_fault_unavailable(const struct real_cluster *lab,
                                      const struct ruleset_fault *fault)
{
    return lab->network->unavailable ? lab->network->unavailable(lab, fault) : NULL;
}

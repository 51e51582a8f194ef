/* What everybody may ask of a lab. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "chaos/lab/lab_internal.h"
#include "chaos/lab/network.h"
#include "chaos/process/last_words.h"

static uint16_t find_port(const struct experiment_cluster *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->port_count; i++) {
        if (strcmp(cluster->ports[i].name, name) == 0)
            return cluster->ports[i].port;
    }
    return 0;
}

uint16_t lab_workload_port(const struct experiment *experiment)
{
    return find_port(&experiment->cluster, experiment->workload.port);
}

uint16_t lab_sentinel_port(const struct lab *lab)
{
    return find_port(&lab->experiment->cluster, lab->experiment->workload.sentinel);
}

struct programs *lab_programs(const struct lab *lab)
{
    return lab->programs;
}

const char *lab_own_path(const struct lab *lab, const char *path, char *buffer)
{
    snprintf(buffer, PATH_MAX, "/proc/self/fd/%d%s", lab->folder, path + strlen(lab->directory));
    return buffer;
}

void lab_append_log_tail(const struct lab *lab, const char *path, struct text *message)
{
    char own[PATH_MAX];
    process_append_last_words(lab_own_path(lab, path, own), message);
}

int lab_check_severd(struct lab *lab, struct error *error)
{
    char status[64];
    if (process_poll(&lab->severd))
        return 0;
    struct text tail = {0};
    lab_append_log_tail(lab, lab->severd_log, &tail);
    error_set(error, -ECHILD, "severd ended by itself, %s%s",
              process_describe_status(lab->severd.status, status, sizeof(status)), text_get(&tail));
    text_free(&tail);
    return -ECHILD;
}

struct wire_client *lab_client(struct lab *lab)
{
    return lab->client;
}

void lab_describe_network(const struct lab *lab, struct text *out)
{
    lab->network->describe(lab, out);
}

size_t lab_node_count(const struct lab *lab)
{
    return lab->node_count;
}

const char *lab_node_name(const struct lab *lab, size_t node)
{
    return lab->experiment->cluster.nodes[node];
}

enum lab_node_state lab_node_state(const struct lab *lab, size_t node)
{
    return (enum lab_node_state)atomic_load(&lab->nodes[node].state);
}

const struct address *lab_public_addresses(const struct lab *lab)
{
    return lab->public_addresses;
}

const struct address *lab_private_address(const struct lab *lab, size_t node)
{
    const struct lab_site *site = lab->nodes[node].site;
    return site ? &site->address : &lab->nodes[node].private_address;
}

const struct address *lab_client_addresses(const struct lab *lab)
{
    return lab->client_addresses;
}

json_t *lab_severd_status(const struct lab *lab)
{
    return lab->status;
}

const char *lab_node_address(const struct lab *lab, size_t node)
{
    return lab->places[node].own;
}

int64_t lab_node_log_size(const struct lab *lab, size_t node)
{
    char own[PATH_MAX];
    struct stat log;
    const char *path = lab->nodes[node].log_path;
    return path && lstat(lab_own_path(lab, path, own), &log) == 0 ? log.st_size : -1;
}

pid_t lab_node_pid(const struct lab *lab, size_t node)
{
    return lab->nodes[node].process.pid;
}

int lab_node_status(const struct lab *lab, size_t node)
{
    return lab->nodes[node].status;
}

int lab_go_to_node(const struct lab *lab, size_t node, struct error *error)
{
    return lab->network->go_to_node(lab, node, error);
}

int lab_go_to_client(const struct lab *lab, unsigned client, struct error *error)
{
    return lab->network->go_to_client(lab, client, error);
}

void lab_append_side(const struct lab *lab, size_t node, json_t *group)
{
    json_array_append_new(group, json_string(lab_node_name(lab, node)));
    if (lab->network->append_clients)
        lab->network->append_clients(lab, node, group);
}

int lab_check_bypass(struct lab *lab, struct error *error)
{
    return lab->network->check_bypass ? lab->network->check_bypass(lab, error) : 0;
}

const char *lab_fault_unavailable(const struct lab *lab, const struct ruleset_fault *fault)
{
    return lab->network->unavailable ? lab->network->unavailable(lab, fault) : NULL;
}

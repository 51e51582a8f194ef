/* Theory of operation. The run's severd adopts the targets that the experiment names (POST
 * /v1/adopted), and only then are the nodes known. Connectivity is restored when severd exits, so
 * nothing needs to be released.
 *
 * Clients run in their node's network namespace (location.c). They need no route from the host and
 * no published port, and are on their node's side of every cut.
 *
 * Unlike in a lab, packets can bypass severd, because the kernel lets them pass if severd stalls or
 * loses a device. severd reports both cases, and the run then cannot continue. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/adopted/adopted.h"
#include "chaos/cluster/adopted/cleanup_process.h"
#include "chaos/cluster/backend.h"
#include "chaos/experiment/experiment.h"

/* ---- building -------------------------------------------------------------------------------- */

[[nodiscard]]
static int acquire(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error)
{
    struct adopted *adopted = adopted_of(cluster);
    adopted->on_adoption = setup->on_adoption;
    adopted->cleanup_process = cleanup_process_start(setup->directory_fd, error);
    return adopted->cleanup_process < 0 ? adopted->cleanup_process : 0;
}

[[nodiscard]]
static int leave(struct real_cluster *cluster, struct error *error)
{
    int process = adopted_of(cluster)->cleanup_process;
    adopted_of(cluster)->cleanup_process = -1;
    return process < 0 ? 0 : cleanup_process_end(process, error);
}

static void release(struct real_cluster *cluster)
{
    (void)leave(cluster, NULL);
    adopted_release(cluster);
}

[[nodiscard]]
static int build(struct real_cluster *cluster, struct error *error)
{
    int code = adopted_take_nodes(cluster, error);
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++) {
        code = adopted_require(cluster, i, error);
        if (code == 0)
            code = location_update(cluster, i, error);
    }
    return code;
}

/* ---- running --------------------------------------------------------------------------------- */

static void describe_access(const struct real_cluster *cluster, struct text *out)
{
    (void)cluster;
    text_append(out, "For a shell in a node, use the exec command of your container engine.\n");
}

[[nodiscard]]
static int go_to_client(const struct real_cluster *cluster, unsigned client, struct error *error)
{
    node_set nodes = workload_nodes(&cluster->experiment->workload, cluster->node_count);
    return location_enter(cluster, node_set_cycle(nodes, client), error);
}

/* Addresses are not compared, because a cluster may move one from node to node. */
[[nodiscard]]
static int check_devices(const struct real_cluster *cluster, size_t node, struct error *error)
{
    size_t *most = &adopted_of(cluster)->nodes[node].devices;
    size_t count = json_array_size(json_object_get(adopted_reported(cluster, node), "devices"));
    if (count < *most)
        return error_set(error, -EREMOTE,
                         "%s was disconnected from a network, but not by a step of the timeline",
                         cluster_node_name(cluster, node));
    *most = count;
    return 0;
}

[[nodiscard]]
static int check_node(const struct real_cluster *cluster, size_t node, bool faulty,
                      struct error *error)
{
    const struct cluster_location *location = cluster->nodes[node].location;
    const char *state = adopted_text(cluster, node, "state");
    pid_t pid = adopted_pid(cluster, node);
    bool down = cluster_node_state(cluster, node) == CLUSTER_DOWN;
    if (adopted_of(cluster)->nodes[node].is_changing)
        return 0;
    if (down && pid && pid != location->pid)
        return adopted_report_restart(cluster, node, error);
    if (down || location_has_ended(location) || (!faulty && strcmp(state, "joining") == 0))
        return 0;
    int code = adopted_require(cluster, node, error);
    return code < 0 ? code : check_devices(cluster, node, error);
}

[[nodiscard]]
static int check_interception(struct real_cluster *cluster, bool faulty, struct error *error)
{
    int code = adopted_refresh(cluster, error);
    json_int_t lapses = json_integer_value(json_object_get(adopted_of(cluster)->status, "lapses"));
    if (code == 0 && faulty && lapses > adopted_of(cluster)->lapses)
        return error_set(error, -EREMOTE,
                         "packets may have bypassed an active fault, which happens when severd "
                         "stalls on a busy machine (its log: %s): run the experiment again",
                         cluster->severd_log);
    adopted_of(cluster)->lapses = lapses;
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = check_node(cluster, i, faulty, error);
    return code;
}

static bool publishes(json_t *node, unsigned long port)
{
    json_t *ports = json_object_get(node, "published");
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_integer_value(json_array_get(ports, i)) == (json_int_t)port)
            return true;
    return false;
}

/* A masqueraded connection appears to come from the host, and a relayed one goes to a published
 * port. severd itself cuts the published ports at addresses that it knows as the host's. */
[[nodiscard]]
static int check_connection(const struct real_cluster *cluster, size_t node, json_t *connection,
                            struct error *error)
{
    const char *owner, *remote, *to, *bypass = adopted_text(cluster, node, "bypass");
    json_t *entry = adopted_reported(cluster, node);
    if (!*bypass ||
        json_unpack(connection, "{s:s, s:s, s:s}", "node", &owner, "remote", &remote, "to", &to))
        return 0;
    const char *colon = strrchr(remote, ':');
    bool own = strcmp(owner, cluster_node_name(cluster, node)) == 0;
    bool suspect =
        own ? json_is_false(json_object_get(entry, "conntrack")) && strcmp(to, "host") == 0
            : (strcmp(to, "world") == 0 || strcmp(to, "peers") == 0) && colon &&
                  publishes(entry, strtoul(colon + 1, NULL, 10));
    if (!suspect)
        return 0;
    return error_set(error, -EREMOTE,
                     "the connection between %s and %s may bypass a partition of %s (%s): let the "
                     "nodes connect to each other's own addresses",
                     owner, remote, cluster_node_name(cluster, node), bypass);
}

[[nodiscard]]
static int check_bypass(struct real_cluster *cluster, struct error *error)
{
    json_t *response = NULL;
    bool possible = false;
    for (size_t node = 0; node < cluster->node_count; node++)
        possible |= adopted_text(cluster, node, "bypass")[0] != '\0';
    if (!possible)
        return 0;
    int code =
        wire_client_request(cluster->client, "GET", "/v1/lab/connections", NULL, &response, error);
    json_t *connections = json_object_get(response, "connections");
    for (size_t i = 0; code == 0 && i < json_array_size(connections); i++)
        for (size_t node = 0; code == 0 && node < cluster->node_count; node++)
            code = check_connection(cluster, node, json_array_get(connections, i), error);
    json_decref(response);
    return code;
}

const struct cluster_backend backend_adopt = {
    .nodes = &nodes_adopted,
    .state_size = sizeof(struct adopted),
    .acquire = acquire,
    .connect = cluster_start_severd,
    .describe_access = describe_access,
    .build = build,
    .release = release,
    .leave = leave,
    .check_interception = check_interception,
    .describe = adopted_describe,
    .go_to_node = location_enter,
    .go_to_client = go_to_client,
    .check_bypass = check_bypass,
    .useless = adopted_fault_useless,
};

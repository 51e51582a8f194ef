/* Theory of operation. The run's severd adopts the targets that the experiment names (POST
 * /v1/adopted), and only then are the nodes known. Connectivity is restored when severd exits, so
 * nothing needs to be released.
 *
 * Clients run in their node's network namespace (site.c). They need no route from the host and no
 * published port, and are on their node's side of every cut.
 *
 * Unlike in a lab, packets can bypass severd, because the kernel lets them pass if severd stalls or
 * loses a device. severd reports both cases, and the run then cannot continue. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "chaos/cluster/adopted.h"
#include "chaos/cluster/cleanup_process.h"
#include "chaos/cluster/network.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/text_file.h"

int adopted_require(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const char *state = adopted_text(cluster, node, "state"),
               *problem = adopted_text(cluster, node, "problem");
    if (strcmp(state, "adopted") == 0)
        return 0;
    return error_set(error, -EREMOTE,
                     "severd is not intercepting the packets of %s, whose state is '%s'%s%s",
                     cluster_node_name(cluster, node), *state ? state : "released",
                     *problem ? ": " : "", problem);
}

/* ---- building -------------------------------------------------------------------------------- */

static int take(struct real_cluster *cluster, struct error *error)
{
    cluster->adopted = memory_allocate_zeroed(1, sizeof(*cluster->adopted));
    cluster->adopted->cleanup_process = cleanup_process_start(error);
    return cluster->adopted->cleanup_process < 0 ? cluster->adopted->cleanup_process : 0;
}

static int leave(struct real_cluster *cluster, struct error *error)
{
    int process = cluster->adopted->cleanup_process;
    cluster->adopted->cleanup_process = -1;
    return process < 0 ? 0 : cleanup_process_end(process, error);
}

void adopted_give_back(struct real_cluster *cluster)
{
    if (cluster->adopted && cluster->adopted->cleanup_process >= 0)
        cleanup_process_end(cluster->adopted->cleanup_process, NULL);
    for (size_t i = 0; i < cluster->node_count; i++)
        site_free(cluster->nodes[i].site);
    if (cluster->adopted)
        json_decref(cluster->adopted->status);
    free(cluster->adopted);
}

static const char *key_of(const struct real_cluster *cluster)
{
    return cluster->pods ? "cluster.kubernetes" : "cluster.adopt";
}

static int request_adoption(struct real_cluster *cluster, struct error *error)
{
    const struct experiment_words *targets = &cluster->experiment->cluster.targets;
    json_t *list = json_array(), *body = json_pack("{s:o}", "targets", list);
    for (size_t i = 0; i < targets->count; i++)
        json_array_append_new(list, json_string(targets->items[i]));
    int code = cluster_ask_patiently(cluster, "adopting", "POST", "/v1/adopted", body,
                                     &cluster->adopted->status, error);
    if (code < 0 && code != -ECANCELED)
        text_file_name(error, key_of(cluster));
    json_decref(body);
    return code;
}

/* The key prefix does not depend on the seed, because a repeated run must not find its old keys. */
static int name_nodes(struct real_cluster *cluster, struct error *error)
{
    json_t *nodes = json_object_get(cluster->adopted->status, "nodes");
    struct experiment_adoption adoption = {.node_count = json_array_size(nodes)};
    uint64_t bits;
    if (adoption.node_count == 0 || adoption.node_count > EXPERIMENT_NODES_MAX)
        return error_set_at(error, -EINVAL, key_of(cluster),
                            "this selects %zu nodes, but an experiment needs 1 to %d",
                            adoption.node_count, EXPERIMENT_NODES_MAX);
    if (getrandom(&bits, sizeof(bits), 0) != sizeof(bits))
        return error_set(error, -EIO, "can't get random bytes: %s", strerror(errno));
    snprintf(adoption.prefix, sizeof(adoption.prefix), "sever_%012llx_",
             (unsigned long long)(bits >> 16));
    for (size_t i = 0; i < adoption.node_count; i++)
        snprintf(adoption.nodes[i], RULESET_NAME_MAX, "%s",
                 json_string_value(json_object_get(json_array_get(nodes, i), "name")));
    int code = cluster->on_adoption(cluster->context, &adoption, error);
    cluster->node_count = cluster->experiment->cluster.node_count;
    return code;
}

int adopted_take_nodes(struct real_cluster *cluster, struct error *error)
{
    int code = request_adoption(cluster, error);
    return code < 0 ? code : name_nodes(cluster, error);
}

static int build(struct real_cluster *cluster, struct error *error)
{
    int code = adopted_take_nodes(cluster, error);
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++) {
        code = adopted_require(cluster, i, error);
        if (code == 0)
            code = site_take(cluster, i, error);
    }
    return code;
}

/* ---- running --------------------------------------------------------------------------------- */

void adopted_describe(const struct real_cluster *cluster, struct text *out)
{
    text_append(out, "their own network (");
    for (size_t i = 0; i < cluster->node_count; i++)
        text_append(out, "%s%s %s", i ? ", " : "", cluster_node_name(cluster, i),
                    cluster_node_address(cluster, i));
    json_t *notes = json_object_get(cluster->adopted->status, "notes");
    for (size_t i = 0; i < json_array_size(notes); i++)
        text_append(out, "; %s", json_string_value(json_array_get(notes, i)));
    text_append(out, ")");
}

static int go_to_client(const struct real_cluster *cluster, unsigned client, struct error *error)
{
    return site_enter(cluster, client % cluster->node_count, error);
}

/* Addresses are not compared, because a cluster may move one from node to node. */
static int check_devices(const struct real_cluster *cluster, size_t node, struct error *error)
{
    size_t *most = &cluster->adopted->nodes[node].devices;
    size_t count = json_array_size(json_object_get(adopted_reported(cluster, node), "devices"));
    if (count < *most)
        return error_set(error, -EREMOTE,
                         "%s was disconnected from a network, but not by a step of the timeline",
                         cluster_node_name(cluster, node));
    *most = count;
    return 0;
}

static int check_node(const struct real_cluster *cluster, size_t node, bool faulty,
                      struct error *error)
{
    const struct cluster_site *site = cluster->nodes[node].site;
    const char *state = adopted_text(cluster, node, "state");
    pid_t pid = adopted_pid(cluster, node);
    bool down = cluster_node_state(cluster, node) == CLUSTER_DOWN;
    if (cluster->adopted->nodes[node].is_changing)
        return 0;
    if (down && pid && pid != site->pid)
        return adopted_blame_restart(cluster, node, error);
    if (down || site_has_ended(site) || (!faulty && strcmp(state, "joining") == 0))
        return 0;
    int code = adopted_require(cluster, node, error);
    return code < 0 ? code : check_devices(cluster, node, error);
}

static int check_hold(struct real_cluster *cluster, bool faulty, struct error *error)
{
    int code = adopted_refresh(cluster, error);
    json_int_t lapses = json_integer_value(json_object_get(cluster->adopted->status, "lapses"));
    if (code == 0 && faulty && lapses > cluster->adopted->lapses)
        return error_set(error, -EREMOTE,
                         "packets may have bypassed an active fault, which happens when severd "
                         "stalls on a busy machine (its log: %s): run the experiment again",
                         cluster->severd_log);
    cluster->adopted->lapses = lapses;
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

static int check_bypass(struct real_cluster *cluster, struct error *error)
{
    json_t *answer = NULL;
    bool possible = false;
    for (size_t node = 0; node < cluster->node_count; node++)
        possible |= adopted_text(cluster, node, "bypass")[0] != '\0';
    if (!possible)
        return 0;
    int code =
        wire_client_request(cluster->client, "GET", "/v1/lab/connections", NULL, &answer, error);
    json_t *connections = json_object_get(answer, "connections");
    for (size_t i = 0; code == 0 && i < json_array_size(connections); i++)
        for (size_t node = 0; code == 0 && node < cluster->node_count; node++)
            code = check_connection(cluster, node, json_array_get(connections, i), error);
    json_decref(answer);
    return code;
}

static const char *useless(const struct ruleset_fault *fault)
{
    return fault_acts_on_packets(fault->type)
               ? NULL
               : "this fault acts on TCP streams, but adopted nodes exchange packets (it needs "
                 "network: routes)";
}

const struct network network_adopt = {
    .nodes = &nodes_adopted,
    .take = take,
    .build = build,
    .give_back = adopted_give_back,
    .leave = leave,
    .check_hold = check_hold,
    .describe = adopted_describe,
    .go_to_node = site_enter,
    .go_to_client = go_to_client,
    .check_bypass = check_bypass,
    .useless = useless,
};

/* Theory of operation. This process and the reapers lock the run's subnet, so it stays reserved
 * until the run's last process has exited. The routes are active before the first node starts, so
 * every connection of the cluster crosses severd. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "chaos/cluster/bypass.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/network.h"
#include "chaos/experiment/experiment.h"
#include "proxy/wire/codec.h"

static int take(struct real_cluster *cluster, struct error *error)
{
    if (cluster->experiment->cluster.private_directories.count)
        return error_set_at(error, -EINVAL, "cluster.private",
                            "private directories need a lab: write network: lab");
    if (cluster->experiment->cluster.dns[0])
        return error_set_at(error, -EINVAL, "cluster.dns",
                            "a name server needs a lab: write network: lab");
    if (cluster->experiment->cluster.subnet[0])
        return error_set_at(error, -EINVAL, "cluster.subnet",
                            "a subnet needs a lab: write network: lab");
    return subnet_take((uint64_t)getpid(), &cluster->subnet, error);
}

static void give_back(struct real_cluster *cluster)
{
    subnet_release(&cluster->subnet);
}

static void describe(const struct real_cluster *cluster, struct text *out)
{
    text_append(out, "127.%u.%u.0/24", cluster->subnet.a, cluster->subnet.b);
}

/* ---- building -------------------------------------------------------------------------------- */

static void set_places(struct real_cluster *cluster)
{
    char text[SUBNET_ADDRESS_MAX];
    unsigned clients = cluster->experiment->workload.clients;
    for (size_t i = 0; i < cluster->node_count; i++) {
        subnet_private(&cluster->subnet, i, cluster->places[i].own);
        subnet_public(&cluster->subnet, i, cluster->places[i].seen);
    }
    cluster->client_addresses = memory_allocate_zeroed(clients, sizeof(struct address));
    for (unsigned i = 0; i < clients; i++)
        address_parse_host(subnet_client(&cluster->subnet, i, text), &cluster->client_addresses[i],
                           NULL);
}

static int add_routes(const struct real_cluster *cluster, size_t node, struct ruleset *ruleset,
                      struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < section->port_count; i++) {
        struct ruleset_route route = {.protocol = RULESET_TCP, .enabled = true};
        const struct experiment_port *port = &section->ports[i];
        int length =
            snprintf(route.name, sizeof(route.name), "%s.%s", section->nodes[node], port->name);
        if (length >= (int)sizeof(route.name))
            return error_set(error, -EINVAL,
                             "the node name %s and the port name %s are too long: together they "
                             "may have at most %d bytes",
                             section->nodes[node], port->name, RULESET_NAME_MAX - 2);
        snprintf(route.listen, sizeof(route.listen), "%s:%u", cluster->places[node].seen,
                 port->port);
        snprintf(route.upstream, sizeof(route.upstream), "%s:%u", cluster->places[node].own,
                 port->port);
        snprintf(route.to, sizeof(route.to), "%s", section->nodes[node]);
        ruleset_add_route(ruleset, &route);
        if (!cluster_load_has_routes(cluster))
            continue;
        char host[SUBNET_ADDRESS_MAX];
        snprintf(route.name, sizeof(route.name), "command.%zu.%u", node + 1, port->port);
        snprintf(route.listen, sizeof(route.listen), "%s:%u",
                 subnet_for_command(&cluster->subnet, node, host), port->port);
        snprintf(route.from, sizeof(route.from), "client-%zu",
                 cluster_count_named_clients(cluster));
        ruleset_add_route(ruleset, &route);
    }
    return 0;
}

static int fill_ruleset(const struct real_cluster *cluster, struct ruleset *ruleset,
                        struct error *error)
{
    const struct experiment *experiment = cluster->experiment;
    char host[SUBNET_ADDRESS_MAX];
    int code = 0;
    ruleset->seed = cluster->seed;
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct ruleset_node node = {.kind = RULESET_NODE_MEMBER, .address_count = 1};
        snprintf(node.name, sizeof(node.name), "%s", experiment->cluster.nodes[i]);
        snprintf(node.addresses[0], sizeof(node.addresses[0]), "%s", cluster->places[i].own);
        ruleset_add_node(ruleset, &node);
    }
    size_t clients = cluster_count_named_clients(cluster);
    /* A program that chooses no source address has 127.0.0.1, and counts as this client. */
    size_t unbound = cluster_load_has_routes(cluster) ? 0 : clients - 1;
    for (size_t i = 0; i < clients; i++) {
        struct ruleset_node node = {.kind = RULESET_NODE_CLIENT, .address_count = 1};
        if (i == unbound && experiment->workload.side != EXPERIMENT_WITH_NODE)
            snprintf(node.addresses[node.address_count++], sizeof(node.addresses[0]), "127.0.0.1");
        snprintf(node.name, sizeof(node.name), "client-%zu", i + 1);
        snprintf(node.addresses[0], sizeof(node.addresses[0]), "%s",
                 subnet_client(&cluster->subnet, i, host));
        ruleset_add_node(ruleset, &node);
    }
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = add_routes(cluster, i, ruleset, error);
    if (code == 0)
        code = ruleset_check(ruleset, error);
    return code;
}

static int build(struct real_cluster *cluster, struct error *error)
{
    struct ruleset ruleset = {0};
    set_places(cluster);
    int code = fill_ruleset(cluster, &ruleset, error);
    if (code == 0) {
        json_t *body = wire_encode_ruleset(&ruleset);
        json_object_del(body, "version");
        code = wire_client_request(cluster->client, "PUT", "/v1/ruleset", body, NULL, error);
        json_decref(body);
    }
    ruleset_free(&ruleset);
    return code;
}

/* ---- running --------------------------------------------------------------------------------- */

static int stay_with_node(const struct real_cluster *cluster, size_t node, struct error *error)
{
    (void)cluster, (void)node, (void)error;
    return 0;
}

static int stay_with_client(const struct real_cluster *cluster, unsigned client,
                            struct error *error)
{
    (void)cluster, (void)client, (void)error;
    return 0;
}

static void append_no_clients(const struct real_cluster *cluster, size_t node, json_t *group)
{
    (void)cluster, (void)node, (void)group;
}

static const char *useless(const struct ruleset_fault *fault)
{
    if (!ruleset_fault_acts_on(fault->type, RULESET_TCP))
        return "this fault acts on packets, but routes carry TCP streams (it needs network: lab)";
    if (fault->type == RULESET_REJECT && fault->reject.with != RULESET_REPLY_REFUSED)
        return "routes carry TCP streams and cannot send ICMP errors (it needs network: lab)";
    return fault->match[0]
               ? "a match selects packets, but routes carry TCP streams (it needs network: lab)"
               : NULL;
}

static const char *unavailable(const struct real_cluster *cluster,
                               const struct ruleset_fault *fault)
{
    json_t *loss = json_object_get(json_object_get(cluster->status, "mechanisms"), "loss");
    if (fault->type != RULESET_LOSS || json_is_true(json_object_get(loss, "tcp")))
        return NULL;
    if (cluster->experiment->workload.side == EXPERIMENT_WITH_MAJORITY)
        return "routes can't lose packets while clients are on the majority side; use network: "
               "lab, "
               "or side: all in the workload";
    return "routes carry TCP streams, and severd is not permitted to filter its sockets (see "
           "severctl doctor); use delay, rate or cut, or network: lab";
}

const struct network network_routes = {
    .nodes = &nodes_started,
    .take = take,
    .build = build,
    .give_back = give_back,
    .describe = describe,
    .go_to_node = stay_with_node,
    .go_to_client = stay_with_client,
    .append_clients = append_no_clients,
    .check_bypass = bypass_check,
    .useless = useless,
    .unavailable = unavailable,
};

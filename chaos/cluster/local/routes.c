/* Theory of operation. This process and the reapers lock the run's subnet, so it stays reserved
 * until the run's last process has exited. The routes are active before the first node starts, so
 * every connection of the cluster crosses severd. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/local/bypass.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/subnet.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "proxy/wire/codec.h"

static struct subnet *subnet_of(const struct real_cluster *cluster)
{
    return cluster->state;
}

[[nodiscard]]
static int acquire(struct real_cluster *cluster, const struct cluster_setup *setup,
                   struct error *error)
{
    (void)setup;
    subnet_of(cluster)->lock = -1;
    if (cluster->experiment->cluster.private_directories.count)
        return error_set_at(error, -EINVAL, "cluster.private",
                            "private directories need a lab: write network: lab");
    if (cluster->experiment->cluster.dns[0])
        return error_set_at(error, -EINVAL, "cluster.dns",
                            "a name server needs a lab: write network: lab");
    if (cluster->experiment->cluster.subnet[0])
        return error_set_at(error, -EINVAL, "cluster.subnet",
                            "a subnet needs a lab: write network: lab");
    if (cluster->job_count)
        return error_set_at(error, -EINVAL, "cluster.network",
                            "jobs and a workload's 'service' need a lab: write network: lab");
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct experiment_settings *own = &cluster->experiment->cluster.launches[i].settings;
        if (own->aliases.count || own->hostname[0] || own->address[0])
            return error_set_at(
                error, -EINVAL, "cluster.overrides",
                "'aliases', 'hostname' and 'address' need a lab: write network: lab");
    }
    int code = subnet_acquire((uint64_t)getpid(), subnet_of(cluster), error);
    cluster->lock_fd = subnet_of(cluster)->lock;
    return code;
}

static void release(struct real_cluster *cluster)
{
    subnet_release(subnet_of(cluster));
}

static void describe(const struct real_cluster *cluster, struct text *out)
{
    text_append(out, "127.%u.%u.0/24", subnet_of(cluster)->a, subnet_of(cluster)->b);
}

/* ---- building -------------------------------------------------------------------------------- */

/* chaos/cluster/load.c explains why the workload's command may need routes of its own. */
static bool command_has_routes(const struct real_cluster *cluster)
{
    const struct experiment *experiment = cluster->experiment;
    bool has_others = experiment->probe_count || experiment->command_count ||
                      system_type_of(experiment->cluster.system)->answers_by_program;
    for (size_t i = 0; i < experiment->step_count; i++)
        has_others |= step_type_of(experiment->steps[i].action)->family == STEP_COMMAND;
    return has_others && workload_type_of(experiment->workload.kind)->runs_command;
}

static void set_places(struct real_cluster *cluster)
{
    char text[SUBNET_ADDRESS_MAX];
    unsigned clients = cluster->experiment->workload.clients;
    for (size_t i = 0; i < cluster->node_count; i++) {
        subnet_private(subnet_of(cluster), i, cluster->places[i].own);
        subnet_public(subnet_of(cluster), i, cluster->places[i].seen);
    }
    cluster->client_node_count =
        clients < SUBNET_CLIENT_ADDRESSES ? clients : SUBNET_CLIENT_ADDRESSES;
    cluster->client_addresses = memory_allocate_zeroed(clients, sizeof(struct address));
    for (unsigned i = 0; i < clients; i++)
        (void)address_parse_host(subnet_client(subnet_of(cluster), i, text),
                                 &cluster->client_addresses[i], NULL);
}

[[nodiscard]]
static int add_routes(const struct real_cluster *cluster, size_t node, struct ruleset *ruleset,
                      struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < section->port_count; i++) {
        if (!experiment_node_has_port(section, node, i))
            continue;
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
        if (!command_has_routes(cluster))
            continue;
        char host[SUBNET_ADDRESS_MAX];
        snprintf(route.name, sizeof(route.name), "command.%zu.%u", node + 1, port->port);
        snprintf(route.listen, sizeof(route.listen), "%s:%u",
                 subnet_for_command(subnet_of(cluster), node, host), port->port);
        snprintf(route.from, sizeof(route.from), "client-%zu", cluster->client_node_count);
        ruleset_add_route(ruleset, &route);
    }
    return 0;
}

[[nodiscard]]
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
    size_t clients = cluster->client_node_count;
    /* A program that chooses no source address has 127.0.0.1, and counts as this client. */
    size_t unbound = command_has_routes(cluster) ? 0 : clients - 1;
    for (size_t i = 0; i < clients; i++) {
        struct ruleset_node node = {.kind = RULESET_NODE_CLIENT, .address_count = 1};
        if (i == unbound && experiment->workload.side != EXPERIMENT_WITH_NODE)
            snprintf(node.addresses[node.address_count++], sizeof(node.addresses[0]), "127.0.0.1");
        snprintf(node.name, sizeof(node.name), "client-%zu", i + 1);
        snprintf(node.addresses[0], sizeof(node.addresses[0]), "%s",
                 subnet_client(subnet_of(cluster), i, host));
        ruleset_add_node(ruleset, &node);
    }
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = add_routes(cluster, i, ruleset, error);
    if (code == 0)
        code = ruleset_check(ruleset, error);
    return code;
}

[[nodiscard]]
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

static void describe_access(const struct real_cluster *cluster, struct text *out)
{
    (void)cluster;
    text_append(out, "The nodes are processes of this host, where the addresses work too.\n");
}

static void redirect_command(const struct real_cluster *cluster, struct template_place *places)
{
    for (size_t i = 0; command_has_routes(cluster) && i < cluster->node_count; i++)
        subnet_for_command(subnet_of(cluster), i, places[i].seen);
}

[[nodiscard]]
static int check_bypass(struct real_cluster *cluster, struct error *error)
{
    return bypass_check(cluster, subnet_of(cluster), error);
}

static const char *useless(const struct ruleset_fault *fault)
{
    if (!ruleset_fault_acts_on(fault->type, RULESET_TCP))
        return "this fault acts on packets, but routes carry TCP streams (it needs network: lab)";
    if (fault->type == RULESET_REJECT && fault->reject.with != RULESET_REPLY_REFUSED)
        return "routes carry TCP streams and cannot send ICMP errors (it needs network: lab)";
    if (!fault->match[0] && ruleset_fault_needs_packets(fault))
        return "on routes, this fault cannot begin at a request (it needs network: lab)";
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
           "sever doctor); use delay, rate or cut, or network: lab";
}

const struct cluster_backend backend_routes = {
    .nodes = &nodes_local,
    .state_size = sizeof(struct subnet),
    .acquire = acquire,
    .connect = cluster_start_severd,
    .describe_access = describe_access,
    .build = build,
    .release = release,
    .describe = describe,
    .redirect_command = redirect_command,
    .check_bypass = check_bypass,
    .useless = useless,
    .unavailable = unavailable,
};

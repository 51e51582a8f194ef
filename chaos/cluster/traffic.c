#include "chaos/cluster/traffic.h"

#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/condition.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/process/proc.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/sock_diag.h"

static uint64_t number_at(const json_t *array, size_t index)
{
    return (uint64_t)json_integer_value(json_array_get(array, index));
}

uint64_t traffic_sample(struct real_cluster *cluster, const struct silence_network *network)
{
    enum { DATA_COLUMN = 7 };
    const struct experiment_cluster *nodes = &cluster->experiment->cluster;
    json_t *response = NULL, *row;
    size_t i;
    (void)wire_client_request(cluster->client, "GET", "/v1/links/summary?only=data", NULL,
                              &response, NULL);
    uint64_t at_ns = monotonic_now_ns();
    json_array_foreach(json_object_get(response, "links"), i, row)
    {
        struct ruleset_link link = {0};
        const char *name = json_text(json_array_get(row, 0));
        (void)ruleset_parse_link(name, &link, &(bool){0}, NULL);
        size_t from = nemesis_find_node(nodes, link.from), to = nemesis_find_node(nodes, link.to);
        if (from == to || from >= network->node_count || to >= network->node_count)
            continue;
        const json_t *kinds = json_object_get(json_object_get(response, "kinds"), name), *kind;
        silence_note(silence_link_at(network, from, to), at_ns, number_at(row, DATA_COLUMN));
        for (size_t k = 0; (kind = json_array_get(kinds, k)); k++)
            silence_note_kind(silence_link_at(network, from, to), (uint32_t)number_at(kind, 0),
                              (uint32_t)number_at(kind, 1));
    }
    json_decref(response);
    return at_ns;
}

static bool have_same_command(const struct experiment_launch *a, const struct experiment_launch *b)
{
    bool is_same = a->command.count && a->command.count == b->command.count;
    for (size_t i = 0; is_same && i < a->command.count; i++)
        is_same = strcmp(a->command.items[i], b->command.items[i]) == 0;
    return is_same;
}

/* Replicas often have consecutive ports, and workers have none. Ports matter only in a lab. */
void traffic_find_peers(struct real_cluster *cluster, node_set *peers)
{
    enum { PORT_DISTANCE_MAX = 10 };
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    int ports[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < section->node_count; i++)
        if (!section->localhost && !cluster->type->relays_streams)
            ports[i] = cluster_find_lowest_port(cluster, i);
    node_set system = section->has_system ? ~section->unqueried : 0;
    for (size_t i = 0; i < section->node_count; i++)
        for (size_t k = 0; k < section->node_count; k++)
            node_set_put(&peers[i], k,
                         abs(ports[i] - ports[k]) <= PORT_DISTANCE_MAX ||
                             (node_set_has(system, i) && node_set_has(system, k)) ||
                             have_same_command(&section->launches[i], &section->launches[k]));
}

/* ---- calls ----------------------------------------------------------------------------------- */

struct connections {
    struct connection_end {
        struct sock_diag_socket socket;
        node_set holders;
    } *ends;
    size_t count;
    size_t node; /* Its sockets are being listed. */
};

static bool add_end(void *context, const struct sock_diag_socket *found)
{
    struct connections *all = context;
    ARRAY_APPEND(all->ends, all->count, (struct connection_end){.socket = *found});
    return true;
}

static bool add_holder(void *context, uint32_t inode)
{
    struct connections *all = context;
    for (size_t i = 0; i < all->count; i++)
        if (all->ends[i].socket.inode == inode)
            all->ends[i].holders |= node_set_of(all->node);
    return true;
}

static void find_holders(const struct real_cluster *cluster, struct connections *all)
{
    for (all->node = 0; all->node < cluster->node_count; all->node++) {
        struct proc_tree tree = {0};
        if (cluster->nodes[all->node].process.running)
            process_read_tree(&cluster->nodes[all->node].process, &tree);
        for (size_t i = 0; i < tree.count; i++)
            proc_each_socket(tree.items[i].stat.pid, add_holder, all);
        proc_tree_free(&tree);
    }
}

/* Returns the nodes that hold the other end of a connection. */
static node_set find_far_holders(const struct connections *all, const struct sock_diag_socket *near)
{
    for (const struct connection_end *end = all->ends; end < all->ends + all->count; end++)
        if (address_port(&end->socket.local) == address_port(&near->remote) &&
            address_port(&end->socket.remote) == address_port(&near->local))
            return end->holders;
    return 0;
}

/* On localhost, a program may connect before it listens, and so before it belongs to a node. */
static void add_open_connections(struct real_cluster *cluster, node_set *calls)
{
    const struct experiment_server *servers = cluster->experiment->cluster.localhost->servers;
    struct connections all = {0};
    if (cluster_go_to_node(cluster, 0, NULL) == 0)
        (void)sock_diag_list(1u << TCP_ESTABLISHED, add_end, &all);
    find_holders(cluster, &all);
    for (size_t i = 0; i < all.count; i++) {
        const struct connection_end *end = &all.ends[i];
        size_t server = end->holders ? node_set_first(end->holders) : 0;
        if (!end->holders ||
            !experiment_server_has_port(&servers[server], address_port(&end->socket.local)))
            continue;
        node_set callers = find_far_holders(&all, &end->socket) & ~end->holders;
        if (callers)
            calls[node_set_first(callers)] |= node_set_of(server);
    }
    free(all.ends);
}

/* severd lists the kinds of data only for the links on which a connection was opened. */
void traffic_find_calls(struct real_cluster *cluster, node_set *calls)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    json_t *response = NULL, *kinds;
    const char *name;
    (void)wire_client_request(cluster->client, "GET", "/v1/links/summary?only=data", NULL,
                              &response, NULL);
    json_object_foreach(json_object_get(response, "kinds"), name, kinds)
    {
        struct ruleset_link link = {0};
        (void)ruleset_parse_link(name, &link, &(bool){0}, NULL);
        size_t from = nemesis_find_node(section, link.from);
        size_t to = nemesis_find_node(section, link.to);
        if (json_array_size(kinds) && from != to && from < section->node_count &&
            to < section->node_count)
            calls[from] |= node_set_of(to);
    }
    json_decref(response);
    if (section->localhost)
        add_open_connections(cluster, calls);
}

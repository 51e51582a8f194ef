/* Checks that a node's server is running: a process must listen on the workload's port in the
 * node's network. */
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/client_ports.h"
#include "chaos/cluster/condition.h"
#include "chaos/cluster/internal.h"
#include "chaos/driver/resp/connection.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/members.h"
#include "chaos/process/proc.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/sock_diag.h"

struct listeners {
    const struct address *address;
    uint16_t port; /* 0 stands for any port. */
    uint32_t *inodes;
    size_t count;
    bool is_reachable; /* One of them is not merely on another loopback address, such as ::1. */
    bool held;         /* An examined process has one of the sockets open. */
};

static bool look_at_listener(void *context, const struct sock_diag_socket *listener)
{
    struct listeners *listeners = context;
    const struct address *local = &listener->local;
    uint8_t ipv4[4];
    if ((!listeners->port || address_port(local) == listeners->port) &&
        (address_same_host(local, listeners->address) || address_is_any(local) ||
         !address_get_ipv4(local, ipv4))) {
        ARRAY_APPEND(listeners->inodes, listeners->count, listener->inode);
        listeners->is_reachable |=
            address_same_host(local, listeners->address) || !address_is_loopback(local);
    }
    return true;
}

static bool look_for_listener(void *context, uint32_t inode)
{
    struct listeners *listeners = context;
    for (size_t i = 0; i < listeners->count; i++)
        listeners->held |= listeners->inodes[i] == inode;
    return !listeners->held;
}

/* Finds the listeners on the node's address, on a wildcard address, and on any IPv6 address. */
static struct listeners find_listeners(const struct real_cluster *cluster, size_t node,
                                       uint16_t port)
{
    struct listeners listeners = {.address = cluster_private_address(cluster, node), .port = port};
    (void)sock_diag_list(1u << TCP_LISTEN, look_at_listener, &listeners);
    return listeners;
}

uint64_t cluster_find_listening(struct real_cluster *cluster, size_t node, uint64_t ports)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    uint64_t found = 0;
    if (!ports || cluster_go_to_node(cluster, node, NULL) < 0)
        return 0;
    for (size_t i = 0; i < section->port_count; i++) {
        if (!(ports >> i & 1))
            continue;
        struct listeners listeners =
            find_listeners(cluster, node, experiment_port_of(section, node, i));
        found |= (uint64_t)(listeners.count > 0) << i;
        free(listeners.inodes);
    }
    return found;
}

uint16_t cluster_find_open_port(struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < section->port_count; i++) {
        if (!experiment_node_has_port(section, node, i))
            continue;
        uint16_t port = experiment_port_of(section, node, i);
        if (cluster->backend->listens && cluster->backend->listens(cluster, node, port))
            return port;
        if (cluster_go_to_node(cluster, node, NULL) < 0)
            continue;
        struct listeners listeners = find_listeners(cluster, node, port);
        free(listeners.inodes);
        if (listeners.is_reachable)
            return listeners.port;
    }
    return 0;
}

uint16_t cluster_find_served_port(struct real_cluster *cluster, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    if (cluster_node_state(cluster, node) != CLUSTER_DOWN)
        return cluster_find_open_port(cluster, node);
    for (size_t i = 0; i < section->port_count; i++)
        if (experiment_node_has_port(section, node, i) &&
            atomic_load(&cluster->nodes[node].has_opened_tcp))
            return experiment_port_of(section, node, i);
    return 0;
}

bool cluster_has_closed_port(struct real_cluster *cluster, size_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    (void)cluster_go_to_node(cluster, index, NULL);
    uint16_t port = cluster_workload_port(cluster->experiment, index);
    if (!port)
        return false;
    struct listeners now = find_listeners(cluster, index, port);
    for (size_t i = 0; i < node->listener_count; i++)
        look_for_listener(&now, node->listeners[i]);
    bool closed = node->listener_count > 0 && !now.held;
    free(node->listeners);
    node->listeners = now.inodes;
    node->listener_count = now.count;
    return closed;
}

/* The calling thread must be in the node's network. */
static bool is_open(const struct real_cluster *cluster, size_t node, uint16_t port,
                    uint64_t deadline_ns)
{
    struct address target = *cluster_private_address(cluster, node);
    struct resp_connection connection;
    resp_init(&connection);
    address_set_port(&target, port);
    bool open = resp_connect(&connection, &target, NULL, deadline_ns, cluster->abort_fd, NULL) == 0;
    resp_close(&connection);
    return open;
}

static bool has_sentinels(const struct real_cluster *cluster)
{
    return cluster->experiment->workload.sentinel[0] != '\0';
}

static node_set find_sentinel_nodes(const struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    return has_sentinels(cluster) ? section->unqueried & ~section->non_voters : 0;
}

bool cluster_is_sentinel(const struct real_cluster *cluster, size_t node)
{
    return node_set_has(find_sentinel_nodes(cluster), node);
}

/* On localhost, one name stands for the port of a Sentinel and for that of a node with data. */
static bool has_own_sentinel(const struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    uint16_t port = cluster_sentinel_port(cluster, node);
    return port != cluster_workload_port(cluster->experiment, node) &&
           is_open(cluster, node, port, monotonic_now_ns() + timeout_ns);
}

void cluster_find_sentinels(struct real_cluster *cluster, uint64_t timeout_ns)
{
    node_set without = 0;
    for (size_t i = 0; find_sentinel_nodes(cluster) && i < cluster->node_count; i++)
        if (cluster_is_queried(cluster, i) && cluster_go_to_node(cluster, i, NULL) == 0 &&
            !has_own_sentinel(cluster, i, timeout_ns))
            without |= node_set_of(i);
    cluster->without_sentinel = (uint64_t)without;
}

node_set cluster_sentinels(const struct real_cluster *cluster)
{
    node_set members =
        node_set_all(cluster->node_count) & ~members_find_helpers(&cluster->experiment->cluster);
    return has_sentinels(cluster) ? members & ~cluster->without_sentinel : 0;
}

/* Returns whether all of the node's ports are open or, if `any` is set, at least one. */
static bool try_ports(struct real_cluster *cluster, size_t node, bool any, uint64_t timeout_ns)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    uint64_t deadline_ns = monotonic_now_ns() + timeout_ns;
    bool open = !any;
    if (cluster_go_to_node(cluster, node, NULL) < 0)
        return false;
    for (size_t i = 0; open != any && i < section->port_count; i++) {
        if (experiment_node_has_port(section, node, i))
            open = is_open(cluster, node, experiment_port_of(section, node, i), deadline_ns);
    }
    return open;
}

bool cluster_ports_are_open(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    return try_ports(cluster, node, false, timeout_ns);
}

bool cluster_any_port_is_open(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    return try_ports(cluster, node, true, timeout_ns);
}

/* This works like try_ports, but returns false for a node without ports. */
static bool find_udp_ports(struct real_cluster *cluster, size_t node, bool any)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    struct listeners listeners = {.address = cluster_private_address(cluster, node)};
    bool has_all = true;
    if (cluster_go_to_node(cluster, node, NULL) < 0)
        return false;
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    for (size_t i = 0; fd >= 0 && i < section->port_count; i++) {
        size_t before = listeners.count;
        listeners.port = experiment_port_of(section, node, i);
        if (!experiment_node_has_port(section, node, i))
            continue;
        (void)sock_diag_list_servers(fd, AF_INET, IPPROTO_UDP, look_at_listener, &listeners);
        (void)sock_diag_list_servers(fd, AF_INET6, IPPROTO_UDP, look_at_listener, &listeners);
        has_all &= listeners.count > before;
    }
    kernel_close(&fd);
    free(listeners.inodes);
    return listeners.count > 0 && (any || has_all);
}

bool cluster_any_udp_port_is_open(struct real_cluster *cluster, size_t node)
{
    return find_udp_ports(cluster, node, true);
}

bool cluster_udp_ports_are_open(struct real_cluster *cluster, size_t node)
{
    return find_udp_ports(cluster, node, false);
}

static bool owns_listener(struct real_cluster *cluster, size_t index, uint16_t port)
{
    struct cluster_node *node = &cluster->nodes[index];
    (void)cluster_go_to_node(cluster, index, NULL);
    struct listeners listeners = find_listeners(cluster, index, port);
    for (size_t k = 0; listeners.count && !listeners.held && k <= node->sidecar_count; k++) {
        struct proc_tree tree;
        process_read_tree(cluster_process_at(node, k), &tree);
        for (size_t i = 0; !listeners.held && i < tree.count; i++)
            proc_each_socket(tree.items[i].stat.pid, look_for_listener, &listeners);
        proc_tree_free(&tree);
    }
    free(listeners.inodes);
    return listeners.held;
}

struct stray_ports {
    const struct real_cluster *cluster;
    uint16_t lowest;
    struct port_search reachable; /* the ports on the node's address */
    struct listeners sockets;     /* all sockets of the node's processes */
    struct text list;
};

static bool add_socket(void *context, uint32_t inode)
{
    struct listeners *sockets = context;
    ARRAY_APPEND(sockets->inodes, sockets->count, inode);
    return true;
}

/* Several nodes may run in one process, each on its own address. */
static bool belongs_to_other_node(const struct stray_ports *stray, const struct address *local)
{
    const struct experiment_localhost *localhost = stray->cluster->experiment->cluster.localhost;
    if (!localhost || address_same_host(local, stray->sockets.address))
        return false;
    for (size_t i = 0; i < stray->cluster->node_count; i++)
        if (address_same_host(local, cluster_private_address(stray->cluster, i)) &&
            experiment_server_has_port(&localhost->servers[i], address_port(local)))
            return true;
    return false;
}

static bool add_stray_port(void *context, const struct sock_diag_socket *listener)
{
    struct stray_ports *stray = context;
    char host[ADDRESS_HOST_MAX] = "", word[ADDRESS_HOST_MAX + 16];
    if (belongs_to_other_node(stray, &listener->local))
        return true;
    stray->sockets.held = false;
    look_for_listener(&stray->sockets, listener->inode);
    if (!address_is_any(&listener->local) &&
        !address_same_host(&listener->local, stray->sockets.address))
        address_format_host(&listener->local, host);
    snprintf(word, sizeof(word), strchr(host, ':') ? " [%s]%s%u," : " %s%s%u,", host,
             *host ? ":" : "", address_port(&listener->local));
    if (stray->sockets.held && !strstr(text_get(&stray->list), word))
        text_append(&stray->list, "%s", word);
    uint16_t port = address_port(&listener->local);
    if (stray->sockets.held && !*host && (!stray->lowest || port < stray->lowest))
        stray->lowest = port;
    if (stray->sockets.held && !*host)
        port_search_add(&stray->reachable, port, false);
    return true;
}

/* The caller frees the list. */
static struct stray_ports find_stray_ports(struct real_cluster *cluster, size_t node)
{
    struct stray_ports stray = {.cluster = cluster,
                                .sockets.address = cluster_private_address(cluster, node)};
    struct proc_tree tree;
    if (cluster->type->adopts_nodes || cluster_go_to_node(cluster, node, NULL) < 0)
        return stray;
    process_read_tree(&cluster->nodes[node].process, &tree);
    for (size_t i = 0; i < tree.count; i++)
        proc_each_socket(tree.items[i].stat.pid, add_socket, &stray.sockets);
    proc_tree_free(&tree);
    if (stray.sockets.count)
        (void)sock_diag_list(1u << TCP_LISTEN, add_stray_port, &stray);
    free(stray.sockets.inodes);
    stray.sockets.inodes = NULL;
    return stray;
}

uint16_t cluster_find_lowest_port(struct real_cluster *cluster, size_t node)
{
    struct stray_ports stray = find_stray_ports(cluster, node);
    text_free(&stray.list);
    return stray.lowest;
}

static bool add_reachable_port(void *context, const struct sock_diag_socket *listener)
{
    if (!address_is_loopback(&listener->local))
        port_search_add(context, address_port(&listener->local), false);
    return true;
}

static bool mark_connected_port(void *context, const struct sock_diag_socket *connection)
{
    struct port_search *search = context;
    for (size_t i = 0; i < search->count; i++) {
        struct port_candidate *port = &search->ports[i];
        if (port->number == address_port(&connection->local) && port->evidence == PORT_UNTRIED)
            port->has_connections = true;
    }
    return true;
}

/* Adds the ports that the experiment does not list. The thread must be in the node's network. */
static void add_unlisted_ports(struct real_cluster *cluster, size_t node,
                               struct port_search *search)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    if (cluster->nodes[node].init_pid && !section->localhost)
        (void)sock_diag_list(1u << TCP_LISTEN, add_reachable_port, search);
    if (!section->localhost)
        return;
    struct stray_ports stray = find_stray_ports(cluster, node);
    for (size_t i = 0; i < stray.reachable.count; i++)
        port_search_add(search, stray.reachable.ports[i].number, false);
    text_free(&stray.list);
}

/* A server may have its own address for its peers, and accept its clients on 127.0.0.1. */
static bool is_on_localhost(const struct real_cluster *cluster, size_t node, uint16_t port)
{
    const struct experiment_localhost *localhost = cluster->experiment->cluster.localhost;
    const struct address address = address_from_bytes("\177\0\0\1", 4, port);
    struct listeners listeners = {.address = &address, .port = port};
    if (!localhost)
        return false;
    for (size_t i = 0; i < cluster->node_count; i++)
        if (i != node && experiment_server_has_port(&localhost->servers[i], port))
            return false;
    (void)sock_diag_list(1u << TCP_LISTEN, look_at_listener, &listeners);
    free(listeners.inodes);
    return listeners.count > 0;
}

void cluster_find_client_ports(struct real_cluster *cluster, size_t node,
                               struct port_search *search)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < section->port_count; i++)
        if (experiment_node_has_port(section, node, i) && experiment_port_of(section, node, i))
            port_search_add(search, experiment_port_of(section, node, i), false);
    bool is_inside = cluster_go_to_node(cluster, node, NULL) == 0;
    if (is_inside) {
        add_unlisted_ports(cluster, node, search);
        (void)sock_diag_list(1u << TCP_ESTABLISHED, mark_connected_port, search);
    }
    for (size_t i = 0; i < section->client.avoided_count; i++)
        port_search_remove(search, section->client.avoided_ports[i]);
    for (size_t i = 0; i < search->count; i++) {
        struct port_candidate *port = &search->ports[i];
        struct listeners listeners = find_listeners(cluster, node, port->number);
        port->is_on_localhost =
            is_inside && !listeners.count && is_on_localhost(cluster, node, port->number);
        port->is_open = (is_inside && listeners.count > 0) || port->is_on_localhost;
        free(listeners.inodes);
    }
}

bool cluster_has_client_port(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!cluster_is_queried(cluster, i))
            continue;
        if (cluster_find_open_port(cluster, i) || cluster_listens(cluster, i, NS_PER_S) ||
            cluster_any_udp_port_is_open(cluster, i))
            return true;
    }
    return false;
}

void cluster_explain_closed_ports(struct real_cluster *cluster, size_t node, struct text *why)
{
    struct stray_ports stray = find_stray_ports(cluster, node);
    bool was_ready =
        cluster->nodes[node].seen_ready_ns > atomic_load(&cluster->nodes[node].since_ns);
    text_append(why, was_ready ? "no longer listens on its ports"
                     : experiment_node_has_ports(&cluster->experiment->cluster, node)
                         ? "has opened none of its ports"
                         : "has not opened a port yet");
    if (stray.list.length)
        text_append(why, ", but listens on%.*s", (int)stray.list.length - 1, stray.list.data);
    text_free(&stray.list);
}

bool cluster_listens(struct real_cluster *cluster, size_t node, uint64_t timeout_ns)
{
    return cluster->type->adopts_nodes ? cluster_any_port_is_open(cluster, node, timeout_ns)
                                       : owns_listener(cluster, node, 0);
}

/* An external client may use any port, UDP or a Unix socket. Its server is known to be outside the
 * node only if another process listens on the workload's port. */
bool cluster_has_server(struct real_cluster *cluster, size_t node, struct text *evidence)
{
    uint16_t port = cluster_workload_port(cluster->experiment, node);
    if (!port || !cluster_is_queried(cluster, node) || owns_listener(cluster, node, port))
        return true;
    struct listeners others = find_listeners(cluster, node, port);
    free(others.inodes);
    if (cluster->programs && others.count == 0)
        return true;
    text_append(evidence, "no process of the node listens on port %u", port);
    return false;
}

bool cluster_has_sockets(const struct real_cluster *cluster, size_t node)
{
    static const char *const tables[] = {"tcp", "tcp6", "udp", "udp6"};
    bool found = false;
    for (size_t i = 0; !found && i < sizeof(tables) / sizeof(tables[0]); i++) {
        char path[64], heading[256];
        snprintf(path, sizeof(path), "/proc/%d/net/%s", (int)cluster->nodes[node].init_pid,
                 tables[i]);
        FILE *table = fopen(path, "re");
        if (!table)
            continue;
        found = fgets(heading, sizeof(heading), table) && fgetc(table) != EOF;
        fclose(table);
    }
    return found;
}

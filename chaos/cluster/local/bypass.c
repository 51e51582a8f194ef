/* Theory of operation. The check asks the kernel about the nodes' sockets, which wrappers and
 * unusual addresses cannot hide. An inode links a socket to the processes that have it open, and
 * the process tree links those to a node (chaos/process/process.c).
 *
 * severd and sever may connect to a node's private address from 127.0.0.1. Addresses alone do not
 * distinguish them from a node that connects without binding, so such connections are compared with
 * the sockets of the nodes' processes. A connection counts only if a node certainly has it. One
 * that ends between the two queries is not reported. */
#include "chaos/cluster/local/bypass.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/process/proc.h"
#include "proxy/base/array.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/sock_diag.h"

struct suspect {
    size_t to;
    bool unbound; /* The connection goes to a route, and its source is not a node's address. */
};

struct bypass {
    const struct real_cluster *cluster;
    const struct subnet *subnet;
    struct error *error;
    int code;
    struct suspect *suspects;
    size_t suspect_count;
    struct hash_table by_inode; /* It maps the inode of a socket to its index in `suspects`. */
    size_t node;                /* The processes of this node are being examined. */
};

[[nodiscard]]
static int report_direct(struct bypass *bypass, size_t from, size_t to)
{
    return error_set(bypass->error, -EREMOTE,
                     "%s and %s are connected directly and bypass severd, so a partition would not "
                     "separate them: give the nodes only the addresses in {peers}",
                     cluster_node_name(bypass->cluster, from),
                     cluster_node_name(bypass->cluster, to));
}

[[nodiscard]]
static int report_unbound(struct bypass *bypass, size_t to)
{
    return error_set(bypass->error, -EREMOTE,
                     "a process connected to %s from 127.0.0.1: each node must connect from its "
                     "own {address}, or partitions will not affect it",
                     cluster_node_name(bypass->cluster, to));
}

static void suspect(struct bypass *bypass, const struct sock_diag_socket *connection, size_t to,
                    bool unbound)
{
    hash_table_at(&bypass->by_inode, connection->inode, (int64_t)bypass->suspect_count);
    ARRAY_APPEND(bypass->suspects, bypass->suspect_count,
                 (struct suspect){.to = to, .unbound = unbound});
}

static bool has_external_clients(const struct real_cluster *cluster)
{
    return cluster->programs || cluster->experiment->probe_count ||
           workload_type_of(cluster->experiment->workload.kind)->runs_command;
}

/* External clients do not bind to a client address, so the socket's owner decides for them. */
static bool check_connection(void *context, const struct sock_diag_socket *connection)
{
    struct bypass *bypass = context;
    const struct real_cluster *cluster = bypass->cluster;
    size_t from, to;
    uint32_t local, remote;
    if (!address_get_ipv4(&connection->local, (uint8_t *)&local) ||
        !address_get_ipv4(&connection->remote, (uint8_t *)&remote))
        return true;
    switch (subnet_check(bypass->subnet, cluster->node_count, ntohl(local), ntohl(remote), &from,
                         &to)) {
    case SUBNET_NO_BYPASS:
        break;
    case SUBNET_DIRECT:
        bypass->code = report_direct(bypass, from, to);
        break;
    case SUBNET_UNKNOWN_SOURCE:
        if (has_external_clients(cluster))
            suspect(bypass, connection, to, true);
        else
            bypass->code = report_unbound(bypass, to);
        break;
    case SUBNET_CHECK_OWNER:
        suspect(bypass, connection, to, false);
        break;
    }
    return bypass->code == 0;
}

static bool check_socket(void *context, uint32_t inode)
{
    struct bypass *bypass = context;
    int64_t index = hash_table_get(&bypass->by_inode, inode, -1);
    const struct suspect *suspect = index < 0 ? NULL : &bypass->suspects[index];
    if (suspect && suspect->to != bypass->node)
        bypass->code = suspect->unbound ? report_unbound(bypass, suspect->to)
                                        : report_direct(bypass, bypass->node, suspect->to);
    return bypass->code == 0;
}

/* Returns whether the reaper belongs to the node. */
static bool is_of_node(const struct cluster_node *node, pid_t reaper)
{
    bool is = reaper == node->process.reaper;
    for (size_t k = 0; k < node->sidecar_count; k++)
        is |= reaper == node->sidecars[k].process.reaper;
    return is;
}

static void check_owners(struct bypass *bypass)
{
    const struct real_cluster *cluster = bypass->cluster;
    const pid_t self = getpid();
    struct proc_tree tree;
    proc_read_tree(&self, 1, &tree);
    for (size_t i = 0; bypass->code == 0 && i < tree.count; i++) {
        for (size_t node = 0; node < cluster->node_count; node++) {
            bypass->node = node;
            if (is_of_node(&cluster->nodes[node], tree.items[i].top))
                proc_each_socket(tree.items[i].stat.pid, check_socket, bypass);
        }
    }
    proc_tree_free(&tree);
}

int bypass_check(const struct real_cluster *cluster, const struct subnet *subnet,
                 struct error *error)
{
    struct bypass bypass = {.cluster = cluster, .subnet = subnet, .error = error};
    int code = sock_diag_list(1u << TCP_ESTABLISHED, check_connection, &bypass);
    if (code < 0)
        bypass.code = error_set(error, code, "can't list the connections of this machine: %s",
                                strerror(-code));
    if (bypass.code == 0 && bypass.suspect_count > 0)
        check_owners(&bypass);
    hash_table_free(&bypass.by_inode);
    free(bypass.suspects);
    return bypass.code;
}

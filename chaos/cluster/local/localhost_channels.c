/* Finds the Unix sockets and the unbound connections between the nodes of a cluster on
 * localhost. */
#include <netlink/msg.h>
#include <stdlib.h>

#include <linux/sock_diag.h>
#include <linux/unix_diag.h>

#include "chaos/cluster/bypasses.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/localhost/host.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

struct holders {
    struct holder {
        uint32_t inode;
        size_t node;
    } *items;
    size_t count, node;
};

static bool add_holder(void *context, uint32_t inode)
{
    struct holders *holders = context;
    ARRAY_APPEND(holders->items, holders->count, (struct holder){inode, holders->node});
    return true;
}

static struct holders list_holders(struct real_cluster *cluster)
{
    struct holders holders = {0};
    for (; holders.node < cluster->node_count; holders.node++) {
        struct proc_tree tree;
        process_read_recent_tree(&cluster->nodes[holders.node].process, &tree);
        for (size_t i = 0; i < tree.count; i++)
            proc_each_socket(tree.items[i].stat.pid, add_holder, &holders);
        proc_tree_free(&tree);
    }
    return holders;
}

static node_set find_holders(const struct holders *holders, uint32_t inode)
{
    node_set nodes = 0;
    for (size_t i = 0; i < holders->count; i++)
        nodes |= holders->items[i].inode == inode ? node_set_of(holders->items[i].node) : 0;
    return nodes;
}

static bool has_channel(const struct bypass_channels *channels, node_set from, node_set to)
{
    for (size_t i = 0; i < channels->count; i++)
        if (channels->items[i].from == from && channels->items[i].to == to)
            return true;
    return false;
}

struct unix_sockets {
    struct unix_socket {
        uint32_t inode, peer; /* The second is 0 if it is not connected. */
        node_set nodes;
        struct text name;
    } *items;
    size_t count;
};

/* An abstract name begins with a NUL, which is usually shown as @. */
static void add_unix_socket(struct unix_sockets *sockets, const struct holders *holders,
                            struct nlmsghdr *message)
{
    const struct unix_diag_msg *found = nlmsg_data(message);
    struct nlattr *peer = nlmsg_find_attr(message, sizeof(*found), UNIX_DIAG_PEER);
    struct nlattr *name = nlmsg_find_attr(message, sizeof(*found), UNIX_DIAG_NAME);
    struct unix_socket socket = {.inode = found->udiag_ino,
                                 .peer = peer ? nla_get_u32(peer) : 0,
                                 .nodes = find_holders(holders, found->udiag_ino)};
    if (!socket.nodes)
        return;
    if (name && nla_len(name) > 0) {
        const char *path = nla_data(name);
        size_t start = !*path;
        text_append(&socket.name, "%s", start ? "@" : "");
        plain_append(&socket.name, path + start,
                     strnlen(path + start, (size_t)nla_len(name) - start), PLAIN_LINE);
    }
    ARRAY_APPEND(sockets->items, sockets->count, socket);
}

/* Lists the Unix sockets that the nodes have open. */
static struct unix_sockets list_unix_sockets(struct real_cluster *cluster)
{
    struct {
        struct nlmsghdr header;
        struct unix_diag_req body;
    } request = {
        {sizeof(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 0, 0},
        {AF_UNIX, .udiag_states = UINT32_MAX, .udiag_show = UDIAG_SHOW_PEER | UDIAG_SHOW_NAME}};
    _Alignas(struct nlmsghdr) char buffer[32768];
    struct holders holders = list_holders(cluster);
    struct unix_sockets sockets = {0};
    (void)cluster_go_to_node(cluster, 0, NULL);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    for (int left = (int)send(fd, &request, sizeof(request), 0);
         left >= 0 && (left = (int)recv(fd, buffer, sizeof(buffer), 0)) > 0;)
        for (struct nlmsghdr *at = (void *)buffer;
             nlmsg_ok(at, left) && at->nlmsg_type == SOCK_DIAG_BY_FAMILY;
             at = nlmsg_next(at, &left))
            add_unix_socket(&sockets, &holders, at);
    kernel_close(&fd);
    free(holders.items);
    return sockets;
}

static const struct unix_socket *find_peer(const struct unix_sockets *sockets,
                                           const struct unix_socket *socket)
{
    for (size_t i = 0; socket->peer && i < sockets->count; i++)
        if (sockets->items[i].inode == socket->peer)
            return &sockets->items[i];
    return NULL;
}

static void add_unix_channel(const struct real_cluster *cluster, node_set client,
                             const struct unix_socket *server, struct bypass_channels *channels)
{
    struct bypass_channel channel = {.from = client,
                                     .to = server->nodes,
                                     .server = server->nodes,
                                     .used_ns = monotonic_now_ns(),
                                     .advice = "Let them use TCP"};
    nemesis_append_names(&cluster->experiment->cluster, channel.from, &channel.description);
    text_append(&channel.description, " is connected to ");
    nemesis_append_names(&cluster->experiment->cluster, channel.to, &channel.description);
    text_append(&channel.description, " through the Unix socket %s", server->name.data);
    ARRAY_APPEND(channels->items, channels->count, channel);
}

/* The search begins at the client, because the server of a datagram socket has no peer. */
node_set localhost_find_unix_sockets(struct real_cluster *cluster, struct bypass_channels *channels)
{
    struct unix_sockets sockets = list_unix_sockets(cluster);
    node_set nodes = 0;
    for (size_t i = 0; i < sockets.count; i++) {
        node_set client = sockets.items[i].nodes;
        const struct unix_socket *server = find_peer(&sockets, &sockets.items[i]);
        if (!server || (client & server->nodes))
            continue;
        nodes |= client | server->nodes;
        if (channels && server->name.length && !has_channel(channels, client, server->nodes))
            add_unix_channel(cluster, client, server, channels);
    }
    for (size_t i = 0; i < sockets.count; i++)
        text_free(&sockets.items[i].name);
    free(sockets.items);
    return nodes;
}

void localhost_find_unbound(struct real_cluster *cluster, struct bypass_channels *channels)
{
    struct census *census = localhost_of(cluster)->census;
    struct census_unbound *targets;
    size_t count = census_list_unbound(census, &targets);
    for (const struct census_unbound *target = targets; count > 0; target++, count--) {
        char host[ADDRESS_HOST_MAX];
        struct bypass_channel channel = {
            .from = census_find_sharers(census, target->node),
            .to = node_set_of(target->node),
            .used_ns = target->used_ns,
            .advice = "Bind each server's connections to its address, and those of a client to a "
                      "loopback address that no server has"};
        text_append(&channel.description,
                    "the servers' process reached %s at %s:%u from an unbound socket",
                    cluster_node_name(cluster, target->node), host_format(&target->address, host),
                    address_port(&target->address));
        ARRAY_APPEND(channels->items, channels->count, channel);
    }
    free(targets);
}

node_set localhost_find_process_owners(struct real_cluster *cluster)
{
    node_set owners = 0;
    for (size_t i = 0; i < cluster->node_count; i++)
        node_set_put(&owners, i,
                     node_set_first(census_find_sharers(localhost_of(cluster)->census, i)) == i);
    return owners;
}

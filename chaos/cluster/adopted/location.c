/* Locates an adopted node's network namespace, its address there, and its process. */
#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "chaos/cluster/adopted/adopted.h"
#include "chaos/driver/resp/connection.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/kernel.h"

#define CONNECT_TIMEOUT_NS (500 * NS_PER_MS)

/* Joins the user namespace above the network that is directly below ours. It contains all of a
 * user's rootless containers, even those with their own. The kernel hides our namespace's
 * parent. */
static void join_owner(int network)
{
    int below = -1, at = ioctl(network, NS_GET_USERNS);
    for (int above; at >= 0 && (above = ioctl(at, NS_GET_PARENT)) >= 0; at = above) {
        kernel_close(&below);
        below = at;
    }
    kernel_close(&at);
    if (below >= 0) {
        setns(below, CLONE_NEWUSER); /* If this fails, the caller's next setns reports it. */
        close(below);
    }
}

/* Enters the node's network namespace. Returns its descriptor or a negative errno. */
[[nodiscard]]
static int open_network(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const char *path = adopted_text(cluster, node, "namespace");
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && setns(fd, CLONE_NEWNET) < 0)
        join_owner(fd);
    if (fd >= 0 && setns(fd, CLONE_NEWNET) == 0)
        return fd;
    int code = error_set_at(error, -errno, path,
                            "clients can't enter the network of %s: %s; this needs root, unless "
                            "all nodes are in one user namespace that you own",
                            cluster_node_name(cluster, node), strerror(errno));
    kernel_close(&fd);
    return code;
}

static void close_network(const struct cluster_location *location)
{
    if (location->network)
        close(location->network);
}

static bool takes_connections(const struct real_cluster *cluster, const struct address *address)
{
    struct resp_connection connection;
    resp_init(&connection);
    int code = resp_connect(&connection, address, NULL, monotonic_now_ns() + CONNECT_TIMEOUT_NS,
                            cluster->abort_fd, NULL);
    resp_close(&connection);
    return code == 0;
}

/* Prefers an address on which the server listens. Just after a restart it does not listen yet, so
 * the address that is most similar to the previous one wins. */
static size_t rate_address(const struct real_cluster *cluster, size_t node, const char *host,
                           const struct address *address)
{
    const char *before = cluster->places[node].own;
    size_t same = 0;
    if (!*before)
        return (address->storage.ss_family == AF_INET ? 2u : 1u) +
               (takes_connections(cluster, address) ? 2u : 0u);
    while (host[same] && host[same] == before[same])
        same++;
    return 1 + same;
}

struct address location_choose_address(const struct real_cluster *cluster, size_t node,
                                       json_t *devices)
{
    struct address chosen = {0}, address;
    json_t *device, *text;
    size_t i, k, best = 0;
    json_array_foreach(devices, i, device)
    {
        json_array_foreach(json_object_get(device, "addresses"), k, text)
        {
            const char *host = json_string_value(text);
            if (!host || strncmp(host, "fe80:", 5) == 0 ||
                address_parse_host(host, &address, NULL) < 0)
                continue;
            address_set_port(&address, cluster_workload_port(cluster->experiment, 0));
            size_t rating = rate_address(cluster, node, host, &address);
            if (rating > best) {
                best = rating;
                chosen = address;
            }
        }
    }
    return chosen;
}

int location_set(struct real_cluster *cluster, size_t node, int network,
                 const struct address *address, struct error *error)
{
    struct cluster_location location = {.network = network,
                                        .address = *address,
                                        .pid = adopted_pid(cluster, node),
                                        .before = cluster->nodes[node].location};
    if (!location.address.length) {
        close_network(&location);
        return error_set(error, -EADDRNOTAVAIL,
                         "%s has no address for clients: connect it to a network",
                         cluster_node_name(cluster, node));
    }
    location.process = location.pid ? kernel_open_process(location.pid) : -1;
    address_format_host(&location.address, cluster->places[node].own);
    address_format_host(&location.address, cluster->places[node].seen);
    struct cluster_location *taken = memory_copy(&location, 1, sizeof(location));
    /* The client programs must move before other threads see the new location. */
    int code = cluster_clients_move(cluster, node, location.network, error);
    cluster->nodes[node].location = taken;
    return code;
}

int location_update(struct real_cluster *cluster, size_t node, struct error *error)
{
    int network = open_network(cluster, node, error);
    if (network < 0)
        return network;
    json_t *devices = json_object_get(adopted_reported(cluster, node), "devices");
    struct address address = location_choose_address(cluster, node, devices);
    return location_set(cluster, node, network, &address, error);
}

int location_enter(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct cluster_location *location = cluster->nodes[node].location;
    if (setns(location->network, CLONE_NEWNET) == 0)
        return 0;
    return error_set(error, -errno, "can't enter the network of %s: %s",
                     cluster_node_name(cluster, node), strerror(errno));
}

bool location_has_ended(const struct cluster_location *location)
{
    struct pollfd ended = {.fd = location->process, .events = POLLIN};
    return location->pid && (location->process < 0 || poll(&ended, 1, 0) == 1);
}

void location_free(struct cluster_location *location)
{
    while (location) {
        struct cluster_location *before = location->before;
        close_network(location);
        kernel_close(&location->process);
        free(location);
        location = before;
    }
}

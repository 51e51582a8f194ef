/* Locates an adopted node's network namespace, its address there, and its process. */
#include <ctype.h>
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

#include "chaos/cluster/adopted.h"
#include "chaos/driver/resp.h"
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

static void close_network(const struct cluster_site *site)
{
    if (site->network)
        close(site->network);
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

/* Returns an address of length 0 if the node has none. */
static struct address choose_address(const struct real_cluster *cluster, size_t node)
{
    struct address chosen = {0}, address;
    json_t *device, *text;
    size_t i, k, best = 0;
    json_t *reported = adopted_reported(cluster, node); /* A pod lists its addresses itself. */
    json_t *devices = cluster->pods ? json_pack("[O]", reported)
                                    : json_incref(json_object_get(reported, "devices"));
    json_array_foreach(devices, i, device)
    {
        json_array_foreach(json_object_get(device, "addresses"), k, text)
        {
            const char *host = json_string_value(text);
            if (!host || strncmp(host, "fe80:", 5) == 0 ||
                address_parse_host(host, &address, NULL) < 0)
                continue;
            address_set_port(&address, cluster_workload_port(cluster->experiment));
            size_t rating = rate_address(cluster, node, host, &address);
            if (rating > best) {
                best = rating;
                chosen = address;
            }
        }
    }
    json_decref(devices);
    return chosen;
}

/* The kubelet gives each pod a variable for every Service of its namespace that has a ClusterIP. */
static int find_service(const struct real_cluster *cluster, size_t node, struct address *address,
                        struct error *error)
{
    const char *name = cluster_node_name(cluster, node);
    char variable[RULESET_NAME_MAX + sizeof("_SERVICE_HOST")];
    snprintf(variable, sizeof(variable), "%s_SERVICE_HOST", name);
    for (char *at = variable; *at; at++)
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    if (address_parse_host(getenv(variable) ?: "", address, NULL) < 0)
        return error_set_at(error, -EADDRNOTAVAIL, "cluster.kubernetes.services",
                            "there is no Service %s with a ClusterIP: create one that selects only "
                            "that pod, or remove this key",
                            name);
    address_set_port(address, cluster_workload_port(cluster->experiment));
    return 0;
}

int site_take(struct real_cluster *cluster, size_t node, struct error *error)
{
    struct cluster_site site = {.network = cluster->pods ? 0 : open_network(cluster, node, error),
                                .pid = adopted_pid(cluster, node),
                                .before = cluster->nodes[node].site};
    if (site.network < 0)
        return site.network;
    if (!cluster->experiment->cluster.kubernetes.uses_services)
        site.address = choose_address(cluster, node);
    else if (find_service(cluster, node, &site.address, error) < 0)
        return -EADDRNOTAVAIL;
    if (!site.address.length) {
        close_network(&site);
        return error_set(error, -EADDRNOTAVAIL,
                         "%s has no address for clients: connect it to a network",
                         cluster_node_name(cluster, node));
    }
    site.process = site.pid ? kernel_open_process(site.pid) : -1;
    address_format_host(&site.address, cluster->places[node].own);
    address_format_host(&site.address, cluster->places[node].seen);
    struct cluster_site *taken = memory_copy(&site, 1, sizeof(site));
    int code = cluster_clients_move(cluster, node, site.network, error);
    cluster->nodes[node].site = taken;
    return code;
}

int site_enter(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct cluster_site *site = cluster->nodes[node].site;
    if (!site->network || setns(site->network, CLONE_NEWNET) == 0)
        return 0;
    return error_set(error, -errno, "can't enter the network of %s: %s",
                     cluster_node_name(cluster, node), strerror(errno));
}

bool site_has_ended(const struct cluster_site *site)
{
    struct pollfd ended = {.fd = site->process, .events = POLLIN};
    return site->pid && (site->process < 0 || poll(&ended, 1, 0) == 1);
}

void site_free(struct cluster_site *site)
{
    while (site) {
        struct cluster_site *before = site->before;
        close_network(site);
        kernel_close(&site->process);
        free(site);
        site = before;
    }
}

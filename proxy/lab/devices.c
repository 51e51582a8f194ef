/* Theory of operation. The veth pair is created from outside, with its inner end directly in the
 * node's namespace. This process then enters that namespace to configure the device. If it cannot
 * return, it exits, because it would no longer know which namespace it is in.
 *
 * A node has routes for its subnet, for multicast and for the limited broadcast address. It also
 * has an IPv4 default route, which programs use to discover their own address. That route leads to
 * a router that does not exist (PACKET_OUTSIDE_MAC), for which severd replies at once that the
 * network is unreachable. Queries to an outside name server therefore fail instead of waiting. Any
 * other default route takes precedence. IPv6 has no default route.
 *
 * IPv6 addresses skip duplicate address detection, because node numbers are unique. The link-local
 * address is also assigned here, because the kernel would test its own for a second. */
#include "proxy/lab/devices.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <netlink/netlink.h>
#include <netlink/route/addr.h>
#include <netlink/route/link.h>
#include <netlink/route/link/inet6.h>
#include <netlink/route/link/veth.h>
#include <netlink/route/neighbour.h>
#include <netlink/route/route.h>
#include <netlink/socket.h>

#include "proxy/base/kernel_file.h"
#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"
#include "proxy/lab/loopback.h"
#include "proxy/lab/offloads.h"
#include "proxy/lab/overlap.h"
#include "proxy/packet/packet.h"

#define INNER_NAME "eth0"
#define ROUTER "169.254.0.1"
#define CARRIER_NS (5 * NS_PER_S) /* Even a busy machine needs far less time. */
enum {
    OUTER_INDEX = 1000, /* An outer device's index is this plus the node's number. */
    ROUTER_METRIC = 65535,
    NOTIFICATIONS_MAX = 64 /* The supervisor reads this many in one turn. */
};

/* Sets the error from a libnl error code, and returns the matching -errno. */
[[nodiscard]]
static int fail(int code, const char *what, struct error *error)
{
    static const int codes[][2] = {
        {NLE_PERM, EPERM},      {NLE_NOACCESS, EACCES}, {NLE_NOMEM, ENOMEM},
        {NLE_EXIST, EEXIST},    {NLE_INVAL, EINVAL},    {NLE_OPNOTSUPP, EOPNOTSUPP},
        {NLE_NODEV, ENODEV},    {NLE_RANGE, ERANGE},    {NLE_AF_NOSUPPORT, EAFNOSUPPORT},
        {NLE_AGAIN, ETIMEDOUT},
    };
    int result = -EIO;
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++)
        if (abs(code) == codes[i][0])
            result = -codes[i][1];
    return error_set(error, result, "%s: %s", what, nl_geterror(code));
}

/* Opens a netlink socket in the current network namespace. Returns NULL on failure. */
[[nodiscard]]
static struct nl_sock *connect_socket(struct error *error)
{
    struct nl_sock *socket = nl_socket_alloc();
    int result = socket ? nl_connect(socket, NETLINK_ROUTE) : -NLE_NOMEM;
    if (result == 0)
        return socket;
    (void)fail(result, "cannot open a netlink socket", error);
    nl_socket_free(socket);
    return NULL;
}

/* Returns whether new namespaces can use IPv6. If it is disabled by default, this tries to enable
 * it for the lab. */
static bool find_ipv6(void)
{
    const char *path = "/proc/sys/net/ipv6/conf/default/disable_ipv6";
    char value[2];
    return *kernel_file_read(path, value, sizeof(value)) &&
           (*value == '0' || kernel_file_write(path, "0") == 0);
}

int devices_open(struct devices *devices, struct error *error)
{
    devices->namespace = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    if (devices->namespace < 0)
        return error_set(error, -errno, "/proc/self/ns/net: %s", strerror(errno));
    devices->socket = connect_socket(error);
    if (!devices->socket)
        return error->code;
    devices->ipv6 = find_ipv6();
    /* The outer ends must not use IPv6. */
    (void)kernel_file_write("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1");
    return 0;
}

static void set_mac(struct rtnl_link *link, const unsigned char mac[6], unsigned char third)
{
    unsigned char bytes[6];
    memcpy(bytes, mac, sizeof(bytes));
    bytes[2] = third;
    struct nl_addr *address = nl_addr_build(AF_LLC, bytes, sizeof(bytes));
    rtnl_link_set_addr(link, address);
    nl_addr_put(address);
}

/* The index must differ from the inner end's. The kernel then reports the carrier at once.
 * Otherwise it takes up to a second, during which the device appears down. */
static int outer_index(const struct device_spec *spec)
{
    return OUTER_INDEX + (int)spec->number;
}

static const char *inner_name(const struct device_spec *spec)
{
    return spec->host_name[0] ? spec->host_name : INNER_NAME;
}

static struct rtnl_link *describe_pair(const struct device_spec *spec, pid_t pid)
{
    char name[IFNAMSIZ];
    struct rtnl_link *link = rtnl_link_veth_alloc();
    if (!link)
        return NULL;
    struct rtnl_link *peer = rtnl_link_veth_get_peer(link);
    snprintf(name, sizeof(name), "node%u", spec->number);
    rtnl_link_set_ifindex(link, outer_index(spec));
    rtnl_link_set_name(link, name);
    rtnl_link_set_mtu(link, spec->mtu);
    set_mac(link, spec->mac, 1);
    rtnl_link_set_name(peer, inner_name(spec));
    rtnl_link_set_mtu(peer, spec->mtu);
    set_mac(peer, spec->mac, spec->mac[2]);
    rtnl_link_set_ns_pid(peer, pid);
    rtnl_link_put(peer); /* The pair holds its own reference. */
    return link;
}

/* Stops the kernel from generating IPv6 addresses for the device. This is separate from set_up,
 * because it fails harmlessly on a kernel without IPv6. */
static void disable_address_generation(struct nl_sock *socket, int index)
{
    struct rtnl_link *link = rtnl_link_alloc(), *change = rtnl_link_alloc();
    if (link && change) {
        rtnl_link_set_ifindex(link, index);
        rtnl_link_inet6_set_addr_gen_mode(change, IN6_ADDR_GEN_MODE_NONE);
        rtnl_link_change(socket, link, change, 0);
    }
    rtnl_link_put(link);
    rtnl_link_put(change);
}

static int set_up(struct nl_sock *socket, int index)
{
    struct rtnl_link *link = rtnl_link_alloc(), *change = rtnl_link_alloc();
    int result = -NLE_NOMEM;
    if (link && change) {
        rtnl_link_set_ifindex(link, index);
        rtnl_link_set_flags(change, IFF_UP);
        result = rtnl_link_change(socket, link, change, 0);
    }
    rtnl_link_put(link);
    rtnl_link_put(change);
    return result;
}

/* A kernel thread reports the carrier, and until then a device drops its outgoing packets. Newer
 * kernels finish that before they respond to a query, so this does not wait there. */
static int await_carrier(struct nl_sock *socket, int index)
{
    uint64_t end_ns = monotonic_now_ns() + CARRIER_NS;
    while (monotonic_now_ns() < end_ns) {
        struct rtnl_link *link;
        int result = rtnl_link_get_kernel(socket, index, NULL, &link);
        if (result)
            return result;
        bool running = rtnl_link_get_flags(link) & IFF_RUNNING;
        rtnl_link_put(link);
        if (running)
            return 0;
        poll(NULL, 0, 1);
    }
    return -NLE_AGAIN;
}

int devices_create(struct devices *devices, const struct device_spec *spec, pid_t pid, int *index,
                   struct error *error)
{
    struct rtnl_link *link = describe_pair(spec, pid);
    int result =
        link ? rtnl_link_add(devices->socket, link, NLM_F_CREATE | NLM_F_EXCL) : -NLE_NOMEM;
    rtnl_link_put(link);
    if (result)
        return fail(result, "cannot create a veth pair", error);
    *index = outer_index(spec);
    disable_address_generation(devices->socket, *index);
    result = set_up(devices->socket, *index);
    if (result == 0)
        return 0;
    devices_delete(devices, *index);
    return fail(result, "cannot bring up the outer device", error);
}

void devices_delete(struct devices *devices, int index)
{
    struct rtnl_link *link = rtnl_link_alloc();
    if (!link)
        return;
    rtnl_link_set_ifindex(link, index);
    rtnl_link_delete(devices->socket, link);
    rtnl_link_put(link);
}

static int add_address(struct nl_sock *socket, int index, int family, const void *host, size_t size,
                       unsigned prefix)
{
    struct rtnl_addr *address = rtnl_addr_alloc();
    struct nl_addr *local = nl_addr_build(family, host, size), *broadcast = NULL;
    int result = -NLE_NOMEM;
    if (address && local) {
        nl_addr_set_prefixlen(local, (int)prefix);
        rtnl_addr_set_ifindex(address, index);
        rtnl_addr_set_local(address, local);
        if (family == AF_INET6) {
            rtnl_addr_set_flags(address, IFA_F_NODAD);
        } else {
            in_addr_t last;
            memcpy(&last, host, sizeof(last));
            last |= htonl((uint32_t)(UINT64_C(0xffffffff) >> prefix));
            broadcast = nl_addr_build(AF_INET, &last, sizeof(last));
            rtnl_addr_set_broadcast(address, broadcast);
        }
        result = rtnl_addr_add(socket, address, 0);
    }
    nl_addr_put(broadcast);
    nl_addr_put(local);
    rtnl_addr_put(address);
    return result;
}

static int add_addresses(struct nl_sock *socket, int index, const struct device_spec *spec)
{
    for (size_t i = 0; i < spec->address_count; i++) {
        uint8_t host[16];
        int result = address_get_ipv4(&spec->addresses[i], host)
                         ? add_address(socket, index, AF_INET, host, 4, spec->prefixes[i])
                     : address_get_ipv6(&spec->addresses[i], host)
                         ? add_address(socket, index, AF_INET6, host, 16, spec->prefixes[i])
                         : -NLE_INVAL;
        if (result)
            return result;
    }
    return 0;
}

/* Adds the link-local address that derives from the MAC address (RFC 4291, appendix A). */
static int add_link_local(struct nl_sock *socket, int index, const unsigned char mac[6])
{
    const uint8_t host[16] = {0xfe,       0x80,   0,      0,    0,    0,      0,      0,
                              mac[0] ^ 2, mac[1], mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]};
    return add_address(socket, index, AF_INET6, host, sizeof(host), 64);
}

/* Adds a route through the device. It goes via `router`, or is on-link if that is NULL. */
static int add_route(struct nl_sock *socket, int index, const char *destination,
                     struct nl_addr *router)
{
    struct rtnl_route *route = rtnl_route_alloc();
    struct rtnl_nexthop *hop = rtnl_route_nh_alloc();
    struct nl_addr *network = NULL;
    int result = route && hop ? nl_addr_parse(destination, AF_INET, &network) : -NLE_NOMEM;
    if (result == 0) {
        rtnl_route_nh_set_ifindex(hop, index);
        if (router) {
            rtnl_route_nh_set_gateway(hop, router);
            rtnl_route_nh_set_flags(hop, RTNH_F_ONLINK);
            rtnl_route_set_priority(route, ROUTER_METRIC);
        }
        rtnl_route_add_nexthop(route, hop);
        hop = NULL; /* The route owns it now. */
        rtnl_route_set_dst(route, network);
        rtnl_route_set_scope(route, router ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK);
        result = rtnl_route_add(socket, route, NLM_F_CREATE);
    }
    nl_addr_put(network);
    if (hop)
        rtnl_route_nh_free(hop);
    rtnl_route_put(route);
    return result == -NLE_EXIST ? 0 : result;
}

/* The router's Ethernet address is set statically, so no query is sent for it. */
static int add_router(struct nl_sock *socket, int index, struct nl_addr *router)
{
    struct rtnl_neigh *neighbour = rtnl_neigh_alloc();
    struct nl_addr *mac = nl_addr_build(AF_LLC, PACKET_OUTSIDE_MAC, 6);
    int result = -NLE_NOMEM;
    if (neighbour && mac) {
        rtnl_neigh_set_ifindex(neighbour, index);
        rtnl_neigh_set_dst(neighbour, router);
        rtnl_neigh_set_lladdr(neighbour, mac);
        rtnl_neigh_set_state(neighbour, NUD_PERMANENT);
        result = rtnl_neigh_add(socket, neighbour, NLM_F_CREATE);
    }
    nl_addr_put(mac);
    rtnl_neigh_put(neighbour);
    return result;
}

static int add_default_route(struct nl_sock *socket, int index)
{
    struct nl_addr *router = NULL;
    int result = nl_addr_parse(ROUTER, AF_INET, &router);
    if (result == 0)
        result = add_router(socket, index, router);
    if (result == 0)
        result = add_route(socket, index, "0.0.0.0/0", router);
    nl_addr_put(router);
    return result;
}

static int add_routes(struct nl_sock *socket, int index)
{
    int result = add_route(socket, index, "224.0.0.0/4", NULL);
    if (result == 0)
        result = add_route(socket, index, "255.255.255.255/32", NULL);
    return result ? result : add_default_route(socket, index);
}

/* Checks that the subnets of a device in the host's namespace overlap none of the host's routes. */
[[nodiscard]]
static int check_overlap(const struct device_spec *spec, int index, struct error *error)
{
    return spec->host_name[0] ? overlap_check(spec, index, error) : 0;
}

[[nodiscard]]
static int configure_here(struct nl_sock *socket, const struct device_spec *spec,
                          struct error *error)
{
    int index = (int)if_nametoindex(inner_name(spec)), result;
    bool ipv6 = spec->address_count > 1, on_host = spec->host_name[0];
    if (index == 0)
        return error_set(error, -errno, "device %s: %s", inner_name(spec), strerror(errno));
    if ((result = check_overlap(spec, index, error)))
        return result;
    if (!on_host && (result = set_up(socket, (int)if_nametoindex("lo"))))
        return fail(result, "cannot bring up lo", error);
    disable_address_generation(socket, index);
    /* If this fails, unsupported GSO packets are lost and counted. */
    (void)offloads_limit(inner_name(spec));
    if ((result = set_up(socket, index)) || (result = await_carrier(socket, index)))
        return fail(result, "cannot bring up the node's device", error);
    if (ipv6 && (result = add_link_local(socket, index, spec->mac)))
        return fail(result, "cannot add a link-local address", error);
    if ((result = add_addresses(socket, index, spec)))
        return fail(result, "addresses", error);
    if (!on_host && (result = add_routes(socket, index)))
        return fail(result, "routes", error);
    /* Check again, because other programs add routes without taking the lock. */
    return check_overlap(spec, index, error);
}

/* Allows unprivileged ping for all groups, or else for those that this user namespace has. */
static void allow_ping(void)
{
    char range[32];
    if (kernel_file_write("/proc/sys/net/ipv4/ping_group_range", "0 2147483647") == 0 ||
        kernel_file_write("/proc/sys/net/ipv4/ping_group_range", "0 65535") == 0)
        return;
    snprintf(range, sizeof(range), "%u %u", (unsigned)getegid(), (unsigned)getegid());
    (void)kernel_file_write("/proc/sys/net/ipv4/ping_group_range", range);
}

/* Sets a sysctl for the node's device only. */
static void set_device_sysctl(const struct device_spec *spec, const char *setting,
                              const char *value)
{
    char path[128];
    snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%s/%s", inner_name(spec), setting);
    (void)kernel_file_write(path, value);
}

[[nodiscard]]
static int open_watch(struct device_watch *watch, struct error *error)
{
    const struct sockaddr_nl links = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_LINK};
    watch->index = (int)if_nametoindex(INNER_NAME);
    watch->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (watch->fd < 0 || bind(watch->fd, (const struct sockaddr *)&links, sizeof(links)))
        return error_set(error, -errno, "cannot watch the node's device: %s", strerror(errno));
    return 0;
}

[[nodiscard]]
static int configure_inside(const struct device_spec *spec, bool shares_loopback,
                            int sock_diag_fds[DEVICE_DIAG_FDS], struct device_watch *watch,
                            struct error *error)
{
    struct nl_sock *socket_route = connect_socket(error);
    if (!socket_route)
        return error->code;
    int result = 0;
    for (int i = 0; i < DEVICE_DIAG_FDS; i++) {
        sock_diag_fds[i] = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
        if (sock_diag_fds[i] < 0)
            result =
                error_set(error, -errno, "cannot open a sock_diag socket: %s", strerror(errno));
    }
    if (result == 0) {
        set_device_sysctl(spec, "accept_ra", "0");
        /* Send MLD reports immediately. Later ones would be counted as traffic that a partition
         * dropped. */
        set_device_sysctl(spec, "mldv2_unsolicited_report_interval", "1");
        set_device_sysctl(spec, "disable_ipv6", spec->address_count < 2 ? "1" : "0");
        if (!spec->host_name[0])
            allow_ping();
        int lock = spec->host_name[0] ? overlap_lock() : -1;
        result = configure_here(socket_route, spec, error);
        if (lock >= 0)
            close(lock);
    }
    if (result == 0 && !spec->host_name[0])
        result = open_watch(watch, error);
    if (result == 0 && shares_loopback && !spec->host_name[0])
        result = loopback_divert(socket_route, spec, INNER_NAME, error);
    nl_socket_free(socket_route);
    return result;
}

int devices_configure(struct devices *devices, const struct device_spec *spec, int pidfd,
                      int sock_diag_fds[DEVICE_DIAG_FDS], struct device_watch *watch,
                      struct error *error)
{
    if (setns(pidfd, CLONE_NEWNET))
        return error_set(error, -errno, "cannot access the node's network namespace: %s",
                         strerror(errno));
    int result = configure_inside(spec, devices->shares_loopback, sock_diag_fds, watch, error);
    if (setns(devices->namespace, CLONE_NEWNET))
        abort();
    if (result || (result = await_carrier(devices->socket, outer_index(spec))) == 0)
        return result;
    return fail(result, "the outer device is not running", error);
}

/* Reads a bounded number of notifications. The kernel sends each in a datagram of its own, and only
 * its headers matter here. If some were lost, the device may have come up. */
static bool has_come_up(const struct device_watch *watch)
{
    bool up = false;
    for (int i = 0; i < NOTIFICATIONS_MAX; i++) {
        struct {
            struct nlmsghdr header;
            struct ifinfomsg link;
        } message;
        ssize_t length = recv(watch->fd, &message, sizeof(message), 0);
        if (length < 0)
            return up || errno == ENOBUFS;
        up |= length == (ssize_t)sizeof(message) && message.header.nlmsg_type == RTM_NEWLINK &&
              message.link.ifi_index == watch->index &&
              (message.link.ifi_change & message.link.ifi_flags & IFF_UP);
    }
    return up;
}

/* Failures are ignored, because the node is free to configure its own network. It may have added
 * an address itself, switched IPv6 off, or taken the device down again. */
static void restore_here(struct nl_sock *socket, const struct device_spec *spec, int index)
{
    for (size_t i = 0; i < spec->address_count; i++) {
        uint8_t host[16];
        if (address_get_ipv4(&spec->addresses[i], host) ||
            !address_get_ipv6(&spec->addresses[i], host))
            continue;
        add_link_local(socket, index, spec->mac);
        add_address(socket, index, AF_INET6, host, sizeof(host), spec->prefixes[i]);
    }
    add_routes(socket, index);
}

void devices_restore(struct devices *devices, const struct device_spec *spec, int pidfd,
                     const struct device_watch *watch)
{
    struct error ignored;
    if (!has_come_up(watch) || setns(pidfd, CLONE_NEWNET))
        return;
    struct nl_sock *socket = connect_socket(&ignored);
    if (setns(devices->namespace, CLONE_NEWNET))
        abort();
    if (socket)
        restore_here(socket, spec, watch->index);
    nl_socket_free(socket);
}

/* A failure is ignored, because the node may have removed the address itself. */
static void remove_address(struct nl_sock *socket, int index, const struct address *old,
                           unsigned prefix)
{
    char host[ADDRESS_HOST_MAX];
    struct rtnl_addr *address = rtnl_addr_alloc();
    struct nl_addr *local = NULL;
    if (address &&
        nl_addr_parse(address_format_host(old, host), old->storage.ss_family, &local) == 0) {
        nl_addr_set_prefixlen(local, (int)prefix);
        rtnl_addr_set_ifindex(address, index);
        rtnl_addr_set_local(address, local);
        rtnl_addr_delete(socket, address, 0);
    }
    nl_addr_put(local);
    rtnl_addr_put(address);
}

int devices_move(struct devices *devices, struct device_spec *spec,
                 const struct address addresses[LAB_NODE_ADDRESSES], int pidfd,
                 const struct device_watch *watch, struct error *error)
{
    if (setns(pidfd, CLONE_NEWNET))
        return error_set(error, -errno, "cannot access the node's network namespace: %s",
                         strerror(errno));
    struct nl_sock *socket = connect_socket(error);
    if (setns(devices->namespace, CLONE_NEWNET))
        abort();
    if (!socket)
        return error->code;
    for (size_t i = 0; i < spec->address_count; i++)
        remove_address(socket, watch->index, &spec->addresses[i], spec->prefixes[i]);
    memcpy(spec->addresses, addresses, sizeof(spec->addresses));
    /* The kernel has removed the routes together with the last IPv4 address. */
    int result = add_addresses(socket, watch->index, spec) ?: add_routes(socket, watch->index);
    nl_socket_free(socket);
    return result ? fail(result, "cannot change the node's addresses", error) : 0;
}

int devices_listen(struct devices *devices, const struct device_spec *spec, int pidfd,
                   const struct address *address, struct error *error)
{
    const char *name = inner_name(spec);
    char text[ADDRESS_TEXT_MAX];
    int on = 1;
    if (setns(pidfd, CLONE_NEWNET))
        return error_set(error, -errno, "cannot access the node's network namespace: %s",
                         strerror(errno));
    int fd = socket_open_stream(address->storage.ss_family, error);
    if (setns(devices->namespace, CLONE_NEWNET))
        abort();
    if (fd < 0)
        return fd;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    /* The IPv6 address may not be ready yet. */
    setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on));
    if (setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, name, (socklen_t)strlen(name)) == 0 &&
        bind(fd, (const struct sockaddr *)&address->storage, address->length) == 0 &&
        listen(fd, SOMAXCONN) == 0)
        return fd;
    int result = -errno;
    close(fd);
    return error_set(error, result, "listen on %s: %s", address_format(address, text),
                     strerror(-result));
}

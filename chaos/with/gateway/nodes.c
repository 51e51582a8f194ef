/* Prepares the lab's nodes, and opens sockets in them.
 *
 * A socket stays in the network namespace where it was created, but a thread cannot enter a user's
 * lab. A short-lived process that shares this one's memory and descriptors does so instead. */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/ipv6.h>
#include <linux/netlink.h>

#include "chaos/with/gateway/internal.h"
#include "proxy/base/inherit.h"
#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/io/child.h"
#include "proxy/io/socket.h"
#include "proxy/wire/lab_entry.h"

/* Flows without a service go to this port of the lab address of the command's own node. */
enum { RELAY_PORT = 1, DATAGRAM_BUFFER_BYTES = 4 << 20 };

[[nodiscard]]
static int enter(const struct gateway_node *node)
{
    struct error ignored = {0};
    int code = lab_entry_join(node->lab.pid, &ignored);
    return code < 0 ? code : lab_entry_use_network(node->lab.pid, &ignored);
}

/* ---- sockets --------------------------------------------------------------------------------- */

struct socket_request {
    const struct gateway_node *node;
    int family, type;
};

[[nodiscard]]
static int open_requested(void *context)
{
    const struct socket_request *request = context;
    int code = request->node ? enter(request->node) : 0;
    if (code < 0)
        return code;
    int fd = socket(request->family, request->type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (request->node)
        setsockopt(fd, SOL_SOCKET, SO_MARK, &(int){WITH_MARK_PASS}, sizeof(int));
    if (request->type == SOCK_DGRAM)
        socket_set_receive_bytes(fd, DATAGRAM_BUFFER_BYTES);
    return fd;
}

int gateway_open_socket(const struct gateway_node *node, int family, uint8_t protocol)
{
    struct socket_request request = {node, family,
                                     protocol == IPPROTO_TCP ? SOCK_STREAM : SOCK_DGRAM};
    return node ? child_call(CLONE_FILES, open_requested, &request) : open_requested(&request);
}

int gateway_open_listener(struct gateway_listener *listener)
{
    const struct address *address = &listener->address;
    const int on = 1, ipv6_only = listener->ipv6_only;
    bool is_tcp = listener->protocol == IPPROTO_TCP,
         is_ipv6 = address->storage.ss_family == AF_INET6;
    int code,
        fd = gateway_open_socket(listener->node, address->storage.ss_family, listener->protocol);
    if (fd < 0)
        return fd;
    if (is_ipv6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &ipv6_only, sizeof(ipv6_only));
    if (listener->node) /* Its IPv6 address may not be ready yet. */
        setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on));
    if (is_tcp)
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    else
        setsockopt(fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, is_ipv6 ? IPV6_RECVPKTINFO : IP_PKTINFO,
                   &on, sizeof(on));
    if ((listener->device[0] && setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, listener->device,
                                           sizeof(listener->device)) < 0) ||
        bind(fd, (const struct sockaddr *)&address->storage, address->length) < 0 ||
        (is_tcp && listen(fd, SOMAXCONN) < 0))
        code = -errno;
    else
        code = loop_watch_add(listener->gateway->loop, &listener->watch, fd, EPOLLIN,
                              is_tcp ? gateway_accept : gateway_receive);
    if (code < 0)
        close(fd);
    return code;
}

int gateway_listen(struct gateway_node *node, uint8_t protocol, const struct address *destination)
{
    struct with_gateway *gateway = node->gateway;
    struct gateway_listener *listener;
    struct address address = node->addresses[destination->storage.ss_family == AF_INET6];
    if (node != gateway->app)
        address_set_port(&address, address_port(destination));
    for (listener = LIST_FIRST(&gateway->listeners); listener; listener = LIST_NEXT(listener, link))
        if (listener->protocol == protocol && address_equals(&listener->address, &address))
            return 0;
    listener = memory_allocate(sizeof(*listener));
    *listener = (struct gateway_listener){
        .gateway = gateway, .node = node, .protocol = protocol, .address = address};
    int code = gateway_open_listener(listener);
    if (code < 0)
        free(listener);
    else
        LIST_INSERT_HEAD(&gateway->listeners, listener, link);
    return code;
}

void gateway_close_listener(struct gateway_listener *listener)
{
    for (struct gateway_flow *flow = LIST_FIRST(&listener->gateway->flows), *next; flow;
         flow = next) {
        next = LIST_NEXT(flow, link);
        if (flow->listener == listener)
            gateway_end_flow(flow);
    }
    if (listener->watch.loop) {
        loop_watch_remove(&listener->watch);
        close(listener->watch.fd);
    }
    LIST_REMOVE(listener, link);
    free(listener);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

[[nodiscard]]
static int prepare_app(struct with_gateway *gateway)
{
    const int type = SOCK_RAW | SOCK_CLOEXEC;
    if ((gateway->netfilter = socket(AF_NETLINK, type, NETLINK_NETFILTER)) < 0 ||
        (gateway->sockets = socket(AF_NETLINK, type, NETLINK_SOCK_DIAG)) < 0 ||
        (gateway->routing = socket(AF_NETLINK, type, NETLINK_ROUTE)) < 0)
        return -errno;
    gateway->sockstat[0] = open("/proc/self/net/sockstat", O_RDONLY | O_CLOEXEC);
    gateway->sockstat[1] = open("/proc/self/net/sockstat6", O_RDONLY | O_CLOEXEC);
    return with_nat_keep_groups_inside();
}

/* This fails only if the node has no such address either. */
static void remove_ipv6_loopback(void)
{
    struct in6_ifreq request = {.ifr6_addr = in6addr_loopback,
                                .ifr6_prefixlen = 128,
                                .ifr6_ifindex = (int)if_nametoindex("lo")};
    int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0)
        ioctl(fd, SIOCDIFADDR, &request);
    kernel_close(&fd);
}

[[nodiscard]]
static int prepare_inside(void *context)
{
    static const char first_port_path[] = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
    struct gateway_node *node = context;
    struct with_gateway *gateway = node->gateway;
    bool is_app = !gateway->app;
    char first_port[16];
    kernel_file_read(first_port_path, first_port, sizeof(first_port));
    bool host_has_loopback6 = inherit_has_ipv6_loopback();
    int code = enter(node);
    if (code < 0 || (code = with_queue_open()) < 0)
        return code;
    node->queue.fd = code;
    (void)kernel_file_write(first_port_path, first_port);
    unreachable_open(&node->icmp);
    code = node->lab.address_count > 1 ? with_nat_silence_node() : 0;
    if (code == 0 && is_app)
        code = prepare_app(gateway);
    if (code == 0 && is_app && !host_has_loopback6)
        remove_ipv6_loopback();
    for (size_t i = 0; code == 0 && i < node->lab.address_count; i++) {
        code = with_nat_install(node->addresses[i].storage.ss_family, is_app);
        if (code == 0)
            code = with_nat_divert(gateway->netfilter, node->mark, &node->addresses[i],
                                   is_app ? NULL : &gateway->app->addresses[i]);
    }
    return code;
}

static void on_queue(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    gateway_read_queue(loop_container(watch, struct gateway_node, queue));
}

[[nodiscard]]
static int describe_node(struct gateway_node *node, const char *name, struct error *error)
{
    struct wire_lab *lab = memory_allocate_zeroed(1, sizeof(*lab));
    json_t *response = NULL;
    int code = wire_client_request(node->gateway->client, "GET", "/v1/lab", NULL, &response, error);
    if (code == 0)
        code = wire_decode_lab(response, lab, error);
    const struct wire_lab_node *found = wire_lab_find_node(lab, name);
    if (found)
        node->lab = *found;
    else if (code == 0)
        code = error_set(error, -ENOENT, "the lab has no node '%s'", name);
    json_decref(response);
    free(lab);
    node->mark = WITH_MARK_NODES + node->lab.number;
    for (size_t i = 0; code == 0 && i < node->lab.address_count; i++) {
        code = address_parse_host(node->lab.addresses[i], &node->addresses[i], error);
        address_set_port(&node->addresses[i], node->gateway->app ? 0 : RELAY_PORT);
    }
    return code;
}

static void free_node(struct gateway_node *node)
{
    loop_watch_remove(&node->queue);
    kernel_close(&node->queue.fd);
    unreachable_close(&node->icmp);
    free(node);
}

struct gateway_node *gateway_get_node(struct with_gateway *gateway, const char *name,
                                      struct error *error)
{
    struct gateway_node *node;
    for (node = LIST_FIRST(&gateway->nodes); node; node = LIST_NEXT(node, link))
        if (strcmp(node->lab.name, name) == 0)
            return node;
    node = memory_allocate(sizeof(*node));
    *node = (struct gateway_node){.gateway = gateway, .queue.fd = -1, .icmp = {-1, -1}};
    int code = describe_node(node, name, error);
    if (code == 0 && ((code = child_call(CLONE_FILES, prepare_inside, node)) < 0 ||
                      (code = loop_watch_add(gateway->loop, &node->queue, node->queue.fd, EPOLLIN,
                                             on_queue)) < 0))
        error_set(error, code, "can't set up NAT and a packet queue with nftables in the lab: %s",
                  strerror(-code));
    if (code < 0) {
        free_node(node);
        return NULL;
    }
    LIST_INSERT_HEAD(&gateway->nodes, node, link);
    return node;
}

void gateway_close_nodes(struct with_gateway *gateway)
{
    for (struct gateway_node *node = LIST_FIRST(&gateway->nodes), *next; node; node = next) {
        next = LIST_NEXT(node, link);
        free_node(node);
    }
}

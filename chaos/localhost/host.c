#include "chaos/localhost/host.h"

#include <errno.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/filter.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/virtio_net.h>

#include "chaos/localhost/outside_traffic.h"
#include "chaos/localhost/redirects.h"
#include "chaos/localhost/relay.h"
#include "chaos/process/reach.h"
#include "chaos/process/resolver.h"
#include "proxy/base/array.h"
#include "proxy/base/kernel.h"
#include "proxy/base/memory.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/packet/loopback.h"
#include "proxy/wire/lab_entry.h"

#define PORT_TEST_NS NS_PER_S /* A program that only tests a port closes it sooner. */
#define ADVICE ", so reach that server with: severctl lab exec gateway -- COMMAND\n"
enum { DNS_PORT = 53, FRAME_BYTES_MAX = 1 << 17 };

struct host {
    struct relay inward, outward;
    int sock_diag, attempts;
    struct outside_traffic traffic;
    struct redirects redirects;
    bool publishes;
    bool is_reserved[UINT16_MAX + 1], is_taken[UINT16_MAX + 1];
    bool has_reported_slots, has_reported_outward;
    int outward_error; /* A limit has kept the cluster from reaching a destination. */
    struct collision { /* The host has this port too, and the user has not been warned yet. */
        struct host_port port;
        uint64_t opened_ns;
    } *collisions;
    size_t collision_count;
    unsigned char frame[FRAME_BYTES_MAX];
};

bool host_port_equals(const struct host_port *a, const struct host_port *b)
{
    return a->is_udp == b->is_udp && address_equals(&a->address, &b->address);
}

static struct address to_plain(const struct address *address)
{
    uint8_t ipv4[4];
    return address_get_ipv4(address, ipv4) ? address_from_bytes(ipv4, 4, address_port(address))
                                           : *address;
}

const char *host_format(const struct address *address, char *buffer)
{
    struct address plain =
        address_is_any(address) ? address_from_bytes("\177\0\0\1", 4, 0) : to_plain(address);
    return address_format_host(&plain, buffer);
}

[[nodiscard]]
static int open_attempts(struct host *host)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_OTHERHOST, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, FRAME_BYTES_MAX), BPF_STMT(BPF_RET | BPF_K, 0)};
    struct sock_fprog filter = {sizeof(code) / sizeof(code[0]), code};
    struct sockaddr_ll device = {.sll_family = AF_PACKET,
                                 .sll_protocol = htons(ETH_P_ALL),
                                 .sll_ifindex = (int)if_nametoindex("eth0")};
    int fd = host->attempts = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) ||
                   setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &(int){1}, sizeof(int)) ||
                   setsockopt(fd, SOL_SOCKET, SO_MARK, &(int){LOOPBACK_DELIVERED}, sizeof(int)) ||
                   bind(fd, (struct sockaddr *)&device, sizeof(device))
               ? -errno
               : 0;
}

int host_create(pid_t gateway_pid, bool publishes, struct host **out, struct error *error)
{
    struct host *host = *out = memory_allocate_zeroed(1, sizeof(*host));
    host->publishes = publishes;
    host->attempts = host->traffic.lookups = host->traffic.uses = -1;
    host->sock_diag = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    host->redirects = redirects_find(host->sock_diag);
    resolver_keep_own_name_local();
    int code = relay_start(&host->outward, RELAY_OUTWARD, true)
                   ?: lab_entry_use_network(gateway_pid, NULL);
    code = code ?: relay_start(&host->inward, RELAY_INWARD, publishes);
    code = code ?: open_attempts(host) ?: outside_traffic_open(&host->traffic);
    return code ? error_set(error, code, "cannot connect the cluster with the host: %s",
                            strerror(-code))
                : 0;
}

void host_destroy(struct host *host)
{
    relay_stop(&host->inward);
    relay_stop(&host->outward);
    free(host->collisions);
    redirects_free(&host->redirects);
    kernel_close(&host->sock_diag);
    outside_traffic_close(&host->traffic);
    kernel_close(&host->attempts);
    free(host);
}

void host_reserve(struct host *host, uint16_t port)
{
    for (unsigned i = 0; !host->is_reserved[port] && i < GATEWAY_SLOTS; i++) {
        const struct address *address = &host->outward.slots[i].port.address;
        if (address_port(address) == port && address_is_loopback(address))
            relay_remove(&host->outward, i);
    }
    if (!host->is_reserved[port])
        reach_note_own_port(port);
    host->is_reserved[port] = true;
}

/* A port that a wrap has published belongs to a cluster, and is no service of the host. */
static bool may_reach(const struct host *host, const struct host_port *port)
{
    uint16_t number = address_port(&port->address);
    struct address client = port->address;
    struct sock_diag_socket found;
    if (!address_is_loopback(&port->address))
        return true;
    address_set_port(&client, 0); /* Only a server matches this port. */
    if (host->is_reserved[number])
        return false;
    if (!sock_diag_find_in(host->sock_diag, port->is_udp ? IPPROTO_UDP : IPPROTO_TCP,
                           &port->address, &client, &found))
        return redirects_contain(&host->redirects, &port->address);
    return !found.freebind || number == DNS_PORT;
}

/* The relay would accept the clients of a closed service, and then reset them. If the cluster has
 * published that port since, the two relays would even pass a client back and forth. */
static void forget_closed_services(struct host *host)
{
    for (unsigned i = 0; i < GATEWAY_SLOTS; i++) {
        const struct host_port *port = &host->outward.slots[i].port;
        if (port->address.length && !may_reach(host, port))
            relay_remove(&host->outward, i);
    }
}

static void note_unpublished(struct host *host, const struct host_port *port, int code,
                             struct text *notices)
{
    unsigned number = address_port(&port->address);
    if (code == -EADDRINUSE)
        ARRAY_APPEND(host->collisions, host->collision_count,
                     (struct collision){*port, monotonic_now_ns()});
    else if (code != -ENOSPC)
        text_append(notices, "%s port %u on this host cannot be opened: %s" ADVICE,
                    port->is_udp ? "UDP" : "TCP", number, strerror(-code));
    else if (!host->has_reported_slots)
        text_append(notices,
                    "Sever has reached its limit of %d listening sockets on this host. Port %u is "
                    "the first that stays closed there" ADVICE,
                    GATEWAY_SLOTS, number);
    host->has_reported_slots |= code == -ENOSPC;
}

/* Debian gives the machine's name the address 127.0.1.1. The host may lack IPv6. */
void host_publish(struct host *host, const struct host_port *port, struct text *notices)
{
    uint16_t number = address_port(&port->address);
    bool is_any = address_is_any(&port->address);
    const struct address addresses[] = {is_any ? address_from_bytes("\177\0\0\1", 4, number)
                                               : to_plain(&port->address),
                                        address_from_bytes("\177\0\1\1", 4, number),
                                        address_from_bytes(&in6addr_loopback, 16, number)};
    size_t first = is_any && port->is_ipv6_only ? 2 : 0;
    size_t end = !is_any ? 1 : port->address.storage.ss_family == AF_INET ? 2 : 3;
    int code = 0;
    forget_closed_services(host);
    for (size_t i = first; host->publishes && code == 0 && i < end; i++) {
        struct relay_slot slot = {{addresses[i], .is_udp = port->is_udp}, *port};
        code = relay_add(&host->inward, &host->outward, slot);
        code = code == -EADDRNOTAVAIL && addresses[i].storage.ss_family == AF_INET6 ? 0 : code;
    }
    if (code < 0 && !host->is_taken[number])
        note_unpublished(host, port, code, notices);
    host->is_taken[number] = code < 0;
}

void host_withdraw(struct host *host, const struct host_port *port)
{
    for (unsigned i = 0; i < GATEWAY_SLOTS; i++)
        if (host_port_equals(&host->inward.slots[i].server, port))
            relay_remove(&host->inward, i);
    for (size_t i = host->collision_count; i-- > 0;) {
        if (!host_port_equals(&host->collisions[i].port, port))
            continue;
        host->collisions[i] = host->collisions[--host->collision_count];
        host->is_taken[address_port(&port->address)] = false;
    }
}

void host_update(struct host *host, struct text *notices)
{
    forget_closed_services(host);
    outside_traffic_read(&host->traffic);
    relay_update(&host->inward, notices);
    relay_update(&host->outward, notices);
    for (size_t i = host->collision_count; i-- > 0;) {
        const struct collision *collision = &host->collisions[i];
        unsigned number = address_port(&collision->port.address);
        if (!host->is_reserved[number] && monotonic_now_ns() < collision->opened_ns + PORT_TEST_NS)
            continue;
        text_append(notices, "%s port %u on this host is taken by ANOTHER PROGRAM" ADVICE,
                    collision->port.is_udp ? "UDP" : "TCP", number);
        host->collisions[i] = host->collisions[--host->collision_count];
    }
    if (host->outward_error && !host->has_reported_outward)
        text_append(notices,
                    "the relay from the cluster to the host has refused a destination, because it "
                    "has reached its limit of %s\n",
                    host->outward_error == -ENOSPC ? "destinations with open connections"
                                                   : "open files: raise it with ulimit -Hn");
    host->has_reported_outward = host->outward_error != 0;
}

bool host_is_taken(const struct host *host, uint16_t port)
{
    return host->is_taken[port];
}

int host_poll_fd(const struct host *host)
{
    return host->attempts;
}

static void open_outward(struct host *host, const struct loopback_flow *flow)
{
    const struct relay_slot slot = {
        .port = {flow->destination, .is_udp = flow->protocol == IPPROTO_UDP}};
    const struct address *server = &flow->destination;
    bool is_own_address = !address_is_loopback(server) && address_same_host(server, &flow->source);
    if (is_own_address || !may_reach(host, &slot.port) || !reach_admit(server, slot.port.is_udp))
        return;
    int code = relay_add(&host->outward, &host->inward, slot);
    if (code == -ENOSPC || code == -EMFILE)
        host->outward_error = code;
}

void host_take_attempt(struct host *host)
{
    const size_t header = sizeof(struct virtio_net_hdr);
    struct sockaddr_ll loopback = {.sll_family = AF_PACKET, .sll_ifindex = 1};
    struct loopback_flow flow = {0};
    ssize_t length = recv(host->attempts, host->frame, sizeof(host->frame), 0);
    if (length < (ssize_t)(header + ETH_HLEN))
        return;
    outside_traffic_read(&host->traffic); /* The attempt may follow a lookup. */
    if (loopback_read_flow(host->frame + header, (uint32_t)((size_t)length - header), &flow))
        open_outward(host, &flow);
    sendto(host->attempts, host->frame, (size_t)length, 0, (struct sockaddr *)&loopback,
           sizeof(loopback));
}

/* Copies the host's addresses into the command's node, so that the command can bind them and finds
 * them when it looks for its own. Failures are ignored, because they concern only one address. */
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include <sys/ioctl.h>

#include <netlink/attr.h>
#include <netlink/msg.h>

#include <linux/rtnetlink.h>

#include "chaos/with/gateway/internal.h"
#include "proxy/base/array.h"

enum { LAB_PREFIX_IPV4 = 24, LAB_PREFIX_IPV6 = 64, MAPPED_BYTES = 12 };

struct gateway_address {
    struct address host;
    uint8_t prefix;
    bool is_on_loopback;
};

static uint32_t device_index(const struct with_gateway *gateway, bool is_loopback)
{
    struct ifreq request = {0};
    snprintf(request.ifr_name, sizeof(request.ifr_name), is_loopback ? "lo" : "eth0");
    ioctl(gateway->routing, SIOCGIFINDEX, &request);
    return (uint32_t)request.ifr_ifindex;
}

/* Returns whether the socket had any message. */
static bool discard_messages(int fd)
{
    bool any = false;
    while (recv(fd, &(char){0}, 1, MSG_DONTWAIT) >= 0 || errno == ENOBUFS)
        any = true;
    return any;
}

static void send_request(const struct with_gateway *gateway, struct nl_msg *message)
{
    send(gateway->routing, nlmsg_hdr(message), nlmsg_hdr(message)->nlmsg_len, 0);
    nlmsg_free(message);
    discard_messages(gateway->routing);
}

static void change_address(const struct with_gateway *gateway, int type,
                           const struct gateway_address *address)
{
    uint8_t host[16];
    int skipped = address->host.storage.ss_family == AF_INET ? MAPPED_BYTES : 0;
    struct ifaddrmsg head = {.ifa_family = (uint8_t)address->host.storage.ss_family,
                             .ifa_prefixlen = address->prefix,
                             .ifa_flags = IFA_F_NODAD,
                             .ifa_index = device_index(gateway, address->is_on_loopback)};
    struct nl_msg *message = memory_must(nlmsg_alloc_simple(type, NLM_F_REQUEST));
    address_get_ipv6(&address->host, host);
    nlmsg_append(message, &head, sizeof(head), NLMSG_ALIGNTO);
    nla_put(message, IFA_LOCAL, (int)sizeof(host) - skipped, host + skipped);
    send_request(gateway, message);
}

/* A lab has a default route only for IPv4. */
static void add_ipv6_route(const struct with_gateway *gateway)
{
    struct rtmsg head = {
        .rtm_family = AF_INET6, .rtm_table = RT_TABLE_MAIN, .rtm_type = RTN_UNICAST};
    struct nl_msg *message =
        memory_must(nlmsg_alloc_simple(RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_CREATE));
    nlmsg_append(message, &head, sizeof(head), NLMSG_ALIGNTO);
    nla_put_u32(message, RTA_OIF, device_index(gateway, false));
    send_request(gateway, message);
}

static bool contains(const struct gateway_address *addresses, size_t count,
                     const struct address *host)
{
    for (size_t i = 0; i < count; i++)
        if (address_same_host(&addresses[i].host, host))
            return true;
    return false;
}

/* Returns false for an address that the node does not need. */
static bool read_address(const struct with_gateway *gateway, const struct ifaddrs *from,
                         struct gateway_address *to)
{
    int family = from->ifa_addr && from->ifa_netmask ? from->ifa_addr->sa_family : AF_UNSPEC;
    if (family != AF_INET && family != AF_INET6)
        return false;
    struct address mask = {.length = family == AF_INET ? sizeof(struct sockaddr_in)
                                                       : sizeof(struct sockaddr_in6)};
    uint8_t bits[16];
    *to = (struct gateway_address){.host = mask, .is_on_loopback = from->ifa_flags & IFF_LOOPBACK};
    memcpy(&to->host.storage, from->ifa_addr, mask.length);
    memcpy(&mask.storage, from->ifa_netmask, mask.length);
    address_get_ipv6(&mask, bits);
    for (size_t i = family == AF_INET ? MAPPED_BYTES : 0; i < sizeof(bits); i++)
        to->prefix += (uint8_t)__builtin_popcount(bits[i]);
    return !address_is_loopback(&to->host) && !gateway_stays_in_lab(gateway, &to->host);
}

/* The kernel takes a device's first IPv4 address as the default source, so the lab's goes last. */
static void prefer_host_addresses(const struct with_gateway *gateway)
{
    const struct gateway_address lab = {.host = gateway->app->addresses[0],
                                        .prefix = LAB_PREFIX_IPV4};
    change_address(gateway, RTM_DELADDR, &lab);
    change_address(gateway, RTM_NEWADDR, &lab);
}

void gateway_copy_addresses(struct with_gateway *gateway, bool force)
{
    struct gateway_address *current = NULL, address;
    struct ifaddrs *list;
    size_t count = 0;
    bool has_ipv4 = false;
    if ((!discard_messages(gateway->host_changes) && !force) || getifaddrs(&list) < 0)
        return;
    for (const struct ifaddrs *one = list; one; one = one->ifa_next)
        if (read_address(gateway, one, &address))
            ARRAY_APPEND(current, count, address);
    freeifaddrs(list);
    for (size_t i = 0; i < gateway->address_count; i++)
        if (!contains(current, count, &gateway->addresses[i].host))
            change_address(gateway, RTM_DELADDR, &gateway->addresses[i]);
    for (size_t i = 0; i < count; i++) {
        change_address(gateway, RTM_NEWADDR, &current[i]);
        if (current[i].host.storage.ss_family == AF_INET6)
            add_ipv6_route(gateway);
        else
            has_ipv4 |= !current[i].is_on_loopback;
    }
    if (force && has_ipv4)
        prefer_host_addresses(gateway);
    free(gateway->addresses);
    gateway->addresses = current;
    gateway->address_count = count;
}

bool gateway_is_local(const struct with_gateway *gateway, const struct address *address)
{
    return address_is_loopback(address) || address_is_any(address) ||
           contains(gateway->addresses, gateway->address_count, address);
}

static bool is_broadcast(const struct with_gateway *gateway, const uint8_t host[4])
{
    for (size_t i = 0; i < gateway->address_count; i++) {
        const struct gateway_address *own = &gateway->addresses[i];
        uint32_t last;
        if (own->prefix > 30 || !address_get_ipv4(&own->host, (uint8_t *)&last))
            continue;
        last |= htonl(UINT32_MAX >> own->prefix);
        if (memcmp(&last, host, sizeof(last)) == 0)
            return true;
    }
    return false;
}

bool gateway_stays_in_lab(const struct with_gateway *gateway, const struct address *address)
{
    uint8_t host[16] = {0}, lab[16] = {0xff};
    if (address_get_ipv4(address, host) && address_get_ipv4(&gateway->app->addresses[0], lab))
        return host[0] >> 4 == 0xe || host[0] == 0xff || is_broadcast(gateway, host) ||
               memcmp(host, lab, LAB_PREFIX_IPV4 / 8) == 0;
    address_get_ipv6(address, host);
    address_get_ipv6(&gateway->app->addresses[1], lab);
    return host[0] >= 0xfe || memcmp(host, lab, LAB_PREFIX_IPV6 / 8) == 0;
}

/* A connection to a loopback port leaves the node through eth0, because nftables translates both of
 * its addresses. The response is translated back before it is routed, so the kernel must accept a
 * loopback destination on eth0. IPv4 has the setting route_localnet for that, and IPv6 needs a
 * route. Rewriting the headers without connection tracking would be simpler, but recent kernels do
 * not allow it in a user namespace. */
#include "chaos/with/nat.h"

#include <errno.h>
#include <net/if.h>
#include <net/route.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netlink.h>

#include "proxy/base/kernel_file.h"
#include "proxy/nft/nft.h"

enum { DESTINATION_PRIORITY = -100, SOURCE_PRIORITY = 100, DESTINATION_PORT_OFFSET = 2 };
enum { LOW_PRIORITY_METRIC = 1024 };
enum { EGRESS_HOOK = 1 }; /* Older kernel headers lack NF_NETDEV_EGRESS. */

struct host {
    uint8_t bytes[16];
    uint32_t size;
};

static struct host host_of(const struct address *address)
{
    struct host host = {.size = address->storage.ss_family == AF_INET ? 4 : 16};
    (host.size == 4 ? address_get_ipv4 : address_get_ipv6)(address, host.bytes);
    return host;
}

static int commit(struct nft *nft)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    int opened = fd < 0 ? -errno : 0, code = nft_commit(nft, fd);
    if (fd >= 0)
        close(fd);
    return opened < 0 ? opened : code;
}

static void if_destination(struct nft *nft, const uint8_t *host, uint32_t size)
{
    uint32_t offset = nft->family == NFPROTO_IPV4 ? offsetof(struct ip, ip_dst)
                                                  : offsetof(struct ip6_hdr, ip6_dst);
    nft_load_header(nft, NFT_PAYLOAD_NETWORK_HEADER, offset, size);
    nft_if_equal(nft, host, size);
}

static void add_rule(struct nft *nft, const struct with_nat_rule *rule, const struct host *own)
{
    const uint16_t port = htons(address_port(&rule->from));
    const struct host from = host_of(&rule->from);
    nft_add_rule(nft, "destination");
    nft_load_meta(nft, NFT_META_L4PROTO);
    nft_if_equal(nft, &rule->protocol, sizeof(rule->protocol));
    if (rule->prefix)
        if_destination(nft, from.bytes, rule->prefix);
    if (port) {
        nft_load_header(nft, NFT_PAYLOAD_TRANSPORT_HEADER, DESTINATION_PORT_OFFSET, sizeof(port));
        nft_if_equal(nft, &port, sizeof(port));
    }
    if (!rule->to.length) {
        nft_verdict(nft, NF_ACCEPT);
        return;
    }
    const struct host to = host_of(&rule->to);
    nft_translate(nft, NFT_NAT_DNAT, to.bytes, to.size, address_port(&rule->to));
    if (address_is_loopback(&rule->to))
        return;
    nft_add_rule(nft, "source");
    if_destination(nft, to.bytes, to.size);
    nft_translate(nft, NFT_NAT_SNAT, own->bytes, own->size, 0);
}

/* This is "ip -6 route add local ::1 dev eth0", with a metric that leaves the route of lo first. */
static int accept_ipv6_loopback(void)
{
    struct in6_rtmsg route = {.rtmsg_dst = in6addr_loopback,
                              .rtmsg_dst_len = 128,
                              .rtmsg_type = 2, /* RTN_LOCAL */
                              .rtmsg_metric = LOW_PRIORITY_METRIC,
                              .rtmsg_flags = RTF_UP | RTF_LOCAL | RTF_NONEXTHOP,
                              .rtmsg_ifindex = (int)if_nametoindex("eth0")};
    int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int code = fd < 0 || ioctl(fd, SIOCADDRT, &route) < 0 ? -errno : 0;
    if (fd >= 0)
        close(fd);
    return code;
}

int with_nat_install(const struct address *own, const struct with_nat_rule *rules, size_t count)
{
    const struct host source = host_of(own);
    bool is_ipv4 = own->storage.ss_family == AF_INET;
    struct nft nft = {.table = "sever-with", .family = is_ipv4 ? NFPROTO_IPV4 : NFPROTO_IPV6};
    nft_add_lasting_table(&nft);
    nft_add_ip_chain(&nft, "destination", "nat", NF_INET_LOCAL_OUT, DESTINATION_PRIORITY);
    nft_add_ip_chain(&nft, "source", "nat", NF_INET_POST_ROUTING, SOURCE_PRIORITY);
    for (size_t i = 0; i < count; i++)
        if (rules[i].from.storage.ss_family == own->storage.ss_family)
            add_rule(&nft, &rules[i], &source);
    int code = commit(&nft);
    if (code < 0)
        return code;
    /* A segment outside the tracked window would stay untranslated, and provoke a reset. */
    kernel_file_write("/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal", "1");
    return is_ipv4 ? kernel_file_write("/proc/sys/net/ipv4/conf/eth0/route_localnet", "1")
                   : accept_ipv6_loopback();
}

static void drop_group_frames(struct nft *nft, uint32_t key, const void *value, uint32_t size)
{
    static const uint8_t group_bit = 1;
    nft_add_rule(nft, "groups");
    nft_load_meta(nft, key);
    nft_if_equal(nft, value, size);
    nft_load_frame(nft, 0, sizeof(group_bit));
    nft_keep_bits(nft, &group_bit, sizeof(group_bit));
    nft_if_equal(nft, &group_bit, sizeof(group_bit));
    nft_verdict(nft, NF_DROP);
}

/* At the device, the sender gets no error and its own namespace still receives a copy. ARP and
 * neighbour discovery pass. Linux has this hook since 5.16. */
int with_nat_keep_groups_inside(void)
{
    const uint16_t ipv4 = htons(ETH_P_IP);
    const uint8_t udp = IPPROTO_UDP;
    struct nft nft = {.table = "sever-groups", .family = NFPROTO_NETDEV};
    nft_add_lasting_table(&nft);
    nft_add_chain(&nft, "groups", EGRESS_HOOK, "eth0", 0);
    drop_group_frames(&nft, NFT_META_PROTOCOL, &ipv4, sizeof(ipv4));
    drop_group_frames(&nft, NFT_META_L4PROTO, &udp, sizeof(udp));
    int code = commit(&nft);
    return code == -EOPNOTSUPP ? 0 : code;
}

int with_nat_silence_node(void)
{
    static const uint8_t multicast_routers[16] = {0xff, 0x02, [15] = 0x16};
    struct nft nft = {.table = "sever-silence", .family = NFPROTO_IPV6};
    nft_add_lasting_table(&nft);
    nft_add_ip_chain(&nft, "reports", "filter", NF_INET_LOCAL_OUT, 0);
    nft_add_rule(&nft, "reports");
    if_destination(&nft, multicast_routers, sizeof(multicast_routers));
    nft_verdict(&nft, NF_DROP);
    return commit(&nft);
}

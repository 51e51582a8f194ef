/* A connection to a loopback port leaves the node through eth0, because nftables translates both of
 * its addresses. The response is translated back before it is routed, so the kernel must accept a
 * loopback destination on eth0. IPv4 has the setting route_localnet for that, and IPv6 needs a
 * route. Rewriting the headers without connection tracking would be simpler, but recent kernels do
 * not allow it in a user namespace. */
#include "chaos/with/gateway/nat.h"

#include <errno.h>
#include <net/if.h>
#include <net/route.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netlink.h>

#include "proxy/base/inherit.h"
#include "proxy/base/kernel_file.h"
#include "proxy/nft/nft.h"

/* The queue precedes connection tracking, which therefore sees a flow's packets one at a time. */
enum {
    QUEUE_PRIORITY = -300,
    VERDICT_PRIORITY = -250,
    DESTINATION_PRIORITY = -100,
    SOURCE_PRIORITY = 100
};
enum { TCP_FLAGS_OFFSET = 13 };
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

[[nodiscard]]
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

static struct nft table_for(int family)
{
    return (struct nft){.table = "sever-with",
                        .family = family == AF_INET ? NFPROTO_IPV4 : NFPROTO_IPV6};
}

static void if_protocol(struct nft *nft, uint8_t protocol)
{
    nft_load_meta(nft, NFT_META_L4PROTO);
    nft_if_equal(nft, &protocol, sizeof(protocol));
}

static void add_marked_rule(struct nft *nft, const char *chain, uint32_t mark)
{
    nft_add_rule(nft, chain);
    nft_if_mark(nft, mark, 0);
}

static void add_queue_rules(struct nft *nft, bool is_app, void (*queue)(struct nft *nft))
{
    const uint8_t flags = TH_SYN | TH_ACK, syn = TH_SYN;
    add_marked_rule(nft, "hold", WITH_MARK_PASS);
    nft_verdict(nft, NF_ACCEPT);
    nft_add_rule(nft, "hold");
    if_protocol(nft, IPPROTO_TCP);
    nft_load_header(nft, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_FLAGS_OFFSET, sizeof(flags));
    nft_keep_bits(nft, &flags, sizeof(flags));
    nft_if_equal(nft, &syn, sizeof(syn));
    queue(nft);
    if (!is_app)
        return;
    nft_add_rule(nft, "hold");
    if_protocol(nft, IPPROTO_UDP);
    queue(nft);
}

static void add_verdict_rules(struct nft *nft)
{
    static const struct {
        uint32_t mark;
        uint8_t ipv4, ipv6;
    } errors[] = {{WITH_MARK_REFUSED, ICMP_PORT_UNREACH, ICMP6_DST_UNREACH_NOPORT},
                  {WITH_MARK_NO_HOST, ICMP_HOST_UNREACH, ICMP6_DST_UNREACH_ADDR},
                  {WITH_MARK_NO_NETWORK, ICMP_NET_UNREACH, ICMP6_DST_UNREACH_NOROUTE}};
    add_marked_rule(nft, "verdicts", WITH_MARK_DROP);
    nft_verdict(nft, NF_DROP);
    add_marked_rule(nft, "verdicts", WITH_MARK_REFUSED);
    if_protocol(nft, IPPROTO_TCP);
    nft_reject(nft, NFT_REJECT_TCP_RST, 0);
    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
        add_marked_rule(nft, "verdicts", errors[i].mark);
        nft_reject(nft, NFT_REJECT_ICMP_UNREACH,
                   nft->family == NFPROTO_IPV4 ? errors[i].ipv4 : errors[i].ipv6);
    }
}

[[nodiscard]]
static int add_table(int family, bool is_app, void (*queue)(struct nft *nft))
{
    struct nft nft = table_for(family);
    uint32_t hook = is_app ? NF_INET_LOCAL_OUT : NF_INET_LOCAL_IN;
    nft_add_lasting_table(&nft);
    nft_add_ip_chain(&nft, "hold", "filter", hook, QUEUE_PRIORITY);
    nft_add_ip_chain(&nft, "verdicts", "filter", hook, VERDICT_PRIORITY);
    add_queue_rules(&nft, is_app, queue);
    add_verdict_rules(&nft);
    if (is_app) {
        nft_add_ip_chain(&nft, "destination", "nat", NF_INET_LOCAL_OUT, DESTINATION_PRIORITY);
        nft_add_ip_chain(&nft, "source", "nat", NF_INET_POST_ROUTING, SOURCE_PRIORITY);
    }
    return commit(&nft);
}

/* This is "ip -6 route add local ::1 dev eth0", with a metric that leaves the route of lo first. */
[[nodiscard]]
static int accept_ipv6_loopback(void)
{
    if (!inherit_has_ipv6_loopback())
        return 0;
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

/* A failed transaction is slow, so this begins with the kind of queue that more kernels have. */
int with_nat_install(int family, bool is_app)
{
    static void (*queue)(struct nft *nft) = nft_queue_compatibly;
    int code = add_table(family, is_app, queue);
    if (code < 0 && queue != nft_queue) {
        queue = nft_queue;
        code = add_table(family, is_app, queue);
    }
    /* Every refused client needs its ICMP error, so they must not be limited. */
    (void)kernel_file_write("/proc/sys/net/ipv4/icmp_ratemask", "0");
    (void)kernel_file_write("/proc/sys/net/ipv6/icmp/ratemask", "\n");
    if (code < 0 || !is_app)
        return code;
    /* A segment outside the tracked window would stay untranslated, and provoke a reset. */
    (void)kernel_file_write("/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal", "1");
    (void)kernel_file_write("/proc/sys/net/netfilter/nf_conntrack_udp_timeout", "600");
    (void)kernel_file_write("/proc/sys/net/netfilter/nf_conntrack_udp_timeout_stream", "86400");
    return family == AF_INET ? kernel_file_write("/proc/sys/net/ipv4/conf/eth0/route_localnet", "1")
                             : accept_ipv6_loopback();
}

int with_nat_divert(int fd, uint32_t mark, const struct address *to, const struct address *source)
{
    struct nft nft = table_for(to->storage.ss_family);
    struct host host = host_of(to);
    add_marked_rule(&nft, "destination", mark);
    nft_translate(&nft, NFT_NAT_DNAT, host.bytes, host.size, address_port(to));
    if (source) {
        host = host_of(source);
        add_marked_rule(&nft, "source", mark);
        nft_translate(&nft, NFT_NAT_SNAT, host.bytes, host.size, 0);
    }
    return nft_commit(&nft, fd);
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

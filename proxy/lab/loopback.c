#include "proxy/lab/loopback.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netlink/route/route.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

#include "proxy/base/kernel.h"
#include "proxy/base/kernel_file.h"
#include "proxy/nft/nft.h"
#include "proxy/packet/loopback.h"

enum { LOOPBACK_INDEX = 1, ETHERTYPE_AT = 12 };

[[nodiscard]]
static int set_sysctls(unsigned number)
{
    struct loopback_ports ports = loopback_ports_of(number);
    char range[16], path[64];
    snprintf(range, sizeof(range), "%u %u", ports.first, ports.last);
    /* The last setting saves the source ports of the nodes that have few. */
    const char *const settings[][2] = {
        {"conf/lo/route_localnet", "1"}, {"conf/lo/accept_local", "1"},
        {"conf/lo/rp_filter", "0"},      {"conf/all/rp_filter", "0"},
        {"ip_local_port_range", range},  {"ip_unprivileged_port_start", "0"},
        {"tcp_max_tw_buckets", "0"}};
    size_t count = sizeof(settings) / sizeof(settings[0]) - (number == LOOPBACK_SHARED);
    int code = 0;
    for (size_t i = 0; code == 0 && i < count; i++) {
        snprintf(path, sizeof(path), "/proc/sys/net/ipv4/%s", settings[i][0]);
        code = kernel_file_write(path, settings[i][1]);
    }
    return code;
}

struct header_match {
    uint16_t ethertype;
    uint32_t offset, size;
    uint8_t mask[4], value[4];
};

static void add_matching_rule(struct nft *nft, const struct header_match *match)
{
    const uint16_t ethertype = htons(match->ethertype);
    nft_add_rule(nft, "out");
    nft_load_meta(nft, NFT_META_PROTOCOL);
    nft_if_equal(nft, &ethertype, sizeof(ethertype));
    nft_load_header(nft, NFT_PAYLOAD_NETWORK_HEADER, match->offset, match->size);
    nft_keep_bits(nft, match->mask, match->size);
    nft_if_equal(nft, match->value, match->size);
}

/* A packet for a group has no single link. Forwarding to a mark would drop a TTL of 0 or 1. */
static void add_exceptions(struct nft *nft, unsigned number, int device_index)
{
    static const struct header_match groups[] = {
        {ETH_P_IP,
         offsetof(struct ip, ip_dst),
         1,
         {224},
         {224}}, /* This includes 255.255.255.255. */
        {ETH_P_IP, offsetof(struct ip, ip_dst), 4, {255, 255, 255, 255}, {127, 255, 255, 255}},
        {ETH_P_IPV6, offsetof(struct ip6_hdr, ip6_dst), 1, {0xff}, {0xff}}};
    static const struct header_match last_hops[] = {
        {ETH_P_IP, offsetof(struct ip, ip_ttl), 1, {0xfe}, {0}},
        {ETH_P_IPV6, offsetof(struct ip6_hdr, ip6_hlim), 1, {0xfe}, {0}}};
    for (size_t i = 0; number == LOOPBACK_SHARED && i < sizeof(groups) / sizeof(groups[0]); i++) {
        add_matching_rule(nft, &groups[i]);
        nft_verdict(nft, NF_ACCEPT);
    }
    for (size_t i = 0; i < sizeof(last_hops) / sizeof(last_hops[0]); i++) {
        add_matching_rule(nft, &last_hops[i]);
        nft_forward(nft, device_index);
    }
}

[[nodiscard]]
static int add_rules(const struct device_spec *spec, const char *device)
{
    struct nft nft = {.table = "sever", .family = NFPROTO_NETDEV};
    struct ifreq size = {.ifr_name = "lo", .ifr_mtu = (int)spec->mtu};
    nft_add_lasting_table(&nft);
    nft_add_chain(&nft, "out", NF_NETDEV_INGRESS, "lo", 0);
    nft_add_rule(&nft, "out");
    nft_if_mark(&nft, LOOPBACK_DELIVERED, 0);
    nft_claim_packet(&nft);
    nft_verdict(&nft, NF_ACCEPT);
    add_exceptions(&nft, spec->number, (int)if_nametoindex(device));
    for (int i = 0; i < 4; i++) {
        nft_add_rule(&nft, "out");
        if (i < 2)
            nft_if_mark(&nft, loopback_mark(0), htonl(UINT8_MAX));
        else
            nft_set_mark(&nft, loopback_mark(0));
        nft_forward_to_mark(&nft, i % 2 ? NFPROTO_IPV6 : NFPROTO_IPV4, (int)if_nametoindex(device));
    }

    nft_add_chain(&nft, "in", NF_NETDEV_INGRESS, device, 0);
    nft_add_rule(&nft, "in");
    nft_load_frame(&nft, ETHERTYPE_AT, 2);
    nft_if_equal(&nft, "\x08\x06", 2); /* ARP */
    nft_verdict(&nft, NF_ACCEPT);
    nft_add_rule(&nft, "in");
    nft_load_frame(&nft, 0, sizeof(spec->mac));
    nft_if_equal(&nft, spec->mac, sizeof(spec->mac));
    nft_set_mark(&nft, LOOPBACK_DELIVERED);
    nft_forward(&nft, LOOPBACK_INDEX);

    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    int code = nft_commit(&nft, fd) ?: ioctl(fd, SIOCSIFMTU, &size) ? -errno : 0;
    kernel_close(&fd);
    return code;
}

/* The gateway stands in for every server outside, so all addresses are its own. */
[[nodiscard]]
static int claim_all_addresses(struct nl_sock *socket)
{
    struct {
        struct rtmsg route;
        struct rtattr attribute;
        int device;
    } request = {{.rtm_family = AF_INET,
                  .rtm_table = RT_TABLE_LOCAL,
                  .rtm_scope = RT_SCOPE_HOST,
                  .rtm_type = RTN_LOCAL},
                 {RTA_LENGTH(sizeof(int)), RTA_OIF},
                 LOOPBACK_INDEX};
    return nl_send_simple(socket, RTM_NEWROUTE, NLM_F_CREATE, &request, sizeof(request)) < 0 ||
                   nl_wait_for_ack(socket) < 0
               ? -EIO
               : 0;
}

int loopback_divert(struct nl_sock *socket, const struct device_spec *spec, const char *device,
                    struct error *error)
{
    int code = set_sysctls(spec->number);
    if (code == 0 && spec->number == LOOPBACK_GATEWAY)
        code = claim_all_addresses(socket);
    if (code)
        return error_set(error, code,
                         "cannot configure the loopback device, which needs a writable "
                         "/proc/sys/net: %s",
                         strerror(-code));
    code = add_rules(spec, device);
    return code ? error_set(error, -EIO,
                            "cannot divert the loopback traffic, which needs the kernel modules "
                            "nf_tables and nft_fwd_netdev: %s",
                            strerror(-code))
                : 0;
}

/* Implements a hook as two nftables tables, one on the egress of each end of a veth pair. It needs
 * privileges only over the two namespaces, which the user of a rootless container runtime has. A
 * diverted frame is shown to the packet sockets on lo of that namespace, and dropped there.
 *
 * No device is added and no bridge is changed, so the pair may also be routed, or lead directly to
 * another node. In that case each end has two tables, and the receiver's runs first.
 *
 * Before Linux 5.19 the egress cannot forward frames, so the tables are on the ingress of each end,
 * and frames are flagged (hook.h). That form cannot be used everywhere, because the flag must be
 * removed again, and newer kernels forbid changing a frame in a user namespace.
 *
 * A network plugin such as Cilium delivers packets directly to a pod's ingress (bpf_redirect_peer).
 * A pod's incoming frames are therefore flagged on every kernel that allows it. Its outgoing frames
 * still use the egress if they can, because the plugin's program runs before the host's ingress.
 *
 * The lease is a set element with a timeout. Frames renew it, because each transaction would force
 * every program that is reading the host's firewall to start again.
 *
 * A deleted namespace at the other end of the pair lingers for up to 5 s. */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proxy/adopt/hook.h"
#include "proxy/adopt/other_end.h"
#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"
#include "proxy/base/log.h"
#include "proxy/nft/nft.h"

#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

enum { HOOK_INGRESS, HOOK_EGRESS, PRIORITY = -500 };
/* This margin is added because the kernel rounds timeouts down, and a lease must not expire before
 * severd expects it to. */
enum { TICKS_MS = 30 };

struct table {
    int fd; /* the netlink socket that owns the table */
    bool flagged, flags_renewals;
    char name[2 * IF_NAMESIZE];
};

struct nftables_hook {
    struct hook hook;
    struct table tables[PACKET_DIRECTIONS];
    int other; /* the namespace of the other end */
};

static bool has_to_flag(void)
{
    return !kernel_is_from(5, 19);
}

static void load_lease(struct nft *nft, bool on_ingress)
{
    nft_load_meta(nft, on_ingress ? NFT_META_IIF : NFT_META_OIF);
}

static void add_lease_rule(struct nft *nft, const struct table *table, uint32_t mark,
                           uint32_t operation)
{
    unsigned char source[FRAME_MAC];
    hook_mark_as_address(mark, source);
    nft_add_rule(nft, table->flagged == table->flags_renewals ? "take" : "renew");
    if (table->flags_renewals) {
        nft_load_frame(nft, FRAME_MAC, FRAME_MAC);
        nft_if_equal(nft, source, sizeof(source));
    } else {
        nft_if_mark(nft, mark, 0);
    }
    load_lease(nft, table->flags_renewals);
    nft_change_set(nft, "lease", operation);
    nft_verdict(nft, NF_DROP);
}

static void if_flagged(struct nft *nft)
{
    const unsigned char flag = PACKET_FLAG;
    nft_load_frame(nft, FRAME_MAC, 1);
    nft_keep_bits(nft, &flag, 1);
    nft_if_equal(nft, &flag, 1);
}

/* Adds the chain that removes the flag. It runs after the chains of both tables that a device may
 * have. */
static void add_unflag_chain(struct nft *nft, const char *device)
{
    const unsigned char others = (unsigned char)~PACKET_FLAG;
    nft_add_chain(nft, "unflag", HOOK_INGRESS, device, PRIORITY + 1);
    nft_add_rule(nft, "unflag");
    if_flagged(nft);
    nft_load_frame(nft, FRAME_MAC, 1);
    nft_keep_bits(nft, &others, 1);
    nft_store_frame(nft, FRAME_MAC, 1);
}

static void add_known_rule(struct nft *nft)
{
    nft_add_set(nft, "known", FRAME_MAC, 0);
    nft_add_set(nft, "others", FRAME_MAC, 0);
    nft_add_rule(nft, "take");
    nft_load_frame(nft, 0, FRAME_MAC);
    nft_if_in(nft, "others");
    nft_load_frame(nft, FRAME_MAC, FRAME_MAC);
    nft_if_in(nft, "known");
    nft_verdict(nft, NF_ACCEPT);
}

static void if_ethertype(struct nft *nft, uint16_t ethertype)
{
    const uint16_t bytes = htons(ethertype);
    nft_load_frame(nft, HOOK_ETHERTYPE, sizeof(bytes));
    nft_if_equal(nft, &bytes, sizeof(bytes));
}

static void if_byte(struct nft *nft, uint32_t offset, uint8_t value)
{
    nft_load_frame(nft, offset, 1);
    nft_if_equal(nft, &value, 1);
}

static void add_neighbour_rules(struct nft *nft)
{
    nft_add_rule(nft, "take");
    if_ethertype(nft, ETH_P_ARP);
    nft_verdict(nft, NF_ACCEPT);
    for (int type = HOOK_SOLICITATION; type <= HOOK_ADVERTISEMENT; type++) {
        nft_add_rule(nft, "take");
        if_ethertype(nft, ETH_P_IPV6);
        if_byte(nft, HOOK_IPV6_PROTOCOL, IPPROTO_ICMPV6);
        if_byte(nft, HOOK_ICMPV6_TYPE, (uint8_t)type);
        nft_verdict(nft, NF_ACCEPT);
    }
}

[[nodiscard]]
static int write_table(struct table *table, const char *device, int index,
                       enum packet_direction direction)
{
    uint32_t taken = hook_mark(index, direction, HOOK_TAKEN);
    struct nft nft = {.table = table->name, .family = NFPROTO_NETDEV};
    snprintf(table->name, sizeof(table->name), "sever-%s-%d",
             direction == PACKET_OUT ? "out" : "in", index);
    nft_add_table(&nft);
    nft_add_set(&nft, "lease", sizeof(uint32_t), HOOK_LEASE_NS / NS_PER_MS + TICKS_MS);
    nft_add_chain(&nft, "take", table->flagged ? HOOK_INGRESS : HOOK_EGRESS, device,
                  PRIORITY - (direction == PACKET_IN));
    if (table->flagged != table->flags_renewals)
        nft_add_chain(&nft, "renew", HOOK_EGRESS, device, PRIORITY - 1);
    add_lease_rule(&nft, table, hook_mark(index, direction, HOOK_RENEW), NFT_DYNSET_OP_UPDATE);
    add_lease_rule(&nft, table, hook_mark(index, direction, HOOK_END), NFT_DYNSET_OP_DELETE);
    nft_add_rule(&nft, "take");
    if (table->flagged)
        if_flagged(&nft);
    else
        nft_if_mark(&nft, taken, HOOK_MEANING);
    nft_verdict(&nft, NF_ACCEPT);
    if (direction == PACKET_OUT) {
        add_known_rule(&nft);
        add_neighbour_rules(&nft);
    }
    nft_add_rule(&nft, "take");
    load_lease(&nft, table->flagged);
    nft_if_in(&nft, "lease");
    nft_set_mark(&nft, taken);
    nft_forward(&nft, HOOK_LOOPBACK);
    nft_add_chain(&nft, "shown", HOOK_INGRESS, "lo", PRIORITY);
    nft_add_rule(&nft, "shown");
    nft_if_mark(&nft, taken, 0);
    nft_verdict(&nft, NF_DROP);
    if (table->flagged)
        add_unflag_chain(&nft, device);
    return nft_commit(&nft, table->fd);
}

static bool loopback_is_up(int fd)
{
    struct ifreq loopback = {.ifr_name = "lo"};
    return ioctl(fd, SIOCGIFFLAGS, &loopback) == 0 && (loopback.ifr_flags & IFF_UP);
}

[[nodiscard]]
static int open_table(struct table *table, const struct hook_place *place,
                      enum packet_direction direction)
{
    struct ifreq device = {.ifr_ifindex = place->taken_at};
    table->flags_renewals = has_to_flag();
    table->fd = space_netlink_fd(place->space, NETLINK_NETFILTER, 0);
    if (table->fd < 0)
        return table->fd;
    if (ioctl(table->fd, SIOCGIFNAME, &device))
        return -errno;
    return write_table(table, device.ifr_name, place->taken_at, direction);
}

static void destroy(struct hook *base)
{
    struct nftables_hook *hook = (struct nftables_hook *)base;
    kernel_close(&hook->tables[PACKET_OUT].fd);
    kernel_close(&hook->tables[PACKET_IN].fd);
    kernel_close(&hook->other);
    free(hook);
}

[[nodiscard]]
static int open_direction(struct nftables_hook *hook, const struct hook_request *request,
                          enum packet_direction direction, bool flagged)
{
    const struct hook_place near = {request->space, HOOK_LOOPBACK, request->device->index},
                            far = {hook->other, HOOK_LOOPBACK, request->device->peer_index};
    bool out = direction == PACKET_OUT;
    hook->hook.senders[direction] = out ? near : far;
    hook->hook.places[direction] = out == flagged ? far : near;
    hook->tables[direction].flagged = flagged;
    int result = open_table(&hook->tables[direction], &hook->hook.places[direction], direction);
    if (result)
        kernel_close(&hook->tables[direction].fd);
    return result;
}

[[nodiscard]]
static int open_tables(struct nftables_hook *hook, const struct hook_request *request,
                       struct error *error)
{
    const char *device = request->device->name;
    for (enum packet_direction direction = 0; direction < PACKET_DIRECTIONS; direction++) {
        bool prefers_flags = request->clustered && direction == PACKET_IN;
        int result = open_direction(hook, request, direction, prefers_flags || has_to_flag());
        if (result && prefers_flags)
            result = open_direction(hook, request, direction, has_to_flag());
        const char *end =
            hook->hook.places[direction].space == hook->other ? "the other end of " : "";
        if (result)
            return error_set(error, result,
                             "cannot add an nftables chain to %s%s: %s (see severctl doctor)", end,
                             device, strerror(-result));
        if (!loopback_is_up(hook->tables[direction].fd))
            return error_set(error, -ENETDOWN,
                             "lo is down in the namespace of %s%s: run 'ip link set lo up' there",
                             end, device);
    }
    return 0;
}

[[nodiscard]]
static int create(const struct hook_request *request, struct hook **out, struct error *error)
{
    const struct survey_device *device = request->device;
    if (strcmp(device->kind, "veth") != 0)
        return error_set(error, -EINVAL,
                         "%s is not a veth device: put the container on a bridge network (podman "
                         "network create), or give its PID to a severd that runs as root and can "
                         "use eBPF (see severctl doctor)",
                         device->name);
    int other = other_end_open(request->route, device->peer_space, request->pid);
    if (other < 0)
        return error_set(error, -EACCES,
                         "the other end of %s is in a namespace that severd cannot see",
                         device->name);
    struct nftables_hook *hook = memory_allocate(sizeof(*hook));
    *hook = (struct nftables_hook){
        .hook = {.method = &hook_by_nftables}, .tables = {{.fd = -1}, {.fd = -1}}, .other = other};
    int result = open_tables(hook, request, error);
    /* A pod in a user namespace may not allow flags, and a plugin could then skip this hook. On a
     * rootless host, neither severd nor that plugin may use eBPF. */
    bool needs_ebpf = !result && request->clustered && !hook->tables[PACKET_IN].flagged &&
                      hook_by_ebpf.probe() != -EPERM;
    if (result || needs_ebpf)
        destroy(&hook->hook);
    else
        *out = &hook->hook;
    return needs_ebpf ? hook_by_ebpf.create(request, out, error) : result;
}

static void set_addresses(struct hook *base, const struct packet_cables *cables,
                          const unsigned char *own)
{
    const struct table *table = &((struct nftables_hook *)base)->tables[PACKET_OUT];
    struct nft nft = {.table = table->name, .family = NFPROTO_NETDEV};
    nft_refill_set(&nft, "known");
    for (size_t i = 0; i < cables->count; i++)
        nft_element(&nft, hook_known_mac(cables, i), FRAME_MAC);
    nft_refill_set(&nft, "others");
    for (size_t i = 0; i < cables->count; i++)
        if (memcmp(cables->list[i].mac, own, FRAME_MAC) != 0)
            nft_element(&nft, hook_known_mac(cables, i), FRAME_MAC);
    int result = nft_commit(&nft, table->fd);
    if (result)
        log_warn("cannot update the addresses in the nftables table %s: %s", table->name,
                 strerror(-result));
}

static bool is_orphan(const struct hook_request *request)
{
    int other = other_end_open(request->route, request->device->peer_space, request->pid);
    bool missing = other < 0;
    kernel_close(&other);
    return missing;
}

static bool lacks_lease(const struct hook *base)
{
    const struct table *table = &((const struct nftables_hook *)base)->tables[PACKET_OUT];
    struct nft nft = {.table = table->name, .family = NFPROTO_NETDEV};
    const int key = base->places[PACKET_OUT].taken_at;
    return nft_find_element(&nft, table->fd, "lease", &key, sizeof(key)) == -ENOENT;
}

[[nodiscard]]
static int probe(void)
{
    struct table table = {.fd = -1, .flagged = has_to_flag()};
    struct hook_place place = {space_create(), HOOK_LOOPBACK, HOOK_LOOPBACK};
    int result = place.space < 0 ? place.space : open_table(&table, &place, PACKET_OUT);
    kernel_close(&table.fd);
    kernel_close(&place.space);
    return result;
}

const struct hook_method hook_by_nftables = {"nftables", probe,       create, set_addresses,
                                             is_orphan,  lacks_lease, destroy};

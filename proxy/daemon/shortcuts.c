/* Theory of operation. An nftables rule on the outer end of the sender's device forwards a segment
 * to the receiver's device. A port sees each frame before that rule does, so its filter must ignore
 * the same segments. During a change, both paths carry them for a moment, because a duplicate costs
 * TCP nothing, whereas a loss would cost it a timeout.
 *
 * severd removes the rule before the workers get a new ruleset, and adds it only after they all use
 * one that allows it, so no byte crosses a cut link. During such a change, TCP may receive a
 * segment out of order. The switch does not count the segments that the kernel forwards, and it
 * carries them all if the kernel lacks nft_fwd_netdev. */
#include "proxy/daemon/shortcuts.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/if_packet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netlink.h>
#include <linux/nsfs.h>
#include <linux/sockios.h>

#include "proxy/base/kernel.h"
#include "proxy/base/log.h"
#include "proxy/io/child.h"
#include "proxy/nft/nft.h"

static bool has_link(const struct shortcut_links *links, uint16_t from, uint16_t to)
{
    return links->to[from][to / 64] >> (to % 64) & 1;
}

/* Lists the links that may have a shortcut, among `only` unless that is NULL. */
static struct shortcut_links find_links(const struct publication *publication,
                                        const struct shortcut_links *only)
{
    const struct packet_table *table = &publication->shares[0].packet;
    struct shortcut_links links = {0};
    for (size_t i = 0; !publication->captures && i < table->port_count; i++)
        for (size_t k = 0; k < table->port_count; k++) {
            uint16_t from = table->ports[i].node, to = table->ports[k].node;
            if ((!only || has_link(only, from, to)) &&
                fault_plan_is_direct(publication->plan, from, to))
                links.to[from][to / 64] |= UINT64_C(1) << (to % 64);
        }
    return links;
}

static void set_filters(const struct packet_table *table, const struct shortcut_links *links)
{
    for (size_t i = 0; i < table->port_count; i++) {
        const unsigned char *macs[RULESET_NODES_MAX];
        size_t count = 0;
        for (size_t k = 0; k < table->port_count; k++)
            if (has_link(links, table->ports[i].node, table->ports[k].node))
                macs[count++] = table->ports[k].mac;
        int code = packet_port_ignore_tcp(table->ports[i].port, macs, count);
        if (code < 0)
            log_error("cannot change the filter of a lab's port: %s", strerror(-code));
    }
}

/* Opens a netfilter socket in the namespace of a port. Root's lab has no user namespace to join. */
[[nodiscard]]
static int open_beside(void *port)
{
    int network = ioctl(packet_port_fd(port, PACKET_RING_SMALL), SIOCGSKNS);
    if (network < 0)
        return -errno;
    int user = ioctl(network, NS_GET_USERNS);
    if (user >= 0)
        setns(user, CLONE_NEWUSER);
    int fd = setns(network, CLONE_NEWNET)
                 ? -1
                 : socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    int result = fd < 0 ? -errno : fd;
    kernel_close(&user);
    close(network);
    return result;
}

/* The name is empty if the device is gone. */
static struct ifreq device_of(const struct packet_port_spec *spec)
{
    struct sockaddr_ll address = {0};
    int fd = packet_port_fd(spec->port, PACKET_RING_SMALL);
    getsockname(fd, (struct sockaddr *)&address, &(socklen_t){sizeof(address)});
    struct ifreq device = {.ifr_ifindex = address.sll_ifindex};
    ioctl(fd, SIOCGIFNAME, &device);
    return device;
}

static void add_chain(struct nft *nft, const struct packet_table *table,
                      const struct packet_port_spec *from, const struct shortcut_links *links)
{
    const uint8_t tcp = IPPROTO_TCP;
    const struct ifreq device = device_of(from);
    bool has_chain = false;
    for (const struct packet_port_spec *to = table->ports; to < table->ports + table->port_count;
         to++) {
        if (!device.ifr_name[0] || !has_link(links, from->node, to->node))
            continue;
        if (!has_chain)
            nft_add_chain(nft, device.ifr_name, NF_NETDEV_INGRESS, device.ifr_name, 0);
        has_chain = true;
        nft_add_rule(nft, device.ifr_name);
        nft_load_frame(nft, 0, sizeof(to->mac));
        nft_if_equal(nft, to->mac, sizeof(to->mac));
        nft_load_meta(nft, NFT_META_L4PROTO);
        nft_if_equal(nft, &tcp, sizeof(tcp));
        nft_forward(nft, device_of(to).ifr_ifindex);
    }
}

[[nodiscard]]
static int replace_table(struct shortcuts *shortcuts, const struct packet_table *table)
{
    struct nft nft = {.table = "sever-shortcuts", .family = NFPROTO_NETDEV};
    if (shortcuts->has_table)
        nft_remove_table(&nft);
    else if ((shortcuts->fd = child_call(CLONE_FILES, open_beside, table->ports[0].port)) < 0)
        return shortcuts->fd;
    shortcuts->has_table = true;
    nft_add_table(&nft);
    for (size_t i = 0; i < table->port_count; i++)
        add_chain(&nft, table, &table->ports[i], &shortcuts->links);
    return nft_commit(&nft, shortcuts->fd);
}

static void set_links(struct shortcuts *shortcuts, const struct publication *publication, bool adds)
{
    const struct packet_table *table = &publication->shares[0].packet;
    const struct shortcut_links links = find_links(publication, adds ? NULL : &shortcuts->links);
    if (shortcuts->has_failed || memcmp(&links, &shortcuts->links, sizeof(links)) == 0)
        return;
    shortcuts->links = links;
    if (!adds)
        set_filters(table, &links);
    int code = replace_table(shortcuts, table);
    if (code < 0) {
        log_warn("the kernel cannot forward a lab's healthy links: %s", strerror(-code));
        shortcuts_close(shortcuts);
        shortcuts->has_failed = true;
    }
    if (adds || code < 0)
        set_filters(table, &shortcuts->links);
}

void shortcuts_remove_stale(struct shortcuts *shortcuts, const struct publication *publication)
{
    if (publication->shares[0].packet.port_count == 0)
        shortcuts_close(shortcuts);
    else if (shortcuts->has_table)
        set_links(shortcuts, publication, false);
}

void shortcuts_add_new(struct shortcuts *shortcuts, const struct publication *publication)
{
    set_links(shortcuts, publication, true);
}

void shortcuts_close(struct shortcuts *shortcuts)
{
    if (shortcuts->has_table)
        close(shortcuts->fd);
    *shortcuts = (struct shortcuts){0};
}

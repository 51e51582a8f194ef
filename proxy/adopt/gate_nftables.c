/* A gate of two nftables tables, one where each end of a veth pair sends. It needs no right beyond
 * those over the two namespaces, which the user of a rootless engine has. What is taken is shown to
 * the packet sockets on lo of that namespace, and dropped there.
 *
 * No device is added and no bridge is told anything, so the pair may as well be routed, or lead
 * straight to another node. Then each end has two tables, and the receiver's comes first.
 *
 * The lease is an element of a set that times out. Frames renew it, not transactions: each of those
 * makes everybody who is reading the host's firewall begin again. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proxy/adopt/gate.h"
#include "proxy/adopt/nft.h"
#include "proxy/adopt/other_end.h"
#include "proxy/adopt/space.h"
#include "proxy/base/log.h"

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

enum { HOOK_INGRESS, HOOK_EGRESS, PRIORITY = -500 };

struct table {
    int fd; /* its owner */
    char name[2 * IF_NAMESIZE];
};

struct nftables_gate {
    struct gate gate;
    struct table tables[PACKET_DIRECTIONS];
};

static void add_lease_rule(struct nft *nft, uint32_t mark, uint32_t operation)
{
    nft_add_rule(nft, "take");
    nft_if_mark(nft, mark, 0);
    nft_load_device(nft);
    nft_change_set(nft, "lease", operation);
    nft_verdict(nft, NF_DROP);
}

static void add_known_rule(struct nft *nft)
{
    nft_add_set(nft, "known", FRAME_MAC, 0);
    nft_add_rule(nft, "take");
    nft_load_frame(nft, 0, FRAME_MAC);
    nft_if_in(nft, "known");
    nft_load_frame(nft, FRAME_MAC, FRAME_MAC);
    nft_if_in(nft, "known");
    nft_verdict(nft, NF_ACCEPT);
}

static int write_table(struct table *table, const char *device, int index,
                       enum packet_direction direction)
{
    uint32_t taken = gate_mark(index, direction, GATE_TAKEN);
    struct nft nft = {.table = table->name};
    snprintf(table->name, sizeof(table->name), "sever-%s-%d",
             direction == PACKET_OUT ? "out" : "in", index);
    nft_add_table(&nft);
    nft_add_set(&nft, "lease", sizeof(uint32_t), GATE_LEASE_NS / NS_PER_MS);
    nft_add_chain(&nft, "take", HOOK_EGRESS, device, PRIORITY - (direction == PACKET_IN));
    add_lease_rule(&nft, gate_mark(index, direction, GATE_RENEW), NFT_DYNSET_OP_UPDATE);
    add_lease_rule(&nft, gate_mark(index, direction, GATE_END), NFT_DYNSET_OP_DELETE);
    nft_add_rule(&nft, "take");
    nft_if_mark(&nft, taken, GATE_MEANING);
    nft_verdict(&nft, NF_ACCEPT);
    if (direction == PACKET_OUT)
        add_known_rule(&nft);
    nft_add_rule(&nft, "take");
    nft_load_device(&nft);
    nft_if_in(&nft, "lease");
    nft_set_mark(&nft, taken);
    nft_forward(&nft, GATE_LOOPBACK);
    nft_add_chain(&nft, "shown", HOOK_INGRESS, "lo", PRIORITY);
    nft_add_rule(&nft, "shown");
    nft_if_mark(&nft, taken, 0);
    nft_verdict(&nft, NF_DROP);
    return nft_commit(&nft, table->fd);
}

static bool loopback_is_up(int fd)
{
    struct ifreq loopback = {.ifr_name = "lo"};
    return ioctl(fd, SIOCGIFFLAGS, &loopback) == 0 && (loopback.ifr_flags & IFF_UP);
}

static int open_table(struct table *table, const struct gate_place *place,
                      enum packet_direction direction)
{
    struct ifreq device = {.ifr_ifindex = place->sent_by};
    table->fd = space_netlink_fd(place->space, NETLINK_NETFILTER, 0);
    if (table->fd < 0)
        return table->fd;
    if (ioctl(table->fd, SIOCGIFNAME, &device))
        return -errno;
    return write_table(table, device.ifr_name, place->sent_by, direction);
}

static void destroy(struct gate *base)
{
    struct nftables_gate *gate = (struct nftables_gate *)base;
    space_close_fd(&gate->tables[PACKET_OUT].fd);
    space_close_fd(&gate->tables[PACKET_IN].fd);
    space_close_fd(&base->places[PACKET_IN].space);
    free(gate);
}

static int open_tables(struct nftables_gate *gate, const char *device, struct error *error)
{
    for (enum packet_direction direction = 0; direction < PACKET_DIRECTIONS; direction++) {
        const char *end = direction == PACKET_OUT ? "" : "the other end of ";
        int result = open_table(&gate->tables[direction], &gate->gate.places[direction], direction);
        if (result)
            return error_set(error, result, "no nftables chain on %s%s: %s (severctl doctor)", end,
                             device, strerror(-result));
        if (!loopback_is_up(gate->tables[direction].fd))
            return error_set(error, -ENETDOWN,
                             "lo is down in the namespace of %s%s: say ip link set lo up there",
                             end, device);
    }
    return 0;
}

static int create(const struct gate_request *request, struct gate **out, struct error *error)
{
    const struct survey_device *device = request->device;
    if (strcmp(device->kind, "veth") != 0)
        return error_set(error, -EINVAL,
                         "%s is no veth, and other devices need eBPF (severctl doctor): put the "
                         "container on a bridge network, as by podman network create",
                         device->name);
    int other = other_end_open(request->route, device->peer_space, request->pid);
    if (other < 0)
        return error_set(error, -EACCES,
                         "the other end of %s is in a namespace that severd can't see",
                         device->name);
    struct nftables_gate *gate = memory_allocate(sizeof(*gate));
    *gate = (struct nftables_gate){
        .gate = {&gate_by_nftables,
                 {[PACKET_OUT] = {request->space, GATE_LOOPBACK, device->index},
                  [PACKET_IN] = {other, GATE_LOOPBACK, device->peer_index}}},
        .tables = {{.fd = -1}, {.fd = -1}}};
    int result = open_tables(gate, device->name, error);
    if (result)
        destroy(&gate->gate);
    else
        *out = &gate->gate;
    return result;
}

static void tell(struct gate *base, const struct packet_cables *cables)
{
    const struct table *table = &((struct nftables_gate *)base)->tables[PACKET_OUT];
    struct nft nft = {.table = table->name};
    nft_refill_set(&nft, "known");
    for (size_t i = 0; i < cables->count; i++)
        nft_element(&nft, gate_known_mac(cables, i), FRAME_MAC);
    int result = nft_commit(&nft, table->fd);
    if (result)
        log_warn("the addresses in nftables' table %s: %s", table->name, strerror(-result));
}

static bool is_orphan(const struct gate_request *request)
{
    int other = other_end_open(request->route, request->device->peer_space, request->pid);
    bool missing = other < 0;
    space_close_fd(&other);
    return missing;
}

static int probe(void)
{
    struct table table = {.fd = -1};
    struct gate_place place = {space_create(), GATE_LOOPBACK, GATE_LOOPBACK};
    int result = place.space < 0 ? place.space : open_table(&table, &place, PACKET_OUT);
    space_close_fd(&table.fd);
    space_close_fd(&place.space);
    return result;
}

const struct gate_way gate_by_nftables = {"nftables", probe, create, tell, is_orphan, destroy};

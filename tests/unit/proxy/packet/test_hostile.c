/* Tests malicious traffic that a node can send with the privileges of its own namespace. Each
 * packet must be counted once, the plane must survive, and other links must keep working. */
#include "tests/unit/proxy/packet/packets.h"
#include "tests/unit/proxy/packet/rig.h"

#include <sys/mman.h>

#include <linux/if_link.h>
#include <linux/if_xdp.h>
#include <linux/rtnetlink.h>

#include "proxy/packet/internal.h"

/* --- frames shorter than an Ethernet header --- */

/* An AF_XDP socket does not check the length of its frames, although the device may. */
struct xdp {
    int fd;
    unsigned char *memory, *ring;
    struct xdp_mmap_offsets offsets;
    uint32_t produced;
};

enum { XDP_FRAME = 4096, XDP_FRAMES = 16 };

static void set_xdp(int fd, int name, const void *value, socklen_t size)
{
    assert_int_equal(setsockopt(fd, SOL_XDP, name, value, size), 0);
}

/* Returns false if the kernel lacks AF_XDP. */
static bool xdp_open(struct xdp *xdp, struct rig *rig, unsigned node)
{
    const int count = XDP_FRAMES;
    socklen_t size = sizeof(xdp->offsets);
    *xdp = (struct xdp){0};
    network_enter(&rig->network, node);
    struct sockaddr_xdp address = {
        .sxdp_family = AF_XDP, .sxdp_flags = XDP_COPY, .sxdp_ifindex = if_nametoindex("eth0")};
    xdp->fd = socket(AF_XDP, SOCK_RAW | SOCK_CLOEXEC, 0);
    network_leave(&rig->network);
    if (xdp->fd < 0)
        return false;
    size_t bytes = XDP_FRAME * XDP_FRAMES;
    xdp->memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    struct xdp_umem_reg memory = {
        .addr = (uintptr_t)xdp->memory, .len = bytes, .chunk_size = XDP_FRAME};
    set_xdp(xdp->fd, XDP_UMEM_REG, &memory, sizeof(memory));
    set_xdp(xdp->fd, XDP_UMEM_FILL_RING, &count, sizeof(count));
    set_xdp(xdp->fd, XDP_UMEM_COMPLETION_RING, &count, sizeof(count));
    set_xdp(xdp->fd, XDP_TX_RING, &count, sizeof(count));
    assert_int_equal(getsockopt(xdp->fd, SOL_XDP, XDP_MMAP_OFFSETS, &xdp->offsets, &size), 0);
    xdp->ring = mmap(NULL, xdp->offsets.tx.desc + XDP_FRAMES * sizeof(struct xdp_desc),
                     PROT_READ | PROT_WRITE, MAP_SHARED, xdp->fd, XDP_PGOFF_TX_RING);
    assert_ptr_not_equal(xdp->ring, MAP_FAILED);
    assert_int_equal(bind(xdp->fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return true;
}

static void xdp_send(struct xdp *xdp, uint32_t length)
{
    struct xdp_desc *frames = (void *)(xdp->ring + xdp->offsets.tx.desc);
    uint32_t *producer = (void *)(xdp->ring + xdp->offsets.tx.producer);
    assert_compare(xdp->produced, <, XDP_FRAMES);
    frames[xdp->produced] =
        (struct xdp_desc){.addr = (uint64_t)xdp->produced * XDP_FRAME, .len = length};
    __atomic_store_n(producer, ++xdp->produced, __ATOMIC_RELEASE);
    sendto(xdp->fd, NULL, 0, MSG_DONTWAIT, NULL, 0); /* The device may drop the frame. */
}

static void xdp_close(struct xdp *xdp)
{
    munmap(xdp->ring, xdp->offsets.tx.desc + XDP_FRAMES * sizeof(struct xdp_desc));
    munmap(xdp->memory, XDP_FRAME * XDP_FRAMES);
    close(xdp->fd);
}

static void a_port_is_still_read_after_short_frames(void **state)
{
    struct rig rig;
    struct xdp xdp;
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    if (!xdp_open(&xdp, &rig, 0)) {
        rig_close(&rig);
        skip_because("XDP sockets cannot be opened here");
    }
    for (uint32_t length = 1; length < RIG_HEADER; length++)
        xdp_send(&xdp, length);
    rig_turn_for(&rig, 5 * NS_PER_MS);
    uint64_t before = rig_stray(&rig, 0, FAULT_CAUSE_DISCARD);
    xdp_send(&xdp, RIG_HEADER); /* No node has this frame's address. */
    await(&rig, rig_stray(&rig, 0, FAULT_CAUSE_DISCARD) > before);
    xdp_close(&xdp);
    rig_close(&rig);
}

/* The veth devices of recent kernels drop such frames, so the test passes them to the reader. They
 * are truncated broadcasts, which would be forwarded if their length were not checked. */
static void frames_without_an_ethernet_header_are_counted(void **state)
{
    struct rig rig;
    struct {
        struct virtio_net_hdr header;
        unsigned char bytes[RIG_HEADER];
    } broadcast = {.bytes = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    struct packet_plane *plane = rig.workers[0].plane;
    for (uint32_t length = 1; length < RIG_HEADER; length++) {
        plane->frames[0] = (struct packet_frame){
            .header = &broadcast.header, .bytes = broadcast.bytes, .length = length};
        packet_switch_frames(&plane->nodes[rig_slot(&rig, 0)].reader, 1);
        packet_plane_settle(plane);
        assert_int_equal(rig_stray(&rig, 0, FAULT_CAUSE_DISCARD), length);
    }
    rig_close(&rig);
}

/* --- abnormal GSO packets --- */

static int open_gso(struct rig *rig, unsigned node, struct sockaddr_ll *device)
{
    int on = 1, fd = rig_open_raw(rig, node), buffer = 8 << 20;
    socklen_t size = sizeof(*device);
    *device = (struct sockaddr_ll){0}; /* getsockname fills only part of it. */
    assert_int_equal(getsockname(fd, (struct sockaddr *)device, &size), 0);
    device->sll_protocol = htons(ETH_P_IP);
    assert_int_equal(setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)), 0);
    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer, sizeof(buffer));
    return fd;
}

static bool send_gso(const struct rig *rig, int fd, const struct sockaddr_ll *device,
                     uint32_t bytes, uint16_t segment)
{
    static struct packet packet;
    static unsigned char message[sizeof(struct virtio_net_hdr) + 200000];
    packet_start(&packet);
    packet_ipv4(&packet, IPPROTO_TCP, 0);
    packet_tcp(&packet, TH_ACK, 0);
    struct virtio_net_hdr header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
                                    .gso_type = VIRTIO_NET_HDR_GSO_TCPV4,
                                    .gso_size = segment,
                                    .hdr_len = (uint16_t)packet.length,
                                    .csum_start = (uint16_t)packet.transport,
                                    .csum_offset = 16};
    packet_payload(&packet, bytes < 65000 ? bytes : 1000, 1);
    packet_lengths(&packet);
    memcpy(packet.bytes, rig->network.macs[1], 6);
    memset(message, 0, sizeof(message));
    memcpy(message, &header, sizeof(header));
    memcpy(message + sizeof(header), packet.bytes, packet.length);
    size_t length = sizeof(header) + (bytes < 65000 ? packet.length : bytes);
    return sendto(fd, message, length, 0, (const struct sockaddr *)device, sizeof(*device)) ==
           (ssize_t)length;
}

/* Splitting 60,000 one-byte segments would block all other traffic, so faults treat them as one
 * packet. */
static void a_gso_packet_with_too_many_segments_is_not_split(void **state)
{
    struct rig rig;
    struct sockaddr_ll device;
    struct ruleset_fault loss = {.name = "l", .type = RULESET_LOSS};
    (void)state;
    loss.loss.probability_ppb = RULESET_PROBABILITY_MAX;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    rig_add_fault(&rig, 0, 1, loss);
    int fd = open_gso(&rig, 0, &device);
    assert_true(send_gso(&rig, fd, &device, 60000, 1));
    await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS) > 0);
    assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS), 1);
    assert_true(send_gso(&rig, fd, &device, 60000, 48)); /* TCP's smallest segment */
    await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS) > 1);
    assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS), 1 + 1250);
    close(fd);
    rig_close(&rig);
}

/* Sets gso_max_size and gso_ipv4_max_size on the node's device. Returns false if the kernel
 * refuses. */
static bool raise_gso_size(struct rig *rig, unsigned node, uint32_t bytes)
{
    enum { GSO_IPV4_MAX_SIZE = 63 }; /* IFLA_GSO_IPV4_MAX_SIZE, since Linux 6.3 */
    network_enter(&rig->network, node);
    struct nl_sock *netlink = network_netlink();
    struct ifinfomsg device = {.ifi_index = (int)if_nametoindex("eth0")};
    network_leave(&rig->network);
    struct nl_msg *message = nlmsg_alloc_simple(RTM_NEWLINK, NLM_F_REQUEST | NLM_F_ACK);
    assert_int_equal(nlmsg_append(message, &device, sizeof(device), NLMSG_ALIGNTO), 0);
    nla_put_u32(message, IFLA_GSO_MAX_SIZE, bytes);
    nla_put_u32(message, GSO_IPV4_MAX_SIZE, bytes);
    int result = nl_send_sync(netlink, message);
    nl_socket_free(netlink);
    return result == 0;
}

/* The port receives only part of such a frame, which must not be forwarded. */
static void a_frame_longer_than_its_slot_is_lost_and_counted(void **state)
{
    struct rig rig;
    struct sockaddr_ll device;
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    int fd = open_gso(&rig, 0, &device);
    if (!raise_gso_size(&rig, 0, 200000) || !send_gso(&rig, fd, &device, 100000, 1000)) {
        close(fd);
        rig_close(&rig);
        skip_because("this kernel cannot send packets of more than 64 KiB");
    }
    assert_true(send_gso(&rig, fd, &device, 1000, 500));
    await(&rig, rig_units(&rig, 0, 1) >= 2);
    assert_int_equal(rig_units(&rig, 0, 1), 2);
    assert_int_equal(rig_stray(&rig, 0, FAULT_CAUSE_QUEUE), 1);
    close(fd);
    rig_close(&rig);
}

/* --- floods and spoofing --- */

/* Once the link reaches its memory limit, further packets are dropped and counted. */
static void a_delayed_flood_uses_bounded_memory(void **state)
{
    enum { FRAMES = 4000, BYTES = 1400 };
    struct rig rig;
    struct ruleset_fault hour = {.name = "h", .type = RULESET_LATENCY};
    unsigned char frame[RIG_HEADER + BYTES];
    uint64_t sent = 0, most = 0;
    (void)state;
    hour.latency.delay_ns = 3600 * NS_PER_S;
    rig_open(&rig, (struct rig_options){.nodes = 3, .quiet = true, .pool_bytes = 4 << 20});
    int from = rig_open_raw(&rig, 0), other = rig_open_raw(&rig, 2);
    rig_add_fault(&rig, 0, 1, hour);
    rig_make_frame(frame, rig.network.macs[1], 1, BYTES);
    for (unsigned i = 0; i < FRAMES; i++) {
        sent += send(from, frame, sizeof(frame), 0) == (ssize_t)sizeof(frame);
        if (i % 64 == 0)
            rig_turn(&rig);
        uint64_t used = pool_used_bytes(rig.workers[0].pool);
        most = used > most ? used : most;
    }
    await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_QUEUE) > 0);
    assert_compare(most, <=, 1 << 20); /* This is a link's share, with a margin. */
    rig_send_raw(&rig, from, 2, 9, 100);
    await(&rig, rig_units(&rig, 0, 2) == 1);
    assert_int_equal(rig_drain(other), 1);
    rig_remove_port(&rig, 1); /* This counts the held packets as dropped too. */
    assert_int_equal(
        rig_dropped(&rig, 0, 1, FAULT_CAUSE_QUEUE) + rig_stray(&rig, 0, FAULT_CAUSE_QUEUE), sent);
    close(from);
    close(other);
    rig_close(&rig);
}

/* The port on which a packet arrives determines its link. */
static void a_spoofed_source_address_does_not_bypass_a_cut(void **state)
{
    struct rig rig;
    unsigned char frame[RIG_HEADER + 100];
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 3, .quiet = true});
    int from = rig_open_raw(&rig, 0), to = rig_open_raw(&rig, 1);
    rig_cut(&rig, 0, 1);
    rig_make_frame(frame, rig.network.macs[1], 1, 100);
    memcpy(frame + 6, rig.network.macs[2], 6);
    assert_int_equal(send(from, frame, sizeof(frame), 0), sizeof(frame));
    await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_CUT) == 1);
    assert_int_equal(rig_units(&rig, 2, 1), 0);
    assert_int_equal(rig_drain(to), 0);
    close(from);
    close(to);
    rig_close(&rig);
}

static void unread_frames_of_a_removed_node_are_counted(void **state)
{
    struct rig rig;
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    int from = rig_open_raw(&rig, 0);
    for (uint32_t i = 0; i < 10; i++)
        rig_send_raw(&rig, from, 1, i, i % 2 ? 100 : 1400);
    uint16_t slot = rig_slot(&rig, 0);
    rig_remove_port(&rig, 0);
    assert_int_equal(rig_dropped_at(&rig, slot, FAULT_NO_NODE, FAULT_CAUSE_QUEUE), 10);
    close(from);
    rig_close(&rig);
}

static struct {
    uint64_t parts, wholes; /* dropped segments and dropped GSO packets */
} noted;

/* This mock replaces proxy/capture. */
void capture_note(struct capture_set *set, unsigned worker, const struct capture_packet *packet)
{
    assert_non_null(set);
    assert_int_equal(worker, 0);
    noted.parts += packet->fate == CAPTURE_DROPPED && packet->length < 200;
    noted.wholes += packet->fate == CAPTURE_DROPPED && packet->length >= 200;
}

/* There is memory for only some segments of a GSO packet. */
static void a_capture_shows_each_segment_dropped_for_lack_of_memory(void **state)
{
    enum { SEGMENTS = 1250 };
    struct rig rig;
    struct sockaddr_ll device;
    struct ruleset_fault hour = {.name = "h", .type = RULESET_LATENCY};
    (void)state;
    memset(&noted, 0, sizeof(noted));
    hour.latency.delay_ns = 3600 * NS_PER_S;
    hour.latency.reorder = true;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true, .pool_bytes = 1 << 20});
    rig.captures = (struct capture_set *)&noted; /* This is never dereferenced. */
    rig_add_fault(&rig, 0, 1, hour);
    int fd = open_gso(&rig, 0, &device);
    for (int i = 0; i < 100 && !noted.wholes; i++) {
        assert_true(send_gso(&rig, fd, &device, 60000, 60000 / SEGMENTS));
        rig_turn(&rig);
    }
    assert_compare(noted.wholes, >, 0);
    assert_compare(noted.parts, >, 0);
    assert_compare(noted.parts, <, SEGMENTS);
    assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_QUEUE),
                     noted.parts + noted.wholes * SEGMENTS);
    close(fd);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_port_is_still_read_after_short_frames),
        cmocka_unit_test(frames_without_an_ethernet_header_are_counted),
        cmocka_unit_test(a_gso_packet_with_too_many_segments_is_not_split),
        cmocka_unit_test(a_frame_longer_than_its_slot_is_lost_and_counted),
        cmocka_unit_test(a_delayed_flood_uses_bounded_memory),
        cmocka_unit_test(a_spoofed_source_address_does_not_bypass_a_cut),
        cmocka_unit_test(unread_frames_of_a_removed_node_are_counted),
        cmocka_unit_test(a_capture_shows_each_segment_dropped_for_lack_of_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

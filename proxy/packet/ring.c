/* Theory of operation. The kernel writes small frames into a ring of fixed-size slots, in turn. A
 * status word passes each slot to the reader and back (TPACKET_V2). A slot has this layout:
 *
 *     tpacket2_hdr, sockaddr_ll | room | virtio_net_hdr | Ethernet frame
 *
 * RESERVE sizes the room so that the IP header is aligned to 16 bytes, and so that a VLAN tag that
 * the kernel removed can be restored by moving the bytes in front of it.
 *
 * Large frames avoid a ring if possible, because successive slots of 64 KiB are never in the CPU's
 * cache. They wait uncopied in the socket's queue, and are received into recently used buffers, in
 * batches that fit the cache (WARM_BYTES, estimated from the previous frames' length). This makes a
 * TCP stream through two ports a third faster. However, the queue must hold PACKET_QUEUE_BYTES, or
 * it loses packets that a ring would keep. Before Linux 6.18, only root may ask for that much
 * unless net.core.rmem_max was raised. Without such a queue, large frames get a ring too. Its slots
 * fit any GSO packet, so there are few of them, and a block's size is a power of two, as the kernel
 * allocates it. Frames are longer only if a node raises its device's gso_max_size above 64 KiB.
 * These are truncated, and the reader is informed.
 *
 * The kernel completes one frame before it starts the next. A reader that sees the second frame in
 * one ring or queue and then checks the other therefore finds the first. So a frame is taken only
 * after the other source has been checked since it was seen, and the earlier timestamp goes first.
 * (Frames that two CPUs deliver at once have no order, here or in the kernel.) Timestamps use the
 * wall clock, so setting it back can swap two frames. Checking the queue is a system call that
 * removes frames, so it is done once per batch. The small frames that were already waiting are then
 * taken if they are older than the frames received, or all of them if the queue is drained.
 *
 * A timestamp must record when the node sent the frame. On a busy CPU the frame arrives here later,
 * when a cut may be over. The kernel is therefore asked to timestamp incoming packets, which
 * affects the whole host and costs about 25 ns per packet.
 *
 * Sending copies the data. MSG_ZEROCOPY supports only TCP and UDP, and a TX ring frees a frame when
 * the veth device takes the packet, while the receiver's socket still refers to it. */
#include "proxy/packet/ring.h"

#include <assert.h>
#include <errno.h>
#include <net/if.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"
#include "proxy/packet/bytes.h"

enum {
    RESERVE = 6,
    SMALL_SLOT_BYTES = 2048,
    LARGE_SLOT_BYTES = 65664,
    BLOCK_BYTES = 1 << 20, /* A block holds 512 small slots or 15 large ones. */
    SEND_MAX = 64,         /* frames per system call */
    QUEUE_BYTES_MAX = 1 << 30,
    WARM_BYTES = 128 << 10,
    RECEIVE_MIN = 2, /* frames in one system call */
    RECEIVE_MAX = 32,
    RECEIVE_TRIES = 3,
    TAKE_BYTES = 1 << 20, /* the most bytes in one batch from the rings */
    VLAN_BYTES = 4,
    IF_TCP_LENGTH = 9,            /* filter instructions */
    ADDRESS_BYTES = 2 * ETH_ALEN, /* the two addresses before a VLAN tag */
    HEADER_BYTES = sizeof(struct virtio_net_hdr),
    FLAGGED_BYTES = HEADER_BYTES + ETH_ALEN + 1,
    /* These size a buffer's headroom and total length, so that buffers start in different cache
     * lines. */
    ROOM = 16 - (HEADER_BYTES + ETH_HLEN) % 16,
    BUFFER_BYTES = 65536 + 1280,
};

static int queue_bytes(uint64_t ring_bytes)
{
    uint64_t bytes = ring_bytes ? ring_bytes / 3 * 2 : PACKET_QUEUE_BYTES;
    return bytes < BUFFER_BYTES      ? BUFFER_BYTES
           : bytes < QUEUE_BYTES_MAX ? (int)bytes
                                     : QUEUE_BYTES_MAX;
}

static bool is_queue(int fd, enum packet_ring_kind kind, uint64_t ring_bytes)
{
    return kind == PACKET_RING_LARGE && socket_receive_bytes(fd) >= queue_bytes(ring_bytes);
}

static uint32_t slot_bytes(enum packet_ring_kind kind)
{
    return kind == PACKET_RING_SMALL ? SMALL_SLOT_BYTES : LARGE_SLOT_BYTES;
}

static uint32_t slots_in_block(enum packet_ring_kind kind)
{
    return BLOCK_BYTES / slot_bytes(kind);
}

/* Returns the number of blocks in a ring, which is at least 1. Small frames get a third of the
 * memory. */
static uint32_t block_count(enum packet_ring_kind kind, uint64_t ring_bytes)
{
    uint64_t blocks = (ring_bytes ? ring_bytes : PACKET_RING_BYTES) / BLOCK_BYTES;
    uint64_t small = blocks / 3, count = kind == PACKET_RING_SMALL ? small : blocks - small;
    return count == 0 ? 1 : count < 1024 ? (uint32_t)count : 1024;
}

struct ring {
    int fd;
    unsigned char *memory;
    size_t bytes;
    uint32_t slot_bytes, slots_in_block, slots;
    uint32_t taken;        /* number of the next slot to take */
    uint32_t held;         /* the number of earlier slots that are not released yet */
    _Atomic uint64_t lost; /* Sums the kernel's drop count, which each read resets. */
};

/* Frames received from the large socket, when it has no ring. */
struct queue {
    unsigned char *buffers; /* This is NULL if the socket has a ring. */
    struct packet_frame frames[RECEIVE_MAX];
    unsigned received, taken;
    uint32_t usual_bytes; /* the mean frame length in the last batch, or 0 */
};

struct packet_port {
    struct ring rings[PACKET_RINGS]; /* The large ring is not mapped if there is a queue. */
    struct queue queue;
    struct learned learned;
    int sender;
    bool flagged;
};

[[nodiscard]]
static int set_option(int fd, int level, int name, const void *value, socklen_t size)
{
    return setsockopt(fd, level, name, value, size) ? -errno : 0;
}

[[nodiscard]]
static int set_number(int fd, int name, int value)
{
    return set_option(fd, SOL_PACKET, name, &value, sizeof(value));
}

/* Writes a program that rejects the TCP segments for these addresses, and returns its length. It
 * compares the last four bytes, in which the nodes of a lab differ. */
static size_t reject_tcp(const unsigned char *const *macs, size_t count, struct sock_filter *code)
{
    enum { IPV4_PROTOCOL = ETH_HLEN + 9, IPV6_PROTOCOL = ETH_HLEN + 6 };
    const struct sock_filter if_tcp[IF_TCP_LENGTH] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, ADDRESS_BYTES),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IP, 0, 2),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, IPV4_PROTOCOL),
        BPF_STMT(BPF_JMP | BPF_JA, 2),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IPV6, 0, 2),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, IPV6_PROTOCOL),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 1, 0),
        BPF_STMT(BPF_JMP | BPF_JA, (uint32_t)(1 + 2 * count)),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 2),
    };
    size_t length = IF_TCP_LENGTH;
    assert(count <= PACKET_IGNORED_MAX);
    memcpy(code, if_tcp, sizeof(if_tcp));
    for (size_t i = 0; i < count; i++) {
        code[length++] =
            (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, bytes_get32(macs[i] + 2), 0, 1);
        code[length++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);
    }
    return length;
}

/* Attaches a filter that accepts either the frames up to PACKET_SMALL_BYTES or the larger ones. If
 * `mark` is not 0, they must also have that mark. It rejects TCP for `macs`. */
[[nodiscard]]
static int attach_filter(int fd, enum packet_ring_kind kind, uint32_t mark,
                         const unsigned char *const *macs, size_t count)
{
    uint32_t above = kind == PACKET_RING_SMALL ? 0 : UINT32_MAX;
    const struct sock_filter by_size[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_MARK)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, mark, 1, mark == 0),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, PACKET_SMALL_BYTES, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, above),
        BPF_STMT(BPF_RET | BPF_K, ~above),
    };
    enum { BY_SIZE_LENGTH = sizeof(by_size) / sizeof(by_size[0]) };
    struct sock_filter code[IF_TCP_LENGTH + 2 * PACKET_IGNORED_MAX + BY_SIZE_LENGTH];
    size_t length = count ? reject_tcp(macs, count, code) : 0;
    memcpy(code + length, by_size, sizeof(by_size));
    struct sock_fprog program = {.len = (unsigned short)(length + BY_SIZE_LENGTH), .filter = code};
    return set_option(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

[[nodiscard]]
static int make_ring(int fd, enum packet_ring_kind kind, uint64_t ring_bytes)
{
    uint32_t blocks = block_count(kind, ring_bytes);
    struct tpacket_req request = {.tp_block_size = BLOCK_BYTES,
                                  .tp_block_nr = blocks,
                                  .tp_frame_size = slot_bytes(kind),
                                  .tp_frame_nr = blocks * slots_in_block(kind)};
    int result = set_number(fd, PACKET_VERSION, TPACKET_V2);
    if (result == 0)
        result = set_number(fd, PACKET_RESERVE, RESERVE);
    if (result == 0)
        result = set_option(fd, SOL_PACKET, PACKET_RX_RING, &request, sizeof(request));
    return result;
}

/* The socket is bound last, so that it receives nothing before its filter is attached. */
[[nodiscard]]
static int prepare_socket(int fd, int device_index, enum packet_ring_kind kind, uint32_t mark,
                          uint64_t ring_bytes)
{
    struct sockaddr_ll address = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = device_index};
    int on = 1, result = attach_filter(fd, kind, mark, NULL, 0);
    if (result == 0)
        result = set_number(fd, PACKET_VNET_HDR, 1);
    if (result == 0)
        result = set_number(fd, PACKET_IGNORE_OUTGOING, 1);
    if (result == 0)
        result = set_option(fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on));
    if (kind == PACKET_RING_LARGE)
        socket_set_receive_bytes(fd, (queue_bytes(ring_bytes) + 1) / 2);
    if (result == 0)
        result = is_queue(fd, kind, ring_bytes) ? set_number(fd, PACKET_AUXDATA, 1)
                                                : make_ring(fd, kind, ring_bytes);
    if (result == 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)))
        result = -errno;
    return result;
}

int packet_sockets_prepare(const int fds[PACKET_RINGS], int device_index, uint32_t mark,
                           uint64_t ring_bytes)
{
    int result = 0;
    for (int kind = 0; kind < PACKET_RINGS && result == 0; kind++)
        result =
            prepare_socket(fds[kind], device_index, (enum packet_ring_kind)kind, mark, ring_bytes);
    return result;
}

[[nodiscard]]
static int open_socket(int device_index, enum packet_ring_kind kind, uint64_t ring_bytes)
{
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    int result = prepare_socket(fd, device_index, kind, 0, ring_bytes);
    if (result == 0)
        return fd;
    close(fd);
    return result;
}

int packet_sockets_open(int device_index, uint64_t ring_bytes, int fds[PACKET_RINGS],
                        struct error *error)
{
    for (int kind = 0; kind < PACKET_RINGS; kind++) {
        fds[kind] = open_socket(device_index, (enum packet_ring_kind)kind, ring_bytes);
        if (fds[kind] >= 0)
            continue;
        int code = fds[kind];
        for (int i = 0; i < kind; i++)
            close(fds[i]);
        return error_set(error, code, "cannot open a packet socket on device %d: %s", device_index,
                         strerror(-code));
    }
    return 0;
}

[[nodiscard]]
static int ring_map(struct ring *ring, enum packet_ring_kind kind, int fd, uint64_t ring_bytes)
{
    uint32_t blocks = block_count(kind, ring_bytes);
    *ring = (struct ring){.fd = -1,
                          .bytes = (size_t)blocks * BLOCK_BYTES,
                          .slot_bytes = slot_bytes(kind),
                          .slots_in_block = slots_in_block(kind),
                          .slots = blocks * slots_in_block(kind)};
    void *memory = mmap(NULL, ring->bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (memory == MAP_FAILED)
        return -errno;
    ring->memory = memory;
    return 0;
}

[[nodiscard]]
static int map_memory(struct packet_port *port, enum packet_ring_kind kind, int fd,
                      uint64_t ring_bytes)
{
    if (!is_queue(fd, kind, ring_bytes))
        return ring_map(&port->rings[kind], kind, fd, ring_bytes);
    port->queue.buffers = malloc((size_t)RECEIVE_MAX * BUFFER_BYTES);
    return port->queue.buffers ? 0 : -ENOMEM;
}

int packet_port_create(const int fds[PACKET_RINGS], uint64_t ring_bytes, struct packet_port **out,
                       struct error *error)
{
    struct packet_port *port = calloc(1, sizeof(*port));
    if (!port)
        return error_set(error, -ENOMEM, "out of memory for a port");
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        port->rings[kind].fd = -1; /* The caller keeps the descriptors on failure. */
    for (int kind = 0; kind < PACKET_RINGS; kind++) {
        int code = map_memory(port, (enum packet_ring_kind)kind, fds[kind], ring_bytes);
        if (code == 0)
            continue;
        packet_port_destroy(port);
        return error_set(error, code, "cannot map the ring buffer of a port: %s", strerror(-code));
    }
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        port->rings[kind].fd = fds[kind];
    port->sender = fds[PACKET_RING_SMALL];
    *out = port;
    return 0;
}

void packet_port_destroy(struct packet_port *port)
{
    if (!port)
        return;
    for (int kind = 0; kind < PACKET_RINGS; kind++) {
        const struct ring *ring = &port->rings[kind];
        if (ring->memory)
            munmap(ring->memory, ring->bytes);
        if (ring->fd >= 0)
            close(ring->fd);
    }
    free(port->queue.buffers);
    free(port);
}

void packet_port_send_by(struct packet_port *port, int fd, bool flagged)
{
    port->flagged = flagged;
    port->sender = fd;
}

int packet_port_fd(const struct packet_port *port, enum packet_ring_kind kind)
{
    return port->rings[kind].fd;
}

int packet_port_ignore_tcp(const struct packet_port *port, const unsigned char *const *macs,
                           size_t count)
{
    int result = 0;
    for (int kind = 0; kind < PACKET_RINGS && result == 0; kind++)
        result = attach_filter(port->rings[kind].fd, (enum packet_ring_kind)kind, 0, macs, count);
    return result;
}

struct learned *packet_port_learned(struct packet_port *port)
{
    return &port->learned;
}

static struct tpacket2_hdr *slot_at(const struct ring *ring, uint32_t number)
{
    size_t block = number / ring->slots_in_block, slot = number % ring->slots_in_block;
    return (struct tpacket2_hdr *)(void *)(ring->memory + block * BLOCK_BYTES +
                                           slot * ring->slot_bytes);
}

/* Returns the number of complete, unread frames in the ring, up to `room`. */
static unsigned ring_count(const struct ring *ring, unsigned room)
{
    unsigned count = 0;
    while (count < room && ring->held + count < ring->slots) {
        const struct tpacket2_hdr *slot = slot_at(ring, (ring->taken + count) % ring->slots);
        if (!(__atomic_load_n(&slot->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER))
            break;
        count++;
    }
    return count;
}

static bool ring_has_frame(const struct ring *ring)
{
    return ring_count(ring, 1) > 0;
}

static uint64_t arrival_of(const struct tpacket2_hdr *slot)
{
    return slot->tp_sec * NS_PER_S + slot->tp_nsec;
}

struct vlan {
    bool is_there, has_type;
    uint16_t type, tag;
};

static struct vlan vlan_of(uint32_t status, uint16_t type, uint16_t tag)
{
    return (struct vlan){.is_there = status & TP_STATUS_VLAN_VALID,
                         .has_type = status & TP_STATUS_VLAN_TPID_VALID,
                         .type = type,
                         .tag = tag};
}

/* Reinserts the VLAN tag that the kernel has stripped from the frame. */
static void put_vlan_back(const struct vlan *vlan, struct packet_frame *frame)
{
    if (!vlan->is_there)
        return;
    uint16_t tag[2] = {htons(vlan->has_type ? vlan->type : ETH_P_8021Q), htons(vlan->tag)};
    unsigned char *moved = (unsigned char *)frame->header - VLAN_BYTES;
    memmove(moved, frame->header, HEADER_BYTES + ADDRESS_BYTES);
    frame->header = (struct virtio_net_hdr *)(void *)moved;
    frame->bytes -= VLAN_BYTES;
    frame->length += VLAN_BYTES;
    memcpy(frame->bytes + ADDRESS_BYTES, tag, VLAN_BYTES);
    if (frame->header->flags & VIRTIO_NET_HDR_F_NEEDS_CSUM)
        frame->header->csum_start = (uint16_t)(frame->header->csum_start + VLAN_BYTES);
    if (frame->header->gso_type != VIRTIO_NET_HDR_GSO_NONE)
        frame->header->hdr_len = (uint16_t)(frame->header->hdr_len + VLAN_BYTES);
}

static void ring_take(struct ring *ring, enum packet_ring_kind kind, struct packet_frame *frame)
{
    struct tpacket2_hdr *slot = slot_at(ring, ring->taken);
    unsigned char *bytes = (unsigned char *)slot + slot->tp_mac;
    struct vlan vlan = vlan_of(slot->tp_status, slot->tp_vlan_tpid, slot->tp_vlan_tci);
    *frame = (struct packet_frame){.header = (void *)(bytes - HEADER_BYTES),
                                   .bytes = bytes,
                                   .length = slot->tp_snaplen,
                                   .is_partial = slot->tp_snaplen < slot->tp_len,
                                   .kind = kind,
                                   .arrived_ns = arrival_of(slot)};
    put_vlan_back(&vlan, frame);
    ring->taken = (ring->taken + 1) % ring->slots;
    ring->held++;
}

static void ring_release(struct ring *ring)
{
    for (; ring->held > 0; ring->held--) {
        uint32_t number = (ring->taken + ring->slots - ring->held) % ring->slots;
        __atomic_store_n(&slot_at(ring, number)->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
    }
}

/* Holds the control messages that come with a frame. */
union control {
    struct cmsghdr header; /* This aligns the buffer. */
    char bytes[CMSG_SPACE(sizeof(struct timespec)) + CMSG_SPACE(sizeof(struct tpacket_auxdata))];
};

static void read_control(struct msghdr *message, struct packet_frame *frame)
{
    struct vlan vlan = {0};
    for (struct cmsghdr *part = CMSG_FIRSTHDR(message); part; part = CMSG_NXTHDR(message, part)) {
        if (part->cmsg_level == SOL_SOCKET && part->cmsg_type == SCM_TIMESTAMPNS) {
            struct timespec time;
            memcpy(&time, CMSG_DATA(part), sizeof(time));
            frame->arrived_ns = (uint64_t)time.tv_sec * NS_PER_S + (uint64_t)time.tv_nsec;
        } else if (part->cmsg_level == SOL_PACKET && part->cmsg_type == PACKET_AUXDATA) {
            struct tpacket_auxdata data;
            memcpy(&data, CMSG_DATA(part), sizeof(data));
            vlan = vlan_of(data.tp_status, data.tp_vlan_tpid, data.tp_vlan_tci);
        }
    }
    put_vlan_back(&vlan, frame);
}

static unsigned receive_count(const struct queue *queue, unsigned room)
{
    unsigned count = queue->usual_bytes ? WARM_BYTES / queue->usual_bytes : RECEIVE_MAX;
    count = count < RECEIVE_MIN ? RECEIVE_MIN : count;
    count = count < RECEIVE_MAX ? count : RECEIVE_MAX;
    return count < room ? count : room;
}

/* Receives a batch of frames, and retries after an error. The kernel reports each error once. It
 * concerns the device or a dropped frame without a virtio-net header (EINVAL), so the waiting
 * frames are still readable. */
static int receive(struct ring *large, struct mmsghdr *messages, unsigned count)
{
    int got = -1;
    for (int tries = 0; got < 0 && tries < RECEIVE_TRIES; tries++) {
        got = recvmmsg(large->fd, messages, count, MSG_DONTWAIT, NULL);
        if (got < 0 && errno == EAGAIN)
            return 0;
        if (got < 0 && errno == EINVAL)
            atomic_fetch_add_explicit(&large->lost, 1, memory_order_relaxed);
    }
    return got;
}

static void read_frame(struct mmsghdr *message, struct packet_frame *frame)
{
    unsigned char *header = message->msg_hdr.msg_iov->iov_base;
    *frame = (struct packet_frame){.header = (void *)header,
                                   .bytes = header + HEADER_BYTES,
                                   .length = message->msg_len - HEADER_BYTES,
                                   .is_partial = message->msg_hdr.msg_flags & MSG_TRUNC,
                                   .kind = PACKET_RING_LARGE};
    read_control(&message->msg_hdr, frame);
}

/* Receives a batch of large frames. Returns whether more may be waiting. */
static bool queue_receive(struct queue *queue, struct ring *large, unsigned room)
{
    struct mmsghdr messages[RECEIVE_MAX];
    struct iovec vectors[RECEIVE_MAX];
    union control controls[RECEIVE_MAX];
    unsigned count = receive_count(queue, room);
    for (unsigned i = 0; i < count; i++) {
        vectors[i] = (struct iovec){queue->buffers + (size_t)i * BUFFER_BYTES + ROOM,
                                    HEADER_BYTES + PACKET_BYTES_MAX};
        messages[i].msg_hdr = (struct msghdr){.msg_iov = &vectors[i],
                                              .msg_iovlen = 1,
                                              .msg_control = &controls[i],
                                              .msg_controllen = sizeof(controls[i])};
    }
    int got = receive(large, messages, count);
    uint64_t bytes = 0;
    queue->taken = 0;
    queue->received = got > 0 ? (unsigned)got : 0;
    for (unsigned i = 0; i < queue->received && i < count; i++) {
        read_frame(&messages[i], &queue->frames[i]);
        bytes += queue->frames[i].length;
    }
    if (queue->received > 0)
        queue->usual_bytes = (uint32_t)(bytes / queue->received);
    return got < 0 || got == (int)count;
}

static bool comes_first(const struct ring *small, uint64_t large_ns)
{
    return ring_has_frame(small) && arrival_of(slot_at(small, small->taken)) <= large_ns;
}

/* Merges small frames from the ring with large ones from the socket's queue. If older small frames
 * fill the batch, the remaining large frames are left for the next call. */
static unsigned take_with_queue(struct packet_port *port, struct packet_frame *frames,
                                unsigned room)
{
    struct ring *small = &port->rings[PACKET_RING_SMALL];
    struct queue *queue = &port->queue;
    unsigned count = 0, seen = ring_count(small, room);
    bool may_have_more = true;
    if (queue->taken == queue->received)
        may_have_more = queue_receive(queue, &port->rings[PACKET_RING_LARGE], room / 2);
    while (count < room && queue->taken < queue->received) {
        const struct packet_frame *large = &queue->frames[queue->taken];
        unsigned waiting = queue->received - queue->taken;
        if (!comes_first(small, large->arrived_ns)) {
            frames[count++] = *large;
            queue->taken++;
        } else if (count == 0 || count + waiting < room) {
            ring_take(small, PACKET_RING_SMALL, &frames[count++]);
            seen -= seen > 0;
        } else {
            return count;
        }
    }
    for (; !may_have_more && seen > 0 && count < room; seen--)
        ring_take(small, PACKET_RING_SMALL, &frames[count++]);
    return count;
}

static unsigned take_with_rings(struct packet_port *port, struct packet_frame *frames,
                                unsigned room)
{
    struct ring *small = &port->rings[PACKET_RING_SMALL];
    struct ring *large = &port->rings[PACKET_RING_LARGE];
    unsigned count = 0;
    for (uint32_t bytes = 0; count < room && bytes < TAKE_BYTES; bytes += frames[count++].length) {
        bool has_small = ring_has_frame(small), has_large = ring_has_frame(large);
        if (has_large) /* Check again, because an earlier small frame may have appeared. */
            has_small = comes_first(small, arrival_of(slot_at(large, large->taken)));
        if (!has_small && !has_large)
            break;
        ring_take(has_small ? small : large, has_small ? PACKET_RING_SMALL : PACKET_RING_LARGE,
                  &frames[count]);
    }
    return count;
}

unsigned packet_port_take(struct packet_port *port, struct packet_frame *frames, unsigned room)
{
    assert(room >= 2);
    return port->queue.buffers ? take_with_queue(port, frames, room)
                               : take_with_rings(port, frames, room);
}

void packet_port_release(struct packet_port *port)
{
    for (int kind = 0; kind < PACKET_RINGS; kind++)
        ring_release(&port->rings[kind]);
}

uint64_t packet_port_lost(struct packet_port *port)
{
    uint64_t lost = 0;
    for (int kind = 0; kind < PACKET_RINGS; kind++) {
        struct ring *ring = &port->rings[kind];
        struct tpacket_stats stats; /* Reading resets the kernel's counters. */
        socklen_t size = sizeof(stats);
        if (getsockopt(ring->fd, SOL_PACKET, PACKET_STATISTICS, &stats, &size) == 0)
            atomic_fetch_add_explicit(&ring->lost, stats.tp_drops, memory_order_relaxed);
        lost += atomic_load_explicit(&ring->lost, memory_order_relaxed);
    }
    return lost;
}

void packet_port_lose(struct packet_port *port)
{
    atomic_fetch_add_explicit(&port->rings[PACKET_RING_LARGE].lost, 1, memory_order_relaxed);
}

/* Sets PACKET_FLAG in a copy of the frame's first bytes, because the original may be sent again. */
static void flag(struct msghdr *message, unsigned char beginning[FLAGGED_BYTES])
{
    struct iovec *rest = message->msg_iov--;
    memcpy(beginning, rest->iov_base, FLAGGED_BYTES);
    beginning[FLAGGED_BYTES - 1] |= PACKET_FLAG;
    *message->msg_iov = (struct iovec){beginning, FLAGGED_BYTES};
    *rest = (struct iovec){(char *)rest->iov_base + FLAGGED_BYTES, rest->iov_len - FLAGGED_BYTES};
    message->msg_iovlen++;
}

/* Sends with one system call. Returns the number of frames sent, or -errno if the first one
 * failed. */
[[nodiscard]]
static int send_some(const struct packet_port *port, const struct packet_parts *parts,
                     unsigned count)
{
    struct mmsghdr messages[SEND_MAX];
    struct iovec vectors[SEND_MAX][3];
    unsigned char beginnings[SEND_MAX][FLAGGED_BYTES];
    memset(messages, 0, count * sizeof(messages[0]));
    for (unsigned i = 0; i < count; i++) {
        vectors[i][1] = (struct iovec){(void *)(uintptr_t)parts[i].header,
                                       HEADER_BYTES + (size_t)parts[i].length};
        vectors[i][2] = (struct iovec){(void *)(uintptr_t)parts[i].rest, parts[i].rest_length};
        messages[i].msg_hdr.msg_iov = &vectors[i][1];
        messages[i].msg_hdr.msg_iovlen = parts[i].rest ? 2 : 1;
        if (port->flagged)
            flag(&messages[i].msg_hdr, beginnings[i]);
    }
    int sent = sendmmsg(port->sender, messages, count, MSG_DONTWAIT | MSG_NOSIGNAL);
    return sent < 0 ? -errno : sent;
}

/* Clears the error of a failed send, which the kernel would otherwise report for the next
 * packet. */
static void clear_error(int fd)
{
    int code;
    socklen_t size = sizeof(code);
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &size);
}

unsigned packet_port_send(const struct packet_port *port, const struct packet_parts *parts,
                          unsigned count)
{
    unsigned sent = 0;
    while (sent < count) {
        unsigned some = count - sent < SEND_MAX ? count - sent : SEND_MAX;
        int taken = send_some(port, parts + sent, some);
        if (taken == -EINTR)
            continue;
        sent += taken > 0 ? (unsigned)taken : 0;
        if (taken < (int)some) {
            if (taken > 0)
                clear_error(port->sender);
            break;
        }
    }
    return sent;
}

bool packet_port_is_down(const struct packet_port *port)
{
    struct sockaddr_ll bound = {0};
    socklen_t size = sizeof(bound);
    if (getsockname(port->sender, (struct sockaddr *)&bound, &size) ||
        bound.sll_family != AF_PACKET)
        return false;
    struct ifreq device = {.ifr_ifindex = bound.sll_ifindex};
    return ioctl(port->sender, SIOCGIFNAME, &device) == 0 &&
           ioctl(port->sender, SIOCGIFFLAGS, &device) == 0 && !(device.ifr_flags & IFF_RUNNING);
}

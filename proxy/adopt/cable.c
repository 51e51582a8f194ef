#include "proxy/adopt/cable.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "proxy/adopt/space.h"
#include "proxy/base/kernel.h"
#include "proxy/io/socket.h"
#include "proxy/packet/nat.h"

/* A port has the only queue on a container's path, so a sender puts its whole TCP window there, up
 * to 4 MiB per stream (tcp_wmem). Anything that overflows is retransmitted. Rings allocate their
 * memory up front, so they hold only two windows. A socket's queue holds sixteen, if the kernel
 * allows that size. */
#define RING_BYTES (UINT64_C(12) << 20)
enum { QUEUE_BYTES = 64 << 20, SEND_BYTES = 4 << 20 };
#define IN_FLIGHT_NS (100 * NS_PER_MS) /* The first renewal may arrive this late. */

[[nodiscard]]
static int set_number(int fd, int level, int name, uint32_t value)
{
    return setsockopt(fd, level, name, &value, sizeof(value)) ? -errno : 0;
}

[[nodiscard]]
static int open_socket(const struct hook_place *place)
{
    return space_socket(place->space, AF_PACKET, SOCK_RAW | SOCK_NONBLOCK, 0);
}

[[nodiscard]]
static int open_sender(struct cable *cable, enum packet_direction direction)
{
    const struct hook_place *place = &cable->hook->senders[direction];
    const struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_ifindex = place->taken_at};
    int fd = cable->senders[direction] = open_socket(place);
    if (fd < 0)
        return fd;
    if (bind(fd, (const struct sockaddr *)&address, sizeof(address)))
        return -errno;
    if (set_number(fd, SOL_SOCKET, SO_SNDBUFFORCE, SEND_BYTES))
        (void)set_number(fd, SOL_SOCKET, SO_SNDBUF, SEND_BYTES);
    int result = set_number(fd, SOL_PACKET, PACKET_VNET_HDR, 1);
    /* These frames have already passed the network plugin's policies and rate limits. */
    if (result == 0 && cable->clustered && direction == PACKET_IN)
        result = set_number(fd, SOL_PACKET, PACKET_QDISC_BYPASS,
                            hook_is_flagged(cable->hook, direction));
    return result ? result
                  : set_number(fd, SOL_SOCKET, SO_MARK,
                               hook_mark(place->taken_at, direction, HOOK_PASSED));
}

[[nodiscard]]
static int no_socket(int result, struct error *error)
{
    return error_set(error, result, "cannot open a packet socket in its namespace: %s",
                     strerror(-result));
}

int cable_open(struct cable *cable, const struct hook_method *method,
               const struct hook_request *request, struct error *error)
{
    *cable = (struct cable){.senders = {-1, -1}, .clustered = request->clustered};
    int result = method->create(request, &cable->hook, error);
    if (result)
        return result;
    if ((result = open_sender(cable, PACKET_OUT)) || (result = open_sender(cable, PACKET_IN)))
        return no_socket(result, error);
    if (request->at_once)
        cable_renew(cable);
    return 0;
}

[[nodiscard]]
static int add_port(struct cable *cable, enum packet_direction direction)
{
    const struct hook_place *place = &cable->hook->places[direction];
    int fds[PACKET_RINGS] = {open_socket(place), open_socket(place)};
    int result = fds[0] < 0 ? fds[0] : fds[1];
    if (result >= 0)
        result = packet_sockets_prepare(
            fds, place->shown_on, hook_mark(place->taken_at, direction, HOOK_TAKEN), RING_BYTES);
    if (result == 0) /* A lease renewal must not wait in a qdisc. */
        result = set_number(fds[PACKET_RING_LARGE], SOL_PACKET, PACKET_QDISC_BYPASS,
                            hook_flags_renewals(cable->hook));
    if (result == 0)
        result = packet_port_create(fds, RING_BYTES, &cable->ports[direction], NULL);
    if (result) {
        kernel_close(&fds[0]);
        kernel_close(&fds[1]);
        return result;
    }
    /* The kernel doubles this value. */
    socket_set_receive_bytes(fds[PACKET_RING_LARGE], QUEUE_BYTES / 2);
    packet_port_send_by(cable->ports[direction], cable->senders[direction],
                        hook_is_flagged(cable->hook, direction));
    return 0;
}

/* Addresses are translated at the device's peer. If the hook is not attached there, the peer is
 * assumed to be in severd's own namespace. */
[[nodiscard]]
static int open_conntrack(const struct hook *hook)
{
    if (hook->senders[PACKET_OUT].space != hook->senders[PACKET_IN].space)
        return space_netlink_fd(hook->senders[PACKET_IN].space, NETLINK_NETFILTER, 0);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    return fd < 0 ? -errno : fd;
}

int cable_add_ports(struct cable *cable, struct error *error)
{
    cable->nat = nat_create(open_conntrack(cable->hook));
    int result = add_port(cable, PACKET_OUT);
    if (result == 0)
        result = add_port(cable, PACKET_IN);
    return result ? no_socket(result, error) : 0;
}

void cable_close(struct cable *cable)
{
    if (cable->hook)
        cable->hook->method->destroy(cable->hook);
    nat_destroy(cable->nat);
    for (int i = 0; i < PACKET_DIRECTIONS; i++) {
        packet_port_destroy(cable->ports[i]);
        kernel_close(&cable->senders[i]);
    }
}

/* Sends an empty frame, which the hook drops. A drop before transmission is reported as ENOBUFS.
 * The sender's socket is avoided once it is in use, because its buffer may be full. */
[[nodiscard]]
static int signal_hook(const struct cable *cable, enum packet_direction direction,
                       enum hook_mark kind)
{
    const struct hook *hook = cable->hook;
    bool flagged = hook_flags_renewals(hook);
    enum packet_direction from = flagged == (direction == PACKET_OUT) ? PACKET_IN : PACKET_OUT;
    const struct hook_place *place = &hook->places[from];
    int sender =
        cable->senders[place->space == hook->senders[direction].space ? direction : PACKET_OUT];
    int fd = cable->ports[from] ? packet_port_fd(cable->ports[from], PACKET_RING_LARGE) : sender;
    struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = place->taken_at};
    uint32_t mark = hook_mark(hook->places[direction].taken_at, direction, kind);
    unsigned char frame[sizeof(struct virtio_net_hdr) + ETH_ZLEN] = {0};
    union {
        struct cmsghdr header;
        char room[CMSG_SPACE(sizeof(mark))];
    } control = {.header = {.cmsg_len = CMSG_LEN(sizeof(mark)),
                            .cmsg_level = SOL_SOCKET,
                            .cmsg_type = SO_MARK}};
    const struct msghdr message = {.msg_name = &to,
                                   .msg_namelen = sizeof(to),
                                   .msg_iov = &(struct iovec){frame, sizeof(frame)},
                                   .msg_iovlen = 1,
                                   .msg_control = &control,
                                   .msg_controllen = sizeof(control)};
    memcpy(CMSG_DATA(&control.header), &mark, sizeof(mark));
    hook_mark_as_address(mark, frame + sizeof(struct virtio_net_hdr) + FRAME_MAC);
    if (sendmsg(fd, &message, MSG_DONTWAIT) >= 0)
        return flagged ? 0 : -ENOLINK;
    return errno == ENOBUFS && !flagged ? 0 : -errno;
}

bool cable_check_lease(struct cable *cable)
{
    if (cable->down || !cable->renewed_ns || monotonic_now_ns() < cable->renewed_ns + HOOK_LEASE_NS)
        return true;
    cable->renewed_ns = 0;
    return false;
}

bool cable_renew(struct cable *cable)
{
    uint64_t now_ns = monotonic_now_ns();
    int in = signal_hook(cable, PACKET_IN, HOOK_RENEW),
        out = signal_hook(cable, PACKET_OUT, HOOK_RENEW);
    cable->down = in == -ENETDOWN || out == -ENETDOWN || out == -ENXIO;
    bool has_held = cable_check_lease(cable);
    if (!cable->renewed_ns || cable->down)
        cable->leased_ns = monotonic_now_ns();
    /* While renewals keep failing, each missed lease counts as a fail-open interval. */
    if ((in == 0 && out == 0) || (!cable->down && !cable->renewed_ns))
        cable->renewed_ns = now_ns;
    return has_held;
}

/* If renewals do not reach the host's ingress, a network plugin takes the frames first. */
bool cable_is_bypassed(const struct cable *cable)
{
    return cable->clustered && hook_flags_renewals(cable->hook) &&
           monotonic_now_ns() > cable->leased_ns + IN_FLIGHT_NS &&
           cable->hook->method->lacks_lease(cable->hook) &&
           monotonic_now_ns() < cable->renewed_ns + HOOK_LEASE_NS;
}

void cable_end_lease(struct cable *cable)
{
    (void)signal_hook(cable, PACKET_OUT, HOOK_END);
    (void)signal_hook(cable, PACKET_IN, HOOK_END);
    cable->renewed_ns = 0;
}

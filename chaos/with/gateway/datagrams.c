/* Relays the datagrams of UDP sessions. Each session has a connected socket to its server. */
#include <errno.h>
#include <string.h>

#include "chaos/with/gateway/internal.h"

enum { DATAGRAM_BYTES_MAX = 65536, BATCH_MAX = 512 };

/* Holds the local address of a datagram, which a socket with a wildcard address does not imply. */
union local_address {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

static void reply(struct gateway_flow *flow, struct iovec data)
{
    const struct address *source = flow->is_inbound ? &flow->destination : &flow->listener->address;
    bool is_ipv4 = source->storage.ss_family == AF_INET;
    size_t size = is_ipv4 ? sizeof(struct in_pktinfo) : sizeof(struct in6_pktinfo);
    union local_address local = {.bytes = {0}};
    local.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(size),
                                    .cmsg_level = is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6,
                                    .cmsg_type = is_ipv4 ? IP_PKTINFO : IPV6_PKTINFO};
    if (is_ipv4)
        address_get_ipv4(source,
                         CMSG_DATA(&local.header) + offsetof(struct in_pktinfo, ipi_spec_dst));
    else
        address_get_ipv6(source, CMSG_DATA(&local.header));
    struct msghdr message = {.msg_name = &flow->peer.storage,
                             .msg_namelen = flow->peer.length,
                             .msg_iov = &data,
                             .msg_iovlen = 1,
                             .msg_control = &local,
                             .msg_controllen = CMSG_SPACE(size)};
    sendmsg(flow->listener->watch.fd, &message, 0);
}

/* Passes on the server's ICMP error, so that the command's socket gets ECONNREFUSED too. */
static void report_closed_port(struct gateway_flow *flow)
{
    const struct gateway_listener *listener = flow->listener;
    if (listener && listener->node)
        unreachable_send(&listener->node->icmp, &flow->peer, &listener->address, 0,
                         UNREACHABLE_PORT);
    if (flow->state == FLOW_REFUSED)
        return;
    gateway_count(flow, GATEWAY_REFUSAL);
    gateway_move_flow(flow, FLOW_REFUSED);
}

static void on_reply(struct loop_watch *watch, uint32_t events)
{
    struct gateway_flow *flow = loop_container(watch, struct gateway_flow, server);
    char bytes[DATAGRAM_BYTES_MAX];
    ssize_t length = 0;
    (void)events;
    flow->active_ns = loop_now_ns(flow->gateway->loop);
    for (int i = 0; i < BATCH_MAX && (length = recv(watch->fd, bytes, sizeof(bytes), 0)) >= 0; i++)
        if (flow->listener)
            reply(flow, (struct iovec){bytes, (size_t)length});
    if (length < 0 && errno == ECONNREFUSED)
        report_closed_port(flow);
}

int gateway_open_session(struct gateway_flow *flow, const struct address *target)
{
    int fd = gateway_connect(flow, target);
    if (fd < 0)
        return fd;
    flow->server.fd = fd;
    gateway_move_flow(flow, FLOW_RELAYING);
    return loop_watch_add(flow->gateway->loop, &flow->server, fd, EPOLLIN, on_reply);
}

/* Any sender can open a session, so a new one replaces the longest idle one at the limit. */
static void make_room_for_inbound(struct with_gateway *gateway)
{
    enum { INBOUND_SESSIONS_MAX = 256 };
    struct gateway_flow *oldest = NULL;
    size_t count = 0;
    for (struct gateway_flow *flow = LIST_FIRST(&gateway->flows); flow;
         flow = LIST_NEXT(flow, link)) {
        if (!flow->is_inbound || flow->key.protocol != 0)
            continue;
        count++;
        oldest = !oldest || flow->active_ns <= oldest->active_ns ? flow : oldest;
    }
    if (count >= INBOUND_SESSIONS_MAX)
        gateway_end_flow(oldest);
}

static struct gateway_flow *find_inbound(const struct gateway_listener *listener,
                                         const struct address *peer, union local_address *local)
{
    bool is_ipv4 = peer->storage.ss_family == AF_INET;
    const struct address destination = address_from_bytes(
        CMSG_DATA(&local->header) + (is_ipv4 ? offsetof(struct in_pktinfo, ipi_spec_dst) : 0),
        is_ipv4 ? 4 : 16, address_port(&listener->address));
    /* The protocol 0 keeps the key apart from those of the command's own flows. */
    const struct conntrack_tuple key = gateway_make_key(0, peer, &destination);
    struct gateway_flow *flow = gateway_find_flow(listener->gateway, &key);
    if (flow)
        return flow;
    make_room_for_inbound(listener->gateway);
    flow = gateway_add_flow(listener->gateway, &key);
    flow->is_inbound = true;
    if (gateway_open_session(flow, &destination) == 0)
        return flow;
    gateway_end_flow(flow);
    return NULL;
}

/* A send fails once if an earlier datagram was refused. */
static void forward(struct gateway_flow *flow, const char *bytes, size_t length)
{
    flow->active_ns = loop_now_ns(flow->gateway->loop);
    if (flow->arrived++ == 0)
        gateway_count(flow, GATEWAY_CONNECTION);
    if (send(flow->server.fd, bytes, length, 0) >= 0 || errno != ECONNREFUSED)
        return;
    report_closed_port(flow);
    send(flow->server.fd, bytes, length, 0);
}

void gateway_receive(struct loop_watch *watch, uint32_t events)
{
    struct gateway_listener *listener = loop_container(watch, struct gateway_listener, watch);
    char bytes[DATAGRAM_BYTES_MAX];
    (void)events;
    for (int i = 0; i < BATCH_MAX; i++) {
        struct address peer = {0};
        union local_address local = {.bytes = {0}};
        struct iovec data = {bytes, sizeof(bytes)};
        struct msghdr message = {.msg_name = &peer.storage,
                                 .msg_namelen = sizeof(peer.storage),
                                 .msg_iov = &data,
                                 .msg_iovlen = 1,
                                 .msg_control = &local,
                                 .msg_controllen = sizeof(local)};
        ssize_t length = recvmsg(watch->fd, &message, 0);
        if (length < 0)
            return;
        peer.length = message.msg_namelen;
        const struct conntrack_tuple key = gateway_make_key(IPPROTO_UDP, &peer, &listener->address);
        struct gateway_flow *flow = listener->node
                                        ? gateway_find_translated(listener->gateway, &key)
                                        : find_inbound(listener, &peer, &local);
        if (!flow || flow->server.fd < 0)
            continue;
        flow->listener = listener;
        flow->peer = peer;
        forward(flow, bytes, (size_t)length);
    }
}

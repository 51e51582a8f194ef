/* Decides which packets are significant, which means that they can prove the effect of a fault.
 *
 * Theory of operation. Connection attempts and data are significant, unless their port is closed.
 * A fault may hide the refusal, so the worker looks the port up in the receiver's namespace. That
 * takes two system calls, which do not block. Datagrams are too frequent for a lookup each, so they
 * need one only on a link with a fault, and its result is reused for a millisecond.
 *
 * `significant` leaves out bare ACKs, FINs, RSTs and keep-alives. For a link, it counts connection
 * attempts and packets with data. For a fault, it counts those that were affected, ended
 * connections, delayed closes, and connections that outlived an idle timeout. It also leaves out a
 * timeout that expires after the client has closed a route's connection, and traffic for a closed
 * port. severd recognizes a closed port on a lab node, and on a TCP upstream in 127.0.0.0/8 other
 * than 127.0.0.1. That needs the kernel's `tcp_diag` and `udp_diag`. A port that a lab node
 * translates with NAT looks closed. */
#include <errno.h>
#include <netinet/in.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/packet/bytes.h"
#include "proxy/packet/identify.h"
#include "proxy/packet/internal.h"

/* Returns NULL for an adopted node. */
static const struct packet_port_spec *receiver_of(const struct packet_link *link,
                                                  const struct packet_view *view)
{
    return view->tap || link->to >= RULESET_NODES_MAX ? NULL : link->plane->nodes[link->to].spec;
}

static struct address read_end(const unsigned char *bytes, const struct frame *frame,
                               bool is_destination)
{
    const unsigned char *ip = bytes + frame->network;
    uint16_t port = bytes_get16(bytes + frame->transport + (is_destination ? 2 : 0));
    return frame->kind == FRAME_IPV4 ? address_from_bytes(ip + (is_destination ? 16 : 12), 4, port)
                                     : address_from_bytes(ip + (is_destination ? 24 : 8), 16, port);
}

/* A node may forward a packet for an address other than its own. */
static bool is_final_receiver(const struct packet_port_spec *receiver,
                              const struct packet_view *view, const struct address *server)
{
    for (size_t i = 0; i < receiver->address_count; i++)
        if (address_same_host(&receiver->addresses[i], server))
            return true;
    return view->bytes[0] & 1; /* This bit marks a multicast or broadcast. */
}

static bool may_reach_socket(struct packet_link *link, const struct packet_view *view,
                             uint8_t protocol)
{
    const struct packet_port_spec *receiver = receiver_of(link, view);
    struct packet_recent *recent = &link->recent;
    uint64_t now_ns = loop_now_ns(link->plane->loop);
    bool is_recent = protocol == IPPROTO_UDP && now_ns < recent->lookup_ns + NS_PER_MS;
    if (link->plane->loopback.is_shared)
        return !view->is_for_closed_port;
    if (!receiver || !receiver->interface || (is_recent && !recent->closed_port))
        return true;
    struct frame frame;
    frame_parse(view->bytes, view->length, &frame);
    struct address client = read_end(view->bytes, &frame, false);
    struct address server = read_end(view->bytes, &frame, true);
    if (!is_final_receiver(receiver, view, &server))
        return true;
    if (is_recent && address_port(&server) == recent->closed_port)
        return false;
    int result =
        sock_diag_is_open(receiver->lookup_fd, receiver->interface, protocol, &server, &client);
    if (result == -EAGAIN)
        return false; /* Contention between the workers must not create a proof. */
    if (protocol == IPPROTO_UDP) {
        /* Behind NAT, as under `sever with`, a reply does not have its socket's addresses. */
        if (result == 0)
            result = sock_diag_connects_ports(receiver->lookup_fd, address_port(&server),
                                              address_port(&client));
        recent->lookup_ns = now_ns;
        recent->closed_port = result ? 0 : address_port(&server);
    }
    return result != 0;
}

static struct fault_link_counters *opposite_counters(const struct packet_link *link)
{
    return fault_counters_link(link->plane->counters, link->to, link->from);
}

/* Counts a client's connection by its SYN-ACK, which may be retransmitted. The connections of other
 * nodes are left out, because a handover route may count them. */
static void count_connection(struct packet_link *link, const struct packet_view *view)
{
    const struct packet_port_spec *receiver = receiver_of(link, view);
    struct packet_recent *recent = &link->recent;
    struct frame frame;
    if (!receiver || !receiver->is_client || link->cut)
        return;
    frame_parse(view->bytes, view->length, &frame);
    uint32_t sequence = bytes_get32(view->bytes + frame.transport + 4);
    for (size_t i = 0; i < PACKET_RECENT_HANDSHAKES; i++)
        if (recent->handshakes[i] == sequence)
            return;
    recent->handshakes[recent->next++ % PACKET_RECENT_HANDSHAKES] = sequence;
    relaxed_add(&opposite_counters(link)->connections, 1);
}

static void count_data(struct packet_link *link, const struct packet_view *view,
                       const struct frame *frame)
{
    struct fault_link_counters *counters = link->counters;
    relaxed_add(&counters->data, view->segments);
    if (!frame->payload || (!counters->is_from_client && frame->protocol != IPPROTO_UDP))
        return;
    const unsigned char *data = view->bytes + frame->payload;
    size_t length = frame->transport_end - frame->payload,
           slot = counters->next_kind++ % FAULT_KINDS;
    relaxed_store(&counters->kinds[slot], identify_kind(data, length));
}

bool packet_link_count_arrival(struct packet_link *link, const struct packet_view *view)
{
    struct frame frame;
    frame_parse(view->bytes, view->length, &frame);
    switch (identify_purpose(view->bytes, &frame)) {
    case IDENTIFY_ATTEMPT:
        link->counters->is_from_client = true;
        if (!may_reach_socket(link, view, IPPROTO_TCP))
            return false;
        break;
    case IDENTIFY_DATAGRAM:
        if ((link->cut || link->piped) && !may_reach_socket(link, view, IPPROTO_UDP))
            return false;
        count_data(link, view, &frame);
        break;
    case IDENTIFY_ACCEPTANCE:
        count_connection(link, view);
        break;
    case IDENTIFY_DATA:
        count_data(link, view, &frame);
        break;
    case IDENTIFY_REFUSAL:
        relaxed_add(&opposite_counters(link)->refused, 1);
        return false;
    case IDENTIFY_CONTROL:
        return false;
    }
    relaxed_add(&link->counters->significant, view->segments);
    return true;
}

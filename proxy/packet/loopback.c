#include "proxy/packet/loopback.h"

#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/packet/bytes.h"
#include "proxy/packet/internal.h"

#define RECEIVER_LIFETIME_NS NS_PER_MS
enum { TCP_FLAGS_AT = 13, NUMBER_AT = FRAME_MAC - 1 };

uint32_t loopback_mark(unsigned number)
{
    return htonl(0xe05e5e00 | number);
}

static uint8_t number_in(uint32_t mark)
{
    uint8_t number = (uint8_t)ntohl(mark);
    return mark == loopback_mark(number) ? number : 0;
}

static bool is_from_loopback(const unsigned char *bytes)
{
    return frame_is_group(bytes) && bytes_get16(bytes + NUMBER_AT - 2) == 0x5e5e;
}

static bool is_on_last_hop(const unsigned char *bytes)
{
    return memcmp(bytes, (const unsigned char[FRAME_MAC]){0}, FRAME_MAC) == 0;
}

/* The first nodes are those that open many connections. */
struct loopback_ports loopback_ports_of(unsigned number)
{
    static const struct {
        unsigned first_number, first_port, count;
    } classes[] = {{36, 62464, 32}, {4, 57344, 160}, {2, 53248, 2048}, {1, 32768, 20480}};
    size_t i = 0;
    while (number < classes[i].first_number && i + 1 < sizeof(classes) / sizeof(classes[0]))
        i++;
    unsigned first = classes[i].first_port + (number - classes[i].first_number) * classes[i].count;
    return (struct loopback_ports){(uint16_t)first, (uint16_t)(first + classes[i].count - 1)};
}

static void read_ends(const unsigned char *ip, const unsigned char *ports, struct address *source,
                      struct address *destination)
{
    size_t size = ip[0] >> 4 == 4 ? 4 : 16;
    const unsigned char *hosts = ip + (size == 4 ? 12 : 8);
    *source = address_from_bytes(hosts, size, bytes_get16(ports));
    *destination = address_from_bytes(hosts + size, size, bytes_get16(ports + 2));
}

/* An ICMP error travels against the datagram that it quotes. */
static bool read_refusal(const unsigned char *bytes, const struct frame *frame,
                         struct loopback_flow *flow)
{
    bool is_ipv4 = frame->kind == FRAME_IPV4;
    const unsigned char *ip = bytes + frame->payload;
    uint32_t header = is_ipv4 ? 20 : 40;
    if (bytes[frame->transport] != (is_ipv4 ? ICMP_DEST_UNREACH : ICMP6_DST_UNREACH) ||
        frame->payload + header + 4 > frame->network_end ||
        (is_ipv4 ? ip[0] != 0x45 : ip[0] >> 4 != 6) || ip[is_ipv4 ? 9 : 6] != IPPROTO_UDP)
        return false;
    *flow = (struct loopback_flow){.protocol = IPPROTO_UDP, .is_refusal = true};
    read_ends(ip, ip + header, &flow->destination, &flow->source);
    return true;
}

bool loopback_read_flow(const unsigned char *bytes, uint32_t length, struct loopback_flow *flow)
{
    struct frame frame;
    frame_parse(bytes, length, &frame);
    if (!frame_is_ip(&frame) || !frame.transport)
        return frame_is_ip(&frame) && frame.later_fragment && flow->protocol;
    if (frame.protocol != IPPROTO_TCP && frame.protocol != IPPROTO_UDP)
        return frame.payload && read_refusal(bytes, &frame, flow);
    unsigned flags = frame.protocol == IPPROTO_TCP ? bytes[frame.transport + TCP_FLAGS_AT] : TH_SYN;
    flow->protocol = frame.protocol;
    flow->opens = (flags & (TH_SYN | TH_ACK)) == TH_SYN;
    flow->is_refusal = flags & TH_RST;
    read_ends(bytes + frame.network, bytes + frame.transport, &flow->source, &flow->destination);
    return true;
}

/* ---- the switch ------------------------------------------------------------------------------ */

struct end {
    const struct packet_node *place; /* the node whose namespace has the socket */
    const struct packet_node *owner; /* This is NULL if no fault applies to the socket. */
};

static const struct packet_node *find_number(const struct packet_plane *plane, uint32_t number)
{
    for (unsigned i = 0; number && i < plane->present_count; i++)
        if (plane->nodes[plane->present[i]].spec->mac[NUMBER_AT] == number)
            return &plane->nodes[plane->present[i]];
    return NULL;
}

static const struct packet_node *find_source_port(const struct packet_plane *plane, uint16_t port)
{
    for (unsigned i = 0; i < plane->present_count; i++) {
        const struct packet_node *node = &plane->nodes[plane->present[i]];
        struct loopback_ports ports = loopback_ports_of(node->spec->mac[NUMBER_AT]);
        if (port >= ports.first && port <= ports.last)
            return node;
    }
    return NULL;
}

/* Servers on 127.0.0.2 and 127.0.0.3 may have the same port. */
static struct loopback_memory *recall(struct packet_plane *plane, uint8_t protocol,
                                      const struct address *address)
{
    enum { STRIDE = 4099 };
    uint8_t host[16];
    address_get_ipv6(address, host);
    return &plane->loopback.owners[protocol == IPPROTO_UDP][(
        uint16_t)(address_port(address) + STRIDE * bytes_get16(host + sizeof(host) - 2))];
}

static const struct packet_node *find_sender(const struct packet_node *node,
                                             const unsigned char *bytes,
                                             const struct loopback_flow *flow)
{
    struct loopback_memory *memory = recall(node->plane, flow->protocol, &flow->source);
    uint8_t number = is_from_loopback(bytes) ? bytes[NUMBER_AT] : 0;
    if (node->spec->mac[NUMBER_AT] != LOOPBACK_SHARED)
        return node;
    if (is_on_last_hop(bytes)) {
        struct sock_diag_socket found;
        bool is_open = sock_diag_find_in(node->spec->lookup_fd, flow->protocol, &flow->source,
                                         &flow->destination, &found);
        number = is_open ? number_in(found.mark) : memory->number;
    }
    if (number || !flow->is_refusal)
        memory->number = number;
    return find_number(node->plane, memory->number);
}

/* A connection's own socket takes precedence over a listener on its port in another namespace. */
static struct end look_up_receiver(const struct packet_node *node, const struct loopback_flow *flow,
                                   bool *is_established)
{
    struct packet_plane *plane = node->plane;
    const struct packet_node *places[] = {find_number(plane, LOOPBACK_SHARED),
                                          find_source_port(plane, address_port(&flow->destination)),
                                          node, find_number(plane, LOOPBACK_GATEWAY)};
    struct end end = {0};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        struct sock_diag_socket found;
        if (!places[i] || (i && places[i] == places[0]) ||
            !sock_diag_find_in(places[i]->spec->lookup_fd, flow->protocol, &flow->destination,
                               &flow->source, &found))
            continue;
        bool is_exact = flow->opens || found.state != TCP_LISTEN;
        if (is_exact || !end.place)
            end =
                (struct end){places[i], i ? places[i] : find_number(plane, number_in(found.mark))};
        if (i == 0 && flow->opens && end.owner && number_in(found.mark) != LOOPBACK_SHARED)
            *recall(plane, flow->protocol, &flow->destination) =
                (struct loopback_memory){number_in(found.mark), .is_server = true};
        *is_established = found.state == TCP_ESTABLISHED;
        if (is_exact)
            break;
    }
    return end;
}

static uint8_t number_of(const struct packet_node *node)
{
    return node ? node->spec->mac[NUMBER_AT] : 0;
}

/* A lookup takes two system calls, so a busy connection reuses its result. That lasts only briefly,
 * because a socket gets another mark when its server is discovered. A SYN or a RST ends it at
 * once. */
static struct end find_receiver(const struct packet_node *node, const struct loopback_flow *flow)
{
    struct packet_plane *plane = node->plane;
    unsigned from = address_port(&flow->source), to = address_port(&flow->destination);
    struct loopback_receiver *known =
        &plane->loopback.receivers[(2 * from + to) % LOOPBACK_RECEIVERS];
    bool continues = !flow->opens && !flow->is_refusal, is_established = false;
    if (!continues)
        known->until_ns = plane->loopback.receivers[(2 * to + from) % LOOPBACK_RECEIVERS].until_ns =
            0;
    if (plane->taken_ns < known->until_ns && known->sender == number_of(node) &&
        address_equals(&known->source, &flow->source) &&
        address_equals(&known->destination, &flow->destination))
        return (struct end){find_number(plane, known->place), find_number(plane, known->owner)};
    struct end end = look_up_receiver(node, flow, &is_established);
    if (continues && is_established)
        *known = (struct loopback_receiver){.source = flow->source,
                                            .destination = flow->destination,
                                            .sender = number_of(node),
                                            .place = number_of(end.place),
                                            .owner = number_of(end.owner),
                                            .until_ns = plane->taken_ns + RECEIVER_LIFETIME_NS};
    return end;
}

/* A node that has died behind a cut must stay silent. Returns false if the gateway has to ask the
 * host. */
static bool find_closed_port(struct packet_plane *plane, const struct loopback_flow *flow,
                             struct end *end)
{
    const struct loopback_memory *memory = recall(plane, flow->protocol, &flow->destination);
    const struct packet_node *shared = find_number(plane, LOOPBACK_SHARED);
    const struct packet_node *client = find_source_port(plane, address_port(&flow->destination));
    bool is_inside = address_is_loopback(&flow->destination) ||
                     (shared && address_same_host(&flow->destination, shared->spec->addresses));
    if (!is_inside || (flow->opens && !memory->is_server)) {
        *end = (struct end){find_number(plane, LOOPBACK_GATEWAY), NULL};
        return !flow->opens;
    }
    *end = client && client != shared && !memory->is_server
               ? (struct end){client, client}
               : (struct end){shared, find_number(plane, memory->number)};
    return true;
}

void packet_loopback_take(struct packet_node *node, const struct packet_frame *frame)
{
    struct packet_plane *plane = node->plane;
    struct loopback_flow *flow = &plane->loopback.flow;
    struct packet_view view = packet_view_of(frame);
    struct end from = {node, NULL}, to = {is_from_loopback(frame->bytes) ? node : NULL, NULL};
    bool is_known = true;
    if ((to.place || !frame_is_group(frame->bytes)) &&
        loopback_read_flow(frame->bytes, frame->length, flow)) {
        from.owner = find_sender(node, frame->bytes, flow);
        to = find_receiver(node, flow);
        view.is_for_closed_port = !to.place;
        is_known = to.place || find_closed_port(plane, flow, &to);
    }
    if (!to.place) {
        packet_drop(plane, node->slot, FAULT_NO_NODE, &view, FAULT_CAUSE_DISCARD);
        return;
    }
    memcpy(frame->bytes, is_known ? (const void *)to.place->spec->mac : PACKET_OUTSIDE_MAC,
           FRAME_MAC);
    memcpy(frame->bytes + FRAME_MAC, node->spec->mac, FRAME_MAC);
    if (from.owner && to.owner && from.owner != to.owner)
        packet_link_take(packet_link_at(plane, from.owner->slot, to.owner->slot), &view);
    else if (!packet_port_send(to.place->spec->port,
                               &(struct packet_parts){.header = view.header, .length = view.length},
                               1))
        packet_drop(plane, node->slot, FAULT_NO_NODE, &view, FAULT_CAUSE_QUEUE);
}

const struct packet_port *packet_port_towards(const struct packet_plane *plane, uint16_t slot,
                                              const unsigned char *bytes)
{
    const struct packet_node *place =
        plane->loopback.is_shared ? find_number(plane, bytes[NUMBER_AT]) : NULL;
    return (place ?: &plane->nodes[slot])->spec->port;
}

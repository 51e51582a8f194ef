#include "proxy/packet/nat.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/crc32c.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/packet/checksum.h"
#include "proxy/packet/conntrack.h"

#define CONFIRMED_NS NS_PER_S
enum { FLOWS = 1024, SERVICES = 256 };
enum { IPV4_SOURCE = 12, IPV6_SOURCE = 8, IPV6_HEADER = 40, TCP_FLAGS = 13 };
enum { SYN = 2, RST = 4, ACK = 16 };

/* All tuples are in the direction in which the node sends. */
struct flow {
    struct conntrack_tuple tuple;
    bool assumed, has_received, has_sent;
    bool sent_first; /* The first packet that severd saw was outgoing. */
    struct packet_key real;
    struct nat_self self;
    struct stamp stamp;
    uint64_t expires_ns;
};

/* An address that the node has connected to and that the host has translated. */
struct service {
    struct conntrack_tuple tuple; /* without its source */
    struct packet_key real;
};

struct nat {
    int fd, problem;
    struct flow flows[FLOWS];          /* by hash; a collision only costs a lookup */
    struct service services[SERVICES]; /* When it is full, the oldest is replaced. */
    size_t services_added;
    struct nat_peer fragmented[PACKET_DIRECTIONS]; /* the peer of the latest first fragment */
};

struct nat *nat_create(int fd)
{
    const struct conntrack_tuple nothing = {.protocol = IPPROTO_UDP, .address_size = 4};
    struct conntrack_entry entry;
    struct nat *nat = memory_allocate_zeroed(1, sizeof(*nat));
    int result = fd < 0 ? fd : conntrack_find(fd, &nothing, &entry);
    nat->fd = fd;
    nat->problem = fd >= 0 && result == -ENOENT ? 0 : result;
    return nat;
}

void nat_destroy(struct nat *nat)
{
    if (nat && nat->fd >= 0)
        close(nat->fd);
    free(nat);
}

int nat_problem(const struct nat *nat)
{
    return nat->problem;
}

/* --- tuples in packets --- */

static size_t source_offset(size_t address_size)
{
    return address_size == 4 ? IPV4_SOURCE : IPV6_SOURCE;
}

/* Builds the packet's connection tracking tuple. `ports` is NULL if the packet has no ports. */
static struct conntrack_tuple read_tuple(const struct frame *frame, const unsigned char *ip,
                                         const unsigned char *ports, uint8_t protocol)
{
    uint8_t size = frame->kind == FRAME_IPV4 ? 4 : 16;
    struct conntrack_tuple tuple = {.source = packet_key_of(ip + source_offset(size), size),
                                    .destination =
                                        packet_key_of(ip + source_offset(size) + size, size),
                                    .protocol = protocol,
                                    .address_size = size};
    if (ports) {
        memcpy(&tuple.source_port, ports, 2);
        memcpy(&tuple.destination_port, ports + 2, 2);
    }
    return tuple;
}

static void write_tuple(struct conntrack_tuple tuple, unsigned char *ip, unsigned char *ports)
{
    size_t size = tuple.address_size, skipped = sizeof(struct packet_key) - size;
    memcpy(ip + source_offset(size), tuple.source.bytes + skipped, size);
    memcpy(ip + source_offset(size) + size, tuple.destination.bytes + skipped, size);
    if (ports) {
        memcpy(ports, &tuple.source_port, 2);
        memcpy(ports + 2, &tuple.destination_port, 2);
    }
}

static struct conntrack_tuple reversed(struct conntrack_tuple tuple)
{
    return (struct conntrack_tuple){tuple.destination, tuple.source,   tuple.destination_port,
                                    tuple.source_port, tuple.protocol, tuple.address_size};
}

/* --- lookups --- */

static struct service *find_service(struct nat *nat, struct conntrack_tuple tuple, bool add)
{
    tuple.source = (struct packet_key){{0}};
    tuple.source_port = 0;
    for (size_t i = 0; i < nat->services_added && i < SERVICES; i++)
        if (memcmp(&nat->services[i].tuple, &tuple, sizeof(tuple)) == 0)
            return &nat->services[i];
    if (!add)
        return NULL;
    struct service *service = &nat->services[nat->services_added++ % SERVICES];
    service->tuple = tuple;
    return service;
}

static void look_up(struct nat *nat, struct flow *flow, bool out, uint8_t tcp_flags)
{
    struct conntrack_entry entry = {0};
    bool tracked = conntrack_find(nat->fd, &flow->tuple, &entry) == 0;
    flow->real = tracked ? entry.opposite.source : flow->tuple.destination;
    flow->self = (struct nat_self){.opened = flow->tuple.protocol == IPPROTO_UDP
                                                 ? flow->sent_first
                                                 : !out && (tcp_flags & SYN) && (tcp_flags & ACK)};
    if (tracked)
        flow->self = (struct nat_self){
            entry.opposite.destination, ntohs(entry.opposite.destination_port),
            !packet_key_equals(&entry.opposite.destination, &flow->tuple.source), entry.original};
    /* The entry that an outgoing SYN finds may be left over from an earlier connection. */
    flow->assumed = tracked ? out && (tcp_flags & SYN) : out || (tcp_flags & RST);
    if (tracked && !entry.original)
        return;
    struct service *service =
        find_service(nat, flow->tuple, !packet_key_equals(&flow->real, &flow->tuple.destination));
    if (service && !tracked && flow->assumed)
        flow->real = service->real;
    else if (service)
        service->real = flow->real;
}

static struct flow *find_flow(struct nat *nat, const struct conntrack_tuple *tuple, bool out,
                              uint8_t tcp_flags, uint64_t now_ns)
{
    struct flow *flow = &nat->flows[crc32c(0, tuple, sizeof(*tuple)) % FLOWS];
    if (memcmp(&flow->tuple, tuple, sizeof(*tuple)) != 0)
        *flow = (struct flow){.tuple = *tuple, .sent_first = out};
    if (now_ns >= flow->expires_ns || (tcp_flags & SYN) || (flow->assumed && !out)) {
        look_up(nat, flow, out, tcp_flags);
        flow->expires_ns = now_ns + (flow->assumed ? NAT_ASSUMED_NS : CONFIRMED_NS);
    }
    return flow;
}

bool nat_find_peer(struct nat *nat, enum packet_direction direction, const unsigned char *bytes,
                   uint32_t length, struct stamp stamp, uint64_t now_ns, struct nat_peer *peer)
{
    struct frame frame;
    frame_parse(bytes, length, &frame);
    *peer = (struct nat_peer){0};
    if (!frame_is_ip(&frame))
        return false;
    bool has_ports =
        frame.transport && (frame.protocol == IPPROTO_TCP || frame.protocol == IPPROTO_UDP);
    struct conntrack_tuple tuple = read_tuple(
        &frame, bytes + frame.network, has_ports ? bytes + frame.transport : NULL, frame.protocol);
    if (direction == PACKET_IN)
        tuple = reversed(tuple);
    *peer = (struct nat_peer){.seen = tuple.destination,
                              .real = tuple.destination,
                              .port = ntohs(tuple.destination_port),
                              .protocol = tuple.protocol,
                              .stamp = stamp};
    if (!has_ports) { /* A later fragment has no ports, but it follows the first one. */
        const struct nat_peer *first = &nat->fragmented[direction];
        if (!frame.later_fragment || first->protocol != frame.protocol ||
            !packet_key_equals(&first->seen, &peer->seen))
            return false;
        *peer = *first;
        if (direction == PACKET_IN)
            peer->stamp = stamp_merge(first->stamp, stamp);
        return true;
    }
    if (!nat->problem) {
        uint8_t tcp_flags = frame.protocol == IPPROTO_TCP ? bytes[frame.transport + TCP_FLAGS] : 0;
        struct flow *flow = find_flow(nat, &tuple, direction == PACKET_OUT, tcp_flags, now_ns);
        if (direction == PACKET_IN) {
            flow->stamp = stamp_merge(flow->stamp, stamp);
            flow->has_received = true;
        }
        flow->has_sent |= direction == PACKET_OUT;
        peer->has_sent = flow->has_sent;
        peer->has_received = flow->has_received;
        peer->stamp = flow->stamp;
        peer->real = flow->real;
        peer->assumed = flow->assumed;
        peer->self = flow->self;
        peer->connects = flow->assumed && !flow->self.port && tcp_flags & SYN && !(tcp_flags & ACK);
    }
    if (frame.fragment)
        nat->fragmented[direction] = *peer;
    return true;
}

void nat_translate_response(const struct nat *nat, unsigned char *answer, uint32_t length)
{
    struct frame frame;
    struct conntrack_entry entry;
    frame_parse(answer, length, &frame);
    if (nat->problem || !frame_is_ip(&frame) || !frame.payload)
        return;
    bool reset = frame.protocol == IPPROTO_TCP, four = frame.kind == FRAME_IPV4;
    unsigned char *ip = answer + frame.network, *quoted = answer + frame.payload;
    uint32_t ports = frame.transport;
    if (!reset) { /* An ICMP error quotes the packet that it refuses. */
        if (frame.payload >= length)
            return;
        ports = frame.payload + (four ? 4U * (quoted[0] & 15U) : IPV6_HEADER);
        if (ports < frame.payload + IPV4_SOURCE + 8 || ports + 4 > length)
            return;
    }
    struct conntrack_tuple sent =
        reset ? read_tuple(&frame, ip, answer + ports, IPPROTO_TCP)
              : reversed(read_tuple(&frame, quoted, answer + ports, quoted[four ? 9 : 6]));
    if (conntrack_find(nat->fd, &sent, &entry))
        return;
    write_tuple(reversed(entry.opposite), ip, reset ? answer + ports : NULL);
    if (!reset)
        write_tuple(entry.opposite, quoted, answer + ports);
    checksum_repair(answer, &frame);
}

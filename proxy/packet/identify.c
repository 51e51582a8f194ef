/* Finds the connection to which a packet belongs. */
#include "proxy/packet/identify.h"

#include <netinet/in.h>

#include "proxy/base/random.h"
#include "proxy/packet/bytes.h"

enum { TCP_FIN = 0x01, TCP_SYN = 0x02, TCP_RST = 0x04, TCP_ACK = 0x10 };

static bool is_echo(uint8_t protocol, uint8_t type)
{
    enum { REPLY = 0, REQUEST = 8, REQUEST6 = 128, REPLY6 = 129 };
    return protocol == IPPROTO_ICMP
               ? type == REQUEST || type == REPLY
               : protocol == IPPROTO_ICMPV6 && (type == REQUEST6 || type == REPLY6);
}

static void read_tcp(const unsigned char *tcp, uint32_t data_bytes, struct fault_packet *packet)
{
    unsigned flags = tcp[13];
    packet->has_data = data_bytes > 0 && !(flags & (TCP_SYN | TCP_RST));
    packet->data_end = bytes_get32(tcp + 4) + (flags & TCP_SYN ? 1 : data_bytes);
    packet->acknowledged = bytes_get32(tcp + 8);
    if (flags & TCP_RST) {
        packet->kind = FAULT_PACKET_RST;
        packet->refuses = (flags & TCP_ACK) && bytes_get32(tcp + 4) == 0; /* RFC 9293, 3.10.7.1 */
    } else if (flags & TCP_SYN) {
        packet->kind = FAULT_PACKET_SYN;
        packet->accepts = flags & TCP_ACK;
        packet->handshake = flags & TCP_ACK ? bytes_get32(tcp + 8) - 1 : bytes_get32(tcp + 4);
    } else if (flags & TCP_FIN) {
        packet->kind = FAULT_PACKET_FIN;
    } else {
        packet->kind = data_bytes ? FAULT_PACKET_DATA : FAULT_PACKET_ACK;
    }
}

bool identify_packet(const unsigned char *bytes, const struct frame *frame, uint16_t from,
                     uint16_t to, struct fault_packet *packet)
{
    if (!frame_is_ip(frame) || !frame->payload)
        return false;
    const unsigned char *header = bytes + frame->transport;
    bool has_ports = frame->protocol == IPPROTO_TCP || frame->protocol == IPPROTO_UDP;
    if (!has_ports && !is_echo(frame->protocol, header[0]))
        return false;
    /* The identifier of an echo stands for both ports. */
    uint64_t sender = (uint64_t)from << 16 | bytes_get16(header + (has_ports ? 0 : 4));
    uint64_t receiver = (uint64_t)to << 16 | bytes_get16(header + (has_ports ? 2 : 4));
    uint64_t ends = sender < receiver ? sender << 32 | receiver : receiver << 32 | sender;
    *packet = (struct fault_packet){
        .kind = FAULT_PACKET_SESSION,
        .side = sender < receiver,
        .connection = random_key_fold((uint64_t)frame->kind << 8 | frame->protocol, ends)};
    if (frame->protocol == IPPROTO_TCP)
        read_tcp(header,
                 frame->transport_end > frame->payload ? frame->transport_end - frame->payload : 0,
                 packet);
    packet->data = packet->has_data ? bytes + frame->payload : NULL;
    packet->data_bytes = packet->has_data ? frame->transport_end - frame->payload : 0;
    return true;
}

enum identify_purpose identify_purpose(const unsigned char *bytes, const struct frame *frame)
{
    struct fault_packet packet = {0};
    if (!frame_is_ip(frame) || frame->protocol == IPPROTO_IGMP)
        return IDENTIFY_CONTROL;
    if (!frame->payload)
        return IDENTIFY_DATA;
    if (frame->protocol == IPPROTO_UDP)
        return IDENTIFY_DATAGRAM;
    if (frame->protocol != IPPROTO_TCP)
        return is_echo(frame->protocol, bytes[frame->transport]) ? IDENTIFY_DATA : IDENTIFY_CONTROL;
    read_tcp(bytes + frame->transport, 0, &packet);
    if (packet.kind == FAULT_PACKET_SYN)
        return packet.accepts ? IDENTIFY_ACCEPTANCE : IDENTIFY_ATTEMPT;
    if (frame->transport_end > frame->payload)
        return IDENTIFY_DATA;
    return packet.refuses ? IDENTIFY_REFUSAL : IDENTIFY_CONTROL;
}

uint32_t identify_kind(const unsigned char *data, size_t length)
{
    enum {
        VERB_BYTES = 4,
        REQUEST_BYTES = 12,
        TLS_DATA = 0x1703,
        LOWER_CASE = 0x20,
        PRIME = 16777619
    };
    uint32_t hash = 0, verb = 0;
    if (length >= 2 && bytes_get16(data) == TLS_DATA)
        return UINT32_MAX;
    for (size_t i = 0; i < length && i < REQUEST_BYTES; i++) {
        bool is_letter = (data[i] | LOWER_CASE) >= 'a' && (data[i] | LOWER_CASE) <= 'z';
        if (is_letter || (i == 0 && data[0] > ' ' && data[0] < '0')) /* It may mark the protocol. */
            hash = (hash ^ data[i]) * PRIME;
        verb = i < VERB_BYTES ? hash : verb;
    }
    return (verb << 16 | (uint16_t)hash) ?: 1;
}

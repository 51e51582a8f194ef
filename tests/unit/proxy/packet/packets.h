/* Builds and checks packets with the C library's structures and simple arithmetic, so that the
 * tests are independent of proxy/packet. */
#ifndef SEVER_TESTS_PACKET_PACKETS_H
#define SEVER_TESTS_PACKET_PACKETS_H

#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <stdbool.h>
#include <string.h>

#include <linux/if_ether.h>

/* Holds a frame under construction. It is addressed from 02:..:01, 10.77.0.1 or fd77::1 to
 * 02:..:02, 10.77.0.2 or fd77::2. */
struct packet {
    _Alignas(8) unsigned char before[2]; /* This aligns the IP header. */
    unsigned char bytes[65600];
    uint32_t length;
    uint32_t network, transport; /* the offsets of these headers */
    int version, protocol;
};

void *packet_append(struct packet *packet, const void *bytes, size_t size);
void packet_start(struct packet *packet);
void packet_type(struct packet *packet, uint16_t ethertype);
void packet_tag(struct packet *packet, uint16_t ethertype, uint16_t tag);

/* Appends an IPv4 header with `options` bytes of padding options. */
struct ip *packet_ipv4(struct packet *packet, int protocol, unsigned options);

struct ip6_hdr *packet_ipv6(struct packet *packet, int next);

/* Appends an IPv6 extension header of `size` bytes (a multiple of 8), whose Next Header is
 * `next`. */
unsigned char *packet_extension(struct packet *packet, int next, unsigned size);

struct tcphdr *packet_tcp(struct packet *packet, unsigned flags, unsigned options);
struct udphdr *packet_udp(struct packet *packet);
void packet_payload(struct packet *packet, uint32_t size, unsigned seed);

/* Sets the IP and UDP length fields from the packet's current size. */
void packet_lengths(struct packet *packet);

uint32_t packet_sum(uint32_t sum, const unsigned char *bytes, uint32_t size);
bool packet_ipv4_header_is_right(const unsigned char *ip);

/* Returns whether the bytes in [transport, length) have a valid transport checksum. */
bool packet_transport_is_right(const unsigned char *bytes, uint32_t network, uint32_t transport,
                               uint32_t length, int protocol);

#endif

/* Assigns addresses to a lab's nodes: node k gets the k-th host address of each subnet. */
#ifndef SEVER_LAB_SUBNET_H
#define SEVER_LAB_SUBNET_H

#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"

struct subnet {
    int family;          /* AF_INET, AF_INET6, or 0 if unset */
    unsigned prefix;     /* the prefix length in bits */
    uint8_t network[16]; /* This is in network byte order. IPv4 uses the first four bytes. */
};

/* Parses a subnet such as "10.77.0.0/24" or "fd77::/64". The host bits must be zero, and the prefix
 * length must be 8 to 30 for IPv4 or 16 to 126 for IPv6. Reserved ranges such as loopback,
 * multicast and link-local are rejected. Returns 0, or -EINVAL with advice. */
[[nodiscard]]
int subnet_parse(const char *text, int family, struct subnet *subnet, struct error *error);
/* Computes the k-th host address, counting from 1, with port 0. Returns -ENOSPC if the subnet is
 * too small. The IPv4 broadcast address is never used. */
[[nodiscard]]
int subnet_address(const struct subnet *subnet, unsigned k, struct address *address);
/* Returns whether this is one of the host addresses of an IPv4 subnet. */
bool subnet_has_host(const struct subnet *subnet, const struct address *address);

#endif

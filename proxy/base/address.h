/* Parses and prints socket addresses: "127.0.0.1:80", "[::1]:80", "localhost:80", "unix:/path". */
#ifndef SEVER_BASE_ADDRESS_H
#define SEVER_BASE_ADDRESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "proxy/base/error.h"

enum { ADDRESS_TEXT_MAX = 128, ADDRESS_HOST_MAX = 46 };

struct address {
    struct sockaddr_storage storage;
    socklen_t length; /* 0 if the address is not set */
};

/* Parses "host:port" or "unix:/path". The host is an IP address in inet_pton's format (IPv6 in
 * brackets), or "localhost", which means 127.0.0.1. No name is resolved, so this never blocks. The
 * port is required, and 0 stands for any free port. Returns 0 or -EINVAL. */
[[nodiscard]]
int address_parse(const char *text, struct address *address, struct error *error);
/* Works like address_parse, but also accepts a host name, which it does not resolve. For a name,
 * address->length is 0 and `host` (ADDRESS_NAME_MAX bytes suffice) has it; otherwise `host` is "".
 * *port gets the port. A name has up to 253 letters, digits, '-', '_' and '.', and may be
 * "localhost". */
enum { ADDRESS_NAME_MAX = 254 };
[[nodiscard]]
int address_parse_named(const char *text, struct address *address, char *host, size_t size,
                        uint16_t *port, struct error *error);
/* Parses an IP address without a port ("127.0.0.5", "::1") as inet_pton does, and sets the port to
 * 0. Returns 0 or -EINVAL. */
[[nodiscard]]
int address_parse_host(const char *text, struct address *address, struct error *error);
/* Formats the address into a buffer of ADDRESS_TEXT_MAX bytes, and returns the buffer. */
const char *address_format(const struct address *address, char *buffer);
/* Formats the host alone ("10.77.0.1") into a buffer of ADDRESS_HOST_MAX bytes, and returns the
 * buffer. The text is empty unless the address is an IP address. */
const char *address_format_host(const struct address *address, char *buffer);
/* Returns the port in host byte order, or 0 for a Unix socket. */
uint16_t address_port(const struct address *address);
void address_set_port(struct address *address, uint16_t port);
/* Compares two hosts and ignores the ports. ::ffff:a.b.c.d equals a.b.c.d. Returns false for Unix
 * sockets. */
bool address_same_host(const struct address *a, const struct address *b);
/* Compares the hosts in the same way, and the ports too. */
bool address_equals(const struct address *a, const struct address *b);
/* Makes an address from the 4 or 16 bytes of a host in network byte order. */
struct address address_from_bytes(const void *host, size_t size, uint16_t port);
/* These store the host in network byte order. The first returns false unless the address is IPv4 or
 * ::ffff:a.b.c.d. The second maps IPv4 to ::ffff:a.b.c.d, and returns false for a Unix socket or an
 * unset address. */
bool address_get_ipv4(const struct address *address, uint8_t host[4]);
bool address_get_ipv6(const struct address *address, uint8_t host[16]);
/* Returns whether the host is a wildcard address, 0.0.0.0 or ::. */
bool address_is_any(const struct address *address);
/* Returns the wildcard host to listen on. That is "[::]", which also accepts IPv4, or "0.0.0.0" if
 * a probe shows that the kernel has no IPv6. */
const char *address_everywhere(void);
/* Returns true for 127.0.0.0/8, ::1 and Unix sockets. */
bool address_is_loopback(const struct address *address);

/* A range of IP addresses in IPv6 form, in which IPv4 is mapped to ::ffff:a.b.c.d. */
struct address_range {
    uint8_t bytes[16];
    unsigned bits; /* the length of the prefix within those 128 bits */
    uint16_t port; /* Unless this is 0, the range is this port of every address. */
};
/* Parses an address, a CIDR such as "10.0.0.0/8", or ":PORT". Returns 0 or -EINVAL. */
[[nodiscard]]
int address_parse_range(const char *text, struct address_range *range, struct error *error);
/* An IPv6 range, even ::/0, contains no IPv4 address. A port is contained only in itself. */
bool address_range_contains(const struct address_range *outer, const struct address_range *inner);

#endif

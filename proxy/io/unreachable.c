/* Theory of operation. The error carries the IP and UDP headers of the original datagram, by which
 * the sender's kernel finds the socket. It is sent from the datagram's destination address
 * (IP_PKTINFO). The kernel fills in the checksum of ICMPv6, but not that of ICMP.
 *
 * A raw ICMP socket receives a copy of every incoming ICMP message, so a filter drops them all. */
#include "proxy/io/unreachable.h"

#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <linux/icmp.h>

#include "proxy/base/internet_checksum.h"
#include "proxy/base/kernel.h"
#include "proxy/io/ip_header.h"

/* ICMP and ICMPv6 both have a type, a code, a checksum and 4 unused bytes. */
enum { ICMP_HEADER = 8 };

static int open_raw(int family, int protocol)
{
    return socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
}

void unreachable_open(struct unreachable *unreachable)
{
    struct icmp_filter none4 = {.data = UINT32_MAX};
    struct icmp6_filter none6;
    ICMP6_FILTER_SETBLOCKALL(&none6);
    unreachable->ipv4 = open_raw(AF_INET, IPPROTO_ICMP);
    unreachable->ipv6 = open_raw(AF_INET6, IPPROTO_ICMPV6);
    if (unreachable->ipv4 >= 0)
        setsockopt(unreachable->ipv4, SOL_RAW, ICMP_FILTER, &none4, sizeof(none4));
    if (unreachable->ipv6 >= 0)
        setsockopt(unreachable->ipv6, IPPROTO_ICMPV6, ICMP6_FILTER, &none6, sizeof(none6));
}

void unreachable_close(struct unreachable *unreachable)
{
    kernel_close(&unreachable->ipv4);
    kernel_close(&unreachable->ipv6);
}

bool unreachable_works(const struct unreachable *unreachable)
{
    return unreachable->ipv4 >= 0 || unreachable->ipv6 >= 0;
}

/* Holds a message, and the control message that sets its source address. */
struct message {
    struct msghdr header;
    struct iovec vector;
    struct sockaddr_storage to;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

static void set_source(struct message *message, int level, int type, const void *info, size_t size)
{
    message->header.msg_control = message->control;
    message->header.msg_controllen = CMSG_SPACE(size);
    struct cmsghdr *control = CMSG_FIRSTHDR(&message->header);
    control->cmsg_level = level;
    control->cmsg_type = type;
    control->cmsg_len = CMSG_LEN(size);
    memcpy(CMSG_DATA(control), info, size);
}

static void address_ipv4(struct message *message, const uint8_t to[4], const uint8_t from[4])
{
    struct sockaddr_in in = {.sin_family = AF_INET};
    struct in_pktinfo info = {0};
    memcpy(&in.sin_addr, to, 4);
    memcpy(&info.ipi_spec_dst, from, 4);
    memcpy(&message->to, &in, sizeof(in));
    message->header.msg_namelen = sizeof(in);
    set_source(message, IPPROTO_IP, IP_PKTINFO, &info, sizeof(info));
}

static void address_ipv6(struct message *message, const struct address *to, const uint8_t from[16])
{
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6};
    struct in6_pktinfo info = {0};
    address_get_ipv6(to, in6.sin6_addr.s6_addr);
    memcpy(&info.ipi6_addr, from, 16);
    if (to->storage.ss_family == AF_INET6)
        in6.sin6_scope_id =
            ((const struct sockaddr_in6 *)(const void *)&to->storage)->sin6_scope_id;
    info.ipi6_ifindex = in6.sin6_scope_id;
    memcpy(&message->to, &in6, sizeof(in6));
    message->header.msg_namelen = sizeof(in6);
    set_source(message, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof(info));
}

/* Rejects multicast, broadcast and unspecified addresses, because a source address can be
 * forged. */
static bool is_unicast(const struct address *address)
{
    uint8_t host[16];
    if (address_is_any(address))
        return false;
    if (address_get_ipv4(address, host))
        return host[0] != 0 && host[0] < 224;
    return address_get_ipv6(address, host) && host[0] != 0xff;
}

bool unreachable_send(const struct unreachable *unreachable, const struct address *source,
                      const struct address *destination, uint32_t length,
                      enum unreachable_what what)
{
    static const struct {
        uint8_t ipv4, ipv6;
    } codes[] = {[UNREACHABLE_PORT] = {ICMP_PORT_UNREACH, ICMP6_DST_UNREACH_NOPORT},
                 [UNREACHABLE_HOST] = {ICMP_HOST_UNREACH, ICMP6_DST_UNREACH_ADDR},
                 [UNREACHABLE_NETWORK] = {ICMP_NET_UNREACH, ICMP6_DST_UNREACH_NOROUTE}};
    unsigned char bytes[ICMP_HEADER + IP_HEADER_ROOM] = {0};
    if (!is_unicast(source))
        return false;
    uint8_t to[16], from[16];
    struct message message = {
        .header = {.msg_name = &message.to, .msg_iov = &message.vector, .msg_iovlen = 1}};
    /* The quoted headers vary in size, so the message is built backwards from the end of the
     * buffer. */
    uint32_t quoted_bytes = ip_header_write(bytes + sizeof(bytes), length, source, destination);
    unsigned char *icmp = bytes + sizeof(bytes) - quoted_bytes - ICMP_HEADER;
    int fd = unreachable->ipv4;
    message.vector = (struct iovec){icmp, quoted_bytes + ICMP_HEADER};
    if (address_get_ipv4(source, to) && address_get_ipv4(destination, from)) {
        struct icmphdr header = {.type = ICMP_DEST_UNREACH, .code = codes[what].ipv4};
        memcpy(icmp, &header, sizeof(header));
        header.checksum = internet_checksum(icmp, quoted_bytes + ICMP_HEADER);
        memcpy(icmp, &header, sizeof(header));
        address_ipv4(&message, to, from);
    } else if (quoted_bytes && address_get_ipv6(destination, from)) {
        fd = unreachable->ipv6;
        icmp[0] = ICMP6_DST_UNREACH;
        icmp[1] = codes[what].ipv6;
        address_ipv6(&message, source, from);
    } else {
        return false;
    }
    return fd >= 0 && sendmsg(fd, &message.header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

/* Shows unbound.c the UDP datagrams that arrive in the cluster's network.
 *
 * A UDP socket that is not connected keeps no trace of its destinations, so a packet socket reads
 * the headers. It exists only once a process with several nodes has a UDP port. Its buffer holds a
 * few hundred datagrams for each tick, so it takes a sample of heavier traffic. */
#include <linux/filter.h>
#include <net/ethernet.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <string.h>

#include "chaos/localhost/internal.h"
#include "proxy/base/kernel.h"

enum { HEADERS_BYTES = 60 + sizeof(struct udphdr), DATAGRAMS_MAX = 512 };

int datagrams_open(void)
{
    struct sock_filter code[] = {BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct ip, ip_p)),
                                 BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_UDP, 0, 1),
                                 BPF_STMT(BPF_RET | BPF_K, HEADERS_BYTES),
                                 BPF_STMT(BPF_RET | BPF_K, 0)};
    struct sock_fprog filter = {.len = sizeof(code) / sizeof(code[0]), .filter = code};
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(ETHERTYPE_IP));
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0)
        kernel_close(&fd);
    return fd;
}

void datagrams_read(int fd, datagram_fn fn, struct census *census)
{
    unsigned char bytes[HEADERS_BYTES] = {0};
    ssize_t length;
    for (int i = 0; i < DATAGRAMS_MAX && (length = recv(fd, bytes, sizeof(bytes), 0)) >= 0; i++) {
        struct ip ip;
        struct udphdr udp;
        memcpy(&ip, bytes, sizeof(ip));
        size_t start = (size_t)ip.ip_hl * 4;
        if ((size_t)length < start + sizeof(udp) || ip.ip_p != IPPROTO_UDP ||
            ntohs(ip.ip_off) & IP_OFFMASK)
            continue;
        memcpy(&udp, bytes + start, sizeof(udp));
        struct address from = address_from_bytes(&ip.ip_src, 4, ntohs(udp.uh_sport));
        struct address to = address_from_bytes(&ip.ip_dst, 4, ntohs(udp.uh_dport));
        fn(census, &from, &to);
    }
}

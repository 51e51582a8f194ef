#include "proxy/packet/probe.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>

#include "proxy/packet/segment.h"

/* Sends a UDP GSO packet over lo to an address that is not lo's, so that it goes no further. */
bool packet_probe_udp(void)
{
    enum { IP = ETH_HLEN, UDP = IP + 20, END = UDP + 8 + 2 };
    struct {
        struct virtio_net_hdr header;
        unsigned char frame[END];
    } gso = {.header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
                        .gso_type = VIRTIO_NET_HDR_GSO_UDP_L4,
                        .hdr_len = UDP + 8,
                        .gso_size = 1,
                        .csum_start = UDP,
                        .csum_offset = 6},
             .frame = {[0] = 2,
                       [12] = 8,
                       [IP] = 0x45,
                       [IP + 3] = END - IP,
                       [IP + 8] = 1,
                       [IP + 9] = IPPROTO_UDP,
                       [IP + 12] = 127,
                       [IP + 15] = 1,
                       [IP + 16] = 127,
                       [IP + 19] = 1,
                       [UDP + 3] = 9,
                       [UDP + 5] = END - UDP}};
    struct sockaddr_ll to = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(ETH_P_IP),
                             .sll_ifindex = (int)if_nametoindex("lo")};
    int on = 1, fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    bool taken = fd >= 0 && setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) == 0 &&
                 sendto(fd, &gso, sizeof(gso.header) + END, MSG_DONTWAIT,
                        (const struct sockaddr *)&to, sizeof(to)) > 0;
    if (fd >= 0)
        close(fd);
    return taken;
}
